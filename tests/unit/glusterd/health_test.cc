// The pool's health report: verdicts, redundancy, capacity and remedies.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/sim_lane.h"
#include "fixtures.h"
#include "glusterd/health/load.h"
#include "glusterd/health/pool_report.h"
#include "glusterd/health/report_metrics.h"
#include "glusterd/monitor/cached.h"

namespace ashlar::glusterd {
namespace {

/// A volume "v" with one online brick on each of its nodes n0, n1, …
struct ReportedPool {
  ReportedPool(VolumeType type, std::uint32_t size) {
    volume.name = "v";
    volume.type = type;
    volume.status = VolumeStatus::started;
    if (type == VolumeType::replicate) volume.replica = size;
    if (type == VolumeType::disperse) volume.disperse = size;
    if (type == VolumeType::disperse) volume.redundancy = size / 3;
    for (std::uint32_t i = 0; i < size; ++i) {
      const std::string name = "n" + std::to_string(i);
      volume.bricks.push_back({.host = name, .path = "/b", .node = Gfid::from_random(i + 1, 1)});
      members.push_back({volume.bricks.back().node, name, NodeReport{}});
      brick_on(i) = {.state = "online", .size_bytes = 1000, .free_bytes = 400};
    }
  }
  VolumeReport& volume_on(std::size_t node) { return members[node].report->volumes["v"]; }
  BrickReport& brick_on(std::size_t node) {
    return volume_on(node).bricks[brick_name(volume.bricks[node])];
  }
  nlohmann::json report(bool has_majority = true) const {
    ClusterState state{.node = members.front().uuid};
    state.volumes["v"].volume = volume;
    state.settings = settings;
    return pool_report(state, members, has_majority, now_s);
  }

  void begin_maintenance(std::size_t node) {
    settings.nodes[members[node].uuid.text()].is_in_maintenance = true;
  }
  /// The codes in one list of the report, separated by blanks.
  std::string codes(const char* list) const {
    const nlohmann::json all = report();
    std::string text;
    for (const nlohmann::json& one : all[list])
      text += (text.empty() ? "" : " ") + one["code"].get<std::string>();
    return text;
  }

  Volume volume;
  std::vector<PoolMember> members;
  PoolSettings settings;
  std::int64_t now_s = 1000;
};

TEST(PoolReport, FollowsTheQuorumRulesOfClients) {
  struct Case {
    VolumeType type;
    std::uint32_t size;
    std::vector<std::size_t> offline;
    int left;
    const char* verdict;
  };
  using enum VolumeType;
  for (const Case& one : std::vector<Case>{{replicate, 3, {}, 1, "healthy"},
                                           {replicate, 3, {1}, 0, "degraded"},
                                           {replicate, 3, {1, 2}, -1, "critical"},
                                           {replicate, 2, {0}, 0, "degraded"},
                                           {replicate, 4, {2, 3}, 0, "degraded"},
                                           {replicate, 4, {0, 1}, -1, "critical"},
                                           {disperse, 6, {0}, 1, "degraded"},
                                           {disperse, 6, {0, 1, 2}, -1, "critical"},
                                           {distribute, 2, {}, 0, "healthy"},
                                           {distribute, 2, {1}, -1, "critical"}}) {
    ReportedPool pool(one.type, one.size);
    for (const std::size_t node : one.offline) pool.brick_on(node).state = "offline";
    const nlohmann::json report = pool.report();
    EXPECT_EQ(report["volumes"][0]["redundancy_left"], one.left) << report;
    EXPECT_EQ(report["verdict"], one.verdict) << report;
  }
}

TEST(PoolReport, CountsTheSpaceThatClientsCanUse) {
  EXPECT_EQ(ReportedPool(VolumeType::replicate, 3).report()["volumes"][0]["size_bytes"], 1000);
  const nlohmann::json dispersed = ReportedPool(VolumeType::disperse, 6).report();
  EXPECT_EQ(dispersed["volumes"][0]["free_bytes"], 1600);
  EXPECT_EQ(dispersed["size_bytes"], 6000);
}

TEST(PoolReport, BlamesALostNodeAndNotItsBricks) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.members[2].report = fail(Errno::notconn);
  const nlohmann::json report = pool.report();
  ASSERT_EQ(report["problems"].size(), 1u) << report;
  EXPECT_EQ(report["problems"][0]["text"], "node n2 is not connected");
  EXPECT_EQ(report["volumes"][0]["sets"][0]["bricks"][2]["state"], "unknown");
  EXPECT_EQ(pool.report(false)["verdict"], "critical");
}

TEST(PoolReport, AdvisesRecoveryOnlyIfMostNodesDoNotAnswer) {
  ReportedPool pool(VolumeType::replicate, 3);
  const auto advises_recovery = [&] {
    return pool.report(false)["problems"].dump().contains("peer recover");
  };
  pool.members[2].report = fail(Errno::notconn);
  EXPECT_FALSE(advises_recovery());
  pool.members[1].report = fail(Errno::notconn);
  EXPECT_TRUE(advises_recovery());
}

TEST(PoolReport, TrustsAnInspectionMoreThanTheIndex) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.brick_on(0).heal_pending = pool.brick_on(1).heal_pending = 7;
  EXPECT_EQ(pool.report()["volumes"][0]["heal_files"], 7);
  EXPECT_EQ(pool.report()["problems"][0]["text"],
            "volume v has files that need heal: 7 (not examined for split brain)");
  pool.volume_on(0).is_inspected = pool.volume_on(1).is_inspected = true;
  EXPECT_EQ(pool.report()["verdict"], "healthy") << "the files are only being written";
  pool.volume_on(1).heal_files = pool.volume_on(1).split_brains = 2;
  EXPECT_EQ(pool.report()["verdict"], "critical");
}

TEST(PoolReport, DoesNotAddUpTheDaemonsOfOneSet) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.brick_on(0).heal_pending = 1;
  pool.volume_on(0).heals.push_back({.bytes = 100});
  pool.volume_on(1).heals.push_back({.bytes = 90});
  EXPECT_EQ(pool.report()["volumes"][0]["heal_progress"]["bytes"], 100);
}

TEST(PoolReport, SaysThatTheFiguresOfAHealAreLowerBounds) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.brick_on(0).heal_pending = 1;
  pool.volume_on(0).heals.push_back({.bytes = 100, .is_healing = 1, .is_lower_bound = 1});
  EXPECT_EQ(pool.report()["volumes"][0]["heal_progress"]["is_lower_bound"], true);
}

TEST(PoolReport, ShowsNoProgressBeforeADaemonHasExaminedTheFiles) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.brick_on(0).heal_pending = 40;
  pool.volume_on(0).heals.push_back({.files = 40});
  EXPECT_TRUE(pool.report()["volumes"][0]["heal_progress"].is_null());
}

TEST(PoolReport, ListsAFindingOfSeveralNodesOnce) {
  ReportedPool pool(VolumeType::replicate, 3);
  for (const std::size_t node : {0u, 2u}) {
    NodeReport sent = *pool.members[node].report;
    sent.findings.push_back({"clocks", Finding::State::warning, "skewed", "Set them"});
    pool.members[node].report = read_node_report(node_report_json(sent));
  }
  const nlohmann::json report = pool.report();
  EXPECT_EQ(report["verdict"], "warning");
  ASSERT_EQ(report["problems"].size(), 1u) << report;
  EXPECT_EQ(report["problems"][0]["nodes"], nlohmann::json::array({"n0", "n2"}));
  EXPECT_FALSE(read_node_report({{"volumes", 7}}));
}

TEST(PoolReport, AFindingSetsTheStateOfItsVolumeOnly) {
  ReportedPool pool(VolumeType::replicate, 3);
  const auto report_with = [&](const char* volume) {
    Findings findings;
    findings.about(volume).problem("checksums", "corrupted", "Scrub");
    NodeReport sent = *pool.members[1].report;
    sent.findings = findings.list();
    pool.members[1].report = read_node_report(node_report_json(sent));
    return pool.report();
  };
  EXPECT_EQ(report_with("other")["volumes"][0]["state"], "healthy");
  EXPECT_EQ(report_with("v")["volumes"][0]["state"], "degraded");
  EXPECT_EQ(report_with("v")["problems"][0]["volume"], "v");
}

TEST(PoolReport, AVolumeIsCriticalIfTooFewBricksHaveRoom) {
  struct Case {
    VolumeType type;
    std::uint32_t size, full;
    const char* state;
  };
  using enum VolumeType;
  for (const Case& one : std::vector<Case>{{replicate, 3, 1, "healthy"},
                                           {replicate, 3, 2, "critical"},
                                           {disperse, 6, 2, "healthy"},
                                           {disperse, 6, 3, "critical"},
                                           {distribute, 2, 1, "critical"}}) {
    ReportedPool bytes(one.type, one.size), inodes(one.type, one.size);
    for (std::size_t node = 0; node < one.full; ++node) {
      bytes.brick_on(node).free_bytes = 10;
      inodes.brick_on(node).is_out_of_inodes = true;
    }
    EXPECT_EQ(bytes.report()["volumes"][0]["state"], one.state) << bytes.report();
    EXPECT_EQ(inodes.report()["volumes"][0]["state"], one.state) << inodes.report();
  }
  ReportedPool pool(replicate, 3);
  for (const auto& [reserve, verdict] :
       {std::pair{"39", "healthy"}, {"40%", "critical"}, {"399", "healthy"}, {"1KB", "critical"}}) {
    pool.volume.options = {{"storage.reserve", reserve}};
    EXPECT_EQ(pool.report()["verdict"], verdict) << reserve;
  }
}

TEST(PoolReport, EachProblemCountsInOneSeriesOfTheMetric) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.brick_on(0).state = pool.brick_on(1).state = "offline";
  MetricsText out;
  add_report_metrics(out, pool.report());
  const std::string text = std::move(out).take();
  EXPECT_TRUE(text.contains(R"(
ashlar_pool_problems{severity="warning"} 0
ashlar_pool_problems{severity="degraded",topic="bricks",volume="v"} 2
ashlar_pool_problems{severity="critical",topic="quorum",volume="v"} 1
#)")) << text;
}

TEST(ProblemKinds, HaveDistinctCodes) {
  for (const ProblemKind& kind : problem_kinds)
    EXPECT_EQ(find_problem_kind(kind.code), &kind) << kind.code;
}

TEST(PoolReport, ListsAQuotaOnceWhileItsUsageChanges) {
  ReportedPool pool(VolumeType::replicate, 3);
  const char* texts[] = {"a is over: 8 of 10", "a is over: 9 of 10", "b is over: 9 of 10"};
  for (std::size_t node = 0; node < 3; ++node) {
    Findings findings;
    findings.warning(coded("quota-soft-limit"), texts[node], "Remove files");
    pool.members[node].report->findings = findings.list();
  }
  EXPECT_EQ(pool.codes("problems"), "quota-soft-limit quota-soft-limit");
}

TEST(PoolReport, AMuteCoversItsCodeAndVolumeUntilItExpires) {
  ReportedPool pool(VolumeType::replicate, 3);
  Findings findings;
  findings.about("v").warning(coded("quota-soft-limit"), "over", "Remove files");
  pool.members[1].report->findings = findings.list();
  pool.members[1].report = read_node_report(node_report_json(*pool.members[1].report));
  pool.settings.mutes = {{"quota-soft-limit", "other", 2000}, {"quota-hard-limit", "", 2000}};
  EXPECT_EQ(pool.codes("problems"), "quota-soft-limit");
  for (const char* volume : {"v", ""}) {
    pool.settings.mutes = {{"quota-soft-limit", volume, 2000}};
    const nlohmann::json report = pool.report();
    EXPECT_EQ(report["verdict"], "healthy");
    EXPECT_EQ(report["volumes"][0]["state"], "healthy");
    EXPECT_EQ(report["silenced"][0]["until"], 2000);
    MetricsText out;
    add_report_metrics(out, report);
    const std::string text = std::move(out).take();
    EXPECT_TRUE(text.contains(R"(ashlar_pool_problems{severity="warning"} 0)")) << text;
    EXPECT_TRUE(text.contains(R"(ashlar_muted{code="quota-soft-limit",volume="v"} 1)")) << text;
  }
  pool.now_s = 2000;
  EXPECT_EQ(pool.report()["volumes"][0]["state"], "warning");
  EXPECT_TRUE(pool.report()["mutes"].empty());
}

TEST(PoolReport, MaintenanceSilencesOnlyTheOutageOfItsNode) {
  ReportedPool pool(VolumeType::replicate, 3);
  pool.begin_maintenance(2);
  pool.brick_on(0).heal_pending = 5;
  EXPECT_EQ(pool.codes("problems"), "heal-backlog node-maintenance") << "all bricks are online";
  Findings findings;
  findings.problem(coded("corrupted-files"), "corrupted", "Scrub");
  pool.members[2].report->findings = findings.list();
  pool.brick_on(2).state = "offline";
  EXPECT_EQ(pool.codes("problems"), "corrupted-files node-maintenance");
  pool.members[2].report = fail(Errno::notconn);
  EXPECT_EQ(pool.codes("silenced"), "node-down heal-backlog");
  EXPECT_EQ(pool.report()["verdict"], "warning");
  EXPECT_EQ(pool.report()["volumes"][0]["state"], "degraded");
  pool.brick_on(1).state = "offline";
  EXPECT_EQ(pool.codes("problems"), "volume-no-quorum brick-down heal-backlog node-maintenance");
  pool.begin_maintenance(1);
  EXPECT_EQ(pool.report()["verdict"], "critical");
}

TEST(LoadMeter, GivesRatesAndSurvivesARestart) {
  LoadMeter meter;
  const auto reads_per_s = [&](std::uint64_t time_s, std::uint64_t reads) {
    Traffic traffic{.time_ns = time_s * 1'000'000'000};
    traffic.requests.front().count = reads;
    const BrickLoad& load = meter.update(traffic);
    return load.kinds.empty() ? -1 : load.kinds.at("read").requests;
  };
  EXPECT_EQ(reads_per_s(10, 100), -1);
  EXPECT_EQ(reads_per_s(12, 300), 100);
  EXPECT_EQ(reads_per_s(12, 300), 100) << "the same reading again";
  EXPECT_EQ(reads_per_s(14, 20), 10);
  EXPECT_EQ(reads_per_s(100, 5000), -1);
}

TEST(Cached, WaitsOnlyOnceForASlowQuery) {
  using std::chrono::seconds;
  SimLane lane(1);
  int runs = 0;
  lane.spawn([&] {
    Nursery nursery;
    const Cached<int> cached;
    const auto get = [&] {
      return cached.get(nursery, seconds(5), seconds(1), [&] {
        this_fiber::sleep_for(seconds(10));
        return ++runs;
      });
    };
    const Nanos start = lane.now();
    EXPECT_FALSE(get().has_value());
    EXPECT_FALSE(get().has_value());
    EXPECT_LT(lane.now() - start, seconds(2));
    this_fiber::sleep_for(seconds(10));
    EXPECT_EQ(get().value_or(0), 1);
    nursery.join();
  });
  lane.run();
  EXPECT_EQ(runs, 1);
}

}  // namespace
}  // namespace ashlar::glusterd
