// PathHealer: runs the program heal-path for a brick that lacks the directory of a mount.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "client/arguments.h"
#include "core/sync.h"
#include "core/xlator.h"

namespace ashlar {

/// A subdirectory mount cannot heal its own root, because it does not see the parent. The program
/// is a separate process so that the brick does not depend on the translators of a client.
class PathHealer {
 public:
  explicit PathHealer(Lane& lane) : lane_(lane) {}

  /// Serves `top` if this process is a brick of a managed volume.
  void attach(Xlator& top, const Arguments& arguments);
  /// Kills the program if it runs. Suspends.
  void stop() { nursery_.close(); }

 private:
  /// Clients that ask for the same path share one attempt until it expires.
  struct Attempt {
    bool may_exist = true;
    Nanos expires = never;  ///< It is set when the attempt ends.
  };

  bool heal(const std::string& path);
  bool run_program(const std::string& path);

  Lane& lane_;
  const Log log_{"glusterfs"};
  std::string server_, volume_;
  std::map<std::string, std::shared_ptr<Attempt>> attempts_;
  Mutex running_;
  Condition attempt_ended_;
  Nursery nursery_;
};

}  // namespace ashlar
