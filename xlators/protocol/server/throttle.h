// Limits the reads and writes of clients and users (docs/internals/quality-of-service.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/dict.h"
#include "core/inode.h"
#include "core/sync.h"
#include "protocol/qos/rules.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

class Throttle {
 public:
  /// `index` is that of protocol/server, for its slots.
  Throttle(Lane& lane, std::size_t index) : lane_(lane), index_(index) {}

  /// Replaces the rules, and lets the waiting requests go.
  void configure(const std::vector<qos::Rule>& rules);
  bool has_rules() const { return !accounts_.empty(); }
  /// Charges a read or write to the rules that apply. Returns the lane time at which it may begin.
  Nanos charge(const Session& session, const Call& call, Inode& file, std::uint64_t bytes);
  /// Waits for that time, or until a reason for waiting has gone. Suspends.
  /// errors  notconn: the client has disconnected · canceled
  Result<Void> wait(const Session& session, Nanos due);
  /// Another client waits for this one, which therefore is not limited for a moment.
  void exempt(Client& client);
  /// To be called when a session is lost.
  void wake() { changed_.notify_all(); }
  /// Whether a limit has recently applied to the file, so that nobody may read it past the brick.
  bool is_limited(Inode& file) const;
  /// The reply to qos::counters.
  Dict counters() const;

 private:
  struct Account {
    qos::Rule rule;
    Nanos request_due{0}, byte_due{0};
    std::uint64_t requests = 0, bytes = 0, delayed = 0;
  };

  Lane& lane_;
  const std::size_t index_;
  std::vector<Account> accounts_;
  std::string encoded_rules_;
  std::uint64_t version_ = 0;
  Condition changed_;
};

}  // namespace ashlar::server
