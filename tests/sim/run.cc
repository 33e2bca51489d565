#include "tests/sim/run.h"

#include <cstdio>
#include <cstdlib>

#include "core/log.h"
#include "tests/sim/check.h"
#include "tests/sim/faults.h"
#include "tests/sim/operator.h"
#include "tests/sim/quota_audit.h"
#include "tests/sim/syncing_worker.h"
#include "tests/sim/volume_checker.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t domains = 3, workers = 4;
constexpr int bursts = 8, bursts_of_turn = 3, durability_rounds = 2;
constexpr std::uint64_t fault_spacing = 24;  // operations of applications
constexpr Nanos heal_patience = 600s;
constexpr Nanos run_patience = 24h;

/// Reports a removal that a brick has carried out only after its timeout. Unless the holder of the
/// lock was cut off, two clients were waiting for each other.
class DeadlockWatch {
 public:
  explicit DeadlockWatch(Cluster& cluster) {
    cluster_ = &cluster;
    log_sink::set_observer(&observe);
  }
  ~DeadlockWatch() { log_sink::set_observer(nullptr); }
  DeadlockWatch(const DeadlockWatch&) = delete;
  DeadlockWatch& operator=(const DeadlockWatch&) = delete;

 private:
  static void observe(LogLevel, std::string_view line) {
    const std::size_t at = line.find("removing <gfid:");
    if (at != std::string_view::npos && line.contains("did not release their locks") &&
        !cluster_->had_silent_cut)
      cluster_->trace().wrong("a brick has ended a deadlock by its timeout: {}", line.substr(at));
  }

  static inline Cluster* cluster_ = nullptr;
};

class Run {
 public:
  Run(Cluster& cluster) : cluster_(cluster), trace_(cluster.trace()) {
    for (std::size_t i = 0; i < domains; ++i)
      domains_.push_back(std::make_unique<Domain>(trace_, "k" + std::to_string(i)));
  }

  void all() {
    if (cluster_.start()) {
      Nursery reader;
      if (cluster_.shape().has_journal) reader.spawn([this] { follow_journal(); });
      if (cluster_.shape().guarantee == Guarantee::durability)
        test_durability();
      else
        test_against_model();
      reader.close();
      if (cluster_.shape().has_journal && !read_journal())
        trace_.wrong("in the end the journal cannot be read");
    }
    cluster_.stop();
  }

 private:
  std::uint64_t draw(std::uint64_t bound) { return cluster_.streams().phases.below(bound); }

  /// Reads seldom, because a read makes the bricks sync their journals.
  void follow_journal() {
    do {
      const Shield shield;
      read_journal();
    } while (this_fiber::sleep_for(std::chrono::milliseconds(draw(20000))) != Wake::canceled);
  }
  bool read_journal() {
    const Using process(cluster_.client(0));
    return cluster_.journal.read(*process->graph->find("journal-tap"));
  }

  void test_against_model() {
    const Shape& shape = cluster_.shape();
    Nursery recounts;
    if (shape.has_quota) recounts.spawn([this] { recount_at_random(cluster_); });
    if (!shape.delegations.empty()) share_delegations();
    VolumeChecker checker(cluster_);
    if (shape.has_check) {
      checker.check_in_calm([this] { work(bursts / 2); });
      checker.plant();
      checker.begin();
    }
    if (shape.has_disk_faults() && shape.grows)
      change([&] { fail_redundant_disks(bursts); });
    else if (shape.has_disk_faults())
      fail_redundant_disks_in_turn();
    else if (shape.grows)
      change([&] { disturb(bursts, {}); });
    else if (shape.replica > 2 && draw(2) == 0)
      take_turns();
    else
      for (int round = 0; round < rounds(); ++round) disturb(bursts, {});
    recounts.close();
    checker.end();
    if (shape.has_bad_disks) renew_a_disk();
    if (!settle() && shape.has_disk_faults()) trace_.wrong("recovery does not finish");
    if (shape.has_check) checker.check_at_end([this] { settle(); }, [this] { look(); });
    const std::set<std::string> seen = look();
    // Locks that were kept for more are given back, and shards of files that were removed go.
    this_fiber::sleep_for(shape.is_sharded ? 300s : 20s);
    check_bricks(cluster_, seen);
    if (shape.has_quota) check_ledgers(cluster_);
  }

  /// First nothing fails. Then all bricks restart while a client that has delegations is cut off.
  void share_delegations() {
    cluster_.is_calm = true;
    work(bursts / 2);
    this_fiber::sleep_for(2s);  // for the changes that clients have logged
    cluster_.is_calm = false;
    if (draw(4) > 0) return;
    this_fiber::sleep_for(1min);
    const std::vector<std::size_t> bricks = cluster_.volume().bricks();
    const Using holder(cluster_.client(0)), other(cluster_.client(1));
    Session looking(*holder->graph, 100, 0), changing(*other->graph, 101, 0);
    looking.list(looking.root());
    trace_.add(Trace::fault, "* client 0 is cut off silently, and all bricks restart");
    for (const std::size_t brick : bricks) cluster_.part(cluster_.link(0, brick), true);
    for (const std::size_t brick : bricks) cluster_.kill_brick(brick);
    for (const std::size_t brick : bricks) cluster_.start_brick(brick);
    this_fiber::sleep_for(2s);
    changing.send(Setattr{.loc = Loc::of(changing.root())});
    for (const std::size_t brick : bricks) cluster_.reunite(cluster_.link(0, brick));
    this_fiber::sleep_for(5s);
  }

  /// Other disks may fail only after the previous ones have recovered.
  void fail_redundant_disks_in_turn() {
    fail_redundant_disks(bursts / 2);
    if (settle()) fail_redundant_disks(bursts / 2);
  }
  /// In each group, as many disks fail as the group can spare, while applications work.
  void fail_redundant_disks(int bursts_of_each) {
    const Shape& shape = cluster_.shape();
    FailingDisks disks{.pattern = std::vector<bool>(shape.replica), .lose_power = draw(2) == 0};
    for (std::size_t i = 0; i < std::max<std::size_t>(shape.redundancy, 1); ++i)
      disks.pattern[draw(shape.replica)] = true;
    cluster_.must_serve_reads = !disks.lose_power;
    Faults faults(cluster_, std::move(disks));
    faults.begin(2 + draw(3), fault_spacing);
    work(bursts_of_each);
    faults.end();
    cluster_.must_serve_reads = false;
    trace_.add(Trace::fault, "* all faults are over");
  }

  /// Any disks fail while applications work and files move. What was synced must survive.
  void test_durability() {
    std::vector<SyncingWorker> all;
    for (std::size_t i = 0; i < domains; ++i)
      all.emplace_back(cluster_, i % Cluster::clients, i + 1, *domains_[i]).prepare();
    Operator keeper(cluster_, domains_);
    bool is_recovered = true;
    for (int round = 0; round < durability_rounds && is_recovered; ++round) {
      fail_any_disks(all, keeper);
      // Heal need not be able to repair what was never synced.
      is_recovered = settle(60s);
      cluster_.replace_client(0);  // one client with empty caches, and one that saw the faults
      this_fiber::sleep_for(2s);
      for (std::size_t client = 0; client < Cluster::clients; ++client)
        for (SyncingWorker& worker : all) worker.verify(client);
    }
    keeper.join();
  }
  void fail_any_disks(std::vector<SyncingWorker>& all, Operator& keeper) {
    constexpr std::size_t pattern_bricks = 12;
    constexpr int operations = 6;
    FailingDisks disks{.lose_power = draw(2) == 0};
    const bool fails_all = draw(2) == 0;
    for (std::size_t i = 0; i < pattern_bricks; ++i)
      disks.pattern.push_back(draw(2) == 0 || fails_all);
    if (cluster_.shape().fails_after_sync) disks.lose_power = true;
    Faults faults(cluster_, std::move(disks));
    faults.begin(1 + draw(3), operations * all.size() / 2);
    Nursery nursery;
    for (SyncingWorker& worker : all) nursery.spawn([&worker] { worker.run(operations); });
    if (cluster_.shape().grows) {
      this_fiber::sleep_for(std::chrono::milliseconds(draw(2000)));
      keeper.act();
    }
    nursery.join();
    faults.end();
    trace_.add(Trace::fault, "* all faults are over");
  }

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
  /// The volume grows and shrinks, and files move, while `meanwhile` runs.
  void change(const std::function<void()>& meanwhile) {
    Operator keeper(cluster_, domains_);
    Nursery nursery;
    nursery.spawn([&] { keeper.work(); });
    meanwhile();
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
  /// Waits until heal has nothing left to do. Returns false after the timeout.
  bool settle(Nanos timeout = heal_patience) {
    const Nanos end = cluster_.lane().now() + timeout;
    do {
      this_fiber::sleep_for(10s);
      if (!is_heal_due(cluster_)) return true;
    } while (cluster_.lane().now() < end);
    return false;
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
  const bool is_replay = std::getenv("ASHLAR_SEED") != nullptr;
  log_sink::set_level(is_replay ? LogLevel::debug : LogLevel::warning);
  if (!is_replay) log_sink::open("/dev/null");  // only DeadlockWatch reads the warnings
  Streams streams(shape.name, seed);
  SimLane lane(streams.product, streams.scheduler);
  Trace trace(lane);
  Cluster cluster(lane, shape, streams, trace, loader);
  if (!cluster.can_run()) return {.can_run = false};
  const DeadlockWatch deadlocks(cluster);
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
  return {.hash = lane.trace_hash(),
          .report = trace.problems().empty() ? "" : trace.report(),
          .puts = trace.puts,
          .copies = trace.copies};
}

}  // namespace ashlar::sim
