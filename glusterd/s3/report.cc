// Asks the S3 gateways for their status, and turns it into metrics.
#include <chrono>
#include <memory>

#include "glusterd/s3/s3.h"
#include "glusterd/services/volume_daemons.h"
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

}  // namespace

S3Facts ask_s3_gateway(const VolumeDaemons& gateways, const std::string& volume) {
  S3Facts facts{.volume = volume};
  const std::shared_ptr<ServiceProcess> process = gateways.find(volume);
  if (process == nullptr || !process->is_online()) {
    facts.status.failure = why_not_running(gateways.restart_facts(volume));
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

std::vector<S3Facts> collect_s3_facts(const ClusterState& state, const VolumeDaemons& gateways) {
  std::vector<std::string> volumes;
  for (const auto& [name, gateway] : state.settings.s3_gateways) {
    const VolumeRecord* record = state.find(name);
    if (gateway.is_enabled() && record != nullptr && record->volume.status == VolumeStatus::started)
      volumes.push_back(name);
  }
  return parallel(volumes, [&](const std::string& name) { return ask_s3_gateway(gateways, name); });
}

void add_s3_metrics(MetricsText& out, const std::vector<S3Facts>& gateways) {
  if (gateways.empty()) return;
  out.family("ashlar_s3_up", "gauge", "Whether the S3 gateway accepts connections.");
  for (const S3Facts& one : gateways) out.sample({{"volume", one.volume}}, one.is_online());
  const auto add = [&](const char* name, const char* type, const char* help,
                       std::uint64_t s3::GatewayStatus::* member) {
    out.family(name, type, help);
    for (const S3Facts& one : gateways)
      if (one.has_answered)
        out.sample({{"volume", one.volume}}, static_cast<double>(one.status.*member));
  };
  add("ashlar_s3_connections", "gauge", "Open connections of S3 clients.",
      &s3::GatewayStatus::connections);
  add("ashlar_s3_received_bytes_total", "counter", "Bytes received from S3 clients.",
      &s3::GatewayStatus::bytes_received);
  add("ashlar_s3_sent_bytes_total", "counter", "Bytes sent to S3 clients.",
      &s3::GatewayStatus::bytes_sent);
  out.family("ashlar_s3_requests_total", "counter", "S3 requests, by operation and HTTP status.");
  for (const S3Facts& one : gateways)
    for (const auto& [kind, count] : one.status.requests)
      out.sample({{"volume", one.volume},
                  {"operation", kind.operation},
                  {"status", std::to_string(kind.http_status)}},
                 static_cast<double>(count));
}

}  // namespace ashlar::glusterd
