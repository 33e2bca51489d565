// Derives events from the differences between two observations of the node.
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/georep/supervisor.h"
#include "glusterd/notifications/notifications.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using EventFields = std::map<std::string, std::string>;
/// The things that are in one state, each as the fields of its event.
using Observed = std::set<EventFields>;

Observed connected_peers(const Services& services) {
  Observed found;
  for (const Pool::Node& node : services.pool.others())
    if (node.is_connected)
      found.insert(EventFields{{"host", node.name()},
                               {"peer", node.name()},
                               {"uuid", node.contact.uuid.text()},
                               {"state", "Peer in Cluster"}});
  return found;
}

Observed volumes_without_quorum(const Services& services) {
  Observed found;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started && !services.quorum.allows(record.volume))
      found.insert(EventFields{{"volume", name}});
  return found;
}

// GlusterFS has a worker for each brick. Ashlar's one worker reports this node's first brick.
EventFields fields_of_worker(const Services& services, const nlohmann::json& worker) {
  const std::string volume = text_in(worker, "volume"), secondary = text_in(worker, "secondary");
  const std::size_t separator = secondary.rfind("::");
  const std::string host = secondary.substr(0, separator);
  const VolumeRecord* record = services.cluster.state().find(volume);
  const std::vector<Brick> bricks =
      record == nullptr ? std::vector<Brick>() : services.bricks.local_bricks(record->volume);
  return {
      {"volume", volume},
      {"secondary", secondary},
      {"primary_volume", volume},
      {"primary_node", bricks.empty() ? "" : bricks.front().host},
      {"primary_node_id", services.cluster.state().node.text()},
      {"brick_path", bricks.empty() ? "" : bricks.front().path},
      {"secondary_host", host},
      {"current_secondary_host", host},
      {"secondary_volume", separator == std::string::npos ? "" : secondary.substr(separator + 2)}};
}

Observed georep_workers(const Services& services, const char* state) {
  Observed found;
  for (const nlohmann::json& worker : services.feature<GeorepSupervisor>().workers())
    if (text_in(worker, "state") == state) found.insert(fields_of_worker(services, worker));
  return found;
}

Observed reached_checkpoints(const Services& services) {
  Observed found;
  for (const nlohmann::json& worker : services.feature<GeorepSupervisor>().workers()) {
    const VolumeRecord* record = services.cluster.state().find(text_in(worker, "volume"));
    const std::uint64_t reached_s = number_in(worker, "checkpoint_reached");
    if (record == nullptr || reached_s == 0) continue;
    for (const GeorepSession& session : record->georep.sessions) {
      // The worker may not know a new checkpoint yet.
      if (session.url() != text_in(worker, "secondary") || session.checkpoint_s == 0 ||
          std::cmp_less_equal(number_in(worker, "last_synced"), session.checkpoint_s) ||
          std::cmp_less(reached_s, session.checkpoint_s))
        continue;
      EventFields fields = fields_of_worker(services, worker);
      fields["checkpoint_time"] = std::to_string(session.checkpoint_s);
      fields["checkpoint_completion_time"] = std::to_string(reached_s);
      found.insert(std::move(fields));
    }
  }
  return found;
}

// Schedules create and delete snapshots without a command.
Observed complete_snapshots(const ClusterState& state) {
  Observed found;
  for (const Snapshot* snapshot : state.snapshot_catalog.of(""))
    found.insert(EventFields{{"volume", snapshot->origin.name},
                             {"volume_name", snapshot->origin.name},
                             {"snapshot_name", snapshot->name},
                             {"snapshot_uuid", snapshot->id.text()}});
  return found;
}

/// Posts `entered` for what is new in `now`, and `left`, unless it is null, for what is gone.
void post_differences(EventLog& events, Observed& known, Observed now, const char* entered,
                      const char* left) {
  for (const EventFields& fields : known)
    if (left != nullptr && !now.contains(fields)) events.post(left, fields);
  for (const EventFields& fields : now)
    if (!known.contains(fields)) events.post(entered, fields);
  known = std::move(now);
}

}  // namespace

void watch_for_events(Services& services, Condition& changed) {
  EventLog& events = services.events;
  // A node that has just started has no quorum until its peers connect, which is not a loss.
  const Nanos quorum_due = services.lane.now() + std::chrono::seconds(10);
  Observed peers, without_quorum, active_workers, faulty_workers, checkpoints;
  Observed snapshots = complete_snapshots(services.cluster.state());
  std::vector<Shared<Snapshot>> records = services.cluster.state().snapshot_catalog.list;
  while (changed.wait(services.lane.now() + std::chrono::milliseconds(250)) != Wake::canceled) {
    post_differences(events, peers, connected_peers(services), "PEER_CONNECT", "PEER_DISCONNECT");
    if (services.lane.now() >= quorum_due)
      post_differences(events, without_quorum, volumes_without_quorum(services), "QUORUM_LOST",
                       "QUORUM_REGAINED");
    post_differences(events, active_workers, georep_workers(services, "Active"), "GEOREP_ACTIVE",
                     nullptr);
    post_differences(events, faulty_workers, georep_workers(services, "Faulty"), "GEOREP_FAULTY",
                     nullptr);
    post_differences(events, checkpoints, reached_checkpoints(services),
                     "GEOREP_CHECKPOINT_COMPLETED", nullptr);
    const std::vector<Shared<Snapshot>>& current = services.cluster.state().snapshot_catalog.list;
    if (std::exchange(records, current) == current) continue;
    // Every node sees the same snapshots, so only the leader posts.
    Observed complete = complete_snapshots(services.cluster.state());
    if (!services.pool.is_leader()) snapshots = complete;
    post_differences(events, snapshots, std::move(complete), "SNAPSHOT_CREATED",
                     "SNAPSHOT_DELETED");
  }
}

}  // namespace ashlar::glusterd
