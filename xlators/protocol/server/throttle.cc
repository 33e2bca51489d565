// Computes when a limited request may begin, and holds it until then.
#include "xlators/protocol/server/throttle.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "protocol/delegation.h"

namespace ashlar::server {
namespace {

/// A caller that has been idle may catch up by this much.
constexpr Nanos throttle_burst = std::chrono::milliseconds(100);
constexpr Nanos exemption_for_lock = std::chrono::seconds(2);
/// A brick revokes a recalled lease or delegation within this time, and what the holder has not
/// written by then is lost.
constexpr Nanos exemption_for_recall = std::chrono::seconds(60);
/// A client reads through the brick shortly before it asks for a short circuit.
constexpr Nanos throttle_memory = std::chrono::seconds(10);

struct LimitedFile final : Slot {
  Nanos until{0}, exempt_until{0};
};

/// Advances `due` by the time that `amount` takes at `rate`, and returns it.
Nanos advance_due(Nanos& due, std::uint64_t amount, std::uint64_t rate, Nanos now) {
  if (rate == 0) return now;
  const Nanos cost(static_cast<Nanos::rep>(amount * 1'000'000'000 / rate));
  return due = std::max(due, now - throttle_burst) + cost;
}

}  // namespace

void Throttle::configure(const std::vector<qos::Rule>& rules) {
  std::string encoded = qos::encode(rules);
  if (encoded == encoded_rules_) return;
  encoded_rules_ = std::move(encoded);
  accounts_.clear();
  for (const qos::Rule& rule : rules) accounts_.push_back({.rule = rule});
  ++version_;
  changed_.notify_all();
}

std::optional<Nanos> Throttle::charge(const Request& request) {
  if (qos::is_background(request.call)) return {};
  const Nanos now = server_.lane().now();
  const std::string& host = peer_of(*request.session.client).host;
  std::optional<Nanos> due;
  for (Account& account : accounts_) {
    const qos::Rule& rule = account.rule;
    if (!rule.applies_to(host, request.call.uid)) continue;
    account.requests += request.operations;
    account.bytes += request.bytes;
    if (rule.iops == 0 && rule.bytes_per_s == 0) continue;
    request.file.slots().get_or_make<LimitedFile>(server_.index()).until = now + throttle_memory;
    const Nanos own =
        is_exempt(request)
            ? now
            : std::max(advance_due(account.request_due, request.operations, rule.iops, now),
                       advance_due(account.byte_due, request.bytes, rule.bytes_per_s, now));
    account.delayed += own > now;
    due = std::max(due.value_or(now), own);
  }
  return due;
}

Result<Void> Throttle::wait(const Request& request, Nanos due) {
  const std::uint64_t version = version_;
  const Wake wake = changed_.wait_until(
      [&] { return request.session.is_lost || version_ != version || is_exempt(request); }, due);
  if (wake == Wake::canceled) return fail(Errno::canceled, "server");
  if (request.session.is_lost) return fail(Errno::notconn, "server");
  return Void{};
}

qos::Peer& Throttle::peer_of(Client& client) const {
  return client.slots().get_or_make<qos::Peer>(server_.index());
}

void Throttle::exempt(const InodelkContention& notice) {
  exempt_file(notice.gfid, exemption_for_lock);
}

/// The holder of a read delegation returns it without any write.
void Throttle::exempt(const RecallLease& recall) {
  if (recall.lease_type != delegation::renew_op)
    return exempt_file(recall.gfid, exemption_for_recall);
  if (!recall.client || !peer_of(*recall.client).logs_changes) return;
  peer_of(*recall.client).recall_ends = server_.lane().now() + exemption_for_recall;
  changed_.notify_all();
}

void Throttle::exempt_file(const Gfid& gfid, Nanos duration) {
  const InodePtr file = has_rules() ? server_.inodes().find(gfid) : InodePtr();
  if (!file) return;
  Nanos& until = file->slots().get_or_make<LimitedFile>(server_.index()).exempt_until;
  until = std::max(until, server_.lane().now() + duration);
  changed_.notify_all();
}

bool Throttle::is_exempt(const Request& request) const {
  const Nanos now = server_.lane().now();
  return now < request.file.slots().get_or_make<LimitedFile>(server_.index()).exempt_until ||
         (request.is_write && now < peer_of(*request.session.client).recall_ends);
}

bool Throttle::is_limited(Inode& file) const {
  const auto* limited = has_rules() ? file.slots().get<LimitedFile>(server_.index()) : nullptr;
  return limited != nullptr && server_.lane().now() < limited->until;
}

Dict Throttle::counters() const {
  Dict dict;
  for (const Account& account : accounts_)
    dict.set_text(DictKey(account.rule.subject()),
                  fmt::format("{} {} {}", account.requests, account.bytes, account.delayed));
  return dict;
}

}  // namespace ashlar::server
