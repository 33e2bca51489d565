// Per-node rebalance jobs (option rebalance-share): each node migrates the files on its own bricks.
//
// Nothing depends on such a job being complete. It writes no commit hash on directories, and a
// final crawl of the whole volume follows all jobs. That crawl, like any later task, gives the
// volume another commit hash, from which a job that could not be stopped learns that it is
// superseded.
#include <algorithm>
#include <mutex>

#include "core/runtime/reached.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/rebalance/crawled_directory.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// Asks which nodes have the bricks of each subvolume.
/// Suspends; cost 1 round trip for each replicated or dispersed subvolume, 2 for each plain brick
Result<Void> Rebalance::find_nodes() {
  nodes_.clear();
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
    is_ours &= answer->xdata.get_int(xattrs_.commit) == task_hash_;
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

/// The directory's range on one subvolume; an empty one if it has none.
/// Suspends; cost 1 round trip
Result<Range> Rebalance::range_on(Child child, const InodePtr& directory) {
  Call call = call_;
  Lookup look{.loc = Loc::of(directory), .xdata = with_own_keys({})};
  TRY(const Lookup::Reply found, at(child, call, look));
  return Range::parse(found.xdata.get_bytes(xattrs_.layout).value_or("")).value_or(Range{});
}

/// Whether a job has to look further at a file that `child` has listed. The directory is then
/// prepared. Suspends
bool Rebalance::may_migrate(Child child, Directory& directory, const std::string& name,
                            bool is_settled) {
  const std::lock_guard lock(directory.preparing);
  if (!directory.is_prepared && directory.outcome)
    directory.outcome = prepare_unless_staying(child, directory, name, is_settled);
  return directory.is_prepared;
}

/// Preparing a directory takes requests to all subvolumes, so only the first job that has a file in
/// it does that, and those whose files migrate. The others see Range::changed on their own
/// subvolume, and leave the files whose names hash into that range.
///
/// An earlier task may have left that mark on outdated ranges. So the jobs of one subvolume, chosen
/// by the gfid, do not rely on it, and a job that finds it outdated stops relying on it. A file
/// that is left by mistake migrates in the final crawl. Suspends
Result<Void> Rebalance::prepare_unless_staying(Child child, Directory& directory,
                                               const std::string& name, bool is_settled) {
  const InodePtr inode = directory.inode;
  const bool may_stay = trusts_own_ranges_ && is_settled && !has_classes() &&
                        !is_decommissioned_[child] &&
                        rules_.hash(inode->gfid().text()) % all_.size() != child;
  if (!directory.own_ranges.contains(child)) {
    TRY(const Range first, range_on(child, inode));
    directory.own_ranges[child] = first;
  }
  Range& own = directory.own_ranges[child];
  const auto stays = [&] {
    return may_stay && own.commit == Range::changed && own.contains(rules_.hash(name));
  };
  if (stays()) {
    reached("rebalance: a job relies on the range of its own subvolume");
    return Void{};
  }
  // Only the first job takes the write locks. A later job would wait for them until the first job's
  // files have migrated, and clients would queue behind it.
  LockSet turn(context_, call_);
  const auto await_turn = [&] {
    return turn.lock_inode(by_name().front(), inode, dht_keys::turn_domain, Flock::write);
  };
  if (const Result<Void> locked = await_turn(); !locked) {
    if (!is_absent(locked.error().code)) return locked;
    TRY_VOID(find_directory(directory));  // creates the copy that is to be locked
    TRY_VOID(await_turn());
  }
  if (own.commit != Range::changed) {
    TRY(own, range_on(child, inode));
    if (stays()) return Void{};
  }
  TRY_VOID(stop_if_superseded());
  if (is_stopping_) return Void{};
  TRY_VOID(find_directory(directory));
  TRY_VOID(prepare_directory(directory));
  if (own.commit == Range::changed && directory.is_new) trusts_own_ranges_ = false;
  return Void{};
}

}  // namespace ashlar::distribute
