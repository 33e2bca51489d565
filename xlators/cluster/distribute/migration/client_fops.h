// The loop that sends a fop to a file and follows the file when it migrates. One template serves
// all fops.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/xattr.h>

#include <algorithm>

#include "core/reply_attributes.h"
#include "protocol/fops/effects.h"
#include "protocol/inode_keys.h"
#include "protocol/streams/relay.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/migration/client_mirror.h"
#include "xlators/cluster/distribute/migration/unsynced_writes.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// Evaluates the error of a request to the file's former subvolume.
/// errors  any but a missing file: it is unknown whether the file or its remains answered before
inline Result<bool> proves_absence(const Error& failure) {
  if (is_absent(failure.code)) return true;
  return std::unexpected(failure);
}

/// A protocol/client that was disconnected while the file migrated cannot reopen it, and says
/// EBADFD.
template <class F>
bool may_be_gone(const Error& error) {
  return is_absent(error.code) || (FdFop<F> && error == Errno::badfd);
}

/// Errors that a linkto file can give where the file itself would not. ENODATA from getxattr is
/// accepted, because it is too common to check each time.
template <class F>
bool is_refusal(const Error& error) {
  if (error == Errno::acces || error == Errno::perm) return true;
  return !std::same_as<F, Getxattr> &&
         (error == Errno::nodata || error == Errno::exist || error == Errno::nxio);
}

template <class F>
void hide_migration_in(typename F::Reply& reply, const XattrNames& xattrs) {
  if (Iatt* shown = attributes_in(reply)) hide_migration(*shown);
  if constexpr (requires { reply.prestat; }) hide_migration(reply.prestat);
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>) xattrs.drop_from(reply.dict);
}

/// Whether a chmod reached a linkto file instead of the file: a retired source, or an end that a
/// client had just discarded.
template <class F>
bool has_met_linkto(const F& op, const typename F::Reply& reply) {
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    return op.xdata.contains(setattr_keys::no_linkto) && phase_of(reply.prestat) == Phase::linkto;
  else
    return false;
}

inline std::string describe_pursuit(const Inode& file) {
  return fmt::format("<gfid:{}>: the file migrated during each of {} attempts of the request",
                     file.gfid().text(), retry_limits::file_fop);
}

/// The request promises that the file survives a power loss.
template <class F>
bool is_sync(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return ((static_cast<std::uint32_t>(op.fd->flags()) | op.flag) & O_DSYNC) != 0;
  else
    return std::same_as<F, Fsync>;
}

/// Writes reach the target of a migration in any order, so a stream must go one write at a time.
/// errors  refused: `op` follows a write that the target may still lack
inline Result<Void> end_stream_if_migrating(const Write& op, Write::Reply& reply) {
  if (phase_of(reply.poststat) != Phase::migrating) return Void{};
  if (op.xdata.contains(stream_keys::follows)) return fail(stream_keys::refused);
  reply.xdata.erase(stream_keys::stream);
  return Void{};
}

/// The reply has no attributes that would show that the file has moved.
template <class F>
concept HasNoAttributes = AnyOf<F, Xattrop, Fxattrop, Fgetxattr, Seek, Rchecksum>;

/// Whether the error of a repeated fop only means that its first execution was copied with the
/// file.
template <class F>
bool was_done_before(const F& op, Errno code) {
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return code == Errno::exist && (op.flags & XATTR_CREATE);
  else
    return AnyOf<F, Removexattr, Fremovexattr> && code == Errno::nodata;
}

/// Whether the reply came from what the file left behind on `child`. Suspends; cost 0, or 1 to 2
/// round trips
template <class F>
Result<bool> MigrationClient::reached_old_location(Call& call, const F& op,
                                                   typename F::Reply& reply, Child child) {
  if constexpr (HasNoAttributes<F>) return has_left(call, op, child);
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (has_met_linkto(op, reply)) {
      if (phase_of(reply.poststat) != Phase::linkto) TRY_VOID(undo_chmod(call, op, child));
      return true;
    }
  const Iatt* stat = attributes_in(reply);
  return stat && phase_of(*stat) == Phase::linkto;
}

/// `reply` suggests that the file has left `child`. Looks the file up, and returns true if the fop
/// must be sent again.
/// sent  the copy of `op` that `child` got. Suspends; cost 1 to 3 round trips
template <class F>
Result<bool> MigrationClient::must_repeat(Call& call, const F& op, const F& sent,
                                          const Result<typename F::Reply>& reply, Child child) {
  if constexpr (FdFop<F>)
    if (!reply && is_lock_lost(op.fd, reply.error())) return false;
  const bool is_refused = !reply && is_refusal<F>(reply.error());
  const bool was_missing = !reply && is_absent(reply.error().code);
  TRY(const bool has_moved, is_elsewhere(call, inode_of(op), child, was_missing));
  if (has_moved) return true;
  if constexpr (FdFop<F>)
    if ((reply || is_refused || reply.error() == Errno::badfd) && drop_old_fd(call, op.fd, child))
      return true;
  if (reply && !AnyOf<F, Xattrop, Fxattrop>) {
    // A linkto file has answered, and a migration may have made it the file since.
    TRY(const bool is_still_linkto, has_left(call, inode_of(op), child));
    if (!is_still_linkto) return true;
  }
  if constexpr (FdFop<F>)
    if (reply || is_refused) TRY_VOID(check_not_retired(call, sent.fd, child));
  return is_refused;
}

/// Stripe returns the reply of one child, which says nothing about the others.
inline void MigrationClient::record_support(Child child, const Dict& reply_xdata) {
  if (reply_xdata.contains(compound_keys::has_steps) &&
      xlator().children()[child]->type() != "cluster/stripe")
    knows_no_sticky_[child] = connections_[child];
  else
    knows_no_sticky_.erase(child);
}

/// Changes the mode without first reading the file's state: the bricks skip a file that migrates or
/// has migrated. Returns nothing if the general path must decide. Suspends; cost 0 or 1 round trip
template <class F>
std::optional<PrePostReply> MigrationClient::chmod_unless_migrating(Call& call, const F& op,
                                                                    Child child) {
  const auto known = knows_no_sticky_.find(child);
  if (known == knows_no_sticky_.end() || known->second != connections_[child]) return {};
  if ((op.stbuf.mode & 07000) != 0 || setattr_keys::has_conditions(op.xdata)) return {};
  F copy = op;
  copy.xdata.set_int(setattr_keys::no_sticky, 1);
  copy.xdata.set_int(compound_keys::has_steps, 1);
  Result<PrePostReply> reply = send_to(child, call, copy);
  if (!reply) return {};
  record_support(child, reply->xdata);
  if ((reply->prestat.mode & S_ISVTX) != 0) return {};
  return *std::move(reply);
}

template <class F>
Result<typename F::Reply> MigrationClient::on_file(Call& call, F& op) {
  if constexpr (std::same_as<F, Lk>) {
    return lock_range(call, op);
  } else if constexpr (AnyOf<F, Setattr, Fsetattr>) {
    if (!changes_mode(op)) return follow_file(call, op);
    TRY(const Child child, lookup_.cached_of(call, inode_of(op)));
    if (auto changed = chmod_unless_migrating(call, op, child)) return *std::move(changed);
    F asking = op;
    asking.xdata.set_int(compound_keys::has_steps, 1);
    TRY(PrePostReply reply, follow_file(call, asking));
    if (state_of(*inode_of(op)).cached == child) record_support(child, reply.xdata);
    return reply;
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    return apply_once(call, op);
  } else {
    if constexpr (std::same_as<F, Write>)
      if (op.fd->flags() & O_APPEND) return apply_once(call, op);
    return follow_file(call, op);
  }
}

template <class F>
Result<typename F::Reply> MigrationClient::on_single(Call& call, F& op) {
  const InodePtr inode = inode_of(op);
  FdPtr fd;
  if constexpr (FdFop<F>) fd = op.fd;
  Result<typename F::Reply> reply = xlator().next(call, op);
  const Iatt* stat = reply ? attributes_in(*reply) : nullptr;
  if (stat && phase_of(*stat) != Phase::normal)
    TRY_VOID(confirm_on_single(call, fd ? fd : Fd::anonymous(inode, O_RDONLY), phase_of(*stat),
                               ChangesData<F>));
  if (ChangesData<F> && reply) record_write(*inode, 0);
  return reply;
}

/// Sends the fop to where the file is, and again to where it has migrated.
template <class F>
Result<typename F::Reply> MigrationClient::follow_file(Call& call, F& op) {
  const InodePtr inode = inode_of(op);
  std::optional<typename F::Reply> done_before;
  const Nanos sent_at = std::same_as<F, Fsync> ? lane().now() : Nanos(0);
  for (int attempt = 1; attempt <= retry_limits::file_fop; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, inode));
    F copy = op;
    std::optional<LockSet> copy_lock;
    if (changes_mode(op)) {
      TRY(const bool is_here, keep_migration_mode(call, copy, inode, child, copy_lock));
      if (!is_here && attempt < retry_limits::file_fop) {
        TRY(const bool has_moved, is_elsewhere(call, inode, child));
        if (has_moved) continue;
      }
    }
    Result<typename F::Reply> reply = send_to(child, call, copy);
    const Iatt* stat = reply ? attributes_in(*reply) : nullptr;
    const bool is_refused = !reply && is_refusal<F>(reply.error());
    TRY(const bool may_have_moved, reply        ? reached_old_location(call, copy, *reply, child)
                                   : is_refused ? is_suspect_refusal(call, copy, child)
                                                : may_be_gone<F>(reply.error()));
    Extent written;
    if constexpr (std::same_as<F, Write>) {
      if (reply) TRY_VOID(end_stream_if_migrating(copy, *reply));
      if (reply) written = extent_of(copy, *reply);
    }
    if (may_have_moved && (reply || attempt < retry_limits::file_fop)) {
      TRY(const bool is_repeated, must_repeat(call, op, copy, reply, child));
      if (is_repeated) continue;
    }
    if (!reply) {
      if (std::same_as<F, Fsync>) unsynced_.record_failed_sync(*inode, child, reply.error());
      if (done_before && was_done_before(op, reply.error().code)) return *std::move(done_before);
      return reply;
    }
    if (has_met_linkto(copy, *reply)) continue;  // the migration was rolled back
    if constexpr (MustReachBoth<F>) {
      if ((stat && phase_of(*stat) == Phase::migrating) || HasNoAttributes<F>) {
        TRY(const Propagation propagated, propagate(call, op, written, inode, child, copy_lock));
        if (propagated != Propagation::done) {
          TRY(const bool has_moved, is_elsewhere(call, inode, child, true));
          if (has_moved) done_before = *reply;
          if (has_moved) continue;
          if constexpr (ChangesData<F> && FdFop<F>)
            TRY_VOID(check_not_retired(call, copy.fd, child, true));
        }
      }
    }
    return acknowledge(call, op, *std::move(reply), child, sent_at);
  }
  return raise(Errno::notconn, describe_pursuit(*inode));
}

/// Ends a fop whose effect is in the file, wherever that ends up. `child` has given the reply.
template <class F>
Result<typename F::Reply> MigrationClient::acknowledge(Call& call, const F& op,
                                                       typename F::Reply reply, Child child,
                                                       Nanos sent_at) {
  const InodePtr inode = inode_of(op);
  if (is_sync(op)) TRY_VOID(durability_.sync_new_parent(call, *inode, child));
  if constexpr (std::same_as<F, Fsync>)
    TRY_VOID(unsynced_.complete_sync(call, *inode, child, sent_at));
  else
    unsynced_.record<F>(*inode, child, sent_at);
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (!changes_mode(op)) TRY_VOID(drop_lone_bit(call, inode, child, reply));
  hide_migration_in<F>(reply, xattrs_);
  return reply;
}

/// As for an inode, but asks through the fd of `op` if it has one. Suspends; cost 1 round trip
template <class F>
Result<bool> MigrationClient::has_left(Call& call, const F& op, Child child) {
  if constexpr (FdFop<F>)
    if (!op.fd->is_anonymous()) {
      Call own = as_root(call);
      Fstat look{.fd = op.fd};
      const Result<Fstat::Reply> open = at(child, own, look);
      if (open) return phase_of(open->stat) == Phase::linkto;
      if (open.error() != Errno::badfd) return proves_absence(open.error());
    }
  return has_left(call, inode_of(op), child);
}

/// An fd may refer to a retired source although the subvolume has the file again. Suspends; cost 1
/// round trip
template <class F>
Result<bool> MigrationClient::is_suspect_refusal(Call& call, const F& op, Child child) {
  if constexpr (FdFop<F>)
    if (!op.fd->is_anonymous()) return has_left(call, op, child);
  return is_suspect_refusal(call, inode_of(op), child);
}

/// Restores the mode of a linkto file that a GlusterFS brick has changed. Uses the fd if `op` has
/// one, because the linkto file may have no name.
/// Suspends; cost 1 round trip
template <class F>
Result<Void> MigrationClient::undo_chmod(Call& call, F op, Child child) {
  Call own = as_root(call);
  op.valid = setattr_valid::mode;
  op.stbuf.mode = S_IFREG | linkto_bits;
  TRY_VOID(unless_gone(at(child, own, op)));
  return Void{};
}

}  // namespace ashlar::distribute

#include "xlators/cluster/distribute/migration/client_once.h"
