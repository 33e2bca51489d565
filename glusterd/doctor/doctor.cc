// Handler of `gluster doctor`, which checks this node and reports each problem with a remedy.
#include "glusterd/doctor/check_inherited.h"
#include "glusterd/doctor/checks.h"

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

Outcome<Json> doctor(Services& services, const Fields&) {
  Findings findings;
  const NodeFacts facts = services.monitor.collect();
  check_bricks(services, facts, findings);
  check_space(services, facts, findings);
  check_checksums(facts, findings);
  check_journals(facts, findings);
  check_quota(services, findings);
  check_snapshots(services, findings);
  check_recycle(facts, findings);
  check_georep(services, findings);
  check_peers(services, findings);
  check_names(services, findings);
  check_ports(services, findings);
  check_certificates(services, findings);
  const ClusterState& state = services.cluster.state();
  check_inherited_options(state, findings);
  for (const auto& [name, record] : state.volumes)
    check_inherited_features(state, record, "features", findings);
  return findings_json(findings);
}

}  // namespace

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
