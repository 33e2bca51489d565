// A process of this node that glusterd runs: starting it, finding it again, talking to it, ending
// it.
#pragma once

#include <sys/types.h>

#include <functional>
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

/// What names a process and its files; does not change while the process is wanted.
struct ServiceNames {
  std::string label;  // for people: "brick solo:/b", "self-heal daemon of volume v"
  std::string name;   // in requests: the brick's path, or the daemon's name
  std::string pid_file;
  std::string socket;
  std::string log_file;
  /// Options and their values that no other process has on its command line.
  std::vector<std::pair<std::string, std::string>> identity;
  /// How long the process may take to stop before it is killed.
  Nanos stop_wait = std::chrono::seconds(5);
};

/// The unix socket between glusterd and the process with that pid file.
/// source  `spec/glusterd.md` §9
std::string service_socket(const std::string& run_directory, std::string_view pid_file);

class ServiceProcess {
 public:
  ServiceProcess(Lane& lane, ServiceNames names);
  ~ServiceProcess();

  /// glusterd holds a connection to it.
  bool is_online() const { return client_ != nullptr && client_->connection(); }
  /// Its process, or nothing. Blocks, briefly.
  std::optional<pid_t> find_pid() const;
  const ServiceNames& service() const { return service_; }
  /// Calls `listener` when the connection breaks. It does not suspend.
  void on_down(std::function<void()> listener) { down_ = std::move(listener); }

  /// Takes up a process that runs already. False: none does. Suspends.
  bool adopt();
  /// Runs the program and waits until it serves. Suspends.
  /// errors  the program could not be run, did not come up (its log says why)
  Result<Void> run(const std::vector<std::string>& words);
  /// Ends the process: asks it to, and kills it when it does not. Suspends, for some seconds at
  /// most.
  void stop();
  /// Lets go of the process without ending it. Suspends.
  void disconnect();

  /// Asks the process; questions and answers are those of glusterfsd/admin/brick_ops.h. Suspends.
  /// errors  notconn: it is offline · what it says
  Result<nlohmann::json> ask(msg::BrickOpProc procedure, const nlohmann::json& question,
                             Nanos wait = std::chrono::seconds(30));

 private:
  void connect();
  bool wait_online(Nanos time);
  bool wait_gone(pid_t pid, Nanos time);

  Lane& lane_;
  const ServiceNames service_;
  const Log log_{"management"};
  std::unique_ptr<RpcClient> client_;
  std::function<void()> down_;
  Condition changed_;
};

}  // namespace ashlar::glusterd
