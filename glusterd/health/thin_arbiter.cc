// Merges the daemons' reports on a thin arbiter, and words each problem and its remedy.
#include "glusterd/health/thin_arbiter.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "protocol/monitoring/heal_progress.h"

namespace ashlar::glusterd {
namespace {

std::uint64_t thin_arbiter_state(const Volume& volume, const std::vector<PoolMember>& members,
                                 std::size_t set) {
  std::uint64_t state = HealProgress::arbiter_unknown;
  for (const PoolMember& member : members) {
    if (!member.report) continue;
    const auto found = member.report->volumes.find(volume.name);
    if (found != member.report->volumes.end() && set < found->second.heals.size())
      state = std::max(state, found->second.heals[set].thin_arbiter);
  }
  return state;
}

}  // namespace

std::vector<ThinArbiterProblem> thin_arbiter_problems(const Volume& volume,
                                                      const std::vector<PoolMember>& members) {
  std::vector<ThinArbiterProblem> problems;
  if (volume.thin_arbiters.empty()) return problems;
  const std::string arbiter = brick_name(volume.thin_arbiters.front());
  const std::vector<std::span<const Brick>> sets = brick_sets(volume);
  for (std::size_t set = 0; set < sets.size(); ++set) {
    const std::uint64_t state = thin_arbiter_state(volume, members, set);
    if (state == HealProgress::arbiter_ready) continue;
    ThinArbiterProblem& problem = problems.emplace_back();
    problem.set = set;
    if (state >= HealProgress::arbiter_first_stale) {
      problem.stale = &sets[set][state == HealProgress::arbiter_first_stale ? 0 : 1];
      problem.text = fmt::format("the thin arbiter of volume {} has brick {} recorded as stale",
                                 volume.name, brick_name(*problem.stale));
      problem.remedy =
          "Do not stop the other brick of that set. The self-heal daemon clears the record a few "
          "seconds after both bricks are up and healed";
    } else if (state == HealProgress::arbiter_unreachable) {
      problem.text = fmt::format("set {} of volume {} cannot reach its thin arbiter {}", set,
                                 volume.name, arbiter);
      problem.remedy = fmt::format(
          "Start the thin arbiter, or check the network. If it runs, check that its volfile has "
          "the directory {} and admits the servers; glustershd.log has the cause. Until then both "
          "bricks are needed",
          volume.thin_arbiters.front().path);
    } else {
      problem.text =
          fmt::format("no self-heal daemon reports on the thin arbiter of set {} of volume {}", set,
                      volume.name);
      problem.remedy = fmt::format(
          "Run 'gluster volume heal {0} enable' and 'gluster volume start {0} force'", volume.name);
    }
  }
  return problems;
}

}  // namespace ashlar::glusterd
