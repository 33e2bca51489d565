// Spares: replaces bricks that stay offline by spare bricks. Only the pool's leader acts. See
// docs/internals/spares.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/state/command_error.h"
#include "protocol/cli_protocol.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

struct Services;

struct DirectoryFacts {
  bool is_empty = false;  ///< It has no files, and no brick process has ever served it.
  /// It has a volume id. That of a spare is out of date once its volume has restored a snapshot.
  bool is_reserved = false;
  std::uint64_t bytes_free = 0, bytes_used = 0;  ///< Of its file system.
};

class Spares {
 public:
  /// Executes an operation as if the gluster command had sent it. Suspends.
  using Run = std::function<cli_protocol::Reply(const cli_protocol::Request&)>;

  /// A brick that this node, as the leader, sees offline.
  struct Outage {
    Nanos since{};
    Nanos next_attempt{};
    std::string obstacle = {};  ///< Why it is not replaced; empty while its time has not come.
  };
  /// By volume and "HOST:/path".
  using Outages = std::map<std::string, std::map<std::string, Outage>>;

  /// Watches the volumes that have cluster.spare-after, until close(). Does not suspend.
  void start(Services& services, Run run);
  /// Suspends.
  void close() { nursery_.close(); }

  const Outages& outages() const { return outages_; }

  /// Examines a directory of this node. Suspends for a few seconds at most.
  /// errors  the disk fails or does not respond
  Outcome<DirectoryFacts> examine(const std::string& path);

 private:
  void watch(Services& services, const Volume& volume);
  Outcome<Void> replace(Services& services, const Volume& volume, const Brick& brick);

  const Log log_{"management"};
  Run run_;
  Outages outages_;
  /// Examinations in progress, by path. A hung disk thus occupies only one thread.
  std::map<std::string, std::shared_ptr<std::optional<Outcome<DirectoryFacts>>>> examinations_;
  Condition examined_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
