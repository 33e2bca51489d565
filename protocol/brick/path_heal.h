// How a brick gets a directory that a client wants to mount (docs/internals/reconnect.md).
#pragma once

#include <functional>
#include <string>

namespace ashlar::path_heal {

/// The exit status of the program heal-path if the volume has no such directory.
inline constexpr int exit_absent = 2;

/// A translator that serves subdirectory mounts; found by dynamic_cast.
class Requester {
 public:
  /// Tries to heal the directories of a path. Returns false if the brick cannot expect to get them,
  /// usually because the volume lacks them too. Suspends.
  using Healer = std::function<bool(const std::string& path)>;

  virtual ~Requester() = default;
  virtual void set_path_healer(Healer healer) = 0;
};

}  // namespace ashlar::path_heal
