// The bricks of a set lose power one after another.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/xlators/cluster/common/backed_up_set.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class OutlivedBrickTest : public BackedUpSetTest {
 public:
  /// The brick loses the changes with its power, and the others run on for some seconds.
  void change_and_lose(std::size_t brick) const {
    back_up(brick);
    change();
    group->cut_power(brick);
    restore(brick);
    settle();
  }
  void cut_all_power() const {
    for (std::size_t brick = 0; brick < group->size(); ++brick) group->cut_power(brick);
  }
  void boot(const std::vector<std::size_t>& bricks) const {
    for (const std::size_t brick : bricks) group->start(brick);
    settle();
  }
  bool has_outlived(std::size_t brick, std::size_t other) const {
    return record_of(brick).survivals.value_or(Survivals()).first(1) >
           record_of(other).survivals.value_or(Survivals()).first(1);
  }
};

TEST_F(OutlivedBrickTest, UndoesNothingThatTheOthersHaveKept) {
  const std::vector<SimGroup::Plan> plans = {
      {}, {.bricks = 2}, {.has_arbiter = true}, {.has_thin_arbiter = true}, {.redundancy = 1}};
  for (std::size_t plan = 0; plan < plans.size(); ++plan)
    for (const std::size_t early : {0U, 1U})
      with(plans[plan], [&] {
        SCOPED_TRACE(fmt::format("plan {}, brick {}", plan, early));
        change_and_lose(early);
        cut_all_power();
        group->start_all();
        settle();
        ASSERT_EQ(reverted(), "");
        if (early == 0) expect_changes();
        run_daemon();
        EXPECT_FALSE(record_of(early).is_unverified);
        restart(1 - early, [&] { expect_changes(); });
      });
}

TEST_F(OutlivedBrickTest, OneReplicaPrevailsOverTwo) {
  with({}, [&] {
    for (const std::size_t brick : {0U, 1U}) back_up(brick);
    change();
    for (const std::size_t brick : {0U, 1U}) group->cut_power(brick);
    for (const std::size_t brick : {0U, 1U}) restore(brick);
    settle();
    cut_all_power();
    boot({0, 1, 2});
    expect_changes();
    run_daemon();
    restart(2, [&] { expect_changes(); });
  });
}

TEST_F(OutlivedBrickTest, WaitsForTheReplicaThatHasRunAsLongAsTheArbiter) {
  with({.has_arbiter = true}, [&] {
    change_and_lose(0);
    cut_all_power();
    boot({0, 2});
    EXPECT_FALSE(GroupClient(*mounted, 2).content("rewritten"));
    boot({1});
    expect_changes();
  });
}

/// While a disk is dead, no daemon can verify the other bricks.
TEST_F(OutlivedBrickTest, YieldsAlthoughAllWereUnverifiedBefore) {
  with({}, [&] {
    cut_all_power();
    boot({0, 1});
    restart(1);
    GroupClient client(*mounted, 2);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "renamed")}));
    settle();
    back_up(0);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "removed")}));
    group->cut_power(0);
    restore(0);
    settle();
    cut_all_power();
    boot({0, 1});
    EXPECT_EQ(client.list(client.root()), std::vector<std::string>{"rewritten"});
    EXPECT_FALSE(client.lookup("removed"));
  });
}

/// Its checkpoints do not bring back what it has lost.
TEST_F(OutlivedBrickTest, CannotCatchUpByOutlivingTheOthersLater) {
  with({}, [&] {
    change_and_lose(0);
    cut_all_power();
    boot({0, 1, 2});
    for (int i = 0; i < 3; ++i) restart(1, settle);
    group->cut_power(1);
    group->cut_power(2);
    settle();
    cut_all_power();
    boot({0, 1, 2});
    expect_changes();
  });
}

TEST_F(OutlivedBrickTest, CatchesUpIfItReturnsWithoutALoss) {
  with({}, [&] {
    restart(0, [&] {
      settle();
      EXPECT_TRUE(has_outlived(1, 0));
    });
    for (const std::size_t brick : {1U, 2U})
      EXPECT_EQ(record_of(brick).survivals, record_of(0).survivals);
  });
}

/// An idle client sends nothing, and so misses no answer.
TEST_F(OutlivedBrickTest, TheDaemonNoticesAServerThatFallsSilent) {
  with({.bricks = 2}, [&] {
    const auto daemon = start_daemon(*group);
    settle();
    group->network.black_hole(SimGroup::host(0), true);
    this_fiber::sleep_for(16s);
    EXPECT_TRUE(has_outlived(1, 0));
    group->network.black_hole(SimGroup::host(0), false);
    daemon->stop();
  });
}

TEST_F(OutlivedBrickTest, YieldsIfItHasReturnedBeforeAnybodyMissedIt) {
  with({}, [&] {
    back_up(0);
    change();
    group->cut_power(0);
    restore(0);
    mounted->stop();
    group->start(0);
    mounted = group->start_client();
    settle();
    cut_all_power();
    boot({0, 1, 2});
    expect_changes();
  });
}

}  // namespace
}  // namespace ashlar
