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
  Operator(Cluster& cluster, Domains& domains)
      : cluster_(cluster), domains_(domains), plan_(cluster.streams().commands.fork()) {}

  /// Waits for the processes that were killed. Suspends.
  void join() { dead_.join(); }
  /// A few commands, or those that begin before end() is called. Suspends.
  void work();
  void end() {
    is_over_ = true;
    due_.notify_all();
  }
  /// Nothing goes wrong any more: a group that was to leave does, and every file comes to where it
  /// belongs. Suspends.
  void finish();
  /// One change of the volume, and the moves that it asks for. Suspends.
  void act();
  /// Migrates the files without a change of the bricks. With classes, all go to the dispersed
  /// class or to the other one. Suspends.
  void migrate_all(bool to_cold);

 private:
  void grow();
  void shrink();
  void take_out();
  bool rebalance();
  Cluster::Processes move_shares();
  bool crawl_whole(Volume::User user = Volume::User::mover);
  void change_policy();
  void plan_death(const std::shared_ptr<Process>& mover);
  std::uint64_t draw(std::uint64_t bound) { return random_.below(bound); }
  template <class... Args>
  void say(fmt::format_string<Args...> format, Args&&... args) {
    cluster_.trace().add(Trace::fault, "* {}", fmt::format(format, std::forward<Args>(args)...));
  }

  Cluster& cluster_;
  Domains& domains_;
  RandomStream plan_;
  RandomStream random_ = plan_.fork();  ///< Of the current command.
  std::string last_status_;
  bool is_over_ = false;
  bool moves_all_ = false;  ///< The policy ends with a rule for all files.
  Condition due_;
  Nursery dead_;  ///< Processes that were killed take a while to be gone.
};

}  // namespace ashlar::sim
