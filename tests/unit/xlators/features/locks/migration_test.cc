// POSIX locks that move to another fd or another brick.
#include "tests/unit/xlators/features/locks/locks_test.h"

namespace ashlar {
namespace {

constexpr KeyName lockinfo_key{"trusted.glusterfs.lockinfo"};

class MigrationTest : public LocksTest {
 public:
  void with_brick(std::function<void()> body) {
    with_locks([this, body = std::move(body)] {
      child->on<Getxattr>([this](Call&, Getxattr& op) -> Result<DictReply> {
        DictReply reply;
        reply.dict.set_text(DictKey(op.name_), pathinfo);
        return reply;
      });
      child->on<Flush>([](Call&, Flush&) -> Result<XdataReply> { return XdataReply{}; });
      fd = open();
      body();
      waiters.join();
      fd = {};
    });
  }
  std::optional<std::string> lockinfo(const FdPtr& of) {
    Call call = call_of(alice);
    auto reply = send(call, Fgetxattr{.fd = of, .name_ = std::string(lockinfo_key.text)});
    EXPECT_TRUE(reply);
    if (!reply || !reply->dict.contains(lockinfo_key)) return {};
    return std::string(*reply->dict.get_bytes(lockinfo_key));
  }
  Errno set_lockinfo(const Call& who, const FdPtr& on, const std::string& value) {
    Call call = who;
    Fsetxattr op{.fd = on};
    op.dict.set_bytes(lockinfo_key, value);
    return code(send(call, op));
  }
  Errno set_key(const char* key, std::int32_t pid = pids::rebalance, bool is_migrated = false) {
    Call call = call_of(carol);
    call.pid = pid;
    Setxattr op{.loc = Loc::of(file)};
    op.dict.set_text(DictKey(key), "1");
    if (is_migrated) op.dict.set_text(DictKey("status"), "1");
    return code(send(call, op));
  }
  Errno begin(std::int32_t pid = pids::rebalance) {
    return set_key("glusterfs.lock-migration-meta-lock", pid);
  }
  Errno end(bool is_migrated) {
    return set_key("glusterfs.lock-migration-meta-unlock", pids::rebalance, is_migrated);
  }
  std::shared_ptr<Waiter> start_lk(const Call& call, std::uint32_t type, LockCmd cmd) {
    return start([=, this] { return code(lk(call, fd, type, {0, 10}, cmd)); });
  }

  FdPtr fd;
  std::string pathinfo = "<POSIX(/b):host:/b/>";
};

TEST_F(MigrationTest, LockinfoIsThereOnlyWhileTheFdHasLocks) {
  with_brick([&] {
    EXPECT_FALSE(lockinfo(fd));
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 10}));
    EXPECT_TRUE(lockinfo(fd));
    const FdPtr other = open();
    EXPECT_FALSE(lockinfo(other));
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::unlock, {0, 10}));
    EXPECT_FALSE(lockinfo(fd));
  });
}

TEST_F(MigrationTest, LockinfoCarriesLocksToAnotherFdAndClient) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice, 5), fd, Flock::write, {0, 10}));
    const std::string value = *lockinfo(fd);
    EXPECT_NE(value.find("<POSIX(/b):host"), std::string::npos);
    FdPtr fresh = open();
    EXPECT_EQ(set_lockinfo(call_of(bob), fresh, value), Errno::ok);
    fd = open();  // the former one is closed
    graph->client_gone(*alice);
    EXPECT_EQ(code(lk(call_of(carol), fd, Flock::write, {0, 1})), Errno::again);
    EXPECT_EQ(code(lk(call_of(bob, 5), fresh, Flock::write, {0, 1})), Errno::ok) << "its holder";
    fresh = {};
    EXPECT_EQ(code(lk(call_of(carol), fd, Flock::write, {0, 1})), Errno::ok);
  });
}

TEST_F(MigrationTest, LockinfoOfAnotherBrickOrLifeMovesNothing) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 10}));
    const std::string value = *lockinfo(fd);
    pathinfo = "<POSIX(/other):host:/other/>";
    const FdPtr fresh = open();
    EXPECT_EQ(set_lockinfo(call_of(bob), fresh, value), Errno::ok);
    EXPECT_FALSE(lockinfo(fresh));
    EXPECT_EQ(set_lockinfo(call_of(bob), fresh, "\x7f\x7f\x7f\x7f nonsense"), Errno::inval);
  });
}

TEST_F(MigrationTest, LockinfoFailsIfItsLocksAreGone) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 10}));
    const std::string value = *lockinfo(fd);
    graph->client_gone(*alice);
    EXPECT_EQ(set_lockinfo(call_of(bob), open(), value), Errno::nolck);
  });
}

TEST_F(MigrationTest, NewLocksWaitWhileTheyAreMovedAndGoOnWhenThatFails) {
  with_brick([&] {
    ASSERT_EQ(begin(), Errno::ok);
    auto lock = start_lk(call_of(alice), Flock::write, LockCmd::setlk);
    EXPECT_FALSE(lock->outcome);
    EXPECT_EQ(end(false), Errno::ok);
    settle();
    EXPECT_EQ(lock->outcome, Errno::ok);
  });
}

TEST_F(MigrationTest, LocksAreElsewhereAfterwards) {
  with_brick([&] {
    ASSERT_EQ(begin(), Errno::ok);
    auto lock = start_lk(call_of(alice), Flock::write, LockCmd::setlkw);
    auto unlock = start_lk(call_of(alice), Flock::unlock, LockCmd::setlk);
    EXPECT_EQ(end(true), Errno::ok);
    settle();
    EXPECT_EQ(lock->outcome, Errno::remote);
    EXPECT_EQ(unlock->outcome, Errno::remote);
    EXPECT_EQ(code(lk(call_of(bob), fd, Flock::write, {})), Errno::remote);
    EXPECT_EQ(code(lk(call_of(bob), fd, Flock::write, {}, LockCmd::getlk)), Errno::ok);
    Call call = call_of(bob);
    EXPECT_EQ(code(send(call, Flush{.fd = fd})), Errno::remote);
  });
}

TEST_F(MigrationTest, OnlyRebalanceMovesLocksAndOneAtATime) {
  with_brick([&] {
    EXPECT_EQ(begin(100), Errno::inval);
    EXPECT_EQ(begin(), Errno::ok);
    EXPECT_EQ(begin(), Errno::inval);
    EXPECT_EQ(end(false), Errno::ok);
    EXPECT_EQ(begin(), Errno::ok);
  });
}

TEST_F(MigrationTest, EndsWithTheClientThatMoves) {
  with_brick([&] {
    ASSERT_EQ(begin(), Errno::ok);
    auto lock = start_lk(call_of(alice), Flock::write, LockCmd::setlk);
    auto stopped = start_lk(call_of(bob), Flock::write, LockCmd::setlk);
    stopped->fiber->request_cancel();
    settle();
    EXPECT_EQ(stopped->outcome, Errno::intr);
    EXPECT_FALSE(lock->outcome);
    graph->client_gone(*carol);
    settle();
    EXPECT_EQ(lock->outcome, Errno::ok);
  });
}

TEST_F(MigrationTest, GivesTheLocksAndTakesThemOver) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice, 5), fd, Flock::read, {0, 10}));
    ASSERT_TRUE(lk(call_of(bob, 6), fd, Flock::write, {20, 0}));
    Call call = call_of(carol);
    auto given = send(call, Getactivelk{.loc = Loc::of(file)});
    ASSERT_TRUE(given);
    ASSERT_EQ(given->locks.size(), 2u);
    EXPECT_EQ(given->locks[0].client_uid, "alice");
    EXPECT_EQ(
        given->locks[1].flock,
        (Flock{
            .type = Flock::write, .start = 20, .pid = 100, .lk_owner = LkOwner::from_number(6)}));
    file = inode(44);
    fd = open();
    EXPECT_EQ(code(send(call, Setactivelk{.loc = Loc::of(file), .locks = given->locks})),
              Errno::ok);
    EXPECT_EQ(code(lk(call_of(carol), fd, Flock::write, {0, 1})), Errno::again);
    EXPECT_EQ(code(lk(call_of(bob, 6), fd, Flock::read, {20, 1})), Errno::ok) << "its own";
    graph->client_gone(*alice);
    EXPECT_EQ(code(lk(call_of(carol), fd, Flock::write, {0, 1})), Errno::ok);
  });
}

TEST_F(MigrationTest, RefusesNonsense) {
  with_brick([&] {
    Call call = call_of(carol);
    EXPECT_EQ(code(send(call, Getactivelk{})), Errno::inval);
    EXPECT_EQ(code(send(call, Setactivelk{})), Errno::inval);
    for (const Flock& flock : {Flock{.type = 2}, Flock{.start = -1}})
      EXPECT_EQ(code(send(call, Setactivelk{.loc = Loc::of(file), .locks = {{.flock = flock}}})),
                Errno::inval);
    EXPECT_TRUE(send(call, Getactivelk{.loc = Loc::of(file)})->locks.empty());
  });
}

}  // namespace
}  // namespace ashlar
