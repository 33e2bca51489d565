// Starts, restarts and stops the self-heal daemons.
#include "glusterd/services/self_heal.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "glusterd/services/process.h"
#include "protocol/cli_protocol.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

// The backoff is reset for a daemon that ran this long.
constexpr Nanos steady_time = seconds(60);
constexpr Nanos first_interval = seconds(1);
constexpr Nanos longest_interval = seconds(60);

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

bool is_self_heal_compatible(const Volume& volume) { return volume.type != VolumeType::distribute; }

bool is_self_heal_enabled(const Volume& volume) {
  return is_self_heal_compatible(volume) &&
         is_enabled(volume, volume.type == VolumeType::replicate
                                ? "cluster.self-heal-daemon"
                                : "cluster.disperse-self-heal-daemon");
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

bool SelfHeal::is_wanted(const Volume& volume) const {
  const Gfid& node = cluster_.state().node;
  return volume.status == VolumeStatus::started && is_self_heal_compatible(volume) &&
         std::ranges::any_of(volume.bricks, [&](const Brick& brick) { return brick.node == node; });
}

SelfHeal::Daemon& SelfHeal::daemon_of(const std::string& volume) {
  Daemon& daemon = daemons_[volume];
  if (daemon.process == nullptr) {
    daemon.process = std::make_shared<ServiceProcess>(lane_, names_of_healer(settings_, volume));
    daemon.process->on_down([this] { wake(); });
  }
  return daemon;
}

void SelfHeal::reconcile() {
  const std::lock_guard lock(changing_);
  std::vector<std::string> wanted, others;
  for (const auto& [name, record] : cluster_.state().volumes) {
    if (is_wanted(record.volume))
      wanted.push_back(name);
    else if (is_first_pass_ && is_self_heal_compatible(record.volume))
      daemon_of(name);  // stops a daemon that a crash during `volume stop` left running
  }
  // A daemon gets its log level on the command line, so a change restarts it.
  const std::string* level = find_value(cluster_.state().options, "cluster.daemon-log-level");
  const std::string old_level = std::exchange(log_level_, level == nullptr ? "" : *level);
  const bool restarts_all = !is_first_pass_ && log_level_ != old_level;
  is_first_pass_ = false;
  for (const auto& [name, daemon] : daemons_)
    if (restarts_all || std::ranges::find(wanted, name) == wanted.end() ||
        daemon.volume_id != cluster_.state().find(name)->volume.id)
      others.push_back(name);
  parallel(others, [this](const std::string& name) {
    const std::shared_ptr<ServiceProcess> process = daemons_.at(name).process;
    process->stop();
    return Void{};
  });
  for (const std::string& name : others) daemons_.erase(name);
  parallel(wanted, [this](const std::string& name) {
    const VolumeRecord* record = cluster_.state().find(name);
    if (is_closing_ || record == nullptr) return Void{};
    if (!daemons_.contains(name)) daemon_of(name).volume_id = record->volume.id;
    start(name, daemon_of(name));
    return Void{};
  });
}

void SelfHeal::start(const std::string& volume, Daemon& daemon) {
  if (daemon.process->is_online()) return;
  const Nanos now = lane_.now();
  if (now < daemon.started + daemon.interval) return;
  const bool was_steady = daemon.interval == Nanos{} || now > daemon.started + steady_time;
  daemon.interval = was_steady ? first_interval : std::min(2 * daemon.interval, longest_interval);
  daemon.started = now;
  if (daemon.process->adopt()) return;
  log_.info("starting {}", daemon.process->service().label);
  std::vector<std::string> words =
      self_heal_command_line(settings_, daemon.process->service(), volume, cluster_.state().node);
  if (!log_level_.empty()) words.push_back("--log-level=" + log_level_);
  if (const Result<Void> started = daemon.process->run(words); !started)
    log_.error("{}; retrying with a backoff of up to 60 s", started.error().detail);
}

Nanos SelfHeal::next_try() const {
  Nanos next = never;
  for (const auto& [name, daemon] : daemons_)
    if (!daemon.process->is_online()) next = std::min(next, daemon.started + daemon.interval);
  return next;
}

void SelfHeal::supervise() {
  while (!is_closing_) {
    is_woken_ = false;
    reconcile();
    woken_.wait_until([this] { return is_woken_ || is_closing_; }, next_try());
  }
}

void SelfHeal::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

void SelfHeal::start_now(const std::string& volume) {
  if (const auto found = daemons_.find(volume); found != daemons_.end())
    found->second.interval = Nanos{};
  wake();
}

void SelfHeal::restart(const std::string& volume) {
  daemon_of(volume).volume_id = Gfid::null();
  wake();
}

void SelfHeal::close() {
  is_closing_ = true;
  woken_.notify_all();
  const std::lock_guard lock(changing_);
  for (auto& [name, daemon] : daemons_) daemon.process->disconnect();
}

SelfHeal::Facts SelfHeal::facts_of(const std::string& volume) const {
  const auto found = daemons_.find(volume);
  if (found == daemons_.end() || !found->second.process->is_online()) return {};
  const std::shared_ptr<ServiceProcess> process = found->second.process;
  const std::optional<pid_t> pid = offload_brief([&] { return process->find_pid(); });
  return pid ? Facts{.is_online = true, .pid = *pid} : Facts{};
}

Result<nlohmann::json> SelfHeal::ask(const std::string& volume, msg::BrickOpProc procedure,
                                     const nlohmann::json& question, Nanos wait) {
  const VolumeRecord* record = cluster_.state().find(volume);
  const bool is_due = record != nullptr && is_wanted(record->volume);
  // `volume start` does not wait for the daemon, so it may not be running yet.
  if (is_due && !facts_of(volume).is_online) reconcile();
  const auto found = daemons_.find(volume);
  if (found != daemons_.end()) {
    const std::shared_ptr<ServiceProcess> process = found->second.process;
    return process->ask(procedure, question, wait);
  }
  return fail(Errno::notconn, "glusterd",
              fmt::format("volume {} has no self-heal daemon on this node", volume));
}

}  // namespace ashlar::glusterd
