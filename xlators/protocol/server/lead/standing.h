// The rules by which one brick of a replica 2 set waits, is current, or leads. This class does no
// I/O. tests/models/two_replicas.py checks the rules, and docs/internals/two-replicas.md explains
// them.
#pragma once

#include <cstdint>
#include <string>

#include "protocol/encoding/fields.h"

namespace ashlar::server {

/// What a brick has decided about its partner.
enum class PartnerVerdict : std::uint8_t { undecided, must_wait, is_current };

/// The bricks exchange these in requests and replies, on one connection in each direction. Each
/// notice has the sender's whole state, so any of them may be lost or overtaken.
struct PartnerNotice {
  std::string pair;  ///< The value of the option ashlar.pair-id.
  std::uint64_t process = 0;
  std::uint64_t number = 0;
  std::uint64_t echo = 0;  ///< The number of the last notice that the sender has obeyed, or 0.
  PartnerVerdict verdict = PartnerVerdict::undecided;
  bool is_stopping = false;
};

void fields(auto& io, encoding::Is<PartnerNotice> auto& it) {
  io(it.pair, it.process, it.number, it.echo, it.verdict, it.is_stopping);
}

/// The part of a brick's standing that outlasts its process.
struct LeadMark {
  bool is_paired = false;
  std::uint64_t term = 0;  ///< It is 0 unless the brick leads.
  bool is_forced = false;
  /// The brick has led, and may have acknowledged changes that its partner still lacks.
  bool has_led = false;
  friend bool operator==(const LeadMark&, const LeadMark&) = default;
};

/// Invariant  a brick takes the lead only if it is current, and its partner is known to wait.
class Standing {
 public:
  /// A paired brick starts as waiting, unless it leads. `process` is a random number
  /// that is not 0.
  Standing(LeadMark mark, std::uint64_t process);

  const LeadMark& mark() const { return mark_; }
  bool leads() const { return mark_.term != 0; }
  bool is_current() const { return is_current_; }
  PartnerVerdict verdict() const { return verdict_; }
  /// Whether the partner has confirmed that it waits, or must do so when it returns.
  bool is_partner_waiting() const { return is_partner_waiting_; }
  /// Whether the partner's last notice has told this brick to wait.
  bool is_held_back() const { return received_.verdict == PartnerVerdict::must_wait; }
  bool is_partner_stopping() const { return received_.is_stopping; }
  /// Is 0 unless the partner has declared this waiting brick current. It changes with each offer.
  std::uint64_t offer() const { return offer_; }

  /// A brick confirms that it waits only when its disk no longer says that it leads.
  PartnerNotice next_notice(bool may_have_stored_lead);
  /// Returns whether the partner should get a notice without delay.
  bool receive(const PartnerNotice& notice);

  /// Tells the partner to wait.
  void hold_back();
  /// The partner is dead, or has been silent for so long that it must have noticed its pause.
  void go_on_without_answer();
  void take_lead(std::uint64_t term);
  /// Takes the lead without the partner's consent.
  void force_lead(std::uint64_t term);
  /// The partner has all changes of this brick.
  void end_lead();
  /// The caller has found no reason for the partner to wait, and has erased the stored lead.
  void declare_partner_current();
  /// The changes of names that were pending at the time of the offer are decided.
  void accept_offer();
  /// The partner may have taken the lead during a pause of this process.
  void record_pause();
  /// The partner has led without this brick's knowledge. Only a forced lead outlasts that.
  void record_missed_lead();
  /// The partner does not follow these rules, so this brick serves alone whenever it is asked.
  void unpair();

 private:
  bool has_sent(std::uint64_t number, std::uint64_t first) const {
    return number >= first && number < next_number_;
  }
  void begin_waiting();

  LeadMark mark_;
  std::uint64_t process_;
  bool is_current_;
  PartnerVerdict verdict_;
  bool is_partner_waiting_;
  std::uint64_t offer_ = 0;
  PartnerNotice received_;
  /// The numbers begin at a random value, so that an echo for an earlier process matches none.
  std::uint64_t next_number_;
  std::uint64_t held_back_from_ = next_number_;  ///< The first notice with the present demand.
  /// The partner's declaration counts only if it answers this notice or a later one.
  std::uint64_t waiting_from_ = next_number_;
};

}  // namespace ashlar::server
