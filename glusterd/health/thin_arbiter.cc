// Merges the reports of daemons and clients on a thin arbiter, and words each problem.
#include "glusterd/health/thin_arbiter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/text/name_text.h"
#include "glusterd/health/volume_health.h"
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

/// Names the first few of the clients that have told a brick of the set that they lack the link.
std::string clients_without_arbiter(const Volume& volume, const std::vector<PoolMember>& members,
                                    std::span<const Brick> set) {
  constexpr std::size_t named_max = 10;
  std::set<std::string> names;
  for (const Brick& brick : set) {
    const BrickReport report = find_brick_report(members, volume, brick);
    for (const std::string& client : report.clients_without_arbiter)
      if (names.size() < named_max) names.insert(name_text::for_terminal(client));
  }
  return fmt::format("{}", fmt::join(names, ", "));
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
    const std::string clients = clients_without_arbiter(volume, members, sets[set]);
    if (state == HealProgress::arbiter_ready && clients.empty()) continue;
    ThinArbiterProblem& problem = problems.emplace_back();
    problem.set = set;
    if (!clients.empty() && state != HealProgress::arbiter_unreachable) {
      problem.text =
          fmt::format("clients of set {} of volume {} cannot reach its thin arbiter {}: {}", set,
                      volume.name, arbiter, clients);
      problem.remedy =
          "Check the network and the firewall between these clients and the thin arbiter. Until "
          "then they need both bricks";
    } else if (state >= HealProgress::arbiter_first_stale) {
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
          "the directory {} and admits the servers; glustershd.log has the cause. A new thin "
          "arbiter also counts as unreachable until both bricks are up and healed. Until then both "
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
