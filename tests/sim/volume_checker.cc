#include "tests/sim/volume_checker.h"

#include <chrono>
#include <memory>

namespace ashlar::sim {

VolumeChecker::Outcome VolumeChecker::run(fsck::Mode mode, bool may_be_killed) {
  constexpr std::uint64_t switches_max = 3000;
  constexpr int looks_max = 100;
  Outcome outcome;
  const std::shared_ptr<Process> process = cluster_.start_checker();
  if (!process->graph) return outcome;
  if (may_be_killed)
    cluster_.lane().spawn_after(1 + random_.below(switches_max),
                                [&cluster = cluster_, process] { cluster.kill(*process); });
  for (int look = 0; look < looks_max && !process->is_up; ++look)
    this_fiber::sleep_for(std::chrono::milliseconds(10));
  const fsck::Settings settings{
      .mode = mode,
      .min_age_s = 0,
      .shard_names_max = 1 + random_.below(16),
      .confirm_graph = [&]() -> Result<Void> {
        if (process->bricks == cluster_.volume().bricks() && !cluster_.volume().leaving())
          return Void{};
        return fail(Errno::again, {}, "the bricks have changed");
      },
      .on_finding =
          [&](const fsck::Finding& finding) {
            cluster_.trace().add(Trace::fault, "* {} finds {} {}: {}; {}", process->name,
                                 name_of(finding.kind), finding.path, finding.condition,
                                 finding.action);
            outcome.findings.push_back(finding);
          },
      .on_problem = [&](const std::string& text) { outcome.problems.push_back(text); }};
  fsck::Summary summary;
  if (const Result<Void> done = fsck::run(process->graph->top(), settings, summary); !done)
    outcome.problems.push_back(describe(done.error()));
  if (summary.skipped > 0) outcome.problems.emplace_back("objects await self-heal");
  cluster_.end({process});
  return outcome;
}

void VolumeChecker::expect(const Outcome& outcome, std::string_view when,
                           const std::function<bool(const fsck::Finding&)>& is_allowed) {
  for (const std::string& problem : outcome.problems)
    cluster_.trace().wrong("{} the check is incomplete: {}", when, problem);
  for (const fsck::Finding& finding : outcome.findings)
    if (!is_allowed(finding))
      cluster_.trace().wrong("{} the check finds {} {}: {}", when, name_of(finding.kind),
                             finding.path, finding.condition);
}

/// Time passes quickly while clients wait for a brick, so the runs follow their operations.
void VolumeChecker::repeat() {
  constexpr std::uint64_t operations_max = 24, switches_max = 200;
  while (!is_over_) {
    const auto is_due = std::make_shared<bool>(false);
    cluster_.progress.spawn_after(1 + random_.below(operations_max), random_.below(switches_max),
                                  [this, is_due] {
                                    if (is_due.use_count() == 1) return;  // the checker has ended
                                    *is_due = true;
                                    due_.notify_all();
                                  });
    due_.wait_until([&] { return *is_due || is_over_; });
    if (is_over_) return;
    const bool may_be_killed = !cluster_.is_calm && cluster_.may_kill_clients();
    const Outcome outcome = run(fsck::Mode::repair, may_be_killed && random_.one_in(3));
    if (expects_nothing_) expect(outcome, "without faults", [](const auto&) { return false; });
  }
}

void VolumeChecker::begin() {
  is_over_ = false;
  nursery_.spawn([this] { repeat(); });
}

void VolumeChecker::end() {
  is_over_ = true;
  due_.notify_all();
  nursery_.join();
}

void VolumeChecker::check_in_calm(const std::function<void()>& work) {
  cluster_.is_calm = expects_nothing_ = true;
  begin();
  work();
  end();
  cluster_.is_calm = expects_nothing_ = false;
}

void VolumeChecker::check_at_end(const std::function<void()>& heal,
                                 const std::function<void()>& look) {
  const auto needs_purge = [](const fsck::Finding& one) {
    return one.remedy == fsck::Remedy::purge;
  };
  // A shard can become an orphan until the removal markers have gone.
  if (cluster_.shape().is_sharded) this_fiber::sleep_for(std::chrono::minutes(5));
  expect(run(fsck::Mode::repair, false), "after the final heal",
         [&](const fsck::Finding& one) { return one.is_repaired || needs_purge(one); });
  heal();
  look();
  const Outcome left = run(fsck::Mode::report, false);
  expect(left, "after the repair", needs_purge);
  if (left.findings.empty()) return;
  expect(run(fsck::Mode::purge, false), "during the purge",
         [](const fsck::Finding& one) { return one.is_repaired; });
  heal();
  expect(run(fsck::Mode::report, false), "after the purge", [](const auto&) { return false; });
}

}  // namespace ashlar::sim
