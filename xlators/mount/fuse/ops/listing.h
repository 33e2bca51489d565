#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/graph.h"

namespace ashlar::fuse {

/// What the kernel will ask next of an open directory, read before it asks.
///
/// It asks one time after the other, kernels before 6.17 for a page each, and once more to hear that there is no more.
/// Readers that are slow, or change what they list, get only what they ask for.
struct Listing {
  /// How old entries may get here. The kernel believes them for attribute-timeout from then on.
  static constexpr Nanos age_max = std::chrono::milliseconds(100);
  static constexpr std::size_t bytes_min = 32 << 10;

  struct Batch {
    std::vector<DirEntry> entries;
    std::size_t next = 0;      ///< The first that the kernel does not have.
    std::uint64_t offset = 0;  ///< Where the kernel is then.
    bool at_end = false;       ///< Nothing follows the last one.
    Nanos asked{0};
    const Graph* graph = nullptr;

    bool is_used_up() const { return next == entries.size(); }
  };

  std::optional<Batch> batch;
  bool reads_ahead = true;
  bool is_reading = false;
  Condition was_read;
};

}  // namespace ashlar::fuse
