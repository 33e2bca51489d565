// Collects the rules and the clients of this node's servers, and merges the replies of all nodes.
#include "glusterd/credentials/survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/text/name_text.h"
#include "glusterd/commands/client_kinds.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/state/json_text.h"
#include "protocol/cli_protocol.h"
#include "rpc/tls/secure_access.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using Names = std::vector<std::string>;

struct SurveyedServer {
  std::string volume, label;
  std::function<Result<Json>(const Json&)> ask;
};

/// Returns this node's running bricks and receivers of geo-replication.
std::vector<SurveyedServer> surveyed_servers(Services& services, const std::string& volume) {
  std::vector<SurveyedServer> servers;
  for (const auto& [name, record] : services.cluster.state().volumes) {
    if (!volume.empty() && name != volume) continue;
    for (const Brick& brick : services.bricks.local_bricks(record.volume))
      if (services.bricks.is_online(name, brick))
        servers.push_back(
            {name, "brick " + brick_name(brick),
             [&services, of = record.volume, brick](const Json& question) {
               return services.bricks.ask(of, {brick}, msg::brick_status, question).front();
             }});
    const auto receiver = services.feature<GeorepSupervisor>().find(name + ".receiver");
    if (receiver && receiver->is_online())
      servers.push_back({name, "the receiver of volume " + name, [receiver](const Json& question) {
                           return receiver->ask(msg::brick_status, question,
                                                std::chrono::seconds(3));
                         }});
  }
  return servers;
}

}  // namespace

Outcome<Json> survey_own_node(Services& services, const Fields& fields) {
  if (const std::string key = text_in(fields.all(), "node_key"); !key.empty())
    return Json{
        {"used_with_key", services.handshake.clients_of(
                              {.key = key,
                               .is_this_node = key == services.pool.identity()->own_key(),
                               .addresses = fields.texts("addresses").value_or(Names()),
                               .kept_volumes = fields.texts("kept_volumes").value_or(Names())})}};
  const std::uint64_t revision = services.cluster.state().settings.access.revision;
  const bool has_authority = services.access.credential() != nullptr;
  // Without that file, a client with an administrator's certificate asks glusterd in plain.
  const bool accepts_certificates =
      offload_brief([&] { return has_secure_access(services.settings.working_directory); });
  AccessSurvey found;
  const auto servers = surveyed_servers(services, text_in(fields.all(), "volume"));
  parallel(servers, [&](const SurveyedServer& server) {
    const Json answer = server.ask({{"what", "admission"}}).value_or(Json());
    const admission::Rules rules =
        has_authority ? services.access.rules_of(server.volume) : admission::Rules{};
    // A receiver, and a brick of the previous release, report no version.
    const std::uint64_t version = number_in(answer, "volume_version");
    if (text_in(answer, "rules") != rules.encode() ||
        (version != 0 && version < number_in(fields.all(), "volume_version")))
      found.late.insert(server.label);
    for (const Json& client : list_in(answer, "clients")) {
      const std::string proof = text_in(client, "proof");
      if (text_in(client, "process") == "rebalance" && flag_in(client, "has_password"))
        found.rebalanced.insert(server.volume);
      if (proof == "credential" || proof == "own-host" ||
          (proof == "certificate" && accepts_certificates))
        continue;
      (flag_in(client, "has_password") ? found.own_processes : found.strangers)
          .insert(fmt::format("volume {}: {}", server.volume,
                              name_text::for_terminal(describe_client(client))));
    }
    return Void{};
  });
  found.strangers.merge(services.handshake.plain_snapshot_clients());
  // A node without bricks of the volume serves its volfile too.
  if (const VolumeRecord* record = services.cluster.state().find(text_in(fields.all(), "volume"));
      record != nullptr && record->volume.version < number_in(fields.all(), "volume_version"))
    found.late.insert("node " + services.cluster.state().node.text());
  return Json{{"revision", services.access.failure().empty() ? revision : 0},
              {"late", found.late},
              {"strangers", found.strangers},
              {"own_processes", found.own_processes},
              {"rebalanced", found.rebalanced}};
}

AccessSurvey survey_access(Services& services, const std::string& volume) {
  const std::uint64_t revision = services.cluster.state().settings.access.revision;
  const VolumeRecord* record = services.cluster.state().find(volume);
  const std::uint64_t version = record == nullptr ? 0 : record->volume.version;
  AccessSurvey all;
  parallel(all_nodes(services), [&](const Pool::Node& node) {
    const Json part = service_on(services, node, cli_protocol::op::node_admission,
                                 {{"volume", volume}, {"volume_version", version}}, Json::object());
    if (part.contains("failure"))
      all.unreachable.insert("node " + node.name());
    else if (number_in(part, "revision") < revision)
      all.late.insert("node " + node.name());
    const auto take = [&](const char* name, std::set<std::string>& into) {
      for (const Json& one : list_in(part, name))
        if (one.is_string()) into.insert(one.get<std::string>());
    };
    take("late", all.late);
    take("strangers", all.strangers);
    take("own_processes", all.own_processes);
    take("rebalanced", all.rebalanced);
    return Void{};
  });
  return all;
}

std::set<std::string> volumes_used_as_node(Services& services, const Pool::Node& holder) {
  Names addresses, kept;
  for (const std::string& name : holder.contact.hostnames)
    addresses.append_range(offload([&] { return addresses_of(name); }));
  if (!services.cluster.state().settings.access.is_secured()) {
    kept.emplace_back(shared_storage_volume);  // its mounts have the password
    for (const auto& [name, record] : auto(services.cluster.state().volumes))
      if (std::ranges::any_of(addresses, [&](const std::string& address) {
            return services.hosts.is_listed(effective_value(record.volume, "auth.allow"), address);
          }))
        kept.push_back(name);
  }
  const Json question = {
      {"node_key", holder.contact.key}, {"addresses", addresses}, {"kept_volumes", kept}};
  std::set<std::string> volumes;
  parallel(all_nodes(services), [&](const Pool::Node& node) {
    // The clients of a node that does not answer have turned to another one.
    const Json part =
        service_on(services, node, cli_protocol::op::node_admission, question, Json::object());
    for (const Json& one : list_in(part, "used_with_key"))
      if (one.is_string()) volumes.insert(one.get<std::string>());
    return Void{};
  });
  return volumes;
}

AccessSurvey await_access(Services& services, std::set<std::string> AccessSurvey::* pending,
                          const std::string& volume) {
  const Nanos end = services.lane.now() + std::chrono::seconds(30);
  for (;;) {
    AccessSurvey survey = survey_access(services, volume);
    if ((survey.*pending).empty() || services.lane.now() >= end ||
        this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled)
      return survey;
  }
}

std::set<std::string> unconfirmed_in(AccessSurvey survey) {
  survey.unreachable.merge(survey.late);
  return survey.unreachable;
}

Json confirmed_reply(Services& services, const std::string& volume) {
  const auto missing = unconfirmed_in(await_access(services, &AccessSurvey::late, volume));
  if (missing.empty()) return Json::object();
  return {{"warning", fmt::format("the change is not yet in force on {}. A brick enforces it once "
                                  "it responds and its glusterd is connected to the pool",
                                  fmt::join(missing, ", "))}};
}

}  // namespace ashlar::glusterd
