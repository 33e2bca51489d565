// Tells the removal of replicas from that of whole subvolumes, whose files the command discards.
#include "glusterd/handlers/forced_removal.h"

#include <algorithm>

#include "glusterd/georep/losses.h"
#include "glusterd/heal/deleted_files.h"
#include "glusterd/heal/giving_up.h"
#include "glusterd/state/write_quorum.h"

namespace ashlar::glusterd {

Outcome<std::string> prepare_forced_removal(Services& services, const RemoveBricks& command,
                                            LossConsent consent) {
  TRY(const Volume volume, volume_named(services, command.volume));
  const auto is_leaving = [&](const Brick& brick) {
    return std::ranges::count(command.bricks, brick_name(brick)) > 0;
  };
  const auto leaves_whole = [&](const auto& set) { return std::ranges::all_of(set, is_leaving); };
  std::string warning;
  if (std::ranges::none_of(brick_sets(volume), leaves_whole)) {
    TRY(const LossWarning loss,
        check_may_give_up(services.bricks, volume, is_leaving, Occasion::command));
    TRY_VOID(check_loss_is_accepted(loss, consent));
    TRY(const ClusterState next, services.cluster.preview(command));
    TRY_VOID(check_deleted_files(services.bricks, volume, next.find(command.volume)->volume));
    warning = loss.text;
    if (!loss.is_evident) return warning;
  }
  TRY(const std::string sessions, record_loss_of_files(services, command.volume));
  return warning + (warning.empty() || sessions.empty() ? "" : "; ") + sessions;
}

Outcome<Void> commit_without_late_changes(Services& services, const Volume& volume,
                                          const std::vector<Brick>& gone,
                                          const RemoveBricks& command, LossConsent consent) {
  const auto is_leaving = [&](const Brick& brick) {
    return std::ranges::count(gone, brick.id, &Brick::id) > 0;
  };
  std::vector<Brick> stopped;
  bool removes_replicas = false;
  for (const auto& set : brick_sets(volume)) {
    const std::int64_t staying = std::ssize(set) - std::ranges::count_if(set, is_leaving);
    if (staying == 0 || staying == std::ssize(set)) continue;
    removes_replicas = true;
    const Volume part = part_with(volume, geometry_of(volume, set.front()));
    std::int64_t needed = write_quorum(part) - staying;
    for (const Brick& brick : set) {
      if (!is_leaving(brick) || !services.bricks.is_online(volume.name, brick)) continue;
      const bool wins_ties = brick.id == set.front().id && set.size() % 2 == 0 &&
                             effective_value(part, "cluster.quorum-type") == "auto";
      if (wins_ties || needed-- <= 0) stopped.push_back(brick);
    }
  }
  Outcome<Void> outcome = [&]() -> Outcome<Void> {
    if (removes_replicas) {
      services.bricks.stop(volume, stopped);
      TRY(const LossWarning loss,
          check_may_give_up(services.bricks, volume, is_leaving, Occasion::command));
      TRY_VOID(check_loss_is_accepted(loss, consent));
    }
    TRY_VOID(services.cluster.commit(command));
    return Void{};
  }();
  if (outcome || stopped.empty()) return outcome;
  if (const auto started = services.bricks.start(volume, stopped, false); !started)
    outcome.error().text +=
        ". The bricks were stopped, and do not start again: " + started.error().text;
  return outcome;
}

}  // namespace ashlar::glusterd
