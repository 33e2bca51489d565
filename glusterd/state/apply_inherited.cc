// State transitions that remove a thin arbiter, or a snapshot that GlusterFS has taken.
#include <fmt/format.h>

#include "glusterd/state/apply.h"

namespace ashlar::glusterd {

std::string thin_arbiter_advice(const Volume& volume) {
  return fmt::format(
      "'gluster volume remove-brick {0} replica 2 {1} force' removes the thin arbiter, and "
      "'gluster volume add-brick {0} replica 3 arbiter 1 BRICK...' then protects the volume from "
      "split brain again",
      volume.name, brick_name(volume.thin_arbiters.front()));
}

Outcome<Change> apply_command(ClusterState& state, const RemoveThinArbiter& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  if (record->volume.thin_arbiters.empty())
    return refuse(fmt::format("Volume {} has no thin arbiter", command.volume));
  record->volume.thin_arbiters.clear();
  ++record->volume.version;
  return Change{.volumes = {command.volume}};
}

Outcome<Change> apply_command(ClusterState& state, const DeleteSnapshot& command) {
  if (!command.name.empty() && !state.deleted_snapshots.insert(command.name).second)
    return refuse(fmt::format("Snapshot ({}) does not exist", command.name),
                  cli_protocol::op_errno::no_such_snapshot);
  const auto count = state.snapshots.find(command.volume);
  if (count != state.snapshots.end() && (command.name.empty() || --count->second == 0))
    state.snapshots.erase(count);
  return Change{.snapshots = true};
}

}  // namespace ashlar::glusterd
