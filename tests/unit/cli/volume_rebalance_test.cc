// volume rebalance and remove-brick against recorded runs.
#include "sample_kit.h"

namespace ashlar::cli::test {
namespace {

Json node(const std::string& name, const std::string& id, std::int64_t files, std::int64_t size,
          std::int64_t scanned, std::int64_t status, const std::string& words, double run_time) {
  return {{"name", name},        {"id", id},       {"files", files},     {"size", size},
          {"lookups", scanned},  {"failures", 0},  {"skipped", 0},       {"status", status},
          {"status_str", words}, {"time_left", 0}, {"runtime", run_time}};
}
constexpr const char* one = "8751a1df-5dd7-4c9c-9691-2a7669e4ef3b";
constexpr const char* two = "cedf4d33-c9b6-4efa-adf4-2f99300ed4cd";
constexpr const char* three = "18e71760-bd4b-46a3-ae72-a06ab4816e1c";

Answer report(const std::string& task, std::vector<Json> nodes, bool fix_layout = false) {
  return success({{"task_id", task}, {"fix_layout", fix_layout}, {"nodes", nodes}});
}
Answer started(const std::string& task) { return success({{"task_id", task}}); }

TEST(VolumeRebalance, ShowsTheStart) {
  const Ran start =
      expect_sample("rebalance-start.txt", {started("7025fbe9-87b9-4e6d-b505-7bccb7efe3bf")});
  EXPECT_EQ(start.requests.at(0).args["action"], "start");
  expect_sample("rebalance-start-xml.xml", {started("c057afad-ee95-45d2-afae-a242b1dfe570")});
  expect_sample("rebalance-fix-layout.txt", {started("d9161d46-e70b-4906-869d-f7b17c16bd2a")});
  expect_sample("rebalance-fix-layout-xml.xml", {started("4222fd02-4eb3-430f-8a43-a5815a17d6c9")});
  expect_sample("rebalance-start-running.txt", {refusal("Rebalance on grow is already started")});
}

TEST(VolumeRebalance, ShowsHowItStands) {
  expect_sample("rebalance-status-running.txt",
                {report("t", {node("node2", two, 47, 409, 502, 1, "in progress", 3.2),
                              node("node3", three, 0, 0, 0, 3, "completed", 0.1),
                              node("localhost", one, 46, 401, 502, 1, "in progress", 3.9)})});
  const std::vector<Json> done = {node("node2", two, 269, 2144, 1470, 3, "completed", 10.4),
                                  node("node3", three, 0, 0, 585, 3, "completed", 1.9),
                                  node("localhost", one, 343, 2736, 1545, 3, "completed", 12.0)};
  expect_sample("rebalance-status-completed.txt", {report("t", done)});
  expect_sample("rebalance-status-completed.xml",
                {report("5a24c58a-6e44-469d-b632-2b8e5fc4d994", done)});
}

TEST(VolumeRebalance, AsksForPatienceUntilItKnowsHowLongItTakes) {
  Json working = node("localhost", one, 46, 401, 502, 1, "in progress", 700);
  working["time_left"] = 3723;
  const Ran status = run({"volume", "rebalance", "grow", "status"}, {report("t", {working})});
  EXPECT_NE(status.out.find("Estimated time left for rebalance to complete :        1:02:03\n"),
            std::string::npos)
      << status.out;
}

TEST(VolumeRebalance, TellsRateAndTimeLeftInEveryForm) {
  Json working = node("localhost", one, 46, 401, 502, 1, "in progress", 4);
  working["time_left"] = 61;
  const Answer answer = success({{"task_id", "t"},
                                 {"fix_layout", false},
                                 {"nodes", Json::array({working})},
                                 {"rate", {{"files", 11.5}, {"bytes", 2048}}}});
  for (const auto& [form, wanted] :
       {std::pair("--mode=script", "0:01:01\nRate : 11.5 files/s, 2.0KB/s\nvolume"),
        {"--xml", "<bytesPerSecond>2048</bytesPerSecond>"},
        {"--xml", "<timeLeft>61</timeLeft>"},
        {"--json", "\"filesPerSecond\": 11.5"}}) {
    const Ran status = run({form, "volume", "rebalance", "grow", "status"}, {answer});
    EXPECT_NE(status.out.find(wanted), std::string::npos) << status.out;
  }
}

TEST(VolumeRebalance, ShowsTheStatesOfFixLayout) {
  const std::string words = "fix-layout completed";
  const std::vector<Json> done = {node("node2", two, 0, 0, 0, 7, words, 0),
                                  node("node3", three, 0, 0, 0, 7, words, 0),
                                  node("localhost", one, 0, 0, 0, 7, words, 0)};
  expect_sample("rebalance-fix-layout-status.txt", {report("t", done, true)});
  expect_sample("rebalance-fix-layout-status.xml",
                {report("d9161d46-e70b-4906-869d-f7b17c16bd2a", done, true)});
}

TEST(VolumeRebalance, ShowsTheEnd) {
  expect_sample("rebalance-stop-running.txt",
                {report("t", {node("node2", two, 253, 2024, 1106, 2, "stopped", 11),
                              node("node3", three, 0, 0, 0, 3, "completed", 0),
                              node("localhost", one, 209, 1700, 1107, 2, "stopped", 11)})});
  const Answer none = refusal("Rebalance not started for volume dist.");
  expect_sample("rebalance-stop-notstarted.txt", {none});
  expect_sample("rebalance-stop-notstarted.xml", {none});
}

TEST(VolumeRemoveBrick, ShowsTheTask) {
  expect_sample("remove-brick-start.txt", {started("79af2bb7-3a08-4ca5-86f3-6c9a30184545")});
  expect_sample("remove-brick-start-xml.xml", {started("e55d4e58-74b3-4e7b-8163-16ea447e95c8")});
  expect_sample("remove-brick-status-running.txt",
                {report("t", {node("node3", three, 50, 373, 502, 1, "in progress", 1)})});
  expect_sample("remove-brick-stop.txt",
                {report("t", {node("node3", three, 167, 1340, 502, 2, "stopped", 4)})});
  expect_sample("remove-brick-commit.txt", {success()});
  expect_sample("remove-brick-stop-none.xml",
                {refusal("remove-brick not started for volume dist.")});
}

}  // namespace
}  // namespace ashlar::cli::test
