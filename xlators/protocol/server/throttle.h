// Limits the reads and writes of clients and users (docs/internals/quality-of-service.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/dict.h"
#include "core/inode.h"
#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/qos/peer.h"
#include "protocol/qos/rules.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

class Throttle {
 public:
  /// A read or write.
  struct Request {
    const Session& session;
    const Call& call;
    Inode& file;
    std::uint64_t bytes;
    bool is_write;
    std::uint64_t operations = 1;  ///< More for a group of writes to a dispersed file.
  };

  explicit Throttle(Xlator& server) : server_(server) {}

  /// Replaces the rules, and lets the waiting requests go.
  void configure(const std::vector<qos::Rule>& rules);
  bool has_rules() const { return !accounts_.empty(); }
  /// Charges the request to the rules that apply. If one of them has a limit, returns the lane time
  /// at which the request may begin.
  std::optional<Nanos> charge(const Request& request);
  /// Waits for that time, or until a reason for waiting has gone. Suspends.
  /// errors  notconn: the client has disconnected · canceled
  Result<Void> wait(const Request& request, Nanos due);
  /// Lifts the limits on the requests for which another client now waits.
  void exempt(const InodelkContention& notice);
  void exempt(const RecallLease& recall);
  qos::Peer& peer_of(Client& client) const;
  /// To be called when a session is lost.
  void wake() { changed_.notify_all(); }
  /// Whether a limit has recently applied to the file, which rules out short-circuit reads.
  bool is_limited(Inode& file) const;
  /// The reply to qos::counters.
  Dict counters() const;

 private:
  struct Account {
    qos::Rule rule;
    Nanos request_due{0}, byte_due{0};
    std::uint64_t requests = 0, bytes = 0, delayed = 0;
  };

  void exempt_file(const Gfid& gfid, Nanos duration);
  bool is_exempt(const Request& request) const;

  Xlator& server_;
  std::vector<Account> accounts_;
  std::string encoded_rules_;
  std::uint64_t version_ = 0;
  Condition changed_;
};

}  // namespace ashlar::server
