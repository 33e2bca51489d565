// Volumes that are made in their forms, grow, shrink, and get other bricks. Texts are recorded ones,
// or were seen in runs of GlusterFS 10.3 on one node.
#include "fixtures.h"
#include "glusterd/store/volume_text.h"
#include "volfiles/graph_builder.h"

namespace ashlar::glusterd {
namespace {

std::vector<Brick> bricks(const std::string& volume, const std::vector<std::string>& names,
                          const std::string& host = "solo") {
  std::vector<Brick> made;
  for (const std::string& name : names)
    made.push_back(brick("/bricks/" + volume + "/" + name, host));
  return made;
}

ClusterState with_volume(CreateVolume command, bool is_started = true) {
  ClusterState state = empty_state();
  command.force = true;
  must(state, command);
  if (is_started) must(state, StartVolume{command.volume.name});
  return state;
}
ClusterState dist3() { return with_volume(create("v", bricks("v", {"b1", "b2", "b3"}))); }
ClusterState replicated(std::uint32_t replica, const std::vector<std::string>& names,
                        std::uint32_t arbiter = 0) {
  CreateVolume command = create_replicated("v", replica, bricks("v", names));
  command.volume.arbiter = arbiter;
  return with_volume(command);
}

AddBricks add(const std::vector<std::string>& names, std::uint32_t replica = 0,
              std::uint32_t arbiter = 0) {
  return {.volume = "v",
          .bricks = bricks("v", names),
          .replica = replica,
          .arbiter = arbiter,
          .node_names = {"solo"},
          .force = true};
}
RemoveBricks remove(const std::vector<std::string>& names, std::uint32_t replica = 0) {
  RemoveBricks command{.volume = "v", .replica = replica};
  for (const std::string& name : names) command.bricks.push_back("solo:/bricks/v/" + name);
  return command;
}
ReplaceBrick replace(const std::string& source, const std::string& target) {
  return {.volume = "v",
          .source = "solo:/bricks/v/" + source,
          .target = bricks("v", {target}).front(),
          .node_names = {"solo"}};
}

const Volume& volume_of(const ClusterState& state) { return state.volumes.at("v").volume; }
/// "b1=0 b2=1": last part of each path, and its leaf's number.
std::string layout(const ClusterState& state) {
  std::string text;
  for (const Brick& one : volume_of(state).bricks)
    text += (text.empty() ? "" : " ") + one.path.substr(one.path.rfind('/') + 1) + "=" +
            std::to_string(one.id);
  return text;
}

// --- Creation -----------------------------------------------------------------------------------

TEST(BrickState, ArbiterVolumesAreStoredAsGlusterFSDoes) {
  CreateVolume command = create_replicated("arb", 3, bricks("arb", {"b1", "b2", "b3"}));
  command.volume.arbiter = 1;
  const ClusterState state = with_volume(command, false);
  const std::string info = print_volume_info(state.volumes.at("arb"));
  EXPECT_EQ(info.substr(0, info.find("version=")),
            "type=2\ncount=3\nstatus=0\nsub_count=3\nreplica_count=3\narbiter_count=1\n"
            "disperse_count=0\nredundancy_count=0\n");
  EXPECT_NE(info.find("\nop-version=40000\nclient-op-version=30800\n"), std::string::npos) << info;
  EXPECT_NE(info.find("snap-max-hard-limit=256\ncluster.granular-entry-heal=on\n"
                      "storage.fips-mode-rchecksum=on\ntransport.address-family=inet\n"
                      "nfs.disable=on\nperformance.client-io-threads=off\n"),
            std::string::npos)
      << info;
}

TEST(BrickState, FormsThatDoNotAddUpAreRefused) {
  const auto create_error = [](std::uint32_t replica, std::uint32_t arbiter,
                               const std::vector<std::string>& names, bool force = true) {
    CreateVolume command = create_replicated("v", replica, bricks("v", names));
    command.volume.arbiter = arbiter;
    command.force = force;
    return refusal(empty_state(), command);
  };
  EXPECT_EQ(create_error(3, 0, {"b1", "b2", "b3", "b4"}),
            "number of bricks is not a multiple of replica count");
  EXPECT_EQ(create_error(4, 1, {"b1", "b2", "b3", "b4"}),
            "For arbiter configuration, replica count must be 3 and arbiter count must be 1");
  EXPECT_TRUE(create_error(3, 1, {"b1", "b2", "b3"}, false)
                  .starts_with("Multiple bricks of a replicate volume are present on the same"));
  EXPECT_EQ(create_error(5, 0, {"b1", "b2", "b3", "b4", "b5"}), "");
  EXPECT_EQ(create_error(2, 0, {"b1", "b1"}),
            "Brick: solo:/bricks/v/b1 not available. Brick may be containing or be contained by an "
            "existing brick.");
}

// --- add-brick ----------------------------------------------------------------------------------

TEST(BrickState, ADistributedVolumeGetsMoreBricksWithNewNumbers) {
  ClusterState state = dist3();
  must(state, remove({"b2"}));
  must(state, add({"b4"}));
  EXPECT_EQ(layout(state), "b1=0 b3=2 b4=3");
  EXPECT_EQ(volume_of(state).version, 4u) << "create, start, remove, add";
}

TEST(BrickState, APlainVolumeBecomesReplicated) {
  ClusterState state = with_volume(create("v", bricks("v", {"o1"})));
  must(state, add({"o2"}, 2));
  EXPECT_EQ(layout(state), "o1=0 o2=1");
  EXPECT_EQ(volume_of(state).type, VolumeType::replicate);
  EXPECT_EQ(volume_of(state).replica, 2u);
  EXPECT_EQ(
      state.volumes.at("v").option_order,
      (std::vector<std::string>{"performance.client-io-threads", "storage.fips-mode-rchecksum",
                                "transport.address-family", "nfs.disable"}));
  EXPECT_EQ(volume_of(state).options.at("performance.client-io-threads"), "off");
}

TEST(BrickState, EveryGroupGetsItsNewCopy) {
  ClusterState state = replicated(2, {"a1", "a2", "b1", "b2"});
  must(state, add({"a3", "b3"}, 3));
  EXPECT_EQ(layout(state), "a1=0 a2=1 a3=4 b1=2 b2=3 b3=5");
  EXPECT_EQ(type_text(volume_of(state)), "Distributed-Replicate");
  EXPECT_EQ(volume_of(state).arbiter, 0u);
}

TEST(BrickState, TwoCopiesGetAnArbiter) {
  ClusterState state = replicated(2, {"a1", "a2"});
  must(state, add({"a3"}, 3, 1));
  EXPECT_EQ(volume_of(state).arbiter, 1u);
  EXPECT_TRUE(is_arbiter(volume_of(state), volume_of(state).bricks[2]));
  EXPECT_EQ(refusal(replicated(3, {"a1", "a2", "a3"}), add({"a4"}, 3, 1)),
            "Cannot convert replica 3 volume to arbiter volume.");
  EXPECT_NE(refusal(state, add({"a4"}, 4)).find("arbiter"), std::string::npos);
}

TEST(BrickState, AVolumeGetsWholeGroups) {
  ClusterState state = replicated(3, {"a1", "a2", "a3"});
  EXPECT_EQ(refusal(state, add({"b1"})), "Incorrect number of bricks supplied 1 with count 3");
  EXPECT_EQ(refusal(state, add({"b1"}, 2)),
            "Incorrect replica count (2) supplied. Volume already has (3)");
  EXPECT_NE(refusal(state, add({"b1"}, 5)), "");
  must(state, add({"b1", "b2", "b3"}, 3));
  EXPECT_EQ(layout(state), "a1=0 a2=1 a3=2 b1=3 b2=4 b3=5");
  EXPECT_EQ(volume_of(state).replica, 3u);
}

TEST(BrickState, CopiesOnOneHostNeedForce) {
  AddBricks command = add({"a3"}, 3);
  command.force = false;
  EXPECT_TRUE(refusal(replicated(2, {"a1", "a2"}), command)
                  .starts_with("Multiple bricks of a replicate volume are present on the same"));
  AddBricks group = add({"b1", "b2"});
  group.force = false;
  EXPECT_TRUE(refusal(replicated(2, {"a1", "a2"}), group).starts_with("Multiple bricks"));
  AddBricks plain = add({"b4"});
  plain.force = false;
  EXPECT_EQ(refusal(dist3(), plain), "");
}

TEST(BrickState, NewBricksMustBeFreeAndHere) {
  EXPECT_EQ(refusal(dist3(), add({"b3"})),
            "Brick: solo:/bricks/v/b3 not available. Brick may be containing or be contained by an "
            "existing brick.");
  AddBricks elsewhere = add({"b4"});
  elsewhere.bricks[0].host = "node9";
  EXPECT_EQ(refusal(dist3(), elsewhere), "Host node9 is not in 'Peer in Cluster' state");
  AddBricks nowhere = add({"b4"});
  nowhere.volume = "nosuch";
  EXPECT_EQ(refusal(dist3(), nowhere), "Unable to get volinfo for volume name nosuch");
}

TEST(BrickState, AStoppedVolumeGetsNoMoreCopies) {
  ClusterState state = replicated(2, {"a1", "a2"});
  must(state, StopVolume{"v"});
  EXPECT_EQ(refusal(state, add({"a3"}, 3)),
            " Volume must not be in stopped state when replica-count needs to  be increased.");
}

// --- remove-brick -------------------------------------------------------------------------------

TEST(BrickState, BricksOfADistributedVolumeGo) {
  ClusterState state = dist3();
  EXPECT_EQ(refusal(state, remove({"b1", "b2", "b3"})),
            "Deleting all the bricks of the volume is not allowed");
  EXPECT_EQ(refusal(state, remove({"nope"})), "Incorrect brick solo:/bricks/v/nope for volume v");
  must(state, remove({"b1", "b3"}));
  EXPECT_EQ(layout(state), "b2=1");
}

TEST(BrickState, GroupsGoWhole) {
  ClusterState state = replicated(3, {"a1", "a2", "a3", "b1", "b2", "b3"});
  EXPECT_EQ(refusal(state, remove({"a1"})),
            "Remove brick incorrect brick count of 1 for replica 3");
  EXPECT_EQ(refusal(state, remove({"a1", "a2", "b3"})), "Bricks not from same subvol for replica");
  EXPECT_EQ(refusal(state, remove({"a1"}, 3)),
            "number of bricks provided (1) is not valid. need at least 3 (or 3xN)");
  must(state, remove({"a1", "a2", "a3"}));
  EXPECT_EQ(layout(state), "b1=3 b2=4 b3=5");
  EXPECT_EQ(refusal(state, remove({"b1"})),
            "Removing bricks from replicate configuration is not allowed without reducing replica "
            "count explicitly.");
}

TEST(BrickState, EveryGroupLosesACopy) {
  ClusterState state = replicated(3, {"a1", "a2", "a3", "b1", "b2", "b3"});
  EXPECT_EQ(refusal(state, remove({"a1"}, 2)),
            "need 2(xN) bricks for reducing replica count of the volume from 3 to 2");
  EXPECT_EQ(refusal(state, remove({"a1", "a2"}, 2)),
            "Remove exactly 1 brick(s) from each subvolume.");
  EXPECT_EQ(refusal(state, remove({"a1"}, 4)),
            "given replica count (4) option is more than volume v's replica count (3)");
  must(state, remove({"a2", "b1"}, 2));
  EXPECT_EQ(layout(state), "a1=0 a3=2 b2=4 b3=5");
  must(state, remove({"a1", "b3"}, 1));
  EXPECT_EQ(volume_of(state).type, VolumeType::distribute);
  EXPECT_EQ(volume_of(state).options.at("performance.client-io-threads"), "on");
}

TEST(BrickState, OfAnArbiterVolumeTheArbiterGoesFirst) {
  ClusterState state = replicated(3, {"a1", "a2", "a3"}, 1);
  EXPECT_EQ(refusal(state, remove({"a1"}, 2)),
            "Remove arbiter brick(s) only when converting from arbiter to replica 2 subvolume.");
  must(state, remove({"a3"}, 2));
  EXPECT_EQ(volume_of(state).arbiter, 0u);
}

// --- replace-brick ------------------------------------------------------------------------------

TEST(BrickState, AReplacedBrickKeepsItsPlaceAndNumber) {
  ClusterState state = replicated(3, {"a1", "a2", "a3"});
  must(state, replace("a2", "a9"));
  EXPECT_EQ(layout(state), "a1=0 a9=1 a3=2");
  EXPECT_EQ(refusal(state, replace("a2", "a8")),
            "brick: solo:/bricks/v/a2 does not exist in volume: v");
  EXPECT_TRUE(
      refusal(state, replace("a1", "a3")).starts_with("Brick: solo:/bricks/v/a3 not avail"));
  must(state, StopVolume{"v"});
  EXPECT_EQ(refusal(state, replace("a1", "a8")), "volume: v is not started");
  EXPECT_EQ(refusal(dist3(), replace("b1", "b9")),
            "replace-brick is not permitted on distribute only volumes. Please use add-brick and "
            "remove-brick operations instead.");
}

TEST(BrickState, ABrickMayTakeItsOwnPlaceAgain) {
  ClusterState state = dist3();
  ReplaceBrick command = replace("b1", "b1");
  command.target.fsid = 77;
  must(state, command);
  EXPECT_EQ(volume_of(state).bricks[0].fsid, 77u);
}

}  // namespace
}  // namespace ashlar::glusterd
