// Opens the files of handles again and restores their locks, after a restart or a failed one.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/inode.h"
#include "core/result.h"

namespace ashlar::fuse {

class Bridge;
struct Handle;

/// Calls `work` with each number below `count`, for 64 numbers at a time. Suspends.
void run_in_parallel(std::size_t count, const std::function<void(std::size_t)>& work);

/// Opens the file of `old`, which may belong to no graph's translators, by its gfid. Suspends.
Result<FdPtr> reopen(Bridge& bridge, const FdPtr& old, bool is_dir);

/// Brings the recorded locks of the handle to its fd. The bricks move them if `lockinfo` is not
/// empty. After a crash, only the locks of which the bricks have a record come back. Suspends.
/// errors  again: another client has one of them · those of LK
Result<Void> restore_locks(Bridge& bridge, const Handle& handle, const std::string& lockinfo,
                           bool follows_crash = false);

/// Makes all later requests on the handle fail, closes its file on the bricks, and logs `why`.
void break_handle(Bridge& bridge, Handle& handle, const Error& why);

}  // namespace ashlar::fuse
