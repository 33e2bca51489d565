// Starts, pauses, stops and schedules the runs of storage classes.
#include "glusterd/rebalance/class_runs.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <set>

#include "glusterd/state/apply.h"
#include "protocol/cluster/remaining_files.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos class_poll_interval = std::chrono::seconds(1);
/// How long another command waits for the migrations that a run has in progress.
constexpr Nanos class_stop_wait = std::chrono::seconds(10);

std::string print_class_run(const ClassRun& run) {
  return print_node_state(run.task) +
         print_key_values({{"dry-run", run.is_dry() ? "1" : "0"},
                           {"failed-runs", std::to_string(run.failed_runs)},
                           {"interval-began", std::to_string(run.interval_began_s)}});
}

Result<ClassRun> parse_class_run(const std::string& text, const std::string& file) {
  ClassRun run;
  TRY(run.task, parse_node_state(text, file));
  TRY(const KeyValues pairs, parse_key_values(text, file));
  TRY(const std::uint64_t is_dry, number_value(pairs, "dry-run", file, 1));
  TRY(run.failed_runs, number_value(pairs, "failed-runs", file));
  TRY(const std::uint64_t began_s, number_value(pairs, "interval-began", file, INT64_MAX));
  run.task.command = is_dry == 1 ? RebalanceCommand::class_dry_run : RebalanceCommand::class_run;
  run.interval_began_s = static_cast<std::int64_t>(began_s);
  return run;
}

}  // namespace

// --- Stored runs ---------------------------------------------------------------------------------

std::optional<ClassRun> ClassRuns::find(const std::string& volume) const {
  const auto found = entries_.find(volume);
  if (found == entries_.end() || found->second.run.task.op == RebalanceOp::none)
    return std::nullopt;
  return found->second.run;
}

std::string ClassRuns::state_file(const std::string& volume) const {
  return fmt::format("{}/vols/{}/class_run.info", settings_.working_directory, volume);
}

void ClassRuns::load() {
  for (const auto& [volume, record] : cluster_.state().volumes) {
    const std::string file = state_file(volume);
    const Result<std::string> text = offload([&] { return read_file(file); });
    if (!text && text.error() == Errno::noent) continue;
    const Result<ClassRun> run =
        text ? parse_class_run(*text, file) : std::unexpected(text.error());
    if (!run) log_.error("{}; ignoring the volume's last class run", describe(run.error()));
    entries_[volume].run = run.value_or(ClassRun{});
  }
}

void ClassRuns::save(const std::string& volume, const ClassRun& run) {
  if (cluster_.state().find(volume) == nullptr) return;
  const std::string text = print_class_run(run);
  const Result<Void> saved = offload([&] { return replace_file(ops_, state_file(volume), text); });
  if (!saved)
    log_.error("cannot save the class run of volume {}: {}", volume, describe(saved.error()));
}

// --- One run -------------------------------------------------------------------------------------

bool ClassRuns::is_in_charge(const Volume& volume) const {
  return class_names(volume).size() > 1 && volume.bricks.front().node == cluster_.state().node;
}

Outcome<Void> ClassRuns::check_may_run(const Volume& volume) const {
  if (class_names(volume).size() < 2)
    return refuse(fmt::format(
        "volume {0} has only one class; 'gluster volume add-brick {0} class NAME BRICK ...' adds "
        "another",
        volume.name));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started", volume.name));
  if (std::ranges::any_of(volume.bricks, &Brick::is_decommissioned))
    return refuse(
        fmt::format("volume {} has a remove-brick task; commit it or stop it first", volume.name));
  if (is_rebalancing_(volume.name))
    return refuse(fmt::format(
        "volume {} is being rebalanced, which also moves files to their classes", volume.name));
  return Void{};
}

RebalanceSpec ClassRuns::spec_for(const std::string& volume, RebalanceCommand command) const {
  return {.volume = volume, .node = cluster_.state().node, .command = command};
}

RebalanceProcess& ClassRuns::process_of(const std::string& volume, Entry& entry) {
  if (!entry.process)
    entry.process = std::make_unique<RebalanceProcess>(lane_, settings_,
                                                       spec_for(volume, entry.run.task.command));
  return *entry.process;
}

Outcome<Void> ClassRuns::begin(const std::string& volume, Entry& entry, bool is_dry) {
  entry.process.reset();
  entry.run.task = {
      .op = RebalanceOp::rebalance,
      .command = is_dry ? RebalanceCommand::class_dry_run : RebalanceCommand::class_run,
      .status = RebalanceStatus::in_progress,
      .id = lane_.new_gfid()};
  save(volume, entry.run);
  const Result<Void> started = process_of(volume, entry).start();
  if (!started) finish(volume, entry, RebalanceStatus::failed);
  return or_refuse(started);
}

/// Returns false if no process is there to reply.
bool ClassRuns::poll(const std::string& volume, Entry& entry) {
  RebalanceProcess& process = process_of(volume, entry);
  if (!process.set_paused(unfinished_capture(cluster_.state(), volume) != nullptr)) return false;
  entry.run.task.counts = process.progress().counts;
  if (!process.progress().is_running()) finish(volume, entry, process.progress().status);
  return true;
}

void ClassRuns::end_process(const std::string& volume, Entry& entry) {
  RebalanceProcess& process = process_of(volume, entry);
  const Nanos deadline = lane_.now() + class_stop_wait;
  while (process.ask(true)) {
    entry.run.task.counts = process.progress().counts;
    if (!process.progress().is_running() || lane_.now() >= deadline) break;
    this_fiber::sleep_for(std::chrono::milliseconds(50));
  }
  process.end();
}

/// After the last directory or rule is gone, one more run must complete, which moves files back.
void ClassRuns::finish(const std::string& volume, Entry& entry, RebalanceStatus status) {
  process_of(volume, entry).end();
  ClassRun& run = entry.run;
  run.task.status = status;
  if (const VolumeRecord* record = cluster_.state().find(volume);
      record != nullptr && !run.is_dry()) {
    const bool has_failed = status == RebalanceStatus::failed || run.task.counts.failures > 0;
    const bool has_succeeded = status == RebalanceStatus::completed && !has_failed;
    if (has_failed) ++run.failed_runs;
    if (has_succeeded) run.failed_runs = 0;
    const bool owes_none = has_succeeded && record->volume.class_policy.empty();
    run.interval_began_s = owes_none ? 0 : lane_.wall_time().sec;
  }
  save(volume, run);
}

// --- Commands ------------------------------------------------------------------------------------

Outcome<Void> ClassRuns::start(const std::string& volume, bool is_dry) {
  const std::lock_guard lock(changing_);
  TRY(const VolumeRecord* record, cluster_.state().get(volume));
  TRY_VOID(check_may_run(record->volume));
  Entry& entry = entries_[volume];
  if (entry.run.task.is_running()) poll(volume, entry);
  if (entry.run.task.is_running())
    return refuse(fmt::format(
        "a run of volume {0} is in progress; see 'gluster volume class {0} status'", volume));
  return begin(volume, entry, is_dry);
}

void ClassRuns::refresh(const std::string& volume) {
  if (!find(volume)) return;
  const std::lock_guard lock(changing_);
  const auto found = entries_.find(volume);
  if (found != entries_.end() && found->second.run.task.is_running() && !found->second.is_held)
    poll(volume, found->second);
}

void ClassRuns::stop(const std::string& volume) {
  refresh(volume);  // it may have completed
  if (!find(volume)) return;
  const std::lock_guard lock(changing_);
  const auto found = entries_.find(volume);
  if (found == entries_.end() || !found->second.run.task.is_running()) return;
  end_process(volume, found->second);
  finish(volume, found->second, RebalanceStatus::stopped);
}

Outcome<Void> ClassRuns::restart_around(const std::string& volume,
                                        const std::function<Outcome<Void>()>& change) {
  refresh(volume);
  std::unique_lock lock(changing_);
  Entry& entry = entries_[volume];  // follow() leaves it alone while it is held
  entry.is_held = true;
  if (entry.run.task.is_running()) end_process(volume, entry);
  lock.unlock();
  Outcome<Void> changed = change();
  lock.lock();
  entry.is_held = false;
  if (changed && entry.run.interval_began_s == 0) {
    entry.run.interval_began_s = lane_.wall_time().sec;
    save(volume, entry.run);
  }
  if (entry.run.task.is_running())
    if (const Result<Void> started = process_of(volume, entry).start(); !started)
      log_.error("{}; retrying with a backoff", started.error().detail);
  wake();
  return changed;
}

Outcome<Void> ClassRuns::lay_out(const std::string& volume, const Gfid& directory) {
  RebalanceSpec spec = spec_for(volume, RebalanceCommand::class_directory);
  spec.directory = directory;
  RebalanceProcess process(lane_, settings_, spec);
  TRY_VOID(or_refuse(process.run_to_end([this] { return is_closing_; })));
  const RebalanceProgress& progress = process.progress();
  if (progress.status == RebalanceStatus::completed && progress.counts.failures == 0) return Void{};
  const bool lacks_room =
      remaining_files::decode(progress.counts.remaining).contains(remaining_files::Reason::no_room);
  return refuse(fmt::format("writing the layout of the directory {}{}; see {}-classes.log",
                            progress.is_running() ? "did not end" : "has failed",
                            lacks_room ? ", because a subvolume has no room for it or for a "
                                         "subdirectory. Add bricks, or delete files"
                                       : "",
                            volume));
}

// --- Background work -----------------------------------------------------------------------------

void ClassRuns::follow_schedule(const Volume& volume, Entry& entry) {
  const std::int64_t now_s = lane_.wall_time().sec;
  std::int64_t& began_s = entry.run.interval_began_s;
  // The clock may have been set back.
  if (began_s > now_s || (began_s == 0 && !volume.class_policy.empty())) {
    began_s = now_s;
    return save(volume.name, entry.run);
  }
  const auto interval_s = static_cast<std::int64_t>(
      parse_time_s(effective_value(volume, "cluster.class-interval")).value_or(0));
  if (began_s == 0 || interval_s == 0 || now_s - began_s < interval_s || !check_may_run(volume))
    return;
  if (const Outcome<Void> begun = begin(volume.name, entry, false); !begun)
    log_.error("cannot start the class run of volume {}: {}", volume.name, begun.error().text);
}

void ClassRuns::follow(const std::string& name) {
  const VolumeRecord* record = cluster_.state().find(name);
  const bool is_ours = record != nullptr && is_in_charge(record->volume);
  if (!is_ours && !entries_.contains(name)) return;
  Entry& entry = entries_[name];
  if (entry.is_held) return;
  const Volume volume = is_ours ? record->volume : Volume{};  // a copy, because this suspends
  if (entry.run.task.is_running() && (!is_ours || !check_may_run(volume))) {
    end_process(name, entry);
    finish(name, entry, RebalanceStatus::stopped);
  }
  if (!is_ours) {
    entries_.erase(name);
  } else if (!entry.run.task.is_running()) {
    if (unfinished_capture(cluster_.state(), name) == nullptr) follow_schedule(volume, entry);
  } else if (!poll(name, entry)) {
    process_of(name, entry).ensure_running();
    poll(name, entry);
  }
}

void ClassRuns::supervise() {
  {
    // A glusterd that was killed may have left the process of lay_out().
    const std::lock_guard lock(changing_);
    for (const auto& [volume, entry] : entries_)
      if (!entry.is_held)
        RebalanceProcess(lane_, settings_, spec_for(volume, RebalanceCommand::class_directory))
            .end();
  }
  while (!is_closing_) {
    std::set<std::string> names;
    for (const auto& [volume, entry] : entries_) names.insert(volume);
    for (const auto& [volume, record] : cluster_.state().volumes)
      if (has_labels(record.volume)) names.insert(volume);
    for (const std::string& volume : names) {
      const std::lock_guard lock(changing_);
      if (!is_closing_) follow(volume);
    }
    await_wake(entries_.empty() ? never : lane_.now() + class_poll_interval);
  }
}

void ClassRuns::close() {
  Component::close();
  const std::lock_guard lock(changing_);
  for (auto& [volume, entry] : entries_)
    if (entry.process) entry.process->disconnect();
}

}  // namespace ashlar::glusterd
