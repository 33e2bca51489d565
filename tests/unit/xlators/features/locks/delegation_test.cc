// A client that alone uses a file grants the file's POSIX locks itself.
#include <cstdint>
#include <functional>
#include <string>

#include "protocol/cluster/lock_delegation.h"
#include "tests/unit/xlators/features/locks/locked_volume.h"

namespace ashlar::delegation_test {
namespace {

class LockDelegationTest : public LockedVolumeTest,
                           public testing::WithParamInterface<const char*> {
 public:
  void run_clients(const std::function<void(App&, App&)>& body) { run_with_file(GetParam(), body); }

  /// Locks and unlocks, and returns the round trips of that.
  std::int64_t cycle(Locker& locker) {
    return trips_of([&] {
      EXPECT_EQ(locker.set(Flock::write, 1000, 1), Errno::ok);
      EXPECT_EQ(locker.set(Flock::unlock, 1000, 1), Errno::ok);
    });
  }
  void get_delegation(Locker& locker) {
    cycle(locker);
    cycle(locker);
    EXPECT_EQ(cycle(locker), 0) << "the client has no delegation";
  }
  /// The bricks notice at once. With `is_silent`, the client does not.
  void disconnect(const std::string& client, bool is_silent = false) {
    for (const Brick& brick : volume.bricks) {
      const std::string link = brick.host + "@" + client;
      network.refuse(link, true);
      is_silent ? network.black_hole(link, true) : network.cut(link);
    }
  }
  void reconnect(const std::string& client) {
    for (const Brick& brick : volume.bricks) {
      network.refuse(brick.host + "@" + client, false);
      network.black_hole(brick.host + "@" + client, false);
    }
    this_fiber::sleep_for(5s);
  }
};

TEST_P(LockDelegationTest, LocksOfSeveralProcessesCostNothingAndExcludeEachOther) {
  run_clients([&](App& a, App&) {
    Locker one(a, 1), other(a, 2);
    get_delegation(one);
    const std::int64_t trips = trips_of([&] {
      EXPECT_EQ(one.set(Flock::read, 0, 10), Errno::ok);
      EXPECT_EQ(other.wait_for(Flock::read, 5, 10), Errno::ok);
      EXPECT_EQ(one.set(Flock::write, 0, 5), Errno::ok);
    });
    EXPECT_EQ(trips, 0);
    EXPECT_EQ(one.set(Flock::write, 0, 6), Errno::again);
    EXPECT_EQ(other.set(Flock::read, 4, 1), Errno::again);
    EXPECT_EQ(one.test(0, 5).type, Flock::unlock);
    one.close();
    EXPECT_EQ(other.set(Flock::write), Errno::ok);
  });
}

/// SQLite removes its journal just before it unlocks the database.
TEST_P(LockDelegationTest, TheDelegationOutlastsAChangeOfNames) {
  run_clients([&](App& a, App&) {
    Locker one(a, 1);
    a.create(a.name("journal"), "x");
    get_delegation(one);
    a.send(Unlink{.loc = a.name("journal")});
    EXPECT_EQ(cycle(one), 0);
  });
}

TEST_P(LockDelegationTest, ALocalWaiterGetsTheLockWhenItIsReleased) {
  run_clients([&](App& a, App&) {
    Locker one(a, 1), other(a, 2);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write), Errno::ok);
    bool is_released = false;
    together(
        [&] {
          EXPECT_EQ(other.wait_for(Flock::write), Errno::ok);
          EXPECT_TRUE(is_released);
        },
        [&] {
          this_fiber::sleep_for(1s);
          is_released = true;
          EXPECT_EQ(one.set(Flock::unlock), Errno::ok);
        });
  });
}

TEST_P(LockDelegationTest, AnotherClientMeetsExactlyTheLocksThatAreHeld) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(one.set(Flock::write, 50, 10), Errno::ok);  // the bricks have this one at first
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::unlock, 50, 5), Errno::ok);
    EXPECT_EQ(one.set(Flock::read, 0, 10), Errno::ok);
    EXPECT_EQ(one.set(Flock::read, 10, 10), Errno::ok);
    const Flock found = other.test(5, 1);
    EXPECT_EQ(found.type, Flock::read);
    EXPECT_EQ(found.len, 20);
    EXPECT_EQ(found.pid, 1U);
    EXPECT_EQ(other.set(Flock::write, 20, 35), Errno::ok);
    EXPECT_EQ(other.set(Flock::read, 55, 1), Errno::again);
    EXPECT_EQ(one.set(Flock::read, 20, 1), Errno::again);
  });
}

TEST_P(LockDelegationTest, TheNextHolderWaitsForTheWriteBackOfAMappingWithoutALimit) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    const Gfid file = a.stat("f").gfid;
    const auto tell_connections = [&](std::uint32_t request) {
      Call call;
      Ipc op{.op = request};
      op.xdata.set_gfid(mapped_writes::file_key, file);
      for (const auto& xlator : a.graph().xlators())
        EXPECT_TRUE(xlator->type() != "protocol/client" || xlator->fop(call, op));
    };
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write, 0, 1), Errno::ok);
    tell_connections(mapped_writes::hold_ipc);
    bool is_written = false;
    together(
        [&] {
          EXPECT_EQ(other.wait_for(Flock::write), Errno::ok);
          EXPECT_TRUE(is_written);
        },
        [&] {
          // The write-back may depend on the client's own requests, so these must end.
          EXPECT_EQ(one.set(Flock::unlock), Errno::ok);
          EXPECT_EQ(one.set(Flock::write), Errno::notconn);
          this_fiber::sleep_for(10s);
          is_written = true;
          tell_connections(mapped_writes::release_ipc);
        });
  });
}

TEST_P(LockDelegationTest, AnIdleHolderFailsNoRequestAndBacksOff) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    EXPECT_LE(cycle(other), 3);
    for (int i = 0; i < 3; ++i) EXPECT_EQ(cycle(one), 2);
    this_fiber::sleep_for(6s);
    get_delegation(one);
  });
}

TEST_P(LockDelegationTest, LocksOutliveTheTermAndTheDescriptorThatAskedForIt) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), second(a, 2), other(b, 3);
    get_delegation(one);
    EXPECT_EQ(second.set(Flock::write, 0, 1), Errno::ok);
    one.close();
    this_fiber::sleep_for(10s);
    get_delegation(second);
    EXPECT_EQ(second.set(Flock::write, 1, 1), Errno::ok);
    this_fiber::sleep_for(10s);
    for (const std::int64_t byte : {0, 1}) EXPECT_EQ(other.set(Flock::read, byte, 1), Errno::again);
    second.close();
    EXPECT_EQ(other.set(Flock::write), Errno::ok);
  });
}

TEST_P(LockDelegationTest, LocksOutliveTheDescriptorThatCreatedTheFile) {
  run_clients([&](App& a, App& b) {
    use_fast_network();
    Locker creator(a, 1);
    a.send(Unlink{.loc = a.name("f")});
    creator.fd = a.send(Create{.loc = a.name("f"), .flags = O_RDWR | O_CREAT, .mode = 0644}).fd;
    Locker second(a, 2);
    for (int i = 0; i < 3; ++i) cycle(creator);
    EXPECT_EQ(time_of([&] { EXPECT_EQ(second.set(Flock::write), Errno::ok); }), 0s);
    creator.close();
    this_fiber::sleep_for(100ms);
    EXPECT_EQ(Locker(b, 3).set(Flock::read), Errno::again);
  });
}

TEST_P(LockDelegationTest, CachesAreKeptOnlyUntilAnotherClientChangesTheFile) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    const Nanos invalidated_at = lane.now();
    const auto keeps_cache = [&] {
      const Result<Lk::Reply> reply = one.request(LockCmd::setlk, Flock::read, 0, 0);
      return lock_delegation::keeps_cache(reply.value().xdata, invalidated_at);
    };
    EXPECT_TRUE(keeps_cache());
    EXPECT_EQ(other.write("new"), Errno::ok);
    EXPECT_FALSE(keeps_cache());
    EXPECT_EQ(one.read(3), "new");
    this_fiber::sleep_for(10s);
    get_delegation(one);
    EXPECT_FALSE(keeps_cache());
  });
}

TEST_P(LockDelegationTest, ALockIsReclaimedAfterALostConnection) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(other.set(Flock::write), Errno::ok);  // this enters the history
    EXPECT_EQ(other.set(Flock::unlock), Errno::ok);
    this_fiber::sleep_for(10s);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write, 0, 1), Errno::ok);
    disconnect("a");
    reconnect("a");
    EXPECT_EQ(other.set(Flock::write, 0, 1), Errno::again);
    EXPECT_EQ(one.write("one"), Errno::ok);
  });
}

TEST_P(LockDelegationTest, ADescriptorFailsIfAnotherClientHasHadItsLock) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write), Errno::ok);
    disconnect("a");
    EXPECT_LE(cycle(other), 22);
    reconnect("a");
    EXPECT_NE(one.write("one"), Errno::ok);
    EXPECT_EQ(other.read(3), "xxx");
  });
}

TEST_P(LockDelegationTest, AClientThatIsCutOffStopsGrantingBeforeTheBricksGrant) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    disconnect("a", true);
    // The bricks end the sessions, and the client does not learn of it.
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      stop_brick(brick);
      start_brick(brick);
    }
    this_fiber::sleep_for(4s);
    EXPECT_EQ(other.set(Flock::write), Errno::ok);
    EXPECT_NE(one.set(Flock::write), Errno::ok);
  });
}

TEST_P(LockDelegationTest, TheBricksWaitForTheTermOfADisconnectedHolder) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    disconnect("a");
    EXPECT_GE(time_of([&] { EXPECT_EQ(other.set(Flock::write), Errno::ok); }),
              lock_delegation::client_term);
  });
}

TEST_P(LockDelegationTest, ASilentHolderCountsAsAConflictAndDelaysAChangeOnlyForItsTerm) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write), Errno::ok);
    disconnect("a", true);
    EXPECT_LT(time_of([&] { EXPECT_EQ(other.write("new"), Errno::ok); }), 4s);
    EXPECT_EQ(other.set(Flock::write), Errno::again);
    EXPECT_LT(time_of([&] { EXPECT_EQ(other.test().type, Flock::write); }), 1s);
  });
}

TEST_P(LockDelegationTest, TheLocksOfARestartableMountAreKeptAfterItsConnection) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    one.xdata.set_int(lock_keys::keep, 1);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write, 0, 1), Errno::ok);
    disconnect("a");
    EXPECT_EQ(other.set(Flock::write, 0, 1), Errno::again);
    reconnect("a");
    EXPECT_LE(cycle(other), 2);
    EXPECT_EQ(other.set(Flock::write, 0, 1), Errno::again);
    EXPECT_EQ(one.write("one"), Errno::ok);
  });
}

TEST_P(LockDelegationTest, AnotherClientsLostReadLockSurvivesRepeatedReadLocks) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(other.set(Flock::read, 0, 1), Errno::ok);
    disconnect("b");
    this_fiber::sleep_for(10s);
    for (int i = 0; i < 3; ++i) EXPECT_EQ(one.set(Flock::read, 0, 1), Errno::ok);
    reconnect("b");
    EXPECT_EQ(other.write("new"), Errno::ok);
  });
}

TEST_P(LockDelegationTest, ALockThatWasClearedDoesNotComeBack) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write, 0, 1), Errno::ok);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      Call root;
      Getxattr clear{.loc = Loc::of(brick_graph(brick)->inodes().intern(one.fd->gfid())),
                     .name_ = "glusterfs.clrlk.tposix.kall"};
      EXPECT_TRUE(brick_graph(brick)->find("v-locks")->fop(root, clear));
    }
    this_fiber::sleep_for(10s);
    for (int i = 0; i < 3; ++i) EXPECT_EQ(cycle(one), 2);
    EXPECT_EQ(other.set(Flock::write, 0, 1), Errno::ok);
  });
}

TEST_P(LockDelegationTest, ThereIsNoDelegationWithLeases) {
  volume.options["features.leases"] = "on";
  run_clients([&](App& a, App&) {
    Locker one(a, 1);
    for (int i = 0; i < 4; ++i) EXPECT_GE(cycle(one), 2);
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, LockDelegationTest, testing::Values("1", "2x3", "4+2"));

class DegradedLockDelegationTest : public LockDelegationTest {};

TEST_P(DegradedLockDelegationTest, ALockIsDelegatedAndRecalledWhileABrickIsDown) {
  run_clients([&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    stop_brick(0);
    this_fiber::sleep_for(1s);
    get_delegation(one);
    EXPECT_EQ(one.set(Flock::write), Errno::ok);
    EXPECT_EQ(other.set(Flock::write), Errno::again);
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, DegradedLockDelegationTest, testing::Values("replica3", "4+2"));

}  // namespace
}  // namespace ashlar::delegation_test
