// Asks the witness of the term for its vote, keeps it informed, and chooses that of the next term.
#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/recovery/requests.h"
#include "xlators/protocol/server/lead/lead.h"

namespace ashlar::server {
namespace {

/// Applies to the connection and to the reply.
constexpr Nanos witness_timeout = std::chrono::seconds(3);
constexpr Nanos urgent_consultation_interval = std::chrono::seconds(2);
constexpr Nanos consultation_interval = std::chrono::seconds(30);

/// An error is no evidence that the brick is verified. Suspends.
bool is_verified(Xlator& brick) {
  Call call{.pid = pids::self_heal};
  Getxattr ask{.loc = Loc::of(brick.inodes().root()),
               .name_ = std::string(recovery_keys::unverified_since.text)};
  const Result<Getxattr::Reply> reply = brick.fop(call, ask);
  return !reply && reply.error() == Errno::nodata;
}

}  // namespace

/// Suspends. errors  nosys: the node runs an earlier release · nxio · acces · the network's
Result<msg::Ballot> Lead::ask_witness(const WitnessNode& witness, std::uint32_t procedure,
                                      Term term) {
  if (!partner_ || witness.node.empty()) return fail(Errno::noent, "server", "there is none");
  const PeerLink::Settings settings = partner_->link;
  // The node may have been renamed since the term began.
  const auto known = std::ranges::find(partner_->witnesses, witness.node, &WitnessNode::node);
  const std::string host = known != partner_->witnesses.end() ? known->host : witness.host;
  const msg::WitnessRequest request{.node = witness.node,
                                    .username = settings.username,
                                    .password = settings.password,
                                    .series = term.series,
                                    .term = term.number,
                                    .brick = partner_->own_name};
  msg::WitnessReply reply;
  TRY_VOID(with_glusterd(
      lane_, host, settings, witness_timeout, [&](Connection& glusterd) -> Result<Void> {
        TRY(reply, glusterd.ask<msg::WitnessReply>(msg::witness_program, procedure, request,
                                                   lane_.now() + witness_timeout));
        return Void{};
      }));
  if (reply.op_errno != 0) return fail(static_cast<Errno>(reply.op_errno), "server", "it refuses");
  return static_cast<msg::Ballot>(reply.ballot);
}

/// Sends one request to the witness of the term, and acts on the answer. Suspends.
void Lead::consult(std::uint32_t procedure) {
  const LeadMark mark = mark_;
  const Nanos asked_at = lane_.now();
  Result<msg::Ballot> ballot = ask_witness(mark.witness, procedure, mark.term);
  if (ballot == msg::Ballot::unknown) {
    if (procedure == msg::witness_vote) reached("lead: a witness without a record refuses to vote");
    ballot = fail(Errno::nodata, "server", "it has no record of this set");
  }
  if (this_fiber::stopping()) return;
  if (!ballot && (!witness_error_ || witness_error_->code != ballot.error().code))
    log_.warning(
        "the witness {} cannot vote: {}; the brick can take the lead only with the consent of its "
        "partner",
        mark.witness.host, describe(ballot.error()));
  if (ballot) {
    const bool is_vote = procedure == msg::witness_vote;
    // The next review repeats a write that has failed.
    (void)change_mark([&] { return after_ballot(mark_, mark.term, *ballot, is_vote); });
  }
  witness_error_ = ballot ? std::nullopt : std::optional(ballot.error());
  consulted_at_ = asked_at;
}

/// A brick that has lost power may have been given up by an administrator, or be a copy of an
/// earlier state. It could not serve alone anyway. Suspends.
void Lead::ask_for_vote() {
  const std::uint64_t earlier = votes_asked_;
  const std::lock_guard turn(voting_);
  // A request that has begun after this call also answers it.
  if (votes_asked_ != earlier || mark_.role != Role::current || mark_.term.number == 0) return;
  ++votes_asked_;
  if (is_verified(brick_))
    consult(msg::witness_vote);
  else
    reached("lead: an unverified brick does not ask for the vote");
}

bool Lead::may_get_vote() const { return !witness_error_ && consulted_at_ > heard_at_; }

/// While no node answers, the witness stays.
WitnessNode Lead::next_witness() const {
  const std::vector<WitnessNode>& nodes = partner_->witnesses;
  for (const std::string& node : {chosen_witness_, mark_.witness.node})
    if (const auto found = std::ranges::find(nodes, node, &WitnessNode::node); found != nodes.end())
      return *found;
  return nodes.empty() ? WitnessNode() : nodes.front();
}

/// Suspends.
void Lead::choose_witness() {
  for (const WitnessNode& node : std::vector(partner_->witnesses)) {
    const bool has_answered = node.node == mark_.witness.node && !witness_error_;
    if (!has_answered && !ask_witness(node, msg::witness_query, {})) continue;
    if (std::exchange(chosen_witness_, node.node) != node.node) send_soon();
    return;
  }
}

/// A leader claims its term, so that no earlier copy of its partner can win that one.
void Lead::consult_regularly() {
  for (Nanos due_at = lane_.now();;) {
    if (changed_.wait_until([this] { return is_consultation_due_; },
                            lane_.now() + urgent_consultation_interval) == Wake::canceled)
      return;
    if (std::exchange(is_consultation_due_, false)) due_at = lane_.now();
    if (!is_paired() || mark_.term.number == 0 || mark_.is_waiting()) continue;
    const bool is_urgent = mark_.role == Role::current && (!is_in_contact() || witness_error_);
    if (!is_urgent && lane_.now() < due_at) continue;
    if (mark_.role == Role::leads)
      consult(msg::witness_claim);
    else if (!is_in_contact())
      consult(msg::witness_query);
    else if (heard_->mark.term == mark_.term && heard_->mark.role == Role::current &&
             !heard_->wants_lead && seekers_ == 0)
      consult(msg::witness_open);
    else
      continue;  // one of the bricks is about to change its mark
    if (is_in_contact()) choose_witness();
    due_at = lane_.now() + consultation_interval;
  }
}

}  // namespace ashlar::server
