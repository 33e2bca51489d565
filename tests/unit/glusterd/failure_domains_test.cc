// Labels of nodes, and the placement of bricks in racks.
#include "glusterd/commands/checks/failure_domains.h"

#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include "fixtures.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

// The host "a1" is in the rack "a".
class FailureDomains : public testing::Test {
 protected:
  FailureDomains() { must(state_, SetOptions{"all", {{"cluster.failure-domain", "rack"}}}); }

  static Gfid node_of(const std::string& host) {
    return Gfid::from_random(static_cast<std::uint64_t>(host[0]),
                             static_cast<std::uint64_t>(host[1]) << 16);
  }
  /// `names` are hosts or bricks, separated by blanks.
  CreateVolume replicated(std::uint32_t replica, const std::string& names) {
    CreateVolume command = create_replicated("v", replica, {});
    std::istringstream words(names);
    for (std::string word; words >> word;) {
      const std::string host = word.substr(0, 2);
      must(state_, LabelNode{node_of(host), {{"rack", host.substr(0, 1)}}});
      command.node_names.push_back(host);
      command.volume.bricks.push_back(
          {.host = host, .path = word.size() > 2 ? word.substr(3) : "/b", .node = node_of(host)});
    }
    return command;
  }
  std::string objection(const CreateVolume& command) const {
    const Outcome<Void> placed = check_placement(state_, command);
    return placed ? "" : placed.error().text;
  }
  static std::string proposal(const std::string& text) {
    const std::string intro = "This order would do: ";
    return text.contains(intro) ? text.substr(text.find(intro) + intro.size()) : "";
  }

  ClusterState state_ = empty_state();
};

TEST_F(FailureDomains, TwoReplicasInARackAreRefusedAndTheProposedOrderIsAccepted) {
  CreateVolume command = replicated(3, "a1 a2 a3 b1 b2 b3 c1 c2 c3");
  const std::string text = objection(command);
  EXPECT_TRUE(text.starts_with("a1:/b, a2:/b and a3:/b are all in rack a. ")) << text;
  const CreateVolume proposed = replicated(3, proposal(text));
  EXPECT_EQ(proposed.volume.bricks.size(), 9u);
  EXPECT_EQ(objection(proposed), "");
  EXPECT_EQ(refusal(state_, proposed), "");
  command.force = true;
  EXPECT_EQ(objection(command), "");
}

TEST_F(FailureDomains, ADisperseSetMayHaveItsRedundancyInOneRack) {
  const auto dispersed = [&](const std::string& names) {
    CreateVolume command = replicated(1, names);
    command.volume.type = VolumeType::disperse;
    command.volume.disperse = 6;
    command.volume.redundancy = 2;
    return command;
  };
  EXPECT_EQ(objection(dispersed("a1 a2 b1 b2 c1 c2")), "");
  EXPECT_TRUE(objection(dispersed("a1 a2 a3 b1 b2 c1")).contains("Use bricks in more racks"));
}

TEST_F(FailureDomains, ArbitersStayArbiters) {
  CreateVolume command = replicated(3, "a1 a2 c1:/arbiter b1 b2 c2:/arbiter");
  command.volume.arbiter = 1;
  const Volume proposed = replicated(3, proposal(objection(command))).volume;
  ASSERT_EQ(proposed.bricks.size(), 6u);
  EXPECT_EQ(proposed.bricks[2].path, "/arbiter");
  EXPECT_EQ(proposed.bricks[5].path, "/arbiter");
}

TEST_F(FailureDomains, ANodeWithoutTheLabelIsRefused) {
  const CreateVolume command = replicated(2, "a1 b1");
  must(state_, LabelNode{node_of("b1"), {{"rack", ""}}});
  EXPECT_TRUE(objection(command).starts_with("b1 has no rack label"));
}

TEST_F(FailureDomains, WithoutLabelsAnOrderIsProposedForHosts) {
  must(state_, ResetOptions{"all", "cluster.failure-domain"});
  const std::string text = objection(replicated(2, "a1:/1 a1:/2 a2:/1 a2:/2"));
  EXPECT_TRUE(text.starts_with("Multiple bricks of a replicate volume")) << text;
  EXPECT_EQ(refusal(state_, replicated(2, proposal(text))), "");
}

TEST_F(FailureDomains, NewReplicasAreCheckedAgainstTheirSets) {
  must(state_, replicated(2, "a1 b1 b2 c1"));
  const CreateVolume more = replicated(2, "a2 c2");
  const Outcome<Void> placed = check_placement(state_, AddBricks{.volume = "v",
                                                                 .bricks = more.volume.bricks,
                                                                 .replica = 3,
                                                                 .node_names = more.node_names});
  ASSERT_FALSE(placed);
  EXPECT_EQ(proposal(placed.error().text), "c2:/b a2:/b");
}

TEST_F(FailureDomains, AReplacementMustNotMakeThePlacementWorse) {
  const Volume volume = replicated(3, "a1 b1 b2").volume;
  const std::vector<Brick> others = replicated(2, "a2 b3").volume.bricks;
  EXPECT_TRUE(check_replacement_place(state_, volume, volume.bricks[0], others[0]));
  EXPECT_TRUE(check_replacement_place(state_, volume, volume.bricks[1], others[1]));
  EXPECT_FALSE(check_replacement_place(state_, volume, volume.bricks[0], others[1]));
}

TEST_F(FailureDomains, LabelsAreValidatedAndReplicated) {
  EXPECT_NE(refusal(state_, LabelNode{this_node, {{"row", "1"}}}), "");
  EXPECT_NE(refusal(state_, LabelNode{this_node, {{"rack", "a b"}}}), "");
  must(state_, LabelNode{this_node, {{"zone", "eu-1"}}});
  ClusterState copy;
  ASSERT_TRUE(decode(encode(state_), copy));
  EXPECT_EQ(copy.settings.of_node(this_node).zone, "eu-1");
}

}  // namespace
}  // namespace ashlar::glusterd
