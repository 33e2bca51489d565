// A gateway whose clock is ahead cannot end a retention, because the bricks check its time.
#include "protocol/keys.h"
#include "tests/sim/s3/simulated_gateway.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/upload.h"

namespace ashlar::sim {
namespace {

class S3Clock : public testing::TestWithParam<const char*> {};

TEST_P(S3Clock, BricksRefuseATimeThatIsOverAMinuteAhead) {
  SimulatedGateway::run(GetParam(), 1, [](SimulatedGateway& gateway) {
    ASSERT_EQ(gateway.request("PUT", "/bucket/a", "data").status, 200);
    const Log log("test");
    GfidSequence gfids;
    const s3::Files files(gateway.site.client().top(), log, gfids, {.pid = 1});
    const s3::Bucket bucket = s3::Bucket::find(files, "bucket").value();
    const std::int64_t now_s = gateway.lane.wall_time().sec;
    const auto unlink_at = [&](std::int64_t time_s) {
      Dict xdata;
      xdata.set_int(locked_objects::not_before, time_s);
      return s3::code(files.remove_own(bucket.node().inode, "a", xdata));
    };
    EXPECT_EQ(s3::code(s3::confirm_time(files, now_s + 70)), "AccessDenied");
    EXPECT_EQ(unlink_at(now_s + 70), "AccessDenied");
    EXPECT_EQ(gateway.request("GET", "/bucket/a").body, "data");
    EXPECT_EQ(s3::code(s3::confirm_time(files, now_s + 50)), "ok");
    EXPECT_EQ(unlink_at(now_s + 50), "ok");
    EXPECT_EQ(gateway.request("GET", "/bucket/a").status, 404);
  });
}

TEST_P(S3Clock, AClockThatIsAheadAbortsNoUpload) {
  SimulatedGateway::run(GetParam(), 1, [](SimulatedGateway& gateway) {
    const std::string upload = "/bucket/a?uploadId=" + gateway.create_upload("/bucket/a");
    const Log log("test");
    GfidSequence gfids;
    const s3::Files files(gateway.site.client().top(), log, gfids, {.pid = 1});
    constexpr std::int64_t eight_days_s = 8L * 86400;
    EXPECT_EQ(s3::code(s3::abort_idle_uploads(files, gateway.lane.wall_time().sec + eight_days_s)),
              "AccessDenied");
    EXPECT_EQ(gateway.request("GET", upload).status, 200);
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, S3Clock, testing::Values("distribute2", "replica3", "disperse3"));

}  // namespace
}  // namespace ashlar::sim
