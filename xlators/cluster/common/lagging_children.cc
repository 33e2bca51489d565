// Questions the other bricks of a set before it leaves a lagging brick behind.
#include "xlators/cluster/common/lagging_children.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/reached.h"
#include "protocol/cluster/lag.h"

namespace ashlar::cluster {
namespace {

/// A child that lags repeats its report several times within this time.
constexpr Nanos report_lifetime = std::chrono::seconds(1);
constexpr Nanos decision_pause_min = std::chrono::milliseconds(250);
constexpr Nanos decision_pause_max = std::chrono::seconds(2);
/// The time for the remaining witnesses after enough have answered.
constexpr Nanos witness_grace = std::chrono::milliseconds(250);
/// A lookup may wait for a delegation whose holder waits for the lagging brick.
constexpr Nanos sample_time = std::chrono::milliseconds(500);
/// The copies of an object differ briefly while another client changes it.
constexpr int sample_looks_max = 8;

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
  if (state == lag::State::silent)
    silent_.add(child);
  else
    silent_.remove(child);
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
  ChildSet reported;
  for (const std::size_t child : group_.up())
    if (reported_at_[child] > group_.lane().now() - time) reported.add(child);
  return reported;
}

/// Runs for as long as a child lags. Suspends.
void LaggingChildren::decide() {
  std::string logged;
  for (Nanos pause = decision_pause_min;; pause = std::min(2 * pause, decision_pause_max)) {
    const ChildSet lagging = reported_within(report_lifetime);
    if (lagging.empty()) break;
    if (const Result<Void> checked = check_others(lagging); checked) {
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
  const auto no_quorum = [&] {
    return group_.raise(Errno::again, "the working bricks of its set have no quorum");
  };
  if (hooks_.refresh) hooks_.refresh();
  if (!can_work_with(witnesses_among(group_.all()))) return no_quorum();
  // Other clients may still reach a silent brick, and make changes that only it has.
  if (!(lagging & silent_).empty() && !(hooks_.has_tie_breaker && hooks_.has_tie_breaker()) &&
      hooks_.is_quorum(group_.all() - witnesses_among(group_.all())))
    return group_.raise(Errno::again,
                        "the volume's quorum does not prevent a split brain (cluster.quorum-type)");
  const Evidence evidence = ask_witnesses(witnesses_among(group_.all()));
  if (!can_work_with(evidence.working)) return no_quorum();
  if (!group_.can_restore_from(evidence.working - evidence.unverified))
    return group_.raise(Errno::again, "other bricks of its set are unverified after a power loss");
  const std::vector<bool> needs = parallel(evidence.pending, [&](const Gfid& object) {
    return needs_lagging(object, evidence.working, lagging);
  });
  if (std::ranges::count(needs, true) > 0)
    return group_.raise(Errno::again, "other bricks of its set need heal from it");
  if (!can_work_with(witnesses_among(evidence.working))) return no_quorum();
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
      check.xdata.set_int(lag::pending, 1);
      if (const Result<Ipc::Reply> reply = group_.wind(child, call, std::move(check))) {
        Evidence& evidence = hearing->evidence;
        evidence.working.add(child);
        if (recovery_keys::unverified_in(reply->xdata)) evidence.unverified.add(child);
        const std::string_view list = reply->xdata.get_bytes(lag::pending).value_or("");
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

/// An object about which a witness cannot tell in time does not count. Suspends.
bool LaggingChildren::needs_lagging(const Gfid& object, ChildSet witnesses, ChildSet lagging) {
  Call call{.pid = pids::translator, .deadline = group_.lane().now() + sample_time};
  Lookup look{.loc = Loc::of(group_.inodes().intern(object))};
  hooks_.request(look.xdata);
  for (int looks = 0; looks < sample_looks_max; ++looks) {
    const Answers<Lookup> answers = group_.wind_all(witnesses, call, look);
    if ((succeeded(answers) | without_object(answers)) != witnesses) return looks > 0;
    if (succeeded(answers).empty() || !hooks_.needs_lagging(answers, lagging)) return false;
  }
  return true;
}

/// A brick that may lag again is better than no quorum.
void LaggingChildren::recall_if_needed() {
  const ChildSet away = away_ - group_.up();
  if (away.empty() || !group_.have_all_reported() || can_work_with(group_.up())) return;
  if (!nursery_.is_closing()) nursery_.spawn([this, away] { tell(away, lag::return_ipc); });
}

void LaggingChildren::tell(ChildSet children, std::uint32_t request) {
  for (const std::size_t child : children) {
    Call call;
    Ipc op{.op = request};
    if (const auto done = group_.wind_opened(child, call, op); !done)
      group_.log().debug("{} has recovered meanwhile", group_[child].xlator->name());
  }
}

}  // namespace ashlar::cluster
