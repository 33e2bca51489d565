// Computes when a limited request may begin, and holds it until then.
#include "xlators/protocol/server/throttle.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "protocol/qos/peer.h"

namespace ashlar::server {
namespace {

/// A caller that has been idle may catch up by this much.
constexpr Nanos throttle_burst = std::chrono::milliseconds(100);
constexpr Nanos throttle_exemption = std::chrono::seconds(2);
/// A client reads through the brick shortly before it asks for a short circuit.
constexpr Nanos throttle_memory = std::chrono::seconds(10);

struct LimitedFile final : Slot {
  Nanos until{0};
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

Nanos Throttle::charge(const Session& session, const Call& call, Inode& file, std::uint64_t bytes) {
  const Nanos now = lane_.now();
  if (qos::is_background(call)) return now;
  const qos::Peer& peer = session.client->slots().get_or_make<qos::Peer>(index_);
  Nanos due = now;
  for (Account& account : accounts_) {
    const qos::Rule& rule = account.rule;
    if (!rule.applies_to(peer.host, call.uid)) continue;
    ++account.requests;
    account.bytes += bytes;
    if (rule.iops == 0 && rule.bytes_per_s == 0) continue;
    file.slots().get_or_make<LimitedFile>(index_).until = now + throttle_memory;
    if (now < peer.unlimited_until) continue;
    const Nanos own = std::max(advance_due(account.request_due, 1, rule.iops, now),
                               advance_due(account.byte_due, bytes, rule.bytes_per_s, now));
    account.delayed += own > now;
    due = std::max(due, own);
  }
  return due;
}

Result<Void> Throttle::wait(const Session& session, Nanos due) {
  const qos::Peer& peer = session.client->slots().get_or_make<qos::Peer>(index_);
  const std::uint64_t version = version_;
  const Wake wake = changed_.wait_until(
      [&] { return session.is_lost || version_ != version || lane_.now() < peer.unlimited_until; },
      due);
  if (wake == Wake::canceled) return fail(Errno::canceled, "server");
  if (session.is_lost) return fail(Errno::notconn, "server");
  return Void{};
}

void Throttle::exempt(Client& client) {
  if (!has_rules()) return;
  client.slots().get_or_make<qos::Peer>(index_).unlimited_until = lane_.now() + throttle_exemption;
  changed_.notify_all();
}

bool Throttle::is_limited(Inode& file) const {
  const LimitedFile* limited = has_rules() ? file.slots().get<LimitedFile>(index_) : nullptr;
  return limited != nullptr && lane_.now() < limited->until;
}

Dict Throttle::counters() const {
  Dict dict;
  for (const Account& account : accounts_)
    dict.set_text(DictKey(account.rule.subject()),
                  fmt::format("{} {} {}", account.requests, account.bytes, account.delayed));
  return dict;
}

}  // namespace ashlar::server
