// The compound operations that lock a directory before its removal, and unlock it afterwards
// (docs/internals/round-trips.md). A brick that does not know them carries out the plain fop.
#pragma once

#include "protocol/compound_steps.h"

namespace ashlar::compound_keys {

/// In a LOOKUP: the gfid of the directory that the caller expects, and is about to remove. The
/// request can have `lock_first` for the entries of that directory. In the reply, with the value 1:
/// the brick knows the keys of this header, and lists directories through anonymous descriptors.
inline constexpr KeyName before_rmdir{"ashlar.before-rmdir"};

/// In an RMDIR: a FirstLock on the entries of the directory, which the brick releases if it has
/// removed the directory. In the reply, with the value 1: the lock has been released.
inline constexpr KeyName then_unlock{"ashlar.then-unlock"};

}  // namespace ashlar::compound_keys
