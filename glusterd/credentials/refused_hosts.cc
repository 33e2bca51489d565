#include "glusterd/credentials/refused_hosts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/in.h>

#include <algorithm>
#include <set>
#include <string>

#include "core/text/text_parts.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/pool_version.h"
#include "protocol/access/refusals.h"
#include "protocol/cli_protocol.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

struct RefusedHosts {
  std::set<std::string> unlisted;
  std::set<std::string> unprivileged;  ///< They have connected from a port of 1024 or above.
};

bool lacks_decision(const Volume& volume) {
  return !volume.options.contains("auth.allow") ||
         !volume.options.contains("server.allow-insecure");
}

void add_refusals_of_bricks(Services& services, const Volume& volume, RefusedHosts& hosts) {
  for (const Brick& brick : services.bricks.local_bricks(volume)) {
    const Result<Json> answer =
        ask_brick(services, {.volume = volume.name, .name = brick_name(brick), .path = brick.path},
                  msg::brick_status, {{"what", "refused-hosts"}}, collect_timeout);
    for (const Json& one : list_in(answer.value_or(Json()), "hosts"))
      (flag_in(one, "is_listed") ? hosts.unprivileged : hosts.unlisted)
          .insert(text_in(one, "host"));
  }
}

/// The bricks of nodes that await their upgrade still serve the clients that the others refuse.
/// They do not tell which of these have a credential.
void add_clients_of_older_nodes(Services& services, const Volume& volume, RefusedHosts& hosts) {
  const ClusterState& state = services.cluster.state();
  if (pool_version(state) == pool_version_max ||
      !state.settings.access.grants_of(volume.name).empty())
    return;
  for (const Result<Json>& answer :
       services.bricks.ask(volume, volume.bricks, msg::brick_status, {{"what", "clients"}}))
    for (const Json& client : list_in(answer.value_or(Json()), "clients")) {
      const std::string peer = text_in(client, "hostname");
      const std::size_t colon = peer.rfind(':');
      std::uint16_t port = 0;
      if (colon == std::string::npos || !parse_whole(peer.substr(colon + 1), port)) continue;
      std::string host = peer.substr(0, colon);
      std::erase_if(host, [](char letter) { return letter == '[' || letter == ']'; });
      if (services.hosts.is_node(host)) continue;
      hosts.unlisted.insert(host);
      if (port >= IPPORT_RESERVED) hosts.unprivileged.insert(host);
    }
}

/// Drops the hosts that a later change of the options has admitted, or has rejected on purpose.
void keep_refused(Services& services, const Volume& volume, RefusedHosts& hosts) {
  const auto is_in = [&](const char* key, const std::string& host) {
    return volume.options.contains(key) && services.hosts.is_listed(volume.options.at(key), host);
  };
  std::erase_if(hosts.unlisted, [&](const std::string& host) {
    return is_in("auth.allow", host) || is_in("auth.reject", host);
  });
  if (is_enabled(volume, "server.allow-insecure")) hosts.unprivileged.clear();
}

Finding describe_refusals(const Volume& volume, const RefusedHosts& hosts) {
  const bool is_surprise = lacks_decision(volume);
  std::vector<std::string> causes, commands;
  if (!hosts.unlisted.empty()) {
    const std::string list = fmt::format("{}", fmt::join(hosts.unlisted, " "));
    causes.push_back("these hosts, which auth.allow does not name: " + list);
    commands.push_back(refusals::allow_command(volume.name, list));
  }
  if (!hosts.unprivileged.empty())
    causes.push_back(fmt::format("clients that use an unprivileged port on these hosts: {}",
                                 fmt::join(hosts.unprivileged, " ")));
  // A client that ran before the upgrade has an unprivileged port.
  const bool needs_any_port =
      !hosts.unprivileged.empty() || !volume.options.contains("server.allow-insecure");
  if (needs_any_port) commands.push_back(refusals::any_port_command(volume.name));
  constexpr ProblemKind kind = coded("host-refused");
  return {.topic = std::string(kind.topic),
          .state = is_surprise ? Finding::State::problem : Finding::State::note,
          .text = fmt::format("volume {} refuses {}", volume.name, fmt::join(causes, ", and ")),
          .remedy = fmt::format(
              "If these are your clients, run '{}'.{}{}", fmt::join(commands, "' and '"),
              needs_any_port ? " Every user of an admitted host can then act as root." : "",
              is_surprise
                  ? fmt::format(" Otherwise confirm the refusal with 'gluster volume reset {} {}'",
                                volume.name, unstored_access_options(volume).front().first)
                  : ""),
          .volume = volume.name,
          .code = std::string(kind.code)};
}

}  // namespace

std::vector<Finding> find_refused_hosts(Services& services) {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started) volumes.push_back(record.volume);
  std::vector<Finding> findings;
  for (const Volume& volume : volumes) {
    RefusedHosts hosts{.unlisted = services.hosts.refused_by(volume.name)};
    if (lacks_decision(volume)) {
      add_refusals_of_bricks(services, volume, hosts);
      add_clients_of_older_nodes(services, volume, hosts);
    }
    keep_refused(services, volume, hosts);
    if (!hosts.unlisted.empty() || !hosts.unprivileged.empty())
      findings.push_back(describe_refusals(volume, hosts));
  }
  return findings;
}

Outcome<Json> report_refused_hosts(Services& services, const Fields&) {
  Json problems = Json::array();
  for (const Finding& one : find_refused_hosts(services))
    if (one.state == Finding::State::problem)
      problems.push_back({{"volume", one.volume}, {"text", one.text}, {"remedy", one.remedy}});
  return Json{{"problems", std::move(problems)}};
}

/// A node that does not answer is an obstacle of its own, and one of the previous release refuses
/// nobody by default.
std::vector<Finding> survey_refused_hosts(Services& services) {
  std::vector<Finding> problems;
  for (const Json& part : parallel(all_nodes(services), [&](const Pool::Node& node) {
         return service_on(services, node, cli_protocol::op::node_refused_hosts, Json::object(),
                           Json::object());
       }))
    for (const Json& one : list_in(part, "problems"))
      if (!std::ranges::contains(problems, text_in(one, "text"), &Finding::text))
        problems.push_back({.state = Finding::State::problem,
                            .text = text_in(one, "text"),
                            .remedy = text_in(one, "remedy"),
                            .volume = text_in(one, "volume")});
  return problems;
}

}  // namespace ashlar::glusterd
