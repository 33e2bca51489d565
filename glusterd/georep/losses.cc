// Commits the record of a loss, which the workers compare with the progress on their secondaries.
#include "glusterd/georep/losses.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "glusterd/georep/supervisor.h"
#include "glusterd/heal/giving_up.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The secondary of a deleted session keeps its files and its progress for a new session.
bool may_have_secondary(const VolumeRecord& record) {
  return !record.georep.sessions.empty() || is_enabled(record.volume, "changelog.changelog");
}

}  // namespace

Outcome<std::string> record_loss_of_files(Services& services, const std::string& volume) {
  const ClusterState& state = services.cluster.state();
  TRY(const VolumeRecord* record, state.get(volume));
  if (!may_have_secondary(*record)) return std::string();
  const std::vector<GeorepSession> sessions = record->georep.sessions;
  const ChangeGeorep command{
      .volume = volume, .verb = std::string(georep_loss_verb), .token = services.lane.new_gfid()};
  TRY_VOID(services.cluster.commit(command));
  services.feature<GeorepSupervisor>().reconcile();
  if (sessions.empty()) return std::string();
  return std::string(
      "geo-replication is suspended, because the secondary may have the only copy of the lost "
      "files; 'gluster volume geo-replication status' says how to continue");
}

Outcome<Void> record_loss_of_blank_bricks(Services& services, const Volume& volume) {
  TRY(const VolumeRecord* record, services.cluster.state().get(volume.name));
  if (!may_have_secondary(*record)) return Void{};
  std::set<std::string> blank;
  const auto examine = [&](const Brick& brick) -> Outcome<Void> {
    const nlohmann::json answer =
        services.bricks.read_copy(brick, {{"question", copy_question::state}});
    if (answer.contains("obstacle")) return Void{};  // the brick does not start
    const CopyState state = state_in(answer);
    if (state == CopyState::blank) blank.insert(brick_name(brick));
    const std::optional<Pool::Node> node = services.bricks.peer_of(brick);
    if (state != CopyState::unreachable || !node || !node->is_connected) return Void{};
    return refuse(fmt::format(
        "cannot tell whether {} is empty, because its node has not answered; repeat this command",
        brick_name(brick)));
  };
  for (const Outcome<Void>& examined : parallel(volume.bricks, examine)) TRY_VOID(examined);
  const auto is_blank = [&](const Brick& brick) { return blank.contains(brick_name(brick)); };
  TRY(const LossWarning loss,
      check_may_give_up(services.bricks, volume, is_blank, Occasion::command));
  if (!loss.is_evident) return Void{};
  Log("management").warning("volume {} starts empty bricks: {}", volume.name, loss.text);
  TRY_VOID(record_loss_of_files(services, volume.name));
  return Void{};
}

}  // namespace ashlar::glusterd
