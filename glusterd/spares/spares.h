// Spares: replaces bricks that stay offline by spare bricks. Only the pool's leader acts. See
// docs/internals/spares.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

struct DirectoryFacts {
  bool is_empty = false;  ///< It has no files, and no brick process has ever served it.
  /// It has a volume id. That of a spare is out of date once its volume has restored a snapshot.
  bool is_reserved = false;
  std::uint64_t bytes_free = 0, bytes_used = 0;  ///< Of its file system.
};

class Spares final : public Feature, public Component {
 public:
  /// A brick that this node, as the leader, sees offline.
  struct Outage {
    Nanos since{};
    Nanos next_attempt{};
    std::string obstacle = {};  ///< Why it is not replaced; empty while its time has not come.
  };
  /// By volume and "HOST:/path".
  using Outages = std::map<std::string, std::map<std::string, Outage>>;

  /// `services` must outlive this object.
  explicit Spares(Services& services) : services_(services) {}

  std::vector<Component*> components() override { return {this}; }
  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

  /// Starts to watch the volumes that have cluster.spare-after, until close(). Does not suspend.
  void supervise() override;
  void close() override;

  const Outages& outages() const { return outages_; }

  /// Examines a directory of this node. Suspends for a few seconds at most.
  /// errors  the disk fails or does not respond
  Outcome<DirectoryFacts> examine(const std::string& path);

 private:
  void watch(Services& services, const Volume& volume);
  Outcome<Void> replace(Services& services, const Volume& volume, const Brick& brick);

  const Log log_{"management"};
  Services& services_;
  Outages outages_;
  /// Examinations in progress, by path. A hung disk thus occupies only one thread.
  std::map<std::string, std::shared_ptr<std::optional<Outcome<DirectoryFacts>>>> examinations_;
  Condition examined_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
