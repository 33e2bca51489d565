// Adopts, starts, restarts and stops the processes of one feature, and reports their crashes.
#include "glusterd/services/process_supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/process/exit_cause.h"
#include "core/reports/report.h"

namespace ashlar::glusterd {
namespace {

/// As ServiceProcess::adopt(), but a glusterd that is ending leaves a silent process to the next.
bool adopt_until_closing(Lane& lane, ServiceProcess& process, const bool& is_closing) {
  std::optional<bool> is_adopted;
  Condition ended;
  Nursery attempt;
  attempt.spawn([&] {
    is_adopted = process.adopt();
    ended.notify_all();
  });
  const auto is_over = [&] { return is_adopted.has_value() || is_closing; };
  while (ended.wait_until(is_over, lane.now() + std::chrono::seconds(1)) == Wake::timed_out) {
  }
  attempt.close();
  return is_adopted.value_or(true);
}

}  // namespace

std::string RestartFacts::crash_text() const {
  if (crashes < 2) return "has crashed with " + signal;
  return fmt::format("has crashed {} times in the last {} minutes, most recently with {}", crashes,
                     crash_window.count(), signal);
}

std::string RestartFacts::crash_remedy(const std::string& host) {
  return fmt::format(
      "On {}, run 'dmesg' to look for disk or memory errors. If there are none, report a bug with "
      "the brick's log from /var/log/glusterfs/bricks and a core dump",
      host);
}

void ProcessSupervisor::supervise() {
  while (!is_closing_) await_wake(reconcile());
}

void ProcessSupervisor::close() {
  Component::close();
  const std::lock_guard lock(changing_);
  for (auto& [key, entry] : entries_) entry.process->disconnect();
}

Nanos ProcessSupervisor::reconcile() {
  const std::lock_guard lock(changing_);
  if (is_closing_) return never;
  const std::set<std::string> outdated = std::exchange(outdated_, {});
  const ProcessSpecs specs = wanted();
  const auto is_current = [&](const std::string& key, const std::string& revision) {
    return specs.contains(key) && specs.at(key).revision == revision && !outdated.contains(key);
  };
  if (std::exchange(is_first_pass_, false)) {
    parallel(leftovers(), [&](const auto& left) {
      if (!is_current(left.first, left.second.revision)) make_process(left.second.names)->stop();
      return Void{};
    });
  }
  std::vector<std::string> unwanted;
  for (const auto& [key, entry] : entries_)
    if (!is_current(key, entry.revision)) unwanted.push_back(key);
  stop_processes(unwanted);
  std::vector<Nanos> due =
      parallel(specs, [this](const auto& one) { return keep_running(one.first, one.second); });
  due.push_back(after_pass());
  return std::ranges::min(due);
}

// Returns when the next start is due.
Nanos ProcessSupervisor::keep_running(const std::string& key, const ProcessSpec& spec) {
  Entry& entry = entry_of(key, spec);
  if (entry.process->is_online()) entry.outage = {};
  if (entry.process->is_online() || !spec.launch || is_closing_) return never;
  if (lane_.now() < entry.backoff.next_start()) return entry.backoff.next_start();
  const std::string earlier_failure = entry.outage.failure;
  ProcessSpec unless_closing = spec;  // the attempt to adopt a process can take seconds
  unless_closing.launch = [&](ServiceProcess& process) {
    return is_closing_ ? Outcome<Void>() : spec.launch(process);
  };
  if (!start_process(entry, unless_closing) && entry.outage.failure != earlier_failure)
    log_.error("cannot start {}: {}; retrying with a backoff", spec.names.label,
               entry.outage.failure);
  return entry.process->is_online() ? never : entry.backoff.next_start();
}

ProcessSupervisor::Entry& ProcessSupervisor::entry_of(const std::string& key,
                                                      const ProcessSpec& spec) {
  Entry& entry = entries_[key];
  if (entry.process != nullptr) return entry;
  entry.process = make_process(spec.names);
  entry.process->on_down([this] { on_process_down(); });
  entry.revision = spec.revision;
  return entry;
}

Outcome<Void> ProcessSupervisor::start_process(Entry& entry, const ProcessSpec& spec) {
  entry.backoff.count_start(lane_.now());
  Outcome<Void> started = Void{};
  if (!adopt_until_closing(lane_, *entry.process, is_closing_)) {
    read_exit_cause(entry);
    started = spec.launch(*entry.process);
  }
  after_start(entry);
  entry.outage.failure = started ? "" : started.error().text;
  if (entry.process->is_online()) entry.outage = {};
  return started;
}

void ProcessSupervisor::stop_processes(const std::vector<std::string>& keys) {
  parallel(keys, [this](const std::string& key) {
    entries_.at(key).process->stop();
    return Void{};
  });
  for (const std::string& key : keys) entries_.erase(key);
}

void ProcessSupervisor::read_exit_cause(Entry& entry) {
  const std::optional<std::string> cause = entry.process->take_exit_cause();
  if (!cause) return;
  entry.outage.has_disk_failed = *cause == exit_cause::disk_failure;
  entry.outage.has_crashed = !entry.outage.has_disk_failed;
  if (!entry.outage.has_crashed) return;
  const Nanos now = lane_.now();
  std::erase_if(entry.crash_times,
                [&](Nanos time) { return now - time > RestartFacts::crash_window; });
  entry.crash_times.push_back(now);
  entry.crash_signal = cause->empty() ? "a fatal signal" : *cause;
  const RestartFacts facts = restart_facts(entry);
  const ServiceNames& names = entry.process->service();
  log_.error("{} {}; see {}", names.label, facts.crash_text(), names.log_file);
  if (names.brick_fields.empty()) return;
  std::map<std::string, std::string> fields = names.brick_fields;
  fields.insert({{"signal", facts.signal}, {"crashes", std::to_string(facts.crashes)}});
  post_event(lane_, "BRICK_CRASHED", fields);
  if (facts.keeps_crashing()) post_event(lane_, "BRICK_KEEPS_CRASHING", fields);
}

void ProcessSupervisor::start_now(const std::string& key) {
  if (const auto found = entries_.find(key); found != entries_.end()) found->second.backoff = {};
  wake();
}

void ProcessSupervisor::restart(const std::string& key) {
  outdated_.insert(key);
  wake();
}

std::vector<std::string> ProcessSupervisor::keys() const {
  std::vector<std::string> all;
  all.reserve(entries_.size());
  for (const auto& [key, entry] : entries_) all.push_back(key);
  return all;
}

std::shared_ptr<ServiceProcess> ProcessSupervisor::find(const std::string& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : found->second.process;
}

RestartFacts ProcessSupervisor::restart_facts(const std::string& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? RestartFacts{} : restart_facts(found->second);
}

RestartFacts ProcessSupervisor::restart_facts(const Entry& entry) const {
  const auto is_recent = [&](Nanos time) {
    return lane_.now() - time <= RestartFacts::crash_window;
  };
  return {
      .crashes = static_cast<std::uint64_t>(std::ranges::count_if(entry.crash_times, is_recent)),
      .signal = entry.crash_signal,
      .has_crashed = entry.outage.has_crashed,
      .failure = entry.outage.failure};
}

}  // namespace ashlar::glusterd
