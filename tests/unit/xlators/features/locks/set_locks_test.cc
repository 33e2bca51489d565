// The POSIX locks of a set, and their waiters, while one brick after another fails.
#include <string>

#include "protocol/keys.h"
#include "tests/unit/xlators/features/locks/locked_volume.h"

namespace ashlar::delegation_test {
namespace {

class SetLocksTest : public LockedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  std::size_t bricks_with_lock_of(std::uint32_t pid, const Gfid& file) {
    std::size_t count = 0;
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      Call root;
      Getactivelk list{.loc = Loc::of(brick_graph(brick)->inodes().intern(file))};
      const auto reply = brick_graph(brick)->find("v-locks")->fop(root, list);
      for (const ActiveLock& lock : reply.value().locks) count += lock.flock.pid == pid ? 1 : 0;
    }
    return count;
  }
  void set_reachable(const std::string& client, std::size_t brick, bool is_reachable) {
    const std::string link = volume.bricks[brick].host + "@" + client;
    network.refuse(link, !is_reachable);
    if (!is_reachable) network.cut(link);
    this_fiber::sleep_for(10s);
  }
};

TEST_P(SetLocksTest, ATesterSeesALockThatTheFirstBrickLacks) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker holder(a, 1), tester(b, 2);
    set_reachable("a", 0, false);
    EXPECT_EQ(holder.set(Flock::read), Errno::ok);
    EXPECT_EQ(tester.test().pid, 1U);
  });
}

TEST_P(SetLocksTest, AHolderAndAWaiterOutlastTheFailureOfEachBrick) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker holder(a, 1), waiter(b, 2);
    set_reachable("a", 0, false);
    EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    const auto fail_in_turn = [&] {
      for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
        set_reachable("a", brick, false);
        set_reachable("a", brick, true);
        EXPECT_EQ(bricks_with_lock_of(1, holder.fd->gfid()), volume.bricks.size());
        stop_brick(brick);
        start_brick(brick);
        this_fiber::sleep_for(20s);
      }
      EXPECT_EQ(holder.write("one"), Errno::ok);
      holder.close();
    };
    together(fail_in_turn, [&] {
      EXPECT_EQ(waiter.wait_for(Flock::write), Errno::ok);
      EXPECT_EQ(waiter.read(3), "one");
    });
    EXPECT_EQ(bricks_with_lock_of(2, waiter.fd->gfid()), volume.bricks.size());
  });
}

TEST_P(SetLocksTest, RivalsThatPollDoNotKeepALockFromABrick) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    use_fast_network();
    Locker holder(a, 1), rival(b, 2);
    EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    set_reachable("a", 0, false);
    const Nanos end = lane.now() + 10s;
    together([&] { set_reachable("a", 0, true); },
             [&] {
               while (lane.now() < end &&
                      bricks_with_lock_of(1, holder.fd->gfid()) < volume.bricks.size())
                 EXPECT_EQ(rival.set(Flock::write), Errno::again);
               EXPECT_LT(lane.now(), end);
             });
  });
}

TEST_P(SetLocksTest, AnUpgradeThatOnlyLaterBricksRefuseKeepsTheReadLock) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    set_reachable("b", 0, false);
    EXPECT_EQ(other.set(Flock::read), Errno::ok);
    EXPECT_EQ(one.set(Flock::read, 5, 1), Errno::ok);
    EXPECT_EQ(one.set(Flock::write), Errno::again);
    EXPECT_EQ(bricks_with_lock_of(1, one.fd->gfid()), volume.bricks.size());
    EXPECT_EQ(Locker(a, 3).set(Flock::read), Errno::ok);
  });
}

TEST_P(SetLocksTest, TwoReadersThatWaitForAnUpgradeDoNotDeadlock) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(one.set(Flock::read), Errno::ok);
    EXPECT_EQ(other.set(Flock::read), Errno::ok);
    const auto upgrade = [](Locker& locker) {
      EXPECT_EQ(locker.wait_for(Flock::write), Errno::ok);
      locker.close();
    };
    together([&] { upgrade(one); }, [&] { upgrade(other); });
  });
}

TEST_P(SetLocksTest, BricksThatNeverHadALockDoNotStandInAfterItsLoss) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    const std::size_t third = volume.bricks.size() / 3;
    const auto set_third = [&](const char* client, std::size_t number, bool is_reachable) {
      for (std::size_t i = 0; i < third; ++i)
        set_reachable(client, number * third + i, is_reachable);
    };
    set_third("a", 0, false);
    EXPECT_EQ(one.set(Flock::write), Errno::ok);
    set_third("a", 1, false);
    set_third("b", 2, false);
    EXPECT_EQ(other.set(Flock::write), Errno::ok);
    other.close();
    for (std::size_t brick = 0; brick < third; ++brick) {  // They forget the other holder.
      stop_brick(brick);
      start_brick(brick);
    }
    set_third("a", 0, true);
    EXPECT_NE(one.write("one"), Errno::ok);
    set_third("a", 1, true);
    EXPECT_EQ(one.set(Flock::unlock), Errno::badfd);
    EXPECT_EQ(Locker(b, 3).read(3), "xxx");
  });
}

TEST_P(SetLocksTest, ALockOutlastsAFailureWhileItIsRestoredOnAnotherBrick) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker holder(a, 1), rival(b, 2);
    const std::size_t count = volume.bricks.size(), third = count / 3;
    for (std::size_t brick = 0; brick < third; ++brick) set_reachable("a", brick, false);
    EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    network.refuse(volume.bricks[0].host + "@a", false);
    while (bricks_with_lock_of(1, holder.fd->gfid()) == count - third)
      this_fiber::sleep_for(round_trip / 4);
    set_reachable("a", count - 1, false);
    EXPECT_EQ(holder.write("one"), Errno::ok);
    EXPECT_EQ(rival.set(Flock::write), Errno::again);
  });
}

TEST_P(SetLocksTest, ARequestAwaitsTheReleaseThatFollowsAFlush) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    use_fast_network();
    Locker holder(a, 1), process(a, 3), rival(b, 2);
    process.fd = holder.fd;  // an flock has another owner than the process that closes the file
    for (int i = 0; i < 3; ++i) EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    EXPECT_TRUE(process.attempt(Flush{}));
    EXPECT_EQ(rival.set(Flock::write), Errno::again) << "only a duplicate was closed";
    process.close();
    together([&] { EXPECT_EQ(rival.set(Flock::write), Errno::ok); },
             [&] {
               this_fiber::sleep_for(100ms);
               holder.fd = {};
             });
  });
}

TEST_P(SetLocksTest, ATesterWaitsForTheReclaimAfterAllBricksHaveRestarted) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    use_fast_network();
    Locker holder(a, 1), tester(b, 2);
    EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      network.refuse(volume.bricks[brick].host + "@a", true);
      stop_brick(brick);
      start_brick(brick);
    }
    this_fiber::sleep_for(1s);
    for (const Brick& brick : volume.bricks) network.refuse(brick.host + "@a", false);
    EXPECT_EQ(tester.test().pid, 1U);
  });
}

TEST_P(SetLocksTest, AnInterruptSparesAnotherOwnerThatWaitsOnAnotherBrick) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker holder(a, 1), interrupted(b, 2), patient(b, 3);
    EXPECT_EQ(holder.set(Flock::write), Errno::ok);
    Nursery waiters;
    set_reachable("b", 0, false);
    waiters.spawn([&] { EXPECT_EQ(interrupted.wait_for(Flock::write), Errno::intr); });
    this_fiber::sleep_for(5s);
    set_reachable("b", 0, true);
    waiters.spawn([&] { EXPECT_EQ(patient.wait_for(Flock::write), Errno::ok); });
    this_fiber::sleep_for(5s);
    Fgetxattr interrupt{.name_ = "glusterfs.intrlk.tposix.kblocked.0,0-0"};
    interrupt.xdata.set_int(lock_keys::same_owner, 1);
    EXPECT_TRUE(interrupted.attempt(interrupt));
    holder.close();
    waiters.join();
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, SetLocksTest, testing::Values("replica3", "4+2"));

}  // namespace
}  // namespace ashlar::delegation_test
