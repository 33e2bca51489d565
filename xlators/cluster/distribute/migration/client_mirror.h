// How a client brings a change of a migrating file to the target. The source is authoritative, and
// the change reaches the target before the application gets its reply.
#pragma once

#include <fcntl.h>

#include "protocol/keys.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {

/// The fops that must reach both ends of a migration.
template <class F>
concept MustReachBoth =
    (InodeWrite<F> && !std::same_as<F, CopyFileRange>) || std::same_as<F, Fsync>;
/// The fops that change the content or the size.
template <class F>
concept ChangesData = AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill>;

/// Sends the request with the fd that is open on that subvolume.
template <class F>
Result<typename F::Reply> MigrationClient::send_to(Child child, Call& call, F& op) {
  if constexpr (FdFop<F>) {
    TRY(op.fd, fd_on(child, call, op.fd));
  }
  if constexpr (std::same_as<F, Write>)
    if (op.fd->flags() & O_APPEND) op.xdata.set_int(linkto_writes::not_if_disposable, 1);
  return at(child, call, op);
}

/// The bytes that a write covered. With O_APPEND the brick ignores the offset, and other clients
/// may append at the same time.
inline Extent extent_of(const Write& op, const Write::Reply& reply) {
  if (!(op.fd->flags() & O_APPEND)) return {op.offset, op.data.size(), reply.written};
  const std::uint64_t begin = reply.prestat.size;
  return {begin, std::max<std::uint64_t>(reply.poststat.size, begin + op.data.size()) - begin,
          reply.written};
}

/// Whether `found`, the present content of the extent, includes what the write has stored.
inline bool has_own_bytes(std::string_view found, const Write& op, const Extent& extent) {
  return found.contains(op.data.slice(0, extent.own_bytes).to_string());
}

/// `child` answered a change with S+T, and has the ordinary file now. In between, it may have been
/// discarded as a target, and filled again by another migration. A write is therefore read back,
/// and any other change is repeated. An xattrop cannot be repeated, and its reply shows no mode.
/// Suspends; cost 0 to 2 round trips
template <class F>
Result<Propagation> MigrationClient::verify_after_migration(Call& call, const F& op,
                                                            const Extent& written, Child child) {
  if constexpr (std::same_as<F, Write>) {
    TRY(const std::string found, read_back(call, op.fd->inode(), child, written));
    if (has_own_bytes(found, op, written)) return Propagation::done;
    TRY(const bool is_gone_again, has_left(call, op.fd->inode(), child));
    return is_gone_again ? Propagation::moved : Propagation::dropped;
  } else {
    return AnyOf<F, Xattrop, Fxattrop> ? Propagation::done : Propagation::dropped;
  }
}

/// `child` answered a change with S+T. Brings the change to the other end, or waits until the
/// migration is over.
/// written  the bytes that a write covered
/// lock     the copy lock, if the caller already holds it
/// Suspends; cost 4 to 6 round trips, and written data is read back once
template <class F>
Result<Propagation> MigrationClient::propagate(Call& call, const F& op, const Extent& written,
                                               const InodePtr& inode, Child child,
                                               std::optional<LockSet>& lock) {
  const auto gone = [](const Error& error) -> Result<Propagation> {
    if (is_absent(error.code)) return Propagation::moved;
    return std::unexpected(error);
  };
  Result<MigrationState> seen = steps_.read_state(call, inode, child);
  if (!seen) return gone(seen.error());
  if (seen->phase == Phase::linkto) return Propagation::moved;
  if (ChangesData<F> && seen->is_active_source() && !seen->peer)
    return cancel_if_target_unknown(call, inode, child);
  if (seen->phase != Phase::migrating) return verify_after_migration(call, op, written, child);
  if (!seen->peer) return Propagation::done;  // S+T is the file's own mode
  if (seen->role == MigrationState::Role::target) {
    TRY(const bool is_file, steps_.await_switch(call, inode, child, *seen->peer));
    return is_file ? verify_after_migration(call, op, written, child) : Propagation::dropped;
  }
  if (!seen->is_ashlar_migration()) {
    TRY_VOID(repeat_at_target(call, op, written, *seen->peer));
    return Propagation::done;
  }
  if (!lock || lock->is_empty()) {
    lock.emplace(context_, call);
    if (Result<Void> locked = lock->lock_inode(child, inode, dht_keys::copy_domain, Flock::write);
        !locked)
      return gone(locked.error());
  }
  seen = steps_.read_state(call, inode, child);
  if (!seen) return gone(seen.error());
  if (seen->phase == Phase::linkto) return Propagation::moved;
  if (seen->phase != Phase::migrating) return verify_after_migration(call, op, written, child);
  if (!seen->peer) return Propagation::done;
  Call guarded = lock->guard(call);
  Result<Void> propagated = mirror(guarded, op, written, inode, child, *seen->peer);
  const auto is_lost = [&] {
    return lock->is_lost() || (!propagated && propagated.error().xdata.contains(lost_locks_key) &&
                               !context_.guard_of(call));
  };
  if (!propagated && !is_lost())
    propagated = cancel_migration(guarded, inode, child, *seen, propagated.error());
  if (!is_lost()) return propagated ? Propagation::done : gone(propagated.error());
  // The lock was lost during the copy, so others may have written. Copy the source's current
  // content.
  lock.reset();
  return propagate(call, op, written, inode, child, lock);
}

/// Makes the target match the source in what `op` changed. The migrator copies attributes and
/// xattrs at the end, so these are mirrored only to a complete target, whose migrator has died. The
/// caller holds the copy lock. Suspends
template <class F>
Result<Void> MigrationClient::mirror(Call& call, const F& op, const Extent& written,
                                     const InodePtr& inode, Child source, Child target) {
  Call own = as_root(call);
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    Setxattr set_state{.loc = Loc::of(inode)};
    const bool has_mode = op.valid & setattr_valid::mode;
    set_state.dict.set_text(DictKey(xattrs_.move),
                            MigrationState::encode_source(op.stbuf.mode & 07777));
    if (has_mode) TRY_VOID(at(source, own, set_state));
    TRY(const MigrationState there, steps_.read_state(call, inode, target));
    if (!there.is_complete_target()) return Void{};
    set_state.dict.set_text(
        DictKey(xattrs_.move),
        MigrationState::encode_target(op.stbuf.mode & 07777, there.size.value_or(0)));
    if (has_mode) TRY_VOID(at(target, own, set_state));
    Setattr again{.loc = Loc::of(inode), .stbuf = op.stbuf, .valid = op.valid};
    again.stbuf.mode |= migration_bits;
    TRY_VOID(at(target, own, again));
    return Void{};
  } else if constexpr (AnyOf<F, Setxattr, Fsetxattr, Removexattr, Fremovexattr>) {
    TRY(const MigrationState there, steps_.read_state(call, inode, target));
    if (!there.is_complete_target()) return Void{};
    F again = op;
    if constexpr (FdFop<F>) again.fd = Fd::anonymous(inode, O_RDWR);
    if constexpr (requires { again.flags; }) again.flags = {};
    return ignore_error(Errno::nodata, at(target, own, again));
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    TRY(const MigrationState there, steps_.read_state(call, inode, target));
    if (!there.is_complete_target()) return Void{};
    // Counters are copied: the target may have counted this already.
    Lookup look{.loc = Loc::of(inode)};
    for (const auto& [key, value] : op.dict) look.xdata.set_int(key, 256);
    TRY(const Lookup::Reply now, at(source, own, look));
    Setxattr same{.loc = look.loc};
    for (const auto& [key, value] : op.dict)
      if (const auto counted = now.xdata.get_bytes(key.text()))
        same.dict.set_bytes(key, std::string(*counted));
    if (!same.dict.empty()) TRY_VOID(at(target, own, same));
    return Void{};
  } else if constexpr (ChangesData<F>) {
    const CopyEnds ends{.inode = inode,
                        .source = source,
                        .target = target,
                        .from = Fd::anonymous(inode, O_RDONLY),
                        .to = Fd::anonymous(inode, O_RDWR)};
    std::uint64_t end = UINT64_MAX;
    if constexpr (std::same_as<F, Write>) {
      return steps_.copy_written(call, ends, written.offset, written.size);
    } else {
      F again = op;
      if constexpr (FdFop<F>) again.fd = ends.to;
      TRY(const PrePostReply changed, at(target, own, again));
      TRY_VOID(steps_.sync_if_complete(call, ends, changed.poststat));
      if constexpr (AnyOf<F, Fallocate, Discard, Zerofill>) end = op.offset + op.size;
    }
    return steps_.copy_range(call, ends, op.offset, end);
  } else if constexpr (std::same_as<F, Fsync>) {
    // The migrator syncs an incomplete target later.
    TRY(const MigrationState there, steps_.read_state(call, inode, target));
    return there.phase == Phase::migrating ? durability_.sync_file(call, inode, target) : Void{};
  } else {
    return Void{};
  }
}

/// Whether the request changes the file's mode, which holds S+T during a migration.
template <class F>
bool changes_mode(const F& op) {
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    return op.valid & setattr_valid::mode;
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return op.dict.contains(keys::acl_access.text);
  else if constexpr (AnyOf<F, Removexattr, Fremovexattr>)
    return op.name_ == keys::acl_access.text;
  else
    return false;
}

/// Prepares a change of mode. A migrating file must keep S+T, or other clients would stop writing
/// to both ends. The migration neither begins nor ends while `lock` is held, and one that is ending
/// is awaited. A retired source must keep its linkto mode, because nothing else shows open fds that
/// the file has left; `op` gets that condition. Returns false if the file is not on `child`.
/// errors  it is unknown whether the file migrates
/// Suspends; cost 1 round trip, 2 to 3 more during a migration
template <class F>
Result<bool> MigrationClient::keep_migration_mode(Call& call, F& op, const InodePtr& inode,
                                                  Child child, std::optional<LockSet>& lock) {
  Result<MigrationState> now = steps_.read_state(call, inode, child);
  TRY_VOID(unless_gone(now));
  const auto has_left = [&] {
    return now ? now->peer && now->phase == Phase::linkto : is_absent(now.error().code);
  };
  const auto migrates = [&] { return now && now->peer && now->phase == Phase::migrating; };
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    // With this mode, xattrs left by a migration or a rename would make the file a linkto file.
    const bool has_stale_xattrs = now && now->peer && !migrates() && !has_left();
    if (has_stale_xattrs && (op.stbuf.mode & 07777) == linkto_bits)
      TRY_VOID(steps_.drop_migration_xattrs(call, inode, child));
    const bool may_look_so =  // it is the file's own mode, or the file has been removed
        now ? !now->peer && now->phase == Phase::linkto : is_absent(now.error().code);
    if (!may_look_so) op.xdata.set_int(setattr_keys::no_linkto, static_cast<std::int64_t>(1));
  }
  if (!migrates()) return !has_left();
  if (now->role == MigrationState::Role::target)
    return steps_.await_switch(call, inode, child, *now->peer);
  if (now->role == MigrationState::Role::source) {
    // The wait can be long, and the connection may be replaced meanwhile.
    for (bool is_again = false;; is_again = true) {
      lock.emplace(context_, call);
      const Result<Void> locked =
          lock->lock_inode(child, inode, dht_keys::copy_domain, Flock::write);
      if (locked || is_absent(locked.error().code)) break;
      if (is_again || locked.error() != Errno::notconn || !is_up_[child])
        return std::unexpected(locked.error());
    }
    now = steps_.read_state(call, inode, child);
    TRY_VOID(unless_gone(now));
    if (!migrates()) return !has_left();
  }
  // A brick denies set-group-id to a caller outside the file's group. Both bits are then dropped,
  // which cancels the migration.
  const bool may_keep_bits = call.uid == 0 || call.gid == now->stat.gid ||
                             std::ranges::find(call.groups, now->stat.gid) != call.groups.end();
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (may_keep_bits) op.stbuf.mode |= migration_bits;
  return true;
}

/// For a migration by GlusterFS: repeats the fop on the target. A write also protects the target
/// against being overwritten by the migrator's older data.
template <class F>
Result<Void> MigrationClient::repeat_at_target(Call& call, const F& op, const Extent& written,
                                               Child target) {
  F copy = op;
  if constexpr (std::same_as<F, Write>) {
    copy.xdata.set_int(linkto_writes::from_client, static_cast<std::int64_t>(1));
    // The target ends wherever the copy has got to, so an append needs an explicit offset.
    if (op.fd->flags() & O_APPEND) copy.fd = Fd::anonymous(op.fd->inode(), O_RDWR);
    copy.offset = written.offset;
  }
  Call own = call;
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    // The target must keep its linkto mode. It gets the source's mode at the end.
    copy.valid &= ~setattr_valid::mode;
    if (copy.valid == 0) return Void{};
  }
  Result<typename F::Reply> reply = send_to(target, own, copy);
  // If the target is gone, the migration was abandoned and the source is the file.
  if (!reply && !is_absent(reply.error().code)) return std::unexpected(reply.error());
  return Void{};
}

}  // namespace ashlar::distribute
