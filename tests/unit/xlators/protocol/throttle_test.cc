// The limits of `volume qos` in protocol/server, in virtual time.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "protocol/delegation.h"
#include "protocol/qos/rules.h"
#include "tests/unit/xlators/grouped_write.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

TEST(QosRules, SurviveEncodingAndRefuseMalformedText) {
  const std::string text = "uid=7,weight=1,iops=500,bandwidth=1048576;client=::1,weight=4";
  const auto rules = qos::decode_rules(text);
  ASSERT_TRUE(rules);
  EXPECT_EQ(qos::encode(*rules), text);
  for (const char* wrong : {";", "uid", "uid=", "uid=1,iops", "uid=1,iops=9", "uid=4294967295",
                            "client=host", "weight=2", "uid=1,bandwidth=x", "uid=1,client=::1"})
    EXPECT_FALSE(qos::decode_rules(wrong)) << wrong;
}

class ThrottleTest : public PairTest {
 public:
  static constexpr std::uint32_t limited_uid = 7;

  void with_rules(const std::string& rules, const std::function<void()>& body) {
    server_options["ashlar.qos-rules"] = rules;
    script = [this](FakeChild& child) {
      child.on<Read>([](Call&, Read&) { return Read::Reply{}; });
      child.on<Lease>([](Call&, Lease&) { return Lease::Reply{}; });
      child.on<Write>([this](Call& call, Write&) {
        writer = call.client;
        ++written;
        return Write::Reply{};
      });
    };
    with([&] {
      body();
      writer = ClientPtr();
    });
  }
  /// Sends the writes all at once, and calls `meanwhile` 500 ms later. Returns the seconds taken.
  double write(int count, const std::function<void()>& meanwhile = [] {}, std::size_t bytes = 1) {
    const Nanos began = lane.now();
    Nanos ended = began;
    Nursery writes;
    for (int i = 0; i < count; ++i)
      writes.spawn([&] {
        failed += !send(Write{.fd = Fd::anonymous(inode(30), O_RDWR),
                              .data = Payload(IoBuf::copy_of(std::string(bytes, 'x')))},
                        Call{.uid = limited_uid});
        ended = lane.now();
      });
    this_fiber::sleep_for(500ms);
    meanwhile();
    writes.join();
    return std::chrono::duration<double>(ended - began).count();
  }
  bool is_read_limited(const Call& call) {
    const auto reply = send(Read{.fd = Fd::anonymous(inode(31), O_RDWR), .size = 1}, call);
    EXPECT_TRUE(reply);
    return reply && reply->xdata.contains(qos::limited);
  }

  ClientPtr writer;
  int written = 0, failed = 0;
};

INSTANTIATE_TEST_SUITE_P(Seeds, ThrottleTest, testing::Values(1));

TEST_P(ThrottleTest, DelaysOnlyTheLimitedUser) {
  with_rules("uid=7,iops=100", [&] {
    const auto others_pass = [&] {
      const Nanos began = lane.now();
      EXPECT_FALSE(is_read_limited({.uid = 8}));
      EXPECT_FALSE(is_read_limited({.uid = limited_uid, .pid = pids::self_heal}));
      EXPECT_LT(lane.now() - began, 100ms);
    };
    EXPECT_NEAR(write(300, others_pass), 3, 0.2);
    EXPECT_TRUE(is_read_limited({.uid = limited_uid}));
    EXPECT_EQ(failed, 0);
  });
}

TEST_P(ThrottleTest, ChargesEachRangeOfAGroupedWrite) {
  with_rules("uid=7,iops=10", [&] {
    WriteParts parts;
    for (std::uint64_t offset = 0; offset < 30; ++offset) parts[2 * offset] = "x";
    const Nanos began = lane.now();
    EXPECT_TRUE(
        send(grouped_write(Fd::anonymous(inode(30), O_RDWR), parts), Call{.uid = limited_uid}));
    EXPECT_GT(lane.now() - began, 2500ms);
  });
}

TEST_P(ThrottleTest, LimitsTheBandwidthOfAHost) {
  with_rules("client=127.0.0.1,bandwidth=1MB",
             [&] { EXPECT_NEAR(write(32, [] {}, 64 << 10), 2, 0.2); });
}

TEST_P(ThrottleTest, ReleasesOnlyTheFileWhoseLockIsWanted) {
  with_rules("uid=7,iops=10", [&] {
    const auto want = [&](std::uint8_t file) {
      fake->say(InodelkContention{.client = writer, .gfid = Gfid::reserved(file)});
    };
    EXPECT_GT(write(30, [&] { want(31); }), 2.5);
    EXPECT_LT(write(30, [&] { want(30); }), 1);
  });
}

TEST_P(ThrottleTest, LetsARecalledWriteDelegationSendItsWholeLog) {
  with_rules("uid=7,iops=10", [&] {
    const auto recall = [&] {
      fake->say(
          RecallLease{.client = writer, .gfid = Gfid::root(), .lease_type = delegation::renew_op});
    };
    EXPECT_GT(write(30, recall), 2.5) << "the client has only read delegations";
    Lease acquire{.loc = Loc::of(inode(2, S_IFDIR))};
    acquire.xdata.set_int(delegation::write_key, 1);
    ASSERT_TRUE(send(acquire));
    EXPECT_LT(write(30, recall), 1);
    this_fiber::sleep_for(40s);
    EXPECT_LT(write(30), 1);
    this_fiber::sleep_for(30s);
    EXPECT_GT(write(30), 2.5);
  });
}

TEST_P(ThrottleTest, DropsTheDelayedWritesOfALostConnection) {
  with_rules("uid=7,iops=10", [&] {
    Nursery writes;
    writes.spawn([&] { write(30); });
    this_fiber::sleep_for(500ms);
    client->stop();
    writes.join();
    this_fiber::sleep_for(100ms);
    const int before = written;
    this_fiber::sleep_for(5s);
    EXPECT_EQ(written, before);
    EXPECT_LT(written, 10);
  });
}

}  // namespace
}  // namespace ashlar
