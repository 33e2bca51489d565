#pragma once

#include <fcntl.h>

#include "protocol/setattr_keys.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/migration/steps.h"

// What clients do about a file that moves (docs/internals/migration.md): the source has the data that counts,
// and everything that changes it is brought to the target before the application hears of it.
namespace ashlar::distribute {

/// What must be done at both places while a file moves.
template <class F>
concept MustReachBoth =
    (InodeWrite<F> && !std::same_as<F, CopyFileRange>) || std::same_as<F, Fsync>;
/// What changes bytes, or where the file ends.
template <class F>
concept ChangesData = AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill>;

/// With the fd that is open there.
template <class F>
Result<typename F::Reply> MigrationClient::send_to(Child child, Call& call, F& op) {
  if constexpr (FdFop<F>) {
    TRY(op.fd, fd_on(child, call, op.fd));
  }
  return at(child, call, op);
}

/// Where the data went: to the end, whatever the offset says, if the file is open for appending;
/// others may append at the same time.
inline Extent extent_of(const Write& op, const Write::Reply& reply) {
  if (!(op.fd->flags() & O_APPEND)) return {op.offset, op.data.size()};
  const std::uint64_t begin = reply.prestat.size;
  return {begin, std::max<std::uint64_t>(reply.poststat.size, begin + op.data.size()) - begin};
}

/// A change at `child` was answered with the mode of a file that moves: brings it to the other place, or waits until there
/// is one place only.
/// written  by a write
/// lock     the copy lock, when it is held already. Suspends; cost 4 to 6 round trips, what was written is read once more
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
  if (seen->phase != Phase::migrating || !seen->peer)
    return Propagation::done;  // it was, or its mode just looks so
  if (seen->role == MigrationState::Role::target) {
    TRY(const bool is_file, steps_.await_switch(call, inode, child, *seen->peer));
    return is_file ? Propagation::done : Propagation::dropped;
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
  if (seen->phase != Phase::migrating || !seen->peer) return Propagation::done;
  Result<Void> propagated = mirror(call, op, written, inode, child, *seen->peer);
  if (!propagated && !lock->is_lost())
    propagated = cancel_migration(call, inode, child, *seen, propagated.error());
  if (!lock->is_lost()) return propagated ? Propagation::done : gone(propagated.error());
  // Others may have had their turn before all was copied: what the source has now is copied again.
  lock.reset();
  return propagate(call, op, written, inode, child, lock);
}

/// Brings the target in line with the source, as far as the change went. Attributes and xattrs are
/// taken over at the end; a target that has them already has lost its mover. The copy lock is held. Suspends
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
    const auto done = at(target, own, again);
    if (!done && done.error() != Errno::nodata) return std::unexpected(done.error());
    return Void{};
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

/// What changes the mode of a file, of which two bits say that it moves.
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

/// Before a new mode: a file that moves keeps the bits that say so, or other clients would no longer write to both places.
/// Its move neither begins nor ends while `lock` is held; one that is at its end is awaited. False: the file is not there.
/// What a file has left behind must keep its mode, as nothing else tells those who have it open. `op` gets that condition.
/// errors  nobody can tell whether the file moves. Suspends; cost 1 round trip for a change of mode, 2 to 3 more while it does
template <class F>
Result<bool> MigrationClient::keep_migration_mode(Call& call, F& op, const InodePtr& inode,
                                                  Child child, std::optional<LockSet>& lock) {
  // Whatever is wrong, the change itself will meet it.
  Result<MigrationState> now = steps_.read_state(call, inode, child);
  const auto has_left = [&] {
    return now ? now->peer && now->phase == Phase::linkto : is_absent(now.error().code);
  };
  const auto moves = [&] { return now && now->peer && now->phase == Phase::migrating; };
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    // With this mode, what a move or a rename left of its marks would make a linkto file of it.
    const bool has_stale_xattrs = now && now->peer && !moves() && !has_left();
    if (has_stale_xattrs && (op.stbuf.mode & 07777) == linkto_bits)
      TRY_VOID(steps_.drop_migration_xattrs(call, inode, child));
    const bool may_look_so =  // it is the file's own mode, or the file has been removed
        now ? !now->peer && now->phase == Phase::linkto : is_absent(now.error().code);
    if (!may_look_so) op.xdata.set_int(setattr_keys::no_linkto, static_cast<std::int64_t>(1));
  }
  if (!moves()) return !has_left();
  if (now->role == MigrationState::Role::target)
    return steps_.await_switch(call, inode, child, *now->peer);
  if (now->role == MigrationState::Role::source) {
    // Waiting takes long, and the connection may be another one by then.
    for (bool is_again = false;; is_again = true) {
      lock.emplace(context_, call);
      const Result<Void> locked =
          lock->lock_inode(child, inode, dht_keys::copy_domain, Flock::write);
      if (locked || is_absent(locked.error().code)) break;
      if (is_again || locked.error() != Errno::notconn || !is_up_[child])
        return std::unexpected(locked.error());
    }
    now = steps_.read_state(call, inode, child);
    if (!moves()) return !has_left();
  }
  // Who is not in the file's group gets no set-group-id from a brick. Both bits go then, which breaks the move off.
  const bool may_keep_bits = call.uid == 0 || call.gid == now->stat.gid ||
                             std::ranges::find(call.groups, now->stat.gid) != call.groups.end();
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (may_keep_bits) op.stbuf.mode |= migration_bits;
  return true;
}

/// GlusterFS moves the file: the same at the target, marked as newer than what is copied.
template <class F>
Result<Void> MigrationClient::repeat_at_target(Call& call, const F& op, const Extent& written,
                                               Child target) {
  F copy = op;
  if constexpr (std::same_as<F, Write>) {
    copy.xdata.set_int(dht_keys::protect_writes, static_cast<std::int64_t>(1));
    // The target's end is where the copying has come to.
    if (op.fd->flags() & O_APPEND) copy.fd = Fd::anonymous(op.fd->inode(), O_RDWR);
    copy.offset = written.offset;
  }
  Call own = call;
  if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    // The target's mode says that it is a linkto file; at the end it gets the source's.
    copy.valid &= ~setattr_valid::mode;
    if (copy.valid == 0) return Void{};
  }
  Result<typename F::Reply> reply = send_to(target, own, copy);
  // Gone from there: the migration was given up, and the source is what counts.
  if (!reply && !is_absent(reply.error().code)) return std::unexpected(reply.error());
  return Void{};
}

}  // namespace ashlar::distribute
