// Implements the transitions of Standing.
#include "xlators/protocol/server/lead/standing.h"

#include <utility>

#include "core/runtime/invariant.h"

namespace ashlar::server {

Standing::Standing(LeadMark mark, std::uint64_t process)
    : mark_(mark),
      process_(process),
      is_current_(!mark.is_paired || leads()),
      verdict_(leads() ? PartnerVerdict::must_wait : PartnerVerdict::undecided),
      is_partner_waiting_(leads()),
      next_number_((process >> 2) | 1) {}

PartnerNotice Standing::next_notice(bool may_have_stored_lead) {
  return {.pair = {},
          .process = process_,
          .number = next_number_++,
          .echo = is_held_back() && may_have_stored_lead ? 0 : received_.number,
          .verdict = verdict_};
}

bool Standing::receive(const PartnerNotice& notice) {
  if (notice.process == received_.process && notice.number <= received_.number) return false;
  const PartnerNotice before = std::exchange(received_, notice);
  mark_.is_paired = true;
  if (verdict_ == PartnerVerdict::must_wait && has_sent(notice.echo, held_back_from_))
    is_partner_waiting_ = true;
  if (notice.verdict == PartnerVerdict::must_wait) begin_waiting();
  const bool is_new = notice.process != before.process || notice.verdict != before.verdict;
  if (notice.verdict != PartnerVerdict::is_current || is_current_ || offer_ != 0) return is_new;
  if (!has_sent(notice.echo, waiting_from_)) return true;
  offer_ = waiting_from_;
  return is_new;
}

void Standing::begin_waiting() {
  mark_ = {.is_paired = mark_.is_paired, .has_led = mark_.has_led};
  is_current_ = false;
  offer_ = 0;
  waiting_from_ = next_number_;
}

void Standing::hold_back() {
  if (std::exchange(verdict_, PartnerVerdict::must_wait) != PartnerVerdict::must_wait)
    held_back_from_ = next_number_;
}

void Standing::go_on_without_answer() {
  invariant(is_current_ && verdict_ == PartnerVerdict::must_wait,
            "only a current brick goes on without an answer from its partner");
  is_partner_waiting_ = true;
}

void Standing::take_lead(std::uint64_t term) {
  invariant(is_current_ && is_partner_waiting_, "a brick leads only while its partner waits");
  mark_.term = term;
  mark_.has_led = true;
}

void Standing::force_lead(std::uint64_t term) {
  hold_back();
  is_current_ = is_partner_waiting_ = mark_.is_forced = true;
  offer_ = 0;
  if (!leads()) take_lead(term);
}

void Standing::end_lead() { mark_ = {.is_paired = mark_.is_paired}; }

void Standing::declare_partner_current() {
  invariant(!leads(), "a brick ends its lead before its partner becomes current");
  verdict_ = PartnerVerdict::is_current;
  is_partner_waiting_ = false;
}

void Standing::accept_offer() {
  invariant(offer_ != 0, "a brick becomes current only when its partner says so");
  is_current_ = true;
  offer_ = 0;
}

void Standing::record_pause() {
  if (mark_.is_paired && !leads()) begin_waiting();
}

void Standing::record_missed_lead() {
  if (mark_.is_paired && !mark_.is_forced) begin_waiting();
}

void Standing::unpair() {
  mark_ = {};
  is_current_ = true;
  verdict_ = PartnerVerdict::undecided;
  is_partner_waiting_ = false;
  offer_ = 0;
  received_ = {};
}

}  // namespace ashlar::server
