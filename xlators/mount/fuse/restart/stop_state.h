// What a client leaves for its successor besides the table, if it stops in an orderly way.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "core/iatt.h"
#include "core/result.h"
#include "xlators/mount/fuse/cache/invalidator.h"
#include "xlators/mount/fuse/cache/kernel_cache.h"
#include "xlators/mount/fuse/cache/path_retries.h"
#include "xlators/mount/fuse/meta/nodes.h"

namespace ashlar::fuse {

struct StopState {
  /// The members of a Node that a mount can do without after a crash.
  struct NodeDetails {
    std::uint64_t id = 0;
    EntryName name;
    Iatt stat;
    bool was_locked = false;
  };

  std::vector<NodeDetails> nodes;
  /// By handle: the value with which the bricks move its locks.
  std::vector<std::pair<std::uint64_t, std::string>> lockinfo;
  std::vector<std::pair<Gfid, Errno>> sync_errors;
  std::vector<KernelCache::SavedName> cached_names;
  std::vector<Invalidator::Item> invalidations;
  std::vector<PathRetries::Saved> retries;
  MetaNodes::Saved meta;
  std::vector<std::string> requests;  ///< Those without a reply, as the kernel sent them.
};

/// Writes the file `stop` in the open `directory`. Blocks.
Result<Void> write_stop_state(int directory, const StopState& state);
/// Blocks.
/// errors  mount_control::not_resumable: the file is damaged · those of read(2)
Result<StopState> read_stop_state(int directory);

}  // namespace ashlar::fuse
