// Per-node rebalance jobs (option rebalance-share): each node migrates the files on its own bricks.
//
// Nothing depends on such a job being complete. It writes no commit hash on directories, and a
// final crawl of the whole volume follows all jobs. That crawl, like any later task, gives the
// volume another commit hash, from which a job that could not be stopped learns that it is
// superseded.
#include <algorithm>

#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// Asks which nodes have the bricks of each subvolume.
/// Suspends; cost 1 round trip for each replicated or dispersed subvolume, 2 for each plain brick
Result<Void> Rebalance::find_nodes() {
  for (const Child child : all_) {
    TRY(std::vector<std::string> nodes, ask_bricks(child, "trusted.glusterfs.list-node-uuids"));
    if (nodes.empty()) {
      TRY(nodes, ask_bricks(child, "trusted.glusterfs.node-uuid"));
    }
    // A brick that is down reports the null UUID. The other nodes take its files.
    std::erase(nodes, Gfid::null().text());
    nodes_.push_back(std::move(nodes));
  }
  return Void{};
}

/// The fraction of the subvolume's files that this process handles, from 0 to 1.
double Rebalance::part_of(Child child) const {
  if (!is_node_job()) return 1;
  const std::vector<std::string>& nodes = nodes_[child];
  const auto mine = std::ranges::count(nodes, options_.node_uuid);
  return mine == 0 ? 0 : static_cast<double>(mine) / static_cast<double>(nodes.size());
}

/// The bricks of a subvolume divide its files equally, by gfid.
bool Rebalance::is_mine(Child child, const Gfid& gfid) const {
  if (!is_node_job()) return true;
  const std::vector<std::string>& nodes = nodes_[child];
  return nodes[rules_.hash(gfid.text()) % nodes.size()] == options_.node_uuid;
}

/// Whether the volume's commit hash is that of this task. Suspends; cost 1 round trip
Result<bool> Rebalance::is_current() {
  Call call = call_;
  Dict wanted;
  wanted.set_int(DictKey(xattrs_.commit), static_cast<std::int64_t>(4));
  bool is_ours = true;
  for (const auto& answer : ask_all(call, Loc::of(inodes().root()), wanted)) {
    if (!answer) return std::unexpected(answer.error());
    is_ours &= answer->xdata.get_int(xattrs_.commit) == options_.commit_hash;
  }
  return is_ours;
}

/// Waits for the first job to write the commit hash. Suspends
Result<Void> Rebalance::await_first_job() {
  const Nanos deadline = lane().now() + retry_limits::first_job_timeout;
  while (!is_ending() && lane().now() < deadline) {
    TRY(const bool has_begun, is_current());
    if (has_begun) return Void{};
    this_fiber::sleep_for(std::chrono::milliseconds(100));
  }
  return stop_if_superseded();
}

/// Suspends; cost 1 round trip
Result<Void> Rebalance::stop_if_superseded() {
  TRY(const bool goes_on, is_current());
  if (goes_on || is_stopping_) return Void{};
  log_.info("the volume has the commit hash of another rebalance: this node's job ends");
  stop();
  return Void{};
}

/// As `fix_layout`, one job at a time, so that only the first job takes the write locks. A later
/// job would wait for them until the first job's files have migrated, and clients would queue
/// behind it.
/// Suspends; cost 2 round trips more
Result<bool> Rebalance::fix_layout_in_turn(const InodePtr& inode, const ClassSet& classes) {
  TRY_VOID(stop_if_superseded());
  if (is_stopping_) return false;
  LockSet turn(context_, call_);
  TRY_VOID(turn.lock_inode(by_name().front(), inode, dht_keys::turn_domain, Flock::write));
  return fix_layout(inode, classes);
}

}  // namespace ashlar::distribute
