// Decides a change of names with Paxos, in which the bricks are the acceptors.
#include "xlators/cluster/common/names/name_agreement.h"

#include <algorithm>
#include <chrono>
#include <mutex>

#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "protocol/names/record_coverage.h"
#include "protocol/previous_release.h"
#include "xlators/cluster/common/failed_change.h"

namespace ashlar::cluster {
namespace {

constexpr Nanos collection_interval = std::chrono::minutes(1);
constexpr Nanos crowded_pause = std::chrono::milliseconds(100);

}  // namespace

void NameAgreement::set_recording(bool is_on) {
  is_recording_ = is_on;
  if (!is_on || std::exchange(group_.undecided_names, this) != nullptr) return;
  // Until its next request, the bricks would report this client as one of GlusterFS.
  for (const std::size_t child : nursery_.is_closing() ? ChildSet() : group_.up())
    nursery_.spawn([this, child] { (void)session_with(child); });  // a lost connection needs none
}

void NameAgreement::start_collecting() {
  group_.undecided_names = this;
  nursery_.spawn([this] {
    while (collection_due_.wait_until([this] { return is_collection_due_; },
                                      group_.lane().now() + collection_interval) !=
               Wake::canceled &&
           !this_fiber::stopping()) {
      is_collection_due_ = false;
      collect();
    }
  });
}

void NameAgreement::collect_soon() {
  is_collection_due_ = true;
  collection_due_.notify_all();
}

// --- Requests -----------------------------------------------------------------------------------

/// cost  1 round trip for each connection. May suspend.
Result<name_votes::Session> NameAgreement::session_with(std::size_t child) {
  Link& link = links_.at(child);
  const std::uint32_t connection = group_[child].session;
  const std::lock_guard lock(link.greeting);
  if (group_[child].is_up && link.connection == connection) return link.session;
  Dict abilities;
  abilities.set_int(previous_release::names_with_trash, 1);
  const Result<Ipc::Reply> reply = send(child, name_votes::hello_ipc, 0, std::move(abilities));
  if (connection != group_[child].session || (!reply && is_unanswered(reply.error().code)))
    return group_.raise(Errno::notconn);
  link.connection = connection;
  link.session =
      name_votes::find<name_votes::Session>(xdata_of(reply)).value_or(name_votes::Session{});
  return link.session;
}

void NameAgreement::prepare(std::size_t child, Dict& xdata, bool concerns_names, bool reaches_brick,
                            const Rejection& previous) {
  Link& link = links_.at(child);
  if (previous.while_in_progress > 0)
    xdata.set_int(name_votes::rejections_key, previous.while_in_progress);
  // Without a session, any request would find a file gone whose removal is still undecided.
  if (!group_[child].is_up || !session_with(child)) return;
  if (!concerns_names && link.unsent.empty()) return;
  if (link.connection != group_[child].session || link.session.log == 0) return;
  xdata.set_bytes(name_votes::decided_key, name_votes::encode(link.unsent));
  if (reaches_brick) link.unsent.clear();
}

/// A brick that keeps no records counts as one that has lost them. cost  1 round trip. Suspends.
NameAnswers NameAgreement::propose(const name_votes::Proposal& proposal) {
  return parallel(group_.all(), [&](std::size_t child) -> std::optional<name_votes::Answer> {
    const Result<name_votes::Session> session = session_with(child);
    if (!session) return std::nullopt;
    if (session->log == 0) return name_votes::Answer{};
    const Result<Ipc::Reply> reply = send(child, name_votes::propose_ipc, proposal);
    links_.at(child).is_read_only = !reply && reply.error() == Errno::perm;
    return name_votes::find<name_votes::Answer>(xdata_of(reply));
  });
}

/// Sends a proposal, and requests the vote for a brick that has to decide it alone. Suspends.
NameTally NameAgreement::poll(const name_votes::Change& change, name_votes::Vote vote) {
  NameTally tally(change, vote.ballot, propose({change, vote}));
  if (rules_.seek_vote && tally.known == Outcome::undecided)
    rules_.seek_vote(tally.intact.empty() ? tally.answered : tally.intact);
  return tally;
}

/// Returns the children that have stored the notice. cost  1 round trip. Suspends.
ChildSet NameAgreement::notify(const name_votes::Notice& notice) {
  ChildSet informed;
  parallel(group_.up(), [&](std::size_t child) {
    if (send(child, name_votes::notify_ipc, notice)) informed.add(child);
    return Void{};
  });
  return informed;
}

Result<ChildSet> NameAgreement::covered_by_records(ChildSet children) {
  ChildSet covered;
  if (!is_recording_) return covered;
  const auto ask = [&](std::size_t child) -> Result<Void> {
    TRY(const name_votes::Session session, session_with(child));
    if (session.log == 0) return Void{};
    const Result<Ipc::Reply> reply = send(child, name_votes::coverage_ipc, 0);
    if (!reply && is_unanswered(reply.error().code)) return group_.raise(Errno::notconn);
    if (reply && name_votes::find<bool>(reply->xdata).value_or(false)) covered.add(child);
    return Void{};
  };
  for (const Result<Void>& answer : parallel(children, ask)) TRY_VOID(answer);
  return covered;
}

// --- Deciding -----------------------------------------------------------------------------------

/// Returns `undecided` if another client has a higher ballot, which is then in `highest`.
/// cost  2 round trips, and those of Rules::blame_others. Suspends.
Result<name_votes::Outcome> NameAgreement::run_ballot(const name_votes::Change& change,
                                                      std::uint64_t& highest) {
  // The random lower bits tell the ballots of different clients apart.
  constexpr std::uint64_t round = std::uint64_t{1} << 40;
  const std::uint64_t ballot = (((highest / round) + 1) * round) + (group_.lane().random() % round);
  const NameTally promises = poll(change, {.ballot = ballot});
  highest = promises.highest_promise;
  if (promises.known != Outcome::undecided) return promises.known;
  if (!rules_.is_quorum(promises.answered))
    return group_.raise(Errno::notconn,
                        "too few bricks can decide an interrupted change of names; start the "
                        "bricks that are down");
  if (!rules_.is_quorum(promises.intact)) {
    reached("names: too few bricks have kept their records of a change");
    return Outcome::abandoned;
  }
  // A brick that has promised a higher ballot may lack the change, and may have served a listing.
  if (promises.granted != promises.intact) return Outcome::undecided;
  const Outcome chosen = promises.choose();
  // The client that first proposes a commit records the blame.
  if (chosen == Outcome::committed && promises.latest.ballot == 0 && promises.effect &&
      promises.done != group_.all()) {
    reached("names: a change is committed without one of its bricks");
    TRY_VOID(rules_.blame_others(*promises.effect, promises.done));
  }
  const NameTally votes = poll(change, {ballot, chosen});
  highest = std::max(highest, votes.highest_promise);
  return votes.known == Outcome::undecided && rules_.is_quorum(votes.granted) ? chosen
                                                                              : votes.known;
}

/// Decides the change, and has the bricks apply the outcome. cost  2 or 3 round trips. Suspends.
Result<name_votes::Outcome> NameAgreement::settle(const name_votes::Change& change) {
  constexpr unsigned ballots_max = 12;
  const Shield shield;
  changed_.wait_until([&] { return !settling_.contains(change.id); });
  settling_.insert(change.id);
  std::uint64_t highest = 0;
  Result<Outcome> outcome = run_ballot(change, highest);
  for (unsigned count = 1; count < ballots_max && outcome == Outcome::undecided; ++count) {
    this_fiber::sleep_for(std::chrono::milliseconds(group_.lane().random() % (2U << count)));
    outcome = run_ballot(change, highest);
  }
  if (outcome == Outcome::undecided)
    outcome = group_.raise(Errno::notconn, "other clients keep deciding a change of names");
  if (outcome) notify({.decided = {{change.id, *outcome}}});
  settling_.erase(change.id);
  changed_.notify_all();
  return outcome;
}

/// A client with a read-only grant has no vote. It repeats its request until a client that may
/// write, or the self-heal daemon, has decided. Suspends.
Result<Void> NameAgreement::await_other_client(Nanos since) const {
  constexpr Nanos retry_interval = std::chrono::milliseconds(500);
  if (group_.lane().now() - since < 2 * collection_interval &&
      this_fiber::sleep_for(retry_interval) != Wake::canceled)
    return Void{};
  return group_.raise(Errno::notconn,
                      "a read-only client cannot decide an interrupted change of names; start the "
                      "self-heal daemon, or look the name up on a client that may write");
}

/// A brick that does not answer is left out. cost  1 round trip. Suspends.
NameProgress NameAgreement::ask_progress() {
  NameProgress progress;
  parallel(group_.up(), [&](std::size_t child) {
    if (const auto pending = name_votes::find<std::vector<name_votes::Progress>>(
            xdata_of(send(child, name_votes::progress_ipc, 0))))
      progress.pending.insert(progress.pending.end(), pending->begin(), pending->end());
    return Void{};
  });
  return progress;
}

/// A request has waited for changes whose owners are at work. It decides one only if that owner may
/// be waiting for this client, or if the outcome is a commit anyway. `waiter` is the request's own
/// change, or 0. cost  1 round trip, and those of settle(). Suspends.
void NameAgreement::break_deadlocks(const std::vector<name_votes::Change>& awaited,
                                    name_votes::ChangeId waiter) {
  const NameProgress progress = ask_progress();
  // If the bricks disagree about an own change, its evaluation may have sent this very request.
  const bool may_block_own_change = !evaluating_.empty();
  parallel(awaited, [&](const name_votes::Change& change) {
    const bool gives_way = change.id < waiter && progress.waits_for(change.id, waiter);
    if (gives_way) reached("names: one of the changes that wait for each other gives way");
    if (!gives_way && !may_block_own_change && !progress.is_blocked(change.id) &&
        !progress.is_complete(change.id, group_.size())) {
      reached("names: a request keeps waiting for a slow change");
    } else if (const Result<Outcome> outcome = settle(change); !outcome) {
      group_.log().debug("a change of names is left to its owner: {}", describe(outcome.error()));
    }
    return Void{};
  });
}

Result<bool> NameAgreement::resolve(const Error& refusal, Rejection& previous) {
  const auto changes =
      name_votes::find<std::vector<name_votes::Change>>(refusal.xdata, name_votes::undecided_key);
  if (!changes) return false;
  if (const auto waiter =
          name_votes::find<name_votes::ChangeId>(refusal.xdata, name_votes::in_progress_key)) {
    previous.changes.clear();
    // Without a list, the brick has no room for another waiting request.
    if (changes->empty()) {
      if (this_fiber::sleep_for(crowded_pause) == Wake::canceled)
        return group_.raise(Errno::canceled);
      return true;
    }
    ++previous.while_in_progress;
    break_deadlocks(*changes, *waiter);
    return true;
  }
  if (changes->empty()) return true;
  const auto is_read_only = [this] { return std::ranges::any_of(links_, &Link::is_read_only); };
  std::string listed = name_votes::encode(*changes);
  if (listed == previous.changes) {
    if (!is_read_only())
      return group_.raise(Errno::notconn,
                          "a brick cannot roll back a change of names; see its log");
    TRY_VOID(await_other_client(previous.first_at));
    return true;
  }
  previous.changes = std::move(listed);
  previous.first_at = group_.lane().now();
  reached("names: a request decides an interrupted change");
  const auto settle_one = [this](const name_votes::Change& change) { return settle(change); };
  for (const Result<Outcome>& outcome : parallel(*changes, settle_one))
    if (!outcome && !is_read_only()) return group_.raise(Errno::notconn, describe(outcome.error()));
  return true;
}

}  // namespace ashlar::cluster
