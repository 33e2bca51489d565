// SelfHeal: supervises this node's self-heal daemons. One runs for each started replicated or
// dispersed volume that has a brick on this node.
//
// GlusterFS serves all volumes of a node from one process. Here each volume has its own, so that a
// failure in one volume does not stop the healing of others. The file names are GlusterFS's.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "protocol/heal.h"

namespace ashlar::glusterd {

/// Whether the volume has redundancy from which a daemon can heal.
bool is_self_heal_compatible(const Volume& volume);
/// Whether the volume's options allow the daemon to heal.
bool is_self_heal_enabled(const Volume& volume);

/// The names of the volume's self-heal daemon and of its files.
ServiceNames names_of_healer(const Settings& settings, const std::string& volume);
/// The command line of the volume's self-heal daemon.
std::vector<std::string> self_heal_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const std::string& volume, const Gfid& node);

class SelfHeal {
 public:
  /// The arguments must outlive this object.
  SelfHeal(Lane& lane, const Settings& settings, Cluster& cluster)
      : lane_(lane), settings_(settings), cluster_(cluster) {}

  /// Starts the daemons that should run and stops the others. A failed start is logged, and
  /// supervise() retries it. Suspends.
  void reconcile();
  /// Resets the backoff, so that supervise() starts the volume's daemon at once. Does not suspend.
  void start_now(const std::string& volume);
  /// Makes supervise() replace the volume's daemon with a new process. Does not suspend.
  void restart(const std::string& volume);
  /// Calls reconcile() whenever the configuration changes or a daemon exits, until close(). A
  /// daemon that keeps exiting is restarted with exponential backoff. Suspends.
  void supervise();
  /// The configuration may have changed. Does not suspend.
  void wake();
  /// Ends supervise() and disconnects from all daemons, which keep running. Suspends.
  void close();

  struct Facts {
    bool is_online = false;
    pid_t pid = -1;
  };
  Facts facts_of(const std::string& volume) const;
  /// Sends a request to the volume's daemon, starting it first if necessary; see
  /// ServiceProcess::ask. Suspends.
  /// errors  notconn: the volume has no daemon on this node, or the daemon is offline
  Result<nlohmann::json> ask(const std::string& volume, msg::BrickOpProc procedure,
                             const nlohmann::json& question, Nanos wait = std::chrono::seconds(30));

 private:
  struct Daemon {
    std::shared_ptr<ServiceProcess> process;  // a request may outlive this entry
    Nanos started = Nanos{};                  // the time of the last start attempt
    Nanos interval = Nanos{};                 // until the next attempt; zero: at once
    Gfid volume_id = {};                      // the process serves no volume with another id
  };
  bool is_wanted(const Volume& volume) const;
  Daemon& daemon_of(const std::string& volume);
  void start(const std::string& volume, Daemon& daemon);
  /// The earliest time at which an offline daemon is due for a restart.
  Nanos next_try() const;

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Daemon> daemons_;
  std::string log_level_;  // cluster.daemon-log-level at the last reconcile(); empty if unset
  bool is_first_pass_ = true;
  bool is_woken_ = false;
  bool is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
