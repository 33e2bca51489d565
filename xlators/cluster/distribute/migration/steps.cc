// Copies data between the ends of a migration, and changes their state.
#include "xlators/cluster/distribute/migration/steps.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

constexpr std::uint32_t block_bytes_max = 1 << 20;

}  // namespace

Result<MigrationState> MigrationSteps::read_state(Call& call, const InodePtr& inode, Child child) {
  Call own = as_root(call);
  Lookup op{.loc = Loc::of(inode)};
  op.xdata.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  op.xdata.set_int(DictKey(xattrs_.move), static_cast<std::int64_t>(64));
  TRY(const Lookup::Reply reply, at(child, own, op));
  MigrationState state = migration_state(reply);
  if (state.role == MigrationState::Role::source && state.peer == child)
    state.peer.reset();  // it took over the target's name when a subvolume was removed
  return state;
}

Result<Payload> MigrationSteps::read_block(Call& call, const FdPtr& fd, Child child,
                                           std::uint64_t offset, std::uint32_t size) {
  const Read read{.fd = fd, .offset = offset, .size = size};
  TRY(Read::Reply reply, cluster::read_whole(read, name(), [&](Read& part) {
        Call own = as_root(call);
        return at(child, own, part);
      }));
  return std::move(reply.data);
}

/// Copies the current content of one block. The copy lock keeps other Ashlar processes from copying
/// an older state over it. GlusterFS clients take no lock: they write to the source, then
/// write-protect the target and write there. If the target is protected, this clears the protection
/// and reads the source again; a later protection makes the brick refuse the write.
/// Suspends; cost 2 round trips
Result<Void> MigrationSteps::copy_block(Call& call, const CopyEnds& ends, std::uint64_t offset,
                                        std::uint32_t size, bool& at_end) {
  for (int attempt = 0; attempt < retry_limits::copy_block; ++attempt) {
    Call own = as_root(call);
    TRY(Payload data, read_block(call, ends.from, ends.source, offset, size));
    at_end = data.size() < size;
    if (data.empty()) return Void{};
    Write write{.fd = ends.to, .offset = offset, .data = std::move(data)};
    const std::size_t wanted = write.data.size();
    write.xdata.set_int(linkto_writes::from_migrator, static_cast<std::int64_t>(1));
    const Result<Write::Reply> written = at(ends.target, own, write);
    if (written && written->written == wanted)
      return sync_if_complete(call, ends, written->poststat);
    if (written)
      return raise(
          Errno::nospc,
          fmt::format("<gfid:{}>: short write to the migration target {}; check its free space",
                      ends.inode->gfid().text(), child_name(ends.target)));
    if (written.error() != Errno::busy) return std::unexpected(written.error());
    Removexattr remove{.loc = Loc::of(ends.inode),
                       .name_ = std::string(linkto_writes::from_client.text)};
    TRY_VOID(ignore_error(Errno::nodata, at(ends.target, own, remove)));
  }
  return raise(
      Errno::busy,
      fmt::format(
          "<gfid:{}>: clients wrote to the file during each of {} attempts to copy offset {}",
          ends.inode->gfid().text(), retry_limits::copy_block, offset));
}

Result<Void> MigrationSteps::sync_if_complete(Call& call, const CopyEnds& ends,
                                              const Iatt& target) {
  return phase_of(target) == Phase::migrating ? durability_.sync_file(call, ends.to, ends.target)
                                              : Void{};
}

Result<Void> MigrationSteps::copy_written(Call& call, const CopyEnds& ends, std::uint64_t offset,
                                          std::uint64_t size) {
  bool at_end = false;
  for (const std::uint64_t end = offset + size; offset < end && !at_end; offset += block_bytes_max)
    TRY_VOID(copy_block(
        call, ends, offset,
        static_cast<std::uint32_t>(std::min<std::uint64_t>(block_bytes_max, end - offset)),
        at_end));
  return Void{};
}

Result<Void> MigrationSteps::copy_range(Call& call, const CopyEnds& ends, std::uint64_t offset,
                                        std::uint64_t end) {
  while (offset < end) {
    Call own = as_root(call);
    Seek seek{.fd = ends.from, .offset = offset, .what = SeekWhat::data};
    Result<Seek::Reply> found = at(ends.source, own, seek);
    if (!found && found.error() == Errno::nxio) return Void{};  // nothing but a hole follows
    // If the brick cannot seek, everything counts as data.
    std::uint64_t stop = end;
    if (found) {
      offset = std::max(offset, found->offset);
      seek = {.fd = ends.from, .offset = offset, .what = SeekWhat::hole};
      found = at(ends.source, own, seek);
      if (found) stop = std::min(stop, found->offset);
    }
    bool at_end = false;
    for (; offset < stop && !at_end; offset += block_bytes_max)
      TRY_VOID(copy_block(
          call, ends, offset,
          static_cast<std::uint32_t>(std::min<std::uint64_t>(block_bytes_max, stop - offset)),
          at_end));
    if (at_end) return Void{};
    offset = stop;
  }
  return Void{};
}

Result<Void> MigrationSteps::finish_target(Call& call, const InodePtr& inode, Child target,
                                           const MigrationState& seen) {
  // A resent request can arrive after a client's chmod.
  const std::uint32_t bits = seen.mode & migration_bits;
  TRY_VOID(exchange_mode(call, inode, target, seen.stat.mode,
                         [&](std::uint32_t now) { return restore_own_bits(now, bits); }));
  TRY_VOID(drop_migration_xattrs(call, inode, target));
  return durability_.sync_file(call, inode, target);
}

Result<Void> MigrationSteps::drop_migration_xattrs(Call& call, const InodePtr& inode, Child child) {
  Call own = as_root(call);
  Removexattr all{.loc = Loc::of(inode)};  // without a name: those in xdata
  for (const std::string& name :
       {std::string(linkto_writes::from_client.text), xattrs_.move, xattrs_.linkto})
    all.xdata.set_bytes(DictKey(name), "");
  return ignore_error(Errno::nodata, at(child, own, all));
}

Result<Void> MigrationSteps::confirm_source(Call& call, const InodePtr& inode, Child source,
                                            const MigrationState& seen) {
  if (seen.phase != Phase::migrating) return Void{};
  TRY_VOID(exchange_mode(call, inode, source, seen.stat.mode, std::identity()));
  return durability_.sync_file(call, inode, source);
}

/// The migrator copies the ACL after the mode that declares the target complete, and may have died
/// in between.
/// Suspends; cost 2 round trips
Result<Void> MigrationSteps::copy_acl(Call& call, const InodePtr& inode, Child source,
                                      Child target) {
  Call own = as_root(call);
  const auto has_none = [](const Error& error) {
    return error == Errno::nodata || error == Errno::opnotsupp;
  };
  Getxattr get{.loc = Loc::of(inode), .name_ = std::string(keys::acl_access.text)};
  const Result<Getxattr::Reply> list = at(source, own, get);
  if (list) {
    Setxattr set{.loc = Loc::of(inode), .dict = list->dict};
    TRY_VOID(at(target, own, set));
    return Void{};
  }
  if (!has_none(list.error())) return std::unexpected(list.error());
  Removexattr inherited{.loc = Loc::of(inode), .name_ = std::string(keys::acl_access.text)};
  if (const auto done = at(target, own, inherited); !done && !has_none(done.error()))
    return std::unexpected(done.error());
  return Void{};
}

Result<bool> MigrationSteps::await_switch(Call& call, const InodePtr& inode, Child target,
                                          Child source) {
  const auto attempt = [&] { return switch_locked(call, inode, target, source); };
  // A caller that holds locks must start again itself.
  return context_.guard_of(call) ? attempt() : restart_if_locks_lost(attempt);
}

Result<bool> MigrationSteps::switch_locked(const Call& caller, const InodePtr& inode, Child target,
                                           Child source) {
  LockSet lock(context_, caller);
  Result<Void> locked = lock.lock_inode(source, inode, dht_keys::copy_domain, Flock::write);
  if (!locked && !is_absent(locked.error().code)) return std::unexpected(locked.error());
  Call call = lock.guard(caller);
  Result<MigrationState> state = read_state(call, inode, target);
  // A discarded target stays as a linkto file only on the hashed subvolume.
  if (!state && is_absent(state.error().code)) return false;
  TRY(const MigrationState seen, std::move(state));
  if (seen.phase == Phase::linkto) return false;
  if (!seen.is_complete_target()) return true;
  // When a subvolume is removed from the volume, the target can get the name that the source had.
  if (locked && source != target) {
    const Result<MigrationState> left = read_state(call, inode, source);
    if (!left && !is_absent(left.error().code)) return std::unexpected(left.error());
    // The target is obsolete if the migration was cancelled, or if a client has just appended to
    // the source or has given it another name.
    const bool has_gone_on =
        left && left->phase != Phase::linkto &&
        (left->phase != Phase::migrating || (seen.size && left->stat.size != *seen.size) ||
         left->stat.nlink > seen.stat.nlink);
    if (has_gone_on) {
      TRY_VOID(confirm_source(call, inode, source, *left));
      // The lock is on the source, and a paused client may not yet know that it has lost it.
      TRY_VOID(discard_copy(call, inode, target, seen.stat.mode));
      reached("migration: an obsolete complete target becomes a linkto file");
      return false;
    }
    if (left && left->phase == Phase::migrating) TRY_VOID(copy_acl(call, inode, source, target));
    TRY_VOID(durability_.sync_file(call, inode, target));
    if (auto done = discard_copy(call, inode, source); !done && !is_absent(done.error().code))
      return std::unexpected(done.error());
    if (left && left->phase == Phase::migrating)
      reached("migration: another process retires the source of two complete ends");
    else
      reached("migration: another process finishes the target of a retired source");
  }
  TRY_VOID(finish_target(call, inode, target, seen));
  return true;
}

Result<std::uint32_t> MigrationSteps::exchange_mode(
    Call& call, const InodePtr& inode, Child child, std::uint32_t seen,
    const std::function<std::uint32_t(std::uint32_t)>& change) {
  std::uint32_t before = seen, expected = seen;
  for (int attempt = 0; attempt < retry_limits::exchange_mode; ++attempt) {
    Call own = as_root(call);
    Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mode};
    op.stbuf.mode = change(before);
    op.xdata.set_uint(setattr_keys::only_from_mode, expected & 07777);
    op.xdata.set_int(cluster::await_changes_key, 1);  // the mode decides whether appends succeed
    TRY(const Setattr::Reply reply, at(child, own, op));
    const auto was = [&](std::uint32_t mode) { return ((reply.prestat.mode ^ mode) & 07777) == 0; };
    // The file already has the new mode if the request was resent after a lost reply.
    if (was(expected) || was(op.stbuf.mode)) return before;
    // If the replicas had different modes, the reply has the majority's. The linkto mode does not
    // count where another mode was seen: a migrator died before all replicas had it.
    if ((reply.prestat.mode & 07777) == linkto_bits)
      reached("migration: a change of the mode meets an unexpected linkto mode");
    before = (reply.prestat.mode & 07777) == linkto_bits ? seen : reply.prestat.mode;
    expected = reply.poststat.mode;
  }
  return raise(
      Errno::again,
      fmt::format("<gfid:{}>: clients changed the mode during each of {} attempts to set it",
                  inode->gfid().text(), retry_limits::exchange_mode));
}

Result<Void> MigrationSteps::set_disposable(const Call& caller, const InodePtr& inode,
                                            Child child) {
  Call call = as_root(caller);
  Setxattr set_state{.loc = Loc::of(inode)};
  set_state.dict.set_text(DictKey(xattrs_.move), MigrationState::encode_disposable());
  TRY_VOID(at(child, call, set_state));
  return Void{};
}

Result<Void> MigrationSteps::discard_copy(Call& call, const InodePtr& inode, Child child,
                                          std::optional<std::uint32_t> seen_mode) {
  invariant(call.locks_since != never || context_.guard_of(call) != nullptr,
            "a copy is not discarded over a connection that is newer than the locks");
  Call own = as_root(call);
  Setattr op{.loc = Loc::of(inode), .valid = setattr_valid::mode};
  op.stbuf.mode = S_IFREG | linkto_bits;
  if (seen_mode) op.xdata.set_uint(setattr_keys::only_from_mode, *seen_mode & 07777);
  TRY(const Setattr::Reply reply, at(child, own, op));
  if (seen_mode && phase_of(reply.poststat) != Phase::linkto) {
    Error changed = raise(Errno::notconn, "another process has continued the migration").error();
    changed.xdata.set_int(lost_locks_key, 1);
    return std::unexpected(std::move(changed));
  }
  TRY_VOID(set_disposable(call, inode, child));
  return durability_.sync_file(call, inode, child);
}

}  // namespace ashlar::distribute
