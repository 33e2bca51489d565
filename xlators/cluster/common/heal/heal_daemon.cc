// The self-heal daemon's schedule, its statistics, and its full crawl.
#include "xlators/cluster/common/heal/heal_daemon.h"

#include <mutex>

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/fops/gone.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/group_keys.h"
#include "xlators/cluster/common/heal/brick_verification.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/common/location_xattrs.h"

namespace ashlar::cluster {
namespace {

constexpr Nanos pause_between_sweeps = std::chrono::seconds(1);

}  // namespace

Call HealDaemon::daemon_call() { return {.pid = pids::self_heal, .priority = Priority::least}; }

// --- Scheduling ----------------------------------------------------------------------------------

void HealDaemon::start() {
  work_.between_steps = std::bind_front(&HealDaemon::between_steps, this);
  work_.on_created = [this](const Gfid& directory, const HealWork::Created& made) {
    if (const auto found = running_.find(directory);
        found != running_.end() && found->second.on_created)
      found->second.on_created(made);
  };
  for (std::size_t child = 0; child < group_.size(); ++child)
    for (const auto loop :
         {&HealDaemon::sweep_when_woken, &HealDaemon::crawl_when_asked,
          &HealDaemon::heal_trash_when_due, &HealDaemon::repair_when_damaged,
          &HealDaemon::confirm_when_listed, &HealDaemon::compare_names_when_scrubbed})
      nursery_.spawn([this, child, loop] { (this->*loop)(child); });
  nursery_.spawn([this] { verify_when_woken(); });
}

void HealDaemon::wake() {
  ++wakes_;
  woken_.notify_all();
}

void HealDaemon::follow_policy(const HealWork::Policy& before) {
  const HealWork::Policy now = work_.heal_policy();
  if (now.is_enabled && (!before.is_enabled || now.timeout_s != before.timeout_s)) wake();
}

void HealDaemon::wake_fully() {
  ++full_wakes_;
  woken_.notify_all();
}

bool HealDaemon::may_run(std::size_t child) const {
  const HealWork::Policy policy = work_.heal_policy();
  return policy.is_enabled && !nursery_.is_closing() && group_.up().contains(child) &&
         group_.up().size() >= policy.children_min;
}

void HealDaemon::sweep_when_woken(std::size_t child) {
  std::uint64_t seen_wakes = 0, seen_own_wakes = 0;
  while (!this_fiber::stopping()) {
    const Nanos due = group_.lane().now() + std::chrono::seconds(work_.heal_policy().timeout_s);
    const auto is_woken = [&] { return wakes_ != seen_wakes || own_wakes_ != seen_own_wakes; };
    if (woken_.wait_until(is_woken, due) == Wake::canceled) return;
    const bool is_asked = std::exchange(seen_wakes, wakes_) != wakes_;
    seen_own_wakes = own_wakes_;
    if (!group_.up().contains(child) || !is_local(child)) continue;
    has_local_child_ = true;
    for (std::size_t healed = 1; healed > 0 && may_run(child) && !this_fiber::stopping();) {
      const Result<std::size_t> swept = sweep(child);
      if (!swept)
        group_.log().warning("cannot read the heal index of {}; the next sweep retries: {}",
                             group_[child].xlator->name(), describe(swept.error()));
      healed = swept.value_or(0);
      if (healed > 0) renew_counts();
      if (swept && healed == 0) healed = clean_up();
      if (this_fiber::sleep_for(pause_between_sweeps) == Wake::canceled) return;
    }
    if (!is_asked) continue;
    is_trash_due_[child] = true;
    woken_.notify_all();
  }
}

void HealDaemon::verify_when_woken() {
  std::uint64_t seen_wakes = 0;
  Nanos retry_delay = never;
  BrickVerification verification(group_, work_);
  while (!this_fiber::stopping()) {
    const Nanos timeout = std::chrono::seconds(work_.heal_policy().timeout_s);
    const Nanos due = group_.lane().now() + std::min(retry_delay, timeout);
    if (woken_.wait_until([&] { return wakes_ != seen_wakes; }, due) == Wake::canceled) return;
    seen_wakes = wakes_;
    const Result<Void> verified = verify_bricks(verification);
    if (verified || this_fiber::stopping()) {
      retry_delay = never;
      continue;
    }
    retry_delay = retry_delay == never ? pause_between_sweeps : std::min(retry_delay * 2, timeout);
    group_.log().warning("the comparison after an unclean stop failed and will be retried: {}",
                         describe(verified.error()));
  }
}

/// The daemon on the node of the first unverified brick does the work for the whole group.
Result<Void> HealDaemon::verify_bricks(BrickVerification& verification) {
  if (!work_.heal_policy().is_enabled || group_.up() != group_.all()) return Void{};
  TRY(const ChildSet unverified, verification.find_unverified());
  if (unverified.empty()) verification.trim_recent_changes();
  if (unverified.empty() || !is_local(unverified.front())) return Void{};
  group_.log().info("{} of {} bricks may have lost changes: comparing their recent changes",
                    unverified.size(), group_.size());
  TRY(const std::size_t compared, verification.run());
  reached("heal daemon: unverified bricks are verified");
  group_.log().info("the bricks are verified; {} objects had changed recently", compared);
  wake();
  return Void{};
}

/// A snapshot from before a heal has blame that is no longer valid, so it must not pass for a disk
/// that has only lost power. If a brick is down or unverified, verify_bricks() does this later.
void HealDaemon::renew_counts() {
  if (group_.up() != group_.all()) return;
  BrickVerification verification(group_, work_);
  const Result<ChildSet> unverified = verification.find_unverified();
  if (unverified && unverified->empty()) verification.trim_recent_changes();
}

void HealDaemon::crawl_when_asked(std::size_t child) {
  const Nanos connected_by = group_.lane().now() + std::chrono::seconds(15);
  std::uint64_t seen_wakes = 0;
  while (woken_.wait_until([&] { return full_wakes_ != seen_wakes; }) == Wake::signaled) {
    // A request can reach a daemon that has just started before it has connected to the bricks.
    while (group_.up() != group_.all() && group_.lane().now() < connected_by)
      if (this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled) return;
    seen_wakes = full_wakes_;
    if (!may_run(child) || !is_local(child)) continue;
    const Result<std::size_t> crawled = crawl_everything(child);
    if (!crawled)
      group_.log().warning("the full crawl of {} was interrupted; run heal full again: {}",
                           group_[child].xlator->name(), describe(crawled.error()));
  }
}

/// Each brick fills its trash by itself, so no index lists what a brick has missed there.
void HealDaemon::heal_trash_when_due(std::size_t child) {
  while (woken_.wait_until([&] { return is_trash_due_[child]; }) == Wake::signaled) {
    is_trash_due_[child] = false;
    if (!may_run(child)) continue;
    const Result<Void> healed = heal_trash(child);
    // A brick that reconnects starts another crawl.
    if (!healed && healed.error() != Errno::notconn && !this_fiber::stopping())
      group_.log().warning("the crawl of the trash on {} was interrupted; run heal again: {}",
                           group_[child].xlator->name(), describe(healed.error()));
  }
}

/// Whether the child's brick is on this node.
/// cost  1 round trip
bool HealDaemon::is_local(std::size_t child) {
  Call call = daemon_call();
  const std::string node = work_.heal_policy().node_uuid;
  if (node.empty()) return is_on_this_host(group_, call, child);
  const auto reply = group_.wind(child, call,
                                 Getxattr{.loc = Loc::of(group_.inodes().root()),
                                          .name_ = std::string(group_keys::node_uuid.text)});
  return reply && reply->dict.get_text(group_keys::node_uuid) == node;
}

Result<DictReply> HealDaemon::answer(std::string_view wanted) {
  if (wanted == HealProgress::xattr) return report_progress();
  DictReply reply;
  if (wanted == heal_names::launch_index) {
    wake();
  } else if (wanted == heal_names::launch_full) {
    wake_fully();
  } else if (wanted == heal_names::crawls) {
    for (std::size_t child = 0; child < group_.size(); ++child)
      reply.dict.set_text(DictKey(group_[child].xlator->name()), encode(crawls(child)));
  } else {
    return group_.raise(Errno::opnotsupp,
                        fmt::format("{} is not a request that the self-heal daemon knows", wanted));
  }
  return reply;
}

/// Asks all bricks, because the one that is behind has an empty index.
/// cost  1 round trip, for which the bricks count their indices. Suspends.
/// errors  notconn: no brick answers, or none is on this node
Result<DictReply> HealDaemon::report_progress() {
  if (!has_local_child_) return group_.raise(Errno::notconn, "no brick of this node is online");
  Call call{.pid = pids::heal_info, .deadline = group_.lane().now() + std::chrono::seconds(2)};
  const auto counts =
      group_.wind_all(group_.up(), call,
                      Getxattr{.loc = Loc::of(group_.inodes().root()),
                               .name_ = std::string(keys::xattrop_index_count.text)});
  if (succeeded(counts).empty()) return std::unexpected(most_relevant_error(counts));
  std::int64_t indexed = 0;
  for (const std::size_t child : succeeded(counts))
    indexed =
        std::max(indexed, (*counts[child])->dict.get_int(keys::xattrop_index_count).value_or(0));
  std::uint64_t copied = 0;
  for (const auto& [gfid, heal] : running_) copied += heal.copied_bytes;
  const bool is_healing = sweeping_.is_locked() || !large_files_.empty();
  HealProgress progress = backlog_.progress(static_cast<std::uint64_t>(indexed), copied, is_healing,
                                            group_.lane().now());
  // No sweep can examine the files now, and none of them would survive the loss of another brick.
  if (group_.up().size() < work_.heal_policy().children_min) progress.at_risk = progress.files;
  DictReply reply;
  for (const auto& [name, field] : heal_progress_fields)
    reply.dict.set_uint(DictKey(name), progress.*field);
  return reply;
}

// --- Yielding to clients -------------------------------------------------------------------------

/// An object without a margin is healed at full speed. Suspends.
Result<Healed> HealDaemon::heal_paced(const InodePtr& inode, RunningHeal heal) {
  heal.up = group_.up();
  const Call call = deleted_files::reaching(daemon_call(), heal.is_deleted);
  const HealEstimate estimate = heal.estimate;
  // A sweep and a full crawl can meet at one object.
  const auto [place, is_first] = running_.emplace(inode->gfid(), std::move(heal));
  between_steps(*inode, 0);
  Result<Healed> outcome = work_.heal_examined(call, inode, estimate);
  if (is_first) running_.erase(place);
  return outcome;
}

/// Heals that an operator waits for are not in `running_`, and do not pause.
void HealDaemon::between_steps(const Inode& inode, std::uint64_t bytes) {
  const auto found = running_.find(inode.gfid());
  if (found == running_.end()) return;
  RunningHeal& heal = found->second;
  heal.copied_bytes = std::min(heal.copied_bytes + bytes, heal.estimate.bytes);
  // After the loss of another brick this file may be at risk, and so may others that wait for it.
  const bool pauses = (heal.up - group_.up()).empty() && heal.estimate.margin > 0;
  // The entry can be erased during the step, if this is a second heal of the object.
  if (const std::function<void()> step = heal.on_step) step();
  if (pauses) yield_to_clients();
}

/// The pause has a fiber of its own, which is canceled when the translator stops. Suspends.
void HealDaemon::yield_to_clients() {
  if (nursery_.is_closing() || pacer_.share() == qos::full_share) return;
  Semaphore ended(0);
  nursery_.spawn([&] {
    pacer_.pause();
    ended.release();
  });
  const Shield shield;
  ended.acquire();
}

/// Each brick finds the counters zero after an xattrop of zeros, and drops its index entry. After a
/// failure, the next sweep finds the entry again. Suspends.
void HealDaemon::clear_index_entries(const InodePtr& inode, bool is_deleted) {
  Call call = deleted_files::reaching(daemon_call(), is_deleted);
  (void)group_.wind_all(group_.up(), call, work_.zeros(inode));
}

// --- Crawls -------------------------------------------------------------------------------------

HealCrawl& HealDaemon::begin(std::size_t child, bool is_full) {
  return crawls_[child].emplace_back(
      HealCrawl{.is_full = is_full, .start_s = group_.lane().wall_time().sec});
}

void HealDaemon::finish(std::size_t child, HealCrawl& crawl) {
  crawl.is_running = false;
  crawl.end_s = group_.lane().wall_time().sec;
  ++counts_.crawls;
  add_to_counts(crawl);
  std::list<HealCrawl>& crawls = crawls_[child];
  if (crawls.size() > crawls_kept)
    crawls.erase(std::ranges::find(crawls, false, &HealCrawl::is_running));
}

void HealDaemon::add_to_counts(const HealCrawl& crawl) {
  counts_.healed += crawl.healed;
  counts_.failed += crawl.failed;
  counts_.split_brain += crawl.split_brain;
}

Result<std::size_t> HealDaemon::sweep(std::size_t child) {
  // The indices of a node's bricks mostly list the same objects, so sweeps run one at a time.
  std::lock_guard turn(sweeping_);
  HealCrawl& crawl = begin(child, false);
  const Result<Void> done = heal_index(child, crawl);
  const std::size_t healed = crawl.healed;
  finish(child, crawl);
  if (!done) return std::unexpected(done.error());
  if (healed > 0) reached("heal daemon: an index sweep heals an object");
  return healed;
}

/// Returns the number of objects removed, which the indices may still list. Suspends.
std::size_t HealDaemon::clean_up() {
  if (std::exchange(is_cleaning_, true)) return 0;
  Call call = daemon_call();
  const Result<std::size_t> cleaned = work_.clean_up(call);
  if (!cleaned)
    group_.log().info("cannot clean up anonymous inodes; the next sweep retries: {}",
                      describe(cleaned.error()));
  is_cleaning_ = false;
  return cleaned.value_or(0);
}

void HealDaemon::record_outcome(const Gfid& gfid, const Result<Healed>& outcome, HealCrawl& crawl) {
  if (!outcome) {
    ++crawl.failed;
    group_.log().warning("<gfid:{}> is not healed: {}", gfid.text(), describe(outcome.error()));
    return;
  }
  switch (*outcome) {
    case Healed::clean:
      return;
    case Healed::healed:
      ++crawl.healed;
      group_.log().info("<gfid:{}> is healed", gfid.text());
      return;
    case Healed::split_brain:
      ++crawl.split_brain;
      group_.log().warning(
          "<gfid:{}> is in split brain: choose the copy that is right (gluster volume heal VOLNAME "
          "split-brain)",
          gfid.text());
      return;
    case Healed::incomplete:
      ++crawl.failed;
      return;
  }
}

/// The crawl that found the object may have ended, so the child's latest one counts it.
void HealDaemon::record_late_outcome(std::size_t child, const Gfid& gfid,
                                     const Result<Healed>& outcome) {
  HealCrawl one;
  record_outcome(gfid, outcome, one);
  std::list<HealCrawl>& crawls = crawls_[child];
  if (crawls.empty() || !crawls.back().is_running) add_to_counts(one);
  if (crawls.empty()) return;
  crawls.back().healed += one.healed;
  crawls.back().failed += one.failed;
  crawls.back().split_brain += one.split_brain;
}

// --- Full crawl ----------------------------------------------------------------------------------

Result<std::size_t> HealDaemon::crawl_everything(std::size_t child) {
  std::lock_guard turn(walking_);
  HealCrawl& crawl = begin(child, true);
  reached("heal daemon: a full crawl begins");
  const Result<Void> done = heal_tree(child, group_.inodes().root(), crawl);
  const std::size_t healed = crawl.healed;
  finish(child, crawl);
  if (!done) return std::unexpected(done.error());
  return healed;
}

Result<Void> HealDaemon::heal_trash(std::size_t child) {
  Call call = daemon_call();
  const InodePtr top = group_.inodes().intern(trash::folder_gfid, S_IFDIR);
  const auto found = group_.wind(child, call, Lookup{.loc = Loc::of(top)});
  // The directory does not exist unless the trash has been on.
  if (!found && (found.error() == Errno::noent || found.error() == Errno::stale)) return Void{};
  if (!found) return std::unexpected(found.error());
  std::lock_guard turn(walking_);
  HealCrawl crawl;  // the statistics list only index sweeps and full crawls
  reached("heal daemon: a crawl of the trash begins");
  return heal_tree(child, top, crawl);
}

Result<Void> HealDaemon::heal_tree(std::size_t child, const InodePtr& top, HealCrawl& crawl) {
  std::vector<InodePtr> directories = {top};
  Call call = daemon_call();
  record_outcome(top->gfid(), work_.heal_object(call, top), crawl);
  const auto skip = [&](const Inode& directory, const Error& error) {
    if (!is_gone(error)) record_outcome(directory.gfid(), std::unexpected(error), crawl);
  };
  while (!directories.empty()) {
    const InodePtr directory = directories.back();
    directories.pop_back();
    const Result<std::vector<std::string>> names = names_on(group_, call, directory, child);
    if (!names) {
      skip(*directory, names.error());
      if (is_unanswered(names.error().code)) return std::unexpected(names.error());
      continue;
    }
    for_each_parallel(child, *names, [&](const std::string& entry) {
      if (is_private(*directory, entry)) return;
      yield_to_clients();
      Call own = daemon_call();
      record_outcome(directory->gfid(), work_.take_in_entry(own, directory, entry), crawl);
      const auto found = group_.wind(child, own, Lookup{.loc = Loc::of(directory, entry)});
      if (!found) return skip(*directory, found.error());
      const InodePtr inode = group_.inodes().intern(found->stat);
      heal_in_tree(child, inode, crawl);
      if (inode->is_dir()) directories.push_back(inode);
    });
    if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  }
  return Void{};
}

/// No index may list the object, so it is handed over only if the queue has room. Suspends.
void HealDaemon::heal_in_tree(std::size_t child, const InodePtr& inode, HealCrawl& crawl) {
  HealEstimate estimate;
  if (inode->type() == S_IFREG) {
    // After an error, the heal reports it.
    estimate = work_.estimate(daemon_call(), inode).value_or(HealEstimate{});
    if (large_files_.has_room_for(estimate) &&
        hand_over({.gfid = inode->gfid(), .estimate = estimate, .child = child}))
      return;
  }
  estimate.margin = 1;  // a crawl always yields to clients
  record_outcome(inode->gfid(), heal_paced(inode, {.estimate = estimate}), crawl);
}

}  // namespace ashlar::cluster
