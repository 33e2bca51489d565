// Questions the other bricks of a set before it leaves a lagging brick behind.
#include "xlators/cluster/common/lagging_children.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lag.h"

namespace ashlar::cluster {
namespace {

/// A child that lags repeats its report several times within this time.
constexpr Nanos report_lifetime = std::chrono::seconds(1);
constexpr Nanos decision_pause_min = std::chrono::milliseconds(250);
constexpr Nanos decision_pause_max = std::chrono::seconds(2);
/// The time for the remaining witnesses after enough have answered.
constexpr Nanos witness_grace = std::chrono::milliseconds(250);
constexpr std::size_t lookups_at_once = 64;
/// The copies of an object differ briefly while another client changes it.
constexpr int looks_max = 8;

}  // namespace

LaggingChildren::LaggingChildren(ChildGroup& group, Nursery& nursery, Hooks hooks)
    : group_(group), nursery_(nursery), hooks_(std::move(hooks)) {
  reported_at_.fill(Nanos::min());
}

bool LaggingChildren::handle(std::size_t child, const Event& event) {
  const auto* report = std::get_if<CacheInvalidation>(&event);
  const auto number = report ? report->xdata.get_int(lag::state) : std::nullopt;
  if (!number) return false;
  const auto state = static_cast<lag::State>(*number);
  if (state == lag::State::away) {
    away_.add(child);
    recall_if_needed();
    return true;
  }
  timeout_ = std::chrono::seconds(report->xdata.get_int(lag::timeout).value_or(0));
  reported_at_[child] = group_.lane().now();
  if (!nursery_.is_closing() && !std::exchange(is_deciding_, true))
    nursery_.spawn([this] { decide(); });
  return true;
}

void LaggingChildren::child_changed(std::size_t child) {
  reported_at_[child] = Nanos::min();
  away_ -= group_.up();
  recall_if_needed();
}

ChildSet LaggingChildren::reported_within(Nanos time) const {
  return group_.up().where(
      [&](std::size_t child) { return reported_at_[child] > group_.lane().now() - time; });
}

/// Runs for as long as a child lags. Suspends.
void LaggingChildren::decide() {
  std::string logged;
  for (Nanos pause = decision_pause_min;; pause = std::min(2 * pause, decision_pause_max)) {
    const ChildSet lagging = reported_within(report_lifetime);
    if (lagging.empty()) break;
    if (const Result<Void> checked = check_others(lagging); checked) {
      invariant(can_work_with(group_.up() - lagging), "a set that leaves a brick keeps its quorum");
      away_ |= lagging;
      tell(lagging, lag::leave_ipc);
      pause = decision_pause_min;
    } else if (std::exchange(logged, checked.error().detail) != checked.error().detail) {
      reached("a client keeps waiting for a lagging brick");
      group_.log().warning("{} lags, but the client keeps waiting for it, because {}",
                           group_[lagging.front()].xlator->name(), checked.error().detail);
    }
    if (this_fiber::sleep_for(pause) == Wake::canceled) break;
  }
  is_deciding_ = false;
}

/// A child that has lagged recently is no witness, so that bricks which stalled together can also
/// recover one after the other. Suspends.
/// errors  again: the set must keep waiting, for the reason in the detail
Result<Void> LaggingChildren::check_others(ChildSet lagging) {
  const auto witnesses_among = [&](ChildSet children) {
    return (children & group_.up()) - lagging - reported_within(timeout_);
  };
  if (hooks_.refresh) hooks_.refresh();
  // The third party may have refused these children long ago, and nothing else would ask it again.
  if (const ChildSet rest = witnesses_among(group_.all());
      !can_work_with(rest) && hooks_.obtain_vote && hooks_.obtain_vote(rest) && can_work_with(rest))
    reached("a client gets a vote that was refused earlier");
  TRY_VOID(check_witnesses(witnesses_among(group_.all()), lagging));
  const Sessions sessions = group_.sessions();
  Evidence evidence = ask_witnesses(witnesses_among(group_.all()));
  TRY_VOID(check_witnesses(evidence.working, lagging));
  if (!group_.can_restore_from(evidence.working - evidence.unverified))
    return group_.raise(Errno::again, "other bricks of its set are unverified after a power loss");
  if (!evidence.is_complete)
    return group_.raise(Errno::again, "too many files need heal to tell whether any needs it");
  // No index lists an open file that has been deleted.
  group_.inodes().for_each([&](Inode& inode) {
    if (inode.open_fds() > 0 && !inode.is_dir() && inode.slots().get<Slot>(group_.index()))
      evidence.pending.insert(inode.gfid());
  });
  TRY_VOID(check_objects(std::move(evidence.pending), evidence.working, lagging));
  if (hooks_.obtain_vote && !hooks_.obtain_vote(evidence.working))
    return group_.raise(Errno::again, "the other brick has not got the vote to serve alone");
  if (witnesses_among(group_.same_session(evidence.working, sessions)) != evidence.working)
    return group_.raise(Errno::again, "another brick of its set has just failed");
  return check_witnesses(evidence.working, lagging);
}

/// The conditions that need no request. errors  as check_others()
Result<Void> LaggingChildren::check_witnesses(ChildSet witnesses, ChildSet lagging) const {
  if (!can_work_with(witnesses))
    return group_.raise(Errno::again, "the working bricks of its set have no quorum");
  // Only then does a witness know of every change that has been or will be acknowledged.
  const bool meet_every_quorum = !hooks_.is_quorum(group_.all() - witnesses);
  if (!meet_every_quorum && !(hooks_.has_tie_breaker && hooks_.has_tie_breaker()))
    return group_.raise(Errno::again,
                        "the volume's quorum does not prevent a split brain (cluster.quorum-type)");
  const auto loses_quorum = [&](ChildSet used) {
    return !(used & lagging).empty() && can_work_with(used) && !can_work_with(used & witnesses);
  };
  if (std::ranges::any_of(group_.used_by_earlier_work(), loses_quorum))
    return group_.raise(Errno::again, "a call or a lease needs it, since another brick was away");
  if (std::ranges::any_of(hooks_.lock_holders(), loses_quorum))
    return group_.raise(Errno::again, "too few other bricks have a lock of this client");
  return Void{};
}

/// Suspends.
LaggingChildren::Evidence LaggingChildren::ask_witnesses(ChildSet witnesses) {
  struct Hearing {
    Evidence evidence;
    ChildSet awaited;
    Condition changed;
  };
  const auto hearing = std::make_shared<Hearing>();
  hearing->awaited = witnesses;
  for (const std::size_t child : witnesses)
    nursery_.spawn([this, hearing, child] {
      Call call{.deadline = group_.lane().now() + timeout_};
      Ipc check{.op = lag::check_ipc};
      check.xdata.set_int(lag::pending, lag::pending_max);
      if (const Result<Ipc::Reply> reply = group_.wind(child, call, std::move(check))) {
        Evidence& evidence = hearing->evidence;
        evidence.working.add(child);
        if (recovery_keys::unverified_in(reply->xdata)) evidence.unverified.add(child);
        const std::string_view list = reply->xdata.get_bytes(lag::pending).value_or("");
        evidence.is_complete &= reply->xdata.contains(lag::is_whole_index) ||
                                list.size() < lag::pending_min * Gfid::text_length;
        for (std::size_t at = 0; at < list.size(); at += Gfid::text_length)
          if (const auto gfid = Gfid::parse(list.substr(at, Gfid::text_length)))
            evidence.pending.insert(*gfid);
      }
      hearing->awaited.remove(child);
      hearing->changed.notify_all();
    });
  const auto have_all_answered = [&] { return hearing->awaited.empty(); };
  hearing->changed.wait_until(
      [&] { return have_all_answered() || can_work_with(hearing->evidence.working); });
  hearing->changed.wait_until(have_all_answered, group_.lane().now() + witness_grace);
  return hearing->evidence;
}

/// Suspends. errors  as check_others()
Result<Void> LaggingChildren::check_objects(std::set<Gfid> objects, ChildSet witnesses,
                                            ChildSet lagging) {
  Result<Void> outcome = Void{};
  const auto check_remaining = [&] {
    while (outcome && !objects.empty()) {
      const Gfid object = objects.extract(objects.begin()).value();
      if (Result<Void> checked = check_object(object, witnesses, lagging); !checked)
        outcome = std::move(checked);
    }
  };
  Nursery lookups;
  for (std::size_t left = std::min(objects.size(), lookups_at_once); left > 0; --left)
    lookups.spawn(check_remaining);
  lookups.join();
  return outcome;
}

/// Suspends. errors  as check_others()
Result<Void> LaggingChildren::check_object(const Gfid& object, ChildSet witnesses,
                                           ChildSet lagging) {
  Lookup look{.loc = Loc::of(group_.inodes().intern(object))};
  hooks_.request(look.xdata);
  look.xdata.set_int(lag::reads_counters, 1);
  look.xdata.set_int(ashlar::keys::unlinked_lookup, 1);
  for (int looks = 0; looks < looks_max; ++looks) {
    Call call{.pid = pids::translator, .deadline = group_.lane().now() + timeout_};
    const Answers<Lookup> answers = group_.wind_all(witnesses, call, look);
    const ChildSet having = succeeded(answers);
    if ((having | without_object(answers) | with_disk_error(answers)) != witnesses)
      return group_.raise(Errno::again, "other bricks of its set do not answer in time");
    if (having.empty()) return Void{};
    const bool is_deleted = (*answers[having.front()])->stat.nlink == 0;
    const bool needs_its_copy = !can_work_with(having) && can_work_with(having | lagging) &&
                                (!is_deleted || look.loc.inode->open_fds() > 0);
    if (!needs_its_copy && !hooks_.needs_lagging(answers, lagging)) return Void{};
  }
  return group_.raise(Errno::again, "other bricks of its set need heal from it");
}

/// A brick that may lag again is better than no quorum.
void LaggingChildren::recall_if_needed() {
  const ChildSet away = away_ - group_.up();
  if (away.empty() || !group_.have_all_reported() || can_work_with(group_.up())) return;
  if (!nursery_.is_closing()) nursery_.spawn([this, away] { tell(away, lag::return_ipc); });
}

/// protocol/client answers these requests itself. ChildGroup::wind() could wait for the brick.
void LaggingChildren::tell(ChildSet children, std::uint32_t request) {
  for (const std::size_t child : children) {
    Call call;
    Ipc op{.op = request};
    if (const auto done = group_[child].xlator->fop(call, op); !done)
      group_.log().debug("{} has recovered meanwhile", group_[child].xlator->name());
  }
}

}  // namespace ashlar::cluster
