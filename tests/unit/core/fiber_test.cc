#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <stdexcept>
#include <thread>

#include "core/runtime/real_lane.h"
#include "core/runtime/sim_lane.h"
#include "core/sync.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// Runs `body` as the first fiber of a fresh lane until it returns.
template <class L, class... Args>
void run_on(std::function<void()> body, Args... args) {
  L lane(args...);
  lane.spawn([&] {
    body();
    lane.stop();
  });
  lane.run();
}

template <class L>
class Lanes : public testing::Test {
 public:
  void run(std::function<void()> body) {
    if constexpr (std::is_same_v<L, SimLane>)
      run_on<SimLane>(body, 7u);
    else
      run_on<RealLane>(body);
  }
};
using BothLanes = testing::Types<RealLane, SimLane>;
TYPED_TEST_SUITE(Lanes, BothLanes);

TYPED_TEST(Lanes, ParallelGivesAnswersInOrder) {
  this->run([] {
    std::vector<int> children = {3, 1, 2};
    auto answers = parallel(children, [](int child) {
      this_fiber::sleep_for(child * 1ms);
      return child * 10;
    });
    EXPECT_EQ(answers, (std::vector<int>{30, 10, 20}));
  });
}

TYPED_TEST(Lanes, ParallelUntilReturnsWhenEnoughAndFinishesTheRest) {
  this->run([] {
    Nursery rest;
    int finished = 0;
    auto answers = parallel_until(
        rest, std::vector<int>{1, 2, 50},
        [&](int child) {
          this_fiber::sleep_for(child * 1ms);
          ++finished;
          return child;
        },
        [](const auto& got) { return got[0] && got[1]; });
    EXPECT_TRUE(answers[0] && answers[1]);
    EXPECT_FALSE(answers[2]);
    rest.join();
    EXPECT_EQ(finished, 3);
  });
}

TYPED_TEST(Lanes, MutexIsHandedOverInOrder) {
  this->run([] {
    Mutex mutex;
    mutex.lock();
    std::vector<int> order;
    Nursery nursery;
    int queued = 0;
    for (int i = 0; i < 3; ++i) {
      nursery.spawn([&, i] {
        while (queued != i) this_fiber::yield();
        ++queued;
        mutex.lock();
        order.push_back(i);
        mutex.unlock();
      });
    }
    while (queued < 3) this_fiber::yield();
    this_fiber::yield();
    mutex.unlock();
    nursery.join();
    EXPECT_EQ(order, (std::vector<int>{0, 1, 2}));
  });
}

TYPED_TEST(Lanes, WaitTimesOut) {
  this->run([] {
    Condition condition;
    EXPECT_EQ(condition.wait(Lane::current().now() + 2ms), Wake::timed_out);
  });
}

TYPED_TEST(Lanes, CloseCancelsSleepersButNotShieldedOnes) {
  this->run([] {
    Nursery nursery;
    Wake plain = Wake::signaled, shielded = Wake::signaled;
    nursery.spawn([&] { plain = this_fiber::sleep_for(1h); });
    nursery.spawn([&] {
      Shield shield;
      shielded = this_fiber::sleep_for(5ms);
    });
    this_fiber::sleep_for(1ms);
    nursery.close();
    EXPECT_EQ(plain, Wake::canceled);
    EXPECT_EQ(shielded, Wake::timed_out);
  });
}

TYPED_TEST(Lanes, SemaphoreLimitsHowManyRunAtOnce) {
  this->run([] {
    Semaphore semaphore(2);
    int running = 0, most = 0;
    Nursery nursery;
    for (int i = 0; i < 10; ++i) {
      nursery.spawn([&] {
        ASSERT_EQ(semaphore.acquire(), Wake::signaled);
        most = std::max(most, ++running);
        this_fiber::sleep_for(1ms);
        --running;
        semaphore.release();
      });
    }
    nursery.join();
    EXPECT_EQ(most, 2);
  });
}

TYPED_TEST(Lanes, OffloadReturnsTheValue) {
  this->run([] {
    EXPECT_EQ(offload([] { return std::string("done"); }), "done");
    EXPECT_EQ(offload_brief([] { return 42; }), 42);
  });
}

TYPED_TEST(Lanes, FibersKeepTheirOwnCaughtExceptions) {
  this->run([] {
    Nursery nursery;
    std::vector<std::string> seen;
    for (int i = 0; i < 4; ++i) {
      nursery.spawn([&, i] {
        try {
          throw std::runtime_error(std::to_string(i));
        } catch (const std::exception& error) {
          this_fiber::yield();  // forbidden by our style; the switch must survive it all the same
          seen.push_back(error.what());
        }
      });
    }
    nursery.join();
    std::ranges::sort(seen);
    EXPECT_EQ(seen, (std::vector<std::string>{"0", "1", "2", "3"}));
  });
}

TEST(RealLane, AnotherThreadTakesTheLaneOverFromWorkThatBlocks) {
  run_on<RealLane>([] {
    std::atomic<bool> release = false;
    const auto before = std::this_thread::get_id();
    Nursery nursery;
    nursery.spawn([&] {
      offload_brief([&] {
        while (!release) std::this_thread::sleep_for(1ms);
      });
      EXPECT_NE(std::this_thread::get_id(), before);
    });
    // This fiber runs only if the lane goes on while the work above is stuck.
    this_fiber::sleep_for(2ms);
    release = true;
    nursery.join();
  });
}

TEST(RealLane, ManyStuckPiecesOfWorkLeaveTheLaneAlive) {
  run_on<RealLane>([] {
    std::atomic<int> stuck = 0;
    Nursery nursery;
    for (int i = 0; i < 12; ++i) {
      nursery.spawn([&] {
        offload_brief([&] {
          ++stuck;
          while (stuck < 12) std::this_thread::sleep_for(1ms);
        });
      });
    }
    nursery.join();
    EXPECT_EQ(stuck, 12);
  });
}

TEST(RealLane, PostWakesASleepingLane) {
  RealLane lane;
  std::thread other([&] {
    std::this_thread::sleep_for(5ms);
    lane.post([&] { lane.stop(); });
  });
  lane.run();
  other.join();
}

TEST(SimLane, OneSeedGivesOneHistory) {
  auto history = [](std::uint64_t seed) {
    SimLane lane(seed);
    lane.spawn([] {
      Nursery nursery;
      for (int i = 0; i < 20; ++i)
        nursery.spawn([] {
          for (int k = 0; k < 5; ++k) this_fiber::sleep_for(Nanos(Lane::current().random() % 1000));
        });
      nursery.join();
    });
    lane.run();
    return lane.trace_hash();
  };
  EXPECT_EQ(history(1), history(1));
  EXPECT_NE(history(1), history(2));
}

TEST(SimLane, TimeJumpsToTheNextTimer) {
  SimLane lane(1);
  lane.spawn([] { this_fiber::sleep_for(1000h); });
  lane.run();
  EXPECT_GE(lane.now(), 1000h);
}

/// A lane whose clock and turns the test controls.
class ManualLane final : public Lane {
 public:
  using Lane::release_idle_fibers;
  void post(Task task) override { spawn(std::move(task)); }
  Nanos now() const override { return time; }
  FileTime wall_time() const override { return {}; }
  std::uint64_t random() override { return 4; }
  void run_offloaded(Priority, Task& work) override { work(); }
  void run_offloaded_brief(Task& work) override { work(); }
  void stop() override {}
  void run() override {
    while (Fiber* fiber = take_ready()) resume(*fiber);
  }
  void run_burst(int fibers) {
    for (int i = 0; i < fibers; ++i) spawn([] {});
    run();
  }

  Nanos time{0};
};

TEST(Lane, FreesTheFibersThatStayIdle) {
  const auto mappings = [] {
    std::ifstream maps("/proc/self/maps");
    return std::count(std::istreambuf_iterator<char>(maps), {}, '\n');
  };
  ManualLane lane;
  const auto before = mappings();
  for (int round = 0; round < 3; ++round, lane.time += 10s) {
    lane.run_burst(1000);
    EXPECT_FALSE(lane.release_idle_fibers()) << "they are in use";
  }
  EXPECT_GT(mappings(), before + 1000);
  lane.run_burst(10);
  EXPECT_TRUE(lane.release_idle_fibers());
  EXPECT_LT(mappings(), before + 500);
  lane.run_burst(1000);
}

}  // namespace
}  // namespace ashlar
