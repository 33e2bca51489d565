// Handler of `gluster doctor`, which checks this node and reports each problem with a remedy.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/doctor/check_inherited.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/health/health.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

const char* word_of(Finding::State state) {
  switch (state) {
    case Finding::State::good:
      return "good";
    case Finding::State::warning:
      return "warning";
    case Finding::State::problem:
      break;
  }
  return "problem";
}

// This is a warning, because the exit status of doctor describes this node alone.
void check_other_nodes(Services& services, Findings& findings) {
  if (services.pool.others().empty()) return;
  const Json report = services.health.pool(Health::Age::recent);
  Json own_name;
  for (const Json& node : list_in(report, "nodes"))
    if (flag_in(node, "is_local")) own_name = text_in(node, "name");
  for (const Json& problem : list_in(report, "problems")) {
    const std::vector<Json> nodes = list_in(problem, "nodes");
    const std::string text = text_in(problem, "text");
    const bool is_known = std::ranges::count(nodes, own_name) > 0 ||
                          std::ranges::count(findings.list(), text, &Finding::text) > 0;
    const std::string volume = text_in(problem, "volume");
    if (is_known || text_in(problem, "severity") == "warning" || (nodes.empty() && volume.empty()))
      continue;
    const std::string subject =
        nodes.empty() ? "volume " + volume : "node " + nodes.front().get<std::string>();
    return findings.warning("pool", fmt::format("{} has a problem: {}", subject, text),
                            "'gluster health' lists the problems of all nodes");
  }
}

Outcome<Json> doctor(Services& services, const Fields&) {
  Findings findings;
  const NodeFacts facts = services.monitor.collect();
  check_bricks(services, facts, findings);
  check_operation(services, facts, findings);
  check_connections(services, findings);
  check_setup(services, findings);
  check_other_nodes(services, findings);
  return findings_json(findings);
}

}  // namespace

void check_operation(Services& services, const NodeFacts& facts, Findings& findings) {
  check_space(services, facts, findings);
  check_checksums(facts, findings);
  check_journals(facts, findings);
  check_quota(services, findings);
  check_snapshots(services, findings);
  check_recycle(facts, findings);
  check_s3_gateways(facts, findings);
  check_georep(services, findings);
  check_failure_domains(services.cluster.state(), findings);
  check_spares(services, findings);
  check_encryption(services, facts, findings);
  check_class_runs(services, findings);
  check_remaining_files(services, findings);
  check_webhooks(services, findings);
  check_trace_collectors(services, findings);
  check_monitoring(services, findings);
}

void check_setup(Services& services, Findings& findings) {
  check_peers(services, findings);
  check_names(services, findings);
  check_ports(services, findings);
  check_certificates(services, findings);
  const ClusterState& state = services.cluster.state();
  check_inherited_options(state, findings);
  for (const auto& [name, record] : state.volumes)
    check_inherited_features(state, record, "features", findings);
}

Json findings_json(const Findings& findings) {
  Json list = Json::array();
  for (const Finding& one : findings.list())
    list.push_back({{"topic", one.topic},
                    {"state", word_of(one.state)},
                    {"text", one.text},
                    {"remedy", one.remedy}});
  return Json{{"findings", std::move(list)}};
}

std::span<const Operation> doctor_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::doctor, doctor, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
