// The brick's side of protocol/compound_keys.h: a lock before a fop, an FSETATTR after a write,
// and the end of a new file. Each step is an ordinary fop of the client that enters the brick's
// graph at the top.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "protocol/compound_keys.h"
#include "xlators/protocol/server/compound.h"

namespace ashlar::server {

/// The lock that a request asks for with compound_keys::lock_first.
class LockBeforeFop {
 public:
  LockBeforeFop(Xlator& brick, const Call& caller, compound_keys::FirstLock lock, InodePtr inode)
      : brick_(brick),
        call_(housekeeping_of(caller)),
        lock_(std::move(lock)),
        inode_(std::move(inode)) {
    call_.lk_owner = lock_.owner;
  }

  /// Returns the xdata of the reply. Suspends. errors  again: the lock is held by another owner
  Result<XdataReply> take(Dict xdata) { return send(true, std::move(xdata)); }
  /// Suspends. It fails only if the lock is gone already.
  bool release() { return send(false, {}).has_value(); }

 private:
  Result<XdataReply> send(bool locks, Dict xdata) {
    using Kind = compound_keys::FirstLock::Kind;
    if (lock_.kind == Kind::entries) {
      Entrylk op{.loc = Loc::of(inode_),
                 .volume = lock_.domain,
                 .cmd = locks ? EntrylkCmd::lock_nb : EntrylkCmd::unlock};
      return brick_.fop(call_, op);
    }
    Inodelk op{.loc = Loc::of(inode_), .volume = lock_.domain, .xdata = std::move(xdata)};
    op.flock.type = locks ? Flock::write : Flock::unlock;
    if (lock_.kind == Kind::metadata) op.flock.start = std::numeric_limits<std::int64_t>::max() - 1;
    TRY(XdataReply reply, brick_.fop(call_, op));
    TRY_VOID(run_compound_step(brick_, call_, op, reply));
    return reply;
  }

  Xlator& brick_;
  Call call_;
  const compound_keys::FirstLock lock_;
  const InodePtr inode_;
};

/// Moves the keys that attach an XATTROP to a lock out of `xdata`.
inline Dict take_counter_keys(Dict& xdata) {
  Dict taken, rest;
  for (const auto& [name, value] : xdata) {
    const bool is_of_counters = name.text().starts_with(compound_keys::count) ||
                                name.text().starts_with(compound_keys::along) ||
                                name.text() == compound_keys::wide.text;
    (is_of_counters ? taken : rest).set(name, value);
  }
  xdata = std::move(rest);
  return taken;
}

/// A new object is locked before it exists, so that no other client can have changed it.
template <AnyOf<Lookup, Setattr, Fsetattr, Create, Mkdir> F>
Result<typename F::Reply> run_with_lock_first(Xlator& brick, Call& call, F& op) {
  const auto wanted = compound_keys::FirstLock::decode(
      op.xdata.get_bytes(compound_keys::lock_first).value_or(std::string_view()));
  op.xdata.erase(compound_keys::lock_first);
  InodePtr inode;
  if constexpr (NewEntry<F>) {
    if (const auto gfid = op.xdata.get_gfid(keys::gfid_req); gfid && !gfid->is_null())
      inode = brick.inodes().intern(*gfid, std::same_as<F, Mkdir> ? S_IFDIR : S_IFREG);
  } else {
    inode = InodePtr(target_inode(op));
  }
  if (!wanted || !inode)
    return fail(Errno::inval, "server", "ashlar.lock-first is malformed or names no object");
  LockBeforeFop lock(brick, call, *wanted, inode);
  Result<XdataReply> locked = lock.take(take_counter_keys(op.xdata));
  if (!locked && !NewEntry<F>) return std::unexpected(std::move(locked).error());
  Result<typename F::Reply> reply = brick.fop(call, op);
  if (!locked) return reply;
  bool is_kept = reply.has_value();
  if constexpr (NewEntry<F> || std::same_as<F, Lookup>)
    is_kept = is_kept && reply->stat.gfid == inode->gfid();
  if (!is_kept) {
    lock.release();
    return reply;
  }
  reply->xdata.merge(std::move(locked->xdata));
  reply->xdata.set_int(compound_keys::lock_first, 1);
  return reply;
}

/// If the FSETATTR fails or is skipped, the reply lacks the key and the client sends it by itself.
inline Result<Write::Reply> run_with_setattr(Xlator& brick, Call& call, Write& op) {
  const Dict attached = compound_keys::take_setattr(op.xdata);
  const Iatt* wanted = attached.get_iatt(compound_keys::then_setattr);
  if (!wanted) return fail(Errno::inval, "server", "ashlar.then-setattr holds no attributes");
  const auto valid = attached.get_int(compound_keys::then_setattr_valid).value_or(0);
  Fsetattr set{.fd = op.fd, .stbuf = *wanted, .valid = static_cast<std::uint32_t>(valid)};
  set.xdata.set_int(setattr_keys::no_sticky, 1);
  const std::size_t size = op.data.size();
  TRY(Write::Reply reply, brick.fop(call, op));
  if (reply.written != size) return reply;
  const Result<Fsetattr::Reply> changed = brick.fop(call, set);
  if (changed && (changed->prestat.mode & S_ISVTX) == 0)
    reply.xdata.set_iatt(compound_keys::then_setattr, changed->poststat);
  return reply;
}

/// Runs `unlock_second` and `then_release` after the FXATTROP and its unlock. If the reply
/// then has compound_keys::then_release, the caller must close the descriptor. Suspends.
inline void end_new_file(Xlator& brick, const Call& call, const Fxattrop& op, Dict& reply) {
  if (!reply.contains(compound_keys::unlock)) return;
  if (const auto encoded = op.xdata.get_bytes(compound_keys::unlock_second)) {
    const auto lock = compound_keys::FirstLock::decode(*encoded);
    if (!lock || !LockBeforeFop(brick, call, *lock, op.fd->inode()).release()) return;
    reply.set_int(compound_keys::unlock_second, 1);
  }
  if (op.xdata.contains(compound_keys::then_release) && !op.fd->is_anonymous())
    reply.set_int(compound_keys::then_release, 1);
}

/// Sends the fop to the brick, with the steps that its xdata asks for. Suspends.
template <class F>
Result<typename F::Reply> run_with_steps(Xlator& brick, Call& call, F& op) {
  if constexpr (AnyOf<F, Lookup, Setattr, Fsetattr, Create, Mkdir>)
    if (op.xdata.contains(compound_keys::lock_first)) return run_with_lock_first(brick, call, op);
  if constexpr (std::same_as<F, Write>)
    if (op.xdata.contains(compound_keys::then_setattr)) return run_with_setattr(brick, call, op);
  return brick.fop(call, op);
}

}  // namespace ashlar::server
