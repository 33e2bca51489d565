#include "glusterd/state/state.h"

#include "fixtures.h"
#include "glusterd/store/volume_text.h"

namespace ashlar::glusterd {
namespace {

struct Case {
  std::string_view name;
  Command command;
  std::string_view text;
  int op_errno = 30800;
};

void PrintTo(const Case& one, std::ostream* out) { *out << one.name; }

SetOptions set(std::string volume, std::string key, std::string value) {
  return {std::move(volume), {{std::move(key), std::move(value)}}};
}

constexpr std::string_view same_server =
    "Multiple bricks of a replicate volume are present on the same server. This setup is not "
    "optimal. Bricks should be on different nodes to have best fault tolerant configuration. Use "
    "'force' at the end of the command if you want to override this behavior. ";

CreateVolume nested() { return create("x", {brick("/n"), brick("/n/inner")}); }

std::vector<Case> refusals() {
  std::vector<Case> cases = {
      {"exists", create("dist", {brick("/bricks/distx/b1")}), "Volume dist already exists", 0},
      {"brick_in_use", create("other", {brick("/bricks/dist/b1")}),
       "Brick: solo:/bricks/dist/b1 not available. Brick may be containing or be contained by an "
       "existing brick."},
      {"brick_nested", create("other", {brick("/bricks/dist/b1/sub")}),
       "Brick: solo:/bricks/dist/b1/sub not available. Brick may be containing or be contained by "
       "an existing brick."},
      {"brick_parent", create("other", {brick("/bricks/dist")}),
       "Brick: solo:/bricks/dist not available. Brick may be containing or be contained by an "
       "existing brick."},
      {"own_bricks_nested", nested(),
       "Brick: solo:/n not available. Brick may be containing or be contained by an existing "
       "brick."},
      {"unknown_host", create("other", {brick("/bricks/x", "nosuchhost")}),
       "Host nosuchhost is not in 'Peer in Cluster' state"},
      {"same_server", create_replicated("r", 3, {brick("/r/b1"), brick("/r/b2"), brick("/r/b3")}),
       same_server},
      {"name_with_slash", create("a/b", {brick("/x")}), "\"a/b\" cannot be the name of a volume."},
      {"long_name", create(std::string(255, 'v'), {brick("/bricks/x")}),
       "brick path solo:/bricks/x is too long."},
      {"relative_brick", create("x", {brick("bricks/x")}),
       "Wrong brick type: solo:bricks/x, use <HOSTNAME>:<export-dir-abs-path>"},
      {"start_unknown", StartVolume{"nosuch"}, "Volume nosuch does not exist"},
      {"stop_not_started", StopVolume{"dist"}, "Volume dist is not in the started state"},
      {"delete_unknown", DeleteVolume{"nosuch"}, "Volume nosuch does not exist"},
      {"set_unknown_volume", set("nosuch", "cluster.self-heal-daemon", "on"),
       "Volume nosuch does not exist"},
      {"set_bad_bool", set("rep3", "performance.io-cache", "maybe"),
       "Error, Validation Failed: 'maybe' is not a valid boolean value for performance.io-cache"},
      {"set_range", set("rep3", "network.ping-timeout", "5000"),
       "'5000' in 'option ping-timeout 5000' is out of range [0 - 1013]"},
      {"set_time", set("rep3", "network.ping-timeout", "abc"),
       "invalid time format \"abc\" in \"option ping-timeout\""},
      {"set_typo", set("rep3", "performance.cache-siz", "32MB"),
       "option : performance.cache-siz does not exist\nDid you mean performance.cache-size?"},
      {"set_cluster_key", set("rep3", "cluster.server-quorum-ratio", "60"),
       "Not a valid option for single volume"},
      {"set_op_version", set("rep3", "cluster.op-version", "100000"),
       "Option \"cluster.op-version\" is not valid for a single volume"},
      {"set_ganesha", set("rep3", "ganesha.enable", "on"),
       "The option nfs-ganesha should be enabled before setting ganesha.enable. Run 'gluster "
       "nfs-ganesha enable' first."},
      {"all_volume_key", set("all", "performance.io-cache", "on"),
       "Not a valid option for all volumes"},
      {"all_op_version_high", set("all", "cluster.op-version", "110000"),
       "Required op_version (110000) is not supported. Max supported op version is 100000"},
      {"all_op_version_same", set("all", "cluster.op-version", "100000"),
       "Required op-version (100000) should not be equal or lower than current cluster op-version "
       "(100000)."},
      {"all_op_version_word", set("all", "cluster.op-version", "abc"),
       "invalid number format \"abc\" in option \"cluster.op-version\""},
      {"all_max_bricks", set("all", "cluster.max-bricks-per-process", "10"),
       "Brick-multiplexing is not enabled. Please enable brick multiplexing before trying to set "
       "this option."},
      {"all_ganesha", set("all", "nfs-ganesha", "enable"),
       "The exports of NFS-Ganesha are kept on the shared storage volume. Run 'gluster volume set "
       "all cluster.enable-shared-storage enable' first."},
      {"reset_unknown", ResetOptions{"rep3", "no.such"},
       "Option no.such does not exist\nDid you mean nfs.acl or ...drc?"},
      {"reset_quota", ResetOptions{"rep3", "features.quota", true},
       "'gluster volume reset <VOLNAME> features.quota' is deprecated. Use 'gluster volume quota "
       "<VOLNAME> disable' instead."},
      {"profile_stop", ProfileVolume{"rep3", false}, "Profile on Volume rep3 is not started"},
      {"barrier_not_started", BarrierVolume{"rep3", "enable"}, "Volume rep3 is not started"},
      {"uuid_reset", ResetUuid{Gfid::root()},
       "volumes are already present in the cluster. Resetting uuid is not allowed", 0},
  };
  return cases;
}

class Refused : public ::testing::TestWithParam<Case> {};

TEST_P(Refused, SaysWhyInGlusterFSsWordsAndChangesNothing) {
  ClusterState state = two_volumes();
  const std::string before = print_volume_info(state.volumes.at("rep3"));
  const Outcome<Change> done = state.apply(GetParam().command);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().text, GetParam().text);
  EXPECT_EQ(done.error().op_errno, GetParam().op_errno);
  EXPECT_EQ(print_volume_info(state.volumes.at("rep3")), before);
  EXPECT_EQ(state.volumes.size(), 2u);
  EXPECT_TRUE(state.options.empty());
}

INSTANTIATE_TEST_SUITE_P(State, Refused, ::testing::ValuesIn(refusals()),
                         [](const auto& one) { return std::string(one.param.name); });

TEST(State, NewVolumesHaveTheOptionsAndVersionsThatGlusterFSGivesThem) {
  ClusterState state = two_volumes();
  const VolumeRecord& dist = state.volumes.at("dist");
  EXPECT_EQ(dist.option_order,
            (std::vector<std::string>{"storage.fips-mode-rchecksum", "transport.address-family",
                                      "nfs.disable"}));
  EXPECT_EQ(dist.volume.op_version, 40000u);
  EXPECT_EQ(dist.volume.client_op_version, 2u);
  const VolumeRecord& rep3 = state.volumes.at("rep3");
  EXPECT_EQ(rep3.option_order.front(), "cluster.granular-entry-heal");
  EXPECT_EQ(rep3.option_order.back(), "performance.client-io-threads");
  EXPECT_EQ(rep3.volume.client_op_version, 30800u);
}

TEST(State, AVolumeGoesThroughItsLife) {
  ClusterState state = two_volumes();
  must(state, StartVolume{"dist"});
  EXPECT_EQ(refusal(state, StartVolume{"dist"}), "Volume dist already started");
  must(state, StartVolume{"dist", true});
  EXPECT_EQ(refusal(state, DeleteVolume{"dist"}),
            "Volume dist has been started.Volume needs to be stopped before deletion.");
  must(state, StopVolume{"dist"});
  EXPECT_EQ(state.volumes.at("dist").volume.version, 3u);
  must(state, StopVolume{"dist", true});
  must(state, DeleteVolume{"dist"});
  EXPECT_EQ(state.find("dist"), nullptr);
}

TEST(State, AVolumeWithSnapshotsIsNotDeleted) {
  ClusterState state = two_volumes();
  state.snapshots["dist"] = 3;
  EXPECT_EQ(refusal(state, DeleteVolume{"dist"}),
            "Cannot delete Volume dist ,as it has 3 snapshots. To delete the volume, first delete "
            "all the snapshots under it.");
}

TEST(State, OnePairThatIsWrongLeavesAllUnset) {
  ClusterState state = two_volumes();
  const SetOptions both{"dist", {{"performance.cache-size", "32MB"}, {"no.such.option", "on"}}};
  EXPECT_EQ(refusal(state, both).substr(0, 40), "option : no.such.option does not exist\nD");
  EXPECT_FALSE(state.volumes.at("dist").volume.options.contains("performance.cache-size"));
}

TEST(State, NewKeysComeFirstAndSetOnesKeepTheirPlace) {
  ClusterState state = two_volumes();
  must(state, set("dist", "cache-size", "32 MB"));
  must(state, set("dist", "user.note", "hello world"));
  must(state, set("dist", "performance.cache-size", "64MB"));
  const VolumeRecord& dist = state.volumes.at("dist");
  EXPECT_EQ(dist.option_order[0], "user.note");
  EXPECT_EQ(dist.option_order[1], "performance.cache-size");
  EXPECT_EQ(dist.volume.options.at("performance.cache-size"), "64MB");
  EXPECT_EQ(dist.volume.options.at("user.note"), "hello world");
}

TEST(State, AStartedVolumeTakesTheOptionsOfIoEngines) {
  ClusterState state = two_volumes();
  must(state, set("dist", "storage.linux-aio", "on"));
  must(state, StartVolume{"dist"});
  EXPECT_EQ(refusal(state, set("dist", "storage.linux-aio", "off")), "");
  EXPECT_EQ(refusal(state, set("dist", "storage.linux-io_uring", "on")), "");
}

TEST(State, DebugTranslatorsTellThatARestartIsDue) {
  ClusterState state = two_volumes();
  const Outcome<Change> done = state.apply(set("dist", "debug.trace", "posix"));
  ASSERT_TRUE(done);
  EXPECT_EQ(done->message,
            "debug.trace translator has been added to the server volume file. Please restart the "
            "volume for enabling the translator");
}

TEST(State, ResetOfAllKeepsWhatCreationSetForGood) {
  ClusterState state = two_volumes();
  must(state, set("rep3", "performance.cache-size", "32MB"));
  const Outcome<Change> done = state.apply(ResetOptions{"rep3"});
  ASSERT_TRUE(done);
  EXPECT_EQ(done->message, "reset volume successful");
  EXPECT_EQ(state.volumes.at("rep3").option_order,
            (std::vector<std::string>{"storage.fips-mode-rchecksum", "transport.address-family",
                                      "nfs.disable"}));
}

TEST(State, ProtectedOptionsNeedForce) {
  ClusterState state = two_volumes();
  must(state, set("dist", "geo-replication.indexing", "on"));
  EXPECT_EQ(refusal(state, ResetOptions{"dist", "geo-replication.indexing"}),
            "'geo-replication.indexing' is protected. To reset use 'force'.");
  const Outcome<Change> done = state.apply(ResetOptions{"dist"});
  ASSERT_TRUE(done);
  EXPECT_EQ(done->message,
            "All unprotected fields were reset. To reset the protected fields, use 'force'.");
  must(state, ResetOptions{"dist", "", true});
  EXPECT_FALSE(state.volumes.at("dist").volume.options.contains("geo-replication.indexing"));
}

TEST(State, ProfileSetsAndDropsItsTwoOptions) {
  ClusterState state = two_volumes();
  must(state, ProfileVolume{"dist", true});
  EXPECT_EQ(state.volumes.at("dist").option_order[0], "diagnostics.count-fop-hits");
  EXPECT_EQ(state.volumes.at("dist").option_order[1], "diagnostics.latency-measurement");
  EXPECT_EQ(refusal(state, ProfileVolume{"dist", true}),
            "Profile on Volume dist is already started");
  must(state, ProfileVolume{"dist", false});
  EXPECT_FALSE(state.volumes.at("dist").volume.options.contains("diagnostics.count-fop-hits"));
}

TEST(State, ABarrierChangesOnlyWhenItIsAskedToBeAnother) {
  ClusterState state = two_volumes();
  must(state, StartVolume{"dist"});
  must(state, BarrierVolume{"dist", "enable"});
  EXPECT_EQ(refusal(state, BarrierVolume{"dist", "enable"}), "Failed to reconfigure barrier.");
  EXPECT_EQ(refusal(state, BarrierVolume{"dist", "foo"}), "Failed to reconfigure barrier.");
  must(state, BarrierVolume{"dist", "disable"});
}

TEST(State, ClusterOptionsRaiseTheirVersion) {
  ClusterState state = two_volumes();
  must(state, set("all", "cluster.server-quorum-ratio", "60%"));
  must(state, set("all", "cluster.daemon-log-level", "DEBUG"));
  EXPECT_EQ(state.options_version, 2u);
  EXPECT_EQ(state.options.front().first, "cluster.daemon-log-level");
  must(state, ResetOptions{"all"});
  EXPECT_TRUE(state.options.empty());
}

TEST(State, AnOlderClusterCanBeRaised) {
  ClusterState state = two_volumes();
  state.op_version = 30600;
  EXPECT_NE(refusal(state, set("dist", "storage.fips-mode-rchecksum", "on")), "");
  must(state, set("all", "cluster.op-version", "100000"));
  EXPECT_EQ(state.op_version, 100000u);
}

TEST(State, TransportIsAPropertyOfTheVolume) {
  ClusterState state = two_volumes();
  must(state, set("dist", "config.transport", "tcp,rdma"));
  EXPECT_EQ(state.volumes.at("dist").volume.transport, VolumeTransport::tcp_rdma);
  EXPECT_FALSE(state.volumes.at("dist").volume.options.contains("config.transport"));
}

TEST(State, BricksOfPeersAreOutOfReach) {
  ClusterState state = two_volumes();
  state.peers.push_back({.uuid = Gfid::root(), .state = 3, .hostnames = {"node2"}});
  EXPECT_EQ(refusal(state, create("x", {brick("/x", "node2")})), "Host node2 not connected");
}

}  // namespace
}  // namespace ashlar::glusterd
