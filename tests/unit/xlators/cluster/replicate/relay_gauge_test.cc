// The choice between direct and relayed writes, for links of different speeds.
#include "xlators/cluster/replicate/transaction/relay_gauge.h"

#include <gtest/gtest.h>

namespace ashlar::replicate {
namespace {

class Gauge : public testing::Test {
 public:
  /// Writes so many MiB, one at a time, and returns the share that was relayed. Rates are in MiB/s.
  double relayed_share(int count, int direct_rate, int relayed_rate) {
    int relayed = 0;
    for (int i = 0; i < count; ++i) {
      const Route route = gauge_.route();
      gauge_.begin(route, now_);
      now_ +=
          Nanos(std::chrono::seconds(1)) / (route == Route::direct ? direct_rate : relayed_rate);
      gauge_.end(route, 1 << 20, now_);
      relayed += route == Route::relayed;
    }
    return static_cast<double>(relayed) / count;
  }

 private:
  RelayGauge gauge_;
  Nanos now_{0};
};

TEST_F(Gauge, RelaysAlmostEverythingOnASlowLink) {
  EXPECT_GT(relayed_share(64, 16, 48), 0.95);
  EXPECT_GT(relayed_share(10000, 16, 48), 0.99);
}

TEST_F(Gauge, RelaysALongStreamOnAFastLinkThatIsTheLimit) {
  EXPECT_GT(relayed_share(100000, 400, 1200), 0.97);
}

TEST_F(Gauge, RelaysAlmostNothingIfThatIsNoFaster) {
  EXPECT_EQ(relayed_share(512, 400, 420), 0);
  EXPECT_LT(relayed_share(100000, 400, 420), 0.005);
}

TEST_F(Gauge, StopsRelayingIfTheBricksLinksAreSlow) {
  EXPECT_LT(relayed_share(5000, 30, 10), 0.02);
}

TEST_F(Gauge, NoticesThatTheLinkHasBecomeFaster) {
  relayed_share(100, 16, 48);
  relayed_share(30000, 400, 400);
  EXPECT_LT(relayed_share(30000, 400, 400), 0.01);
}

}  // namespace
}  // namespace ashlar::replicate
