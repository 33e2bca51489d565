// The owner of a change votes first, and needs no vote if all bricks have carried the change out.
#include "xlators/cluster/common/names/name_attempt.h"

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::cluster {

NameAttempt::NameAttempt(NameAgreement& agreement, ChildSet targets, Dict& xdata)
    : agreement_(agreement),
      group_(agreement.group_),
      targets_(targets),
      connections_(group_.sessions()) {
  const auto repeats =
      static_cast<std::uint64_t>(xdata.get_int(name_votes::repeats_key).value_or(0));
  xdata.erase(name_votes::repeats_key);
  if (!agreement.is_recording_) return;
  std::vector<name_votes::Session> sessions(group_.size());
  for (const std::size_t child : targets) {
    // A child that is lost here has no session in the change, and so rejects it.
    const Result<name_votes::Session> session = agreement.session_with(child);
    if (session && session->log == 0) return;
    if (session && group_[child].session == connections_.at(child)) sessions[child] = *session;
  }
  // The higher ID prevails in a conflict, so the upper five bits favor a change that has given way.
  change_ = {.id = (repeats << name_votes::repeats_shift) | (group_.lane().random() >> 5),
             .sequence = agreement.next_sequence_++,
             .sessions = std::move(sessions)};
  agreement.running_.insert(change_.sequence);
  xdata.set_bytes(name_votes::change_key, name_votes::encode(change_));
}

void NameAttempt::end() {
  if (is_active()) agreement_.end(std::exchange(change_, {}), targets_, outcome_);
}

void NameAttempt::decide(name_votes::Outcome wanted) {
  using enum name_votes::Outcome;
  constexpr std::uint64_t ballot = name_votes::owner_ballot;
  agreement_.evaluating_.erase(change_.sequence);
  const NameTally votes = agreement_.poll(change_, {ballot, wanted});
  if (votes.known == undecided && agreement_.rules_.is_quorum(votes.granted)) {
    outcome_ = wanted;
    if (wanted == aborted) agreement_.notify({.decided = {{change_.id, aborted}}});
    return;
  }
  // Whatever has failed may be a consequence of another client's rollback.
  is_overruled_ |= votes.known != undecided || votes.highest_promise > ballot;
  const Result<name_votes::Outcome> settled = agreement_.settle(change_);
  // Without one of the change's own connections, the daemon may have removed the records already.
  if (settled && !group_.same_session(agreement_.notify({}) & targets_, connections_).empty())
    outcome_ = *settled;
}

Result<Void> NameAttempt::commit(ChildSet done) {
  using enum name_votes::Outcome;
  invariant(needs_decision_ && agreement_.rules_.is_quorum(done),
            "only a change that a quorum has carried out is committed");
  if ((done & recorded_) == group_.all()) {
    reached("names: all bricks record a change");
    outcome_ = committed;
  } else {
    reached("names: a quorum votes for a change");
    decide(committed);
  }
  end();
  is_overruled_ = outcome_ != committed;
  if (is_overruled_) return std::unexpected(failure(Error(Errno::notconn)));
  return Void{};
}

Error NameAttempt::abort(Error cause) {
  decide(name_votes::Outcome::aborted);
  end();
  return failure(std::move(cause));
}

Error NameAttempt::failure(Error cause) const {
  if (outcome_ != name_votes::Outcome::aborted)
    return group_.raise(Errno::notconn, "the change may have taken effect").error();
  // The bricks become read-only one after another, and those that are refuse the blame too.
  if (is_read_only_ && cause == Errno::notconn && group_.up().contains(targets_))
    return group_.raise(Errno::rofs).error();
  if (!is_overruled_) return cause;
  reached("names: a change is repeated because another client has aborted it");
  Error again = group_.raise(Errno::notconn, "other clients have aborted the change").error();
  again.xdata.set_int(name_votes::overruled_key, 0);
  return again;
}

}  // namespace ashlar::cluster
