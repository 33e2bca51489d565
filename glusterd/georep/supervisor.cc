// The volfiles and command lines of the processes of geo-replication, and their status.
#include "glusterd/georep/supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/options.h"
#include "glusterd/georep/config.h"
#include "glusterd/georep/receiver_calls.h"
#include "glusterd/services/process.h"
#include "glusterd/state/json_text.h"
#include "protocol/keys.h"
#include "volfiles/georep_graph.h"
#include "volfiles/georep_links.h"
#include "volfiles/option_support.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view log_level_comment = "# log-level ",
                           port_option = "*-server.listen-port=";

/// Drops the volume's version from each generation. Any change of the volume raises the version,
/// but only another digest outdates a running process.
std::string without_versions(std::string volfile) {
  const std::string option = fmt::format("option {} ", generation::key.text);
  for (auto at = volfile.find(option); at != std::string::npos; at = volfile.find(option, at)) {
    at += option.size();
    volfile.erase(at, volfile.find('-', at) - at);
  }
  return volfile;
}

}  // namespace

bool GeorepSupervisor::runs_workers_of(const Volume& volume) const {
  for (const Brick& brick : volume.bricks) {
    if (brick.node == cluster_.state().node) return pool_.has_majority();
    if (const auto node = pool_.find(brick.node); node && node->is_connected) return false;
  }
  return false;
}

ProcessSpecs GeorepSupervisor::wanted() {
  std::map<std::string, GeorepTarget> targets;
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const GeorepSession& session : record.georep.sessions)
      targets[session.url()] = session.secondary;
  std::map<std::string, std::string> credentials;
  for (const auto& [url, target] : targets) credentials[url] = find_secondary_credential(target);
  access_.credential();  // the processes need its file
  const auto text_of = [this](Volfile volfile, const std::string& volume) {
    access_.equip(volfile, volume, PoolAccess::own_process());
    return print_volfile(volfile);
  };
  ProcessSpecs all;
  const auto add = [&](const std::string& key, const std::string& volfile,
                       const std::string& volume, const std::string& secondary) {
    all[key] = spec_of(key, volfile);
    roles_[key].volume = volume;
    roles_[key].secondary = secondary;
  };
  for (const auto& [name, record] : cluster_.state().volumes) {
    const Georep& georep = record.georep;
    if (record.volume.status != VolumeStatus::started || georep == Georep()) continue;
    const Volume volume = with_effective_options(record.volume);
    if (georep.is_secondary() &&
        std::ranges::count(volume.bricks, cluster_.state().node, &Brick::node) > 0)
      add(name + ".receiver", text_of(georep_receiver_volfile(volume, georep.acceptance), name),
          name, "");
    for (const GeorepSession& session : georep.sessions) {
      if (session.state != "Started" || !runs_workers_of(volume)) continue;
      const auto generation = georep.generations.find(session.secondary.volume);
      const auto level = session.config.find("log_level");
      std::string text = fmt::format("{}{}\n", log_level_comment,
                                     level == session.config.end() ? "INFO" : level->second);
      Volfile volfile = georep_worker_volfile(
          volume, session.secondary,
          generation == georep.generations.end() ? Gfid() : generation->second,
          session.checkpoint_s);
      if (!georep.last_loss.is_null())
        volfile.volumes.back().set("last-loss", georep.last_loss.text());
      set_secondary_credential(volfile, session.secondary, credentials[session.url()]);
      add_georep_links(volfile, secondary_hosts(session));
      text += text_of(std::move(volfile), name);
      add(fmt::format("{}.{}.{}.worker", name, session.secondary.host, session.secondary.volume),
          text, name, session.url());
    }
  }
  return all;
}

std::string GeorepSupervisor::path_of(const std::string& name, const char* ending) const {
  return fmt::format("{}/georep/{}{}", settings_.run_directory, name, ending);
}

ProcessSpec GeorepSupervisor::spec_of(const std::string& name, const std::string& volfile) {
  const std::string pid_file = path_of(name, ".pid");
  return {.names = {.label = "the geo-replication process " + name,
                    .name = "georep",
                    .pid_file = pid_file,
                    .socket = service_socket(settings_.run_directory, pid_file),
                    .log_file = fmt::format("{}/georep-{}.log", settings_.log_directory, name),
                    .identity = {{"-f", path_of(name, ".vol")}}},
          .revision = without_versions(volfile),
          .launch = [this, name, volfile](ServiceProcess& process) {
            return or_refuse(launch(process, name, volfile));
          }};
}

ProcessSpecs GeorepSupervisor::leftovers() {
  ProcessSpecs all;
  const auto files = offload([&] { return list_directory(settings_.run_directory + "/georep"); });
  for (const std::string& file : files.value_or(std::vector<std::string>())) {
    if (!file.ends_with(".vol")) continue;
    const std::string name = file.substr(0, file.size() - 4);
    all[name] =
        spec_of(name, offload([&] { return read_file(path_of(name, ".vol")).value_or(""); }));
    roles_.try_emplace(name);
  }
  return all;
}

Result<Void> GeorepSupervisor::launch(ServiceProcess& process, const std::string& name,
                                      const std::string& volfile) {
  const ServiceNames& service = process.service();
  Role& role = roles_.at(name);
  portmap_.connection_lost(&role);
  role.status = {};
  const auto outcome = offload([&]() -> Result<Void> {
    DiskOps disk;
    TRY_VOID(disk.make_directory(settings_.run_directory + "/georep", 0700));
    return disk.write_unsynced(path_of(name, ".vol"), volfile, 0600);
  });
  TRY_VOID(outcome);
  std::vector<std::string> words = {settings_.client_program,
                                    "-f",
                                    path_of(name, ".vol"),
                                    "-p",
                                    service.pid_file,
                                    "-l",
                                    service.log_file,
                                    "-S",
                                    service.socket,
                                    "--process-name",
                                    "georep"};
  PortLease lease;
  if (role.secondary.empty()) {
    TRY(lease, portmap_.lease(settings_.base_port, settings_.max_port));
    words.insert(words.end(), {"--xlator-option", fmt::format("{}{}", port_option, lease.port)});
  } else {
    words.push_back("--log-level=" +
                    volfile.substr(0, volfile.find('\n')).substr(log_level_comment.size()));
  }
  return process.run(words);
}

void GeorepSupervisor::poll(ServiceProcess& process, Role& role) {
  if (!process.is_online()) {
    portmap_.connection_lost(&role);
    role.status = {};
  } else if (!role.secondary.empty()) {
    // The request also renews the worker's lease.
    role.status = process.ask(msg::xlator_op, {{"action", "georep"}}, std::chrono::seconds(3))
                      .value_or(nlohmann::json{{"state", "Faulty"},
                                               {"fault", "the worker does not respond"}});
  } else if (const std::string key = georep_receiver_name(role.volume); !portmap_.port_of(key)) {
    const pid_t pid = offload_brief([&] { return process.find_pid().value_or(0); });
    const std::string option =
        argument_after(offload_brief([&] { return process_arguments(pid); }), "--xlator-option");
    if (const auto port = option_text::parse_int(option.substr(option.find('=') + 1)))
      portmap_.sign_in(&role, key, static_cast<std::uint16_t>(*port), pid);
  }
}

Nanos GeorepSupervisor::after_pass() {
  parallel(roles_, [this](auto& one) {
    auto& [name, role] = one;
    if (const auto process = find(name)) {
      poll(*process, role);
      return Void{};
    }
    portmap_.connection_lost(&role);
    const std::string volfile = path_of(name, ".vol");
    if (const auto removed = offload([&] { return DiskOps().remove_file(volfile); }); !removed)
      log_.warning("{}", describe(removed.error()));
    return Void{};
  });
  std::erase_if(roles_, [this](const auto& one) { return !entries_.contains(one.first); });
  // Nothing announces that the pool has elected a leader, so a node with sessions polls.
  const bool is_idle = std::ranges::all_of(cluster_.state().volumes, [](const auto& entry) {
    return entry.second.georep.sessions.empty() && !entry.second.georep.is_secondary();
  });
  return is_idle ? never : lane_.now() + std::chrono::seconds(1);
}

void GeorepSupervisor::supervise() {
  while (!is_closing_) {
    const Nanos next_pass = reconcile();
    for (const nlohmann::json& worker : workers())
      if (const std::string hosts = text_in(worker, "secondary_hosts"); !hosts.empty())
        store_secondary_hosts(cluster_, text_in(worker, "volume"), text_in(worker, "secondary"),
                              hosts);
    await_wake(next_pass);
  }
}

std::vector<nlohmann::json> GeorepSupervisor::workers() const {
  std::vector<nlohmann::json> all;
  for (const auto& [name, role] : roles_) {
    if (role.secondary.empty()) continue;
    const std::string failure = restart_facts(name).failure;
    nlohmann::json status = role.status;
    if (!status.is_object())
      status = {{"state", failure.empty() ? "Initializing..." : "Faulty"}, {"fault", failure}};
    status["volume"] = role.volume;
    status["secondary"] = role.secondary;
    status["node_uuid"] = cluster_.state().node.text();
    all.push_back(std::move(status));
  }
  return all;
}

std::string GeorepSupervisor::receiver_problem(const std::string& volume) const {
  const std::shared_ptr<ServiceProcess> receiver = find(volume + ".receiver");
  if (receiver == nullptr || receiver->is_online()) return "";
  const std::string failure = restart_facts(volume + ".receiver").failure;
  return failure.empty() ? "it has just ended" : failure;
}

}  // namespace ashlar::glusterd
