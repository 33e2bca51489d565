// Exchanges notices and blame with the partner.
#include <chrono>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/names/name_votes.h"
#include "xlators/protocol/server/lead/lead.h"

namespace ashlar::server {
namespace {

constexpr Nanos notice_interval = std::chrono::seconds(2);
/// The partner may have to write to its disk before it answers.
constexpr Nanos partner_timeout = std::chrono::seconds(20);
constexpr Nanos farewell_wait = std::chrono::seconds(2);

}  // namespace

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
  return partner_ && heard_ && is_connected && !heard_->is_stopping &&
         lane_.now() - heard_at_ < 2 * notice_interval;
}

/// This is only a reason to ask the witness, because a firewall can refuse connections too.
bool Lead::seems_partner_dead() const {
  return !is_in_contact() &&
         ((heard_ && heard_->is_stopping) || (link_error_ && *link_error_ == Errno::connrefused));
}

void Lead::record_failure(const Error& error) {
  const bool is_new = !link_error_ || link_error_->code != error.code;
  link_error_ = error;
  if (error == Errno::nosys) {
    if (is_new)
      log_.info(
          "the other brick of the set runs GlusterFS or an earlier release, so either may serve "
          "alone");
    heard_.reset();
  } else if (is_new && !is_in_contact()) {
    log_.warning("cannot reach {}:{}, the other brick of the set: {}", partner_->brick.host,
                 partner_->brick.path, describe(error));
  }
  if (is_new || (seems_partner_dead() && mark_.role == Role::current)) review_soon();
}

// --- Sending ------------------------------------------------------------------------------------

void Lead::connect() {
  if (link_) nursery_.spawn([old = std::exchange(link_, {})] { old->stop(); });
  incoming_ = {};
  heard_.reset();
  link_error_.reset();
  heard_at_ = lane_.now();
  blames_partner_.reset();
  if (!partner_) return;
  const std::uint64_t number = ++links_made_;
  const auto failed = [this, number](const Error& error) {
    if (partner_ && number == links_made_) record_failure(error);
  };
  link_ = std::make_shared<PeerLink>(lane_, brick_.name(), partner_->brick, partner_->link,
                                     PeerLink::Watcher{[this] { send_soon(); }, failed});
}

std::string Lead::next_notice() const {
  return name_votes::encode(PartnerNotice{.pair = partner_->pair,
                                          .mark = mark_,
                                          .wants_lead = wants_lead(),
                                          .has_blame = blames_partner_ == true,
                                          .is_stopping = has_stopped_});
}

void Lead::exchange_regularly() {
  const auto is_due = [this] { return is_send_due_; };
  while (changed_.wait_until(is_due, lane_.now() + notice_interval) != Wake::canceled) {
    is_send_due_ = false;
    const std::shared_ptr<PeerLink> link = link_;
    if (!link || !link->is_connected()) continue;
    const Result<std::string> reply = link->ask(relay_notice, next_notice(), partner_timeout);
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
  TRY(const std::string reply, link->ask(relay_blame, name_votes::encode(gfid), notice_interval));
  return name_votes::decode<BlameWords>(reply).value_or(0);
}

/// Returns when the partner has stored the blame against itself. Suspends.
Result<Void> Lead::forward_blame(const Gfid& gfid, BlameWords words) {
  const std::shared_ptr<PeerLink> link = link_;
  if (!link || !is_in_contact()) return fail(Errno::notconn, "server");
  const ForwardedBlame blame{.pair = partner_->pair, .object = gfid, .words = words};
  TRY_VOID(link->ask(relay_forwarded_blame, name_votes::encode(blame), partner_timeout));
  reached("lead: a brick without the lead has its partner blame itself");
  return Void{};
}

/// A leader that can end its term does so first, because its partner could not go on otherwise. A
/// partner that misses the last notice has to ask the witness.
void Lead::stop() {
  nursery_.close();
  if (!link_) return;
  if (is_paired() && is_in_contact()) {
    if (const Result<Void> reviewed = review(); !reviewed)
      log_.warning("cannot hand the lead over: {}", describe(reviewed.error()));
    has_stopped_ = true;
    follow_partner();
    if (const auto told = link_->ask(relay_notice, next_notice(), farewell_wait); !told)
      log_.debug("the partner has not confirmed the stop: {}", describe(told.error()));
  }
  link_->stop();
}

// --- Receiving ----------------------------------------------------------------------------------

/// Suspends.
Result<Void> Lead::receive(std::string_view message) {
  const std::optional<PartnerNotice> notice = name_votes::decode<PartnerNotice>(message);
  if (!notice || !partner_ || notice->pair != partner_->pair || notice->mark.role > Role::leads)
    return fail(Errno::inval, "server", "it is not this brick's partner");
  if (!is_in_contact()) link_->retry_now();
  if (!is_in_contact() || notice->mark != heard_->mark || notice->is_stopping) {
    is_consultation_due_ = true;
    send_soon();
    review_soon();
  }
  heard_ = notice;
  heard_at_ = lane_.now();
  link_error_.reset();
  follow_partner();
  changed_.notify_all();
  return Void{};
}

Result<std::string> Lead::answer(Connection& connection, std::uint32_t procedure,
                                 std::string_view message) {
  if (procedure == relay_notice) {
    const ConnectionPtr earlier = std::exchange(incoming_, ConnectionPtr(&connection));
    const Result<Void> received = receive(message);
    if (!received) incoming_ = earlier;
    if (!received || !partner_) return fail(Errno::inval, "server");
    return next_notice();
  }
  const std::shared_ptr<const PartnerBlame> blame = blame_;
  if (!blame) return fail(Errno::inval, "server");
  if (procedure == relay_forwarded_blame) {
    const auto forwarded = name_votes::decode<ForwardedBlame>(message);
    if (!forwarded || forwarded->pair != partner_->pair) return fail(Errno::inval, "server");
    TRY_VOID(PartnerBlame(brick_, partner_->own_name).store(forwarded->object, forwarded->words));
    return std::string();
  }
  const std::optional<Gfid> gfid = name_votes::decode<Gfid>(message);
  if (!gfid) return fail(Errno::inval, "server");
  TRY(const BlameWords words, blame->disputable_words(*gfid));
  return name_votes::encode(words);
}

}  // namespace ashlar::server
