// Blames the bricks on which a sync failed, and keeps the error for the application.
#include "xlators/cluster/replicate/failed_sync.h"

#include <mutex>

#include "protocol/cluster/directory_sync.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {
namespace {

/// A brick finds a deleted open file only through an fd.
Answers<Xattrop> update_changelogs(Group& group, ChildSet children, Call& call, const Xattrop& op) {
  return group.ask_all<Xattrop>(children, [&](std::size_t child) {
    Result<DictReply> reply = group.wind(child, call, op);
    if (reply || reply.error() != Errno::stale || op.loc.inode->is_dir()) return reply;
    return group.wind(child, call, xattrop_of_unlinked(op.loc.inode, op.dict));
  });
}

}  // namespace

ChildSet blame_unless_last(Group& group, GoodReplicas& replicas, const InodePtr& inode,
                           ChildSet guilty, Shorter shorter) {
  Shield shield;
  const std::lock_guard one_at_a_time(replicas.state(*inode).syncs().blaming);
  Call call{.pid = pids::self_heal};
  Result<ReplicaStates> seen = replicas.look(call, inode);
  // A minority cannot tell whether its own replicas are blamed.
  if (!seen || !group.is_quorum(answered(*seen), *inode)) return {};
  if (shorter == Shorter::may_be_good)
    for (const std::size_t child : guilty& answered(*seen)) (*seen)[child]->stat.size = 0;
  if ((assess(*seen, group.arbiters()).data - guilty).empty()) return {};
  Counter counter = counter_for_new(group, inode->is_dir() ? S_IFDIR : S_IFREG);
  counter[ChangeType::metadata] = 0;
  Xattrop op{
      .loc = Loc::of(inode), .dict = group.names().zeros(), .xdata = keeping_name_index(*inode)};
  for (const std::size_t child : guilty) group.names().set_pending(op.dict, child, counter);
  const ChildSet recorded = succeeded(update_changelogs(group, answered(*seen) - guilty, call, op));
  replicas.forget(*inode);
  return recorded;
}

void record_failed_sync(Group& group, GoodReplicas& replicas, const InodePtr& inode,
                        ChildSet losers, const Error& error) {
  Shield shield;
  Error loss = error;
  loss.detail = "too few bricks could sync earlier changes" +
                (error.detail.empty() ? "" : ": " + error.detail);
  group.account(*inode).owe_to_open_fds(loss);
  group.account(*inode).owe_to_next_sync(loss);
  group.log().warning("<gfid:{}>: too few bricks could sync it, and recent changes may be lost: {}",
                      inode->gfid().text(), describe(error));
  if (!blame_unless_last(group, replicas, inode, losers).empty()) return;
  // No replica is better than another, but they may differ now. The dirty xattr makes heal compare
  // them.
  Call call{.pid = pids::self_heal};
  Xattrop mark{.loc = Loc::of(inode), .xdata = keeping_name_index(*inode)};
  group.names().set_dirty(mark.dict,
                          Counter::of(inode->is_dir() ? ChangeType::entry : ChangeType::data, 1));
  // The sync fails in any case, and the group logs the bricks' disk errors.
  (void)update_changelogs(group, group.up(), call, mark);
  replicas.forget(*inode);
}

Result<Void> take_sync_error(Group& group, Fd& fd) {
  if (directory_sync::is_internal(fd)) return Void{};
  OpenFd* open = group.open_fd(fd);
  return group.account(*fd.inode()).report(open ? &open->losses_seen : nullptr);
}

}  // namespace ashlar::replicate
