// A brick's part in deciding which brick of a replica 2 set may serve alone. See
// docs/internals/two-replicas.md.
#pragma once

#include <cstdint>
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

/// Keeps in contact with the partner, applies the rules of Standing, and serves the requests
/// of protocol/cluster/lead.h.
///
/// Promise  while a client has a hold or this brick blames its partner, the partner waits. Only two
///          running bricks that cannot reach each other, or force(), can break that.
class Lead {
 public:
  struct Partner {
    PeerBrick brick;
    std::string pair;  ///< Identifies the two bricks.
    Nanos timeout{0};  ///< The silence after which this brick goes on without the partner.
    PeerLink::Settings link;
  };
  /// While this exists, the brick does not declare its partner current.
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
  /// A client reports that the partner was leading at least until `age` ago.
  void report_lead_of_partner(Nanos age);
  /// Call this before an xattrop, and keep the result until that has ended. If the xattrop blames
  /// the partner, this first tells the partner to wait. May suspend.
  [[nodiscard]] Restraint before_xattrop(const Dict& operands);
  /// errors  inval: the brick has no partner · busy: the partner is running. Suspends.
  Result<Void> force();
  /// Answers lead::state_ipc.
  Dict state();
  void dump(StateDump& out) const;

  // The requests of the partner (contact.cc). They suspend.

  /// errors  inval: the message is malformed, or the caller is not this brick's partner
  Result<std::string> answer(Connection& connection, std::uint32_t procedure,
                             std::string_view message);

 private:
  // lead.cc
  Restraint hold_back();
  void await_partner();
  bool try_to_lead();
  void review_regularly();
  Result<Void> judge_partner();
  Result<Void> consider_offer();
  void store_mark();
  void revoke_holds();

  // contact.cc
  void connect();
  void exchange_regularly();
  std::string next_notice();
  Result<Void> receive(std::string_view message);
  Result<BlameWords> ask_for_blame(const Gfid& gfid);
  void record_failure(const Error& error);
  void check_for_pause();
  Nanos interval() const;
  bool is_in_contact() const;
  bool is_partner_dead() const;
  void send_soon();
  void review_soon();

  Xlator& brick_;
  Lane& lane_;
  const Log& log_;
  const MarkFile file_;
  LeadMark stored_;            ///< As last read from the disk or written to it.
  bool may_have_stored_lead_;  ///< Also during a write, and after one has failed.
  bool has_store_failed_ = false;
  Mutex storing_;
  Standing standing_;

  std::optional<Partner> partner_;
  std::shared_ptr<const PartnerBlame> blame_;
  std::shared_ptr<PeerLink> link_;
  std::uint64_t links_made_ = 0;
  ConnectionPtr incoming_;  ///< The partner's connection to this brick.
  Nanos heard_at_, ticked_at_;
  bool has_heard_ = false;           ///< From the present partner.
  std::optional<Error> link_error_;  ///< Why the partner is unreachable since `heard_at_`.

  std::map<Connection*, ConnectionPtr> holders_;
  const Restraint restraint_ = std::make_shared<const Void>();
  std::uint64_t demands_ = 0;  ///< Counts the calls of hold_back().
  Nanos judged_at_{0};
  bool blames_partner_ = false, are_holds_awaited_ = false;
  std::uint64_t considered_offer_ = 0;
  std::vector<name_votes::ChangeId> awaited_changes_;  ///< They were pending at that offer.

  bool is_send_due_ = false, is_review_due_ = false, is_running_ = false;
  bool is_stopping_ = false, has_stopped_ = false;
  Condition changed_;
  Nursery nursery_;
};

}  // namespace ashlar::server
