// copy_file_range: each brick copies the range within its own replicas (docs/internals/clones.md).
#include <array>

#include "protocol/s3/locked_objects.h"
#include "xlators/cluster/common/clone_support.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// Returns the attributes of a locked file whose replicas are all good and equal.
/// errors  xdev: they may differ, or the file may be migrating
/// cost    1 round trip. Suspends.
Result<Iatt> check_equal_replicas(Engine& engine, const Call& call, const HeldLock& held) {
  const Group& group = engine.group;
  const auto refuse = [&] { return group.raise(Errno::xdev); };
  const Result<ReplicaStates> seen = engine.replicas.look(call, held.inode());
  if (!seen) return refuse();
  std::optional<Iatt> stat;
  for (const std::size_t child : group.all()) {
    std::optional<ReplicaState> one = (*seen)[child];
    if (!one || one->is_bad || one->loss != 0 || !one->brick.is_verified() ||
        clones::may_migrate(one->stat.mode))
      return refuse();
    if (held.dirty_on().contains(child)) --one->witness.dirty[ChangeType::data];
    if (one->witness.has_any()) return refuse();
    if (group.arbiters().contains(child)) continue;
    if (stat && stat->size != one->stat.size) return refuse();
    stat = one->stat;
  }
  if (!stat || !stat->is_regular()) return refuse();
  return *stat;
}

/// Checks both locked files, and limits the request to the end of the source. Returns the reply for
/// the case that nothing is left of the request.
/// errors  xdev
/// cost    1 round trip. Suspends.
Result<CopyFileRange::Reply> prepare_copy(Engine& engine, const Call& call, CopyFileRange& op,
                                          const HeldLock& source, const HeldLock& destination) {
  const auto stats = parallel(std::array{&source, &destination}, [&](const HeldLock* held) {
    return check_equal_replicas(engine, call, *held);
  });
  TRY(const Iatt from, stats[0]);
  TRY(const Iatt to, stats[1]);
  if ((source.members() & destination.members()) != engine.group.all())
    return engine.group.raise(Errno::xdev);
  op.size = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(op.size, from.size - std::min(from.size, op.off_in)));
  op.xdata.set_int(clones::locked_key, 1);
  return CopyFileRange::Reply{.stat = from, .prestat = to, .poststat = to};
}

}  // namespace

/// A data transaction on the destination. The source is locked too, but its lock stays outside the
/// transaction: a brick that fails the copy has missed no change of the source.
/// errors  xdev: a brick is down or too old, a file needs heal or migrates, or mandatory locks are
///         on · as a write
/// cost    2 round trips under held locks, and 1 for each lock. Suspends.
Result<CopyFileRange::Reply> Replicate::fop(Call& call, CopyFileRange& op) {
  CopyFileRange copy = op;
  TRY_VOID(clones::admit(*this, call, copy));
  if (mandatory_.is_on() || group_.up() != group_.all()) return raise(Errno::xdev);
  // The bricks refuse the lock on such a source, unless the client may also change it.
  if (locked_objects::is_marked(copy.from->gfid())) return raise(Errno::xdev);
  const Shield shield;
  const auto lock = [&](const FdPtr& fd) {
    return locks_.acquire({.inode = fd->inode(),
                           .fd = fd,
                           .extent = Extent::whole(ChangeType::data),
                           .uses_changelog = fd == copy.to},
                          call);
  };
  // All clients lock in the order of the gfids, so that opposite copies do not deadlock.
  const bool is_source_first = copy.from->gfid() < copy.to->gfid();
  TRY(EagerLocks::LockRef first, lock(is_source_first ? copy.from : copy.to));
  Result<EagerLocks::LockRef> second = lock(is_source_first ? copy.to : copy.from);
  if (!second) {
    locks_.release(std::move(first), false);
    return std::unexpected(second.error());
  }
  EagerLocks::LockRef& source = is_source_first ? first : *second;
  EagerLocks::LockRef& destination = is_source_first ? *second : first;
  Call locked = for_locked_copy(group_, call);
  Result<CopyFileRange::Reply> reply =
      prepare_copy(engine_, call, copy, *source.held, *destination.held);
  if (reply && copy.size > 0)
    reply = Transaction<CopyFileRange>(engine_, locked, copy).run_locked(std::move(destination));
  else
    locks_.release(std::move(destination), false);
  locks_.release(std::move(source), false);
  return leave_damage_to_caller(group_, std::move(reply));
}

}  // namespace ashlar::replicate
