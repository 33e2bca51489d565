// Exchanges notices with the partner, and tells its death and silence from this process's pause.
#include <algorithm>
#include <chrono>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/names/name_votes.h"
#include "xlators/protocol/server/lead/lead.h"

namespace ashlar::server {
namespace {

constexpr Nanos notice_interval_max = std::chrono::seconds(2);
constexpr Nanos farewell_wait = std::chrono::seconds(1);

}  // namespace

Nanos Lead::interval() const {
  return partner_ ? std::min(notice_interval_max, partner_->timeout / 8) : notice_interval_max;
}

void Lead::send_soon() {
  is_send_due_ = true;
  changed_.notify_all();
}

void Lead::review_soon() {
  is_review_due_ = true;
  changed_.notify_all();
}

// --- The state of the contact -------------------------------------------------------------------

bool Lead::is_in_contact() const {
  const bool is_connected = (link_ && link_->is_connected()) || (incoming_ && incoming_->is_open());
  return partner_ && has_heard_ && is_connected && !standing_.is_partner_stopping() &&
         lane_.now() - heard_at_ < 2 * interval();
}

/// A brick that is dead starts as waiting. Only its host can say that, by refusing a connection.
bool Lead::is_partner_dead() const {
  return standing_.is_partner_stopping() ||
         (link_error_ && *link_error_ == Errno::connrefused && !is_in_contact());
}

/// The partner goes on alone after a silence of the whole timeout, so a pause of half that is safe.
/// Must precede each use of the standing, because any fiber can be the first to run after a pause.
void Lead::check_for_pause() {
  const Nanos gap = lane_.now() - std::exchange(ticked_at_, lane_.now());
  if (!partner_ || gap < 2 * interval()) return;
  heard_at_ += gap;  // the partner has had no chance to be heard
  heard_at_ = std::min(heard_at_, lane_.now());
  if (gap < partner_->timeout / 2) return;
  const bool was_current = standing_.is_current();
  standing_.record_pause();
  send_soon();
  if (was_current && !standing_.is_current())
    log_.warning("the brick was paused for {} s, so it waits for its partner",
                 gap / std::chrono::seconds(1));
}

void Lead::record_failure(const Error& error) {
  const bool is_new = !link_error_ || link_error_->code != error.code;
  link_error_ = error;
  if (error == Errno::nosys) {
    if (standing_.mark().is_paired || is_new)
      log_.info("the other brick of the set runs GlusterFS, so either may serve alone");
    standing_.unpair();
  } else if (is_new && !is_in_contact()) {
    log_.warning("cannot reach {}:{}, the other brick of the set: {}", partner_->brick.host,
                 partner_->brick.path, describe(error));
  }
  if (is_new || is_partner_dead()) review_soon();
}

// --- Sending ------------------------------------------------------------------------------------

void Lead::connect() {
  if (link_) nursery_.spawn([old = std::exchange(link_, {})] { old->stop(); });
  incoming_ = {};
  has_heard_ = false;
  link_error_.reset();
  heard_at_ = lane_.now();
  judged_at_ = Nanos::min();
  if (!partner_) return;
  const std::uint64_t number = ++links_made_;
  const auto failed = [this, number](const Error& error) {
    if (partner_ && number == links_made_) record_failure(error);
  };
  link_ = std::make_shared<PeerLink>(lane_, brick_.name(), partner_->brick, partner_->link,
                                     PeerLink::Watcher{[this] { send_soon(); }, failed});
}

std::string Lead::next_notice() {
  check_for_pause();
  PartnerNotice notice = standing_.next_notice(may_have_stored_lead_);
  notice.pair = partner_->pair;
  notice.is_stopping = has_stopped_;
  return name_votes::encode(notice);
}

void Lead::exchange_regularly() {
  const auto is_due = [this] { return is_send_due_; };
  while (changed_.wait_until(is_due, lane_.now() + interval()) != Wake::canceled) {
    is_send_due_ = false;
    const std::shared_ptr<PeerLink> link = link_;
    if (!link || !link->is_connected()) continue;
    const Result<std::string> reply = link->ask(relay_notice, next_notice(), partner_->timeout);
    if (link != link_ || this_fiber::stopping()) continue;
    const Result<Void> received = reply ? receive(*reply) : std::unexpected(reply.error());
    // After a lost connection, the next attempt shows whether the partner is dead.
    if (received || received.error() == Errno::notconn) continue;
    record_failure(received.error());
    if (received.error() != Errno::nosys) link->start_over(received.error());
  }
}

Result<BlameWords> Lead::ask_for_blame(const Gfid& gfid) {
  const std::shared_ptr<PeerLink> link = link_;
  if (!link) return fail(Errno::notconn, "server");
  TRY(const std::string reply, link->ask(relay_blame, name_votes::encode(gfid), interval()));
  return name_votes::decode<BlameWords>(reply).value_or(0);
}

void Lead::stop() {
  has_stopped_ = true;
  nursery_.close();
  if (!link_) return;
  // A partner that misses this notice finds the brick dead or silent instead.
  if (standing_.mark().is_paired && link_->is_connected())
    if (const auto told = link_->ask(relay_notice, next_notice(), farewell_wait); !told)
      log_.debug("the partner has not confirmed the stop: {}", describe(told.error()));
  link_->stop();
}

// --- Receiving ----------------------------------------------------------------------------------

Result<Void> Lead::receive(std::string_view message) {
  check_for_pause();
  const std::optional<PartnerNotice> notice = name_votes::decode<PartnerNotice>(message);
  if (!notice || !partner_ || notice->pair != partner_->pair)
    return fail(Errno::inval, "server", "it is not this brick's partner");
  const bool was_current = standing_.is_current(), was_in_contact = is_in_contact();
  const LeadMark mark = standing_.mark();
  const std::uint64_t offer = standing_.offer();
  has_heard_ = true;
  heard_at_ = lane_.now();
  link_error_.reset();
  if (standing_.receive(*notice)) send_soon();
  if (was_current && !standing_.is_current()) {
    reached("lead: a brick is told to wait");
    log_.info("the brick waits, because its partner has or is about to get changes that it lacks");
    revoke_holds();
  }
  if (!was_in_contact) link_->retry_now();
  if (!was_in_contact || notice->is_stopping || mark != standing_.mark() ||
      offer != standing_.offer())
    review_soon();
  changed_.notify_all();
  return Void{};
}

Result<std::string> Lead::answer(Connection& connection, std::uint32_t procedure,
                                 std::string_view message) {
  if (procedure == relay_notice) {
    TRY_VOID(receive(message));
    incoming_ = ConnectionPtr(&connection);
    return next_notice();
  }
  const std::optional<Gfid> gfid = name_votes::decode<Gfid>(message);
  const std::shared_ptr<const PartnerBlame> blame = blame_;
  if (!gfid || !blame) return fail(Errno::inval, "server");
  TRY(const BlameWords words, blame->disputable_words(*gfid));
  return name_votes::encode(words);
}

}  // namespace ashlar::server
