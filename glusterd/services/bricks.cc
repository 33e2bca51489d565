// Starts, adopts, stops and queries brick processes.
#include "glusterd/services/bricks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/options.h"
#include "core/reports/report.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/services/disk_encryption.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/process.h"
#include "glusterd/services/recovery/former_brick.h"
#include "glusterd/state/json_text.h"
#include "protocol/cluster/generation.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

void post_start_failure(const Lane& lane, const Volume& volume, const Brick& brick,
                        const CommandError& error) {
  post_event(lane, "BRICK_START_FAILED",
             {{"peer", brick.host},
              {"volume", volume.name},
              {"brick", brick.path},
              {"error", error.text}});
}

/// The TCP port in the command line of a brick, or 0. Blocks briefly.
std::uint16_t tcp_port_of_process(pid_t pid) {
  const std::string ports = argument_after(process_arguments(pid), "--brick-port");
  return static_cast<std::uint16_t>(
      option_text::parse_int(ports.substr(0, ports.find(','))).value_or(0));
}

}  // namespace

std::shared_ptr<BrickProcess> Bricks::find(const std::string& volume, const Brick& brick) {
  return ProcessSupervisor::find(key_of(volume, brick));
}

bool Bricks::is_online(const std::string& volume, const Brick& brick) {
  if (!is_local(brick)) {
    const auto answers = run_on_peers(brick_action::is_online, Volume{.name = volume}, {brick});
    return answers && !answers->empty() && flag_in(answers->front(), "is_online");
  }
  const std::shared_ptr<BrickProcess> process = find(volume, brick);
  return process != nullptr && process->is_online();
}

Outcome<Void> Bricks::check_start(const Volume& volume, bool force) {
  TRY_VOID(check_start_local(volume, force));
  TRY_VOID(run_on_peers(brick_action::check, volume, volume.bricks, {{"force", force}}));
  return Void{};
}

Outcome<Void> Bricks::check_start_local(const Volume& volume, bool force) {
  for (const Brick& brick : volume.bricks) {
    if (!is_local(brick)) continue;
    if (const Outcome<Void> restored = check_is_restored(volume, brick); !restored) {
      if (force) continue;
      return restored;
    }
    const Outcome<bool> checked = offload([&] { return check_brick_start(volume, brick, force); });
    if (!checked) post_start_failure(lane_, volume, brick, checked.error());
    TRY_VOID(checked);
    // GlusterFS or an earlier release may have created the volume, which has no files to lack yet.
    if (*checked && volume.status == VolumeStatus::created)
      TRY_VOID(offload([&] { return declare_brick_new(brick); }));
  }
  return Void{};
}

Outcome<Void> Bricks::start(const Volume& volume, const std::vector<Brick>& bricks, bool force) {
  enum class Where : std::uint8_t { local, remote };
  const std::vector<Outcome<Void>> outcomes =
      parallel(std::array{Where::local, Where::remote}, [&](Where where) -> Outcome<Void> {
        if (where == Where::local) return start_local(volume, bricks, force);
        TRY_VOID(run_on_peers(brick_action::start, volume, bricks, {{"force", force}}));
        return Void{};
      });
  for (const Outcome<Void>& outcome : outcomes) TRY_VOID(outcome);
  return Void{};
}

Outcome<Void> Bricks::start_local(const Volume& volume, const std::vector<Brick>& bricks,
                                  bool force) {
  const std::lock_guard lock(changing_);
  for (const Brick& brick : bricks)
    if (is_local(brick)) assign_port(volume, brick);
  const std::vector<Outcome<Void>> outcomes =
      parallel(bricks, [&](const Brick& brick) -> Outcome<Void> {
        if (!is_local(brick)) return Void{};
        return start_one(volume, brick, force);
      });
  new_ports_.clear();
  Outcome<Void> first_failure = Void{};
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (outcomes[i]) continue;
    log_.error("volume {}: brick {} is not started: {}", volume.name, brick_name(bricks[i]),
               outcomes[i].error().text);
    post_start_failure(lane_, volume, bricks[i], outcomes[i].error());
    if (!force && first_failure) first_failure = outcomes[i];
  }
  wake();  // a brick may have crashed while it started
  return first_failure;
}

void Bricks::keep_starting(const Volume& volume, const std::vector<Brick>& bricks) {
  if (start_local(volume, bricks, false)) return;  // it logs each failure, and wakes supervise()
  for (const Brick& brick : bricks)
    if (const auto found = entries_.find(key_of(volume.name, brick));
        found != entries_.end() && !found->second.outage.failure.empty())
      found->second.outage.is_retried = true;
}

void Bricks::set_paused(const Volume& volume, bool is_paused) {
  // A brick that is starting must be paused too. One that continues must not wait for others.
  std::unique_lock lock(changing_, std::defer_lock);
  if (is_paused) lock.lock();
  for (const Brick& brick : local_bricks(volume))
    if (const auto process = ProcessSupervisor::find(key_of(volume.name, brick)))
      process->set_paused(is_paused);
}

Outcome<Void> Bricks::start_one(const Volume& volume, const Brick& brick, bool force) {
  held_.erase(key_of(volume.name, brick));
  Entry& entry = entry_of(volume, brick);
  entry.backoff = {};
  if (Outcome<Void> restored = check_is_restored(volume, brick); !restored) {
    entry.outage.is_retried = true;  // at the end of the restore
    return restored;
  }
  Outcome<Void> started = start_process(entry, spec_of(volume, brick, force));
  if (!started && exits_.is_overdue(brick.path)) entry.outage.is_retried = true;
  return started;
}

ProcessSpec Bricks::spec_of(const Volume& volume, const Brick& brick, bool force) {
  return {.names = names_of_brick(settings_, volume, brick),
          .launch = [this, volume, brick, force](BrickProcess& process) -> Outcome<Void> {
            if (!gate_ || gate_(volume)) return launch(process, volume, brick, force);
            held_.insert(key_of(volume.name, brick));
            return Void{};
          }};
}

bool Bricks::should_restart(const Volume& volume, const Brick& brick) const {
  const auto found = entries_.find(key_of(volume.name, brick));
  if (found == entries_.end() || found->second.process->is_online() ||
      volume.status != VolumeStatus::started || held_.contains(found->first))
    return false;
  const Outage& outage = found->second.outage;
  if (outage.has_disk_failed) return false;
  const std::string policy = effective_value(volume, "cluster.brick-restart");
  // An administrator who kills a brick during maintenance wants it to stay down.
  const bool is_in_maintenance = cluster_.state().settings.of_node(brick.node).is_in_maintenance;
  return outage.is_retried || (outage.has_crashed && policy != "off") ||
         (policy == "always" && !is_in_maintenance);
}

// Every entry is kept, because `volume start` starts the bricks before it commits.
ProcessSpecs Bricks::wanted() {
  ProcessSpecs specs;
  std::set<std::string> examined;  // a brick that ends meanwhile is left to the next pass
  for (auto& [key, entry] : entries_) {
    specs[key] = {.names = entry.process->service()};
    if (entry.process->is_online()) continue;
    read_exit_cause(entry);
    examined.insert(key);
  }
  for (const auto& [name, record] : cluster_.state().volumes) {
    for (const Brick& brick : local_bricks(record.volume)) {
      const std::string key = key_of(name, brick);
      if (!examined.contains(key) || !should_restart(record.volume, brick) ||
          !check_is_restored(record.volume, brick))
        continue;
      specs[key].launch = [this, volume = record.volume, brick](BrickProcess& process) {
        Outcome<Void> started = spec_of(volume, brick).launch(process);
        if (!started) post_start_failure(lane_, volume, brick, started.error());
        return started;
      };
    }
  }
  return specs;
}

void Bricks::on_process_down() {
  exits_.wake();
  wake();
}

RestartFacts Bricks::restart_facts(const Volume& volume, const Brick& brick) const {
  RestartFacts facts = ProcessSupervisor::restart_facts(key_of(volume.name, brick));
  facts.is_restarting = should_restart(volume, brick);
  return facts;
}

Outcome<Void> Bricks::check_is_restored(const Volume& volume, const Brick& brick) const {
  const Snapshot* snapshot = cluster_.state().snapshot_catalog.pending_restore(volume.name, brick);
  if (snapshot == nullptr) return Void{};
  return refuse(fmt::format("brick {} has not yet restored snapshot {}; see 'gluster doctor' on {}",
                            brick_name(brick), snapshot->name, brick.host));
}

Outcome<Void> Bricks::launch(BrickProcess& process, const Volume& volume, const Brick& brick,
                             bool force) {
  TRY(const bool may_start, offload([&] { return check_brick_start(volume, brick, force); }));
  if (!may_start) {
    const std::string lack = offload([&] { return missing_privileges(brick.path); });
    if (!lack.empty()) return refuse(lack);
    return refuse(fmt::format("brick directory {} is missing{}; check that its disk is mounted",
                              brick.path, requires_encryption(volume) ? " or not encrypted" : ""));
  }
  TRY_VOID(offload([&] { return claim_fragment_position(volume, brick); }));
  TRY_VOID(offload([&] { return distrust_unknown_brick(volume, brick); }));
  if (offload([&] { return is_unverified_brick(brick.path, false); }))
    TRY_VOID(or_refuse(offload([&] { return doubt_leases(brick.path); })));
  TRY_VOID(exits_.prepare_start(brick.path));
  own_names_.publish_changes();
  std::vector<PortLease> leases;
  TRY(const ListenPorts ports, or_refuse(choose_ports(volume, brick, leases)));
  const auto words = brick_command_line(settings_, volume, brick, cluster_.state().node, ports);
  const Result<Void> started = process.run(words);
  if (!started) return refuse(started.error().detail);
  return Void{};
}

void Bricks::stop(const Volume& volume, const std::vector<Brick>& bricks) {
  stop_local(volume, bricks);
  if (const auto stopped = run_on_peers(brick_action::stop, volume, bricks); !stopped)
    log_.error("volume {}: {}", volume.name, stopped.error().text);
}

void Bricks::stop_local(const Volume& volume, const std::vector<Brick>& bricks) {
  const std::lock_guard lock(changing_);
  const VolumeRecord* record = cluster_.state().find(volume.name);
  const bool goes_on = record != nullptr && record->volume.status == VolumeStatus::started;
  for (const Brick& brick : bricks) {
    const std::string key = key_of(volume.name, brick);
    held_.erase(key);
    if (goes_on && find_brick(record->volume, brick_name(brick)) != nullptr) held_.insert(key);
  }
  end(volume, bricks);
}

void Bricks::stop_unwanted(const Volume& volume, std::vector<Brick> bricks) {
  const std::lock_guard lock(changing_);
  const VolumeRecord* record = cluster_.state().find(volume.name);
  if (record != nullptr && record->volume.status == VolumeStatus::started) {
    std::erase_if(bricks, [&](const Brick& brick) {
      return find_brick(record->volume, brick_name(brick)) != nullptr;
    });
  }
  end(volume, bricks);
}

void Bricks::interrupt(const Volume& volume, const Brick& brick) {
  const std::lock_guard lock(changing_);
  end(volume, {brick});
}

void Bricks::record_leaving(const std::vector<std::string>& volumes) {
  for (const std::string& name : volumes)
    if (const VolumeRecord* record = cluster_.state().find(name))
      for (const auto& set : brick_sets(record->volume))
        for (const Brick& brick : set)
          if (is_local(brick))
            last_roles_[key_of(name, brick)] = {brick.is_decommissioned, {set.begin(), set.end()}};
}

/// A client delivers its buffered changes through its old graph, and those may need locks or
/// directories on a subvolume that has no files left, or a removed replica for their quorum. A
/// subvolume that still accepts new files, as after `remove-brick force`, awaits no client.
/// Suspends.
void Bricks::await_graph_switches(const Volume& volume, const std::vector<Brick>& bricks) {
  const VolumeRecord* record = cluster_.state().find(volume.name);
  std::vector<Brick> removed;
  bool has_fewer_replicas = false;
  for (const Brick& brick : bricks) {
    if (record == nullptr || find_brick(record->volume, brick_name(brick)) != nullptr) continue;
    const auto role = last_roles_.extract(key_of(volume.name, brick));
    if (!role) continue;
    has_fewer_replicas = !has_several_geometries(record->volume) &&
                         set_size(record->volume) < role.mapped().set.size() &&
                         std::ranges::any_of(
                             role.mapped().set,
                             [&](const Brick& partner) {
                               return find_brick(record->volume, brick_name(partner)) != nullptr;
                             });
    if (role.mapped().is_decommissioned || has_fewer_replicas) removed.push_back(brick);
  }
  if (removed.empty()) return;
  const auto has_clients = [&](const Result<nlohmann::json>& status) {
    return status && flag_in(*status, has_fewer_replicas ? "has_clients" : "awaits_clients");
  };
  bool are_unused = false;
  Condition changed;
  Nursery polling;  // a brick that hangs must not delay its stop
  polling.spawn([&] {
    while (std::ranges::any_of(ask(volume, removed, msg::brick_status, {{"what", "removal"}}),
                               has_clients))
      if (this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled) return;
    are_unused = true;
    changed.notify_all();
  });
  if (changed.wait_until([&] { return are_unused; }, lane_.now() + generation::grace) ==
      Wake::timed_out)
    log_.info("volume {}: stopping removed bricks that some clients have not left", volume.name);
  polling.close();
}

void Bricks::end(const Volume& volume, const std::vector<Brick>& bricks) {
  await_graph_switches(volume, bricks);
  std::vector<std::string> local;
  for (const Brick& brick : bricks) {
    if (!is_local(brick)) continue;
    exits_.watch(entry_of(volume, brick).process);  // an earlier glusterd may have started it
    local.push_back(key_of(volume.name, brick));
  }
  stop_processes(local);
  // The administrator may unmount the disks next.
  parallel(bricks, [&](const Brick& brick) {
    if (is_local(brick)) exits_.await_stop(brick.path);
    return Void{};
  });
}

/// A brick may have died while no glusterd was running. Suspends.
void Bricks::watch_earlier_processes() {
  const std::lock_guard lock(changing_);
  std::vector<std::shared_ptr<BrickProcess>> processes;
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : local_bricks(record.volume))
      processes.push_back(entry_of(record.volume, brick).process);
  parallel(processes, [this](const auto& process) {
    exits_.watch(process);
    return Void{};
  });
}

void Bricks::bring_up() {
  std::vector<std::string> names;
  for (const auto& [name, record] : cluster_.state().volumes) names.push_back(name);
  record_leaving(names);
  watch_earlier_processes();
  for (const std::string& name : names) {
    const VolumeRecord* record = cluster_.state().find(name);
    if (record == nullptr) continue;
    const Volume volume = record->volume;
    if (volume.status != VolumeStatus::started) {
      // A crash during `volume stop` may have left them running.
      stop_unwanted(volume, volume.bricks);
    } else {
      keep_starting(volume, volume.bricks);
    }
  }
  // The pool may have changed the volumes in the meantime.
  for (const std::string& name : names) follow_one(name);
}

void Bricks::on_sign_in(const std::string& name, const Brick& brick) {
  const std::lock_guard lock(changing_);
  const VolumeRecord* record = cluster_.state().find(name);
  if (record == nullptr || find_brick(record->volume, brick_name(brick)) == nullptr) return;
  const Volume volume = record->volume;
  if (volume.status == VolumeStatus::started) {
    if (Entry& entry = entry_of(volume, brick);
        entry.process->is_online() || entry.process->adopt()) {
      entry.outage = {};
      exits_.watch(entry.process);
    }
  } else if (find(name, brick) == nullptr) {
    log_.warning("brick {} is running although volume {} is not started; stopping it",
                 brick_name(brick), name);
    end(volume, {brick});
  }
}

std::vector<Brick> Bricks::local_bricks(const Volume& volume, std::string_view name) const {
  std::vector<Brick> bricks;
  for (const Brick& brick : volume.bricks)
    if (is_local(brick) && (name.empty() || brick_name(brick) == name)) bricks.push_back(brick);
  return bricks;
}

std::vector<Result<nlohmann::json>> Bricks::ask(const Volume& volume,
                                                const std::vector<Brick>& bricks,
                                                msg::BrickOpProc procedure,
                                                const nlohmann::json& question) {
  return parallel(bricks,
                  [&](const Brick& brick) { return ask_one(volume, brick, procedure, question); });
}

Result<nlohmann::json> Bricks::ask_one(const Volume& volume, const Brick& brick,
                                       msg::BrickOpProc procedure, const nlohmann::json& question) {
  if (!is_local(brick)) {
    const auto answers =
        run_on_peers(brick_action::ask, volume, {brick},
                     {{"procedure", static_cast<int>(procedure)}, {"question", question}});
    if (!answers) {
      // The node passes on its brick's errno. Its own codes are above the range of errno.
      const int code = answers.error().op_errno;
      const bool is_errno = code > 0 && code < cli_protocol::op_errno::internal;
      return fail(is_errno ? static_cast<Errno>(code) : Errno::notconn, "glusterd",
                  answers.error().text);
    }
    if (!answers->empty()) return answers->front();
    return fail(Errno::notconn, "glusterd", fmt::format("{} is not connected", brick.host));
  }
  const std::shared_ptr<BrickProcess> process = find(volume.name, brick);
  if (process != nullptr) return process->ask(procedure, question);
  return fail(Errno::notconn, "glusterd",
              fmt::format("brick {} was not started", brick_name(brick)));
}

Bricks::Facts Bricks::facts_of(const std::string& volume, const Brick& brick) {
  Facts facts;
  const std::shared_ptr<BrickProcess> process = find(volume, brick);
  if (process == nullptr || !process->is_online()) return facts;
  const std::string pid_file = process->service().pid_file;
  const std::optional<pid_t> pid = offload_brief([&] { return read_pid_file(pid_file); });
  facts.is_online = pid.has_value();
  if (!pid) return facts;
  facts.pid = *pid;
  // Right after a restart of glusterd, the brick has not signed in again.
  const std::optional<std::uint16_t> port = portmap_.port_of(brick.path);
  facts.port = port ? *port : offload_brief([&] { return tcp_port_of_process(*pid); });
  facts.rdma_port = portmap_.port_of(rdma_name(brick.path)).value_or(0);
  return facts;
}

}  // namespace ashlar::glusterd
