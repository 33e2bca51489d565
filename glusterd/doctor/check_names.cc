// Doctor checks of name resolution: forward and reverse lookups of every node's host name.
#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <map>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {
namespace {

constexpr const char* names_topic = "names";
constexpr const char* names_remedy = "Correct /etc/hosts or the name service, on every node alike";

bool is_numeric(const std::string& host) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* list = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return false;
  ::freeaddrinfo(list);
  return true;
}

/// Blocks.
void check_way_back(const std::string& host, const std::string& address, Findings& findings) {
  const std::string name = name_behind(address);
  if (name.empty())
    return findings.warning(
        coded("name-resolution"),
        fmt::format("{} has the address {}, which has no reverse DNS entry", host, address),
        names_remedy);
  const std::vector<std::string> again = addresses_of(name);
  if (std::ranges::find(again, address) != again.end()) return;
  findings.warning(
      coded("name-resolution"),
      fmt::format("{} has the address {}, whose reverse lookup gives {}, which has another address",
                  host, address, name),
      names_remedy);
}

/// Whether the peers reach this node at the host's address, so that a router must be translating
/// it if it is on no interface. Suspends.
bool is_reached_by_peers_at(Services& services, const std::string& host) {
  if (std::ranges::none_of(services.pool.others(), &Pool::Node::is_connected) ||
      services.pool.find_host(host))
    return false;
  const Contact contact = services.pool.own_contact();
  return offload([&] { return shares_an_address(host, contact.hostnames); });
}

/// Blocks.
void check_host(const ThisNode& node, const std::string& host, bool should_be_local,
                bool may_be_translated, Findings& findings) {
  const std::vector<std::string> addresses = addresses_of(host);
  if (addresses.empty())
    return findings.problem(coded("name-resolution"),
                            fmt::format("{} has no address on this node", host), names_remedy);
  const bool is_local = node.is_local(host);
  if (is_local && !should_be_local)
    return findings.problem(
        coded("name-resolution"),
        fmt::format("{} is another node, but leads to this one ({})", host, addresses.front()),
        names_remedy);
  if (!is_local && should_be_local && may_be_translated)
    return findings.add(
        {names_topic, Finding::State::note,
         fmt::format("{} leads to {}, which is on no interface of this node; the node takes it for "
                     "its translated address",
                     host, addresses.front()),
         fmt::format("If no router translates that address: {}", names_remedy)});
  if (!is_local && should_be_local)
    return findings.problem(coded("name-resolution"),
                            fmt::format("{} stands for this node, but leads to another host ({})",
                                        host, addresses.front()),
                            names_remedy);
  if (!is_numeric(host)) check_way_back(host, addresses.front(), findings);
}

}  // namespace

void check_names(Services& services, Findings& findings) {
  std::map<std::string, bool> hosts;  // whether it should be this node
  const ClusterState& state = services.cluster.state();
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks) hosts[brick.host] = brick.node == state.node;
  const Contact own = services.pool.own_contact();
  for (const std::string& host : own.hostnames) hosts[host] = true;
  for (const Peer& peer : state.peers)
    for (const std::string& host : peer.hostnames) hosts[host] = false;
  for (const auto& [host, should_be_local] : hosts) {
    const bool may_be_translated = should_be_local && is_reached_by_peers_at(services, host);
    offload([&] { check_host(services.node, host, should_be_local, may_be_translated, findings); });
  }
  if (hosts.empty()) return;
  findings.otherwise_good(
      names_topic,
      fmt::format("{} node names resolve correctly, forward and in reverse", hosts.size()));
}

}  // namespace ashlar::glusterd
