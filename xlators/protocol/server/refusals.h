// The clients that a brick has refused recently, for `gluster health`.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/lane.h"
#include "core/result.h"
#include "protocol/brick/refused_clients.h"

namespace ashlar::server {

/// No method suspends.
class Refusals {
 public:
  /// An entry expires this long after the client's last attempt.
  explicit Refusals(Nanos lifetime) : lifetime_(lifetime) {}

  /// Returns false if the client had been refused for this reason already.
  bool record(const std::string& identity, RefusedClient client, Nanos now) {
    std::erase_if(entries_, [&](const auto& entry) { return entry.second.until <= now; });
    if (entries_.size() >= entries_max && !entries_.contains(identity)) return true;
    Entry& entry = entries_[identity];
    const bool is_news = entry.client.reason != client.reason;
    entry = {.client = std::move(client), .until = now + lifetime_};
    return is_news;
  }
  void forget(const std::string& identity) { entries_.erase(identity); }

  /// Whether `error` is the reason for which the client was refused last.
  bool has(const std::string& identity, const Error& error) const {
    const auto found = entries_.find(identity);
    return !identity.empty() && found != entries_.end() &&
           found->second.client.reason == error.detail;
  }
  std::vector<RefusedClient> list(Nanos now) const {
    std::vector<RefusedClient> clients;
    for (const auto& [identity, entry] : entries_)
      if (entry.until > now) clients.push_back(entry.client);
    return clients;
  }

 private:
  static constexpr std::size_t entries_max = 1000;

  struct Entry {
    RefusedClient client;
    Nanos until{0};
  };
  const Nanos lifetime_;
  std::map<std::string, Entry> entries_;
};

}  // namespace ashlar::server
