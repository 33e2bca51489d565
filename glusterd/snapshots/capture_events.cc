// Gives the events of a capture the fields that they have in GlusterFS.
#include "glusterd/snapshots/capture_events.h"

#include <cstdint>
#include <map>
#include <utility>

#include "core/reports/report.h"

namespace ashlar::glusterd {
namespace {

std::map<std::string, std::string> fields_of_capture(const ClusterState& state,
                                                     const Snapshot& snapshot) {
  const std::string& volume = snapshot.origin.name;
  if (!snapshot.is_clone())
    return {{"volume", volume}, {"volume_name", volume}, {"snapshot_name", snapshot.name}};
  const Snapshot* source = state.snapshot_catalog.find(snapshot.clone_of);
  return {{"snapshot_name", source == nullptr ? "" : source->name},
          {"clone_name", snapshot.name},
          {"clone_uuid", snapshot.id.text()}};
}

}  // namespace

void post_capture_success(const Lane& lane, const ClusterState& state, const Snapshot& snapshot) {
  std::map<std::string, std::string> fields = fields_of_capture(state, snapshot);
  if (snapshot.is_clone()) return post_event(lane, "SNAPSHOT_CLONED", std::move(fields));
  const VolumeRecord* record = state.find(snapshot.origin.name);
  if (record == nullptr) return;
  fields["volume_id"] = record->volume.id.text();
  const SnapshotSettings settings(state.options);
  const std::uint32_t count = snapshot_count(state, snapshot.origin.name);
  if (count >= settings.soft_limit_of(record->volume))
    post_event(lane, "SNAPSHOT_SOFT_LIMIT_REACHED", fields);
  if (count >= settings.hard_limit_of(record->volume))
    post_event(lane, "SNAPSHOT_HARD_LIMIT_REACHED", fields);
}

void post_capture_failure(const Lane& lane, const ClusterState& state, const Snapshot& snapshot,
                          const std::string& error) {
  std::map<std::string, std::string> fields = fields_of_capture(state, snapshot);
  fields["error"] = error;
  post_event(lane, snapshot.is_clone() ? "SNAPSHOT_CLONE_FAILED" : "SNAPSHOT_CREATE_FAILED",
             std::move(fields));
}

}  // namespace ashlar::glusterd
