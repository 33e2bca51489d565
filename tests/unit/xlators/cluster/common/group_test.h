#pragma once

#include <iostream>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/sim_group.h"

namespace ashlar {

/// Runs bodies in a simulated replica group, under a watchdog.
class GroupTest : public testing::Test {
 public:
  /// False where bricks cannot be made.
  bool simulate(std::uint64_t seed, SimGroup::Plan plan, BodyRef<SimGroup&> body) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    log_sink::set_level(LogLevel::none);
    SimLane lane(seed);
    SimGroup group(lane, std::move(plan));
    if (!group.can_run()) return false;
    bool is_done = false;
    lane.spawn([&] {
      Nursery watch;
      watch.spawn([&] {
        if (this_fiber::sleep_for(std::chrono::hours(24)) == Wake::canceled || is_done) return;
        std::cerr << "seed " << seed << " hangs\n";
        std::abort();  // nothing else ends a simulation that waits for itself
      });
      group.start_all();
      body(group);
      group.stop_all();
      is_done = true;
      watch.close();
    });
    lane.run();
    log_sink::set_level(LogLevel::info);
    EXPECT_TRUE(is_done);
    return true;
  }
  /// A self-heal daemon that looks every five seconds.
  static std::unique_ptr<Graph> start_daemon(SimGroup& group) {
    return group.start_client({{"iam-self-heal-daemon", "on"},
                               {"node-uuid", SimGroup::node_uuid},
                               {"heal-timeout", "5"}});
  }
  /// Until connections are made again, and what is delayed is done.
  static void settle() { this_fiber::sleep_for(std::chrono::seconds(8)); }
};

#define REQUIRE_BRICKS(...) \
  if (!(__VA_ARGS__)) GTEST_SKIP() << "needs root and a file system with trusted.* xattrs"

}  // namespace ashlar
