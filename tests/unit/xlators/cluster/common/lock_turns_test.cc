// Clients that keep changing one object take turns with its lock.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "protocol/compound_keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "xlators/cluster/common/lock/lock_turn.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;
using cluster::LockTurn;

/// Two clients that have the file f open. `order` has the client of each change that has ended.
struct TwoClients {
  explicit TwoClients(SimGroup& group)
      : graphs{group.start_client(), group.start_client()},
        apps{GroupClient(*graphs[0], 1), GroupClient(*graphs[1], 2)} {
    GroupTest::settle();
    make_file(apps[0], "f", std::string(8192, '-'));
    GroupTest::settle();
    fds = {open_file(apps[0], "f"), open_file(apps[1], "f")};
  }
  ~TwoClients() {
    fds = {};
    for (const auto& graph : graphs) graph->stop();
  }
  TwoClients(const TwoClients&) = delete;
  TwoClients& operator=(const TwoClients&) = delete;

  void write(std::size_t client) {
    EXPECT_TRUE(apps.at(client).write(fds.at(client), client * 4096, std::string(2048, 'x')));
  }
  void compete(std::size_t changes_of_each, const std::function<void(std::size_t)>& change) {
    Nursery both;
    for (const std::size_t client : {0, 1})
      both.spawn([&, client] {
        for (std::size_t i = 0; i < changes_of_each; ++i) {
          change(client);
          order.push_back(client);
        }
      });
    both.join();
  }
  /// The lengths of the series of one client's changes, without the last, which nobody waited for.
  std::vector<std::size_t> series() const {
    std::vector<std::size_t> lengths;
    for (std::size_t i = 1, begin = 0; i < order.size(); ++i)
      if (order[i] != order[i - 1]) lengths.push_back(i - std::exchange(begin, i));
    return lengths;
  }

  std::array<std::unique_ptr<Graph>, 2> graphs;
  std::array<GroupClient, 2> apps;
  std::array<FdPtr, 2> fds;
  std::vector<std::size_t> order;
};

/// The holder goes on while the contention notice is on its way.
constexpr std::size_t series_max = LockTurn::uses_max + 8;

class LockTurnsTest : public GroupTest, public testing::WithParamInterface<std::size_t> {
 public:
  static SimGroup::Plan plan() {
    return {.bricks = GetParam() == 0 ? 3U : 6U, .redundancy = GetParam()};
  }
};
INSTANTIATE_TEST_SUITE_P(Redundancies, LockTurnsTest, testing::Values(0, 2));

TEST_P(LockTurnsTest, BusyWritersHandOverAfterALimitedSeries) {
  REQUIRE_BRICKS(simulate(1, plan(), [](SimGroup& group) {
    group.network.faults.delay_max = group.network.faults.delay_min;
    TwoClients two(group);
    two.compete(300, [&](std::size_t client) { two.write(client); });
    const std::vector<std::size_t> series = two.series();
    ASSERT_GE(series.size(), 6U);
    EXPECT_LE(series.size(), 30U);
    EXPECT_LE(std::ranges::max(series), series_max);
  }));
}

TEST_P(LockTurnsTest, ATurnOfSlowWritesEndsOnTime) {
  REQUIRE_BRICKS(simulate(2, plan(), [](SimGroup& group) {
    constexpr Nanos write_time = 10ms;
    TwoClients two(group);
    for (const auto& graph : two.graphs)
      SimGroup::gate(*graph, 0).before = [&](std::string_view fop) {
        if (fop == Write::name) this_fiber::sleep_for(write_time);
        return Errno::ok;
      };
    two.compete(50, [&](std::size_t client) { two.write(client); });
    const std::vector<std::size_t> series = two.series();
    ASSERT_FALSE(series.empty());
    EXPECT_GE(std::ranges::max(series), 5U);
    EXPECT_LE(std::ranges::max(series),
              static_cast<std::size_t>(LockTurn::time_max / write_time + 2));
  }));
}

TEST_P(LockTurnsTest, AHolderThatHasStoppedDoesNotUseUpItsTurn) {
  REQUIRE_BRICKS(simulate(3, plan(), [](SimGroup& group) {
    TwoClients two(group);
    for (std::size_t i = 0; i < 20; ++i) {
      const Nanos began = Lane::current().now();
      two.write(i % 2);
      EXPECT_LT(Lane::current().now() - began, LockTurn::time_max / 2) << i;
    }
  }));
}

class OneKindOfLockTest : public GroupTest {};

TEST_F(OneKindOfLockTest, ClientsTakeTurnsWithADispersedDirectory) {
  REQUIRE_BRICKS(simulate(4, {.bricks = 3, .redundancy = 1}, [](SimGroup& group) {
    TwoClients two(group);
    int files = 0;
    two.compete(100, [&](std::size_t client) {
      EXPECT_TRUE(two.apps.at(client).create(std::to_string(++files)));
    });
    const std::vector<std::size_t> series = two.series();
    ASSERT_FALSE(series.empty());
    EXPECT_LE(series.size(), 30U);
    EXPECT_LE(std::ranges::max(series), series_max);
  }));
}

TEST_F(OneKindOfLockTest, AFileWithAStaleReplicaHasNoTurns) {
  const OptionMap no_heal = {{"data-self-heal", "off"}, {"entry-self-heal", "off"}};
  REQUIRE_BRICKS(simulate(5, {.options = no_heal}, [](SimGroup& group) {
    TwoClients two(group);
    group.stop(2);
    two.write(0);
    group.start(2);
    settle();
    two.compete(50, [&](std::size_t client) { two.write(client); });
    EXPECT_GE(two.series().size(), 30U);
  }));
}

TEST_F(OneKindOfLockTest, TheRmdirOfADispersedDirectoryReleasesItsLock) {
  for (const bool is_older_brick : {false, true}) {
    REQUIRE_BRICKS(simulate(6, {.bricks = 3, .redundancy = 1}, [&](SimGroup& group) {
      TwoClients two(group);
      Rmdir remove{.loc = Loc::of(two.apps[0].root(), "d")};
      remove.loc.inode = make_directory(two.apps[0], two.apps[0].root(), "d");
      settle();
      Gate& gate = SimGroup::gate(*two.graphs[0], 0);
      if (is_older_brick)
        gate.on_xdata = [](Dict& xdata) { xdata.erase(compound_keys::then_unlock_inode); };
      gate.seen.clear();
      EXPECT_TRUE(two.apps[0].send(remove));
      settle();
      // Both directories are locked, and the parent is unlocked.
      EXPECT_EQ(std::ranges::count(gate.seen, Inodelk::name), is_older_brick ? 4 : 3);
      for (std::size_t brick = 0; brick < group.size(); ++brick) EXPECT_EQ(group.locks(brick), 0U);
    }));
  }
}

TEST(TurnHistoryTest, SkipsMoreTurnsAfterEachOneThatServedNothing) {
  cluster::TurnHistory history;
  const auto skipped_after = [&](std::size_t uses) {
    history.record({.ends_at = {}, .idle_max = {}, .uses = uses});
    int skipped = 0;
    while (!history.allow_turn()) ++skipped;
    return skipped;
  };
  for (const int expected : {1, 2, 4, 8, 16, 32, 64, 64}) EXPECT_EQ(skipped_after(1), expected);
  EXPECT_EQ(skipped_after(2), 0);
  EXPECT_EQ(skipped_after(1), 1);
}

using UnlockTest = GroupTest;

TEST_F(UnlockTest, IsNotDeferredWhileAProgramUsesItsFilesAgainRightAfterTheirClose) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      const auto graph = group.start_client();
      GroupClient app(*graph, 1);
      settle();
      std::size_t deferred = 0;
      SimGroup::gate(*graph, 0).on_xdata = [&](const Dict& xdata) {
        deferred += xdata.contains(compound_keys::deferrable) ? 1 : 0;
      };
      const auto count_deferred = [&](const std::string& stem, bool uses_again) {
        settle();
        deferred = 0;
        for (int i = 0; i < 8; ++i) {
          auto made = app.create(stem + std::to_string(i));
          EXPECT_TRUE(made && app.write(made->fd, 0, "text") && app.send(Flush{.fd = made->fd}));
          made->fd = {};
          this_fiber::yield();
          const Truncate again{.loc = Loc::of(app.inode(made->stat)), .offset = 4};
          EXPECT_TRUE(!uses_again || app.send(again));
        }
        return deferred;
      };
      EXPECT_LE(count_deferred("again", true), 2U);
      EXPECT_GE(count_deferred("once", false), 7U);
      graph->stop();
    }));
}

}  // namespace
}  // namespace ashlar
