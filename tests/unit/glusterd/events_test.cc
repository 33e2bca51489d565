// The events of commands, and the limits on what other processes may report.
#include <map>
#include <string>
#include <string_view>

#include "glusterd/events/report_program.h"
#include "operations_fixture.h"

namespace ashlar::glusterd {
namespace {

using Events = Operations;

TEST_F(Events, OnlyACommandThatSucceedsPostsOne) {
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

TEST_F(Events, OnlyRootSeesOrTestsWebhooks) {
  with_daemon([&] {
    data(op::events_status);
    for (const std::string_view name : {op::events_status, op::events_test, op::events_test_here}) {
      const Reply reply = ask(name, Json::object(), true);
      EXPECT_TRUE(reply.op_ret != 0 && reply.op_errstr.empty()) << name;
    }
  });
}

}  // namespace
}  // namespace ashlar::glusterd
