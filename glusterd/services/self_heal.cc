// The names and the command line of the self-heal daemons, and requests to them.
#include "glusterd/services/self_heal.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/cli_protocol.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

VolumeDaemons::Kind self_heal_daemon(const Settings& settings, const Cluster& cluster) {
  const auto names = [&](const std::string& volume) { return names_of_healer(settings, volume); };
  const auto command_line = [&](const Volume& volume, const ServiceNames& service) {
    return self_heal_command_line(settings, service, volume.name, cluster.state().node);
  };
  const auto is_wanted = [&](const Volume& volume) {
    return is_self_heal_compatible(volume) &&
           std::ranges::count(volume.bricks, cluster.state().node, &Brick::node) > 0;
  };
  return {.names = names,
          .command_line = command_line,
          .is_wanted = is_wanted,
          .follows_log_level = true};
}

}  // namespace

ServiceNames names_of_healer(const Settings& settings, const std::string& volume) {
  const std::string pid_file =
      fmt::format("{0}/shd/{1}/{1}-shd.pid", settings.run_directory, volume);
  return {.label = fmt::format("the self-heal daemon of volume {}", volume),
          .name = "glustershd",
          .pid_file = pid_file,
          .socket = service_socket(settings.run_directory, pid_file),
          .log_file = settings.log_directory + "/glustershd.log",
          .identity = {{"--volfile-id", "shd/" + volume}, {"--process-name", "glustershd"}},
          .daemon_of = volume};
}

bool is_self_heal_compatible(const Volume& volume) { return has_redundant_sets(volume); }

std::vector<std::string> self_heal_switches(const Volume& volume) {
  std::vector<std::string> keys;
  if (has_type(volume, VolumeType::replicate)) keys.emplace_back("cluster.self-heal-daemon");
  if (has_type(volume, VolumeType::disperse))
    keys.emplace_back("cluster.disperse-self-heal-daemon");
  return keys;
}

bool is_self_heal_enabled(const Volume& volume) {
  return is_self_heal_compatible(volume) &&
         std::ranges::all_of(self_heal_switches(volume),
                             [&](const std::string& key) { return is_enabled(volume, key); });
}

std::optional<HealedPlace> healed_place_of(const Volume& volume, const std::string& brick) {
  HealedPlace place;
  for (const std::span<const Brick> set : brick_sets(volume)) {
    if (set.size() == 1) continue;
    for (place.child = 0; place.child < set.size(); ++place.child)
      if (brick_name(set[place.child]) == brick) return place;
    ++place.set;
  }
  return std::nullopt;
}

std::vector<std::string> self_heal_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const std::string& volume, const Gfid& node) {
  std::vector<std::string> words = {
      settings.client_program,
      "-s",
      settings.bind_address.empty() ? "localhost" : settings.bind_address,
      "--volfile-id",
      "shd/" + volume,
      "-p",
      service.pid_file,
      "-l",
      service.log_file,
      "-S",
      service.socket,
      "--xlator-option",
      "*replicate*.node-uuid=" + node.text(),
      "--process-name",
      "glustershd",
      "--client-pid=-6"};
  if (settings.listen_port != cli_protocol::management_port)
    words.push_back(fmt::format("--volfile-server-port={}", settings.listen_port));
  return words;
}

SelfHeal::SelfHeal(Lane& lane, const Settings& settings, Cluster& cluster)
    : VolumeDaemons(lane, cluster, self_heal_daemon(settings, cluster)) {}

SelfHeal::Facts SelfHeal::facts_of(const std::string& volume) const {
  const std::shared_ptr<ServiceProcess> process = find(volume);
  if (process == nullptr || !process->is_online()) return {};
  const std::optional<pid_t> pid = offload_brief([&] { return process->find_pid(); });
  return pid ? Facts{.is_online = true, .pid = *pid} : Facts{};
}

Result<nlohmann::json> SelfHeal::ask(const std::string& volume, msg::BrickOpProc procedure,
                                     const nlohmann::json& question, Nanos wait) {
  const VolumeRecord* record = cluster_.state().find(volume);
  const bool is_due = record != nullptr && is_wanted(record->volume);
  // `volume start` does not wait for the daemon, so it may not be running yet.
  if (is_due && !facts_of(volume).is_online) reconcile();
  if (const auto process = find(volume)) return process->ask(procedure, question, wait);
  return fail(Errno::notconn, "glusterd",
              fmt::format("volume {} has no self-heal daemon on this node", volume));
}

}  // namespace ashlar::glusterd
