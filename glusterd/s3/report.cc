// Asks the S3 gateways for their status, checks it, and presents it as metrics and in the console.
#include <fmt/format.h>

#include <chrono>
#include <memory>

#include "core/text/name_text.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/s3/s3.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

/// The control socket returns the reply's dictionary as a JSON object.
s3::GatewayStatus s3_status_of(const nlohmann::json& answer) {
  Dict fields;
  for (const auto& field : answer.items()) {
    if (field.value().is_string()) {
      fields.set_text(DictKey(field.key()), text_in(answer, field.key()));
    } else {
      fields.set_uint(DictKey(field.key()), number_in(answer, field.key()));
    }
  }
  return s3::GatewayStatus::decode(fields);
}

std::string why_not_running(const RestartFacts& restarts) {
  if (!restarts.failure.empty()) return "the process cannot start: " + restarts.failure;
  return restarts.has_crashed ? "the process " + restarts.crash_text()
                              : "the process is not running";
}

void check_s3_lifecycle(const ClusterState& state, const S3Facts& gateway, Findings& all) {
  const std::string& volume = gateway.volume;
  if (!gateway.status.late_buckets.empty())
    all.about(volume).problem(
        coded("s3-lifecycle-late"),
        fmt::format("the lifecycle rules of these buckets of volume {} have had no complete pass "
                    "for three days: {}",
                    volume, gateway.status.late_buckets),
        fmt::format("Look for 'lifecycle' in {}-s3.log on each node, and remove the cause. The "
                    "gateways try again every hour",
                    volume));
  const VolumeRecord* record = state.find(volume);
  if (record != nullptr && record->volume.options.contains("debug.s3-lifecycle-day"))
    all.about(volume).warning(
        coded("s3-lifecycle-day"),
        fmt::format("debug.s3-lifecycle-day is set on volume {}, so lifecycle rules delete "
                    "objects early",
                    volume),
        fmt::format("Run 'gluster volume reset {} debug.s3-lifecycle-day'", volume));
}

void check_s3_policies(const S3Facts& gateway, Findings& all) {
  for (const auto& [bucket, fault] : gateway.status.faulty_policies)
    all.about(gateway.volume)
        .problem(coded("s3-policy"),
                 fmt::format("a part of the policy of bucket {} of volume {} can never apply. {}",
                             bucket, gateway.volume, name_text::for_terminal(fault)),
                 "Correct the statement, and store the policy again with an S3 client");
}

}  // namespace

S3Facts S3Gateways::ask(const std::string& volume) const {
  S3Facts facts{.volume = volume};
  const std::shared_ptr<ServiceProcess> process = daemons_.find(volume);
  if (process == nullptr || !process->is_online()) {
    facts.status.failure = why_not_running(daemons_.restart_facts(volume));
    return facts;
  }
  facts.pid = offload([&] { return process->find_pid(); }).value_or(-1);
  const Result<nlohmann::json> answer =
      process->ask(msg::brick_operation, {{"action", "s3"}}, std::chrono::seconds(1));
  facts.has_answered = answer.has_value();
  if (answer) {
    facts.status = s3_status_of(*answer);
  } else {
    facts.status.failure = "the process does not answer: " + describe(answer.error());
  }
  return facts;
}

void S3Gateways::collect(Services& services, NodeFacts&) {
  const ClusterState& state = services.cluster.state();
  std::vector<std::string> volumes;
  for (const auto& [name, gateway] : state.settings.s3_gateways) {
    const VolumeRecord* record = state.find(name);
    if (gateway.is_enabled() && record != nullptr && record->volume.status == VolumeStatus::started)
      volumes.push_back(name);
  }
  gateways_ = parallel(volumes, [this](const std::string& name) { return ask(name); });
}

void S3Gateways::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  if (gateways_.empty()) return;
  out.family("ashlar_s3_up", "gauge", "Whether the S3 gateway accepts connections.");
  for (const S3Facts& one : gateways_) out.sample({{"volume", one.volume}}, one.is_online());
  const auto add = [&](const char* name, const char* type, const char* help,
                       std::uint64_t s3::GatewayStatus::* member) {
    out.family(name, type, help);
    for (const S3Facts& one : gateways_)
      if (one.has_answered)
        out.sample({{"volume", one.volume}}, static_cast<double>(one.status.*member));
  };
  add("ashlar_s3_connections", "gauge", "Open connections of S3 clients.",
      &s3::GatewayStatus::connections);
  add("ashlar_s3_received_bytes_total", "counter", "Bytes received from S3 clients.",
      &s3::GatewayStatus::bytes_received);
  add("ashlar_s3_sent_bytes_total", "counter", "Bytes sent to S3 clients.",
      &s3::GatewayStatus::bytes_sent);
  add("ashlar_s3_lifecycle_deletions_total", "counter",
      "Versions, delete markers and uploads that lifecycle rules have removed.",
      &s3::GatewayStatus::lifecycle_deletions);
  out.family("ashlar_s3_requests_total", "counter", "S3 requests, by operation and HTTP status.");
  for (const S3Facts& one : gateways_)
    for (const auto& [kind, count] : one.status.requests)
      out.sample({{"volume", one.volume},
                  {"operation", kind.operation},
                  {"status", std::to_string(kind.http_status)}},
                 static_cast<double>(count));
}

void S3Gateways::check(Services& services, const NodeFacts&, Findings& all) {
  for (const S3Facts& gateway : gateways_) {
    check_s3_lifecycle(services.cluster.state(), gateway, all);
    check_s3_policies(gateway, all);
    if (gateway.is_online()) continue;
    all.about(gateway.volume)
        .problem(coded("s3-down"),
                 fmt::format("the S3 gateway of volume {} is offline: {}", gateway.volume,
                             gateway.status.failure),
                 fmt::format("Run 'gluster volume s3 {0} status', and read {0}-s3.log in the log "
                             "directory of the node",
                             gateway.volume));
  }
  if (!gateways_.empty()) all.otherwise_good("s3", "the S3 gateways are online");
}

// The ids of the keys are left out, because they are half of a credential.
Outcome<Json> S3Gateways::volume_section(Services& services, const VolumeRecord& record) {
  const Json args = {{"volname", record.volume.name}};
  TRY(Json section, listed_by(services, cli_protocol::op::volume_s3_status, args));
  TRY(const Json listed, listed_by(services, cli_protocol::op::volume_s3_list_keys, args));
  section["keys"] = Json::array();
  for (const Json& key : list_in(listed, "keys"))
    section["keys"].push_back(with_members(key, {"name", "uid", "gid", "read_only"}));
  return section;
}

Outcome<Json> S3Gateways::node_section(Services& services, const NodeName& node) {
  std::vector<std::string> volumes;
  const ClusterState& state = services.cluster.state();
  for (const auto& [name, record] : state.volumes)
    if (state.settings.s3_gateway_of(name).is_enabled()) volumes.push_back(name);
  const std::vector<Outcome<Json>> statuses = parallel(volumes, [&](const std::string& volume) {
    return listed_by(services, cli_protocol::op::volume_s3_status, {{"volname", volume}});
  });
  Json gateways = Json::array();
  for (std::size_t i = 0; i < volumes.size(); ++i) {
    if (!statuses[i]) return statuses[i];
    for (const Json& one : list_in(*statuses[i], "gateways"))
      if (text_in(one, "node") == node.name) gateways.emplace_back(one)["volume"] = volumes[i];
  }
  return Json{{"gateways", std::move(gateways)}};
}

}  // namespace ashlar::glusterd
