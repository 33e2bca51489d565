// The gateway's timeouts and its limits on memory and connections, in virtual time.
#include <list>

#include "tests/sim/s3/simulated_gateway.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"

namespace ashlar::sim {
namespace {

using std::chrono::seconds;
using Paths = std::vector<std::string>;

/// Returns the whole seconds until the gateway closes the connection.
std::int64_t seconds_until_closed(SimulatedGateway& gateway, HttpClient& client) {
  const Nanos since = gateway.lane.now();
  EXPECT_EQ(client.finish().status, 0);
  return std::chrono::round<seconds>(gateway.lane.now() - since).count();
}

TEST(S3Limits, AStalledClientIsDisconnectedAndLeavesNothing) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    HttpClient slow_head(gateway.lane);
    slow_head.send("GET / HTTP/1.1\r\n");
    EXPECT_EQ(seconds_until_closed(gateway, slow_head), 20);

    HttpClient slow_body(gateway.lane);
    slow_body.begin("PUT", "/bucket/a/b", 100'000);
    this_fiber::sleep_for(seconds(50));
    slow_body.send("progress");
    EXPECT_EQ(gateway.entries().size(), 2u);
    EXPECT_EQ(seconds_until_closed(gateway, slow_body), 60);
    this_fiber::sleep_for(seconds(1));
    EXPECT_EQ(gateway.entries(), Paths{});
  });
}

TEST(S3Limits, StalledUploadsShareTheBudgetAndLetOtherTransfersPass) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    std::list<HttpClient> stalled;
    for (int i = 0; i < 260; ++i)
      stalled.emplace_back(gateway.lane).begin("PUT", fmt::format("/bucket/{}", i), 10 << 20);
    this_fiber::sleep_for(seconds(30));
    EXPECT_EQ(gateway.dumped("body_memory_bytes"), (192u << 20) + 68 * (32u << 10));
    const Nanos since = gateway.lane.now();
    EXPECT_EQ(gateway.request("PUT", "/bucket/small", "data").status, 200);
    EXPECT_EQ(gateway.request("PUT", "/bucket/large", std::string(100'000, 'x')).status, 200);
    EXPECT_EQ(gateway.request("GET", "/bucket/large").body, std::string(100'000, 'x'));
    EXPECT_LT(gateway.lane.now() - since, seconds(1));
    this_fiber::sleep_for(seconds(70));
    EXPECT_EQ(gateway.dumped("body_memory_bytes"), 0u);
    EXPECT_EQ(gateway.entries(), (Paths{"large", "small"}));
  });
}

TEST(S3Limits, AKeyWithTooManyConnectionsIsToldToSlowDownAndOthersAreNot) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    std::list<HttpClient> idle;
    while (idle.size() < 3072) {
      idle.emplace_back(gateway.lane).begin("GET", "/x", 0);
      ASSERT_EQ(idle.back().finish().status, 404);
    }
    EXPECT_EQ(gateway.request("GET", "/bucket").element("Code"), "SlowDown");
    EXPECT_TRUE(gateway.request("GET", "/bucket").head.contains("Connection: close"));
    HttpClient other(gateway.lane, "OTHER");
    other.begin("GET", "/bucket", 0);
    EXPECT_EQ(other.finish().status, 200);
    this_fiber::sleep_for(seconds(61));
    EXPECT_EQ(gateway.dumped("connections"), 0u);
  });
}

TEST(S3Limits, ASlowCopyKeepsItsClientWaiting) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    EXPECT_EQ(gateway.request("PUT", "/bucket/source", "data").status, 200);
    gateway.stop();
    gateway.start(
        {{.type = "debug/delay-gen",
          .options = {
              {"delay-percentage", "100"}, {"delay-duration", "25000000"}, {"enable", "read"}}}});
    const HttpReply reply = gateway.request("PUT", "/bucket/copy", "",
                                            s3::fields({{"x-amz-copy-source", "bucket/source"}}));
    EXPECT_EQ(reply.header("Transfer-Encoding"), "chunked");
    EXPECT_TRUE(reply.body.starts_with("27\r\n<?xml ") && reply.body.contains("\r\n1\r\n \r\n") &&
                reply.body.ends_with("</CopyObjectResult>\r\n0\r\n\r\n"))
        << reply.body;
    EXPECT_EQ(gateway.request("GET", "/bucket/copy").body, "data");
  });
}

TEST(S3Limits, AStoppingGatewayFinishesItsRequests) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    HttpClient client(gateway.lane);
    client.begin("PUT", "/bucket/late", 4);
    this_fiber::sleep_for(seconds(1));
    Nursery beside;
    beside.spawn([&] { gateway.stop(); });
    this_fiber::sleep_for(seconds(30));
    EXPECT_FALSE(gateway.network.connect("gateway"));
    client.send("data");
    EXPECT_EQ(client.finish().status, 200);
    beside.join();
    EXPECT_EQ(gateway.entries(), Paths{"late"});
  });
}

TEST(S3Limits, AnUploadExpiresAfterSevenIdleDays) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    const std::string old = "/bucket/old/key?uploadId=" + gateway.create_upload("/bucket/old/key");
    gateway.lane.shift_clock(std::chrono::days(2));
    const std::string recent = "/bucket/recent?uploadId=" + gateway.create_upload("/bucket/recent");
    gateway.lane.shift_clock(std::chrono::days(6));
    this_fiber::sleep_for(std::chrono::minutes(66));
    EXPECT_EQ(gateway.request("GET", old).element("Code"), "NoSuchUpload");
    EXPECT_EQ(gateway.request("GET", recent).status, 200);
    EXPECT_EQ(gateway.entries().size(), 1u);
  });
}

}  // namespace
}  // namespace ashlar::sim
