// Bricks write as root, which leaves set-user-ID and set-group-ID alone, so clients clear them.
#pragma once

#include <functional>

#include "core/xlator.h"

namespace ashlar::front {

inline bool has_setid(const Iatt& stat) {
  return stat.is_regular() && (stat.mode & (S_ISUID | S_ISGID)) != 0;
}

/// Clears the set-ID bits that the kernel clears when a user without CAP_FSETID changes the data of
/// a file. Returns true when the mode has changed. Suspends.
/// counts_as_member  says whether a writer outside of the file's group has the rights of a member
/// cost              1 round trip, and 1 more to change the mode
Result<bool> clear_setid(Xlator& top, const Call& writer, const InodePtr& file,
                         const std::function<bool(const Iatt&)>& counts_as_member = {});

}  // namespace ashlar::front
