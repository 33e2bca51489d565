// Virtual xattrs that take locks away.
#include "tests/unit/xlators/features/locks/locks_test.h"

namespace ashlar {
namespace {

class ClearTest : public LocksTest {
 public:
  void with_brick(std::function<void()> body) {
    with_locks([this, body = std::move(body)] {
      child->on<Getxattr>([this](Call&, Getxattr& op) -> Result<DictReply> {
        EXPECT_EQ(op.name_, "trusted.glusterfs.pathinfo");
        EXPECT_TRUE(op.loc.inode->is_root());
        DictReply reply;
        reply.dict.set_text(DictKey(op.name_), pathinfo);
        return reply;
      });
      fd = open();
      body();
      waiters.join();
      fd = {};
    });
  }
  /// The text of the reply, or the name of the error.
  std::string clear(const std::string& name, const InodePtr& on) {
    Call call = call_of(carol, 77);
    auto reply = send(call, Getxattr{.loc = Loc::of(on), .name_ = name});
    return reply ? std::string(reply->dict.get_text(name).value_or("absent"))
                 : std::string(describe(reply.error().code));
  }
  std::string interrupt(const Call& who, const std::string& range) {
    const std::string name = "glusterfs.intrlk.tposix.kblocked." + range;
    Call call = who;
    auto reply = send(call, Fgetxattr{.fd = fd, .name_ = name});
    return reply ? std::string(reply->dict.get_text(name).value_or("absent"))
                 : std::string(describe(reply.error().code));
  }
  std::shared_ptr<Waiter> start_lk(const Call& call, Range range) {
    return start([=, this] { return code(lk(call, fd, Flock::write, range, LockCmd::setlkw)); });
  }

  FdPtr fd;
  std::string pathinfo = "<POSIX(/b:1):host:/b:1/>";
};

TEST_F(ClearTest, TakesPosixLocksAway) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 10}));
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {20, 10}));
    auto first = start_lk(call_of(bob), {0, 5});
    auto second = start_lk(call_of(bob), {20, 5});
    EXPECT_EQ(clear("glusterfs.clrlk.tposix.kblocked.0,0-5", file),
              "host:/b:1/: posix blocked locks=1 granted locks=0");
    settle();
    EXPECT_EQ(first->outcome, Errno::intr);
    EXPECT_FALSE(second->outcome);
    EXPECT_EQ(clear("glusterfs.clrlk.tposix.kgranted.0,0-5", file), "No locks cleared.")
        << "ranges must match exactly";
    EXPECT_EQ(clear("glusterfs.clrlk.tposix.kgranted", file),
              "host:/b:1/: posix blocked locks=0 granted locks=2");
    settle();
    EXPECT_EQ(second->outcome, Errno::ok);
    EXPECT_EQ(clear("glusterfs.clrlk.tposix.kall", file),
              "host:/b:1/: posix blocked locks=0 granted locks=1");
  });
}

TEST_F(ClearTest, TakesInodeLocksAwayInAllDomains) {
  with_brick([&] {
    ASSERT_EQ(inodelk(call_of(alice), Flock::write, {0, 10}, LockCmd::setlk, "one"), Errno::ok);
    ASSERT_EQ(inodelk(call_of(alice), Flock::write, {0, 10}, LockCmd::setlk, "two"), Errno::ok);
    ASSERT_EQ(inodelk(call_of(alice), Flock::write, {50, 0}, LockCmd::setlk, "two"), Errno::ok);
    auto waits = start(
        [this] { return inodelk(call_of(bob), Flock::write, {50, 0}, LockCmd::setlkw, "two"); });
    EXPECT_EQ(clear("glusterfs.clrlk.tinode.kall.0,0-10", file),
              "host:/b:1/: inode blocked locks=0 granted locks=2");
    EXPECT_EQ(clear("glusterfs.clrlk.tinode.kblocked", file),
              "host:/b:1/: inode blocked locks=1 granted locks=0");
    settle();
    EXPECT_EQ(waits->outcome, Errno::again);
    EXPECT_EQ(clear("glusterfs.clrlk.tinode.kall", file),
              "host:/b:1/: inode blocked locks=0 granted locks=1");
    EXPECT_EQ(clear("glusterfs.clrlk.tinode.kall", file), "No locks cleared.");
  });
}

TEST_F(ClearTest, TakesEntryLocksAwayByName) {
  with_brick([&] {
    ASSERT_EQ(entrylk(call_of(alice), "a.b"), Errno::ok);
    ASSERT_EQ(entrylk(call_of(alice), "c"), Errno::ok);
    auto waits = start([this] { return entrylk(call_of(bob), "a.b", EntrylkCmd::lock); });
    EXPECT_EQ(clear("glusterfs.clrlk.tentry.kgranted.a.b", dir),
              "host:/b:1/: entry blocked locks=0 granted locks=1");
    settle();
    EXPECT_EQ(waits->outcome, Errno::ok);
    EXPECT_EQ(clear("glusterfs.clrlk.tentry.kall", dir),
              "host:/b:1/: entry blocked locks=0 granted locks=2");
  });
}

TEST_F(ClearTest, RefusesNonsense) {
  with_brick([&] {
    for (const char* name :
         {"glusterfs.clrlk", "glusterfs.clrlk.tposix", "glusterfs.clrlk.tfoo.kall",
          "glusterfs.clrlk.tposix.kfoo", "glusterfs.clrlk.tposix.kall.foo",
          "glusterfs.clrlk.tposix.kall.0,5", "glusterfs.clrlk.tposix.kall.0,0-5x",
          "glusterfs.clrlk.tentry.kall/x", "glusterfs.clrlk.tposix.kall.0,99999999999999999999-1",
          "glusterfs.intrlk.tinode.kblocked", "glusterfs.intrlk.tposix.kgranted"})
      EXPECT_EQ(clear(name, file), "Invalid argument") << name;
  });
}

TEST_F(ClearTest, NamesItselfWhenStorageDoesNotTellItsPlace) {
  pathinfo = "odd";
  with_brick([&] {
    ASSERT_EQ(entrylk(call_of(alice), "a"), Errno::ok);
    EXPECT_EQ(clear("glusterfs.clrlk.tentry.kall", dir),
              "top: entry blocked locks=0 granted locks=1");
  });
}

TEST_F(ClearTest, InterruptsWhatTheCallersClientWaitsFor) {
  with_brick([&] {
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 10}));
    auto bobs = start_lk(call_of(bob, 1), {0, 5});
    auto bobs_other = start_lk(call_of(bob, 2), {0, 5});
    auto carols = start_lk(call_of(carol), {0, 5});
    EXPECT_EQ(interrupt(call_of(bob, 1), "0,1-5"), "No locks cleared.");
    EXPECT_EQ(interrupt(call_of(bob, 1), "0,0-5"),
              "host:/b:1/: posix blocked locks=1 granted locks=0");
    settle();
    EXPECT_EQ(bobs->outcome, Errno::intr);
    EXPECT_FALSE(bobs_other->outcome) << "another owner waits for the same";
    EXPECT_EQ(interrupt(call_of(bob, 9), "0,0-5"),
              "host:/b:1/: posix blocked locks=1 granted locks=0")
        << "GlusterFS's clients do not say which owner";
    settle();
    EXPECT_EQ(bobs_other->outcome, Errno::intr);
    EXPECT_FALSE(carols->outcome);
    graph->client_gone(*alice);
  });
}

TEST_F(ClearTest, OnlyRootClearsLocksButAnyUserInterrupts) {
  with_brick([&] {
    Call user = call_of(bob);
    user.uid = 1000;
    ASSERT_TRUE(lk(call_of(alice), fd, Flock::write, {0, 5}, LockCmd::setlk));
    const auto cleared =
        send(user, Getxattr{.loc = Loc::of(file), .name_ = "glusterfs.clrlk.tposix.kall"});
    EXPECT_EQ(code(cleared), Errno::perm);
    EXPECT_EQ(code(lk(user, fd, Flock::write, {0, 5}, LockCmd::setlk)), Errno::again);
    EXPECT_EQ(interrupt(user, "0,0-5"), "No locks cleared.");
  });
}

}  // namespace
}  // namespace ashlar
