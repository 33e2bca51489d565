// Starts, adopts, restarts and stops the processes of geo-replication.
#include "glusterd/georep/supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/options.h"
#include "glusterd/georep/config.h"
#include "glusterd/services/process.h"
#include "glusterd/state/json_text.h"
#include "volfiles/georep_graph.h"
#include "volfiles/georep_links.h"
#include "volfiles/option_support.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view log_level_comment = "# log-level ",
                           port_option = "*-server.listen-port=";

}  // namespace

bool GeorepSupervisor::runs_workers_of(const Volume& volume) const {
  for (const Brick& brick : volume.bricks) {
    if (brick.node == cluster_.state().node) return pool_.has_majority();
    if (const auto node = pool_.find(brick.node); node && node->is_connected) return false;
  }
  return false;
}

std::map<std::string, GeorepSupervisor::Wanted> GeorepSupervisor::wanted() const {
  std::map<std::string, Wanted> all;
  for (const auto& [name, record] : cluster_.state().volumes) {
    const Georep& georep = record.georep;
    if (record.volume.status != VolumeStatus::started || georep == Georep()) continue;
    const Volume volume = with_effective_options(record.volume);
    if (georep.is_secondary() &&
        std::ranges::count(volume.bricks, cluster_.state().node, &Brick::node) > 0)
      all[name + ".receiver"] = {print_volfile(georep_receiver_volfile(volume, georep.acceptance)),
                                 name};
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
      add_georep_links(volfile, secondary_hosts(session));
      text += print_volfile(volfile);
      all[fmt::format("{}.{}.{}.worker", name, session.secondary.host, session.secondary.volume)] =
          {std::move(text), name, session.url()};
    }
  }
  return all;
}

std::string GeorepSupervisor::path_of(const std::string& name, const char* ending) const {
  return fmt::format("{}/georep/{}{}", settings_.run_directory, name, ending);
}

GeorepSupervisor::Running& GeorepSupervisor::running(const std::string& name) {
  Running& one = running_[name];
  if (one.process) return one;
  const std::string pid_file = path_of(name, ".pid");
  one.process = std::make_unique<ServiceProcess>(
      lane_,
      ServiceNames{.label = "the geo-replication process " + name,
                   .name = "georep",
                   .pid_file = pid_file,
                   .socket = service_socket(settings_.run_directory, pid_file),
                   .log_file = fmt::format("{}/georep-{}.log", settings_.log_directory, name),
                   .identity = {{"-f", path_of(name, ".vol")}}});
  one.wanted.volfile = offload([&] { return read_file(path_of(name, ".vol")).value_or(""); });
  return one;
}

void GeorepSupervisor::stop(const std::string& name) {
  Running& one = running(name);
  portmap_.connection_lost(&one);
  one.process->stop();
  one.status = {};
  one.next_start = {};
  if (const auto removed = offload([&] { return DiskOps().remove_file(path_of(name, ".vol")); });
      !removed)
    log_.warning("{}", describe(removed.error()));
}

Result<Void> GeorepSupervisor::start(const std::string& name, Running& one) {
  const ServiceNames& service = one.process->service();
  const std::string& text = one.wanted.volfile;
  const auto outcome = offload([&]() -> Result<Void> {
    DiskOps disk;
    TRY_VOID(disk.make_directory(settings_.run_directory + "/georep", 0700));
    return disk.write_unsynced(path_of(name, ".vol"), text, 0600);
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
  if (one.wanted.secondary.empty()) {
    const std::optional<std::uint16_t> port =
        offload_brief([&, taken = portmap_.ports(), first = lane_.random()] {
          return free_port(settings_.base_port, settings_.max_port, first % 65536, taken);
        });
    if (!port)
      return fail(Errno::addrinuse, "glusterd", "no port between base-port and max-port is free");
    words.insert(words.end(), {"--xlator-option", fmt::format("{}{}", port_option, *port)});
  } else {
    words.push_back("--log-level=" +
                    text.substr(0, text.find('\n')).substr(log_level_comment.size()));
  }
  log_.info("starting {}", service.label);
  return one.process->run(words);
}

void GeorepSupervisor::keep_running(const std::string& name, const Wanted& wanted) {
  Running& one = running(name);
  if (one.wanted.volfile != wanted.volfile) stop(name);
  one.wanted = wanted;
  if (!one.process->is_online()) {
    portmap_.connection_lost(&one);
    one.status = {};
    if (lane_.now() < one.next_start) return;
    const Result<Void> started = one.process->adopt() ? Void{} : start(name, one);
    one.next_start = lane_.now() + std::chrono::seconds(started ? 1 : 10);
    one.problem = started ? "" : describe(started.error());
    if (!started) return log_.error("{}", one.problem);
  }
  if (!wanted.secondary.empty()) {
    // The request also renews the worker's lease.
    one.status = one.process->ask(msg::xlator_op, {{"action", "georep"}}, std::chrono::seconds(3))
                     .value_or(nlohmann::json{{"state", "Faulty"},
                                              {"fault", "the worker does not respond"}});
  } else if (const std::string key = georep_receiver_name(wanted.volume); !portmap_.port_of(key)) {
    const pid_t pid = offload_brief([&] { return one.process->find_pid().value_or(0); });
    const std::string option =
        argument_after(offload_brief([&] { return process_arguments(pid); }), "--xlator-option");
    if (const auto port = option_text::parse_int(option.substr(option.find('=') + 1)))
      portmap_.sign_in(&one, key, static_cast<std::uint16_t>(*port), pid);
  }
}

void GeorepSupervisor::reconcile() {
  const std::lock_guard lock(changing_);
  if (is_closing_) return;
  if (std::exchange(is_first_pass_, false)) {
    const auto files = offload([&] { return list_directory(settings_.run_directory + "/georep"); });
    for (const std::string& file : files.value_or(std::vector<std::string>()))
      if (file.ends_with(".vol")) running(file.substr(0, file.size() - 4));
  }
  const std::map<std::string, Wanted> all = wanted();
  for (auto one = running_.begin(); one != running_.end();) {
    const bool is_wanted = all.contains(one->first);
    if (!is_wanted) stop(one->first);
    one = is_wanted ? std::next(one) : running_.erase(one);
  }
  parallel(all, [this](const auto& entry) {
    keep_running(entry.first, entry.second);
    return Void{};
  });
}

void GeorepSupervisor::supervise() {
  while (!is_closing_) {
    is_woken_ = false;
    reconcile();
    for (const nlohmann::json& worker : workers())
      if (const std::string hosts = text_in(worker, "secondary_hosts"); !hosts.empty())
        store_secondary_hosts(cluster_, text_in(worker, "volume"), text_in(worker, "secondary"),
                              hosts);
    // Nothing announces that the pool has elected a leader, so a node with sessions polls.
    const bool is_idle = std::ranges::all_of(cluster_.state().volumes, [](const auto& entry) {
      return entry.second.georep.sessions.empty() && !entry.second.georep.is_secondary();
    });
    woken_.wait_until([this] { return is_woken_ || is_closing_; },
                      is_idle ? never : lane_.now() + std::chrono::seconds(1));
  }
}

void GeorepSupervisor::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

void GeorepSupervisor::close() {
  is_closing_ = true;
  woken_.notify_all();
  const std::lock_guard lock(changing_);
  for (auto& [name, one] : running_) one.process->disconnect();
}

std::vector<nlohmann::json> GeorepSupervisor::workers() const {
  std::vector<nlohmann::json> all;
  for (const auto& [name, one] : running_) {
    if (one.wanted.secondary.empty()) continue;
    nlohmann::json status = one.status;
    if (!status.is_object())
      status = {{"state", one.problem.empty() ? "Initializing..." : "Faulty"},
                {"fault", one.problem}};
    status["volume"] = one.wanted.volume;
    status["secondary"] = one.wanted.secondary;
    status["node_uuid"] = cluster_.state().node.text();
    all.push_back(std::move(status));
  }
  return all;
}

std::string GeorepSupervisor::receiver_problem(const std::string& volume) const {
  const auto one = running_.find(volume + ".receiver");
  if (one == running_.end() || one->second.process->is_online()) return "";
  return one->second.problem.empty() ? "it has just ended" : one->second.problem;
}

}  // namespace ashlar::glusterd
