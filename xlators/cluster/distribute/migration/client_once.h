// Appends and xattrops, which must take effect exactly once. Such a request meets a migrating file
// only under the copy lock, and is never sent again once the file may have its effect.
#pragma once

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/cluster/distribute/migration/client_fops.h"

namespace ashlar::distribute {

/// The first attempt goes without the lock, on the condition that the file does not migrate.
/// cost  1 round trip; 2 more on GlusterFS's bricks and stripes; about 8 for a migrating file
template <class F>
Result<typename F::Reply> MigrationClient::apply_once(Call& call, const F& op) {
  const InodePtr inode = inode_of(op);
  TRY(const Child first, lookup_.cached_of(call, inode));
  if (refuses_if_migrating(call, first)) {
    F copy = op;
    copy.xdata.set_int(linkto_writes::not_if_migrating, 1);
    Result<typename F::Reply> reply = send_to(first, call, copy);
    // A reply that was rebuilt from the brick's request log has the present mode of the source.
    if constexpr (std::same_as<F, Write>)
      if (reply && phase_of(reply->poststat) == Phase::linkto)
        reply->prestat.mode = reply->poststat.mode = 0;
    if (reply) return acknowledge(call, op, *std::move(reply), first, {});
    if (!may_be_gone<F>(reply.error()) && !is_refusal<F>(reply.error())) return reply;
  }
  for (int attempt = 1; attempt <= retry_limits::file_fop; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, inode));
    TRY(std::optional<PinnedFile> file, pin(call, inode, child));
    if (!file) continue;
    TRY(std::optional<typename F::Reply> reply, apply_locked(call, op, child, *file));
    if (reply) return *std::move(reply);
  }
  return raise(Errno::notconn, describe_pursuit(*inode));
}

/// Returns nothing if the file does not have the effect. GlusterFS's migrator takes no copy lock,
/// so the reply can still show that a migration has begun or ended.
template <class F>
Result<std::optional<typename F::Reply>> MigrationClient::apply_locked(Call& call, const F& op,
                                                                       Child child,
                                                                       PinnedFile& file) {
  invariant(!file.is_source || (file.lock && !file.lock->is_empty()),
            "a request that cannot be repeated meets a migrating file only under the copy lock");
  const InodePtr inode = inode_of(op);
  const auto release = [&] {
    const bool is_lost = file.lock && file.lock->is_lost();
    file.lock.reset();
    return is_lost;
  };
  const auto in_doubt = [&] {
    return raise(Errno::notconn, "the file has migrated, and may have this change");
  };
  Call pinned = call;
  pinned.locks_since = std::min(call.locks_since, file.locked_at);
  F copy = op;
  Result<typename F::Reply> reply = send_to(child, pinned, copy);
  if (!reply && reply.error() == Errno::notconn && is_up_[child] &&
      reply.error().xdata.contains(append_keys::not_applied))
    return std::nullopt;
  TRY(const bool is_misplaced, !reply           ? may_be_gone<F>(reply.error())
                               : file.is_source ? false
                                                : reached_old_location(call, copy, *reply, child));
  if (is_misplaced) {
    if (release() && reply) return in_doubt();
    TRY(const bool is_repeated, must_repeat(call, op, copy, reply, child));
    if (is_repeated) return std::nullopt;
  }
  if (!reply) return std::unexpected(std::move(reply).error());
  Extent written;
  bool may_migrate = true;
  if constexpr (std::same_as<F, Write>) {
    written = extent_of(copy, *reply);
    may_migrate = file.is_source || phase_of(reply->poststat) == Phase::migrating;
  }
  if (file.is_source) reached("migration: a request that cannot be repeated holds the copy lock");
  TRY(const Propagation outcome,
      may_migrate ? propagate(call, op, written, inode, child, file.lock) : Propagation::done);
  if (outcome != Propagation::done) {
    const bool is_lost = release();
    TRY(const bool has_moved, is_elsewhere(call, inode, child, true));
    if (has_moved && (is_lost || file.is_source)) return in_doubt();
    if constexpr (std::same_as<F, Write>) {
      // GlusterFS's migrator may have copied the data, so it goes to the same offset.
      copy.flag |= static_cast<std::uint32_t>(op.fd->flags() & O_SYNC);
      copy.fd = Fd::anonymous(inode, O_RDWR);
      copy.offset = written.offset + written.size - op.data.size();
      if (has_moved) return follow_file(call, copy);
    }
    if (has_moved) return std::nullopt;
  }
  release();
  return acknowledge(call, op, *std::move(reply), child, {});
}

}  // namespace ashlar::distribute
