// unlink, rmdir and rename of inodes that clients have locked.
#include "protocol/lock_keys.h"
#include "tests/unit/xlators/features/locks/locks_test.h"

namespace ashlar {
namespace {

class RemovalTest : public LocksTest {
 public:
  void with_tree(std::function<void()> body) {
    with_locks([this, body = std::move(body)] {
      child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
        if (op.loc.name == "absent") return fail(Errno::noent);
        return Lookup::Reply{.stat = {.gfid = file->gfid(), .mode = S_IFREG}};
      });
      child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> { return ParentReply{}; });
      child->on<Rmdir>([](Call&, Rmdir&) -> Result<ParentReply> { return ParentReply{}; });
      child->on<Rename>([](Call&, Rename&) -> Result<Rename::Reply> { return Rename::Reply{}; });
      body();
    });
  }
  std::shared_ptr<Waiter> start_unlink(const ClientPtr& client, std::string name = "f") {
    return start([=, this] {
      Call call = call_of(client);
      return code(send(call, Unlink{.loc = Loc::of(dir, name)}));
    });
  }
  std::size_t seen(std::string_view fop) const {
    return static_cast<std::size_t>(std::ranges::count(child->seen, fop));
  }
  Errno lock(const ClientPtr& client, std::uint64_t owner = 1, LockCmd cmd = LockCmd::setlk,
             std::string domain = "volume") {
    return inodelk(call_of(client, owner), Flock::write, {}, cmd, std::move(domain));
  }
  Errno unlock(const ClientPtr& client, std::uint64_t owner = 1, std::string domain = "volume") {
    return inodelk(call_of(client, owner), Flock::unlock, {}, LockCmd::setlk, std::move(domain));
  }
};

TEST_F(RemovalTest, AsksForNoNamesWhileNoOtherClientHasLocks) {
  with_tree([&] {
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok);
    ASSERT_EQ(lock(alice), Errno::ok);
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok) << "its own lock is no obstacle";
    EXPECT_EQ(unlock(alice), Errno::ok);
    ASSERT_EQ(lock(bob), Errno::ok);
    EXPECT_EQ(unlock(bob), Errno::ok);
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok);
    EXPECT_EQ(seen("lookup"), 0u);
  });
}

TEST_F(RemovalTest, WaitsForTheLocksOfOtherClientsAndTellsThem) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto unlink = start_unlink(alice);
    EXPECT_FALSE(unlink->outcome);
    EXPECT_EQ(seen("unlink"), 0u);
    ASSERT_EQ(events.size(), 1u);
    EXPECT_EQ(std::get<InodelkContention>(events[0]).client, bob);
    EXPECT_EQ(unlock(bob), Errno::ok);
    settle();
    EXPECT_EQ(unlink->outcome, Errno::ok);
    EXPECT_EQ(seen("unlink"), 1u);
  });
}

TEST_F(RemovalTest, AlsoOfDirectoriesAndOfTheTargetOfARename) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto rmdir = start([this] {
      Call call = call_of(alice);
      return code(send(call, Rmdir{.loc = Loc::of(dir, "f")}));
    });
    auto onto = start([this] {
      Call call = call_of(alice);
      return code(send(call, Rename{.from = Loc::of(dir, "other"), .to = Loc::of(dir, "f")}));
    });
    EXPECT_FALSE(rmdir->outcome);
    EXPECT_FALSE(onto->outcome);
    graph->client_gone(*bob);
    settle();
    EXPECT_EQ(rmdir->outcome, Errno::ok);
    EXPECT_EQ(onto->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, DoesNotWaitForLocksThatPrecedeTheLockOnItsName) {
  with_tree([&] {
    for (const char* domain : {"ashlar.file.copy", "dht.file.rename", "dht.layout.heal"})
      ASSERT_EQ(inodelk(call_of(bob), Flock::write, {}, LockCmd::setlk, domain), Errno::ok);
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, AnUnlinkYieldsToTheFileLockOrIgnoresItAsItAsks) {
  with_tree([&] {
    ASSERT_EQ(lock(bob, 1, LockCmd::setlk, file_lock::domain), Errno::ok);
    Call call = call_of(alice);
    Unlink op{.loc = Loc::of(dir, "f")};
    file_lock::yield_to_holder(op.xdata);
    const Result<Unlink::Reply> refused = send(call, op);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(file_lock::has_yielded(refused.error()));
    EXPECT_EQ(seen("unlink"), 0u);
    file_lock::ignore_holder(op.xdata);
    EXPECT_EQ(start([&] { return code(send(call, op)); })->outcome, Errno::ok);
  });
}

/// Another thread of the client may be renaming the file.
TEST_F(RemovalTest, AnUnlinkYieldsToTheFileLockOfItsOwnClient) {
  with_tree([&] {
    ASSERT_EQ(lock(alice, 1, LockCmd::setlk, file_lock::domain), Errno::ok);
    Call call = call_of(alice);
    Unlink op{.loc = Loc::of(dir, "f")};
    file_lock::yield_to_holder(op.xdata);
    const Result<Unlink::Reply> refused = send(call, op);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(file_lock::has_yielded(refused.error()));
    EXPECT_EQ(seen("unlink"), 0u);
  });
}

TEST_F(RemovalTest, TheHolderOfTheFileLockDoesNotFindANameThatIsBeingRemoved) {
  with_tree([&] {
    child->on<Unlink>([](Call&, Unlink&) -> Result<ParentReply> {
      this_fiber::sleep_for(seconds(10));
      return ParentReply{};
    });
    const auto unlink = start_unlink(alice);
    ASSERT_EQ(lock(bob, 1, LockCmd::setlk, file_lock::domain), Errno::ok);
    Call call = call_of(bob);
    EXPECT_TRUE(send(call, Lookup{.loc = Loc::of(dir, "other")}));
    EXPECT_FALSE(unlink->outcome);
    EXPECT_TRUE(send(call, Lookup{.loc = Loc::of(dir, "f")}));
    EXPECT_EQ(unlink->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, OnlyTheUnlinkOfAnOlderClientWaitsForTheFileLock) {
  with_tree([&] {
    ASSERT_EQ(lock(bob, 1, LockCmd::setlk, file_lock::domain), Errno::ok);
    Call call = call_of(alice);
    const Rename onto{.from = Loc::of(dir, "other"), .to = Loc::of(dir, "f")};
    EXPECT_EQ(start([&] { return code(send(call, onto)); })->outcome, Errno::ok);
    Unlink cleanup{.loc = Loc::of(dir, "f")};
    cleanup.xdata.set_int(keys::internal_fop, 1);
    EXPECT_EQ(start([&] { return code(send(call, cleanup)); })->outcome, Errno::ok);
    auto older = start_unlink(alice);
    EXPECT_FALSE(older->outcome);
    EXPECT_EQ(unlock(bob, 1, file_lock::domain), Errno::ok);
    settle();
    EXPECT_EQ(older->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, WaitsForAnApplicationOnANoRootSquashMount) {
  with_tree([&] {
    Call user = call_of(bob);
    user.pid = pids::no_root_squash;
    ASSERT_EQ(inodelk(user, Flock::write, {}), Errno::ok);
    auto unlink = start_unlink(alice);
    EXPECT_FALSE(unlink->outcome);
    EXPECT_EQ(inodelk(user, Flock::unlock, {}), Errno::ok);
    settle();
    EXPECT_EQ(unlink->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, DoesNotWaitForInternalHoldersOrForOtherInodes) {
  with_tree([&] {
    Call heal = call_of(bob);
    heal.pid = pids::self_heal;
    ASSERT_EQ(inodelk(heal, Flock::write, {}), Errno::ok);
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok);
    const InodePtr other = inode(33);
    Call call = call_of(carol);
    ASSERT_TRUE(send(call, Inodelk{.loc = Loc::of(other), .volume = "volume"}));
    EXPECT_EQ(start_unlink(alice)->outcome, Errno::ok);
    EXPECT_EQ(start_unlink(alice, "absent")->outcome, Errno::ok) << "the child has the say";
  });
}

TEST_F(RemovalTest, HoldsNewLocksBackUnlessTheirClientHasOne) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto unlink = start_unlink(alice);
    EXPECT_EQ(lock(carol, 1, LockCmd::setlk, "other"), Errno::again);
    auto carols = start([this] { return lock(carol, 1, LockCmd::setlkw, "other"); });
    EXPECT_FALSE(carols->outcome);
    EXPECT_EQ(lock(bob, 2, LockCmd::setlk, "other"), Errno::ok) << "it has begun";
    Call heal = call_of(carol, 3);
    heal.pid = pids::self_heal;
    EXPECT_EQ(inodelk(heal, Flock::write, {}, LockCmd::setlk, "third"), Errno::ok);
    EXPECT_EQ(unlock(bob), Errno::ok);
    settle();
    EXPECT_FALSE(unlink->outcome) << "bob has another lock";
    EXPECT_EQ(unlock(bob, 2, "other"), Errno::ok);
    settle();
    EXPECT_EQ(unlink->outcome, Errno::ok);
    EXPECT_EQ(carols->outcome, Errno::ok) << "served after the removal";
  });
}

TEST_F(RemovalTest, ServesLocksThatWaitedBeforeItCame) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto carols = start([this] { return lock(carol, 1, LockCmd::setlkw); });
    auto unlink = start_unlink(alice);
    EXPECT_EQ(unlock(bob), Errno::ok);
    settle();
    EXPECT_EQ(carols->outcome, Errno::ok);
    EXPECT_FALSE(unlink->outcome);
    EXPECT_EQ(unlock(carol), Errno::ok);
    settle();
    EXPECT_EQ(unlink->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, GoesAheadWhenHoldersNeverLetGo) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto unlink = start_unlink(alice);
    this_fiber::sleep_for(seconds(59));
    EXPECT_FALSE(unlink->outcome);
    this_fiber::sleep_for(seconds(2));
    EXPECT_EQ(unlink->outcome, Errno::ok);
  });
}

TEST_F(RemovalTest, LetsAFiberThatIsAskedToStopGo) {
  with_tree([&] {
    ASSERT_EQ(lock(bob), Errno::ok);
    auto unlink = start_unlink(alice);
    auto carols = start([this] { return lock(carol, 1, LockCmd::setlkw, "other"); });
    unlink->fiber->request_cancel();
    settle();
    EXPECT_EQ(unlink->outcome, Errno::intr);
    EXPECT_EQ(seen("unlink"), 0u);
    EXPECT_EQ(carols->outcome, Errno::ok) << "nothing is being removed any more";
  });
}

}  // namespace
}  // namespace ashlar
