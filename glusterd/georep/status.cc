// Merges the configuration of the sessions with the reports of their workers.
#include "glusterd/georep/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "core/text/units.h"
#include "glusterd/georep/config.h"
#include "glusterd/georep/receiver_calls.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

std::vector<Json> georep_workers_of_pool(Services& services) {
  const auto request = local_request(cli_protocol::op::georep_workers, Json::object());
  std::vector<Json> workers = services.feature<GeorepSupervisor>().workers();
  const auto ask = [&](const Pool::Node& node) {
    if (!node.is_connected) return std::vector<Json>();
    const auto reply = services.pool.ask(node, request, std::chrono::seconds(5));
    return reply ? list_in(reply->data, "workers") : std::vector<Json>();  // no worker: Faulty
  };
  for (const std::vector<Json>& theirs : parallel(services.pool.others(), ask))
    workers.insert(workers.end(), theirs.begin(), theirs.end());
  return workers;
}

Json georep_row(const Volume& volume, const GeorepSession& session,
                const std::vector<Json>& workers, std::int64_t now_s) {
  const auto worker = std::ranges::find_if(workers, [&](const Json& one) {
    return text_in(one, "volume") == volume.name && text_in(one, "secondary") == session.url();
  });
  Json row = {{"state", session.state}};
  if (session.state == "Started" && worker != workers.end())
    row = *worker;
  else if (session.state == "Started")
    row = {{"state", "Faulty"},
           {"fault", volume.status == VolumeStatus::started
                         ? "no worker runs; it needs a node with a brick and the pool's majority"
                         : "the volume is stopped"}};
  if (const auto why = explain_missing_receiver(session.secondary, text_in(row, "fault")))
    row["fault"] = *why + ". If it has been promoted, stop this session";
  const auto on_node = std::ranges::find(volume.bricks, text_in(row, "node_uuid"),
                                         [](const Brick& brick) { return brick.node.text(); });
  const Brick& brick = on_node == volume.bricks.end() ? volume.bricks.front() : *on_node;
  if (text_in(row, "secondary_node").empty()) row["secondary_node"] = session.secondary.host;
  row.update({{"volume", volume.name},
              {"secondary", session.url()},
              {"session", fmt::format("{}:ssh://{}:{}", brick.node.text(), session.url(),
                                      session.secondary.id.text())},
              {"user", "root"},
              {"node", brick.host},
              {"node_uuid", brick.node.text()},
              {"brick", brick.path},
              {"checkpoint", session.checkpoint_s}});
  // The answer may come from a worker that does not know a new checkpoint yet.
  if (row.contains("checkpoint_reached") &&
      number_in(row, "last_synced") <= number_in(row, "checkpoint"))
    row["checkpoint_reached"] = 0;
  for (const std::string key : {"last_synced", "checkpoint", "checkpoint_reached"})
    if (const auto time_s = static_cast<std::int64_t>(number_in(row, key)); time_s != 0)
      row[key + "_text"] = units::local_time_text(time_s);
  if (const auto synced_s = static_cast<std::int64_t>(number_in(row, "last_synced")); synced_s != 0)
    row["lag"] = std::max<std::int64_t>(now_s - synced_s, 0);
  if (text_in(row, "state") == "Active")
    row["crawl_status"] = row.value("scan_percent", -1) >= 0 ? "Hybrid Crawl" : "Changelog Crawl";
  if (session.checkpoint_s != 0 && row.contains("checkpoint_reached"))
    row["checkpoint_completed"] = number_in(row, "checkpoint_reached") != 0 ? "Yes" : "No";
  return row;
}

}  // namespace

std::vector<Json> georep_status(Services& services) {
  const bool has_sessions =
      std::ranges::any_of(services.cluster.state().volumes,
                          [](const auto& entry) { return !entry.second.georep.sessions.empty(); });
  const std::vector<Json> workers =
      has_sessions ? georep_workers_of_pool(services) : std::vector<Json>();
  const std::int64_t now_s = services.lane.wall_time().sec;
  std::vector<Json> rows;
  for (const auto& [name, record] : services.cluster.state().volumes) {
    for (const GeorepSession& session : record.georep.sessions)
      rows.push_back(georep_row(record.volume, session, workers, now_s));
    for (const auto& [key, session] : classic_georep_sessions(record.volume))
      rows.push_back(georep_row(record.volume, session, {}, now_s));
  }
  return rows;
}

}  // namespace ashlar::glusterd
