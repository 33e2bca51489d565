// ProcessSupervisor: keeps a set of processes running. A feature derives from it and lists the
// processes that it wants. The supervisor adopts or starts them, restarts them with a backoff, and
// stops those that are no longer wanted. See docs/internals/glusterd.md.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "glusterd/services/component.h"
#include "glusterd/services/restarts.h"
#include "glusterd/services/service_process.h"
#include "glusterd/state/command_error.h"

namespace ashlar::glusterd {

struct ProcessSpec {
  ServiceNames names;
  /// The process is replaced when this value changes.
  std::string revision = {};
  /// Starts the process with ServiceProcess::run. May suspend. If it is empty, a running process is
  /// kept, but none is started.
  std::function<Outcome<Void>(ServiceProcess&)> launch = {};
};
/// The feature chooses the keys.
using ProcessSpecs = std::map<std::string, ProcessSpec>;

class ProcessSupervisor : public Component {
 public:
  /// `lane` must outlive this object.
  explicit ProcessSupervisor(Lane& lane) : lane_(lane) {}

  /// Calls reconcile() after each wake(), when a process ends, and when a restart is due.
  void supervise() override;
  /// Also disconnects from all processes, which keep running. Suspends.
  void close() override;
  /// Stops and starts processes to match wanted(). Returns when it must be called again. Suspends.
  Nanos reconcile();
  /// Resets the backoff, so that supervise() starts the process at once. Does not suspend.
  void start_now(const std::string& key);
  /// Makes supervise() replace the process with a new one. Does not suspend.
  void restart(const std::string& key);

  /// The keys of the processes that should run.
  std::vector<std::string> keys() const;
  /// Null if no such process should run.
  std::shared_ptr<ServiceProcess> find(const std::string& key) const;
  RestartFacts restart_facts(const std::string& key) const;

 protected:
  /// What is known about a process since it was last online.
  struct Outage {
    bool has_crashed = false, has_disk_failed = false;
    bool is_retried = false;   // for a feature that does not retry every failed start
    std::string failure = {};  // of the last start
  };
  struct Entry {
    std::shared_ptr<ServiceProcess> process;  // a request may outlive this entry
    std::string revision;
    Backoff backoff;
    Outage outage;
    std::vector<Nanos> crash_times;
    std::string crash_signal;
  };

  // reconcile() calls the next three functions while it holds changing_. They may suspend.

  virtual ProcessSpecs wanted() = 0;
  /// Every process that an earlier glusterd may have left running. The first pass stops those that
  /// are not wanted in that revision.
  virtual ProcessSpecs leftovers() { return {}; }
  /// Called at the end of each pass. Returns the latest time for the next one.
  virtual Nanos after_pass() { return never; }
  /// Called after each attempt to adopt or launch a process, whatever its result. May suspend.
  virtual void after_start(Entry&) {}
  /// Called when a process goes offline. Must not suspend.
  virtual void on_process_down() { wake(); }
  /// Tests supply a fake.
  virtual std::shared_ptr<ServiceProcess> make_process(const ServiceNames& names) {
    return std::make_shared<ServiceProcess>(lane_, names);
  }

  // The caller of the next four functions holds changing_. All but the first suspend.

  /// Adds the entry if it is missing.
  Entry& entry_of(const std::string& key, const ProcessSpec& spec);
  /// Adopts or launches the process without regard to its backoff.
  Outcome<Void> start_process(Entry& entry, const ProcessSpec& spec);
  /// Stops the processes and removes their entries.
  void stop_processes(const std::vector<std::string>& keys);
  /// Reads the record that an ended process may have left, and reports a crash.
  void read_exit_cause(Entry& entry);

  Lane& lane_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Entry> entries_;

 private:
  RestartFacts restart_facts(const Entry& entry) const;
  Nanos keep_running(const std::string& key, const ProcessSpec& spec);

  std::set<std::string> outdated_;  // see restart()
  bool is_first_pass_ = true;
};

}  // namespace ashlar::glusterd
