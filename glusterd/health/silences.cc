// Matches problems against mutes, and against the nodes that are in maintenance.
#include "glusterd/health/silences.h"

#include <algorithm>
#include <utility>

namespace ashlar::glusterd {

Silences::Silences(std::vector<Mute> mutes, std::int64_t now_s) : mutes_(std::move(mutes)) {
  std::erase_if(mutes_, [&](const Mute& mute) { return mute.until_s <= now_s; });
}

// A problem that another node shares, or helps to cause, is not part of the planned work.
bool Silences::is_planned(const Problem& problem) const {
  const ProblemKind* kind = find_problem_kind(problem.code);
  const std::vector<std::string>& causes = problem.causes.empty() ? problem.nodes : problem.causes;
  return kind != nullptr && kind->is_outage && !causes.empty() &&
         std::ranges::all_of(
             causes, [&](const std::string& node) { return nodes_in_maintenance_.contains(node); });
}

void Silences::apply(Problem& problem) const {
  for (const Mute& mute : mutes_)
    if (mute.code == problem.code && (mute.volume.empty() || mute.volume == problem.volume))
      problem.muted_until_s = std::max(problem.muted_until_s, mute.until_s);
  if (problem.muted_until_s != 0)
    problem.silenced_by = "mute";
  else if (is_planned(problem))
    problem.silenced_by = "maintenance";
}

}  // namespace ashlar::glusterd
