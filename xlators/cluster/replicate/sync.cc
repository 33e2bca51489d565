// fsync and fsyncdir. failed_sync.h explains why a brick that failed is never asked again.
#include <mutex>

#include "core/runtime/reached.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// Keeps the sync from relying on replicas that have become sinks since the changes were made.
/// cost  0, or 1 round trip when it is not known which replicas are good. Suspends.
void record_sinks(Group& group, GoodReplicas& replicas, const Call& call, const InodePtr& inode) {
  const Result<Readable> good = replicas.readable(call, inode);
  if (!good) return;  // the sync itself finds out whether the object is gone or the quorum is lost
  const bool is_merged = inode->is_dir() && replicas.is_merged(*inode);
  const ChildSet sinks = is_merged ? ChildSet() : group.up() - good->data - group.arbiters();
  group.missed_changes(*inode)->set_sinks(sinks);
}

/// Blames the children that have missed the sync of a directory. After a power loss of all bricks,
/// heal would otherwise merge their names with the synced ones, and bring removed names back.
/// Returns the children of `done` that have recorded the blame.
/// cost  1 round trip. Suspends.
ChildSet blame_unsynced(Group& group, const InodePtr& directory, ChildSet done, ChildSet unsynced) {
  const Shield shield;
  Call call{.pid = pids::self_heal};
  Xattrop op{.loc = Loc::of(directory),
             .dict = group.names().zeros(),
             .xdata = keeping_name_index(*directory)};
  for (const std::size_t child : unsynced)
    group.names().set_pending(op.dict, child, Counter::of(ChangeType::entry, 1));
  return succeeded(group.wind_all(done, call, op));
}

/// A child that misses the sync is blamed; one whose disk fails, for all names of the directory.
/// is_complete  as in SharedSyncs::Send
/// cost  1 round trip; 1 more while a child is down, and 2 more when one fails. Suspends.
Result<Fsyncdir::Reply> sync_directory(Group& group, GoodReplicas& replicas, ChildSet& pending_heal,
                                       Call& call, const Fsyncdir& op, bool& is_complete) {
  const FdPtr keep = op.fd;
  const InodePtr& directory = keep->inode();
  std::lock_guard turn(replicas.state(*directory).syncs().turn);
  TRY_VOID(replicas.distrust_unverified(ChangeType::entry, call, directory));
  record_sinks(group, replicas, call, directory);
  Answers<Fsyncdir> answers = group.wind_all(group.up(), call, op);
  ChildSet done = succeeded(answers);
  is_complete = done == group.all();
  const auto is_enough = [&] { return !done.empty() && group.quorum().is_met(done); };
  if (const ChildSet losers = with_disk_error(answers); !losers.empty()) {
    if (is_enough()) done &= blame_unless_last(group, replicas, directory, losers);
    pending_heal |= done;
    if (!is_enough())
      record_failed_sync(group, replicas, directory, losers, answers[losers.front()]->error());
  }
  TRY_VOID(take_sync_error(group, *keep));
  if (!is_enough()) return std::unexpected(shortfall(group, answers));
  // If only sinks have synced the names, heal may remove them after a power loss of the source.
  if (done != group.all()) {
    TRY(const ChildSet good, replicas.good_for(ChangeType::entry, call, directory));
    if ((good & done).empty()) return std::unexpected(shortfall(group, answers));
  }
  if (const ChildSet absent = group.all() - done - with_disk_error(answers); !absent.empty()) {
    const ChildSet synced = std::exchange(done, blame_unsynced(group, directory, done, absent));
    pending_heal |= done;
    if (!(absent & group.up()).empty()) replicas.forget(*directory);
    // If an rmdir has overtaken the sync, no directory is left that could hold the blame.
    if (!is_enough() && !replicas.is_gone(call, directory)) return group.raise(Errno::notconn);
    group.complete_sync(*keep);
    done = synced;
  }
  if (!whole_commit::is_confirmed_by_all(answers))
    (*answers[done.front()])->xdata.erase(whole_commit::key);
  return std::move(**answers[done.front()]);
}

}  // namespace

/// No lock is needed while all children take part, none is blamed, and no change is under way.
/// Otherwise the fsync is a transaction, which blames the children that miss it.
/// cost  1 round trip; as a transaction, see there. Suspends.
Result<Fsync::Reply> Replicate::fop(Call& call, Fsync& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr keep = op.fd;
  const InodePtr& inode = keep->inode();
  if (op.xdata.erase(cluster::await_changes_key)) TRY_VOID(await_changes(call, keep));
  std::lock_guard turn(replicas_.state(*inode).syncs().turn);
  TRY_VOID(replicas_.distrust_unverified(ChangeType::data, call, inode));
  record_sinks(group_, replicas_, call, inode);
  Transaction<Fsync> transaction(engine_, call, op);
  const auto complete = [&](Result<Fsync::Reply> reply) {
    if (reply) group_.complete_sync(*keep);
    return reply;
  };
  if (!may_sync_unlocked(call, inode)) return complete(transaction.run());
  Answers<Fsync> answers = group_.wind_all(group_.all(), call, op);
  if (!failed(answers).empty()) return complete(transaction.run_after(std::move(answers)));
  TRY_VOID(take_sync_error(group_, *keep));
  return std::move(**answers[replicas_.choose(group_.all(), inode->gfid(), false)]);
}

/// Waits until each change in progress has reached all replicas, or has blamed those that lack it.
/// Until then its client holds the data lock, and the replicas are dirty.
/// cost  1 round trip; 1 more and the wait for the lock if a replica is dirty. Suspends.
Result<Void> Replicate::await_changes(Call& call, const FdPtr& fd) {
  const InodePtr file = fd->inode();
  TRY(const ReplicaStates seen, replicas_.look_at_quorum(call, file));
  if (!has_dirty(witnesses_of(seen), ChangeType::data)) return Void{};
  reached("replicate: a migrator waits for the changes in progress");
  const Shield shield;
  Lockee whole{.inode = file, .fd = fd, .extent = Extent::whole(ChangeType::data)};
  TRY(EagerLocks::LockRef lock, locks_.acquire(whole, call));
  locks_.release(std::move(lock), true);
  replicas_.forget(*file);
  return Void{};
}

/// Changes the attributes under the lock of the data too, so that a write finds the same mode on
/// all replicas. Heal needs that lock, so it gets its turn first. cost  as a setattr, and 2 round
/// trips. Suspends.
Result<Setattr::Reply> Replicate::change_between_writes(Call& call, Setattr& op) {
  const InodePtr file = op.loc.inode;
  if (!file) return change(call, op);
  TRY_VOID(replicas_.good_for(ChangeType::metadata, call, file));
  const Shield shield;
  Lockee whole{.inode = file, .fd = {}, .extent = Extent::whole(ChangeType::data)};
  TRY(EagerLocks::LockRef lock, locks_.acquire(whole, call));
  Result<Setattr::Reply> reply = change(call, op);
  locks_.release(std::move(lock), true);
  return reply;
}

/// cost  0, or 1 round trip when it is not known which replicas are good. Suspends.
bool Replicate::may_sync_unlocked(const Call& call, const InodePtr& inode) {
  if (group_.up() != group_.all() || locks_.is_locked(*inode, ChangeType::data)) return false;
  const Result<Readable> good = replicas_.readable(call, inode);
  return good && (good->data | group_.arbiters()) == group_.all() &&
         !locks_.is_locked(*inode, ChangeType::data);
}

Result<Fsyncdir::Reply> Replicate::fop(Call& call, Fsyncdir& op) {
  if (!op.fd) return raise(Errno::badf);
  return shared_syncs_.sync(call, op, [&](bool& is_complete) {
    return sync_directory(group_, replicas_, pending_heal_, call, op, is_complete);
  });
}

}  // namespace ashlar::replicate
