// The spares of a volume in the replicated state.
#include <string>
#include <vector>

#include "fixtures.h"
#include "glusterd/commands/spares/safety.h"
#include "glusterd/state/pool_version.h"
#include "glusterd/state/state_text.h"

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

}  // namespace
}  // namespace ashlar::glusterd
