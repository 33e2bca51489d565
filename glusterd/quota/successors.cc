// Moves the limits of a removed directory to the one that a restore from the recycle bin has
// created in its place (protocol/recycle.h).
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "glusterd/quota/quotas.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

/// Returns the changes as SetQuotaLimits takes them. A successor keeps a limit of its own.
std::vector<QuotaLimit> Quotas::moves_to_successors(const Survey& survey, Caller caller) {
  std::string removed;
  for (const QuotaLimit& limit : survey.limits)
    if (survey.is_on_removed_directory(limit)) removed += limit.account + ' ';
  if (removed.empty()) return {};
  std::map<std::string, std::set<std::string>> lineages;
  const auto question = [&](std::size_t) -> nlohmann::json {
    return {{"request", "lineages"}, {"directories", removed}};
  };
  for (const Result<nlohmann::json>& answer : ask(survey.volume, caller, question)) {
    if (!answer) continue;  // the next exchange asks again
    for (const auto& one : answer->items()) lineages[text_in(*answer, one.key())].insert(one.key());
  }
  std::vector<QuotaLimit> changes;
  for (const QuotaLimit& limit : survey.limits) {
    const std::set<std::string>& living = lineages[limit.account];
    // A brick that is still counting reports no usage for a directory that exists.
    if (living.empty() || living.contains(limit.account)) continue;
    changes.emplace_back(limit).hard = 0;
    for (const std::string& successor : living)
      if (std::ranges::none_of(survey.limits, [&](const QuotaLimit& other) {
            return other.account == successor && other.is_objects == limit.is_objects;
          }))
        changes.emplace_back(limit).account = successor;
  }
  return changes;
}

/// Returns whether it has changed the limits in the survey. They apply even while the pool cannot
/// commit them, and the next exchange then tries again.
bool Quotas::move_to_successors(Survey& survey, Caller caller) {
  if (!keeps_deletions(survey.volume)) return false;
  const SetQuotaLimits command{.volume = survey.volume.name,
                               .quota_version = survey.volume.quota_version,
                               .limits = moves_to_successors(survey, caller)};
  if (command.limits.empty()) return false;
  if (pool_.has_majority() && cluster_.commit(command))
    log_.info("volume {}: directories from the recycle bin have their quota limits again",
              command.volume);
  for (const QuotaLimit& change : command.limits) {
    std::erase_if(survey.limits, [&](const QuotaLimit& limit) {
      return limit.account == change.account && limit.is_objects == change.is_objects;
    });
    if (change.hard != 0) survey.limits.push_back(change);
  }
  return true;
}

Outcome<Void> Quotas::follow_restores(const std::string& volume) {
  TRY(const VolumeRecord* record, cluster_.state().get(volume));
  if (keeps_deletions(record->volume)) TRY_VOID(take_survey(volume, {}, Caller::command));
  return Void{};
}

}  // namespace ashlar::glusterd
