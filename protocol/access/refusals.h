// What glusterd and the bricks tell a host that a volume does not admit, and write to their logs.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace ashlar::refusals {

/// hosts  separated by blanks
inline std::string allow_command(std::string_view volume, std::string_view hosts) {
  return fmt::format("gluster volume allow {} {}", volume, hosts);
}

inline std::string any_port_command(std::string_view volume) {
  return fmt::format("gluster volume set {} server.allow-insecure on", volume);
}

inline std::string of_unlisted_host(std::string_view volume, std::string_view address) {
  return fmt::format("volume {} does not admit the host {}; to admit it, run '{}' on a server",
                     volume, address, allow_command(volume, address));
}

inline std::string of_rejected_host(std::string_view volume, std::string_view address) {
  return fmt::format(
      "volume {0} does not admit the host {1}, because its option auth.reject matches that host; "
      "see 'gluster volume get {0} auth.reject' on a server",
      volume, address);
}

inline std::string of_unprivileged_port(std::string_view volume, std::string_view address) {
  return fmt::format(
      "volume {0} admits the host {1} only from a port below 1024, which needs root and no "
      "translation of ports; give the program a credential from 'gluster volume authorize {0} "
      "NAME', or run '{2}' on a server, which lets every user of an admitted host act as root",
      volume, address, any_port_command(volume));
}

}  // namespace ashlar::refusals
