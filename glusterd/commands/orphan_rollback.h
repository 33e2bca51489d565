// OrphanRollback: rolls back local work for a command whose coordinator may have failed before the
// commit. After a delay it compares the work with the configuration, and undoes what was never
// committed. See docs/internals/pool-commands.md.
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
  /// The arguments must outlive this object.
  OrphanRollback(Cluster& cluster, Pool& pool, Bricks& bricks, CreationJournal& journal)
      : cluster_(cluster), pool_(pool), bricks_(bricks), journal_(journal) {}

  /// Stops `bricks` later unless their volume has reached the started state. Does not suspend.
  void schedule_brick_check(const Volume& volume, const std::vector<Brick>& bricks);
  /// Later releases the directories in the volume's CreationJournal record that have not become
  /// bricks. Does not suspend.
  void schedule_directory_check(const Gfid& volume_id);
  /// At startup, resolves all remaining CreationJournal records: at once on a standalone node, and
  /// after the usual delay in a pool. Suspends.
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
