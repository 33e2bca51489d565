// Starts, restarts and stops the daemons of one kind.
#include "glusterd/services/volume_daemons.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <set>
#include <utility>

namespace ashlar::glusterd {

void VolumeDaemons::start(const Volume& volume) {
  constexpr Nanos backoff_min = std::chrono::seconds(1), backoff_max = std::chrono::seconds(60);
  Daemon& daemon = daemons_[volume.name];
  if (daemon.process == nullptr) {
    daemon.process = std::make_shared<ServiceProcess>(lane_, kind_.names(volume.name));
    daemon.process->on_down([this] { wake(); });
  }
  const Nanos now = lane_.now();
  if (daemon.process->is_online() || now < daemon.started + daemon.backoff) return;
  const bool was_steady = now > daemon.started + 2 * backoff_max;
  daemon.backoff =
      was_steady ? backoff_min : std::clamp(2 * daemon.backoff, backoff_min, backoff_max);
  daemon.started = now;
  if (daemon.process->adopt()) return;
  const ServiceNames& names = daemon.process->service();
  std::vector<std::string> words = {
      settings_.client_program,
      "-s",
      settings_.bind_address.empty() ? "localhost" : settings_.bind_address,
      fmt::format("--volfile-server-port={}", settings_.listen_port),
      "-p",
      names.pid_file,
      "-l",
      names.log_file,
      "-S",
      names.socket};
  for (const auto& [option, value] : names.identity) words.insert(words.end(), {option, value});
  for (std::string& word : kind_.arguments(volume)) words.push_back(std::move(word));
  if (const std::string* level = find_value(cluster_.state().options, "cluster.daemon-log-level"))
    words.push_back("--log-level=" + *level);
  log_.info("starting {}", names.label);
  if (const Result<Void> started = daemon.process->run(words); !started)
    log_.error("{}; retrying with a backoff of up to 60 s", started.error().detail);
}

void VolumeDaemons::reconcile() {
  const std::lock_guard lock(changing_);
  std::vector<Volume> all;
  for (const auto& [name, record] : cluster_.state().volumes) all.push_back(record.volume);
  const bool is_first_pass = std::exchange(is_first_pass_, false);
  std::set<std::string> wanted;
  for (const Volume& volume : all) {
    if (is_closing_) return;
    if (volume.status == VolumeStatus::started && kind_.is_wanted(volume)) {
      wanted.insert(volume.name);
      start(volume);
    } else if (is_first_pass) {
      ServiceProcess(lane_, kind_.names(volume.name)).stop();  // it may have outlived a glusterd
    }
  }
  for (const std::string& name : volumes())
    if (!wanted.contains(name)) daemons_.extract(name).mapped().process->stop();
}

void VolumeDaemons::supervise() {
  while (!is_closing_) {
    is_woken_ = false;
    reconcile();
    woken_.wait_until([this] { return is_woken_ || is_closing_; },
                      daemons_.empty() ? never : lane_.now() + std::chrono::seconds(2));
  }
}

void VolumeDaemons::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

void VolumeDaemons::close() {
  is_closing_ = true;
  woken_.notify_all();
  const std::lock_guard lock(changing_);
  for (auto& [name, daemon] : daemons_) daemon.process->disconnect();
}

std::vector<std::string> VolumeDaemons::volumes() const {
  std::vector<std::string> names;
  names.reserve(daemons_.size());
  for (const auto& [name, daemon] : daemons_) names.push_back(name);
  return names;
}

std::shared_ptr<ServiceProcess> VolumeDaemons::find(const std::string& volume) const {
  const auto found = daemons_.find(volume);
  return found == daemons_.end() ? nullptr : found->second.process;
}

}  // namespace ashlar::glusterd
