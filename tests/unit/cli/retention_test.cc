// The questions before a setting deletes retained data.
#include "sample_kit.h"

namespace ashlar::cli::test {
namespace {

Answer option_is(const char* value, bool is_default = false) {
  return success({{"options", Json::array({{{"value", value}, {"is_default", is_default}}})}});
}

/// Runs the command on a terminal, and declines any question. Returns whether it was carried out.
bool runs_unasked(const std::vector<std::string>& words, const Answer& current) {
  const Ran ran = run(words, {current, success({{"message", ""}})}, {"n"}, true);
  EXPECT_EQ(ran.exit_code == 0, ran.requests.size() == 2) << ran.printed();
  EXPECT_EQ(ran.exit_code != 0, ran.out.contains("(y/n)")) << ran.printed();
  return ran.requests.size() == 2;
}

TEST(Retention, AsksOnlyIfAnOptionRetainsLess) {
  const auto sets = [](const char* key, const char* value, const char* current) {
    return runs_unasked({"volume", "set", "v", "user.a", "b", key, value}, option_is(current));
  };
  EXPECT_FALSE(sets("features.recycle-days", "0", "0"));
  EXPECT_FALSE(sets("recycle-days:", "1w", "8"));
  EXPECT_TRUE(sets("features.recycle-days", "1w", "7"));
  EXPECT_FALSE(sets("features.recycle-min-free", "90", "15%"));
  EXPECT_TRUE(sets("features.recycle-min-free", "5%", "15%"));
  EXPECT_FALSE(sets("changelog.retention-time", "1d", "604800"));
  EXPECT_FALSE(sets("changelog.max-size", "512MiB", "1GB"));
  EXPECT_FALSE(runs_unasked({"volume", "reset", "v", "changelog.max-size"}, option_is("9GB")));
  EXPECT_TRUE(runs_unasked({"volume", "reset", "v", "changelog.max-size"}, option_is("1GB", true)));
}

TEST(Retention, AsksOnlyIfAScheduleKeepsFewerSnapshots) {
  const Json keep = Json::array({{{"rule", "daily"}, {"count", 7}}});
  const auto schedules = [&](const char* rule, const char* count) {
    return runs_unasked({"snapshot", "schedule", "v", "every", "1w", "keep", rule, count},
                        success({{"schedules", Json::array({{{"keep", keep}}})}}));
  };
  EXPECT_FALSE(schedules("daily", "6"));
  EXPECT_FALSE(schedules("hourly", "24"));
  EXPECT_TRUE(schedules("daily", "7"));
}

TEST(Retention, ScriptsAreNotAsked) {
  const Ran piped = run({"volume", "set", "v", "features.recycle-days", "0"}, {success()});
  EXPECT_EQ(piped.printed(), "volume set: success\n");
  const Ran scripted = run({"--mode=script", "volume", "set", "v", "features.recycle-days", "0"},
                           {success()}, {}, true);
  EXPECT_EQ(scripted.printed(), "volume set: success\n");
}

}  // namespace
}  // namespace ashlar::cli::test
