// VolumeDaemons: supervises one kind of daemon, with at most one for each volume on this node.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

class VolumeDaemons {
 public:
  struct Kind {
    /// Its identity becomes part of the command line.
    std::function<ServiceNames(const std::string& volume)> names;
    /// Further words for the command line. May suspend.
    std::function<std::vector<std::string>(const Volume&)> arguments;
    /// Asked for started volumes after each wake(), and every few seconds while a daemon runs. May
    /// suspend.
    std::function<bool(const Volume&)> is_wanted;
  };

  /// `lane`, `settings` and `cluster` must outlive this object.
  VolumeDaemons(Lane& lane, const Settings& settings, Cluster& cluster, Kind kind)
      : lane_(lane), settings_(settings), cluster_(cluster), kind_(std::move(kind)) {}

  /// Starts and stops daemons until close(). One that keeps exiting is restarted with exponential
  /// backoff. Suspends.
  void supervise();
  /// The configuration or the peers may have changed. Does not suspend.
  void wake();
  /// Ends supervise() and disconnects from all daemons, which keep running. Suspends.
  void close();

  /// The volumes for which a daemon should run.
  std::vector<std::string> volumes() const;
  /// Null if no daemon should run for the volume.
  std::shared_ptr<ServiceProcess> find(const std::string& volume) const;

 private:
  struct Daemon {
    std::shared_ptr<ServiceProcess> process;  // a request may outlive this entry
    Nanos started{}, backoff{};
  };
  void reconcile();
  void start(const Volume& volume);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  const Kind kind_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Daemon> daemons_;
  bool is_first_pass_ = true, is_woken_ = false, is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
