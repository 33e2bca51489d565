// What the gateway has acknowledged survives the power loss of all bricks.
#include "tests/sim/s3/simulated_gateway.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/store/files.h"

namespace ashlar::sim {
namespace {

using s3::fields;

class S3Durability : public testing::TestWithParam<std::tuple<const char*, int>> {
 protected:
  void run(const std::function<void(SimulatedGateway&)>& test) {
    SimulatedGateway::run(std::get<0>(GetParam()), std::get<1>(GetParam()), test);
  }
};

/// Sends one request, and cuts the power as soon as it has been answered.
HttpReply with_power_loss(SimulatedGateway& gateway, const std::string& method,
                          const std::string& target, std::string_view body = {},
                          const s3::Fields& headers = {}) {
  for (std::size_t brick = 0; brick < gateway.site.brick_count(); ++brick)
    gateway.site.expect_power_loss(brick, 0);
  HttpReply reply = gateway.request(method, target, body, headers);
  EXPECT_EQ(reply.status / 100, 2) << method << " " << target << ": " << reply.body;
  gateway.lose_power();
  return reply;
}

void expect_object(SimulatedGateway& gateway, const std::string& path, const std::string& data,
                   const std::string& etag) {
  const HttpReply reply = gateway.request("GET", path);
  ASSERT_EQ(reply.status, 200) << path << ": " << reply.body;
  EXPECT_TRUE(reply.body == data) << path;
  EXPECT_EQ(reply.header("ETag"), etag) << path;
}

TEST_P(S3Durability, PutsAndDeletions) {
  run([](SimulatedGateway& gateway) {
    const std::string path = fmt::format("/bucket/a{0}/b{0}/c{0}", gateway.lane.random() % 100);
    const std::string first(70'000, '1');
    std::string etag = with_power_loss(gateway, "PUT", path, first).header("ETag");
    expect_object(gateway, path, first, etag);
    EXPECT_EQ("/bucket/" + gateway.request("GET", "/bucket").element("Key"), path);
    etag = with_power_loss(gateway, "PUT", path, "second", fields({{"if-match", etag}}))
               .header("ETag");
    expect_object(gateway, path, "second", etag);
    with_power_loss(gateway, "DELETE", path);
    EXPECT_EQ(gateway.request("GET", path).status, 404);
    etag = with_power_loss(gateway, "PUT", path + "x", "third", fields({{"if-none-match", "*"}}))
               .header("ETag");
    expect_object(gateway, path + "x", "third", etag);
  });
}

TEST_P(S3Durability, EachStepOfAMultipartUpload) {
  run([](SimulatedGateway& gateway) {
    const std::string path = fmt::format("/bucket/m{0}/n{0}", gateway.lane.random() % 100);
    const std::string id =
        "uploadId=" + with_power_loss(gateway, "POST", path + "?uploads").element("UploadId");
    const std::string part_etag =
        with_power_loss(gateway, "PUT", path + "?partNumber=1&" + id, "part").header("ETag");
    const std::string etag =
        with_power_loss(gateway, "POST", path + "?" + id,
                        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
                            part_etag + "</ETag></Part></CompleteMultipartUpload>")
            .element("ETag");
    ASSERT_TRUE(etag.ends_with("-1&quot;")) << etag;
    expect_object(gateway, path, "part", '"' + etag.substr(6, 34) + '"');
  });
}

TEST(S3Completion, ALateChangeOfAnEarlierCompletionDoesNotReachTheObject) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    const std::string id = "uploadId=" + gateway.create_upload("/bucket/m"), data(5 << 20, 'p');
    const std::string parts =
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
        gateway.request("PUT", "/bucket/m?partNumber=1&" + id, data).header("ETag") +
        "</ETag></Part></CompleteMultipartUpload>";
    gateway.stop();
    gateway.start(
        {{.type = "debug/error-gen",
          .options = {{"failure", "100"}, {"error-no", "EIO"}, {"enable", "rename,unlink"}}}});
    EXPECT_NE(gateway.request("POST", "/bucket/m?" + id, parts).status, 200);
    const Log log("test");
    GfidSequence gfids;
    const s3::Files files(gateway.site.client().top(), log, gfids, {.pid = 1});
    const InodePtr bucket = files.find(files.inodes().root(), "bucket").value().value().inode;
    FdPtr data_file;
    for (const std::string& name : gateway.entries())
      if (const auto node = files.find(bucket, name);
          node && *node && (*node)->stat.size == data.size())
        data_file = files.open((*node)->inode, O_RDWR).value();
    ASSERT_TRUE(data_file);
    gateway.stop();
    gateway.start();
    EXPECT_EQ(gateway.request("POST", "/bucket/m?" + id, parts).status, 200);
    EXPECT_TRUE(files.send(Ftruncate{.fd = data_file, .offset = 1}));
    EXPECT_EQ(gateway.request("GET", "/bucket/m", "", fields({{"range", "bytes=-3"}})).body, "ppp");
  });
}

INSTANTIATE_TEST_SUITE_P(Quick, S3Durability, testing::Values(std::tuple("distribute", 1)));
INSTANTIATE_TEST_SUITE_P(Slow, S3Durability,
                         testing::Combine(testing::Values("distribute", "2x3", "disperse3",
                                                          "2x3,shard"),
                                          testing::Range(2, 5)));

}  // namespace
}  // namespace ashlar::sim
