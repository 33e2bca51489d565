// POSIX locks that are kept after a disconnect, and locks that are reclaimed.
#include "protocol/keys.h"
#include "tests/unit/xlators/features/locks/locks_test.h"
#include "xlators/features/locks/locks.h"

namespace ashlar {
namespace {

class ReclaimTest : public LocksTest {
 public:
  /// One connection of a mount, with the file open.
  struct Connection {
    std::string mount;
    ClientPtr client;
    FdPtr fd;
  };
  Connection connect(const std::string& mount) {
    return {mount, ClientPtr(new Client(mount + std::to_string(++connections))), open()};
  }
  /// Ends the connection as protocol/server does.
  void disconnect(Connection& connection) {
    graph->client_gone(*connection.client);
    connection.fd = {};
    graph->client_gone(*connection.client);
  }
  Errno ask(const Connection& from, std::uint32_t type, Range range,
            std::initializer_list<KeyName> flags = {}, LockCmd cmd = LockCmd::setlk) {
    Lk op{.fd = from.fd, .cmd = cmd};
    op.flock = {.type = type, .start = range.start, .len = range.len};
    op.xdata.set_text(lock_keys::claimant, from.mount);
    for (const KeyName flag : flags) op.xdata.set_int(flag, 1);
    Call call = call_of(from.client);
    return code(send(call, std::move(op)));
  }
  /// The mount takes a lock and then loses its connection.
  void lose(const std::string& mount, std::uint32_t type, Range range,
            std::initializer_list<KeyName> flags = {}) {
    Connection connection = connect(mount);
    EXPECT_EQ(ask(connection, type, range, flags), Errno::ok);
    disconnect(connection);
  }
  void hold_and_release(const std::string& mount, std::uint32_t type, Range range) {
    const Connection connection = connect(mount);
    EXPECT_EQ(ask(connection, type, range), Errno::ok);
    EXPECT_EQ(ask(connection, Flock::unlock, range), Errno::ok);
  }
  Errno reclaim(const std::string& mount, std::uint32_t type, Range range) {
    return ask(connect(mount), type, range, {keys::lock_reclaim});
  }

  int connections = 0;
};

TEST_F(ReclaimTest, LocksThatEndedBeforeTheLossDoNotCount) {
  with_locks([&] {
    hold_and_release("b", Flock::write, {});
    lose("a", Flock::write, {});
    EXPECT_EQ(reclaim("a", Flock::write, {}), Errno::ok);
  });
}

TEST_F(ReclaimTest, AConflictingLockInBetweenPreventsTheReclaim) {
  with_locks([&] {
    lose("a", Flock::write, {0, 10});
    lose("a", Flock::read, {10, 10});
    hold_and_release("b", Flock::read, {9, 1});
    hold_and_release("b", Flock::write, {19, 1});
    hold_and_release("c", Flock::read, {10, 10});
    EXPECT_EQ(reclaim("a", Flock::write, {0, 10}), Errno::again);
    EXPECT_EQ(reclaim("a", Flock::read, {10, 10}), Errno::again);
  });
}

TEST_F(ReclaimTest, OtherBytesAndSharedLocksDoNotPreventIt) {
  with_locks([&] {
    lose("a", Flock::read, {10, 10});
    hold_and_release("b", Flock::write, {0, 10});
    hold_and_release("b", Flock::read, {});
    EXPECT_EQ(reclaim("a", Flock::read, {10, 10}), Errno::ok);
  });
}

TEST_F(ReclaimTest, OnlyTheLastOfTwoDisconnectedHoldersGetsTheLockBack) {
  with_locks([&] {
    lose("a", Flock::write, {});
    lose("b", Flock::write, {});
    EXPECT_EQ(reclaim("a", Flock::write, {}), Errno::again);
    EXPECT_EQ(reclaim("b", Flock::write, {}), Errno::ok);
  });
}

TEST_F(ReclaimTest, ALockThatOtherBricksRefusedDoesNotCount) {
  with_locks([&] {
    lose("a", Flock::write, {});
    const Connection other = connect("b");
    EXPECT_EQ(ask(other, Flock::write, {}), Errno::ok);
    EXPECT_EQ(ask(other, Flock::unlock, {}, {lock_keys::rollback}), Errno::ok);
    EXPECT_EQ(reclaim("a", Flock::write, {}), Errno::ok);
  });
}

TEST_F(ReclaimTest, ALockThatIsNewToTheBrickIsGrantedUnlessAnotherCameFirst) {
  with_locks([&] {
    hold_and_release("b", Flock::write, {0, 1});
    EXPECT_EQ(reclaim("a", Flock::write, {1, 1}), Errno::ok);
    EXPECT_EQ(reclaim("a", Flock::write, {0, 1}), Errno::again);
  });
}

TEST_F(ReclaimTest, ALockIsNotReclaimedWhereItsFileHasMigrated) {
  with_locks([&] {
    child->on<Open>([](Call&, Open&) -> Result<Open::Reply> { return Open::Reply{}; });
    Call migrator{.pid = pids::rebalance};
    EXPECT_EQ(code(send(migrator, Open{.loc = Loc::of(file)})), Errno::ok);
    EXPECT_EQ(reclaim("a", Flock::write, {}), Errno::again);
  });
}

TEST_F(ReclaimTest, AMountThatHasCrashedRegainsOnlyTheLocksOfWhichTheBrickHasARecord) {
  with_locks([&] {
    const auto resume = [&](Range range) {
      return ask(connect("a"), Flock::write, range, {keys::lock_reclaim, lock_resume::key});
    };
    EXPECT_EQ(resume({0, 1}), Errno::again);
    lose("a", Flock::write, {0, 1}, {lock_keys::keep});
    EXPECT_EQ(resume({1, 1}), Errno::again);
    EXPECT_EQ(resume({0, 1}), Errno::ok);
  });
}

TEST_F(ReclaimTest, AKeptLockPassesToTheSuccessorWhileOthersWait) {
  with_locks([&] {
    lose("a", Flock::write, {}, {lock_keys::keep});
    const Connection other = connect("b"), successor = connect("a");
    const auto waiter = start([&] { return ask(other, Flock::write, {}, {}, LockCmd::setlkw); });
    EXPECT_EQ(reclaim("c", Flock::write, {}), Errno::again);
    EXPECT_EQ(ask(successor, Flock::write, {}, {keys::lock_reclaim}), Errno::ok);
    this_fiber::sleep_for(2 * locks::Locks::keep_time);
    EXPECT_EQ(waiter->outcome, std::nullopt);
    EXPECT_EQ(ask(successor, Flock::unlock, {}), Errno::ok);
    settle();
    EXPECT_EQ(waiter->outcome, Errno::ok);
  });
}

TEST_F(ReclaimTest, EachKeptLockExpiresInItsOwnTime) {
  with_locks([&] {
    lose("a", Flock::write, {0, 1}, {lock_keys::keep});
    this_fiber::sleep_for(seconds(10));
    lose("c", Flock::write, {1, 1}, {lock_keys::keep});
    const Connection other = connect("b");
    this_fiber::sleep_for(locks::Locks::keep_time - seconds(11));
    EXPECT_EQ(ask(other, Flock::write, {0, 1}), Errno::again);
    this_fiber::sleep_for(seconds(2));
    EXPECT_EQ(ask(other, Flock::write, {0, 1}), Errno::ok);
    EXPECT_EQ(ask(other, Flock::write, {1, 1}), Errno::again);
    this_fiber::sleep_for(seconds(10));
    EXPECT_EQ(ask(other, Flock::write, {1, 1}), Errno::ok);
  });
}

TEST_F(ReclaimTest, ANewRequestOfTheMountEndsTheLocksThatItHasNotReclaimed) {
  with_locks([&] {
    lose("a", Flock::write, {}, {lock_keys::keep});
    const Connection successor = connect("a");
    EXPECT_EQ(ask(successor, Flock::write, {0, 1}), Errno::ok);
    EXPECT_EQ(ask(connect("b"), Flock::write, {1, 1}), Errno::ok);
  });
}

TEST(LockHistory, RefusesWhatItHasForgotten) {
  using locks::LockHistory;
  LockHistory history;
  const auto file = [](std::size_t number) {
    Gfid gfid;
    std::memcpy(gfid.bytes.data(), &number, sizeof number);
    return gfid;
  };
  const locks::LockSummary lost{.owner = 1}, writer{.owner = 2, .is_write = true};
  history.add(file(1), writer);
  for (std::uint64_t reader = 0; reader < LockHistory::locks_of_file_max; ++reader)
    history.add(file(1), {.owner = 3 + reader});
  EXPECT_FALSE(history.allows_reclaim(file(1), lost, {}));
  EXPECT_TRUE(history.allows_reclaim(file(2), lost, {}));
  for (std::size_t number = 2; number < LockHistory::locks_max; ++number)
    history.add(file(number), writer);
  EXPECT_FALSE(history.allows_reclaim(file(2), lost, {}));
  EXPECT_TRUE(history.allows_reclaim(file(2), lost, {lost}));
  EXPECT_TRUE(history.allows_reclaim(file(LockHistory::locks_max - 1), writer, {}));
}

}  // namespace
}  // namespace ashlar
