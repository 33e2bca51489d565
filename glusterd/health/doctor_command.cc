// Handler of `gluster doctor`, which checks this node and reports each problem with a remedy.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/doctor/checks.h"
#include "glusterd/health/health.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

// This is a warning, because the exit status of doctor describes this node alone.
void check_other_nodes(Services& services, Findings& findings) {
  if (services.pool.others().empty()) return;
  const Json report = services.feature<Health>().pool(Health::Age::recent);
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
  const NodeFacts facts = services.feature<Monitor>().node_facts();
  check_bricks(services, facts, findings);
  check_operation(services, facts, findings);
  check_connections(services, findings);
  check_setup(services, all_connected_peers(services), findings);
  if (services.cluster.state().settings.access.is_secured())
    findings.good("access", "the pool is secured");
  else
    findings.add({"access", Finding::State::note,
                  "the pool is not secured: volumes admit hosts by their addresses, and their "
                  "traffic is not encrypted",
                  "To require credentials, run 'gluster volume authorize' for each client, and "
                  "then 'gluster "
                  "pool secure'"});
  check_other_nodes(services, findings);
  return findings_json(findings);
}

}  // namespace

std::span<const Operation> doctor_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::doctor, doctor, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
