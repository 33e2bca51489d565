// Server quorum. The bricks of a volume with cluster.server-quorum-type=server run only while their
// node reaches enough of the pool, so a partitioned minority accepts no writes. A node that returns
// also holds its bricks until it knows that they have not been replaced.
//
// While the missing nodes are only silent, the bricks are paused and not stopped, so that a short
// outage costs their clients no open file and no lock.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "glusterd/pool/pool.h"
#include "glusterd/services/bricks.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// Whether `reached` of `nodes` form a quorum; both counts include this node. `ratio` is the option
/// cluster.server-quorum-ratio. Without it, a quorum is more than half.
bool is_quorum(std::size_t reached, std::size_t nodes, const std::string* ratio);

class ServerQuorum : public Component {
 public:
  /// The arguments must outlive this object.
  ServerQuorum(Lane& lane, Cluster& cluster, Pool& pool, Bricks& bricks)
      : lane_(lane), cluster_(cluster), pool_(pool), bricks_(bricks) {}

  /// Whether server quorum is enabled for the volume.
  static bool is_wanted(const Volume& volume);
  /// A standalone node always has quorum.
  bool is_met() const;
  /// Whether the volume may be changed and its bricks may run.
  bool allows(const Volume& volume) const { return !is_wanted(volume) || is_met(); }
  /// Like allows(), for a brick that is about to start. A denied brick starts when quorum returns.
  bool may_start(const Volume& volume);

  /// Pauses, stops and starts bricks as quorum is lost and regained, until close(). Suspends.
  void supervise() override;

 private:
  /// Whether a brick of this node may have been replaced without its knowledge.
  bool may_be_outdated(const Volume& volume) const;
  bool catch_up();
  void release_at_startup();
  std::vector<Volume> started_volumes() const;
  void apply(const Volume& volume);
  /// Whether this node would have quorum if all silent nodes returned.
  bool may_be_met() const;
  void withdraw(const Volume& volume, const std::vector<Brick>& here);

  Lane& lane_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  const Log log_{"management"};
  std::set<std::string> held_;  // volumes whose bricks wait for quorum
  bool is_current_ = false;     // this node has caught up with the pool since it last had no quorum
  bool is_starting_ = true;
  std::map<std::string, Nanos> paused_until_;  // by volume
};

}  // namespace ashlar::glusterd
