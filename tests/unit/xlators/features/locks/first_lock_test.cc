// A POSIX lock that is requested on all bricks of a set at once.
#include <string>
#include <string_view>

#include "tests/unit/xlators/features/locks/locked_volume.h"

namespace ashlar::delegation_test {
namespace {

class FirstLockTest : public LockedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// Delays the client's lock requests to one brick.
  static void delay(const App& app, std::size_t brick, Nanos by) {
    tap(app, brick).on_request = [by](std::string_view fop, Dict&) {
      if (fop == "lk") this_fiber::sleep_for(by);
    };
  }
};

TEST_P(FirstLockTest, TakesOneRoundTrip) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(trips_of([&] { EXPECT_EQ(one.set(Flock::write, 0, 1), Errno::ok); }), 1);
    EXPECT_EQ(trips_of([&] { EXPECT_EQ(other.wait_for(Flock::write, 1, 1), Errno::ok); }), 1);
    EXPECT_EQ(other.set(Flock::read, 0, 1), Errno::again);
  });
}

TEST_P(FirstLockTest, OneOfTwoRequestsWinsIfEachGetsSomeBricks) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      delay(brick % 3 == 0 ? b : a, brick, 10ms);
    together([&] { EXPECT_EQ(one.set(Flock::write), Errno::ok); },
             [&] { EXPECT_EQ(other.set(Flock::write), Errno::again); });
    EXPECT_EQ(one.set(Flock::unlock), Errno::ok);
    EXPECT_EQ(one.set(Flock::write), Errno::ok) << "the loser has left a lock behind";
  });
}

TEST_P(FirstLockTest, TwoWaitersDoNotDeadlockIfEachGetsSomeBricks) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      delay(brick % 2 == 0 ? b : a, brick, 10ms);
    int holders = 0, turns = 0;
    const auto hold = [&](Locker& locker) {
      EXPECT_EQ(locker.wait_for(Flock::write), Errno::ok);
      EXPECT_EQ(++holders, 1);
      this_fiber::sleep_for(1s);
      --holders;
      EXPECT_EQ(locker.set(Flock::unlock), Errno::ok);
      ++turns;
    };
    together([&] { hold(one); }, [&] { hold(other); });
    EXPECT_EQ(turns, 2);
  });
}

TEST_P(FirstLockTest, ARefusedUpgradeLeavesTheReadLockOnEveryBrick) {
  run_with_file(GetParam(), [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    EXPECT_EQ(one.set(Flock::read), Errno::ok);
    EXPECT_EQ(other.set(Flock::read), Errno::ok);
    // The unlock reaches the first brick of each set last.
    for (std::size_t brick = 0; brick < volume.bricks.size(); brick += 3) delay(b, brick, 1s);
    together([&] { EXPECT_EQ(other.set(Flock::unlock), Errno::ok); },
             [&] {
               this_fiber::sleep_for(round_trip);
               EXPECT_EQ(one.set(Flock::write), Errno::again);
             });
    for (std::size_t brick = 0; brick < volume.bricks.size(); brick += 3)
      tap(b, brick).failing_fop = "lk";
    EXPECT_EQ(other.set(Flock::write), Errno::again);
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, FirstLockTest, testing::Values("replica3", "2x3", "4+2"));

}  // namespace
}  // namespace ashlar::delegation_test
