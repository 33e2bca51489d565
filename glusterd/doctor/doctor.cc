// Runs the groups of checks that `gluster doctor` and `gluster health` share.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "glusterd/doctor/check_inherited.h"
#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_operation(Services& services, const NodeFacts& facts, Findings& findings) {
  Findings found;
  check_space(services, facts, found);
  check_failure_domains(services.cluster.state(), found);
  check_encryption(services, facts, found);
  check_remaining_files(services, found);
  for (const std::unique_ptr<Feature>& feature : services.features)
    feature->check(services, facts, found);
  std::vector<Finding> list = found.list();
  std::ranges::stable_sort(list, {}, [](const Finding& one) {
    return std::ranges::find(problem_kinds, one.topic, &ProblemKind::topic);
  });
  for (Finding& one : list) findings.add(std::move(one));
}

std::vector<Pool::Node> all_connected_peers(const Services& services) {
  std::vector<Pool::Node> peers = services.pool.others();
  std::erase_if(peers, [](const Pool::Node& peer) { return !peer.is_connected; });
  return peers;
}

std::vector<Pool::Node> next_connected_peer(const Services& services) {
  const std::vector<Pool::Node> peers = all_connected_peers(services);
  if (peers.empty()) return {};
  return {*std::ranges::min_element(peers, {}, [&](const Pool::Node& peer) {
    return std::pair(peer.contact.uuid < services.cluster.state().node, peer.contact.uuid);
  })};
}

void check_setup(Services& services, const std::vector<Pool::Node>& peers, Findings& findings) {
  check_peers(services, peers, findings);
  check_names(services, findings);
  check_ports(services, peers, findings);
  check_certificates(services, findings);
  const ClusterState& state = services.cluster.state();
  check_inherited_options(state, findings);
  for (const auto& [name, record] : state.volumes)
    check_inherited_features(state, record, "features", findings);
}

nlohmann::json findings_json(const Findings& findings) {
  constexpr std::array words = {"good", "warning", "problem", "note"};  // as in Finding::State
  nlohmann::json list = nlohmann::json::array();
  for (const Finding& one : findings.list())
    list.push_back({{"topic", one.topic},
                    {"state", words.at(static_cast<std::size_t>(one.state))},
                    {"text", one.text},
                    {"remedy", one.remedy}});
  return {{"findings", std::move(list)}};
}

}  // namespace ashlar::glusterd
