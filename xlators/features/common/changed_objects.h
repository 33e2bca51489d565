// Finds the objects that changed after a checkpoint, for recovery from a power loss and for the
// readers of the change journal.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "protocol/brick/handle_walk.h"

namespace ashlar {

/// A search through the gfid handles of a brick for objects that changed recently.
struct ChangeScan {
  enum class Kind : std::uint8_t { all, directories, others };

  std::string handles;       ///< The brick's directory .glusterfs.
  std::int64_t since_s = 0;  ///< The oldest ctime of interest, as the file system keeps it.
  /// The range of positions, as in HandleWalk.
  std::uint32_t cursor = 0, end = HandleWalk::positions;
  Kind kind = Kind::all;
  /// Evict the files found from the page cache. After a write-back error the cache can hold data
  /// that the disk lacks, and a comparison with the peers would then find nothing wrong.
  bool drops_cache = false;
};

struct ChangedObjects {
  std::vector<Gfid> gfids;              ///< Sorted.
  std::optional<std::uint32_t> cursor;  ///< Where to continue; empty at the end.
};

/// Returns the next few thousand objects. An object that cannot be examined counts as changed.
/// cost  2 stats for each directory, and 1 for each file unless the kind is `directories`. Blocks.
/// errors  those of listing the handles
Result<ChangedObjects> find_changed_objects(const ChangeScan& scan);

/// Does what ChangeScan::drops_cache does, for objects that were found in another way. Blocks.
void drop_cached_pages(const std::string& handles, const std::vector<Gfid>& gfids);
/// The same for the files that are deleted but open, which have no handle. Blocks.
void drop_cached_pages_of_deleted(const std::string& handles);

}  // namespace ashlar
