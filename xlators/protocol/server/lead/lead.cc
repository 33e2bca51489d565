// Takes and ends the lead, and grants holds.
#include "xlators/protocol/server/lead/lead.h"

#include <chrono>
#include <mutex>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::server {
namespace {

/// How long a brick waits for the consent of a running partner before it asks the witness.
constexpr Nanos consent_wait = std::chrono::seconds(2);
constexpr Nanos review_interval = std::chrono::milliseconds(500);
/// A current brick reviews only for blame that no client has sent, such as glusterd's.
constexpr Nanos idle_review_interval = std::chrono::seconds(5);

}  // namespace

Lead::Lead(Xlator& brick, const std::string& directory, const Log& log)
    : brick_(brick),
      lane_(brick.lane()),
      log_(log),
      file_(directory),
      mark_(offload([this] { return file_.read(); })),
      heard_at_(lane_.now()) {}

void Lead::configure(std::optional<Partner> partner) {
  if (is_stopping_) return;
  const bool keeps_link = partner && partner_ && partner->brick == partner_->brick &&
                          partner->pair == partner_->pair &&
                          connects_alike(partner->link, partner_->link);
  if (partner && (!partner_ || partner->witnesses != partner_->witnesses)) {
    chosen_witness_.clear();
    is_consultation_due_ = true;
  }
  partner_ = std::move(partner);
  blame_ = partner_ ? std::make_shared<PartnerBlame>(brick_, partner_->brick.name) : nullptr;
  if (!keeps_link) connect();
  if (!partner_ && mark_ == LeadMark{} && !is_running_) return;
  review_soon();
  if (std::exchange(is_running_, true)) return;
  nursery_.spawn([this] { review_regularly(); });
  nursery_.spawn([this] { exchange_regularly(); });
  nursery_.spawn([this] { consult_regularly(); });
}

void Lead::begin_stop() {
  is_stopping_ = true;
  changed_.notify_all();
}

// --- The mark -----------------------------------------------------------------------------------

/// `next` runs when no other change is under way. The next call repeats a write that has failed.
/// Suspends.
Errno Lead::change_mark(const std::function<LeadMark()>& next) {
  const Shield shield;
  const std::lock_guard turn(storing_);
  if (const Errno stored = store_mark(); stored != Errno::ok) return stored;
  const LeadMark mark = next();
  if (mark == mark_) return Errno::ok;
  unstored_ = mark;
  // A client learns of the end of a hold only through its connection.
  if (mark.is_waiting())
    for (const auto& [key, connection] : std::exchange(holders_, {}))
      connection->close(Error(Errno::notconn, brick_.name(), "the brick has lost its lead"));
  return store_mark();
}

/// The caller has locked `storing_`. Suspends.
Errno Lead::store_mark() {
  if (!unstored_) return Errno::ok;
  const LeadMark mark = *unstored_;
  const Errno stored = offload([&] { return file_.write(mark); }, Priority::high);
  if (!std::exchange(has_store_failed_, stored != Errno::ok) && has_store_failed_)
    log_.warning(
        "cannot write {}: {}; the brick cannot serve alone until it has, so check its disk",
        file_.path(), describe(stored));
  if (has_store_failed_) return stored;
  if (mark_.role == Role::leads && mark.is_waiting())
    log_.warning("the brick has lost its lead, because its partner's was forced or is more recent");
  if (partner_ && !mark.is_unpaired)
    log_.info("the brick is {} in term {}, whose witness is {}", MarkFile::name_of(mark.role),
              mark.term.number, mark.witness.host.empty() ? "missing" : mark.witness.host);
  mark_ = mark;
  unstored_.reset();
  are_holds_awaited_ = false;
  is_consultation_due_ = true;
  send_soon();
  review_soon();
  return Errno::ok;
}

/// Applies the partner's last notice. Suspends.
void Lead::follow_partner() {
  (void)change_mark([this]() -> LeadMark {  // the next review repeats a write that has failed
    if (!partner_) return {};
    if (has_older_partner()) return {.term = {}, .witness = {}, .is_unpaired = true};
    if (!heard_) return mark_;
    return after_notice(
        mark_, *heard_,
        {.is_first = is_first(),
         .may_wait = blames_partner_ == false && holders_.empty() && restraint_.use_count() == 1,
         // Nobody could use the consent of a brick that is cut off.
         .is_stopping = has_stopped_ && is_in_contact(),
         .has_decided_names = considered_term_ == heard_->mark.term && awaited_changes_.empty()});
  });
}

// --- Taking the lead ----------------------------------------------------------------------------

/// Only a leader can begin a term, so the first brick also wants the lead to name another witness.
bool Lead::wants_lead() const {
  if (mark_.role != Role::current) return false;
  if (seekers_ > 0 || blames_partner_ == true || !holders_.empty()) return true;
  return is_first() && heard_ && heard_->mark.term == mark_.term && !is_stopping_ &&
         (mark_.term.number == 0 || mark_.witness.node != next_witness().node);
}

/// Returns whether the brick leads afterwards. Timeouts decide only whom it asks. Suspends.
bool Lead::seek_lead() {
  if (leads()) return true;
  if (seekers_++ == 0) send_soon();
  follow_partner();
  const auto has_outcome = [this] {
    if (leads() || !is_paired() || is_stopping_) return true;
    if (unstored_ ? !has_store_failed_ : has_older_partner()) return false;
    if (!is_in_contact()) return heard_ || link_error_;
    return heard_->mark.role == Role::leads || (heard_->has_blame && blames_partner_ == true);
  };
  changed_.wait_until(has_outcome, lane_.now() + consent_wait);
  const bool is_refused = is_in_contact() && heard_->has_blame;
  if (is_paired() && mark_.role == Role::current && !is_refused && !is_stopping_) ask_for_vote();
  --seekers_;
  return leads();
}

Dict Lead::hold(Connection& connection, bool is_needed) {
  // While the partner is blamed, a client that reaches both bricks must know which one decides.
  if (is_paired() && (is_needed || blames_partner_ == true || holders_.contains(&connection)))
    seek_lead();
  Dict reply = state();
  if (is_paired() && !leads()) {
    if (is_needed) reached("lead: a waiting brick refuses to serve alone");
    release(connection);
    return reply;
  }
  if (!connection.is_open()) return reply;
  if (holders_.try_emplace(&connection, &connection).second) {
    ++demands_;
    are_holds_awaited_ = false;
  }
  const Term term = mark_.term;
  reply.set_uint(lead::term, is_paired() ? (term.series >> 2) + term.number + 1 : 0);
  if (are_holds_awaited_) reply.set_int(lead::is_awaited, 1);
  return reply;
}

void Lead::release(Connection& connection) {
  if (holders_.erase(&connection) != 0) review_soon();
}

Result<Lead::Restraint> Lead::before_xattrop(const Gfid& object, const Dict& operands,
                                             bool may_refuse) {
  const BlameWords words = blame_ ? blame_->raised_by(operands) : 0;
  if (words == 0) return Restraint();
  if (is_paired() && !seek_lead() && is_paired()) {
    const Result<Void> forwarded = forward_blame(object, words);
    if (!forwarded && may_refuse) {
      reached("lead: a brick without the lead refuses to blame its partner");
      return fail(Errno::notconn, "server", "the brick neither leads nor reaches its partner");
    }
  }
  ++demands_;
  are_holds_awaited_ = false;
  blames_partner_ = true;
  return restraint_;
}

Result<Void> Lead::force() {
  if (!is_paired())
    return fail(Errno::inval, "server", "it has no partner for which it would wait");
  if (is_in_contact())
    return fail(Errno::busy, "server", "the other brick of its set is running; let heal finish");
  const Errno stored =
      change_mark([this] { return after_force(mark_, next_witness(), lane_.random()); });
  if (stored != Errno::ok) return fail(stored, "server", "it cannot write " + file_.path());
  log_.warning("an administrator has made the brick lead, although it may lack changes");
  return Void{};
}

// --- Ending the term ----------------------------------------------------------------------------

void Lead::review_regularly() {
  Errno logged = Errno::ok;
  while (!this_fiber::stopping()) {
    is_review_due_ = false;
    const Result<Void> done = review();
    const Errno code = done ? Errno::ok : done.error().code;
    if (std::exchange(logged, code) != code && !done && !is_stopping_)
      log_.warning("cannot find out whether both bricks of the set are current: {}",
                   describe(done.error()));
    follow_partner();
    // The witness may be down by the time that a client needs this brick.
    if (is_paired() && mark_.role == Role::current && seems_partner_dead()) ask_for_vote();
    const bool is_settled =
        !unstored_ && (!is_in_contact() || (mark_.role == Role::current && !wants_lead()));
    changed_.wait_until([this] { return is_review_due_; },
                        lane_.now() + (is_settled ? idle_review_interval : review_interval));
  }
}

/// Finds out what keeps this brick from waiting or from entering its partner's term. Ends the term
/// if the brick leads, and has no blame, no holder and no name record with a promise. Suspends.
Result<Void> Lead::review() {
  const std::shared_ptr<const PartnerBlame> blame = blame_;
  if (!blame) return Void{};
  const bool was_restrained = restraint_.use_count() > 1, was_held = !holders_.empty();
  const auto is_undisturbed = [this, was_restrained, demands = demands_] {
    return !was_restrained && demands == demands_;
  };
  TRY(const bool is_blamed, blame->exists(std::bind_front(&Lead::ask_for_blame, this)));
  if ((is_blamed || is_undisturbed()) && std::exchange(blames_partner_, is_blamed) != is_blamed)
    send_soon();
  if (mark_.role == Role::current || !heard_) return Void{};
  const Term heard_term = heard_->mark.term;
  TRY(const name_votes::OpenRecords records, name_votes::ask_for_open_records(brick_));
  if (std::exchange(considered_term_, heard_term) != heard_term) awaited_changes_ = records.pending;
  name_votes::keep_pending(awaited_changes_, records);
  if (heard_term > mark_.term && !awaited_changes_.empty())
    reached("lead: an undecided change of names keeps a brick waiting");
  const auto is_partner_healed = [&] {
    return mark_.role == Role::leads && !is_blamed && is_undisturbed() && seekers_ == 0 &&
           is_in_contact() && heard_->mark.term == mark_.term && heard_->mark.is_waiting();
  };
  if (!is_partner_healed()) return Void{};
  if (records.has_promise) {
    reached("lead: a vote on a change of names keeps the partner waiting");
    return Void{};
  }
  are_holds_awaited_ = true;
  if (was_held) return Void{};
  (void)change_mark([&] {  // the next review repeats a write that has failed
    if (!is_partner_healed()) return mark_;
    invariant(holders_.empty(), "no client relies on a brick alone when its term ends");
    return after_end_of_term(mark_, next_witness(), lane_.random());
  });
  return Void{};
}

// --- Reports ------------------------------------------------------------------------------------

Dict Lead::state() const {
  Dict state;
  if (!partner_) return state;
  state.set_int(lead::silence, (lane_.now() - heard_at_) / std::chrono::seconds(1));
  if (has_older_partner()) state.set_int(lead::has_older_partner, 1);
  if (!is_paired()) return state;
  state.set_int(lead::is_paired, 1);
  const bool may_lead = mark_.role == Role::current && mark_.term.number != 0 && !unstored_ &&
                        (is_in_contact() || may_get_vote());
  if (!leads() && !may_lead) state.set_int(lead::is_waiting, 1);
  if (mark_.has_led) state.set_int(lead::has_led, 1);
  if (mark_.is_forced) state.set_int(lead::is_forced, 1);
  if (mark_.role == Role::current && witness_error_) state.set_int(lead::lacks_witness, 1);
  return state;
}

void Lead::dump(StateDump& out) const {
  if (!partner_) return;
  out.value("standing", std::string(is_paired() ? MarkFile::name_of(mark_.role) : "unpaired"));
  out.value("lead-term", mark_.term.number);
  out.value("lead-witness", mark_.witness.host);
  out.value("lead-holders", holders_.size());
}

}  // namespace ashlar::server
