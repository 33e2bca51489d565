#include <fcntl.h>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;
using K = KernelSide;

class FuseLocks : public FuseTest {
 public:
  void with_file(std::function<void()> body) {
    with({}, [&] {
      script_opens(*child);
      file = lookup("f2");
      handle = open(file, O_RDWR);
      child->seen.clear();
      body();
    });
  }
  /// A lock request for bytes 10 to 19 by owner 7.
  std::uint64_t send(fuse_opcode opcode, int type, std::uint32_t lk_flags = 0) {
    fuse_lk_in in{};
    in.fh = handle;
    in.owner = 7;
    in.lk = {.start = 10, .end = 19, .type = static_cast<std::uint32_t>(type), .pid = 1234};
    in.lk_flags = lk_flags;
    return kernel->send(opcode, file, K::bytes_of(in));
  }
  int ask(fuse_opcode opcode, int type, std::uint32_t lk_flags = 0) {
    return kernel->receive(send(opcode, type, lk_flags)).error;
  }
  void interrupt(std::uint64_t request) {
    fuse_interrupt_in in{.unique = request};
    kernel->send(FUSE_INTERRUPT, 0, K::bytes_of(in));
  }
  /// The child grants every lock and notes what it was asked for.
  void script_locks() {
    child->on<Lk>([&](Call& call, Lk& op) -> Result<Lk::Reply> {
      EXPECT_EQ(call.lk_owner, LkOwner::from_number(7));
      asked.push_back(op.flock);
      commands.push_back(op.cmd);
      return Lk::Reply{.flock = op.flock};
    });
  }

  std::uint64_t file = 0;
  std::uint64_t handle = 0;
  std::vector<Flock> asked;
  std::vector<LockCmd> commands;
};

TEST_F(FuseLocks, ReachTheBrickAsTheCallerAskedForThem) {
  with_file([&] {
    script_locks();
    EXPECT_EQ(ask(FUSE_SETLK, F_RDLCK), 0);
    EXPECT_EQ(ask(FUSE_SETLKW, F_WRLCK), 0);
    EXPECT_EQ(ask(FUSE_SETLK, F_UNLCK), 0);
    ASSERT_EQ(asked.size(), 3u);
    EXPECT_EQ(asked[0].type, Flock::read);
    EXPECT_EQ(asked[0].start, 10);
    EXPECT_EQ(asked[0].len, 10);
    EXPECT_EQ(asked[1].type, Flock::write);
    EXPECT_EQ(asked[2].type, Flock::unlock);
    EXPECT_EQ(commands, (std::vector{LockCmd::setlk, LockCmd::setlkw, LockCmd::setlk}));
  });
}

TEST_F(FuseLocks, OfFlockCoverTheWholeFile) {
  with_file([&] {
    script_locks();
    EXPECT_EQ(ask(FUSE_SETLK, F_WRLCK, FUSE_LK_FLOCK), 0);
    ASSERT_EQ(asked.size(), 1u);
    EXPECT_EQ(asked[0].start, 0);
    EXPECT_EQ(asked[0].len, 0);
  });
}

TEST_F(FuseLocks, AreRefusedWithTheBricksError) {
  with_file([&] {
    child->on<Lk>([](Call&, Lk&) -> Result<Lk::Reply> { return fail(Errno::again); });
    EXPECT_EQ(ask(FUSE_SETLK, F_WRLCK), EAGAIN);
  });
}

TEST_F(FuseLocks, TellWhoIsInTheWay) {
  with_file([&] {
    child->on<Lk>([](Call&, Lk& op) -> Result<Lk::Reply> {
      EXPECT_EQ(op.cmd, LockCmd::getlk);
      return Lk::Reply{.flock = {.type = Flock::write, .start = 15, .len = 0, .pid = 99}};
    });
    const auto answer = kernel->receive(send(FUSE_GETLK, F_WRLCK));
    ASSERT_EQ(answer.error, 0);
    const auto found = answer.as<fuse_lk_out>().lk;
    EXPECT_EQ(found.type, static_cast<std::uint32_t>(F_WRLCK));
    EXPECT_EQ(found.start, 15u);
    EXPECT_EQ(found.end, static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max()));
    EXPECT_EQ(found.pid, 99u);
  });
}

TEST_F(FuseLocks, ThatWaitDoNotHoldOthersUp) {
  with_file([&] {
    Condition released;
    bool is_released = false;
    child->on<Lk>([&](Call&, Lk& op) -> Result<Lk::Reply> {
      released.wait_until([&] { return is_released; });
      return Lk::Reply{.flock = op.flock};
    });
    const std::uint64_t waiting = send(FUSE_SETLKW, F_WRLCK);
    lookup("f3");
    EXPECT_FALSE(kernel->has_answer(waiting));
    is_released = true;
    released.notify_all();
    EXPECT_EQ(kernel->receive(waiting).error, 0);
  });
}

TEST_F(FuseLocks, ThatWaitEndWhenABrickHearsOfTheInterrupt) {
  with_file([&] {
    Condition changed;
    bool is_withdrawn = false;
    child->on<Lk>([&](Call&, Lk&) -> Result<Lk::Reply> {
      changed.wait_until([&] { return is_withdrawn; });
      return fail(Errno::intr);
    });
    child->on<Fgetxattr>([&](Call&, Fgetxattr& op) -> Result<Fgetxattr::Reply> {
      EXPECT_EQ(op.name_, "glusterfs.intrlk.tposix.kblocked.0,10-10");
      is_withdrawn = true;
      changed.notify_all();
      return DictReply{};
    });
    const std::uint64_t waiting = send(FUSE_SETLKW, F_WRLCK);
    lookup("f3");
    interrupt(waiting);
    EXPECT_EQ(kernel->receive(waiting).error, EINTR);
  });
}

TEST_F(FuseLocks, ThatWaitEndIfTheFirstInterruptComesTooEarly) {
  with_file([&] {
    Condition changed;
    int interrupts = 0;
    child->on<Lk>([&](Call&, Lk&) -> Result<Lk::Reply> {
      const Nanos deadline = Lane::current().now() + 20s;
      const Wake wake = changed.wait_until([&] { return interrupts > 1; }, deadline);
      return fail(wake == Wake::signaled ? Errno::intr : Errno::timedout);
    });
    child->on<Fgetxattr>([&](Call&, Fgetxattr&) -> Result<Fgetxattr::Reply> {
      ++interrupts;
      changed.notify_all();
      return DictReply{};
    });
    const std::uint64_t waiting = send(FUSE_SETLKW, F_WRLCK);
    lookup("f3");
    interrupt(waiting);
    EXPECT_EQ(kernel->receive(waiting).error, EINTR);
  });
}

TEST_F(FuseLocks, ThatAreGrantedAfterTheInterruptAreGivenBack) {
  with_file([&] {
    Condition changed;
    bool is_granted = false;
    std::vector<std::uint32_t> types;
    child->on<Lk>([&](Call&, Lk& op) -> Result<Lk::Reply> {
      types.push_back(op.flock.type);
      if (op.cmd == LockCmd::setlkw) changed.wait_until([&] { return is_granted; });
      return Lk::Reply{.flock = op.flock};
    });
    const std::uint64_t waiting = send(FUSE_SETLKW, F_WRLCK);
    lookup("f3");
    interrupt(waiting);  // no script for fgetxattr: a brick that cannot withdraw the request
    EXPECT_EQ(kernel->receive(waiting).error, EINTR);
    is_granted = true;
    changed.notify_all();
    for (int i = 0; i < 1000 && types.size() < 2; ++i) this_fiber::sleep_for(1ms);
    EXPECT_EQ(types, (std::vector<std::uint32_t>{Flock::write, Flock::unlock}));
  });
}

}  // namespace
}  // namespace ashlar
