// The order in which a sweep heals files, and its estimate of the time left.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/reports/report.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "xlators/cluster/common/heal/backlog.h"
#include "xlators/cluster/common/heal/waiting_objects.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

TEST(Backlog, OrdersByMarginThenSizeThenNumber) {
  cluster::Backlog backlog(4);
  backlog.add(0, {.margin = 1, .bytes = 1 << 30});
  backlog.add(2, {.margin = 1, .bytes = 10});
  backlog.add(1, {.margin = 1, .bytes = 20});
  backlog.add(3, {.margin = 0, .bytes = 1 << 30});
  std::vector<std::size_t> order;
  while (backlog.has_next()) order.push_back(backlog.take(0s));
  EXPECT_EQ(order, (std::vector<std::size_t>{3, 1, 2, 0}));
}

TEST(Backlog, CountsWhatOtherDaemonsHaveHealed) {
  constexpr cluster::HealEstimate each{.margin = 1, .bytes = 1 << 20};
  cluster::Backlog backlog(1000);
  EXPECT_TRUE(backlog.progress(1000, 0, true, 0s).is_lower_bound);
  for (std::size_t file = 0; file < 1000; ++file) backlog.add(file, each);
  for (int i = 0; i < 250; ++i) {
    backlog.take(0s);
    backlog.remove(each);
  }
  const HealProgress half = backlog.progress(500, 0, true, 10s);
  EXPECT_EQ(half.files, 500u);
  EXPECT_EQ(half.bytes, 500u << 20);
  EXPECT_EQ(half.seconds_left, 10u);
  EXPECT_FALSE(half.is_lower_bound);
  EXPECT_EQ(backlog.progress(500, 0, false, 10s).seconds_left, 0u);
}

TEST(Backlog, KeepsOnlyThePendingFilesForTheNextSweep) {
  constexpr cluster::HealEstimate each{.margin = 1, .bytes = 1 << 30};
  cluster::Backlog backlog;
  for (int i = 0; i < 3; ++i) backlog.add_unqueued(each, 0s);
  backlog.remove(each);
  backlog.restart({each});
  const HealProgress progress = backlog.progress(1, 0, true, 10s);
  EXPECT_EQ(progress.bytes, each.bytes);
  EXPECT_EQ(progress.seconds_left, 10u);
}

class HealOrderTest : public GroupTest {};

/// Brick 2 misses a small write to each of 24 files, and brick 1 also a large one to `at_risk`.
void make_backlog(SimGroup& group, int at_risk) {
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  const auto write_all = [&](int count, std::size_t bytes) {
    for (int i = 0; i < count; ++i)
      EXPECT_TRUE(client.write(open_file(client, std::to_string(i)), 0, std::string(bytes, 'x')));
    this_fiber::sleep_for(3s);
  };
  for (int i = 0; i < 24; ++i) make_file(client, std::to_string(i), "");
  group.stop(2);
  write_all(24, 10);
  group.stop(1);
  write_all(at_risk, 8192);
  graph->stop();
  group.start_all();
}

TEST_F(HealOrderTest, HealsFilesWithoutAMarginFirst) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{.options = {{"quorum-type", "none"}}},
                                     SimGroup::Plan{.bricks = 6, .redundancy = 2}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      make_backlog(group, 4);
      auto daemon = group.start_client({{"iam-self-heal-daemon", "on"},
                                        {"node-uuid", SimGroup::node_uuid},
                                        {"shd-max-threads", "1"}});
      std::vector<bool> is_at_risk;
      SimGroup::gate(*daemon, 2).on_bytes = [&](std::string_view fop, auto, std::uint64_t size) {
        if (fop == Write::name) is_at_risk.push_back(size > 1024);
        return Errno::ok;
      };
      settle();
      ASSERT_EQ(is_at_risk.size(), 24u);
      // Eight heals run at a time, so their writes may mix with those of the next four.
      EXPECT_EQ(std::count(is_at_risk.begin(), is_at_risk.begin() + 12, true), 4);
      EXPECT_TRUE(index_of(group.path(0)).empty());
      daemon->stop();
    }));
}

TEST_F(HealOrderTest, HealsWhileABrickKeepsReconnecting) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"quorum-type", "none"}}}, [](SimGroup& group) {
    make_backlog(group, 0);
    auto daemon = start_daemon(group);
    // The examination of the files outlasts each connection of brick 1.
    SimGroup::gate(*daemon, 0).before = [](std::string_view fop) {
      if (fop == Lookup::name) this_fiber::sleep_for(2s);
      return Errno::ok;
    };
    for (int turn = 0; turn < 25; ++turn) {
      this_fiber::sleep_for(5s);
      group.stop(1);
      group.start(1);
    }
    const auto& seen = SimGroup::gate(*daemon, 2).seen;
    EXPECT_GT(std::ranges::count(seen, Write::name), 0);
    daemon->stop();
  }));
}

/// Brick 2 misses the creation of two levels of directories, with `files` files in the lower one.
void make_missed_tree(SimGroup& group, int files) {
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  group.stop(2);
  const InodePtr lower = make_directory(client, make_directory(client, client.root(), "a"), "b");
  for (int i = 0; i < files; ++i) make_file(client, lower, std::to_string(i), "data");
  this_fiber::sleep_for(3s);
  graph->stop();
}

TEST_F(HealOrderTest, FillsCreatedFilesBeforeItHasCreatedAllNames) {
  constexpr int files = 200;
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      make_missed_tree(group, files);
      group.start(2);
      auto daemon = start_daemon(group);
      this_fiber::sleep_for(20s);
      const auto& seen = SimGroup::gate(*daemon, 2).seen;
      const auto last_name = std::find(seen.rbegin(), seen.rend(), Mknod::name).base();
      EXPECT_GT(std::count(seen.begin(), last_name, Write::name), files / 2);
      EXPECT_TRUE(index_of(group.path(0)).empty());
      daemon->stop();
    }));
}

TEST(WaitingObjects, SkipsOnlyAfterAFruitlessSweepOnTheSameOccasion) {
  const Gfid known = Gfid::reserved(7);
  cluster::WaitingObjects waiting;
  const auto sweep = [&](std::uint32_t generation, bool is_fruitless) {
    waiting.begin({generation, 0});
    const bool skips = waiting.skips(known);
    EXPECT_FALSE(waiting.skips(Gfid::from_random(1, 2)));
    waiting.add(known);
    if (is_fruitless) waiting.confirm();
    return skips;
  };
  EXPECT_FALSE(sweep(1, true));
  EXPECT_TRUE(sweep(1, false));
  EXPECT_FALSE(sweep(1, true)) << "the last sweep has healed something";
  EXPECT_FALSE(sweep(2, true)) << "a connection has changed";
  for (int i = 1; i < 12; ++i) EXPECT_TRUE(sweep(2, true));
  EXPECT_FALSE(sweep(2, true));
}

TEST_F(HealOrderTest, PostsTheLossAndTheReturnOfQuorum) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    std::vector<std::string> events;
    const ReportSink sink(Lane::current(), [&](const Report& one) {
      if (one.name.starts_with("AFR_")) events.push_back(one.name);
    });
    auto graph = group.start_client();
    settle();
    group.stop(0);
    group.stop(1);
    settle();
    group.start_all();
    settle();
    graph->stop();
    EXPECT_EQ(events, (std::vector<std::string>{"AFR_QUORUM_FAIL", "AFR_QUORUM_MET"}));
  }));
}

}  // namespace
}  // namespace ashlar
