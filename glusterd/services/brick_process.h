// BrickProcess: the glusterfsd process of one brick on this node.
#pragma once

#include <string>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The names of a brick and its files. They are constant while the brick exists.
struct BrickNames {
  std::string volume;
  std::string host;
  std::string path;
  std::string volfile_id;
  std::string pid_file;
  std::string socket;
  std::string log_file;

  BrickNames(const Settings& settings, const Volume& of, const Brick& brick);
};

/// A brick's ports. 0 means that the transport is not used.
struct ListenPorts {
  std::uint16_t tcp = 0;
  std::uint16_t rdma = 0;
};

class BrickProcess : public ServiceProcess {
 public:
  /// `settings` must outlive this object.
  BrickProcess(Lane& lane, const Settings& settings, const Volume& volume, const Brick& brick);

  const BrickNames& names() const { return names_; }
  /// Starts the brick process and waits until it responds. Suspends.
  /// errors  as ServiceProcess::run
  Result<Void> start(const Gfid& node, ListenPorts ports);

 private:
  BrickProcess(Lane& lane, const Settings& settings, BrickNames names);
  std::vector<std::string> command_line(const Gfid& node, ListenPorts ports) const;

  const Settings& settings_;
  const BrickNames names_;
  const Log log_{"management"};
};

}  // namespace ashlar::glusterd
