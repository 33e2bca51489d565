// Compares this node's clock with those of the bricks (docs/internals/s3-versions.md). A clock that
// is ahead would delete objects early, and one that is behind would store times that expire early.
#pragma once

#include <map>
#include <string>

#include "xlators/protocol/s3/store/files.h"

namespace ashlar::s3 {

/// Asks a quorum of each subvolume whether the time has passed, with a request that changes
/// nothing. If only the change itself carried the time, a brick with the gateway's wrong clock
/// would accept it, and heal might spread it. Suspends.
/// errors  AccessDenied: the clocks of a subvolume are more than a minute earlier
Result<Void> confirm_time(const Files& files, std::int64_t time_s);

/// Returns when the file last changed by the clocks of its bricks, or 0 if they report only future
/// times. A mount dates files by its own clock, which nothing checks. This is the median of the
/// bricks' times, so that the heal of one copy does not renew the file. Suspends.
/// errors  notconn: no brick that has the file answers
/// cost    a request to each brick of the volume
Result<std::int64_t> last_change_on_bricks(const Files& files, const InodePtr& file);

/// Keeps a gateway whose clock is behind from dating objects, versions and retentions.
class SlowClockCheck {
 public:
  /// Maps the name of a protocol/client to its host. A brick that is missing counts as a node.
  using Hosts = std::map<std::string, std::string>;

  explicit SlowClockCheck(Xlator& gateway) : gateway_(gateway) {}
  void set_hosts(Hosts hosts) { hosts_ = std::move(hosts); }

  /// Must precede every change. Suspends.
  /// errors  ServiceUnavailable: at least half of the nodes that answer are over 15 minutes ahead
  /// cost    a request to each brick once a minute, and after this clock has been set back
  Result<Void> check();

 private:
  struct Tally {
    std::size_t nodes = 0, answered = 0, ahead = 0;
    bool has_agreeing_majority() const { return 2 * (answered - ahead) > nodes; }
  };
  Tally ask_bricks() const;

  Xlator& gateway_;
  Hosts hosts_;
  Nanos valid_until_{};
  std::int64_t checked_wall_s_ = 0;
};

}  // namespace ashlar::s3
