// Histories are directories, which the bricks sort otherwise than S3 sorts their keys.
#include "tests/sim/s3/simulated_gateway.h"
#include "xlators/protocol/s3/listing/version_page.h"
#include "xlators/protocol/s3/store/settings_file.h"

namespace ashlar::sim {
namespace {

TEST(S3VersionListing, IsInTheOrderOfKeysWhereverAWindowEnds) {
  SimulatedGateway::run("distribute2", 1, [](SimulatedGateway& gateway) {
    gateway.request("PUT", "/bucket?versioning",
                    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    const std::vector<std::string> keys = {"a",   "a-",  "a--b", "a-b", "a-b-c", "a-b/x",
                                           "a.b", "a/x", "a0",   "b",   "b-1",   "b-2"};
    for (const std::string& key : keys)
      ASSERT_EQ(gateway.request("DELETE", "/bucket/" + key).status, 204);
    const Log log("test");
    GfidSequence gfids;
    const s3::Files files(gateway.site.client().top(), log, gfids, {.pid = 1});
    const s3::Bucket bucket = s3::load_settings(s3::Bucket::find(files, "bucket").value()).value();
    using Limits = s3::DirectoryReader::Limits;
    // Windows of the bricks, and pieces that the gateway cuts itself.
    for (const Limits& limits :
         {Limits{0, 0, 1 << 20, 1 << 20, 1}, Limits{0, 0, 1 << 20, 1 << 20, 200},
          Limits{0, 0, 20, 1 << 20, 0}, Limits{0, 0, 40, 1 << 20, 0}}) {
      s3::DirectoryReader reader(gateway.lane, limits);
      const s3::VersionPage page =
          s3::list_versions(bucket, reader, {.began = gateway.lane.wall_time()}, "").value();
      std::vector<std::string> listed;
      listed.reserve(page.items.size());
      for (const s3::ListedVersion& item : page.items) listed.push_back(item.key);
      EXPECT_EQ(listed, keys) << limits.window_bytes << " " << limits.directory_bytes_max;
    }
  });
}

}  // namespace
}  // namespace ashlar::sim
