// Node: CSI's node service, which mounts claims for pods. Every call blocks until its deadline at
// most, and any thread may make it. See docs/internals/csi.md.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "csi/capability.h"
#include "csi/config.h"
#include "csi/names.h"
#include "csi/node/claim_locks.h"
#include "csi/node/holders.h"
#include "csi/node/mounts.h"
#include "csi/operations.h"

namespace ashlar::csi {

struct PublishRequest {
  std::string claim;
  std::string target;
  Capability capability;
  bool is_read_only = false;
};

struct Usage {
  std::int64_t available = 0, total = 0, used = 0;
};

struct Statistics {
  std::optional<Usage> bytes, inodes;
  std::string problem;  ///< Empty if the mount works.
};

class Node {
 public:
  /// Both objects must live until the process ends.
  Node(ConfigFile& config, const StateDirectory& state)
      : config_(config), state_(state), holders_(state), claim_locks_(state) {}

  Outcome<Void> publish(const PublishRequest& request, Deadline deadline);
  /// It needs no answer from the mount or the mounter.
  Outcome<Void> unpublish(const std::string& claim, const std::string& target, Deadline deadline);
  /// Waits five seconds at most for the mount.
  Outcome<Statistics> statistics(const std::string& claim, const std::string& target);
  /// Whether the node's mounts would survive the end of the mounter.
  bool is_ready() const { return holders_.is_complete(); }

 private:
  struct Publication {
    Target target;
    Identifier id;
    VolumeMount mount;
    std::uint64_t attributes = 0;
    std::optional<gid_t> group;
  };

  Outcome<Void> record(const Target& target);
  Outcome<Void> mount(const Publication& publication);
  Outcome<Void> unmount(const std::string& claim, const std::string& path);
  /// Joins the call that is still running for the path, if there is one.
  std::shared_future<StatfsResult> statfs(const std::string& path);

  ConfigFile& config_;
  const StateDirectory state_;
  Holders holders_;
  ClaimLocks claim_locks_;
  Operations<Void> operations_;
  std::mutex mutex_;
  std::map<std::string, std::shared_future<StatfsResult>> statfs_calls_;
};

}  // namespace ashlar::csi
