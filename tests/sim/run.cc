#include "tests/sim/run.h"

#include <cstdio>
#include <cstdlib>

#include "core/log.h"
#include "tests/sim/check.h"
#include "tests/sim/faults.h"
#include "tests/sim/operator.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t domains = 3, workers = 4;
constexpr int bursts = 8, bursts_of_turn = 3;
constexpr std::uint64_t fault_spacing = 3000;  // switches of fibers
constexpr Nanos heal_patience = 600s;
constexpr Nanos run_patience = 24h;

class Run {
 public:
  Run(Cluster& cluster) : cluster_(cluster), trace_(cluster.trace()) {
    for (std::size_t i = 0; i < domains; ++i)
      domains_.push_back(std::make_unique<Domain>(trace_, "k" + std::to_string(i)));
  }

  void all() {
    if (cluster_.start()) {
      if (cluster_.shape().replica > 2 && !cluster_.shape().grows && draw(2) == 0)
        take_turns();
      else if (cluster_.shape().grows)
        change();
      else
        for (int round = 0; round < rounds(); ++round) disturb(bursts, {});
      if (cluster_.shape().has_bad_disks) renew_a_disk();
      settle();
      const std::set<std::string> seen = look();
      // Locks that were kept for more are given back, and shards of files that were removed go.
      this_fiber::sleep_for(cluster_.shape().is_sharded ? 300s : 20s);
      check_bricks(cluster_, seen);
    }
    cluster_.stop();
  }

 private:
  std::uint64_t draw(std::uint64_t bound) { return cluster_.lane().random() % bound; }

  /// Most of what a short history costs is its bricks.
  int rounds() const {
    const Shape& shape = cluster_.shape();
    return shape.is_sharded || shape.is_dispersed() || shape.has_bad_disks ? 3 : 1;
  }

  /// One brick of each group after the other stays away, long enough for heal to work on those that
  /// are there. The next one may go before anything is healed on the one that comes back.
  void take_turns() {
    const std::size_t replica = cluster_.shape().replica;
    for (std::uint64_t turns = 2 + draw(2); turns > 0; --turns) {
      std::vector<std::size_t> away;
      const std::size_t member = draw(replica);
      for (const std::size_t group : cluster_.volume().groups())
        away.push_back(group * replica + member);
      trace_.add(Trace::fault, "* brick {} of each group goes for long", member);
      for (const std::size_t brick : away) cluster_.kill_brick(brick);
      disturb(bursts_of_turn, away);
      this_fiber::sleep_for(std::chrono::seconds(draw(30)));
      trace_.add(Trace::fault, "* brick {} of each group is back", member);
      for (const std::size_t brick : away) cluster_.start_brick(brick);
      this_fiber::sleep_for(std::chrono::seconds(draw(2) * draw(10)));
    }
  }
  /// The volume grows and shrinks meanwhile, and files move.
  void change() {
    Operator keeper(cluster_, domains_);
    Nursery nursery;
    nursery.spawn([&] { keeper.work(); });
    disturb(bursts, {});
    keeper.end();
    nursery.join();
    keeper.finish();
    if (is_heal_due(cluster_)) {
      // Heal brings back a linkto file whose removal was cut short, and the next rebalance removes it.
      settle();
      keeper.finish();
    }
    if (draw(2) == 0) change_in_calm(keeper);
  }
  /// Nothing fails meanwhile: then applications hear of no failure, whatever moves.
  void change_in_calm(Operator& keeper) {
    settle();
    trace_.add(Trace::fault, "* all is calm");
    cluster_.is_calm = true;
    Nursery nursery;
    nursery.spawn([&] { keeper.act(); });
    work(bursts_of_turn);
    nursery.join();
    cluster_.is_calm = false;
    keeper.finish();
  }
  /// One brick is lost with all it had, and applications go on.
  void renew_a_disk() {
    settle();
    const std::size_t brick = draw(cluster_.shape().replica);
    trace_.add(Trace::fault, "* brick {} gets a new disk", brick);
    if (!cluster_.renew_brick(brick)) trace_.wrong("brick {} cannot be made new", brick);
    disturb(bursts_of_turn, {});
  }
  /// `away`: bricks that are neither there nor to return yet.
  void disturb(int bursts_of_each, const std::vector<std::size_t>& away) {
    Faults faults(cluster_);
    for (const std::size_t brick : away) faults.leave_alone(brick);
    faults.begin(2 + draw(6), fault_spacing);
    work(bursts_of_each);
    faults.end();
    trace_.add(Trace::fault, "* all faults are over");
  }
  void work(int bursts_of_each) {
    std::vector<std::unique_ptr<Worker>> all;
    Nursery nursery;
    for (std::size_t i = 0; i < workers; ++i) {
      all.push_back(std::make_unique<Worker>(cluster_, i % Cluster::clients, i + 1, domains_));
      nursery.spawn([&worker = *all.back(), bursts_of_each] { worker.run(bursts_of_each); });
    }
    nursery.join();
  }
  /// Until heal has nothing left to do.
  void settle() {
    const Nanos end = cluster_.lane().now() + heal_patience;
    do this_fiber::sleep_for(10s);
    while (is_heal_due(cluster_) && cluster_.lane().now() < end);
  }
  /// What each client sees must be possible, and the same.
  std::set<std::string> look() {
    std::set<std::string> seen;
    for (std::size_t i = 0; i < Cluster::clients; ++i) {
      const Using process(cluster_.client(i));
      Session session(*process->graph, 100 + i, cluster_.volume().block_bytes());
      for (const auto& domain : domains_) {
        const auto found = session.look_at_all(domain->name);
        if (found) {
          domain->settled(*found, process->name);
          for (const auto& [path, gfid] : found->names) seen.insert(path);
        } else {
          trace_.wrong("in the end {} cannot look at {}: {}", process->name, domain->name,
                       describe(found.error()));
        }
      }
    }
    return seen;
  }

  Cluster& cluster_;
  Trace& trace_;
  std::vector<std::unique_ptr<Domain>> domains_;
};

}  // namespace

Outcome run(const Shape& shape, std::uint64_t seed, XlatorLoader& loader) {
  log_sink::set_level(std::getenv("ASHLAR_SEED") ? LogLevel::debug : LogLevel::none);
  SimLane lane(seed);
  Trace trace(lane);
  Cluster cluster(lane, shape, trace, loader);
  if (!cluster.can_run()) return {.can_run = false};
  lane.spawn([&] {
    Nursery watch;
    watch.spawn([&] {
      if (this_fiber::sleep_for(run_patience) == Wake::canceled) return;
      std::printf("%s%s, seed %llu: it hangs\n", trace.last().c_str(), shape.name.c_str(),
                  static_cast<unsigned long long>(seed));
      std::fflush(stdout);
      std::_Exit(1);  // nothing else ends a simulation that waits for itself
    });
    Run(cluster).all();
    watch.close();
  });
  lane.run();
  return {.hash = lane.trace_hash(), .report = trace.problems().empty() ? "" : trace.report()};
}

}  // namespace ashlar::sim
