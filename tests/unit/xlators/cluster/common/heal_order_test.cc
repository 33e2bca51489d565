// The order in which a sweep heals files, and its estimate of the time left.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "xlators/cluster/common/heal/backlog.h"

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

class HealOrderTest : public GroupTest {};

TEST_F(HealOrderTest, HealsFilesWithOneGoodCopyFirst) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"quorum-type", "none"}}}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const auto write_all = [&](int count, std::string_view text) {
      for (int i = 0; i < count; ++i)
        EXPECT_TRUE(client.write(open_file(client, std::to_string(i)), 0, text));
      this_fiber::sleep_for(3s);
    };
    for (int i = 0; i < 40; ++i) make_file(client, std::to_string(i), "");
    group.stop(2);
    write_all(40, "two copies");
    group.stop(1);
    write_all(4, "only one copy");
    graph->stop();
    group.start_all();
    auto daemon = start_daemon(group);
    std::vector<bool> is_at_risk;
    SimGroup::gate(*daemon, 2).on_bytes = [&](std::string_view fop, std::uint64_t,
                                              std::uint64_t size) {
      if (fop == Write::name)
        is_at_risk.push_back(size == std::string_view("only one copy").size());
      return Errno::ok;
    };
    settle();
    ASSERT_EQ(is_at_risk.size(), 40u);
    // Four heals run at a time, so their writes may mix with those of the next four.
    EXPECT_EQ(std::count(is_at_risk.begin(), is_at_risk.begin() + 8, true), 4);
    EXPECT_TRUE(index_of(group.path(0)).empty());
    daemon->stop();
  }));
}

}  // namespace
}  // namespace ashlar
