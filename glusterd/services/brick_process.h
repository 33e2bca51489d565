// One brick's process on this node.
#pragma once

#include <string>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// What names a brick and its files; does not change while the brick exists.
/// source  `spec/glusterd.md` §9, §10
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

/// Where a brick listens; 0: not at all.
struct ListenPorts {
  std::uint16_t tcp = 0;
  std::uint16_t rdma = 0;
};

class BrickProcess : public ServiceProcess {
 public:
  /// `settings` outlive it.
  BrickProcess(Lane& lane, const Settings& settings, const Volume& volume, const Brick& brick);

  const BrickNames& names() const { return names_; }
  /// Runs the brick's program and waits until it serves. Suspends.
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
