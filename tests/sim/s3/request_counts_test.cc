// The requests that the gateway sends to the bricks, with the graphs that glusterd generates.
#include "tests/sim/s3/simulated_gateway.h"
#include "tests/unit/xlators/performance/delegations/tapped_volume.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;
using delegation_test::App;
using delegation_test::Requests;

class S3Requests : public delegation_test::TappedVolumeTest {
 public:
  static constexpr std::size_t connection_count = 16;

  void with_gateway(const std::string& layout, BodyRef<App&> body) {
    adapt_client = [add_taps = adapt_client](GraphSpec& spec) {
      add_taps(spec);
      spec.push_back({.name = "s3",
                      .type = "protocol/s3",
                      .options = {{"transport-type", "sim"},
                                  {"address", "gateway"},
                                  {"access-keys", "root:KEY:secret:0:0::"}},
                      .children = {spec.back().name}});
    };
    run(layout, [&] {
      network.faults.delay_min = 200us;
      network.faults.delay_max = 300us;
      App gateway = mount("gateway");
      for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
        tap(gateway, brick).on_request = [](std::string_view fop, Dict&) {
          if (fop.starts_with("fsync")) this_fiber::sleep_for(5ms);  // a disk's commit
        };
      request("PUT", "/bucket");
      body(gateway);
    });
  }
  HttpReply request(const std::string& method, const std::string& target,
                    std::string_view body = {}, const s3::Fields& headers = {}) {
    HttpClient client(lane);
    client.begin(method, target, body.size(), headers);
    client.send(body);
    HttpReply reply = client.finish();
    EXPECT_EQ(reply.status / 100, 2) << method << " " << target << ": " << reply.body;
    return reply;
  }
  /// Stores the keys PREFIX0, PREFIX1 and so on. `count` is a multiple of the connections.
  void put_all(const std::string& prefix, std::size_t count) {
    Nursery connections;
    for (std::size_t first = 0; first < connection_count; ++first)
      connections.spawn([&, first] {
        for (std::size_t i = first; i < count; i += connection_count)
          request("PUT", fmt::format("/bucket/{}{}", prefix, i), std::string(4096, 'x'));
      });
    connections.join();
  }
  /// Unlike the taps, this does not count a release that is attached to another request.
  std::uint64_t messages_of(const App& gateway) const {
    std::uint64_t sum = 0;
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      sum += dumped(gateway, fmt::format("v-client-{}-below", brick), "requests-sent");
    return sum;
  }
  void delete_objects(const std::string& objects) {
    const HttpReply reply = request("POST", "/bucket?delete", "<Delete>" + objects + "</Delete>");
    EXPECT_FALSE(reply.body.contains("<Error>")) << reply.body;
  }
};

// A PUT syncs its file on each brick. With two flushes for each commit, a third of a directory sync
// on each brick makes eight flushes.
TEST_F(S3Requests, ConcurrentSmallPutsAndDeletionsShareTheirSyncs) {
  constexpr std::size_t count = 64;
  with_gateway("replica3", [&](App& gateway) {
    put_all("d/first", connection_count);
    request("GET", "/bucket");  // a gateway that has run for some time has the delegations
    const std::uint64_t before = messages_of(gateway);
    const Requests puts = requests_of(gateway, [&] { put_all("d/key", count); });
    EXPECT_EQ(puts.of("fsetxattr"), 0U);
    EXPECT_EQ(puts.of("fsync"), 3 * count);
    EXPECT_LE(puts.of("fsyncdir"), count) << puts.text();
    EXPECT_LE(messages_of(gateway) - before, 27 * count) << puts.text();
    const HttpReply got = request("GET", "/bucket/d/key7");
    EXPECT_EQ(got.body, std::string(4096, 'x'));
    EXPECT_EQ(got.header("ETag"), "\"20439f79e4e9dc95be34b21029221f80\"");

    std::string objects;
    for (std::size_t i = 0; i < count; ++i)
      objects += fmt::format("<Object><Key>d/key{}</Key></Object>", i);
    const Requests deletions = requests_of(gateway, [&] { delete_objects(objects); });
    EXPECT_LE(2 * deletions.of("fsyncdir"), count / 2) << deletions.text();
  });
}

TEST_F(S3Requests, TheVersionsOfAKeyAreDeletedWithAFewSyncs) {
  with_gateway("1", [&](App& gateway) {
    request("PUT", "/bucket?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    std::string latest_first;
    for (int i = 0; i < 40; ++i)
      latest_first.insert(0,
                          fmt::format("<Object><Key>k</Key><VersionId>{}</VersionId></Object>",
                                      request("PUT", "/bucket/k", "x").header("x-amz-version-id")));
    const Requests sent = requests_of(gateway, [&] { delete_objects(latest_first); });
    EXPECT_LE(sent.of("fsyncdir"), 10U) << sent.text();
    EXPECT_EQ(request("GET", "/bucket?versions").element("VersionId"), "");
  });
}

}  // namespace
}  // namespace ashlar::sim
