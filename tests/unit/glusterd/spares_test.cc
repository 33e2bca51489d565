// The spares of a volume in the replicated state, and the rollback of claimed directories.
#include <string>
#include <vector>

#include "fixtures.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/spares/safety.h"
#include "glusterd/state/pool_version.h"
#include "glusterd/state/state_text.h"
#include "operations_fixture.h"

namespace ashlar::glusterd {
namespace {

class SpareState : public testing::Test {
 protected:
  SpareState() {
    CreateVolume command = create_replicated("v", 3, {brick("/a"), brick("/b"), brick("/c")});
    command.force = true;
    must(state_, command);
    must(state_, StartVolume{"v"});
    must(state_, add("/spare1"));
    must(state_, add("/spare2"));
  }
  static AddSpare add(const std::string& path) {
    return {.volume = "v", .brick = brick(path), .node_names = {"solo"}};
  }
  UseSpare use(const std::string& source, const std::string& spare) const {
    return {.replace = {"v", "solo:" + source, brick(spare), {"solo"}},
            .volume_version = state_.find("v")->volume.version};
  }

  ClusterState state_ = empty_state();
};

TEST_F(SpareState, OneCommandReplacesTheBrickAndConsumesTheSpare) {
  const Outcome<Change> change =
      state_.apply(*decode_command(encode(Command(use("/c", "/spare1")))));
  ASSERT_TRUE(change);
  EXPECT_TRUE(change->settings);
  EXPECT_EQ(state_.find("v")->volume.bricks[2].path, "/spare1");
  EXPECT_EQ(state_.settings.spares_of("v"), std::vector{brick("/spare2")});
}

TEST_F(SpareState, ADecisionOfAFormerLeaderIsRefused) {
  const UseSpare late = use("/b", "/spare2");
  must(state_, use("/c", "/spare1"));
  EXPECT_EQ(refusal(state_, late), "volume v has changed meanwhile");
}

TEST_F(SpareState, ANodeThatReturnsStopsAPlannedReplacement) {
  const UseSpare planned = use("/c", "/spare1");
  must(state_, CatchUp{this_node});
  EXPECT_EQ(refusal(state_, planned), "solo has returned meanwhile");
}

TEST_F(SpareState, MaintenanceAndRemovalStopAPlannedReplacement) {
  const UseSpare planned = use("/c", "/spare1");
  must(state_, SetMaintenance{this_node, true});
  EXPECT_EQ(refusal(state_, planned), "solo is in maintenance");
  must(state_, SetMaintenance{this_node, false});
  EXPECT_EQ(refusal(state_, planned), "");
  must(state_, RemoveSpare{"v", "solo:/spare1"});
  EXPECT_TRUE(refusal(state_, planned).contains("is not a spare"));
}

TEST_F(SpareState, ASpareOverlapsNoBrickAndNoOtherSpare) {
  for (const char* path : {"/a", "/a/below", "/spare1", "/spare1/below"})
    EXPECT_NE(refusal(state_, add(path)), "") << path;
  EXPECT_EQ(refusal(state_, add("/spare10")), "");
}

TEST_F(SpareState, SparesGoWhenTheyBecomeBricksOrTheirVolumeIsDeleted) {
  must(state_, create("other", {brick("/spare1")}));
  EXPECT_EQ(state_.settings.spares_of("v").size(), 1u);
  must(state_, StopVolume{"v"});
  must(state_, DeleteVolume{"v"});
  EXPECT_TRUE(state_.settings.spares.empty());
}

TEST_F(SpareState, SparesNeedAMajorityOfAtLeastThreeReplicas) {
  Volume volume = state_.find("v")->volume;
  EXPECT_TRUE(check_may_use_spares(volume));
  volume.options = {{"cluster.quorum-type", "fixed"}, {"cluster.quorum-count", "1"}};
  EXPECT_FALSE(check_may_use_spares(volume));
  volume.options["cluster.quorum-count"] = "2";
  EXPECT_TRUE(check_may_use_spares(volume));
  volume.replica = 2;
  EXPECT_FALSE(check_may_use_spares(volume));
}

TEST_F(SpareState, OlderNodesGetNoneOfTheseCommands) {
  EXPECT_EQ(required_pool_version(use("/c", "/spare1")), 2u);
  EXPECT_EQ(required_pool_version(SetOptions{"v", {{"cluster.spare-after", "60"}}}), 2u);
}

TEST(PoolVersion, OlderNodesDoNotGetTheOptionForRestarts) {
  EXPECT_EQ(required_pool_version(SetOptions{"v", {{"cluster.brick-restart", "always"}}}), 3u);
  EXPECT_EQ(required_pool_version(ResetOptions{"v", "cluster.brick-restart"}), 3u);
}

class MixedPool : public Operations {
 protected:
  void set_peer_version(std::uint32_t version) {
    const_cast<ClusterState&>(parts_->cluster.state()).peers = {
        {.uuid = Gfid::reserved(5), .hostnames = {"old"}, .pool_version = version}};
  }
  Volume create_volume() {
    Json args = create_args("v", {brick("a"), brick("b"), brick("c")});
    args["replica_count"] = 3;
    data(op::volume_create, args);
    return parts_->cluster.state().find("v")->volume;
  }
};

TEST_F(MixedPool, NoSpareReplacesABrickWhileANodeCannotReadItsHealState) {
  with_daemon([&] {
    const Volume volume = create_volume();
    const auto obstacle = [&] {
      const Outcome<Brick> spare = plan_replacement(*parts_, volume, volume.bricks[2]);
      return spare ? "" : spare.error().text;
    };
    set_peer_version(heal_survey_version - 1);
    EXPECT_TRUE(obstacle().contains("restart glusterd on: old. Until then, use")) << obstacle();
    set_peer_version(heal_survey_version);
    EXPECT_TRUE(obstacle().contains("is not online either")) << obstacle();
  });
}

TEST_F(MixedPool, ASnapshotNeedsAllBricksWhileANodeCannotReadItsHealState) {
  with_daemon([&] {
    Snapshot capture;
    capture.origin = create_volume();
    SnapshotNodes& nodes = parts_->feature<Snapshots>().nodes;
    set_peer_version(heal_survey_version - 1);
    EXPECT_TRUE(nodes.check_complete(capture));
    capture.missing_bricks = {brick("c")};
    const Outcome<Void> refused = nodes.check_complete(capture);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().text.starts_with("the snapshot cannot do without " + brick("c")));
    EXPECT_TRUE(refused.error().text.ends_with("restart glusterd on: old")) << refused.error().text;
    set_peer_version(heal_survey_version);
    EXPECT_TRUE(nodes.check_complete(capture));
  });
}

TEST_F(MixedPool, AnEarlierGlusterdThatAsksForAComparisonOfBricksIsToldToUpgrade) {
  with_daemon([&] {
    create_volume();
    const std::string of_spare = error(op::volume_spare_node, {{"volname", "v"},
                                                               {"question", "lost-brick"},
                                                               {"leaf", "v-client-2"},
                                                               {"inspects_files", true}});
    EXPECT_TRUE(of_spare.contains("restart glusterd on all nodes")) << of_spare;
    const std::string of_snapshot =
        error(op::snapshot_node, {{"action", "inspect"}, {"id", Gfid::reserved(6).text()}});
    EXPECT_TRUE(of_snapshot.contains("restart glusterd on all nodes")) << of_snapshot;
  });
}

using RemoteClaim = Operations;

// Two nodes add the same directory at once. One commits, and the other then rolls back.
TEST_F(RemoteClaim, ARollbackLeavesADirectoryThatHasBecomeABrick) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("a")}));
    const Volume before = parts_->cluster.state().find("v")->volume;
    const Brick added{.host = "127.0.0.1",
                      .path = directory_.path() + "/b",
                      .node = parts_->cluster.state().node};
    const auto serve = [&](const char* action, const Volume& volume) {
      const Json args = {{"action", action},
                         {"volume", encode(volume)},
                         {"bricks", Json::array({encode(added)})},
                         {"force", true}};
      return parts_->server.answer_node({.op = std::string(pool_op::bricks), .args = args}).op_ret;
    };
    ASSERT_EQ(serve(brick_action::claim, Volume{.name = "", .id = before.id}), 0);
    ASSERT_TRUE(parts_->cluster.commit(
        AddBricks{.volume = "v", .bricks = {added}, .node_names = {added.host}, .force = true}));
    ASSERT_EQ(serve(brick_action::undo, before), 0);
    EXPECT_TRUE(has_volume_id(added.path));
  });
}

}  // namespace
}  // namespace ashlar::glusterd
