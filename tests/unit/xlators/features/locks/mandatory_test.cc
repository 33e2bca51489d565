// I/O under mandatory locks, and files that are marked so that I/O needs a lock.
#include <fcntl.h>

#include "tests/unit/xlators/features/locks/locks_test.h"
#include "tests/unit/xlators/grouped_write.h"

namespace ashlar {
namespace {

constexpr KeyName mark_key{"trusted.glusterfs.enforce-mandatory-lock"};

class MandatoryTest : public LocksTest {
 public:
  void with_mode(const OptionMap& options, std::function<void()> body) {
    with_locks(options, [this, body = std::move(body)] {
      accept<Read, Write, Truncate, Ftruncate, Discard, Zerofill, CopyFileRange, Fallocate, Open,
             Setxattr, Fsetxattr, Removexattr, Fremovexattr>();
      child->on<Getxattr>([this](Call&, Getxattr& op) -> Result<DictReply> {
        EXPECT_EQ(op.name_, mark_key.text);
        if (is_marked_on_disk) return DictReply{};
        return fail(Errno::nodata);
      });
      fd = open(O_RDWR);
      impatient = open(O_RDWR | O_NONBLOCK);
      body();
      waiters.join();
      fd = impatient = {};
    });
  }
  void with_mode(const char* mode, std::function<void()> body) {
    with_mode({{"mandatory-locking", mode}}, std::move(body));
  }
  void with_enforcement(std::function<void()> body) {
    with_mode({{"mandatory-locking", "forced"}, {"enforce-mandatory-lock", "on"}}, std::move(body));
  }
  template <class... F>
  void accept() {
    (child->on<F>([](Call&, F&) -> Result<typename F::Reply> { return typename F::Reply{}; }), ...);
  }
  Errno lock(const Call& call, std::uint32_t type, Range range,
             std::optional<std::int64_t> lk_mode = {}) {
    Lk op{.fd = fd,
          .cmd = LockCmd::setlk,
          .flock = {.type = type, .start = range.start, .len = range.len}};
    if (lk_mode) op.xdata.set_int(keys::lock_mode, *lk_mode);
    Call copy = call;
    return code(send(copy, op));
  }
  template <class F>
  Errno send_code(Call call, F op) {
    return code(send(call, std::move(op)));
  }
  Errno read(const Call& call, const FdPtr& from, std::uint64_t offset, std::uint32_t size) {
    return send_code(call, Read{.fd = from, .offset = offset, .size = size});
  }
  Errno write(const Call& call, const FdPtr& to, std::uint64_t offset) {
    return send_code(call,
                     Write{.fd = to, .offset = offset, .data = Payload(IoBuf::copy_of("12345"))});
  }
  Errno mark() {
    Setxattr op{.loc = Loc::of(file)};
    op.dict.set_text(mark_key, "set");
    return send_code(call_of(alice), op);
  }

  FdPtr fd, impatient;
  bool is_marked_on_disk = false;
};

TEST_F(MandatoryTest, LocksDoNotBindIoWhenOff) {
  for (const char* mode : {"off", "file"})
    with_mode(mode, [&] {
      ASSERT_EQ(lock(call_of(alice), Flock::write, {}, 1), Errno::ok);
      EXPECT_EQ(read(call_of(bob), impatient, 0, 5), Errno::ok);
      EXPECT_EQ(write(call_of(bob), impatient, 0), Errno::ok);
      EXPECT_EQ(send_code(call_of(bob), Truncate{.loc = Loc::of(file)}), Errno::ok);
    });
}

TEST_F(MandatoryTest, EachRangeOfAGroupedWriteIsCheckedAndNoneWaits) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {3, 10}), Errno::ok);
    EXPECT_EQ(send_code(call_of(bob), grouped_write(fd, {{0, "ab"}, {13, "cdef"}})), Errno::ok);
    EXPECT_EQ(send_code(call_of(bob), grouped_write(fd, {{0, "a"}, {12, "b"}})), Errno::again);
  });
}

TEST_F(MandatoryTest, AWriteLockForbidsOthersToReadAndWrite) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    const Call other = call_of(bob);
    EXPECT_EQ(read(other, impatient, 9, 1), Errno::again);
    EXPECT_EQ(read(other, impatient, 10, 5), Errno::ok);
    EXPECT_EQ(read(other, impatient, 0, 0), Errno::ok);
    EXPECT_EQ(write(other, impatient, 5), Errno::again);
    EXPECT_EQ(write(call_of(alice, 2), impatient, 5), Errno::again) << "another owner";
    EXPECT_EQ(send_code(other, Ftruncate{.fd = impatient, .offset = 5}), Errno::again);
    EXPECT_EQ(send_code(other, Truncate{.loc = Loc::of(file), .offset = 5}), Errno::again)
        << "without an fd nothing waits";
    EXPECT_EQ(send_code(other, Truncate{.loc = Loc::of(file), .offset = 10}), Errno::ok);
    EXPECT_EQ(send_code(other, Discard{.fd = impatient, .offset = 5, .size = 1}), Errno::again);
    EXPECT_EQ(send_code(other, Zerofill{.fd = impatient, .offset = 5, .size = 1}), Errno::again);
    EXPECT_EQ(send_code(other, Fallocate{.fd = impatient, .offset = 5, .size = 1}), Errno::ok);
    EXPECT_EQ(write(call_of(alice), impatient, 5), Errno::ok);
    Call internal = other;
    internal.pid = pids::self_heal;
    EXPECT_EQ(write(internal, impatient, 5), Errno::ok);
  });
}

TEST_F(MandatoryTest, ACopyIsAReadAndAWrite) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    const auto copy = [&](std::uint64_t from, std::uint64_t to) {
      return send_code(
          call_of(bob),
          CopyFileRange{
              .from = impatient, .to = impatient, .off_in = from, .off_out = to, .size = 5});
    };
    EXPECT_EQ(copy(0, 20), Errno::again);
    EXPECT_EQ(copy(20, 0), Errno::again);
    EXPECT_EQ(copy(20, 30), Errno::ok);
  });
}

TEST_F(MandatoryTest, AReadLockForbidsOthersToWriteOnly) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::read, {0, 10}), Errno::ok);
    EXPECT_EQ(read(call_of(bob), impatient, 0, 5), Errno::ok);
    EXPECT_EQ(write(call_of(bob), impatient, 0), Errno::again);
  });
}

TEST_F(MandatoryTest, IoWaitsForTheLockToGo) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    auto waits = start([this] { return read(call_of(bob), fd, 5, 1); });
    EXPECT_FALSE(waits->outcome);
    ASSERT_EQ(lock(call_of(carol), Flock::write, {10, 10}), Errno::ok);
    EXPECT_EQ(lock(call_of(alice), Flock::unlock, {}), Errno::ok);
    settle();
    EXPECT_EQ(waits->outcome, Errno::ok);
    EXPECT_EQ(child->seen.back(), "read");
  });
}

TEST_F(MandatoryTest, IoThatWaitsEndsWithItsClientOrFiber) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    auto bobs = start([this] { return write(call_of(bob), fd, 5); });
    auto carols = start([this] { return write(call_of(carol), fd, 5); });
    graph->client_gone(*bob);
    carols->fiber->request_cancel();
    settle();
    EXPECT_EQ(bobs->outcome, Errno::notconn);
    EXPECT_EQ(carols->outcome, Errno::intr);
    EXPECT_EQ(count(keys::posixlk_count), 1);
  });
}

TEST_F(MandatoryTest, IoGoesOnWhenTheModeIsSwitchedOff) {
  with_mode("forced", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    auto waits = start([this] { return read(call_of(bob), fd, 5, 1); });
    EXPECT_FALSE(waits->outcome);
    ASSERT_TRUE(graph->top().reconfigure({{"mandatory-locking", "off"}}));
    settle();
    EXPECT_EQ(waits->outcome, Errno::ok);
  });
}

TEST_F(MandatoryTest, OpenMayNotTruncateALockedFile) {
  with_mode("forced", [&] {
    const Open truncating{.loc = Loc::of(file), .flags = O_RDWR | O_TRUNC};
    EXPECT_EQ(send_code(call_of(alice), truncating), Errno::ok);
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    EXPECT_EQ(send_code(call_of(alice), truncating), Errno::again);
    EXPECT_EQ(send_code(call_of(bob), Open{.loc = Loc::of(file), .flags = O_RDWR}), Errno::ok);
  });
}

TEST_F(MandatoryTest, OptimalBindsByThoseLocksOnlyThatAskForIt) {
  with_mode("optimal", [&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    ASSERT_EQ(lock(call_of(alice), Flock::write, {10, 10}, 0), Errno::ok);
    ASSERT_EQ(lock(call_of(alice), Flock::write, {20, 10}, 1), Errno::ok);
    EXPECT_EQ(write(call_of(bob), impatient, 0), Errno::ok);
    EXPECT_EQ(write(call_of(bob), impatient, 10), Errno::ok);
    EXPECT_EQ(write(call_of(bob), impatient, 20), Errno::again);
  });
}

TEST_F(MandatoryTest, FilesAreMarkedOnlyWhereBothOptionsAreOn) {
  with_mode("forced", [&] { EXPECT_EQ(mark(), Errno::inval); });
  with_mode({{"enforce-mandatory-lock", "on"}}, [&] { EXPECT_EQ(mark(), Errno::inval); });
  with_enforcement([&] { EXPECT_EQ(mark(), Errno::ok); });
}

TEST_F(MandatoryTest, OnAMarkedFileIoNeedsALockOfItsOwn) {
  with_enforcement([&] {
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::ok);
    ASSERT_EQ(mark(), Errno::ok);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy);
    EXPECT_EQ(read(call_of(alice), fd, 0, 5), Errno::again);
    EXPECT_EQ(send_code(call_of(alice), Truncate{.loc = Loc::of(file)}), Errno::again);
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 5}), Errno::ok);
    ASSERT_EQ(lock(call_of(alice), Flock::read, {5, 5}), Errno::ok);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::ok);
    EXPECT_EQ(read(call_of(alice), fd, 0, 10), Errno::ok) << "two locks cover it";
    EXPECT_EQ(read(call_of(alice), fd, 0, 11), Errno::again);
    EXPECT_EQ(write(call_of(bob), fd, 0), Errno::busy);
    Call internal = call_of(bob);
    internal.pid = pids::self_heal;
    EXPECT_EQ(write(internal, fd, 0), Errno::ok);
    Removexattr unmark{.loc = Loc::of(file), .name_ = std::string(mark_key.text)};
    EXPECT_EQ(send_code(call_of(alice), unmark), Errno::ok);
    EXPECT_EQ(write(call_of(bob), fd, 20), Errno::ok);
  });
}

TEST_F(MandatoryTest, TheMarkIsReadFromDiskOnce) {
  is_marked_on_disk = true;
  with_enforcement([&] {
    child->seen.clear();
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"getxattr"}));
    Fremovexattr unmark{.fd = fd, .name_ = std::string(mark_key.text)};
    EXPECT_EQ(send_code(call_of(alice), unmark), Errno::ok);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::ok);
    Fsetxattr again{.fd = fd};
    again.dict.set_text(mark_key, "set");
    EXPECT_EQ(send_code(call_of(alice), again), Errno::ok);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy);
  });
}

TEST_F(MandatoryTest, AnUnreadableMarkFailsTheRequestAndIsReadAgain) {
  with_enforcement([&] {
    child->on<Getxattr>([](Call&, Getxattr&) -> Result<DictReply> { return fail(Errno::io); });
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::io);
    EXPECT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::io);
    EXPECT_EQ(lock(call_of(alice), Flock::unlock, {0, 10}), Errno::ok);
    accept<Getxattr>();
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy);
  });
}

TEST_F(MandatoryTest, ANewLockOnAMarkedFileFencesTheOldHolderOff) {
  with_enforcement([&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    auto alices = start(
        [this] { return code(lk(call_of(alice, 2), fd, Flock::write, {0, 10}, LockCmd::setlkw)); });
    EXPECT_FALSE(alices->outcome);
    ASSERT_EQ(mark(), Errno::ok);
    ASSERT_EQ(lock(call_of(carol), Flock::write, {5, 1}), Errno::ok);
    EXPECT_EQ(write(call_of(alice), fd, 0), Errno::busy) << "the whole lock is gone";
    EXPECT_EQ(read(call_of(carol), fd, 5, 1), Errno::ok);
    EXPECT_FALSE(alices->outcome) << "its owner lost nothing";
    graph->client_gone(*carol);
    settle();
    EXPECT_EQ(alices->outcome, Errno::ok);
  });
}

TEST_F(MandatoryTest, WhatAFencedOffHolderWaitsForFails) {
  with_enforcement([&] {
    ASSERT_EQ(lock(call_of(alice), Flock::write, {0, 10}), Errno::ok);
    ASSERT_EQ(lock(call_of(bob), Flock::write, {20, 10}), Errno::ok);
    auto alices = start(
        [this] { return code(lk(call_of(alice), fd, Flock::write, {20, 10}, LockCmd::setlkw)); });
    ASSERT_EQ(mark(), Errno::ok);
    ASSERT_EQ(lock(call_of(carol), Flock::write, {0, 10}), Errno::ok);
    settle();
    EXPECT_EQ(alices->outcome, Errno::busy);
  });
}

}  // namespace
}  // namespace ashlar
