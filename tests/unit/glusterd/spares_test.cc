// The spares of a volume in the replicated state, and the rollback of claimed directories.
#include <string>
#include <vector>

#include "fixtures.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/spares/safety.h"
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
