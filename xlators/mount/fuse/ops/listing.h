// The read-ahead buffer of an open directory.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/graph.h"
#include "xlators/mount/front/listing_offsets.h"

namespace ashlar::fuse {

/// Entries that were read before the kernel asked for them.
///
/// The kernel sends its requests one at a time, for one page each before Linux 6.17, and a last one
/// to find the end. Read-ahead is switched off for a reader that is slow or changes the directory.
struct Listing {
  /// The longest time that entries are buffered. The kernel's attribute-timeout adds to it.
  static constexpr Nanos age_max = std::chrono::milliseconds(100);
  static constexpr std::size_t bytes_min = 32 << 10;

  struct Batch {
    std::vector<DirEntry> entries;
    std::size_t next = 0;      ///< The first entry that the kernel has not received.
    std::uint64_t offset = 0;  ///< The directory offset at which the kernel continues.
    bool at_end = false;       ///< The batch ends the directory.
    Nanos asked{0};
    const Graph* graph = nullptr;

    bool is_used_up() const { return next == entries.size(); }
  };

  std::optional<Batch> batch;
  front::ListingOffsets offsets;
  bool reads_ahead = true;
  bool is_reading = false;
  Condition was_read;

  // For ListingHandover.
  Gfid directory;
  /// The offset of the kernel's last request and those of the entries in the reply, any of which
  /// the reader may have stopped at. It is empty once the reader has seen the end.
  std::vector<std::uint64_t> positions;
  Nanos replied_at{0};
  bool has_request = false;  ///< The kernel waits for entries.
};

}  // namespace ashlar::fuse
