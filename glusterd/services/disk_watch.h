// DiskWatch: reads the free space and the heal backlog of bricks without waiting for a hung disk.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/sync.h"
#include "glusterd/services/brick_directory.h"

namespace ashlar::glusterd {

struct DiskFacts {
  FileSystemFacts space;
  /// Entries in the brick's heal index: files that need heal or are being modified. As in
  /// `heal info`, an unverified brick has at least one.
  std::uint64_t heals_pending = 0;
  /// Whether the brick belongs to a set and is unverified, and how far its comparison has come.
  bool is_unverified = false;
  std::uint64_t compared_permille = 0, comparison_left_s = 0;
};

/// The count stops here, because reading millions of entries takes seconds.
inline constexpr std::uint64_t heals_counted_max = 100'000;

/// Blocks.
std::uint64_t count_pending_heals(const std::string& brick_path);
/// A brick that is down also counts if it will find itself unverified when it starts. Blocks.
bool is_unverified_brick(const std::string& brick_path, bool is_down);

class DiskWatch {
 public:
  struct Query {
    std::string path;
    /// Returns whether the disk itself works; the kernel answers the rest from memory. Suspends.
    std::function<bool()> probe;
    bool is_redundant = false;  ///< Only a brick of a set is ever verified.
  };

  explicit DiskWatch(Lane& lane) : lane_(lane) {}

  /// Returns the data of each path, or nothing for a disk that does not respond within `timeout`. A
  /// hung disk gets no further request until the first one returns. Suspends.
  std::vector<std::optional<DiskFacts>> collect(const std::vector<Query>& queries, Nanos timeout);
  /// Waits for outstanding requests. Suspends.
  void close() { nursery_.close(); }

 private:
  struct Disk {
    bool is_asked = false;
    std::optional<DiskFacts> facts;
  };

  Lane& lane_;
  std::map<std::string, std::shared_ptr<Disk>> disks_;
  Condition answered_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
