// The S3 gateways and their keys in the replicated state.
#include <string>

#include "fixtures.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

class S3State : public testing::Test {
 protected:
  S3State() { must(state_, create("v", "/a")); }
  static CreateVolume create(const std::string& name, const std::string& path) {
    CreateVolume command = create_replicated(name, 2, {brick(path + "1"), brick(path + "2")});
    command.force = true;
    return command;
  }
  static AddS3Key add_key(const std::string& name) {
    return {.volume = "v",
            .key = {.name = name, .id = "ID" + name, .secret = "secret", .uid = 7, .groups = {8}}};
  }

  ClusterState state_ = empty_state();
};

TEST_F(S3State, CommandsAndSettingsSurviveTheJournal) {
  must(state_, *decode_command(encode(Command(SwitchS3{"v", true, 9100}))));
  must(state_, *decode_command(encode(Command(add_key("anna")))));
  must(state_, *decode_command(encode(Command(add_key("ben")))));
  must(state_, *decode_command(encode(Command(RemoveS3Key{"v", "anna"}))));
  const S3Gateway expected{.port = 9100, .keys = {add_key("ben").key}};
  EXPECT_TRUE(decode_settings(encode(state_.settings), "")->s3_gateway_of("v") == expected);
}

TEST_F(S3State, TheSettingsOfEarlierReleasesHaveNoGateway) {
  const auto settings =
      decode_settings(R"({"event_options":{},"nodes":{},"spares":{},"webhooks":[]})", "");
  EXPECT_TRUE(settings.value() == PoolSettings{});
}

TEST_F(S3State, KeysStayWhileTheGatewayIsDisabledAndThePortBecomesFree) {
  must(state_, create("w", "/b"));
  must(state_, SwitchS3{"v", true});
  must(state_, add_key("anna"));
  EXPECT_TRUE(refusal(state_, SwitchS3{"w", true}).starts_with("volume v already uses port 9000"));
  must(state_, SwitchS3{"v", false});
  must(state_, SwitchS3{"w", true});
  EXPECT_EQ(state_.settings.s3_gateway_of("v").keys.size(), 1U);
}

TEST_F(S3State, AKeyThatTheGatewayCannotParseIsRefused) {
  AddS3Key command = add_key("anna");
  command.key.secret = "a\nb";
  EXPECT_FALSE(state_.apply(command));
  EXPECT_TRUE(state_.settings.s3_gateways.empty());
}

TEST_F(S3State, ANewVolumeDropsTheKeysThatACrashLeftOfADeletedOne) {
  must(state_, add_key("anna"));
  state_.volumes.erase("v");
  EXPECT_TRUE(state_.apply(create("v", "/a")).value().settings);
  EXPECT_TRUE(state_.settings.s3_gateways.empty());
}

}  // namespace
}  // namespace ashlar::glusterd
