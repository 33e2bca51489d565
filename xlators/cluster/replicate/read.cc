// Serves reads from one good child, and fails over to another.
#include "core/runtime/reached.h"
#include "xlators/cluster/common/lock/probed_locks.h"
#include "xlators/cluster/replicate/block_vote.h"
#include "xlators/cluster/replicate/faults.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {

/// The kernel never looks up the root, so a stat of it starts the heals that a lookup would.
/// Returns the child that must answer although it waits for its partner, because the stat of a new
/// mount must succeed. Suspends.
std::optional<std::size_t> Replicate::before_root_stat(Call& call) {
  if (group_.is_waiting() && !group_.up().empty()) return group_.up().front();
  const InodePtr root = inodes().root();
  if (options_.entry_heal || options_.metadata_heal)
    if (const auto seen = replicas_.look(call, root)) heal_if_wanted(call, root, *seen);
  return std::nullopt;
}

/// cost  1 round trip; 1 more if the good replicas are not cached. Suspends.
template <InodeRead F>
Result<typename F::Reply> Replicate::read(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  const GoodReplicas::Presumption presumed = presume(op);
  constexpr ChangeType type = ReadsData<F> ? ChangeType::data : ChangeType::metadata;
  if constexpr (std::same_as<F, Stat>)
    if (const auto waiting = inode->is_root() ? before_root_stat(call) : std::nullopt)
      return group_.wind(*waiting, call, op);
  if constexpr (std::same_as<F, Fstat>) {
    if (op.xdata.contains(cluster::after_lock_key)) replicas_.forget(*inode);
    if (op.xdata.erase(cluster::await_changes_key)) TRY_VOID(await_changes(call, op.fd));
  }
  recheck_blame(call, inode);
  ChildSet tried, seen_damaged;
  bool has_looked_again = false;
  Error last(Errno::notconn);
  for (;;) {
    TRY(ChildSet good, replicas_.good_for(type, call, inode));
    if (!ReadsData<F> && replicas_.state(*inode).readable.has_dirty_attributes &&
        settle_attributes(call, inode)) {
      TRY(good, replicas_.good_for(type, call, inode));
    }
    if constexpr (std::same_as<F, Read>)
      if (tried.empty() && settle_data(call, inode, bitrot::Blocks::of_bytes(op.offset, op.size))) {
        TRY(good, replicas_.good_for(type, call, inode));
      }
    // The size and times depend on the data, so prefer a child that is good for both.
    if constexpr (AnyOf<F, Stat, Fstat>)
      if (const auto both = good & replicas_.state(*inode).readable.data; !both.empty())
        good = both;
    good -= tried;
    if (good.empty()) return std::unexpected(std::move(last));
    const std::size_t child =
        replicas_.choose(hedges_.prefer_fast(good, 1), inode->gfid(), inode->is_dir());
    const Nanos began = lane().now();
    ++group_[child].reading;
    Result<typename F::Reply> reply = [&] {
      if constexpr (std::same_as<F, Read>)
        return read_data(call, op, child, good);
      else
        return group_.wind(child, call, op);
    }();
    --group_[child].reading;
    const Nanos took = lane().now() - began;
    Nanos& latency = group_[child].latency;
    latency += (took - latency) / 8;
    if constexpr (std::same_as<F, Read>) hedges_.record_latency(child, took);
    // If the child is chosen again after the new assessment, there is no better one.
    const Dict& xdata = reply ? reply->xdata : reply.error().xdata;
    if (lost_writes::loss_in(xdata) != 0 && !seen_damaged.contains(child)) {
      seen_damaged.add(child);
      report_lost_write_back(call, inode);
      continue;
    }
    if constexpr (AnyOf<F, Stat, Fstat>)
      if (reply && reply->stat.is_regular()) TRY_VOID(add_size(call, op, child, *reply));
    if (reply && !seen_damaged.empty() && !seen_damaged.contains(child))
      reached("replicate: a read leaves a replica that a failed write-back has damaged");
    if (reply && is_damage(last.code)) reached("replicate: a read leaves an unreadable replica");
    // ACCESS denies with EACCES. EPERM means that this brick's copy is immutable.
    const bool is_immutable = std::same_as<F, Access> && !reply && reply.error() == Errno::perm;
    if (reply || !(is_immutable || is_child_failure(reply.error().code))) return reply;
    if constexpr (ReadsData<F>)
      if (is_damage(reply.error().code)) report_unreadable(call, inode);
    if (!is_damage(last.code)) last = std::move(reply.error());
    tried.add(child);
    if (!std::exchange(has_looked_again, true)) replicas_.forget(*inode);
  }
}

/// Reads from `child`, and from another one of `good` if that is late. Suspends.
Result<Read::Reply> Replicate::read_data(Call& call, const Read& op, std::size_t child,
                                         ChildSet good) {
  const HedgedReads::Plan plan{
      .first = ChildSet::of(child), .spares = good - ChildSet::of(child), .good_now = [this, &op] {
        const InodeState& known = replicas_.state(*op.fd->inode());
        return replicas_.is_known(known) ? known.readable.data : ChildSet();
      }};
  Result<Read::Reply> reply = hedges_.applies(call, op, plan) ? hedges_.read_one(call, op, plan)
                                                              : group_.read(child, call, op);
  if (reply) TRY_VOID(confirm_read(group_, replicas_, call, child, op, *reply));
  return reply;
}

/// Marks the file for heal. The replica is not blamed, because it has every change, and may be the
/// only one from which another block can be read.
/// cost  2 round trips. Suspends.
void Replicate::report_unreadable(const Call& call, const InodePtr& file) {
  log_.warning("<gfid:{}>: a copy cannot be read, and is marked for heal", file->gfid().text());
  const Result<ReplicaStates> seen = replicas_.look(call, file);
  if (!seen) return;  // the next read that fails tries again
  mark_fault(group_, file, ChangeType::data, witnesses_of(*seen));
  if (group_.options().data_heal_on_lookup()) heal_in_background(file, {.data = true});
}

/// Assesses the replicas again after one has reported a failed write-back, and marks the file for
/// heal unless that replica is blamed. Readers hold no lock, so they leave the blame to heal.
/// cost  1 to 3 round trips. Suspends.
void Replicate::report_lost_write_back(const Call& call, const InodePtr& file) {
  replicas_.forget(*file);
  const Result<ReplicaStates> seen = replicas_.look(call, file);
  if (!seen) return;  // the read asks again, and fails if it gets no answer
  const Witnesses witnesses = witnesses_of(*seen);
  const ChildSet unblamed = with_loss(*seen) - accused(witnesses, ChangeType::data);
  if (unblamed.empty()) return;
  // A damaged replica that is read may be copied elsewhere, so its writers must learn of the loss.
  // A brick that cannot be reached does not serve the read either.
  Call own{.pid = call.pid};
  (void)group_.wind_all(unblamed & assess(*seen, group_.arbiters()).data, own,
                        lost_writes::make_final(file->gfid()));
  mark_fault(group_, file, ChangeType::data, witnesses);
  if (group_.options().data_heal_on_lookup()) heal_in_background(file, {.data = true});
}

/// If no child has both the latest attributes and all data, takes the size from another child.
/// cost  0 or 1 round trip; 1 more for each failure. Suspends.
/// errors  that of the last child with good data
template <class F>
Result<Void> Replicate::add_size(Call& call, F& op, std::size_t child, typename F::Reply& reply) {
  Inode& inode = *target_inode(op);
  ChildSet good_data = replicas_.state(inode).readable.data & group_.up();
  if (good_data.contains(child)) return Void{};
  while (!good_data.empty()) {
    const std::size_t one = replicas_.choose(good_data, inode.gfid(), false);
    const Result<typename F::Reply> sized = group_.wind(one, call, op);
    good_data.remove(one);
    if (sized && lost_writes::loss_in(sized->xdata) != 0 && !good_data.empty()) continue;
    if (sized) {
      take_sizes(reply, *sized);
      return Void{};
    }
    if (good_data.empty() || !is_child_failure(sized.error().code))
      return std::unexpected(sized.error());
  }
  return Void{};
}

/// Adds trash::file_key to the request. If the file cannot be examined, the change itself finds the
/// error, or the arbiter gets the name in the trash by heal. cost  1 round trip. Suspends.
template <class F>
void Replicate::describe_file_for_trash(Call& call, F& op) {
  const auto add_attributes = [&](auto ask) {
    if (const auto file = fop(call, ask)) op.xdata.set_iatt(trash::file_key, file->stat);
  };
  if constexpr (std::same_as<F, Unlink>)
    add_attributes(Lookup{.loc = Loc::of(op.loc.parent, op.loc.name)});
  else if constexpr (std::same_as<F, Truncate>)
    add_attributes(Stat{.loc = op.loc});
  else
    add_attributes(Fstat{.fd = op.fd});
}

template void Replicate::describe_file_for_trash(Call&, Unlink&);
template void Replicate::describe_file_for_trash(Call&, Truncate&);
template void Replicate::describe_file_for_trash(Call&, Ftruncate&);
template Result<Stat::Reply> Replicate::read(Call&, Stat&);
template Result<Fstat::Reply> Replicate::read(Call&, Fstat&);
template Result<Read::Reply> Replicate::read(Call&, Read&);
template Result<Readlink::Reply> Replicate::read(Call&, Readlink&);
template Result<Getxattr::Reply> Replicate::read(Call&, Getxattr&);
template Result<Fgetxattr::Reply> Replicate::read(Call&, Fgetxattr&);
template Result<Access::Reply> Replicate::read(Call&, Access&);
template Result<Seek::Reply> Replicate::read(Call&, Seek&);
template Result<Rchecksum::Reply> Replicate::read(Call&, Rchecksum&);

}  // namespace ashlar::replicate
