// The questions before a setting deletes retained data.
#include "sample_kit.h"

namespace ashlar::cli::test {
namespace {

Answer option_is(const char* value, bool is_default = false) {
  return success({{"options", Json::array({{{"value", value}, {"is_default", is_default}}})}});
}

/// Runs the command on a terminal, and declines any question. It must ask, or else be carried out.
void expect_question(bool asks, const std::vector<std::string>& words, const Answer& current) {
  std::deque<Answer> answers = {current};
  if (!asks) answers.push_back(success({{"message", ""}}));
  const Ran ran = run(words, answers, {"n"}, true);
  EXPECT_EQ(ran.exit_code != 0, asks) << ran.printed();
  EXPECT_EQ(ran.out.contains("(y/n)"), asks) << ran.printed();
  EXPECT_EQ(ran.requests.size(), answers.size()) << ran.printed();
}

TEST(Retention, AsksOnlyIfAnOptionRetainsLess) {
  const auto sets = [](bool asks, const char* key, const char* value, const char* current) {
    expect_question(asks, {"volume", "set", "v", "user.a", "b", key, value}, option_is(current));
  };
  sets(true, "features.recycle-days", "0", "0");
  sets(true, "recycle-days:", "1w", "8");
  sets(false, "features.recycle-days", "1w", "7");
  sets(true, "features.recycle-min-free", "90", "15%");
  sets(false, "features.recycle-min-free", "5%", "15%");
  sets(true, "changelog.retention-time", "1d", "604800");
  sets(true, "changelog.max-size", "512MiB", "1GB");
  expect_question(true, {"volume", "reset", "v", "changelog.max-size"}, option_is("9GB"));
  expect_question(false, {"volume", "reset", "v", "changelog.max-size"}, option_is("1GB", true));
}

TEST(Retention, AsksOnlyIfAScheduleKeepsFewerSnapshots) {
  const Json keep = Json::array({{{"rule", "daily"}, {"count", 7}}});
  const auto schedules = [&](bool asks, const char* rule, const char* count) {
    expect_question(asks, {"snapshot", "schedule", "v", "every", "1w", "keep", rule, count},
                    success({{"schedules", Json::array({{{"keep", keep}}})}}));
  };
  schedules(true, "daily", "6");
  schedules(true, "hourly", "24");
  schedules(false, "daily", "7");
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
