// The client's part in making a change of names atomic across the bricks of a set. See
// xlators/features/name-records/README.md.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/names/decision.h"

namespace ashlar::cluster {

/// Decides the changes of this client, and those of other clients that a brick reports as
/// undecided. It takes no lock, so any request can do that, whatever locks its caller holds.
class NameAgreement final : public UndecidedNames {
 public:
  struct Rules {
    /// Any two quorums must have a brick in common.
    std::function<bool(ChildSet)> is_quorum;
    /// Records on the given children that the others may lack the change. Must not wait for a lock.
    std::function<Result<Void>(const name_votes::Effect&, ChildSet)> blame_others;
    /// If it is set, it makes `is_quorum` true for these children if it can. May suspend.
    std::function<void(ChildSet)> seek_vote = {};
  };

  NameAgreement(ChildGroup& group, Nursery& nursery, Rules rules)
      : group_(group), nursery_(nursery), rules_(std::move(rules)) {}

  /// Sets whether the bricks record the changes of this client. Each quorum of such a change must
  /// be a quorum by the Rules. A client that has once recorded changes keeps deciding those that it
  /// meets, because the bricks expect that of its connections.
  void set_recording(bool is_on);
  /// Makes this process decide and remove the records that other clients have left behind.
  void start_collecting();
  /// Tells the bricks all outcomes, and has them remove the records. Suspends.
  void catch_up();
  /// Returns those of these bricks that confirm that they have no unhealed change without a record.
  /// cost  1 round trip, or 0 if this client records no changes. Suspends.
  /// errors  notconn: a brick has not answered
  Result<ChildSet> covered_by_records(ChildSet children);

  void prepare(std::size_t child, Dict& xdata, bool concerns_names, bool reaches_brick,
               const Rejection& previous) override;
  Result<bool> resolve(const Error& refusal, Rejection& previous) override;
  void collect_soon() override;

 private:
  friend class NameAttempt;
  using Outcome = name_votes::Outcome;

  struct Link {
    Mutex greeting;
    std::uint32_t connection = 0;  ///< The ChildGroup::Child::session to which `session` belongs.
    name_votes::Session session;   ///< Zero if the brick keeps no records.
    std::vector<name_votes::Decision> unsent;
    bool is_read_only = false;  ///< The brick has denied the last proposal.
  };
  /// An own change whose outcome the bricks have yet to confirm.
  struct Ended {
    name_votes::Decision decision;
    ChildSet targets;
  };

  // name_agreement.cc
  template <class Message>
  Result<Ipc::Reply> send(std::size_t child, std::uint32_t request, const Message& message,
                          Dict xdata = {}) {
    if (!group_[child].is_up) return group_.raise(Errno::notconn);
    Call call;
    Ipc op{.op = request, .xdata = std::move(xdata)};
    op.xdata.set_bytes(name_votes::message_key, name_votes::encode(message));
    return group_[child].xlator->fop(call, op);
  }
  Result<name_votes::Session> session_with(std::size_t child);
  NameAnswers propose(const name_votes::Proposal& proposal);
  NameTally poll(const name_votes::Change& change, name_votes::Vote vote);
  ChildSet notify(const name_votes::Notice& notice);
  Result<Outcome> run_ballot(const name_votes::Change& change, std::uint64_t& highest);
  Result<Outcome> settle(const name_votes::Change& change);
  Result<Void> await_other_client(Nanos since) const;
  NameProgress ask_progress();
  void break_deadlocks(const std::vector<name_votes::Change>& awaited, name_votes::ChangeId waiter);

  // record_removal.cc
  void end(const name_votes::Change& change, ChildSet targets, Outcome outcome);
  void report_while_needed();
  void report();
  void collect();

  ChildGroup& group_;
  Nursery& nursery_;
  const Rules rules_;
  std::array<Link, children_max> links_;
  std::set<name_votes::ChangeId> settling_;
  Condition changed_;
  bool is_recording_ = false;
  Condition collection_due_;
  bool is_collection_due_ = false;

  std::uint64_t next_sequence_ = 0;
  std::set<std::uint64_t> running_;  ///< The sequences of the own changes that have not ended.
  /// The own changes whose answers have arrived, and for which no outcome is proposed yet.
  std::set<std::uint64_t> evaluating_;
  std::vector<Ended> ended_;
  std::vector<name_votes::ChangeId> obsolete_;
  Mutex reporting_;
  bool has_reporter_ = false;
};

}  // namespace ashlar::cluster
