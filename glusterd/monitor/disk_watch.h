// Looks at the disks below bricks without waiting for one that hangs.
#pragma once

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
  /// Files that the brick knows other copies of to be behind, or that are changing now.
  std::uint64_t heals_pending = 0;
};

/// At most so many are counted: a directory of millions takes seconds to read.
inline constexpr std::uint64_t heals_counted_max = 100'000;

/// Blocks.
std::uint64_t count_pending_heals(const std::string& brick_path);

class DiskWatch {
 public:
  explicit DiskWatch(Lane& lane) : lane_(lane) {}

  /// What is known of each path within `timeout`; nothing of a disk that does not answer. While it
  /// does not, it is asked no further question. Suspends.
  std::vector<std::optional<DiskFacts>> collect(const std::vector<std::string>& paths,
                                                Nanos timeout);
  /// Waits for the disks that were asked. Suspends.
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
