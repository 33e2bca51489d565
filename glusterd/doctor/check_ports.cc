// Doctor checks of brick ports: whether this node and its peers can connect to each other's bricks.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/doctor/checks.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

constexpr const char* ports_topic = "ports";
constexpr Nanos reach_wait = seconds(3);
constexpr Nanos reach_answer_wait = seconds(20);
constexpr std::size_t targets_max = 64;

struct Target {
  std::string host;
  std::uint16_t port = 0;
};

/// The addresses of this node's bricks, at most targets_max of them.
std::vector<Target> own_bricks(Services& services) {
  std::vector<Target> targets;
  for (const auto& [name, record] : services.cluster.state().volumes) {
    for (const Brick& brick : services.bricks.local_bricks(record.volume)) {
      const auto port = services.portmap.port_of(brick.path);
      if (port && targets.size() < targets_max) targets.push_back({brick.host, *port});
    }
  }
  return targets;
}

Json as_json(const std::vector<Target>& targets) {
  Json list = Json::array();
  for (const Target& target : targets)
    list.push_back({{"host", target.host}, {"port", target.port}});
  return list;
}

std::vector<Target> targets_in(const Json& object, const std::string& key) {
  std::vector<Target> targets;
  for (const Json& one : list_in(object, key)) {
    if (targets.size() == targets_max) break;
    targets.push_back({text_in(one, "host"), static_cast<std::uint16_t>(number_in(one, "port"))});
  }
  return targets;
}

/// Returns "HOST:PORT: reason" for each target that cannot be connected to. Suspends.
std::vector<std::string> unreachable(Lane& lane, const std::vector<Target>& targets) {
  TransportOptions options;
  options.connect_timeout = reach_wait;
  options.local_port = TransportOptions::LocalPort::any;
  const std::vector<std::string> reasons = parallel(targets, [&](const Target& target) {
    const Endpoint endpoint = Endpoint::tcp(target.host, target.port);
    const auto connected = connect_transport(lane, endpoint, options);
    return connected ? std::string() : describe(connected.error());
  });
  std::vector<std::string> failed;
  std::ranges::copy_if(reasons, std::back_inserter(failed),
                       [](const std::string& reason) { return !reason.empty(); });
  return failed;
}

std::string firewall_remedy(const Services& services, const std::string& host) {
  return fmt::format("Open ports {} and {} to {} of {} to nodes and clients in its firewall",
                     services.settings.listen_port, services.settings.base_port,
                     services.settings.max_port, host);
}

void check_with(Services& services, const Pool::Node& node, Findings& findings) {
  const cli_protocol::Request request{.op = std::string(pool_op::reach),
                                      .args = {{"targets", as_json(own_bricks(services))}},
                                      .command = ""};
  const Result<cli_protocol::Reply> reply = services.pool.ask(node, request, reach_answer_wait);
  if (!reply || reply->op_ret != 0) {
    return findings.warning(
        coded("port-unreachable"),
        fmt::format("{} cannot tell whether it reaches this node's bricks: {}", node.name(),
                    reply ? reply->op_errstr : describe(reply.error())),
        "Have the same release of Ashlar on all nodes");
  }
  for (const Json& reason : list_in(reply->data, "failed"))
    findings.problem(coded("port-unreachable"),
                     fmt::format("{} does not reach a brick of this node: {}", node.name(),
                                 reason.is_string() ? reason.get<std::string>() : ""),
                     firewall_remedy(services, "this node"));
  for (const std::string& reason : unreachable(services.lane, targets_in(reply->data, "bricks")))
    findings.problem(
        coded("port-unreachable"),
        fmt::format("a brick of {} cannot be reached from here: {}", node.name(), reason),
        firewall_remedy(services, node.name()));
}

}  // namespace

void check_ports(Services& services, const std::vector<Pool::Node>& peers, Findings& findings) {
  for (const std::string& reason : unreachable(services.lane, own_bricks(services)))
    findings.problem(coded("port-unreachable"),
                     fmt::format("a brick of this node does not answer here: {}", reason),
                     "Check that its host name resolves to an address of this node");
  parallel(peers, [&](const Pool::Node& node) {
    check_with(services, node, findings);
    return Void{};
  });
  findings.otherwise_good(
      ports_topic, peers.empty() ? "bricks of this node can be connected to"
                                 : "bricks can be connected to, from here and from the peers");
}

cli_protocol::Reply answer_reach(Services& services, const cli_protocol::Request& request) {
  const std::vector<std::string> failed =
      unreachable(services.lane, targets_in(request.args, "targets"));
  return {.data = {{"failed", failed}, {"bricks", as_json(own_bricks(services))}}};
}

}  // namespace ashlar::glusterd
