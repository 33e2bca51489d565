// ServiceProcess: a brick or a daemon that glusterd manages. It starts the process, adopts it after
// a restart of glusterd, sends it requests and stops it. ProcessSupervisor decides when.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/client.h"

namespace ashlar::glusterd {

/// The names of a process and its files. They are constant while the process is wanted.
struct ServiceNames {
  std::string label;  // for messages: "brick solo:/b", "self-heal daemon of volume v"
  std::string name;   // in requests: the brick's path, or the daemon's name
  std::string pid_file;
  std::string socket;
  std::string log_file;
  /// Options and their values that no other process has on its command line.
  std::vector<std::pair<std::string, std::string>> identity;
  /// How long the process may take to stop before it is killed.
  Nanos stop_wait = std::chrono::seconds(5);
  /// The volume of a daemon that has the events SVC_*. Empty for any other process.
  std::string daemon_of = {};
  /// The fields of a brick's events. Empty for any other process.
  std::map<std::string, std::string> brick_fields = {};
  /// The brick of a snapshot has events only for its crashes, not for its start and end.
  bool serves_snapshot = false;
};

/// The path of the control socket of the process with that pid file.
std::string service_socket(const std::string& run_directory, std::string_view pid_file);

class ServiceProcess {
 public:
  /// So many processes start at a time, and further calls of run() wait for their turn.
  static constexpr std::size_t starts_max = 16;

  ServiceProcess(Lane& lane, ServiceNames names);
  virtual ~ServiceProcess();

  /// Whether glusterd is connected to the control socket.
  virtual bool is_online() const { return client_ != nullptr && client_->connection(); }
  /// Returns the pid if the pid file names a live process with the expected arguments. Blocks
  /// briefly.
  std::optional<pid_t> find_pid() const;
  const ServiceNames& service() const { return service_; }
  /// Calls `listener` when the connection breaks. The listener must not suspend.
  void on_down(std::function<void()> listener) { down_ = std::move(listener); }

  /// Connects to an already running process. Returns false if there is none; one that does not
  /// respond for `longest_pause` is stopped first. Suspends.
  virtual bool adopt();
  /// Starts the process and waits until it responds. Suspends.
  /// errors  the program cannot be run · it failed during startup; its log has the reason
  Result<Void> run(const std::vector<std::string>& command);
  /// Stops the process with a terminate request, then SIGTERM, then SIGKILL after `stop_wait`.
  /// Suspends.
  virtual void stop();
  /// Suspends or continues the process with a signal. While it is paused, it serves nothing, but
  /// keeps its connections, open files and locks. Suspends.
  void set_paused(bool is_paused);
  /// Closes the connection and leaves the process running. Suspends.
  void disconnect();
  /// Reads and removes what the process recorded when it ended (core/process/exit_cause.h).
  /// Suspends.
  std::optional<std::string> take_exit_cause();

  /// Sends a request as described in glusterfsd/admin/brick_ops.h. Suspends.
  /// errors  notconn: the process is offline · opnotsupp: its release lacks the action · the error
  ///         that the process returns
  Result<nlohmann::json> ask(msg::BrickOpProc procedure, const nlohmann::json& question,
                             Nanos wait = std::chrono::seconds(30));

 private:
  void connect();
  void announce(bool is_connected);
  std::unexpected<Error> fail_to_start(Errno code, const std::string& reason) const;
  bool wait_online();
  bool wait_gone(pid_t pid, Nanos time);

  Lane& lane_;
  const ServiceNames service_;
  const Log log_{"management"};
  std::unique_ptr<RpcClient> client_;
  std::function<void()> down_;
  bool is_announced_ = false;  // the last event was SVC_CONNECTED or BRICK_CONNECTED
  bool is_paused_ = false;
  Condition changed_;
};

}  // namespace ashlar::glusterd
