// A lane that the threads of a program run themselves while they wait for it.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <thread>
#include <vector>

#include "core/runtime/real_lane.h"
#include "core/sync.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

void await_count(const std::atomic<std::uint32_t>& counter, std::uint32_t count) {
  for (std::uint32_t seen = counter.load(); seen < count; seen = counter.load()) counter.wait(seen);
}

class LentLane : public testing::Test {
 protected:
  LentLane() {
    lane_.lend();
    home_ = std::thread([this] { lane_.run(); });
  }
  ~LentLane() override {
    lane_.post([this] { lane_.stop(); });
    home_.join();
  }

  /// As a program's thread calls: returns when `work` is done.
  void call(const std::function<void()>& work) {
    std::atomic<std::uint32_t> is_done = 0;
    lane_.ask(
        [&] {
          work();
          lane_.answered();
          is_done.store(1);
          is_done.notify_all();
        },
        &is_done, true);
    is_done.wait(0);
  }
  std::thread::id thread_of_call() {
    std::thread::id id;
    call([&] { id = std::this_thread::get_id(); });
    return id;
  }

  RealLane lane_;
  std::thread home_;
};

TEST_F(LentLane, WhoCallsAgainAndAgainRunsTheLane) {
  constexpr int calls_max = 1'000'000;
  int calls = 0;
  while (calls < calls_max && thread_of_call() != std::this_thread::get_id()) ++calls;
  EXPECT_LT(calls, calls_max);
}

TEST_F(LentLane, WhoMayNotRunItIsServedAllTheSame) {
  const std::thread::id caller = std::this_thread::get_id();
  for (int i = 0; i < 100; ++i) {
    std::atomic<std::uint32_t> is_done = 0;
    lane_.ask(
        [&] {
          EXPECT_NE(std::this_thread::get_id(), caller);
          lane_.answered();
          is_done.store(1);
          is_done.notify_all();
        },
        &is_done, false);
    is_done.wait(0);
  }
}

TEST_F(LentLane, WhatNobodyWaitsForGoesOn) {
  std::atomic<std::uint32_t> ended = 0;
  for (std::uint32_t i = 0; i < 100; ++i) {
    lane_.ask(
        [&] {
          this_fiber::sleep_for(100us);
          offload([] {});
          lane_.answered();
          ++ended;
          ended.notify_all();
        },
        nullptr, true);
    if (i % 2) continue;
    await_count(ended, i + 1);
  }
  await_count(ended, 100);
}

TEST_F(LentLane, WhatACallLeavesBehindGoesOn) {
  std::atomic<std::uint32_t> ended = 0;
  for (std::uint32_t i = 0; i < 50; ++i) {
    call([&] {
      lane_.spawn([&] {
        this_fiber::sleep_for(100us);
        ++ended;
        ended.notify_all();
      });
    });
    await_count(ended, i + 1);
  }
}

TEST_F(LentLane, AStuckCallerDoesNotKeepTheLane) {
  for (int i = 0; i < 20; ++i) thread_of_call();
  std::atomic<bool> is_stuck = false, may_go_on = false;
  std::thread other([&] {
    while (!is_stuck) std::this_thread::yield();
    call([] {});  // answered while the first one sleeps in a system call
    may_go_on = true;
  });
  call([&] {
    offload_brief([&] {
      is_stuck = true;
      while (!may_go_on) std::this_thread::sleep_for(1ms);
    });
  });
  other.join();
  thread_of_call();
}

TEST_F(LentLane, ManyThreadsGetAllAnswers) {
  int sum = 0;  // the lane's: no two threads run it at a time
  std::vector<std::thread> threads;
  for (int t = 0; t < 6; ++t)
    threads.emplace_back([&, t] {
      for (int i = 0; i < 3000; ++i)
        call([&] {
          if (i % 50 == t) this_fiber::sleep_for(50us);
          if (i % 100 == t) offload([] {});
          offload_brief([] {});
          ++sum;
        });
    });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(sum, 6 * 3000);
}

}  // namespace
}  // namespace ashlar
