// Requests, renews and releases the vote of a thin arbiter.
#include "xlators/cluster/replicate/thin_arbiter/thin_arbiter.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "core/runtime/reached.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "xlators/cluster/replicate/new_bricks.h"

namespace ashlar::replicate {
namespace {

/// The interval of renewals, and of the daemon's checks. An answer without a vote is valid as long.
constexpr Nanos consult_interval = std::chrono::seconds(1);
/// A request for the vote may have to wait for a daemon, which may have to wait for a client.
/// Each of them, and the thin arbiter itself, may pause for as long as the ping timeout.
constexpr Nanos vote_timeout = std::chrono::seconds(60);
/// An inquiry only improves an answer, so a thin arbiter that is silent must not delay many calls.
constexpr Nanos inquiry_timeout = std::chrono::seconds(2), inquiry_pause = std::chrono::seconds(10);

IdFile::Lock random_byte(Lane& lane) {
  return {.domain = IdFile::notify_domain,
          .byte = static_cast<std::int64_t>((lane.random() >> 2) | 1)};
}

}  // namespace

ThinArbiter::ThinArbiter(ChildGroup& group, Xlator& link, std::string file_name,
                         const CounterNames& names, bool is_daemon)
    : group_(group),
      link_(link),
      names_(names),
      file_(link, std::move(file_name), names),
      is_daemon_(is_daemon),
      own_lock_(random_byte(group.lane())) {}

void ThinArbiter::start(Nursery& nursery) {
  nursery.spawn([this] { serve(); });
  if (is_daemon_) return;  // glusterd asks the daemon itself
  for (const std::size_t child : group_.all())
    nursery.spawn([this, child] { keep_informed(child); });
}

void ThinArbiter::child_connected(std::size_t child) {
  uninformed_.add(child);
  search_at_ = Nanos(0);
  changed_.notify_all();
}

void ThinArbiter::keep_informed(std::size_t child) {
  while (changed_.wait_until([&] { return uninformed_.contains(child); }) != Wake::canceled) {
    uninformed_.remove(child);
    Call call{.pid = pids::translator};
    Ipc report{.op = thin_arbiter_report::ipc};
    report.xdata.set_int(thin_arbiter_report::is_reached, is_up_ ? 1 : 0);
    // A brick of an earlier release refuses the report. One that is down gets it when it returns.
    (void)group_[child].xlator->fop(call, report);
  }
}

bool ThinArbiter::handle(const Xlator& from, const Event& event) {
  if (&from != &link_) return false;
  const bool is_up = std::holds_alternative<ChildUp>(event);
  if (const auto* waits = std::get_if<InodelkContention>(&event)) {
    if (waits->domain == IdFile::notify_domain) must_release_ = true;
  } else if (is_up || std::holds_alternative<ChildDown>(event) ||
             std::holds_alternative<ChildConnecting>(event) ||
             std::holds_alternative<AuthFailed>(event)) {
    if (!is_up && (is_up_ || !has_reported_))
      group_.log().warning(
          "the thin arbiter cannot be reached; until it returns, both bricks are needed");
    if (is_up != is_up_) uninformed_ |= group_.up();
    is_up_ = is_up;
    has_reported_ = must_release_ = true;
    ++session_;
    search_at_ = retry_at_ = refused_until_ = clean_until_ = Nanos(0);
    file_.forget();
  }
  changed_.notify_all();
  return true;
}

Vote ThinArbiter::vote() const {
  const Nanos now = group_.lane().now();
  const bool has_lease = is_locked_ && !must_release_ && now < lease_ends_ && stale_.size() == 1;
  return {.leader = has_lease ? group_.all() - stale_ : ChildSet(), .is_clean = now < clean_until_};
}

void ThinArbiter::request_vote(std::size_t child) {
  if (is_daemon_) return inquire();
  await_vote(child);
}

Result<Void> ThinArbiter::guard_new_brick(const Witnesses& root, bool has_root_names) {
  const ChildSet others = group_.all() - new_bricks(root);
  if (others.size() != 1) return Void{};
  await_vote(others.front());
  if (vote().leader == others || (has_root_names && is_healed_below_root())) return Void{};
  reached("replicate heal: a new brick that is not recorded as stale keeps its blame");
  return group_.raise(Errno::again, "the thin arbiter has not recorded the new brick as stale");
}

void ThinArbiter::await_vote(std::size_t child) {
  const Nanos end = group_.lane().now() + vote_timeout;
  const auto is_decided = [&] {
    const ChildSet leader = vote().leader;
    if (!leader.empty()) return has_counted_ || !leader.contains(child);
    return (has_reported_ && !is_up_) || group_.lane().now() < refused_until_;
  };
  // A round ends without a decision if a daemon has asked for the notify lock meanwhile.
  const Shield shield;
  while (!is_decided() && group_.lane().now() < end) {
    wanted_ = child;
    wait_for_next_round(end - group_.lane().now());
  }
}

void ThinArbiter::inquire(bool must_be_fresh) {
  if (must_be_fresh) clean_until_ = Nanos(0);
  const Nanos began = group_.lane().now();
  const Shield shield;
  for (Nanos now = began; vote().leader.empty() && !vote().is_clean && is_up_ && now >= retry_at_;
       now = group_.lane().now()) {
    const Nanos end = std::max(began + inquiry_timeout, clearing_until_);
    if (now >= end) {
      retry_at_ = now + inquiry_pause;
      return;
    }
    is_inquired_ = true;
    wait_for_next_round(end - now);
  }
}

void ThinArbiter::wait_for_next_round(Nanos timeout) {
  const std::uint64_t round = rounds_begun_ + 1;
  changed_.notify_all();
  changed_.wait_until([&] { return rounds_ended_ >= round || (has_reported_ && !is_up_); },
                      group_.lane().now() + timeout);
}

void ThinArbiter::serve() {
  Nanos due = never;
  for (;;) {
    const auto has_work = [&] {
      return (is_up_ && (wanted_ || is_inquired_)) || must_release_ ||
             search_time() <= group_.lane().now();
    };
    if (changed_.wait_until(has_work, due) == Wake::canceled || this_fiber::stopping()) return;
    if (must_release_) release();
    if (search_time() <= group_.lane().now()) find_or_create_record();
    ++rounds_begun_;
    const std::optional<std::size_t> wanted = std::exchange(wanted_, std::nullopt);
    const bool is_asked = std::exchange(is_inquired_, false) || wanted;
    if (is_up_ && (is_asked || is_locked_))
      if (const Result<Void> consulted = consult(wanted); !consulted) {
        if (consulted.error() != Errno::again) {
          group_.log().warning("the thin arbiter gives no vote: {}", describe(consulted.error()));
          retry_at_ = refused_until_ = group_.lane().now() + consult_interval;
        }
        release();
      }
    ++rounds_ended_;
    changed_.notify_all();
    if (is_daemon_ && is_up_ && file_.is_known() && !is_asked)
      if (const Result<Void> cleared = clear_if_healed(); !cleared && !this_fiber::stopping())
        group_.log().warning("the thin arbiter's record cannot be cleared now: {}",
                             describe(cleared.error()));
    due = is_locked_ || is_daemon_ ? group_.lane().now() + consult_interval : never;
    due = std::min(due, search_time());
  }
}

/// A new record lets either brick get the vote, so it needs the same evidence as the clearing of
/// one. That evidence is gone once a brick has failed, so every process tries from its start.
/// cost  1 round trip to the thin arbiter; without a record, 2 more and is_healed(). Suspends.
void ThinArbiter::find_or_create_record() {
  const std::uint32_t session = session_;
  search_at_ = group_.lane().now() + consult_interval;
  Result<Void> found = file_.find();
  if (file_.is_missing() && group_.up() == group_.all() && is_healed() && session == session_)
    found = file_.create();
  if (!group_.have_all_reported() || this_fiber::stopping()) return;
  const Errno error = found ? Errno::ok : found.error().code;
  if (std::exchange(search_error_, error) != error && !found)
    group_.log().warning("the thin arbiter cannot vote yet: {}", describe(found.error()));
}

/// Reads the record under the notify lock, and first requests the vote for `wanted`.
/// errors  again: a daemon awaits the notify lock · those of the thin arbiter
Result<Void> ThinArbiter::consult(std::optional<std::size_t> wanted) {
  const std::uint32_t session = session_;
  if (wanted && !has_counted_) TRY_VOID(check_not_new(group_, names_, *wanted));
  TRY_VOID(file_.find());
  const bool has_kept_lock = is_locked_;
  if (!has_kept_lock) TRY_VOID(take_notify_lock());
  // The lease begins before the request, whose reply proves that the lock was still held.
  const Nanos sent_at = group_.lane().now();
  const std::size_t other = wanted == std::size_t{0} ? 1 : 0;
  const bool counts = wanted && !has_counted_;
  TRY(const Witness record, counts ? record_as_stale(other) : file_.read());
  if (session != session_ || must_release_) return group_.raise(Errno::again);
  learn(record);
  if (stale_.size() != 1) {
    if (stale_.empty()) clean_until_ = sent_at + consult_interval;
    release();
    if (stale_.empty()) return Void{};
    return group_.raise(Errno::io, "it has both bricks recorded as stale");
  }
  lease_ends_ = sent_at + lease_time;
  // For the vote to change sides and return, a daemon must clear the record twice. It needs the
  // notify lock for that, and waits for longer than a lease each time.
  const bool is_unbroken = has_kept_lock || group_.lane().now() - renewed_at_ <= 2 * lease_time;
  if (stale_ != stale_in_term_ || !is_unbroken) ++term_;
  stale_in_term_ = stale_;
  renewed_at_ = sent_at;
  if (counts && stale_.contains(other)) {
    reached("replicate: a thin arbiter votes for one brick");
    has_counted_ = true;
  } else if (counts) {
    reached("replicate: a thin arbiter refuses its vote to a stale brick");
    group_.log().warning(
        "{} is stale according to the thin arbiter, and cannot be used alone; start {}",
        group_[*wanted].xlator->name(), group_[other].xlator->name());
  }
  return Void{};
}

/// The first request does not block, so that inquire() can tell a daemon from a silent link.
Result<Void> ThinArbiter::take_notify_lock() {
  Result<Void> locked = file_.lock(own_lock_, LockCmd::setlk);
  if (!locked && locked.error() == Errno::again) {
    clearing_until_ = group_.lane().now() + 2 * lease_time;
    locked = file_.lock(own_lock_, LockCmd::setlkw);
  }
  is_locked_ = locked.has_value();
  return locked;
}

/// Returns the record afterwards, which names the other child if the thin arbiter has refused.
Result<Witness> ThinArbiter::record_as_stale(std::size_t child) {
  TRY_VOID(file_.lock({}, LockCmd::setlkw));
  Result<Witness> record = file_.add(child, Counter::of(ChangeType::data, 1));
  if (!record && record.error() == Errno::inval) record = file_.read();
  file_.unlock({});
  return record;
}

void ThinArbiter::learn(const Witness& record) {
  const ChildSet before = std::exchange(stale_, {});
  read_at_ = group_.lane().now();
  for (const std::size_t child : group_.all())
    if (!record.pending[child].is_zero()) stale_.add(child);
  if (!stale_.empty()) clean_until_ = Nanos(0);
  for (const std::size_t child : stale_ - before)
    group_.log().info("the thin arbiter has {} recorded as stale", group_[child].xlator->name());
}

void ThinArbiter::release() {
  // The daemon that has asked for the lock is about to clear the record.
  if (std::exchange(must_release_, false) && !is_daemon_) stale_ = {};
  has_counted_ = false;
  lease_ends_ = Nanos(0);
  if (std::exchange(is_locked_, false)) file_.unlock(own_lock_);
}

}  // namespace ashlar::replicate
