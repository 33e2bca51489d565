#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/model.h"

namespace ashlar::sim {

/// Does what an operator and glusterd do to a volume that is in use: adds and removes groups of
/// bricks, and has the files moved to where they belong. Who moves them is killed now and then, and
/// started again.
class Operator {
 public:
  Operator(Cluster& cluster, std::vector<std::unique_ptr<Domain>>& domains)
      : cluster_(cluster), domains_(domains), plan_(cluster.streams().commands.fork()) {}

  /// Waits for the processes that were killed. Suspends.
  void join() { dead_.join(); }
  /// Until end() was called, and what was begun by then is over. Suspends.
  void work();
  void end() { is_over_ = true; }
  /// Nothing goes wrong any more: a group that was to leave does, and every file comes to where it
  /// belongs. Suspends.
  void finish();
  /// One change of the volume, and the moves that it asks for. Suspends.
  void act();

 private:
  void grow();
  void shrink();
  void take_out();
  bool rebalance();
  Cluster::Processes move_shares();
  bool crawl_whole(Volume::User user = Volume::User::mover);
  void change_policy();
  void plan_death(const std::shared_ptr<Process>& mover);
  void renew();
  std::uint64_t draw(std::uint64_t bound) { return random_.below(bound); }
  template <class... Args>
  void say(fmt::format_string<Args...> format, Args&&... args) {
    cluster_.trace().add(Trace::fault, "* {}", fmt::format(format, std::forward<Args>(args)...));
  }

  Cluster& cluster_;
  std::vector<std::unique_ptr<Domain>>& domains_;
  RandomStream plan_;
  RandomStream random_ = plan_.fork();  ///< Of the current command.
  std::string last_status_;
  bool is_over_ = false;
  bool moves_all_ = false;  ///< The policy ends with a rule for all files.
  Nursery dead_;            ///< Processes that were killed take a while to be gone.
};

}  // namespace ashlar::sim
