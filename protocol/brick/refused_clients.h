// The clients that a brick does not serve, for `gluster health`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar {

struct RefusedClient {
  enum class Cause : std::uint8_t {
    old_release,
    wrong_brick,
    unlisted_host,
    rejected_host,
    unprivileged_port
  };

  Cause cause = Cause::old_release;
  std::string uid;        ///< See Client.
  std::string process;    ///< The kind that it reports; may be empty.
  std::string reason;     ///< As the client was told.
  std::string host = {};  ///< The address, if that or the port is the cause.
};

/// protocol/server, for the process that runs it; found by dynamic_cast.
class RefusalSource {
 public:
  virtual ~RefusalSource() = default;
  /// Those that may use the volume, and have tried to connect recently.
  virtual std::vector<RefusedClient> refused_clients() const = 0;
  /// One client of each host that has been refused for its address or its port recently.
  virtual std::vector<RefusedClient> refused_hosts() const = 0;
};

}  // namespace ashlar
