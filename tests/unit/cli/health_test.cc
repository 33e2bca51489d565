// The output and the exit status of `gluster health`.
#include <string>
#include <utility>

#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

Answer health_answer(const char* verdict) {
  Json report = Json::parse(R"({"has_majority": true, "size_bytes": 2048, "free_bytes": 512,
    "nodes": [{"name": "n1", "state": "online", "version": "1", "is_checked": true, "bricks": 1,
               "bricks_online": 1, "size_bytes": 2048, "free_bytes": 512}],
    "volumes": [],
    "problems": [{"severity": "warning", "text": "a\u001b[2Jb", "remedy": "Do it", "nodes": ["n1"]}]})");
  report["verdict"] = verdict;
  return success(std::move(report));
}

TEST(HealthCommand, PrintsOneScreenWithoutControlCharacters) {
  EXPECT_EQ(run({"health"}, {health_answer("warning")}).out,
            "Health:    warning\n"
            "Quorum:    met, 1 of 1 nodes online\n"
            "Used:      75% of 2.0KB\n"
            "Version:   1\n\n"
            "NODE  STATE   BRICKS  USED\n"
            "n1    online  1/1     75% of 2.0KB\n\n"
            "warning   on n1: a [2Jb\n"
            "          Do it.\n");
}

TEST(HealthCommand, CountsTheOnlineNodesOfEachRelease) {
  Json mixed = Json::parse(R"({"verdict": "degraded", "has_majority": true, "size_bytes": 0,
    "free_bytes": 0, "nodes": [], "volumes": [], "problems": []})");
  for (const auto& [state, version] : {std::pair{"online", "0.6.0"},
                                       {"online", "0.5.0"},
                                       {"online", "0.5.0"},
                                       {"unreachable", ""}})
    mixed["nodes"].push_back({{"name", "n"},
                              {"state", state},
                              {"version", version},
                              {"is_checked", true},
                              {"bricks", 0},
                              {"bricks_online", 0},
                              {"size_bytes", 0},
                              {"free_bytes", 0}});
  const std::string screen = run({"health"}, {success(mixed)}).out;
  EXPECT_TRUE(screen.contains("\nVersion:   0.5.0 on 2 nodes, 0.6.0 on 1 node\n")) << screen;
}

TEST(HealthCommand, GroupsProblemsByCode) {
  Json report = Json::parse(R"({"verdict": "warning", "has_majority": true, "size_bytes": 0,
    "free_bytes": 0, "nodes": [], "volumes": [], "problems": [], "mutes": [], "silenced": [
    {"code": "down", "text": "n2 is down", "nodes": [], "silenced_by": "maintenance"}]})");
  for (int user = 1; user <= 60; ++user)
    report["problems"].push_back({{"severity", "warning"},
                                  {"code", "over"},
                                  {"title", "users are over"},
                                  {"text", "user " + std::to_string(user)},
                                  {"remedy", "Remove files"},
                                  {"nodes", Json::array()}});
  const std::string screen = run({"health"}, {success(report)}).out;
  EXPECT_EQ(screen.substr(screen.find("\n\n") + 2),
            "warning   users are over: 60 [over]\n"
            "          - user 1\n"
            "          - user 2\n"
            "          - user 3\n"
            "          - and 57 more, which 'gluster health detail' lists\n"
            "          Remove files.\n\n"
            "silenced  [down] by maintenance: 1 problem\n");
  const std::string detail = run({"health", "detail"}, {success(report)}).out;
  EXPECT_TRUE(detail.contains("- user 60\n") && detail.ends_with("- n2 is down\n")) << detail;
}

TEST(HealthCommand, MarksTheLowerBoundsOfAHealAndNeverPromisesZeroBytes) {
  Json report = Json::parse(R"({"verdict": "degraded", "has_majority": true, "size_bytes": 0,
    "free_bytes": 0, "nodes": [], "problems": [], "volumes": [{"name": "v", "state": "degraded",
    "type": "Replicate", "bricks": 2, "bricks_online": 2, "redundancy_left": 1, "size_bytes": 0,
    "free_bytes": 0, "heal_files": 33, "split_brain_files": 0, "walks": [], "heal_progress":
    {"bytes": 2048, "bytes_per_s": 1024, "at_risk": 4, "seconds_left": 6, "is_lower_bound": false}}]})");
  const auto shows = [&](const char* line) {
    return run({"health"}, {success(report)}).out.contains(line);
  };
  EXPECT_TRUE(shows("heal of v: 2.0KB to copy at 1.0KB/s, 4 files at risk, 0:00:06 left\n"));
  report["volumes"][0]["heal_progress"].update({{"bytes", 0}, {"is_lower_bound", true}});
  EXPECT_TRUE(shows("heal of v: 33 files to heal, 4 files at risk, 0:00:06 left (at least: "));
}

TEST(HealthCommand, GivesTheVerdictAsItsExitStatus) {
  for (const auto& [verdict, status] :
       {std::pair{"healthy", 0}, {"warning", 0}, {"degraded", 1}, {"critical", 2}}) {
    const Ran ran = run({"health", "--json"}, {health_answer(verdict)});
    EXPECT_EQ(ran.exit_code, status);
    EXPECT_EQ(Json::parse(ran.out)["health"]["verdict"], verdict);
  }
  EXPECT_EQ(run({"health"}).exit_code, 3);
  EXPECT_EQ(run({"health"}, {success()}).exit_code, 3);
  EXPECT_EQ(run({"health", "all"}).exit_code, 3);
  EXPECT_EQ(run({"volume", "list", "--watch"}).exit_code, 255);
}

}  // namespace
}  // namespace ashlar::cli::test
