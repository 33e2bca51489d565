// The events of commands, and the limits on what other processes may report.
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "glusterd/events/report_program.h"
#include "glusterd/notifications/command_events.h"
#include "operations_fixture.h"

namespace ashlar::glusterd {
namespace {

using Events = Operations;

TEST_F(Events, ACommandThatFailsDoesNotPostTheEventOfItsSuccess) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("a")}));
    error(op::volume_create, create_args("v", {brick("b")}));
    data(op::volume_set, set("v", "user.a", "1"));
    const auto& recent = parts_->events.recent();
    ASSERT_EQ(recent.size(), 2u);
    EXPECT_EQ(recent[0].name, "VOLUME_CREATE");
    EXPECT_EQ(recent[0].fields.at("bricks"), brick("a"));
    EXPECT_EQ(recent[1].fields.at("options"), "user.a,1");
  });
}

TEST_F(Events, ReportsOfOtherHostsAreLimitedByNameSizeAndRate) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("a")}));
    ReportProgram program(Lane::current(), parts_->cluster, parts_->events);
    const PeerAddress client{.host = "192.0.2.1"};
    const msg::ReportBody slow{.name = "BRICK_SLOW", .fields = {{.key = "volume", .value = "w"}}};
    const msg::ReportBody large{.name = "BRICK_SLOW",
                                .fields = {{.key = "a", .value = std::string(600, 'x')}}};
    program.take({.volfile_id = "other", .reports = {slow}}, client);
    program.take({.volfile_id = "v", .reports = {{.name = "VOLUME_DELETE"}, large}}, client);
    EXPECT_EQ(program.dropped(), 3u);
    for (int i = 0; i < 150; ++i) program.take({.volfile_id = "v", .reports = {slow}}, client);
    EXPECT_EQ(program.dropped(), 53u);
    const std::map<std::string, std::string> fields = {{"volume", "v"}, {"client", "192.0.2.1"}};
    EXPECT_EQ(parts_->events.recent().back().fields, fields);
    program.take({.volfile_id = "v", .reports = {slow}}, {.is_privileged = true});
    EXPECT_EQ(program.dropped(), 53u);
  });
}

TEST_F(Events, CommandsHaveTheFieldsAndTypesOfGlusterfs) {
  struct Case {
    std::string_view op;
    const char *args, *command, *error, *event, *message;
  };
  const Case cases[] = {
      {op::volume_stop, R"({"volname":"v","force":false})", "", "", "VOLUME_STOP",
       R"({"name":"v","volume":"v","force":false})"},
      {op::volume_set, R"({"volname":"v","options":[{"key":"auth.allow","value":"a,b"}]})", "", "",
       "VOLUME_SET", R"({"name":"v","volume":"v","options":[["auth.allow","a,b"]]})"},
      {op::volume_reset, R"({"volname":"v","key":""})", "", "", "VOLUME_RESET",
       R"({"name":"v","volume":"v","option":"all"})"},
      {op::volume_add_brick, R"({"volname":"v","bricks":["h:/a","h:/b"]})", "", "no",
       "VOLUME_ADD_BRICK_FAILED", R"({"volume":"v","bricks":"h:/a h:/b","error":"no"})"},
      {op::volume_quota,
       R"({"volname":"v","action":"limit","kind":"directory","names":["/a b"],"hard":1024})",
       "volume quota v limit-usage /a b 1KB 70", "", "QUOTA_SET_USAGE_LIMIT",
       R"({"volume":"v","path":"/a b","limit":"1KB"})"},
      {op::volume_quota,
       R"({"volname":"v","action":"limit","kind":"user","names":["u"],"objects":true,"hard":0})",
       "", "", "QUOTA_REMOVE_OBJECTS_LIMIT", R"({"volume":"v","path":"","user":"u"})"},
      {op::volume_bitrot, R"({"volname":"v","words":["scrub","pause"]})", "", "",
       "BITROT_SCRUB_OPTION", R"({"name":"v","volume":"v","value":"pause"})"},
      {op::volume_bitrot, R"({"volname":"v","words":["scrub","ondemand"]})", "", "",
       "BITROT_SCRUB_ONDEMAND", R"({"name":"v","volume":"v"})"},
      {op::snapshot_clone, R"({"clone":"c","name":"s"})", "", "no", "SNAPSHOT_CLONE_FAILED",
       R"({"snapshot_name":"s","clone_name":"c","error":"no"})"},
      {op::volume_geo_replication,
       R"({"volname":"v","verb":"create","host":"h","secondary":"s","force":true,
           "ignored":["ssh-port","push-pem"]})",
       "volume geo-replication v h::s create ssh-port 22 push-pem force", "", "GEOREP_CREATE",
       R"({"volume":"v","primary":"v","secondary":"h::s","secondary_host":"h",
           "secondary_volume":"s","force":true,"ssh_port":"22","push_pem":"1"})"},
  };
  with_daemon([&] {
    for (const Case& one : cases) {
      post_command_event(
          parts_->events,
          {.op = std::string(one.op), .args = Json::parse(one.args), .command = one.command},
          {.op_ret = *one.error == 0 ? 0 : -1, .op_errstr = one.error});
      ASSERT_FALSE(parts_->events.recent().empty());
      const Json body = Json::parse(webhook_post({}, {}, parts_->events.recent().back(), 0).body);
      EXPECT_EQ(body["event"], one.event);
      EXPECT_EQ(body["message"], Json::parse(one.message));
    }
  });
}

TEST_F(Events, ThoseOfAnEarlierReleaseGetTheFieldsOfGlusterfs) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("a")}));
    parts_->reports.take(
        {.volfile_id = "shd/v",
         .reports = {{.name = "AFR_SPLIT_BRAIN", .fields = {{.key = "gfid", .value = "g"}}}}},
        {.is_privileged = true});
    const std::map<std::string, std::string>& fields = parts_->events.recent().back().fields;
    EXPECT_EQ(fields.at("client-pid"), "-6");
    EXPECT_EQ(fields.at("file"), "g");
    EXPECT_EQ(fields.at("type"), "unknown");
  });
}

/// An outbox in virtual time, whose server responds as `respond` says.
struct SimulatedWebhook {
  void run(const std::function<void()>& body) {
    SimLane lane(1);
    lane.spawn([&] {
      Outbox box({.kind = "webhook", .queued_max = 100, .retry_time = std::chrono::hours(1)}, {},
                 counts, [this](const HttpPost& post) -> Result<Void> {
                   ++attempts;
                   if (const Errno code = respond(post.body); code != Errno::ok)
                     return fail(code, "test", "failed");
                   accepted += post.body;
                   return Void{};
                 });
      outbox = &box;
      body();
      box.close();
    });
    lane.run();
  }
  /// Queues one post for each letter, and lets time pass.
  void post(std::string_view letters, int seconds) const {
    for (const char letter : letters)
      outbox->push([letter] { return HttpPost{.url = "http://h/", .body = {letter}}; });
    this_fiber::sleep_for(std::chrono::seconds(seconds));
  }

  std::function<Errno(const std::string&)> respond;
  Outbox* outbox = nullptr;
  Outbox::Counts counts;
  std::string accepted;
  int attempts = 0;
};

TEST(Outbox, APostOnWhichTheServerFailsDoesNotHoldBackLaterOnes) {
  SimulatedWebhook hook{
      .respond = [](const std::string& body) { return body == "x" ? Errno::again : Errno::ok; }};
  hook.run([&] {
    hook.post("xxxxaxb", 10);
    EXPECT_EQ(hook.accepted, "ab");
    hook.post("x", 600);
    EXPECT_EQ(hook.outbox->failure_of("http://h/"), "failed");
    hook.post("c", 2);
    EXPECT_EQ(hook.accepted, "abc");
    EXPECT_EQ(hook.counts.dropped, 6u);
    EXPECT_EQ(hook.outbox->size(), 0u);
  });
}

TEST(Outbox, AnOutageLosesNothingAndKeepsTheOrder) {
  for (const Errno failure : {Errno::again, Errno::notconn}) {
    Errno response = failure;
    SimulatedWebhook hook{.respond = [&](const std::string&) { return response; }};
    hook.run([&] {
      hook.post("abc", 1000);
      hook.post("de", 1000);
      response = Errno::ok;
      hook.post("f", 31);
      EXPECT_EQ(hook.accepted, "abcdef");
      EXPECT_EQ(hook.outbox->failure_of("http://h/"), "");
    });
  }
}

TEST(Outbox, RetriesEndAfterTheirTime) {
  SimulatedWebhook hook{.respond = [](const std::string&) { return Errno::again; }};
  hook.run([&] {
    hook.post("ab", 3590);
    EXPECT_EQ(hook.outbox->size(), 2u);
    hook.post("", 50);
    EXPECT_EQ(hook.counts.dropped, 2u);
    const int attempts = hook.attempts;
    hook.post("", 1000);
    EXPECT_EQ(hook.attempts, attempts);
  });
}

TEST(Spans, HaveAKindAndAreErrorsOnlyIfTheFopHasFailed) {
  const auto span = [](const char* fop, const char* type, int code, int scope) {
    const Report report{.name = "span",
                        .fields = {{"trace", "1"},
                                   {"id", std::to_string(scope << 16 | 2)},
                                   {"parent", std::to_string(1 << 16 | 1)},
                                   {"start_ns", "1"},
                                   {"duration_ns", "1"},
                                   {"fop", fop},
                                   {"type", type},
                                   {"errno", std::to_string(code)}}};
    const std::vector<FinishedSpan> spans = {read_span(report, {}).value_or(FinishedSpan{})};
    const Json otlp =
        Json::parse(otlp_document("s", spans))["resourceSpans"][0]["scopeSpans"][0]["spans"][0];
    const Json zipkin = Json::parse(zipkin_document("s", spans))[0];
    EXPECT_EQ(otlp.contains("status"), zipkin["tags"].contains("error"));
    return otlp["kind"].dump() + zipkin.value("kind", "") + (otlp.contains("status") ? "!" : "");
  };
  EXPECT_EQ(span("lookup", "protocol/client", ENOENT, 1), "3CLIENT");
  EXPECT_EQ(span("lookup", "debug/io-stats", EIO, 7), "2SERVER!");
  EXPECT_EQ(span("getxattr", "cluster/replicate", ENODATA, 1), "1");
  EXPECT_EQ(span("unlink", "cluster/replicate", ENOENT, 1), "1!");
}

TEST_F(Events, OnlyRootSeesOrTestsWebhooks) {
  with_daemon([&] {
    data(op::events_status);
    for (const std::string_view name : {op::events_status, op::events_test, op::events_test_here}) {
      const Reply reply = ask(name, Json::object(), true);
      EXPECT_TRUE(reply.op_ret != 0 && reply.op_errstr.contains("as root on a node")) << name;
    }
  });
}

}  // namespace
}  // namespace ashlar::glusterd
