// Checks the sessions and receivers, and presents the sessions as metrics and in the console.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/commands/reporting.h"
#include "glusterd/georep/status.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

Json shown_session(const Json& row) {
  return with_members(
      row, {"volume", "secondary", "node", "state", "fault", "last_synced", "lag", "failures"});
}

}  // namespace

void GeorepSupervisor::check(Services& services, const NodeFacts&, Findings& all) {
  constexpr const char* topic = "geo-replication";
  constexpr std::uint64_t lag_max_s = 900;
  const std::vector<Json> rows = georep_status(services);
  for (const Json& row : rows) {
    Findings findings = all.about(text_in(row, "volume"));
    const std::string state = text_in(row, "state");
    const std::string words = text_in(row, "volume") + ' ' + text_in(row, "secondary");
    const std::string session = "the session " + words;
    const std::string see =
        fmt::format("See 'gluster volume geo-replication {} status detail'", words);
    if (state == "Faulty")
      findings.problem(coded("georep-faulty"),
                       fmt::format("{} is faulty: {}", session, text_in(row, "fault")),
                       "Remove the cause; the session then continues by itself");
    else if (state != "Active" && state != "Initializing...")
      findings.warning(coded("georep-stopped"),
                       fmt::format("{} does not run; its status is {}", session, state),
                       "Start, resume or delete it");
    else if (number_in(row, "failures") > 0)
      findings.problem(
          coded("georep-failures"),
          fmt::format("{} cannot replicate {} items", session, number_in(row, "failures")), see);
    else if (number_in(row, "lag") > lag_max_s)
      findings.warning(coded("georep-behind"),
                       fmt::format("{} is {} s behind", session, number_in(row, "lag")), see);
  }
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (const std::string problem = receiver_problem(name); !problem.empty())
      all.about(name).problem(
          coded("georep-receiver-down"),
          fmt::format("the receiver of volume {} does not run: {}", name, problem),
          fmt::format("See {}/georep-{}.receiver.log", services.settings.log_directory, name));
  if (!rows.empty()) all.otherwise_good(topic, "all sessions are running");
}

void GeorepSupervisor::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  const std::vector<Json> all = workers();
  if (all.empty()) return;
  const auto add = [&](const std::string& name, const char* help, auto value) {
    out.family("ashlar_georep_" + name, help);
    for (const Json& one : all)
      out.sample({{"volume", text_in(one, "volume")}, {"secondary", text_in(one, "secondary")}},
                 static_cast<double>(value(one)));
  };
  const auto field = [](const char* key) {
    return [key](const Json& one) { return number_in(one, key); };
  };
  add("active", "Whether the worker reaches the journals and the secondary.",
      [](const Json& one) { return text_in(one, "state") == "Active"; });
  add("last_synced_timestamp_seconds", "All earlier changes are on the secondary; 0 if unknown.",
      field("last_synced"));
  add("pending_items", "Names and objects that were read from the journals and are not finished.",
      [](const Json& one) {
        return number_in(one, "entry") + number_in(one, "data") + number_in(one, "meta");
      });
  add("failed_items", "Items that fail or cannot finish, and are retried.", field("failures"));
  add("items_total", "Items that were made equal.", field("finished"));
  add("sent_bytes_total", "File data that was sent to the secondary.", field("bytes_sent"));
}

Outcome<Json> GeorepSupervisor::volume_section(Services& services, const VolumeRecord& record) {
  TRY(const Json listed,
      listed_by(services, cli_protocol::op::georep_status,
                {{"volname", record.volume.name}, {"host", ""}, {"secondary", ""}}));
  Json sessions = Json::array();
  for (const Json& one : list_in(listed, "sessions")) sessions.push_back(shown_session(one));
  return Json{{"sessions", std::move(sessions)}, {"is_secondary", record.georep.is_secondary()}};
}

Outcome<Json> GeorepSupervisor::node_section(Services& services, const NodeName& node) {
  Json sessions = Json::array();
  for (const Json& one : georep_status(services))
    if (text_in(one, "node_uuid") == node.uuid) sessions.push_back(shown_session(one));
  return Json{{"sessions", std::move(sessions)}};
}

}  // namespace ashlar::glusterd
