// Completes the stop of local bricks whose processes die. See docs/internals/recovery.md.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "glusterd/services/service_process.h"
#include "glusterd/state/command_error.h"
#include "protocol/recovery/dead_brick.h"

namespace ashlar::glusterd {

/// Calls record_stop_of_dead_brick() in the background for each brick process that ends.
///
/// It keeps a descriptor on the brick's file system from the start of the process to the end of
/// that call. During the call it holds the lock of the pid file, without which no brick starts.
class ExitWatch {
 public:
  explicit ExitWatch(Lane& lane) : lane_(lane) {}

  /// Begins to watch the brick's process, which may be running or may have died. Does nothing if it
  /// is watched already or has no pid file. Suspends, but does not wait for the brick's disk.
  void watch(const std::shared_ptr<ServiceProcess>& process);
  /// To be called when a process goes offline.
  void wake() { changed_.notify_all(); }
  /// Waits until the stop of the brick at `path` is complete, and returns whether it is. Only the
  /// first 30 seconds of one stop are awaited, however many callers ask. Suspends.
  bool await_stop(const std::string& path);
  /// Whether await_stop() has given up on a stop that is still incomplete.
  bool is_overdue(const std::string& path) const;
  /// Must precede each start of the brick at `path`. Suspends.
  /// errors  the stop is not complete · a loss of changes cannot be recorded on the brick
  Outcome<Void> prepare_start(const std::string& path);
  /// Completes the stops of the bricks that have died, and leaves the others. Suspends.
  void close();

 private:
  struct Brick {
    bool is_watched = false;
    Nanos awaited_until = never;
    std::optional<StopOutcome> outcome;  ///< Of its last process.
    std::string record_before_start;
  };

  void follow(Brick& brick, const ServiceProcess& process, int pid_file);
  bool await_exit(const ServiceProcess& process, int pid_file);
  void report(const ServiceProcess& process, StopOutcome outcome) const;

  Lane& lane_;
  const Log log_{"management"};
  std::map<std::string, Brick> bricks_;  ///< By path.
  std::size_t opening_ = 0;              ///< The watches that lack their descriptor so far.
  bool is_closing_ = false;
  Condition changed_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
