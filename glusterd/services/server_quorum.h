// Server quorum: bricks of volumes that ask for it run only while their node reaches enough of the
// pool, so that a group of nodes that is cut off takes no more writes.
// source  `spec/glusterd.md` §16
#pragma once

#include <set>
#include <string>

#include "glusterd/pool/pool.h"
#include "glusterd/services/bricks.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// Whether `reached` of `nodes` are enough, this one counted in both. `ratio`: the option
/// cluster.server-quorum-ratio; without it more than half are.
bool is_quorum(std::size_t reached, std::size_t nodes, const std::string* ratio);

class ServerQuorum {
 public:
  /// All of them outlive it.
  ServerQuorum(Lane& lane, Cluster& cluster, Pool& pool, Bricks& bricks)
      : lane_(lane), cluster_(cluster), pool_(pool), bricks_(bricks) {}

  /// Whether the operator wants it for the volume.
  static bool is_wanted(const Volume& volume);
  /// A node that is alone has it.
  bool is_met() const;
  /// Whether the volume may be changed and its bricks may run.
  bool allows(const Volume& volume) const { return !is_wanted(volume) || is_met(); }
  /// As allows(), for a brick that is about to start; one that may not starts when quorum is back.
  bool may_start(const Volume& volume);

  /// Ends and starts bricks as nodes go and come, until close(). Suspends.
  void supervise();
  /// Connections or the configuration may have changed. Does not suspend.
  void wake();
  void close();

 private:
  void apply(const Volume& volume);

  Lane& lane_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  const Log log_{"management"};
  std::set<std::string> held_;  // volumes whose bricks wait for quorum
  bool is_woken_ = false;
  bool is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
