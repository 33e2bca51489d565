// VolumeDaemons: supervises one kind of daemon, with at most one for each volume on this node. The
// keys are the volumes' names. To add a daemon, write a Kind in its feature's folder.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "glusterd/services/portmap.h"
#include "glusterd/services/process_supervisor.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {

/// The usual beginning of a daemon's command line: the volfile server, the files and the identity.
std::vector<std::string> daemon_command_line(const Settings& settings, const ServiceNames& names);

/// The names of a daemon whose pid file is RUN-DIRECTORY/NAME/VOLUME.pid.
ServiceNames daemon_names(const Settings& settings, std::string_view title, const std::string& name,
                          const VolfileId& id);

class VolumeDaemons : public ProcessSupervisor {
 public:
  struct Kind {
    std::function<ServiceNames(const std::string& volume)> names;
    /// Without the log level. May suspend.
    std::function<std::vector<std::string>(const Volume&, const ServiceNames&)> command_line;
    /// Asked for each started volume. May suspend.
    std::function<bool(const Volume&)> is_wanted;
    /// Whether is_wanted is also asked every few seconds while a daemon runs.
    bool is_polled = false;
    /// Whether a change of cluster.daemon-log-level restarts the daemons.
    bool follows_log_level = false;
    /// The directory that has the file VOLUME.pid for each daemon, if there is one. With it, a
    /// daemon is stopped even if its volume was deleted while glusterd was down.
    std::string pid_directory = {};
    /// For a daemon that listens: leases a port, and appends it to the command line.
    std::function<Result<PortLease>(const Volume&, std::vector<std::string>&)> add_port = {};
  };

  /// `lane` and `cluster` must outlive this object.
  VolumeDaemons(Lane& lane, Cluster& cluster, Kind kind)
      : ProcessSupervisor(lane), cluster_(cluster), kind_(std::move(kind)) {}

 protected:
  bool is_wanted(const Volume& volume) const {
    return volume.status == VolumeStatus::started && kind_.is_wanted(volume);
  }

  Cluster& cluster_;

 private:
  ProcessSpecs wanted() override;
  ProcessSpecs leftovers() override;
  Nanos after_pass() override;
  ProcessSpec spec_of(const Volume& volume) const;

  const Kind kind_;
};

}  // namespace ashlar::glusterd
