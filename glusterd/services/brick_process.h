// The names and the command line of the glusterfsd process of a brick.
#pragma once

#include <string>
#include <vector>

#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

using BrickProcess = ServiceProcess;

/// A brick's ports. 0 means that the transport is not used.
struct ListenPorts {
  std::uint16_t tcp = 0;
  std::uint16_t rdma = 0;
};

ServiceNames names_of_brick(const Settings& settings, const Volume& volume, const Brick& brick);

std::vector<std::string> brick_command_line(const Settings& settings, const Volume& volume,
                                            const Brick& brick, const Gfid& node,
                                            ListenPorts ports);

}  // namespace ashlar::glusterd
