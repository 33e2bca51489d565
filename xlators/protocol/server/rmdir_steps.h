// The brick's side of before_rmdir and then_unlock: the lock that a LOOKUP takes on a directory,
// and that its RMDIR releases.
#pragma once

#include <sys/stat.h>

#include <optional>

#include "protocol/keys.h"
#include "xlators/protocol/server/compound_steps.h"

namespace ashlar::server {

/// Removes the key from `xdata`, and returns the lock on the directory that it describes, if any.
/// errors  inval: the value is not the kind of lock that the key is for
inline Result<std::optional<LockBeforeFop>> take_directory_lock(Xlator& brick, const Call& call,
                                                                Dict& xdata, KeyName key,
                                                                const InodePtr& directory) {
  using compound_keys::FirstLock;
  if (!xdata.contains(key)) return std::nullopt;
  const auto wanted = FirstLock::decode(xdata.get_bytes(key).value_or(std::string_view()));
  xdata.erase(key);
  const bool is_on_inode = key.text == compound_keys::then_unlock_inode.text;
  const FirstLock::Kind kind = is_on_inode ? FirstLock::Kind::data : FirstLock::Kind::entries;
  if (!wanted || wanted->kind != kind || !directory)
    return fail(Errno::inval, "server",
                std::string(key.text) + " is malformed or names no directory");
  return LockBeforeFop(brick, call, *wanted, directory);
}

/// The lookup goes on without the lock if another owner holds it. Suspends.
inline Result<Lookup::Reply> run_with_rmdir_step(Xlator& brick, Call& call, Lookup& op) {
  const Gfid gfid = op.xdata.get_gfid(compound_keys::before_rmdir).value_or(Gfid::null());
  if (gfid.is_null()) return run_with_steps(brick, call, op);
  op.xdata.erase(compound_keys::before_rmdir);
  TRY(std::optional<LockBeforeFop> lock,
      take_directory_lock(brick, call, op.xdata, compound_keys::lock_first,
                          brick.inodes().intern(gfid)));
  const bool is_locked = lock && lock->take({});
  Result<Lookup::Reply> reply = brick.fop(call, op);
  if (reply) reply->xdata.set_int(compound_keys::before_rmdir, 1);
  if (is_locked && reply && reply->stat.gfid == gfid)
    reply->xdata.set_int(compound_keys::lock_first, 1);
  else if (is_locked)
    lock->release();
  return reply;
}

/// Suspends.
inline Result<Rmdir::Reply> run_with_rmdir_step(Xlator& brick, Call& call, Rmdir& op) {
  const KeyName key = op.xdata.contains(compound_keys::then_unlock_inode)
                          ? compound_keys::then_unlock_inode
                          : compound_keys::then_unlock;
  TRY(std::optional<LockBeforeFop> lock,
      take_directory_lock(brick, call, op.xdata, key, op.loc.inode));
  TRY(Rmdir::Reply reply, brick.fop(call, op));
  if (!lock) return reply;
  lock->release();
  reply.xdata.set_int(key, 1);
  return reply;
}

}  // namespace ashlar::server
