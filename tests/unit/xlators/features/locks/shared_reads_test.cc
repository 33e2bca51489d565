// Several clients read one file of a dispersed volume under shared inode locks.
#include <string>

#include "tests/unit/xlators/features/locks/locked_volume.h"

namespace ashlar::delegation_test {
namespace {

class SharedReadsTest : public LockedVolumeTest {
 public:
  /// Returns the round trips of `count` reads by each of the two in turn.
  std::int64_t read_in_turns(Locker& one, Locker& other, int count, const std::string& expected) {
    return trips_of([&] {
      for (int i = 0; i < count; ++i)
        for (Locker* reader : {&one, &other}) EXPECT_EQ(reader->read(3), expected);
    });
  }
};

TEST_F(SharedReadsTest, ReadersOnTwoClientsDoNotWaitForEachOther) {
  run_with_file("4+2", [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2, O_RDONLY);
    read_in_turns(one, other, 2, "xxx");
    EXPECT_LE(read_in_turns(one, other, 10, "xxx"), 22);
  });
}

TEST_F(SharedReadsTest, ReadersShareTheLockWhileABrickIsStale) {
  run_with_file("4+2", [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    stop_brick(0);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(one.write("new"), Errno::ok);
    this_fiber::sleep_for(10s);
    read_in_turns(one, other, 2, "new");
    EXPECT_LE(read_in_turns(one, other, 10, "new"), 22);
  });
}

TEST_F(SharedReadsTest, AWriteEndsTheSharedLocksOfBothClients) {
  run_with_file("4+2", [&](App& a, App& b) {
    Locker one(a, 1), other(b, 2);
    read_in_turns(one, other, 3, "xxx");
    EXPECT_EQ(one.write(std::string(200'000, 'y')), Errno::ok);
    EXPECT_EQ(other.read(300'000), std::string(200'000, 'y'));
  });
}

TEST_F(SharedReadsTest, ASingleClientWritesUnderTheLockOfItsRead) {
  run_with_file("4+2", [&](App& a, App&) {
    Locker one(a, 1);
    const Requests requests = requests_of(a, [&] {
      EXPECT_EQ(one.read(3), "xxx");
      EXPECT_EQ(one.write("new"), Errno::ok);
    });
    EXPECT_EQ(requests.of("finodelk"), 6U) << requests.text();
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
