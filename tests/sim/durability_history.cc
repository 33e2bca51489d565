// A history in which any number of disks fail while applications work and files migrate.
#include <vector>

#include "protocol/recycle.h"
#include "tests/sim/check.h"
#include "tests/sim/faults.h"
#include "tests/sim/history.h"
#include "tests/sim/old_files.h"
#include "tests/sim/operator.h"
#include "tests/sim/surviving_writers.h"
#include "tests/sim/syncing_worker.h"

namespace ashlar::sim {
namespace {

void fail_any_disks(Cluster& cluster, std::vector<SyncingWorker>& workers, Operator& keeper) {
  constexpr std::size_t pattern_bricks = 12;
  constexpr int operations = 6;
  RandomStream& random = cluster.streams().phases;
  FailingDisks disks{.lose_power = random.one_in(2) || cluster.shape().fails_after_sync};
  const bool fails_all = random.one_in(2);
  for (std::size_t i = 0; i < pattern_bricks; ++i)
    disks.pattern.push_back(random.one_in(2) || fails_all);
  Faults faults(cluster, std::move(disks));
  faults.begin(1 + random.below(3), operations * workers.size() / 2);
  Nursery nursery;
  for (SyncingWorker& worker : workers) nursery.spawn([&worker] { worker.run(operations); });
  if (cluster.shape().grows) {
    this_fiber::sleep_for(std::chrono::milliseconds(random.below(2000)));
    keeper.act();
  }
  nursery.join();
  faults.end();
}

/// The daemon that expires entries lists the bin, which gives a gfid to a directory whose creation
/// was interrupted. Heal waits for that.
Result<Void> list_tree(Session& session, const std::string& path, int depth) {
  TRY(const Session::Place place, session.find(path));
  if (!place.stat || depth == 0) return Void{};
  TRY(const std::vector<DirEntry> entries, session.list(place.loc.inode));
  for (const DirEntry& entry : entries)
    TRY_VOID(list_tree(session, path + "/" + entry.name, depth - 1));
  return Void{};
}

}  // namespace

void test_durability(Cluster& cluster) {
  constexpr std::size_t applications = 3;
  constexpr int rounds = 2;
  if (cluster.shape().has_surviving_writers) outlive_power_losses(cluster);
  if (cluster.shape().has_redundancy() && cluster.streams().phases.one_in(6))
    lose_entries_of_overwritten_files(cluster);
  std::vector<SyncingWorker> workers;
  workers.reserve(applications);
  for (std::size_t i = 0; i < applications; ++i)
    workers.emplace_back(cluster, i % Cluster::clients, i + 1).prepare();
  if (cluster.shape().is_dispersed() && cluster.streams().phases.one_in(3))
    lose_overwrites_of_old_fragments(cluster);
  Domains unused(cluster.trace(), 0, false);
  Operator keeper(cluster, unused);
  bool is_recovered = true;
  for (int round = 0; round < rounds && is_recovered; ++round) {
    perhaps_let_changes_age(cluster);
    fail_any_disks(cluster, workers, keeper);
    is_recovered = settle(cluster, 0);  // heal need not be able to repair what was never synced
    cluster.crash(*cluster.client(0));  // one client with empty caches, and one that saw the faults
    this_fiber::sleep_for(std::chrono::seconds(2));
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      for (SyncingWorker& worker : workers) worker.verify(client);
  }
  keeper.join();
  if (!cluster.shape().has_redundancy()) return;
  for (SyncingWorker& worker : workers) worker.remove_unsynced();
  if (cluster.shape().has_bin) {
    const Using process(cluster.client(0));
    Session session(cluster, *process, 0, true);
    if (const Result<Void> listed = list_tree(session, std::string(recycle::root_name), 2); !listed)
      cluster.trace().wrong("after recovery the bin cannot be listed: {}",
                            describe(listed.error()));
  }
  if (!settle(cluster)) return cluster.trace().wrong("recovery does not finish");
  check_copies(cluster);
}

}  // namespace ashlar::sim
