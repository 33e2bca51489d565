// Scripts that the operator put around operations.   source  `spec/glusterd.md` §7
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
  explicit Hooks(std::string directory) : directory_(std::move(directory)) {}

  /// Has the other nodes of a pool run theirs. `phase`: "pre" or "post", see run_local(). May suspend.
  using Others = std::function<void(const std::string& phase, const std::string& event,
                                    const std::vector<std::string>& arguments)>;
  void set_others(Others others) { others_ = std::move(others); }

  /// Runs the scripts before the operation, one after another, on all nodes that can be reached.
  /// Suspends until they are done.
  void before(const std::string& event, const std::vector<std::string>& arguments) {
    run_everywhere("pre", event, arguments);
  }
  /// Has those after it run in the background, in the order of the operations.
  void after(const std::string& event, const std::vector<std::string>& arguments) {
    run_everywhere("post", event, arguments);
  }
  void run_local(const std::string& phase, const std::string& event,
                 const std::vector<std::string>& arguments);
  /// Ends the background work; the script that runs ends first. Suspends.
  void stop() { nursery_.close(); }

 private:
  struct Job {
    std::string directory;
    std::vector<std::string> arguments;
  };
  void run_everywhere(const std::string& phase, const std::string& event,
                      const std::vector<std::string>& arguments);
  void run(const Job& job) const;
  void run_queued();

  const std::string directory_;  // hooks/1 of the working directory
  const Log log_{"management"};
  Others others_;
  std::deque<Job> queued_;
  bool is_running_ = false;
  Nursery nursery_;
};

/// The scripts of a directory that are to run, in order: executable files whose name begins with S.
/// Blocks.
std::vector<std::string> hook_scripts(const std::string& directory);

}  // namespace ashlar::glusterd
