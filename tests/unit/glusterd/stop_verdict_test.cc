// The decision of `gluster peer ok-to-stop`, for layouts and states that are costly to set up.
#include "glusterd/health/stop_verdict.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "fixtures.h"

namespace ashlar::glusterd {
namespace {

/// A sound volume of one set, with one client and a brick on each node. The first node is to stop.
struct PoolToStop {
  PoolToStop(VolumeType type, std::uint32_t size) {
    volume.name = "v";
    volume.type = type;
    volume.status = VolumeStatus::started;
    if (type == VolumeType::replicate) volume.replica = size;
    if (type == VolumeType::disperse) volume.disperse = size;
    if (type == VolumeType::disperse) volume.redundancy = size / 3;
    for (std::uint32_t i = 0; i < size; ++i) {
      const Brick brick{
          .host = "n" + std::to_string(i), .path = "/b", .node = Gfid::from_random(i + 1, 1)};
      volume.bricks.push_back(brick);
      members.push_back({brick.node, brick.host, NodeReport{}});
      facts.clients.emplace_back(BrickClients{{"mount", {.sessions = 1}}});
      facts.survey.copies.push_back(
          {.brick = brick, .is_leaving = i == 0, .state = CopyState::present});
    }
  }
  void lose(std::size_t node) {
    members[node].report = fail(Errno::notconn);
    facts.clients[node].reset();
    facts.survey.copies[node].state = CopyState::unreachable;
  }
  /// The codes of the obstacles, separated by blanks.
  std::string obstacles() const {
    VolumeToCheck checked{volume};
    if (needs_facts(checked, volume.bricks, members[0].uuid)) checked.sets[0] = facts;
    const nlohmann::json verdict = stop_verdict(members[0].uuid, members, {checked}, nullptr);
    std::string codes;
    for (const nlohmann::json& one : verdict["obstacles"])
      codes += (codes.empty() ? "" : " ") + one["code"].get<std::string>();
    EXPECT_EQ(verdict["ok"], codes.empty());
    return codes;
  }

  Volume volume;
  std::vector<PoolMember> members;
  SetFacts facts;
};

TEST(StopVerdict, ADispersedVolumeSparesAsManyBricksAsItsRedundancy) {
  PoolToStop pool(VolumeType::disperse, 6);
  pool.lose(1);
  EXPECT_EQ(pool.obstacles(), "");
  pool.facts.survey.copies[2].is_stale = true;
  EXPECT_EQ(pool.obstacles(), "brick-down heal-pending");
}

TEST(StopVerdict, EachClientNeedsAQuorumAmongTheCurrentBricks) {
  PoolToStop pool(VolumeType::disperse, 6);
  pool.facts.clients[1]->clear();
  EXPECT_EQ(pool.obstacles(), "");
  pool.facts.survey.copies[2].is_unverified = true;
  EXPECT_EQ(pool.obstacles(), "client-not-connected");
}

TEST(StopVerdict, EachGraphOfAProcessMustBeConnected) {
  PoolToStop pool(VolumeType::replicate, 3);
  for (const std::size_t brick : {0U, 1U}) pool.facts.clients[brick]->at("mount").sessions = 2;
  EXPECT_EQ(pool.obstacles(), "client-not-connected");
  pool.facts.clients[2]->at("mount") = {.sessions = 2, .reopening = 1};
  EXPECT_EQ(pool.obstacles(), "client-reopening");
}

TEST(StopVerdict, TheFirstOfTwoReplicasWithQuorumIsNeeded) {
  PoolToStop pool(VolumeType::replicate, 2);
  EXPECT_EQ(pool.obstacles(), "");
  pool.volume.options["cluster.quorum-type"] = "auto";
  EXPECT_EQ(pool.obstacles(), "no-redundancy");
}

TEST(StopVerdict, ANodeThatIsDownMayHideChangesOnlyIfItsBricksFormAQuorum) {
  PoolToStop two(VolumeType::replicate, 2), three(VolumeType::replicate, 3);
  two.lose(0);
  three.lose(0);
  EXPECT_EQ(two.obstacles(), "heal-unknown");
  EXPECT_EQ(three.obstacles(), "");
}

TEST(StopVerdict, WhatWasNotExaminedIsAnObstacle) {
  PoolToStop pool(VolumeType::replicate, 3);
  pool.facts.is_survey_cut_short = true;
  EXPECT_EQ(pool.obstacles(), "heal-pending");
}

TEST(StopVerdict, TheOtherNodesMustReachEachOther) {
  PoolToStop pool(VolumeType::replicate, 3);
  pool.volume.options["cluster.server-quorum-type"] = "server";
  pool.members[1].report->lost_peers = {pool.members[2].uuid.text()};
  EXPECT_EQ(pool.obstacles(), "server-quorum");
  pool.members[2].report->lost_peers = {pool.members[1].uuid.text()};
  EXPECT_EQ(pool.obstacles(), "pool-majority server-quorum");
}

}  // namespace
}  // namespace ashlar::glusterd
