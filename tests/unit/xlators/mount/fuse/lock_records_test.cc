// The limit on the locks that a client holds on one file.
#include "xlators/mount/front/lock_records.h"

#include <gtest/gtest.h>

namespace ashlar::front {
namespace {

TEST(LockRecords, AtTheLimitOnlyRequestsThatAddALockAreRefused) {
  constexpr std::size_t limit = 4;
  LockRecords held;
  const auto request = [&](std::uint32_t type, std::int64_t start, std::int64_t len) {
    const auto lock = LockRecord::of({.type = type, .start = start, .len = len}, 1);
    const Result<Void> room = held.check_room_for(lock, limit);
    if (room) held.set(lock);
    return room ? Errno::ok : room.error().code;
  };
  for (const std::int64_t start : {0, 10, 20}) EXPECT_EQ(request(Flock::read, start, 5), Errno::ok);
  EXPECT_EQ(request(Flock::write, 2, 1), Errno::nolck);  // it would make three locks of one
  EXPECT_EQ(request(Flock::read, 30, 5), Errno::ok);
  EXPECT_EQ(request(Flock::read, 40, 5), Errno::nolck);
  EXPECT_EQ(request(Flock::unlock, 2, 1), Errno::nolck);
  EXPECT_EQ(request(Flock::write, 10, 5), Errno::ok);
  EXPECT_EQ(request(Flock::unlock, 0, 1), Errno::ok);
  EXPECT_EQ(held.records().size(), limit);
  EXPECT_EQ(request(Flock::unlock, 20, 5), Errno::ok);
  EXPECT_EQ(request(Flock::read, 40, 5), Errno::ok);
  EXPECT_EQ(request(Flock::write, 0, 0), Errno::ok);
  EXPECT_EQ(held.records().size(), 1U);
}

}  // namespace
}  // namespace ashlar::front
