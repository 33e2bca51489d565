// What monitoring systems read: the text for Prometheus, troubles in words, and HTTP.
#include <filesystem>
#include <fstream>

#include "core/sim_lane.h"
#include "fixtures.h"
#include "glusterd/monitor/http_server.h"
#include "glusterd/monitor/metrics_text.h"
#include "glusterd/monitor/node_facts.h"

namespace ashlar::glusterd {
namespace {

NodeFacts two_bricks() {
  NodeFacts facts{.uuid = "u"};
  facts.volumes.push_back({.name = "v", .type = "Replicate", .is_started = true, .bricks = 3});
  facts.bricks.push_back({.volume = "v", .name = "h:/a", .path = "/a", .is_up = true});
  facts.bricks.back().disk = DiskFacts{.space = {.bytes_free = 7}, .heals_pending = 5};
  facts.bricks.push_back({.volume = "v", .name = "h:/b", .path = "/b"});
  return facts;
}

TEST(Metrics, TellOfBricksAndLeaveOutWhatIsNotKnown) {
  const std::string text = metrics_of(two_bricks());
  for (const char* line : {"ashlar_volume_started{volume=\"v\",type=\"Replicate\"} 1\n",
                           "ashlar_brick_up{volume=\"v\",brick=\"h:/a\"} 1\n",
                           "ashlar_brick_up{volume=\"v\",brick=\"h:/b\"} 0\n",
                           "ashlar_brick_free_bytes{volume=\"v\",brick=\"h:/a\"} 7\n",
                           "ashlar_brick_heal_pending{volume=\"v\",brick=\"h:/a\"} 5\n",
                           "ashlar_brick_disk_answers{volume=\"v\",brick=\"h:/b\"} 0\n",
                           "ashlar_metrics_complete 1\n"})
    EXPECT_NE(text.find(line), std::string::npos) << line << "is not in\n" << text;
  EXPECT_EQ(text.find("free_bytes{volume=\"v\",brick=\"h:/b\"}"), std::string::npos);
  EXPECT_EQ(text.find("fops_total{"), std::string::npos) << "nobody profiles";
}

TEST(Metrics, HaveABound) {
  NodeFacts facts = two_bricks();
  for (int i = 0; i < 1000; ++i) facts.bricks.push_back(facts.bricks.front());
  const std::string text = metrics_of(facts, 4096);
  EXPECT_LT(text.size(), 4096u + 200);
  EXPECT_TRUE(text.ends_with("ashlar_metrics_complete 0\n"));
}

TEST(Metrics, EscapeNames) {
  MetricsText out;
  out.family("m", "gauge", "help");
  out.sample({{"a", "x\"y\\z\nw\xff"}}, 0.5);
  EXPECT_EQ(std::move(out).take(),
            "# HELP m help\n# TYPE m gauge\nm{a=\"x\\\"y\\\\z\\nw\U0010FCFF\"} 0.5\n");
}

TEST(Health, NamesWhatIsWrong) {
  NodeFacts facts = two_bricks();
  EXPECT_EQ(problems_of(facts),
            (std::vector<std::string>{"brick h:/b of volume v does not run",
                                      "the disk of brick h:/b does not answer"}));
  facts.bricks.pop_back();
  EXPECT_TRUE(problems_of(facts).empty());
  facts.volumes[0].is_self_heal_up = false;
  facts.has_majority = false;
  EXPECT_EQ(problems_of(facts).size(), 2u);
}

TEST(Health, CountsTheFilesThatWaitForHealing) {
  const TempDir brick;
  EXPECT_EQ(count_pending_heals(brick.path()), 0u) << "no index yet";
  const std::string index = brick.path() + "/.glusterfs/indices/xattrop/";
  std::filesystem::create_directories(index);
  for (const char* name :
       {"xattrop-2de14159-dea8-439a-9fdf-904a47746c9a", "54af0ac6-5515-4614-a282-428b82a68865",
        "c8c71fea-2278-48a2-8e18-44244cf0a65d"})
    std::ofstream(index + name) << "";
  EXPECT_EQ(count_pending_heals(brick.path()), 2u);
}

struct HttpCase {
  std::string request;
  std::string first_line;
  std::string body;
};

TEST(HttpServer, AnswersEveryRequestOrSaysWhyNot) {
  SimLane lane(1);
  const HttpServer server(lane, [](const HttpRequest& request) {
    return request.path == "/x" ? HttpReply{.body = "here\n"}
                                : HttpReply{.status = 404, .body = "nothing\n"};
  });
  for (const HttpCase& one : std::initializer_list<HttpCase>{
           {"GET /x HTTP/1.1\r\nHost: a\r\n\r\n", "HTTP/1.1 200 OK", "here\n"},
           {"GET /x?a=b HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK", "here\n"},
           {"HEAD /x HTTP/1.1\r\n\r\n", "HTTP/1.1 200 OK", ""},
           {"GET /y HTTP/1.1\r\n\r\n", "HTTP/1.1 404 Not Found", "nothing\n"},
           {"POST /x HTTP/1.1\r\n\r\n", "HTTP/1.1 405 Method Not Allowed",
            "only GET is answered\n"},
           {"GET /x\r\n\r\n", "HTTP/1.1 400 Bad Request", "not a request of HTTP/1.1\n"},
           {"nonsense", "HTTP/1.1 400 Bad Request", "not a request of HTTP/1.1\n"},
           {std::string("\0\xff\r\n\r\n", 6), "HTTP/1.1 400 Bad Request",
            "not a request of HTTP/1.1\n"},
           {std::string(9000, 'a'), "HTTP/1.1 431 Request Header Fields Too Large",
            "the request is too long\n"}}) {
    const std::string reply = server.reply_to(one.request);
    EXPECT_EQ(reply.substr(0, reply.find("\r\n")), one.first_line) << one.request;
    EXPECT_EQ(reply.substr(reply.find("\r\n\r\n") + 4), one.body) << one.request;
  }
}

}  // namespace
}  // namespace ashlar::glusterd
