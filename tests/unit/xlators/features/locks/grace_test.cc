// POSIX locks after a restart of the brick.
#include <fcntl.h>

#include "protocol/keys.h"
#include "tests/unit/xlators/features/locks/locks_test.h"

namespace ashlar {
namespace {

constexpr std::string_view mark = "trusted.ashlar.posix-locks";

class GraceTest : public LocksTest {
 public:
  /// The brick with or without the mark of a former life.
  void with_brick(bool is_marked, std::function<void()> body) {
    marked = is_marked;
    before_start = [this] {
      child->on<Getxattr>([this](Call&, Getxattr& op) -> Result<Getxattr::Reply> {
        EXPECT_EQ(op.name_, mark);
        if (!marked) return fail(Errno::nodata);
        Getxattr::Reply reply;
        reply.dict.set_bytes(DictKey(mark), value);
        return reply;
      });
      child->on<Setxattr>([this](Call&, Setxattr& op) -> Result<Setxattr::Reply> {
        EXPECT_TRUE(op.dict.contains(mark));
        marked = true;
        value = op.dict.get_bytes(mark).value_or("");
        return Setxattr::Reply{};
      });
      child->on<Fsyncdir>([](Call&, Fsyncdir&) { return Fsyncdir::Reply{}; });
    };
    with_locks(options, [this, body = std::move(body)] {
      fd = open();
      body();
      waiters.join();
      fd = {};
    });
  }
  std::shared_ptr<Waiter> try_lock(const ClientPtr& client) {
    return start([=, this] { return code(lk(call_of(client), fd, Flock::write, {})); });
  }
  /// Takes a lock and returns its receipt.
  std::int64_t take(const ClientPtr& client, std::int64_t start) {
    const Lk op{
        .fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write, .start = start, .len = 1}};
    return send(call_of(client), op).value().xdata.get_int(lock_keys::receipt).value();
  }
  Errno reclaim(const ClientPtr& client, std::optional<std::int64_t> receipt = {}) {
    Lk op{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}};
    op.xdata.set_int(keys::lock_reclaim, 1);
    if (receipt) op.xdata.set_int(lock_keys::receipt, *receipt);
    return code(send(call_of(client), std::move(op)));
  }
  template <class F>
  Result<typename F::Reply> send(Call call, F op) {
    return XlatorTest::send(call, std::move(op));
  }

  OptionMap options;
  bool marked = false;
  std::string value = "1";  ///< As earlier releases wrote it.
  FdPtr fd;
};

TEST_F(GraceTest, AFreshBrickLetsNobodyWaitAndIsMarkedByTheFirstLock) {
  with_brick(false, [&] {
    auto alices = try_lock(alice);
    EXPECT_EQ(alices->outcome, Errno::ok);
    EXPECT_TRUE(marked);
  });
}

TEST_F(GraceTest, AStrangerWaitsUntilTheHolderIsBack) {
  with_brick(true, [&] {
    auto bobs = try_lock(bob);
    EXPECT_EQ(bobs->outcome, std::nullopt);
    this_fiber::sleep_for(seconds(3));
    EXPECT_EQ(reclaim(alice), Errno::ok);
    this_fiber::sleep_for(seconds(3));
    EXPECT_EQ(bobs->outcome, Errno::again);
    EXPECT_TRUE(marked);
  });
}

TEST_F(GraceTest, NoGracePeriodFollowsOneInWhichNobodyCameBack) {
  with_brick(true, [&] { this_fiber::sleep_for(seconds(6)); });
  with_brick(true, [&] { EXPECT_EQ(try_lock(bob)->outcome, Errno::ok); });
  with_brick(true, [&] { EXPECT_EQ(try_lock(alice)->outcome, std::nullopt); });
}

TEST_F(GraceTest, AMandatoryLockBlocksIoBeforeItIsReclaimed) {
  options["mandatory-locking"] = "forced";
  with_brick(true, [&] {
    const auto bobs =
        start([&] { return code(send(call_of(bob), Truncate{.loc = Loc::of(fd->inode())})); });
    const auto carols = start([&] {
      return code(send(call_of(carol), Open{.loc = Loc::of(fd->inode()), .flags = O_TRUNC}));
    });
    EXPECT_EQ(reclaim(alice), Errno::ok);
    this_fiber::sleep_for(seconds(6));
    EXPECT_EQ(bobs->outcome, Errno::again);
    EXPECT_EQ(carols->outcome, Errno::again);
  });
}

TEST_F(GraceTest, ARestartDoesNotHideThatAnotherOwnerHasHadALock) {
  std::int64_t alices = 0, carols = 0;
  with_brick(false, [&] {
    alices = take(alice, 0);
    carols = take(carol, 1);
    graph->client_gone(*alice);
    graph->client_gone(*carol);
    take(bob, 0);
  });
  with_brick(true, [&] { this_fiber::sleep_for(seconds(6)); });
  with_brick(true, [&] {
    EXPECT_EQ(reclaim(alice, alices), Errno::again);
    EXPECT_EQ(reclaim(carol, carols), Errno::ok);
  });
}

TEST_F(GraceTest, AHolderThatMissedAWholeProcessWithNewLocksIsRefused) {
  std::int64_t alices = 0, carols = 0;
  with_brick(false, [&] {
    alices = take(alice, 0);
    carols = take(carol, 1);
  });
  with_brick(true, [&] { EXPECT_EQ(reclaim(carol, carols), Errno::ok); });
  with_brick(true, [&] { EXPECT_EQ(reclaim(alice, alices), Errno::ok); });
  with_brick(true, [&] { take(bob, 0); });
  with_brick(true, [&] { EXPECT_EQ(reclaim(alice, alices), Errno::again); });
}

}  // namespace
}  // namespace ashlar
