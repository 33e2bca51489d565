// The clients that a brick does not serve although they may use the volume.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar {

struct RefusedClient {
  enum class Cause : std::uint8_t { old_release, wrong_brick };

  Cause cause = Cause::old_release;
  std::string uid;      ///< See Client.
  std::string process;  ///< The kind that it reports; may be empty.
  std::string reason;   ///< As the client was told.
};

/// protocol/server, for the process that runs it; found by dynamic_cast.
class RefusalSource {
 public:
  virtual ~RefusalSource() = default;
  /// Those that have tried to connect recently.
  virtual std::vector<RefusedClient> refused_clients() const = 0;
};

}  // namespace ashlar
