// What earlier bricks leave behind for a new one, in its directory or in its place. The functions
// block. See docs/internals/pool-commands.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "core/result.h"
#include "core/storage/brick_xattrs.h"

namespace ashlar::glusterd {

struct FormerBrick {
  /// It has nothing but directories and linkto files, as after `remove-brick commit`.
  bool is_drained = true;
  bool has_fragments = false;  ///< It was a member of a disperse set.
  /// The hash range of its root, which the bricks of one set share. Empty if it has none.
  std::string range;
  /// Digests of its first few thousand objects. `names` covers their paths and gfids, and `files`
  /// the sizes and mtimes of the regular ones, which an arbiter lacks.
  std::uint64_t names = 0, files = 0;
};

/// objects_read  counts the progress for another thread
/// cost          a few thousand stats; one for each object if the brick is drained
Result<FormerBrick> survey_former_brick(const std::string& root,
                                        std::atomic<std::uint64_t>& objects_read);

/// Turns a drained brick into a new one, and leaves any other directory alone. Its directories may
/// have been removed or renamed since, and its handles may lead to deleted files, so they move to
/// .glusterfs/former. It can be repeated after an interruption.
Result<Void> renew_drained_brick(const std::string& root, XattrForm form);

/// For a brick that has never been served and takes the place of another. Clients may hold leases
/// of that one, so the new brick is made to delay changes for one lease when it starts.
Result<Void> doubt_leases(const std::string& root);

}  // namespace ashlar::glusterd
