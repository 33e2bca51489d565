// What a session with a read-only grant may send. A fop that is not named here is refused.
#pragma once

#include <fcntl.h>

#include "core/call.h"
#include "core/fops/lease.h"
#include "core/xlator.h"
#include "protocol/brick/ipc_requests.h"
#include "protocol/compound_keys.h"
#include "protocol/fops/effects.h"
#include "protocol/keys/rows.h"

namespace ashlar::server {

/// Whether an XATTROP only reads. Many keys of its xdata are commands, so Ashlar's own keys pass
/// only if their row in the table of keys allows it.
inline bool only_reads_counters(XattropFlags type, const Dict& counters, const Dict& xdata) {
  for (const auto& [key, operand] : counters)
    if (changes_value(type, operand)) return false;
  for (const auto& [key, value] : xdata) {
    const std::string_view name = key.text();
    const bool may_command = name.starts_with("ashlar") || name.starts_with("glusterfs.xattrop-");
    if (may_command && !key_table::is_for_read_only(name)) return false;
  }
  return type == XattropFlags::add32 || type == XattropFlags::add64;
}

/// Whether the XATTROP that is attached to a lock or a sync only reads, if there is one.
inline bool only_reads_counters(const Dict& xdata) {
  return only_reads_counters(XattropFlags::add32,
                             compound_keys::extract(xdata, compound_keys::count),
                             compound_keys::extract(xdata, compound_keys::along));
}

/// Removes the optional parts of a request that could change something, and returns whether the
/// rest only reads. The locks of translators become read locks, which still keep writers out.
template <class F>
bool reduce_to_read(F& op) {
  if constexpr (std::same_as<F, Lookup>) {
    op.xdata.erase(keys::gfid_req);
    op.xdata.erase(compound_keys::before_rmdir);
    op.xdata.erase("glusterfs.clean.writexattr");
    return true;
  } else if constexpr (AnyOf<F, Readdir, Readdirp>) {
    if (op.xdata.erase(delegation::write_key)) op.xdata.erase(delegation::id_key);
    return true;
  } else if constexpr (std::same_as<F, Open>) {
    return (op.flags & (O_ACCMODE | O_TRUNC | O_CREAT | O_APPEND)) == O_RDONLY;
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    return only_reads_counters(op.flags, op.dict, op.xdata);
  } else if constexpr (std::same_as<F, Fsync>) {
    return only_reads_counters(op.xdata) && !op.xdata.contains(lost_writes::accepted_key) &&
           !op.xdata.contains(lost_writes::repaired_key);
  } else if constexpr (AnyOf<F, Inodelk, Finodelk>) {
    if (op.flock.type != Flock::unlock) op.flock.type = Flock::read;
    return only_reads_counters(op.xdata);
  } else if constexpr (AnyOf<F, Entrylk, Fentrylk>) {
    op.type = EntrylkType::read;  // a lookup takes this lock to wait for another client's rename
    return true;
  } else if constexpr (std::same_as<F, Lk>) {
    op.xdata.erase(lock_delegation::delegate);
    if (op.cmd == LockCmd::getlk || op.cmd == LockCmd::getlk_fd) return true;
    return (op.cmd == LockCmd::setlk || op.cmd == LockCmd::setlkw) &&
           (op.flock.type == Flock::read || op.flock.type == Flock::unlock);
  } else if constexpr (std::same_as<F, Lease>) {
    return op.lease.lease_type <= lease_type::read && !op.xdata.contains(delegation::write_key) &&
           !op.xdata.contains(delegation::new_gfid_key);
  } else if constexpr (std::same_as<F, Ipc>) {
    const ipc_requests::Row* request = ipc_requests::find(op.op);
    return request && request->sender == ipc_requests::Sender::any_client;
  } else {
    return InodeRead<F> || AnyOf<F, Opendir, Statfs, Flush, Fsyncdir>;
  }
}

/// Makes the request one that changes nothing, or returns the error with which it is refused.
/// A client that has become read-only may still finish its earlier changes of names.
/// features/name-records refuses its votes and outcomes for any other change.
/// may_own_changes  see ClientLink
template <class F>
Errno confine_to_reading(bool may_own_changes, Call& call, F& op) {
  if (call.pid < 0) call.pid = 0;
  if (!may_own_changes) op.xdata.erase(name_votes::decided_key);
  // With this pid, the brick does not take an abandoned lock for an interrupted change.
  if constexpr (AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk>) call.pid = pids::heal_info;
  call.time_flags &= caller_flags::all | delegation::tracked_flag;  // drops the times to set
  if (reduce_to_read(op)) return Errno::ok;
  if constexpr (std::same_as<F, Ipc>)
    if (may_own_changes && (op.op == name_votes::propose_ipc || op.op == name_votes::notify_ipc))
      return Errno::ok;
  // Disperse would take EROFS from a sync for a failed disk, and stop reading from the brick.
  return AnyOf<F, Fsync, Ipc> ? Errno::perm : Errno::rofs;
}

/// Releases an entry lock of a session that is or has been read-only. The type of the lock depends
/// on the rights that the session had when it was granted, and those may have changed since.
template <AnyOf<Entrylk, Fentrylk> F>
Result<typename F::Reply> unlock_either_type(Xlator& brick, Call& call, F& op) {
  F first = op;  // the brick may take parts of a request
  Result<typename F::Reply> reply = brick.fop(call, first);
  if (reply || reply.error() != Errno::inval) return reply;
  op.type = op.type == EntrylkType::read ? EntrylkType::write : EntrylkType::read;
  return brick.fop(call, op);
}

}  // namespace ashlar::server
