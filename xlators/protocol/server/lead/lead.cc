// Takes and ends the lead, grants holds, and decides when the partner is current.
#include "xlators/protocol/server/lead/lead.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::server {
namespace {

/// How long a request for a hold waits for the first verdict of a partner that is running.
constexpr Nanos verdict_wait = std::chrono::seconds(3);
constexpr Nanos review_interval = std::chrono::milliseconds(500);
/// Only blame that no client has sent, such as glusterd's, can outdate the verdict "current".
constexpr Nanos idle_review_interval = std::chrono::seconds(5);

}  // namespace

Lead::Lead(Xlator& brick, const std::string& directory, const Log& log)
    : brick_(brick),
      lane_(brick.lane()),
      log_(log),
      file_(directory),
      stored_(offload([this] { return file_.read(); })),
      may_have_stored_lead_(stored_.term != 0),
      standing_(stored_, lane_.random() | 1),
      heard_at_(lane_.now()),
      ticked_at_(heard_at_) {}

void Lead::configure(std::optional<Partner> partner) {
  if (is_stopping_) return;
  const bool keeps_link = partner && partner_ && partner->brick == partner_->brick &&
                          partner->pair == partner_->pair &&
                          connects_alike(partner->link, partner_->link);
  if (!partner_) ticked_at_ = lane_.now();
  partner_ = std::move(partner);
  if (!partner_) standing_.unpair();
  blame_ = partner_ ? std::make_shared<PartnerBlame>(brick_, partner_->brick.name) : nullptr;
  if (!keeps_link) connect();
  if (!partner_ && !stored_.is_paired && !is_running_) return;
  review_soon();
  if (std::exchange(is_running_, true)) return;
  nursery_.spawn([this] { review_regularly(); });
  nursery_.spawn([this] { exchange_regularly(); });
  // This fiber waits for neither the disk nor the network, so only a pause can delay it.
  nursery_.spawn([this] {
    while (this_fiber::sleep_for(interval()) != Wake::canceled) check_for_pause();
  });
}

void Lead::begin_stop() {
  is_stopping_ = true;
  changed_.notify_all();
}

// --- Taking the lead ----------------------------------------------------------------------------

Lead::Restraint Lead::hold_back() {
  ++demands_;
  are_holds_awaited_ = false;
  if (standing_.verdict() != PartnerVerdict::must_wait) send_soon();
  standing_.hold_back();
  return restraint_;
}

/// Returns when the partner is known to wait, or cannot be told to. The caller has a Restraint.
void Lead::await_partner() {
  for (;;) {
    check_for_pause();
    if (!partner_ || is_stopping_ || !standing_.mark().is_paired || standing_.is_partner_waiting())
      return;
    const Nanos silent_at = heard_at_ + partner_->timeout;
    const bool is_gone = is_partner_dead() || lane_.now() >= silent_at;
    if (is_gone && standing_.is_current()) {
      reached("lead: a brick goes on without an answer from its partner");
      return standing_.go_on_without_answer();
    }
    if (is_gone || (!standing_.is_current() && link_error_ && !is_in_contact())) return;
    if (changed_.wait(std::min(silent_at, lane_.now() + interval())) == Wake::canceled) return;
  }
}

/// Returns whether the brick leads afterwards. Suspends.
bool Lead::try_to_lead() {
  check_for_pause();
  if (standing_.leads() || !standing_.is_current()) return standing_.leads();
  const Restraint restraint = hold_back();
  await_partner();
  if (!standing_.is_current() || !standing_.is_partner_waiting()) return false;
  if (!standing_.leads()) {
    reached("lead: a brick takes the lead");
    standing_.take_lead((lane_.random() >> 1) | 1);
    log_.info("the brick takes the lead, so its partner must wait until it is healed");
  }
  // Without the mark, the brick merely has to wait for its partner after a restart.
  store_mark();
  return standing_.leads();
}

Dict Lead::hold(Connection& connection, bool is_needed) {
  check_for_pause();
  const auto knows_verdict = [this] {
    return standing_.is_current() || standing_.is_held_back() || is_stopping_ ||
           (link_error_ && !is_in_contact());
  };
  if (is_needed) changed_.wait_until(knows_verdict, lane_.now() + verdict_wait);
  // While the partner is blamed, a client that reaches both bricks must know which one decides.
  if (standing_.mark().is_paired && (is_needed || blames_partner_)) try_to_lead();
  Dict reply = state();
  if (standing_.mark().is_paired && !standing_.leads()) {
    if (is_needed) reached("lead: a waiting brick refuses to serve alone");
    release(connection);
    return reply;
  }
  if (!connection.is_open()) return reply;
  if (holders_.try_emplace(&connection, &connection).second) (void)hold_back();
  reply.set_uint(lead::term, standing_.mark().term);
  if (are_holds_awaited_) reply.set_int(lead::is_awaited, 1);
  return reply;
}

void Lead::release(Connection& connection) {
  if (holders_.erase(&connection) != 0) review_soon();
}

/// A partner that ends its lead says so afterwards. If it has been silent since before the report,
/// this brick was therefore cut off, and has mistaken that for the partner's death.
void Lead::report_lead_of_partner(Nanos age) {
  check_for_pause();
  // The margin is for the time that the report has spent on its way.
  if (!standing_.is_current() || lane_.now() - heard_at_ < age + 2 * interval()) return;
  standing_.record_missed_lead();
  if (standing_.is_current()) return;
  reached("lead: a client tells a brick that its partner has led");
  log_.warning(
      "the brick waits, because a client has used its partner alone while the two bricks "
      "had no contact");
  revoke_holds();
  review_soon();
}

/// A client learns of the end of a hold only through its connection.
void Lead::revoke_holds() {
  for (const auto& [key, connection] : std::exchange(holders_, {})) {
    reached("lead: a brick gives up its lead, and disconnects a holder");
    connection->close(Error(Errno::notconn, brick_.name(), "the brick has given up its lead"));
  }
}

Lead::Restraint Lead::before_xattrop(const Dict& operands) {
  if (!blame_ || !blame_->is_raised_by(operands)) return {};
  Restraint restraint = hold_back();
  blames_partner_ = true;
  await_partner();
  return restraint;
}

Result<Void> Lead::force() {
  if (!standing_.mark().is_paired)
    return fail(Errno::inval, "server", "it has no partner for which it would wait");
  if (is_in_contact())
    return fail(Errno::busy, "server", "the other brick of its set is running; let heal finish");
  const Restraint restraint = hold_back();
  standing_.force_lead((lane_.random() >> 1) | 1);
  log_.warning("an administrator has made the brick lead, although it may lack changes");
  store_mark();
  return Void{};
}

// --- Ending the wait ----------------------------------------------------------------------------

void Lead::review_regularly() {
  Errno logged = Errno::ok;
  while (!this_fiber::stopping()) {
    is_review_due_ = false;
    check_for_pause();
    // The survivor of a death must be able to serve alone after its own restart.
    if (standing_.mark().is_paired && is_partner_dead()) try_to_lead();
    store_mark();
    Result<Void> done = consider_offer();
    if (done && is_in_contact()) done = judge_partner();
    const Errno code = done ? Errno::ok : done.error().code;
    if (std::exchange(logged, code) != code && !done && !is_stopping_)
      log_.warning("cannot find out whether both bricks of the set are current: {}",
                   describe(done.error()));
    const bool is_settled = standing_.offer() == 0 &&
                            (standing_.verdict() == PartnerVerdict::is_current || !is_in_contact());
    changed_.wait_until([this] { return is_review_due_; },
                        lane_.now() + (is_settled ? idle_review_interval : review_interval));
  }
}

/// Declares the partner current unless this brick has blame against it, a hold, or a name record
/// with a promise. Suspends.
Result<Void> Lead::judge_partner() {
  const bool is_declared = standing_.verdict() == PartnerVerdict::is_current;
  if (is_declared && lane_.now() < judged_at_ + idle_review_interval) return Void{};
  judged_at_ = lane_.now();
  const std::uint64_t demands = demands_;
  const bool was_restrained = restraint_.use_count() > 1, was_held = !holders_.empty();
  const std::shared_ptr<const PartnerBlame> blame = blame_;
  TRY(const bool is_blamed, blame->exists(std::bind_front(&Lead::ask_for_blame, this)));
  blames_partner_ |= is_blamed;
  // A hold can be older than the pairing.
  if (is_blamed || (was_held && standing_.verdict() != PartnerVerdict::must_wait))
    (void)hold_back();
  if (is_declared || was_restrained || demands != demands_) return Void{};
  blames_partner_ = false;
  TRY(const name_votes::OpenRecords records, name_votes::ask_for_open_records(brick_));
  if (records.has_promise) {
    reached("lead: a vote on a change of names keeps the partner waiting");
    (void)hold_back();
  }
  if (demands != demands_) return Void{};
  are_holds_awaited_ = true;
  if (was_held) return Void{};
  standing_.end_lead();
  store_mark();
  if (demands != demands_ || may_have_stored_lead_ || !standing_.mark().is_paired) return Void{};
  invariant(holders_.empty(), "no client relies on a brick alone while its partner is current");
  standing_.declare_partner_current();
  send_soon();
  return Void{};
}

/// A client may have seen the old names on the partner, so this brick must not decide a change
/// alone that it has carried out before the offer. Suspends.
Result<Void> Lead::consider_offer() {
  const std::uint64_t offer = standing_.offer();
  if (offer == 0) return Void{};
  TRY(const name_votes::OpenRecords records, name_votes::ask_for_open_records(brick_));
  if (std::exchange(considered_offer_, offer) != offer) awaited_changes_ = records.pending;
  name_votes::keep_pending(awaited_changes_, records);
  check_for_pause();
  if (!awaited_changes_.empty())
    reached("lead: an undecided change of names keeps a brick waiting");
  if (!awaited_changes_.empty() || standing_.offer() != offer) return Void{};
  reached("lead: a waiting brick becomes current");
  standing_.accept_offer();
  log_.info("the brick is current, so it can serve alone if its partner fails");
  changed_.notify_all();
  return Void{};
}

/// The next review repeats a write that has failed. Suspends.
void Lead::store_mark() {
  const Shield shield;
  const std::lock_guard turn(storing_);
  const LeadMark mark = standing_.mark();
  if (mark == stored_ && !has_store_failed_) return;
  may_have_stored_lead_ |= mark.term != 0;
  const Errno stored = offload([&] { return file_.write(mark); }, Priority::high);
  if (!std::exchange(has_store_failed_, stored != Errno::ok) && has_store_failed_)
    log_.warning("cannot write {}: {}; the brick keeps trying, so check its disk", file_.path(),
                 describe(stored));
  if (has_store_failed_) return;
  stored_ = mark;
  if (mark.term == 0 && std::exchange(may_have_stored_lead_, false)) send_soon();
}

// --- Reports ------------------------------------------------------------------------------------

Dict Lead::state() {
  check_for_pause();
  Dict state;
  if (!partner_) return state;
  state.set_int(lead::silence, (lane_.now() - heard_at_) / std::chrono::seconds(1));
  if (standing_.mark().is_paired) state.set_int(lead::is_paired, 1);
  if (!standing_.is_current()) state.set_int(lead::is_waiting, 1);
  if (standing_.mark().has_led) state.set_int(lead::has_led, 1);
  if (standing_.mark().is_forced) state.set_int(lead::is_forced, 1);
  if (link_error_ && *link_error_ == Errno::nosys) state.set_int(lead::has_older_partner, 1);
  return state;
}

void Lead::dump(StateDump& out) const {
  if (!partner_) return;
  const char* paired = standing_.is_current() ? "current" : "waiting";
  if (standing_.leads()) paired = "leading";
  out.value("standing", std::string(standing_.mark().is_paired ? paired : "unpaired"));
  out.value("lead-holders", holders_.size());
}

}  // namespace ashlar::server
