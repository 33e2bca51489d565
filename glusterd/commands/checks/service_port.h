// The check of a TCP port that an administrator chooses for a service of all nodes.
#pragma once

#include <fmt/format.h>

#include <cstdint>

#include "glusterd/settings.h"
#include "glusterd/state/command_error.h"

namespace ashlar::glusterd {

/// errors  glusterd itself uses the port, or may give it to a brick
inline Outcome<Void> check_service_port(const Settings& settings, std::int64_t port) {
  if (port < 1 || port > UINT16_MAX) return refuse("the port must be a number from 1 to 65535");
  if (port == settings.listen_port || port == settings.monitoring_port)
    return refuse(fmt::format("glusterd uses port {}; choose another port", port));
  if (port >= settings.base_port && port <= settings.max_port)
    return refuse(fmt::format("the ports {} to {} are reserved for bricks; choose another port",
                              settings.base_port, settings.max_port));
  return Void{};
}

}  // namespace ashlar::glusterd
