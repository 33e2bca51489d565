// The rules by which one brick of a replica 2 set is current, waits, or leads. They do no I/O.
// tests/models/two_replicas.py checks them, and docs/internals/two-replicas.md explains them.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "protocol/encoding/fields.h"
#include "rpc/witness/messages.h"

namespace ashlar::server {

struct WitnessNode {
  std::string node, host;  ///< Both are empty if there is none.
  bool operator==(const WitnessNode&) const = default;
};

/// A period in which at most one brick leads. Bricks that have never met are in the term 0.
struct Term {
  std::uint64_t number = 0;
  std::uint64_t series =
      0;  ///< Is drawn with the set's first term, and identifies it to witnesses.

  auto operator<=>(const Term&) const = default;
  bool follows(const Term& other) const {
    return number == other.number + 1 && (other.number == 0 || series == other.series);
  }
};

/// The values are sent to the partner. Of two waiting bricks, the one with the lower value leads.
enum class Role : std::uint8_t {
  current,   ///< The brick had every change when the term began, and may still take the lead.
  waits,     ///< It had them too, and has left the lead to its partner.
  outdated,  ///< It waits, and may have lacked changes when the term began.
  is_new,    ///< It waits, and has been in no earlier term, so it may have nothing.
  leads,
};

/// A brick stores this before it sends or uses it.
struct LeadMark {
  Term term;
  WitnessNode witness;
  Role role = Role::current;
  bool is_forced = false;
  /// The brick leads or has lost its lead, and may have changes that its partner still lacks.
  bool has_led = false;
  /// The partner does not follow these rules, so this brick serves alone whenever it is asked.
  bool is_unpaired = false;

  bool operator==(const LeadMark&) const = default;
  bool is_waiting() const { return role != Role::current && role != Role::leads; }
};

/// The bricks exchange these in requests and replies. Any of them may be lost, repeated or late.
struct PartnerNotice {
  std::string pair;  ///< The value of the option ashlar.pair-id.
  LeadMark mark;
  bool wants_lead = false;
  bool has_blame = false;  ///< It will not wait, because it has changes that its partner may lack.
  bool is_stopping = false;
};

void fields(auto& io, encoding::Is<PartnerNotice> auto& it) {
  io(it.pair, it.mark.term.number, it.mark.term.series, it.mark.witness.node, it.mark.witness.host,
     it.mark.role, it.wants_lead, it.has_blame, it.is_stopping);
}

/// What a brick knows about itself besides its mark.
struct Circumstances {
  bool is_first = false;  ///< This holds for exactly one of the two bricks.
  bool may_wait = false;  ///< It is known to have no blame against its partner, and no holders.
  bool is_stopping = false;
  /// The changes of names that were pending when it learned of its partner's term are decided.
  bool has_decided_names = false;
};

/// Each function returns the brick's next mark, which is `own` if no rule applies.
LeadMark after_notice(LeadMark own, const PartnerNotice& notice, const Circumstances& it);
/// `asked` is the term about which the witness was asked.
LeadMark after_ballot(const LeadMark& own, const Term& asked, msg::Ballot ballot,
                      bool has_asked_for_vote);
/// The partner waits, and the leader has no blame, no holder and no name record with a promise.
/// random  becomes the series if this is the set's first term
LeadMark after_end_of_term(const LeadMark& own, const WitnessNode& witness, std::uint64_t random);
/// An administrator has given up the changes that only the partner has.
LeadMark after_force(LeadMark own, const WitnessNode& witness, std::uint64_t random);

}  // namespace ashlar::server
