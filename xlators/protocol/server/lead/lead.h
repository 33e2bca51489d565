// A brick's part in deciding which brick of a replica 2 set may serve alone. See
// docs/internals/two-replicas.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "protocol/names/name_votes.h"
#include "xlators/protocol/server/lead/mark_file.h"
#include "xlators/protocol/server/lead/partner_blame.h"
#include "xlators/protocol/server/lead/standing.h"
#include "xlators/protocol/server/relay/peer_link.h"

namespace ashlar::server {

/// Keeps in contact with the partner and the witness, applies the rules of standing.h, and serves
/// the requests of protocol/cluster/lead.h.
///
/// Promise  while a client has a hold, the partner does not lead, and neither does it serve an
///          object for which this brick blames it. Only force() can break that.
class Lead {
 public:
  struct Partner {
    PeerBrick brick;
    std::string pair;                    ///< Identifies the two bricks.
    std::string own_name;                ///< That of this brick in client graphs.
    std::vector<WitnessNode> witnesses;  ///< The best one comes first.
    PeerLink::Settings link;
  };
  /// While this exists, the brick neither ends its term nor begins to wait.
  using Restraint = std::shared_ptr<const Void>;

  /// `brick` is the translator below protocol/server. Reads the mark. Suspends.
  Lead(Xlator& brick, const std::string& directory, const Log& log);

  /// Sets the partner, or none, at the start and after each change of the options.
  void configure(std::optional<Partner> partner);
  /// Makes the waiting requests fail.
  void begin_stop();
  /// Has the partner take the lead. The brick must have no clients any more. Suspends.
  void stop();

  // The requests of clients and glusterd (lead.cc).

  /// Answers lead::hold_ipc. Suspends.
  Dict hold(Connection& connection, bool is_needed);
  void release(Connection& connection);
  /// Call this before an xattrop, and keep the result until that has ended. If the xattrop blames
  /// the partner, this brick first takes the lead, or else has the partner blame itself.
  /// may_refuse  false for GlusterFS's clients, which would go on without the blame
  /// errors  notconn: neither is possible. May suspend.
  Result<Restraint> before_xattrop(const Gfid& object, const Dict& operands, bool may_refuse);
  /// errors  inval: the brick has no partner · busy: the partner is running · the disk's. Suspends.
  Result<Void> force();
  /// Answers lead::state_ipc.
  Dict state() const;
  void dump(StateDump& out) const;

  // The requests of the partner (contact.cc). They suspend.

  /// errors  inval: the message is malformed, or the caller is not this brick's partner
  Result<std::string> answer(Connection& connection, std::uint32_t procedure,
                             std::string_view message);

 private:
  // lead.cc
  bool is_paired() const { return partner_ && !mark_.is_unpaired; }
  bool is_first() const { return partner_->own_name < partner_->brick.name; }
  /// A mark whose write has begun may be on the disk, so neither it nor the old one gives a right.
  bool leads() const { return mark_.role == Role::leads && !unstored_; }
  bool wants_lead() const;
  bool seek_lead();
  Errno change_mark(const std::function<LeadMark()>& next);
  Errno store_mark();
  void follow_partner();
  void review_regularly();
  Result<Void> review();

  // contact.cc
  void connect();
  void exchange_regularly();
  std::string next_notice() const;
  Result<Void> receive(std::string_view message);
  Result<BlameWords> ask_for_blame(const Gfid& gfid);
  Result<Void> forward_blame(const Gfid& gfid, BlameWords words);
  void record_failure(const Error& error);
  bool is_in_contact() const;
  bool seems_partner_dead() const;
  bool has_older_partner() const { return link_error_ && *link_error_ == Errno::nosys; }
  void send_soon();
  void review_soon();

  // witnesses.cc
  void ask_for_vote();
  void consult_regularly();
  void consult(std::uint32_t procedure);
  void choose_witness();
  Result<msg::Ballot> ask_witness(const WitnessNode& witness, std::uint32_t procedure, Term term);
  WitnessNode next_witness() const;
  bool may_get_vote() const;

  Xlator& brick_;
  Lane& lane_;
  const Log& log_;
  const MarkFile file_;
  LeadMark mark_;                     ///< As it is on the disk.
  std::optional<LeadMark> unstored_;  ///< Is being written, or its write has failed.
  bool has_store_failed_ = false;
  Mutex storing_;

  std::optional<Partner> partner_;
  std::shared_ptr<const PartnerBlame> blame_;
  std::shared_ptr<PeerLink> link_;
  std::uint64_t links_made_ = 0;
  ConnectionPtr incoming_;              ///< The partner's connection to this brick.
  std::optional<PartnerNotice> heard_;  ///< The last notice of the present partner.
  Nanos heard_at_;
  std::optional<Error> link_error_;  ///< Why the partner is unreachable since `heard_at_`.

  std::map<Connection*, ConnectionPtr> holders_;
  const Restraint restraint_ = std::make_shared<const Void>();
  std::uint64_t demands_ = 0;  ///< Counts the new holds and the xattrops that blame the partner.
  std::size_t seekers_ = 0;    ///< The running calls of seek_lead().
  std::optional<bool> blames_partner_;  ///< Is unknown until the first review.
  bool are_holds_awaited_ = false;
  Term considered_term_;
  std::vector<name_votes::ChangeId> awaited_changes_;  ///< They were pending when it was heard of.

  std::string chosen_witness_;  ///< The best node that has answered.
  Mutex voting_;
  std::uint64_t votes_asked_ = 0;
  std::optional<Error>
      witness_error_;  ///< Why the witness could not have voted at `consulted_at_`.
  Nanos consulted_at_ = Nanos::min();

  bool is_send_due_ = false, is_review_due_ = false, is_consultation_due_ = false;
  bool is_running_ = false, is_stopping_ = false, has_stopped_ = false;
  Condition changed_;
  Nursery nursery_;
};

}  // namespace ashlar::server
