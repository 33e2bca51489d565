#include "tests/sim/run.h"

#include <cstdio>
#include <cstdlib>

#include "core/log.h"
#include "core/runtime/reached.h"
#include "tests/sim/check.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

/// Counts marks, and reports a removal that a brick has carried out only after its timeout. Unless
/// the holder of the lock was cut off, two clients were waiting for each other.
class Observer {
 public:
  explicit Observer(Cluster& cluster) {
    cluster_ = &cluster;
    log_sink::set_observer(&observe);
    set_mark_observer(&count);
  }
  ~Observer() {
    log_sink::set_observer(nullptr);
    set_mark_observer(nullptr);
  }
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;

 private:
  static void count(std::string_view mark) { ++cluster_->trace().marks[std::string(mark)]; }
  static void observe(LogLevel, std::string_view line) {
    const std::size_t at = line.find("removing <gfid:");
    if (at != std::string_view::npos && line.contains("did not release their locks") &&
        !cluster_->had_silent_cut)
      cluster_->trace().wrong("a brick has ended a deadlock by its timeout: {}", line.substr(at));
  }

  static inline Cluster* cluster_ = nullptr;
};

/// Reads seldom, because a read makes the bricks sync their journals.
bool read_journal(Cluster& cluster) {
  const Shield shield;
  const Using process(cluster.client(0));
  const Session session(cluster, *process, 0);
  return cluster.journal.read(*session.graph().find("journal-tap"));
}

void run_history(Cluster& cluster) {
  const bool has_journal = cluster.shape().has_journal;
  Nursery reader;
  if (has_journal)
    reader.spawn([&cluster, random = cluster.streams().recounts.fork()]() mutable {
      do {
        read_journal(cluster);
      } while (this_fiber::sleep_for(std::chrono::milliseconds(random.below(20'000)) +
                                     cluster.lane().now() / 4) != Wake::canceled);
    });
  if (cluster.shape().guarantee == Guarantee::durability)
    test_durability(cluster);
  else if (cluster.shape().guarantee == Guarantee::outages)
    test_outages(cluster);
  else
    test_against_model(cluster);
  reader.close();
  if (has_journal && !read_journal(cluster))
    cluster.trace().wrong("in the end the journal cannot be read");
}

}  // namespace

bool settle(Cluster& cluster, int timers) {
  const Nanos timeout = cluster.volume().heal_timeout(), began = cluster.lane().now();
  for (Nanos pause = 5s; cluster.lane().now() - began < timers * (timeout + 1min) + 1min;
       pause = std::min<Nanos>(pause + pause / 2, 100s)) {
    this_fiber::sleep_for(pause);
    if (is_heal_due(cluster)) {
      if (cluster.lane().now() - began > 30s) cluster.rot.restore_lost_bytes(cluster);
      continue;
    }
    if (timeout > 1min && cluster.lane().now() - began > timeout / 2)
      reached("heal has waited for its timer");
    cluster.rot.repair(cluster);
    cluster.may_be_behind = false;
    return true;
  }
  return false;
}

void await_checkpoints_of_damaged_disks(Cluster& cluster) {
  using namespace std::chrono_literals;
  if (!cluster.shape().has_disk_faults()) return;
  const auto is_unnoticed = [&] {
    return std::ranges::any_of(cluster.volume().bricks(), [&](std::size_t brick) {
      return cluster.file_system(brick).foreign_errors > 0;
    });
  };
  const Nanos deadline = cluster.lane().now() + 2min;
  while (is_unnoticed() && cluster.lane().now() < deadline) this_fiber::sleep_for(5s);
  if (is_unnoticed()) cluster.trace().wrong("no checkpoint reveals a failed write-back");
}

Outcome run(const Plan& plan, XlatorLoader& loader) {
  log_sink::set_level(plan.is_detailed ? LogLevel::debug : LogLevel::warning);
  if (!plan.is_detailed) log_sink::open("/dev/null");  // only the Observer reads the warnings
  Streams streams(plan.seed, plan.schedule);
  Selection selection(streams.swarm, plan.skipped);
  SimLane lane(streams.product, streams.scheduler);
  lane.set_short_of_processors(plan.seed % 3 == 0);
  Trace trace(lane, plan.is_detailed);
  Cluster cluster(lane, plan.shape, streams, selection, trace, loader);
  if (!cluster.can_run()) return {.can_run = false};
  const Observer observer(cluster);
  lane.spawn([&] {
    Nursery watch;
    watch.spawn([&] {
      if (this_fiber::sleep_for(std::chrono::seconds(plan.timeout_s)) == Wake::canceled) return;
      fmt::print("{}", trace.last());
      fmt::print(stderr, "the history hangs\n");
      std::fflush(stdout);
      std::_Exit(1);  // nothing else ends a simulation that waits for itself
    });
    if (plan.course)
      plan.course(cluster);
    else if (cluster.start())
      run_history(cluster);
    cluster.stop();
    watch.close();
  });
  lane.run();
  return {.hash = lane.trace_hash(),
          .problems = trace.problems(),
          .report = trace.problems().empty() ? "" : trace.report(),
          .marks = trace.marks,
          .requests = trace.requests,
          .virtual_s = std::chrono::duration<double>(lane.now()).count(),
          .parts = selection.parts()};
}

}  // namespace ashlar::sim
