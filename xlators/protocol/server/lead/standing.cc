// Implements the rules of the lead.
#include "xlators/protocol/server/lead/standing.h"

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::server {
namespace {

LeadMark with_role(LeadMark mark, Role role) {
  mark.role = role;
  mark.has_led |= role == Role::leads;
  mark.is_forced &= role == Role::leads;
  return mark;
}

/// The partner's term is later. Unless this brick has waited for the end of its own, it is new, has
/// gone back in time, or was given up by an administrator.
LeadMark enter_term(const LeadMark& own, const PartnerNotice& notice, const Circumstances& it) {
  const LeadMark& partner = notice.mark;
  const LeadMark entered{.term = partner.term, .witness = partner.witness};
  const bool has_all_changes = own.is_waiting() && partner.term.follows(own.term);
  const bool is_lead_free = partner.role == Role::current || partner.role == Role::waits;
  if (has_all_changes && is_lead_free && !notice.wants_lead && !it.is_stopping) {
    // A client may have seen the old names on the partner, so this brick must not decide a change
    // alone that it has carried out before.
    if (it.has_decided_names) reached("lead: a waiting brick becomes current");
    return it.has_decided_names ? entered : own;
  }
  // Another program has served the brick and removed its mark. Heal comes first.
  if (own.term.number == 0 && own.role == Role::current && !it.may_wait) return own;
  const bool is_new = own.term.number == 0 && !has_all_changes;
  LeadMark outdated = with_role(entered, is_new ? Role::is_new : Role::outdated);
  outdated.has_led = own.has_led;
  return outdated;
}

}  // namespace

LeadMark after_notice(LeadMark own, const PartnerNotice& notice, const Circumstances& it) {
  own.is_unpaired = false;
  const bool hands_over = own.role == Role::current && it.is_stopping && it.may_wait;
  if (notice.mark.term <= own.term && hands_over) return with_role(own, Role::waits);
  if (notice.mark.term < own.term) return own;
  if (notice.mark.term > own.term) own = enter_term(own, notice, it);
  if (notice.mark.term != own.term) return own;
  const Role partner = notice.mark.role;
  switch (own.role) {
    case Role::current: {
      if (notice.mark.is_waiting()) return with_role(own, Role::leads);
      const bool consents = notice.wants_lead && it.may_wait;
      return consents || partner == Role::leads ? with_role(own, Role::waits) : own;
    }
    case Role::waits:
    case Role::outdated:
    case Role::is_new:
      // Neither brick has led in this term, because a leader never begins to wait.
      if (notice.mark.is_waiting() && (partner == own.role ? it.is_first : own.role < partner)) {
        reached("lead: both bricks wait, and one takes the lead");
        return with_role(own, Role::leads);
      }
      return own;
    case Role::leads:
      // Both were forced, or a disk has gone back in time.
      return partner == Role::leads && !it.is_first ? with_role(own, Role::outdated) : own;
  }
  return own;
}

LeadMark after_ballot(const LeadMark& own, const Term& asked, msg::Ballot ballot,
                      bool has_asked_for_vote) {
  if (own.term != asked || own.role != Role::current) return own;
  if (ballot == msg::Ballot::won && has_asked_for_vote) {
    reached("lead: a brick takes the lead with the vote of the witness");
    return with_role(own, Role::leads);
  }
  if (ballot == msg::Ballot::superseded) return with_role(own, Role::outdated);
  if (ballot != msg::Ballot::lost) return own;
  reached("lead: a brick learns from the witness that its partner leads");
  return with_role(own, Role::waits);
}

LeadMark after_end_of_term(const LeadMark& own, const WitnessNode& witness, std::uint64_t random) {
  invariant(own.role == Role::leads, "only the leader ends a term");
  if (own.term.number != 0 && witness.node != own.witness.node) reached("lead: the witness moves");
  return {.term = {own.term.number + 1, own.term.number == 0 ? random : own.term.series},
          .witness = witness};
}

/// The partner can be one term ahead. It gives up its own lead when it learns of a later one.
LeadMark after_force(LeadMark own, const WitnessNode& witness, std::uint64_t random) {
  if (own.role != Role::leads) {
    own.term = {own.term.number + 2, own.term.number == 0 ? random : own.term.series};
    own.witness = witness;
  }
  own.is_forced = true;
  return with_role(own, Role::leads);
}

}  // namespace ashlar::server
