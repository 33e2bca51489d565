// Bricks that come, go and are replaced, and healing, as the command line asks for them.
#include "glusterd/commands/checks/brick_names.h"
#include "operations_fixture.h"

namespace ashlar::glusterd {
namespace {

constexpr int not_supported = cli_protocol::op_errno::not_supported;

class BrickOperations : public Operations {
 protected:
  std::string path(const std::string& name) const { return directory_.path() + "/" + name; }
  void make(std::uint32_t replica, const std::vector<std::string>& names) {
    Json args = create_args("v", {});
    for (const std::string& name : names) args["bricks"].push_back(brick(name));
    args["replica_count"] = replica;
    data(op::volume_create, args);
  }
  Json add_args(const std::vector<std::string>& names, std::uint32_t replica = 0) const {
    Json args = {{"volname", "v"},
                 {"bricks", Json::array()},
                 {"replica_count", replica},
                 {"arbiter_count", 0},
                 {"force", true}};
    for (const std::string& name : names) args["bricks"].push_back(brick(name));
    return args;
  }
  Json remove_args(const std::vector<std::string>& names, const std::string& action,
                   std::uint32_t replica = 0) const {
    Json args = {{"volname", "v"},
                 {"bricks", Json::array()},
                 {"replica_count", replica},
                 {"action", action}};
    for (const std::string& name : names) args["bricks"].push_back(brick(name));
    return args;
  }
  Json reset_args(const std::string& source, const std::string& target,
                  const std::string& action) const {
    return {{"volname", "v"},
            {"source", brick(source)},
            {"target", target.empty() ? "" : brick(target)},
            {"action", action}};
  }
  Json heal_args(const std::vector<std::string>& words) const {
    return {{"volname", "v"}, {"words", words}};
  }
  void start_by_force() { data(op::volume_start, {{"volname", "v"}, {"force", true}}); }
  Json info() { return data(op::volume_info, {{"volname", "v"}})["volumes"][0]; }
  bool is_marked(const std::string& name, const char* key) const {
    return ::lgetxattr(path(name).c_str(), key, nullptr, 0) >= 0;
  }
};

TEST_F(BrickOperations, NewBricksAreMarkedAndStayAfterARestart) {
  with_daemon([&] {
    make(1, {"b1"});
    data(op::volume_add_brick, add_args({"b2", "b3"}));
    EXPECT_EQ(info()["brick_count"], 3);
    EXPECT_TRUE(is_marked("b3", "trusted.glusterfs.volume-id"));
    EXPECT_FALSE(is_marked("b3", "trusted.afr.dirty"));
  });
  with_daemon([&] {
    EXPECT_EQ(info()["bricks"][2]["name"], brick("b3"));
    data(op::volume_remove_brick, remove_args({"b1", "b2"}, "force"));
    EXPECT_EQ(info()["brick_count"], 1);
  });
  EXPECT_EQ(std::distance(fs::directory_iterator(settings_.working_directory + "/vols/v/bricks"),
                          fs::directory_iterator{}),
            1)
      << "files of bricks that are gone go, too";
}

TEST_F(BrickOperations, ARefusedBrickLeavesNoMark) {
  with_daemon([&] {
    make(1, {"b1"});
    std::ofstream(path("file")) << "x";
    EXPECT_NE(error(op::volume_add_brick, add_args({"b2", "file"})).find("is not a directory"),
              std::string::npos);
    EXPECT_FALSE(fs::exists(path("b2")));
    EXPECT_EQ(info()["brick_count"], 1);
    EXPECT_TRUE(is_marked("b1", "trusted.glusterfs.volume-id")) << "an old brick keeps its own";
    const Reply refused = ask(op::volume_add_brick, add_args({"b1"}));
    EXPECT_EQ(refused.op_errno, 0);
    EXPECT_TRUE(is_marked("b1", "trusted.glusterfs.volume-id"));
  });
}

TEST_F(BrickOperations, ANewCopyIsMarkedAsEmpty) {
  with_daemon([&] {
    make(2, {"b1", "b2"});
    Json args = add_args({"b3"}, 3);
    args["force"] = false;
    EXPECT_EQ(error(op::volume_add_brick, args),
              "Brick " + path("b1") +
                  " is down, changing replica count needs all the bricks to be up to avoid data "
                  "loss");
    data(op::volume_add_brick, add_args({"b3"}, 3));
    EXPECT_TRUE(is_marked("b3", "trusted.afr.dirty"));
    EXPECT_FALSE(is_marked("b1", "trusted.afr.dirty"));
    EXPECT_EQ(info()["replica_count"], 3);
  });
}

TEST_F(BrickOperations, TasksThatMoveDataAreCheckedFirst) {
  with_daemon([&] {
    make(1, {"b1", "b2"});
    EXPECT_EQ(error(op::volume_remove_brick, remove_args({"b1"}, "status")),
              "remove-brick not started for volume v.");
    EXPECT_NE(error(op::volume_remove_brick, remove_args({"b1"}, "commit")).find("decommissioned"),
              std::string::npos);
    EXPECT_NE(error(op::volume_remove_brick, remove_args({"b1"}, "start"))
                  .find("Volume v needs to be started before remove-brick"),
              std::string::npos);
    EXPECT_EQ(error(op::volume_remove_brick, remove_args({"b9"}, "start")),
              "Incorrect brick " + brick("b9") + " for volume v");
    const auto rebalance = [](const char* action) {
      return Json{{"volname", "v"}, {"action", action}, {"force", false}};
    };
    EXPECT_EQ(error(op::volume_rebalance, rebalance("status")),
              "Rebalance not started for volume v.");
    EXPECT_EQ(error(op::volume_rebalance, rebalance("start")),
              "Volume v needs to be started to perform rebalance");
    start_by_force();
    EXPECT_EQ(
        error(op::volume_remove_brick, remove_args({"b1"}, "start")),
        "Found stopped brick " + brick("b1") +
            ". Its files cannot migrate while it is offline; run 'gluster volume start v force' "
            "first");
    EXPECT_NE(error(op::volume_rebalance, rebalance("start")).find("ended with status 1"),
              std::string::npos);
    const Json status = data(op::volume_rebalance, rebalance("status"));
    EXPECT_EQ(status["nodes"][0]["status_str"], "failed");
    EXPECT_EQ(info()["brick_count"], 2);
  });
}

TEST_F(BrickOperations, ABrickIsNotReplacedWithoutASource) {
  with_daemon([&] {
    make(2, {"b1", "b2"});
    start_by_force();  // no brick comes up here
    const Json args = {{"volname", "v"}, {"source", brick("b1")}, {"target", brick("b9")}};
    EXPECT_NE(error(op::volume_replace_brick, args).find("no other brick of the group"),
              std::string::npos);
    EXPECT_FALSE(fs::exists(path("b9")));
    EXPECT_EQ(info()["bricks"][0]["name"], brick("b1"));
  });
}

TEST_F(BrickOperations, ResetWantsTheSameBrickAndAnEmptyDirectory) {
  with_daemon([&] {
    make(1, {"b1", "b2"});
    EXPECT_EQ(error(op::volume_reset_brick, reset_args("b1", "", "start")),
              "volume: v is not started");
    start_by_force();
    EXPECT_EQ(error(op::volume_reset_brick, reset_args("b9", "", "start")),
              "brick: " + brick("b9") + " does not exist in volume: v");
    EXPECT_EQ(data(op::volume_reset_brick, reset_args("b1", "", "start"))["message"],
              "reset-brick start operation successful");
    EXPECT_NE(error(op::volume_reset_brick, reset_args("b1", "b2", "commit")).find("replace-brick"),
              std::string::npos);
    EXPECT_NE(error(op::volume_reset_brick, reset_args("b1", "b1", "commit")).find("'force'"),
              std::string::npos);
  });
}

TEST(BrickNames, AreSpelledAsTheVolumeSpellsThem) {
  const Json typed = {{"volname", "dist"},
                      {"process", "SOLO:/bricks/dist/b1/"},
                      {"bricks", {"Solo:/New", "Other:/a", "OTHER:/b"}},
                      {"words", {"source-brick", "/SOLO:/file/", 7}}};
  const Json args =
      with_stored_brick_names(two_volumes(), {.op = "", .args = typed, .command = ""}).args;
  EXPECT_EQ(args["process"], "solo:/bricks/dist/b1");
  EXPECT_EQ(args["bricks"], Json({"solo:/New", "Other:/a", "Other:/b"}));
  EXPECT_EQ(args["words"], typed["words"]);
}

TEST_F(BrickOperations, ASnapshotOfGlusterFSKeepsItsVolumeUntilItIsDeleted) {
  fs::copy(samples + "/snaps", settings_.working_directory + "/snaps", fs::copy_options::recursive);
  const Json all = {{"name", ""}, {"volname", ""}}, one = {{"name", "snap1"}, {"volname", ""}};
  with_daemon([&] {
    data(op::volume_create, create_args("snapv", {brick("b1")}));
    EXPECT_NE(error(op::volume_delete, {{"volname", "snapv"}}).find("1 snapshots"),
              std::string::npos);
    EXPECT_EQ(data(op::snapshot_list, all)["snapshots"][0]["volume"], "snapv");
    EXPECT_NE(ask(op::snapshot_delete, one, true).op_ret, 0) << "from a remote caller";
    EXPECT_EQ(data(op::snapshot_delete, one)["snapshots"][0]["devices"].size(), 2U);
    EXPECT_EQ(error(op::snapshot_delete, one), "Snapshot (snap1) does not exist");
  });
  with_daemon([&] {
    EXPECT_TRUE(data(op::snapshot_list, all)["snapshots"].empty());
    data(op::volume_delete, {{"volname", "snapv"}});
  });
}

TEST_F(BrickOperations, HealIsSwitchedAndRefusedInGlusterFSsWords) {
  with_daemon([&] {
    make(2, {"b1", "b2"});
    EXPECT_EQ(error(op::volume_heal, heal_args({})), "Volume v is not started.");
    EXPECT_EQ(ask(op::volume_heal_info, heal_args({"info"})).op_ret, -251);
    start_by_force();
    EXPECT_NE(error(op::volume_heal, heal_args({})).find("Please check glustershd log file"),
              std::string::npos);
    EXPECT_NE(error(op::volume_heal_info, heal_args({"info"})).find("offline"), std::string::npos);
    EXPECT_NE(
        error(op::volume_heal, heal_args({"split-brain", "bigger-file", "/f"})).find("offline"),
        std::string::npos);
    EXPECT_EQ(error(op::volume_heal, heal_args({"split-brain", "bigger-file", "f"})),
              "<FILE> must be absolute path w.r.t. the volume, starting with '/'");
    EXPECT_EQ(error(op::volume_heal, heal_args({"split-brain", "latest-mtime", "gfid:x"})),
              "Lookup failed on gfid:x:Invalid argument.");
    EXPECT_EQ(error(op::volume_heal, heal_args({"split-brain", "source-brick", "h:/b"})),
              "\"h:/b\"- No such brick available in the volume.");
    data(op::volume_heal, heal_args({"disable"}));
    EXPECT_EQ(option("cluster.self-heal-daemon"), "disable");
    const std::string disabled =
        "Self-heal-daemon is disabled. Heal will not be triggered on volume v";
    EXPECT_EQ(error(op::volume_heal, heal_args({"full"})), disabled);
    EXPECT_EQ(error(op::volume_heal, heal_args({"statistics", "heal-count"})), disabled);
    data(op::volume_heal, heal_args({"granular-entry-heal", "disable"}));
    EXPECT_EQ(option("cluster.granular-entry-heal"), "disable");
    // Whether something waits, only the daemon knows.
    EXPECT_NE(error(op::volume_heal, heal_args({"granular-entry-heal", "enable"})), "");
    EXPECT_EQ(option("cluster.granular-entry-heal"), "disable");
    EXPECT_EQ(ask(op::volume_heal_info, {{"volname", "w"}, {"words", {"info"}}}).op_ret, -254);
  });
}

TEST_F(BrickOperations, AVolumeWithoutCopiesHasNothingToHeal) {
  with_daemon([&] {
    make(1, {"b1", "b2"});
    start_by_force();
    EXPECT_EQ(error(op::volume_heal, heal_args({"enable"})), "operation failed");
    EXPECT_EQ(error(op::volume_heal, heal_args({})),
              "Self-heal-daemon is disabled. Heal will not be triggered on volume v");
    EXPECT_EQ(
        error(op::volume_heal, heal_args({"statistics"})),
        "This command is supported for only volume of replicated type. Volume v is not of type "
        "replicate");
    EXPECT_EQ(ask(op::volume_heal_info, heal_args({"info"})).op_ret, -234);
    EXPECT_EQ(error(op::volume_status, {{"volname", "v"}, {"process", "shd"}, {"what", ""}}),
              "Volume v is not Self-heal compatible");
  });
}

TEST_F(BrickOperations, StatusHasARowForTheSelfHealDaemon) {
  with_daemon([&] {
    make(2, {"b1", "b2"});
    start_by_force();
    const Json asked = {{"volname", "v"}, {"process", ""}, {"what", ""}};
    const Json nodes = data(op::volume_status, asked)["volumes"][0]["nodes"];
    ASSERT_EQ(nodes.size(), 3u);
    EXPECT_EQ(nodes[2]["kind"], "shd");
    EXPECT_EQ(nodes[2]["hostname"], "localhost");
    EXPECT_EQ(nodes[2]["online"], false);
    data(op::volume_heal, heal_args({"disable"}));
    EXPECT_EQ(data(op::volume_status, asked)["volumes"][0]["nodes"].size(), 2u);
    EXPECT_EQ(error(op::volume_status, {{"volname", "v"}, {"process", "shd"}, {"what", ""}}),
              "Self-heal Daemon is disabled for volume v");
  });
}

}  // namespace
}  // namespace ashlar::glusterd
