// What was begun on this node for a command that may have died with the node that gave it. It is looked at again
// after a time, and undone when the configuration has nothing of it.
#pragma once

#include <vector>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/pool/pool.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/creation_journal.h"

namespace ashlar::glusterd {

class OrphanRollback {
 public:
  /// All of them outlive it.
  OrphanRollback(Cluster& cluster, Pool& pool, Bricks& bricks, CreationJournal& journal)
      : cluster_(cluster), pool_(pool), bricks_(bricks), journal_(journal) {}

  /// At bricks that were started for a volume which is to count as started in a moment. Does not suspend.
  void schedule_brick_check(const Volume& volume, const std::vector<Brick>& bricks);
  /// At directories that CreationJournal has noted for the volume. Does not suspend.
  void schedule_directory_check(const Gfid& volume_id);
  /// After a start: at all that was cut off; at once when this node is alone. Suspends.
  void recover();
  /// Suspends.
  void close() { nursery_.close(); }

 private:
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  CreationJournal& journal_;
  const Log log_{"management"};
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
