// The self-heal daemons of this node: one process for each started volume with copies, kept
// running.
//
// GlusterFS serves all volumes of a node from one process; here each has its own, so that a volume
// in trouble does not stop the healing of others. Files and names are the same (`spec/glusterd.md`
// §9, §13).
#pragma once

#include <map>
#include <memory>
#include <string>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "protocol/heal.h"

namespace ashlar::glusterd {

/// Whether the volume's bricks are copies that a daemon can heal from each other.
bool is_self_heal_compatible(const Volume& volume);
/// Whether the operator lets the daemon heal.
bool is_self_heal_enabled(const Volume& volume);

/// The command line of the volume's daemon. source  `spec/glusterd.md` §13
std::vector<std::string> self_heal_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const std::string& volume, const Gfid& node);

class SelfHeal {
 public:
  /// All of them outlive it.
  SelfHeal(Lane& lane, const Settings& settings, Cluster& cluster)
      : lane_(lane), settings_(settings), cluster_(cluster) {}

  /// Starts daemons that are wanted, ends others. A daemon that does not come up is logged and
  /// tried again by supervise(). Suspends.
  void reconcile();
  /// Has supervise() start the volume's daemon now, even if it failed a moment ago. Does not suspend.
  void start_now(const std::string& volume);
  /// reconcile() whenever the configuration changes or a daemon ends, until close(). One that ends
  /// again and again is started at growing intervals. Suspends.
  void supervise();
  /// The configuration may have changed. Does not suspend.
  void wake();
  /// Ends supervise() and lets go of all daemons; they run on. Suspends.
  void close();

  struct Facts {
    bool is_online = false;
    pid_t pid = -1;
  };
  Facts facts_of(const std::string& volume) const;
  /// Asks the volume's daemon, which may have to be started first; see ServiceProcess::ask. Suspends.
  /// errors  notconn: there is none, or it does not answer
  Result<nlohmann::json> ask(const std::string& volume, msg::BrickOpProc procedure,
                             const nlohmann::json& question, Nanos wait = std::chrono::seconds(30));

 private:
  struct Daemon {
    std::shared_ptr<ServiceProcess> process;  // questions outlive a daemon that is let go
    Nanos started = Nanos{};                  // when it was tried last
    Nanos interval = Nanos{};                 // to the next try; zero: at once
  };
  bool is_wanted(const Volume& volume) const;
  Daemon& daemon_of(const std::string& volume);
  void start(const std::string& volume, Daemon& daemon);
  /// When the next daemon that is down is due.
  Nanos next_try() const;

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Daemon> daemons_;
  bool is_first_pass_ = true;
  bool is_woken_ = false;
  bool is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
