// What monitoring systems read: the text for Prometheus, troubles in words, and HTTP.
#include <filesystem>
#include <fstream>

#include "fixtures.h"
#include "glusterd/monitor/http_message.h"
#include "glusterd/monitor/node_metrics.h"
#include "glusterd/report/metrics_text.h"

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

std::string metrics_of(const NodeFacts& facts, MetricsText out = MetricsText()) {
  add_node_metrics(out, facts);
  return finish_metrics(std::move(out), facts);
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
}

TEST(Metrics, HaveABound) {
  NodeFacts facts = two_bricks();
  for (int i = 0; i < 1000; ++i) facts.bricks.push_back(facts.bricks.front());
  const std::string text = metrics_of(facts, MetricsText(4096));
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

TEST(HttpMessage, ParsesARequestOrSaysWhyNot) {
  const auto outcome = [](const std::string& text) {
    const ParsedHttp parsed = parse_http_request(text);
    if (parsed.refusal) return std::to_string(parsed.refusal->status);
    if (!parsed.request) return std::string("incomplete");
    return parsed.request->method + ' ' + std::string(parsed.request->header("host")) +
           parsed.request->path + parsed.request->body;
  };
  const std::string post = "POST /x HTTP/1.1\r\n",
                    chunked = post + "Transfer-Encoding: chunked\r\n\r\n";
  for (const auto& [text, expected] : std::vector<std::pair<std::string, std::string>>{
           {"GET /x HTTP/1.1\r\nHOST: a\r\n\r\n", "GET a/x"},
           {"GET /x?a=b HTTP/1.0\r\n\r\n", "GET /x"},
           {"HEAD http://b:1/x HTTP/1.1\r\nHost: a\r\n\r\n", "HEAD b:1/x"},
           {"GET http://b HTTP/1.1\r\n\r\n", "GET b/"},
           {post + "Content-Length: 2\r\n\r\nabGET", "POST /xab"},
           {post + "Content-Length: 2\r\n\r\na", "incomplete"},
           {chunked + "2\r\nab\r\n0\r\n\r\n", "POST /xab"},
           {chunked + "2\r\nab\r\n", "incomplete"},
           {"", "incomplete"},
           {"GET /x HTTP/1.1\r\nHost:", "incomplete"},
           {post + "Content-Length: 9000\r\n\r\n", "413"},
           {chunked + "1;" + std::string(30'000, 'a'), "413"},
           {post + "Transfer-Encoding: gzip\r\n\r\n", "400"},
           {"DELETE /x HTTP/1.1\r\n\r\n", "405"},
           {"GET /x\r\n\r\n", "400"},
           {"GET /x HTTP/1.1\nHost: a\n\n", "400"},
           {std::string("\0\xff\r\n\r\n", 6), "400"},
           {"GET /" + std::string(9000, 'a'), "431"}})
    EXPECT_EQ(outcome(text), expected) << text.substr(0, 100);
}

TEST(HttpMessage, PrintsAReplyWithItsDate) {
  EXPECT_EQ(print_http_reply({.status = 404, .type = "a/b", .body = "xyz"}, {.has_body = false}),
            "HTTP/1.1 404 Not Found\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\nContent-Type: a/b\r\n"
            "Content-Length: 3\r\nConnection: close\r\n\r\n");
}

}  // namespace
}  // namespace ashlar::glusterd
