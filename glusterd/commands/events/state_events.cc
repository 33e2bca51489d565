// Derives events from the differences between two observations of the node.
#include "glusterd/commands/events/state_events.h"

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using EventFields = std::map<std::string, std::string>;
/// The things that are in one state, each as the fields of its event.
using Observed = std::set<EventFields>;

Observed online_bricks(Services& services) {
  Observed found;
  for (const auto& [name, record] : services.cluster.state().volumes) {
    for (const Brick& brick : services.bricks.local_bricks(record.volume)) {
      const BrickProcess* process = services.bricks.find(name, brick);
      if (process != nullptr && process->is_online())
        found.insert(EventFields{{"peer", brick.host}, {"volume", name}, {"brick", brick.path}});
    }
  }
  return found;
}

Observed connected_peers(const Services& services) {
  Observed found;
  for (const Pool::Node& node : services.pool.others())
    if (node.is_connected)
      found.insert(EventFields{
          {"host", node.name()}, {"peer", node.name()}, {"uuid", node.contact.uuid.text()}});
  return found;
}

Observed volumes_without_quorum(const Services& services) {
  Observed found;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started && !services.quorum.allows(record.volume))
      found.insert(EventFields{{"volume", name}});
  return found;
}

Observed georep_workers(const Services& services, const char* state) {
  Observed found;
  for (const nlohmann::json& worker : services.georep.workers())
    if (text_in(worker, "state") == state)
      found.insert(EventFields{{"volume", text_in(worker, "volume")},
                               {"secondary", text_in(worker, "secondary")}});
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

void watch_for_events(Services& services) {
  EventLog& events = services.events;
  // A node that has just started has no quorum until its peers connect, which is not a loss.
  const Nanos quorum_due = services.lane.now() + std::chrono::seconds(10);
  Observed bricks, peers, without_quorum, active_workers, faulty_workers;
  Observed snapshots = complete_snapshots(services.cluster.state());
  while (this_fiber::sleep_for(std::chrono::milliseconds(250)) != Wake::canceled) {
    post_differences(events, peers, connected_peers(services), "PEER_CONNECT", "PEER_DISCONNECT");
    if (services.lane.now() >= quorum_due)
      post_differences(events, without_quorum, volumes_without_quorum(services), "QUORUM_LOST",
                       "QUORUM_REGAINED");
    post_differences(events, bricks, online_bricks(services), "BRICK_CONNECTED",
                     "BRICK_DISCONNECTED");
    post_differences(events, active_workers, georep_workers(services, "Active"), "GEOREP_ACTIVE",
                     nullptr);
    post_differences(events, faulty_workers, georep_workers(services, "Faulty"), "GEOREP_FAULTY",
                     nullptr);
    // Every node sees the same snapshots, so only the leader posts.
    Observed complete = complete_snapshots(services.cluster.state());
    if (!services.pool.is_leader()) snapshots = complete;
    post_differences(events, snapshots, std::move(complete), "SNAPSHOT_CREATED",
                     "SNAPSHOT_DELETED");
  }
}

}  // namespace ashlar::glusterd
