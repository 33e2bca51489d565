// Several writes that extend one file are in flight, and no replica ever has a hole.
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/replicate/stream_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class Pipeline : public StreamTest {
 public:
  /// Counts the writes in flight at the gate, and fails the test if a write leaves a hole on one of
  /// `bricks`.
  void watch(SimGroup& group, Gate& gate, std::vector<std::size_t> bricks) {
    gate.before = [this](std::string_view fop) {
      if (fop == "write") in_flight_max = std::max(in_flight_max, ++in_flight_);
      return Errno::ok;
    };
    gate.after = [this, &group, bricks = std::move(bricks)](std::string_view fop) {
      if (fop != "write") return Errno::ok;
      --in_flight_;
      for (const std::size_t brick : bricks)
        EXPECT_EQ(on_brick(group, brick).find('\0'), std::string::npos) << "brick " << brick;
      return Errno::ok;
    };
  }
  /// Calls `act` for the first write that begins at or after `offset`.
  static void once_from(Gate& gate, std::uint64_t offset, const std::function<Errno()>& act) {
    gate.on_bytes = [=, is_done = false](std::string_view fop, std::uint64_t at,
                                         std::uint64_t) mutable {
      return fop == "write" && at >= offset && !std::exchange(is_done, true) ? act() : Errno::ok;
    };
  }

  int in_flight_max = 0;

 private:
  int in_flight_ = 0;
};

TEST_F(Pipeline, MovesMoreThanTheLargestWritePerRoundTrip) {
  REQUIRE_BRICKS(with_file(1, with_write_behind(), [&](auto& group, auto& client, auto& fd) {
    group.network.faults.delay_min = group.network.faults.delay_max = 5ms;
    watch(group, SimGroup::gate(client.graph(), 0), {});
    const std::string bytes = content(64 * mib);
    const Nanos began = client.graph().lane().now();
    ASSERT_TRUE(write_stream(client, fd, bytes));
    const auto round_trips = static_cast<std::size_t>((client.graph().lane().now() - began) / 10ms);
    EXPECT_GT(bytes.size() / round_trips, 3 * mib);
    EXPECT_GE(in_flight_max, 2);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Pipeline, AWriteThatIsOvertakenOnSomeBricksLeavesNoHoleAndNoBlame) {
  for (const bool has_arbiter : {false, true})
    for (std::size_t late = 1; late <= 3; ++late) {
      const auto plan = with_write_behind({.has_arbiter = has_arbiter});
      REQUIRE_BRICKS(with_file(late, plan, [&](auto& group, auto& client, auto& fd) {
        watch(group, SimGroup::gate(client.graph(), 1), {0, 1, 2});
        for (std::size_t brick = 0; brick < late; ++brick)
          once_from(SimGroup::gate(client.graph(), brick), 4 * mib, [] {
            this_fiber::sleep_for(100ms);
            return Errno::ok;
          });
        const std::string bytes = content(16 * mib);
        ASSERT_TRUE(write_stream(client, fd, bytes));
        EXPECT_GE(in_flight_max, 2);
        expect_everywhere(group, bytes);
      }));
    }
}

TEST_F(Pipeline, AWriteThatFailsHoldsBackTheWritesAfterIt) {
  REQUIRE_BRICKS(with_file(1, with_write_behind(), [&](auto& group, auto& client, auto& fd) {
    std::optional<std::uint64_t> failing;
    for (std::size_t brick = 0; brick < 3; ++brick)
      SimGroup::gate(client.graph(), brick).on_bytes = [&](auto, std::uint64_t at, auto) {
        if (!failing && at >= 4 * mib) failing = at;
        return at == failing ? Errno::nospc : Errno::ok;
      };
    const std::string bytes = content(24 * mib);
    std::size_t taken = 0;
    while (taken < bytes.size() && client.write(fd, taken, bytes.substr(taken, mib))) taken += mib;
    ASSERT_TRUE(failing);
    EXPECT_GT(taken, *failing + 3 * mib);
    settle();
    for (std::size_t brick = 0; brick < 3; ++brick)
      EXPECT_TRUE(on_brick(group, brick) == bytes.substr(0, *failing));
    failing = UINT64_MAX;
    settle();
    ASSERT_TRUE(write_stream(client, fd, bytes, taken));
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Pipeline, ABrickThatMissesAWriteIsBlamedAndTheStreamGoesOn) {
  REQUIRE_BRICKS(with_file(1, with_write_behind(), [&](auto& group, auto& client, auto& fd) {
    watch(group, SimGroup::gate(client.graph(), 0), {0, 1});
    once_from(SimGroup::gate(client.graph(), 2), 4 * mib, [&] {
      group.network.cut(SimGroup::host(2));
      return Errno::notconn;
    });
    const std::string bytes = content(24 * mib);
    ASSERT_TRUE(write_stream(client, fd, bytes));
    settle();
    EXPECT_TRUE(needs_heal(group, 0));
    const auto daemon = start_daemon(group);
    settle();
    daemon->stop();
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Pipeline, WritesGoOneAtATimeIfABrickIgnoresTheKeys) {
  REQUIRE_BRICKS(with_file(1, with_write_behind(), [&](auto& group, auto& client, auto& fd) {
    watch(group, SimGroup::gate(client.graph(), 0), {});
    SimGroup::gate(client.graph(), 1).on_xdata = [](Dict& xdata) {
      xdata.erase(stream_keys::stream);
    };
    const std::string bytes = content(16 * mib);
    ASSERT_TRUE(write_stream(client, fd, bytes));
    EXPECT_EQ(in_flight_max, 1);
    expect_everywhere(group, bytes);
  }));
}

TEST_F(Pipeline, WritesGoOneAtATimeBelowShardAndDisperse) {
  SimGroup::Plan sharded = with_write_behind({.subvolumes = 1});
  sharded.above.insert(sharded.above.begin(), "features/shard");
  for (const SimGroup::Plan& plan : {sharded, with_write_behind({.redundancy = 1})})
    REQUIRE_BRICKS(with_file(1, plan, [&](auto& group, auto& client, auto& fd) {
      Gate& gate = SimGroup::gate(client.graph(), 0);
      watch(group, gate, {});
      gate.on_xdata = [](Dict& xdata) { EXPECT_FALSE(xdata.contains(stream_keys::follows)); };
      ASSERT_TRUE(write_stream(client, fd, content(16 * mib)));
      EXPECT_EQ(in_flight_max, 1);
    }));
}

}  // namespace
}  // namespace ashlar
