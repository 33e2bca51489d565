#include "core/pace.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "core/runtime/real_lane.h"
#include "core/runtime/sim_lane.h"
#include "core/runtime/transfer.h"
#include "core/sync.h"

namespace ashlar {
namespace {

using std::chrono::microseconds;

/// On a fiber of a lane.
void on_lane(const std::function<void()>& body) {
  SimLane lane(1);
  lane.spawn([&] {
    body();
    lane.stop();
  });
  lane.run();
}

int brief_ones_of(Pace& pace, int count) {
  int brief = 0;
  for (int i = 0; i < count; ++i) brief += pace.is_brief();
  return brief;
}

TEST(Pace, WorkRunsOnTheLaneUntilItProvesSlow) {
  on_lane([] {
    Pace pace;
    EXPECT_EQ(brief_ones_of(pace, 10), 10);
    for (int i = 0; i < 50; ++i) pace.took(microseconds(5000));
    EXPECT_EQ(brief_ones_of(pace, 640), 10)
        << "one in 64, to learn whether the disk is quick again";
    for (int i = 0; i < 50; ++i) pace.took(microseconds(20));
    EXPECT_EQ(brief_ones_of(pace, 10), 10);
  });
}

TEST(Pace, OneSlowPieceDoesNotDecide) {
  on_lane([] {
    Pace pace;
    for (int i = 0; i < 20; ++i) pace.took(microseconds(20));
    pace.took(std::chrono::seconds(1));
    EXPECT_EQ(brief_ones_of(pace, 10), 10);
  });
}

TEST(Pace, AMiddlingDiskServesACrowdFromThePool) {
  on_lane([] {
    Pace pace;
    for (int i = 0; i < 50; ++i) pace.took(microseconds(100));
    EXPECT_EQ(brief_ones_of(pace, 10), 10) << "one after the other, nobody waits";
    int brief = 0;
    Nursery crowd;
    for (int i = 0; i < 16; ++i) crowd.spawn([&] { brief += pace.is_brief(); });
    crowd.join();
    // Those that ask while no other does; here fibers run in any order.
    EXPECT_LT(brief, 4);
  });
}

/// Four threads on one processor.
TEST(Pace, OnABusyProcessorAMiddlingDiskServesFromTheLane) {
  if (!std::filesystem::exists("/proc/thread-self/schedstat"))
    GTEST_SKIP() << "this kernel does not tell how long threads wait";
  cpu_set_t before, one;
  ASSERT_EQ(::sched_getaffinity(0, sizeof before, &before), 0);
  CPU_ZERO(&one);
  CPU_SET(::sched_getcpu(), &one);
  ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
  std::atomic<bool> is_over = false;
  std::vector<std::jthread> others;  // on the same processor
  for (int i = 0; i < 3; ++i)
    others.emplace_back([&] {
      while (!is_over) continue;
    });
  RealLane lane;
  lane.spawn([&] {
    const Nanos end = lane.now() + std::chrono::seconds(20);
    while (!lane.is_short_of_processors() && lane.now() < end) continue;
    Pace pace;
    for (int i = 0; i < 100; ++i) pace.took(microseconds(300));
    EXPECT_EQ(brief_ones_of(pace, 10), 10);
    for (int i = 0; i < 100; ++i) pace.took(microseconds(5000));
    EXPECT_EQ(brief_ones_of(pace, 10), 0) << "this disk is slow even so";
    const auto is_transfer_on_lane = [] {
      const pid_t own = ::gettid();
      return offload_transfer([] { return ::gettid(); }) == own;
    };
    EXPECT_FALSE(is_transfer_on_lane());
    lane.keep_transfers_when_busy();
    while (!is_transfer_on_lane() && lane.now() < end)
      while (!lane.is_short_of_processors() && lane.now() < end) continue;
    EXPECT_LT(lane.now(), end) << "a brick keeps its transfers";
    lane.stop();
  });
  lane.run();
  is_over = true;
  ::sched_setaffinity(0, sizeof before, &before);
}

}  // namespace
}  // namespace ashlar
