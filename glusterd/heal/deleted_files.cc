// Compares the bricks' lists of files that are deleted but still open.
#include "glusterd/heal/deleted_files.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <map>
#include <set>
#include <vector>

#include "glusterd/state/json_text.h"
#include "glusterd/state/write_quorum.h"

namespace ashlar::glusterd {
namespace {

/// Returns the gfids of the files that are at risk at this moment. Suspends.
std::set<std::string> sample_deleted_files(const Volume& volume, std::span<const Brick> set,
                                           const std::function<bool(const Brick&)>& is_leaving,
                                           const AskCopy& ask) {
  const std::vector<nlohmann::json> answers = parallel(
      set, [&](const Brick& brick) { return ask(brick, {{"question", copy_question::deleted}}); });
  // A node of an earlier release cannot tell, so its brick is assumed to have every file.
  std::vector<bool> assumed(set.size());
  for (std::size_t i = 0; i < set.size(); ++i)
    assumed[i] = state_in(answers[i]) == CopyState::unknown;
  std::map<std::string, std::vector<bool>> holders;
  for (std::size_t i = 0; i < set.size(); ++i)
    for (const nlohmann::json& gfid : list_in(answers[i], "gfids"))
      if (gfid.is_string())
        holders.try_emplace(gfid.get<std::string>(), assumed).first->second[i] = true;
  const Volume part = part_with(volume, geometry_of(volume, set.front()));
  std::set<std::string> at_risk;
  for (auto& [gfid, has_it] : holders) {
    const bool is_usable = redundancy_of_set(part, has_it) >= 0;
    for (std::size_t i = 0; i < set.size(); ++i) has_it[i] = has_it[i] && !is_leaving(set[i]);
    if (is_usable && redundancy_of_set(part, has_it) < 0) at_risk.insert(gfid);
  }
  return at_risk;
}

}  // namespace

std::string deleted_files_at_risk(const Volume& volume, std::span<const Brick> set,
                                  const std::function<bool(const Brick&)>& is_leaving,
                                  const AskCopy& ask) {
  constexpr std::size_t named_max = 5;
  const std::set<std::string> suspects = sample_deleted_files(volume, set, is_leaving, ask);
  if (suspects.empty()) return "";
  // An unlink or a close in progress has reached only some bricks.
  this_fiber::sleep_for(std::chrono::milliseconds(250));
  std::vector<std::string> names;
  for (const std::string& gfid : sample_deleted_files(volume, set, is_leaving, ask))
    if (suspects.contains(gfid) && names.size() < named_max)
      names.push_back(fmt::format("<gfid:{}>", gfid));
  return fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace ashlar::glusterd
