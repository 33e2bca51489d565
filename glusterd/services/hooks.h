// Hooks: runs the administrator's scripts before and after operations. See
// docs/internals/glusterd.md.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/sync.h"

namespace ashlar::glusterd {

class Hooks {
 public:
  /// `shipped` is the directory of the scripts that come with this release; empty for none. Each of
  /// them runs at every event, with the event and the phase as its first arguments.
  explicit Hooks(std::string directory, std::string shipped = {})
      : directory_(std::move(directory)), shipped_(std::move(shipped)) {}

  /// Makes the other nodes of the pool run their scripts. `phase` is "pre" or "post". May suspend.
  using Others = std::function<void(const std::string& phase, const std::string& event,
                                    const std::vector<std::string>& arguments)>;
  void set_others(Others others) { others_ = std::move(others); }

  /// Runs the "pre" scripts on this node and then on all connected peers. Suspends until they
  /// finish.
  void before(const std::string& event, const std::vector<std::string>& arguments) {
    run_everywhere("pre", event, arguments);
  }
  /// Queues the "post" scripts, which run in the background in the order of the operations.
  void after(const std::string& event, const std::vector<std::string>& arguments) {
    run_everywhere("post", event, arguments);
  }
  void run_local(const std::string& phase, const std::string& event,
                 const std::vector<std::string>& arguments);
  /// Stops the background work after the script that is running. Suspends.
  void stop() { nursery_.close(); }

 private:
  struct Job {
    std::string event, phase;
    std::vector<std::string> arguments;
  };
  void run_everywhere(const std::string& phase, const std::string& event,
                      const std::vector<std::string>& arguments);
  void run(const Job& job) const;
  void run_queued();

  const std::string directory_;  // hooks/1 of the working directory
  const std::string shipped_;
  const Log log_{"management"};
  Others others_;
  std::deque<Job> queued_;
  bool is_running_ = false;
  Nursery nursery_;
};

/// Lists a directory's enabled scripts in order: the executable files whose names begin with S.
/// Blocks.
std::vector<std::string> hook_scripts(const std::string& directory);

}  // namespace ashlar::glusterd
