#include <sys/xattr.h>

#include "operations_fixture.h"
#include "protocol/cluster/shard_directory.h"

namespace ashlar::glusterd {
namespace {

TEST_F(Operations, AVolumeComesAndGoesAndSurvivesARestart) {
  with_daemon([&] {
    const Json made = data(op::volume_create, create_args("v", {brick("b")}));
    EXPECT_EQ(made["volname"], "v");
    EXPECT_TRUE(fs::is_directory(directory_.path() + "/b/.glusterfs"));
    const Json info = data(op::volume_info, {{"volname", "v"}})["volumes"][0];
    EXPECT_EQ(info["id"], made["id"]);
    EXPECT_EQ(info["status"], 0);
    EXPECT_EQ(info["bricks"][0]["name"], brick("b"));
    std::map<std::string, std::string> options;
    for (const Json& option : info["options"]) options[option["name"]] = option["value"];
    EXPECT_EQ(options["storage.fips-mode-rchecksum"], "on");
    EXPECT_EQ(options["auth.allow"], "pool");
  });
  with_daemon([&] {
    EXPECT_EQ(data(op::volume_list)["volumes"], Json({"v"}));
    EXPECT_EQ(data(op::volume_delete, {{"volname", "v"}})["volname"], "v");
    EXPECT_EQ(data(op::volume_list)["volumes"], Json::array());
  });
  with_daemon([&] { EXPECT_EQ(data(op::volume_list)["volumes"], Json::array()); });
  EXPECT_TRUE(fs::is_empty(settings_.working_directory + "/trash"));
}

TEST_F(Operations, ARefusedCreationLeavesNothing) {
  with_daemon([&] {
    std::ofstream(directory_.path() + "/file") << "x";
    EXPECT_NE(error(op::volume_create, create_args("v", {brick("new"), brick("file")}))
                  .find("is not a directory"),
              std::string::npos);
    EXPECT_FALSE(fs::exists(directory_.path() + "/new"));
    EXPECT_TRUE(error(op::volume_create, create_args("v", {"10.254.254.254:/b"}))
                    .starts_with("Host 10.254.254.254 is not in 'Peer in Cluster' state\n"));
    EXPECT_EQ(data(op::volume_list)["volumes"], Json::array());
  });
}

TEST_F(Operations, AVolumeWhoseBrickDoesNotStartIsNotStarted) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    const std::string why = error(op::volume_start, {{"volname", "v"}, {"force", false}});
    EXPECT_NE(why.find(brick("b")), std::string::npos) << why;
    EXPECT_NE(why.find("bricks/"), std::string::npos) << "names the log: " << why;
    EXPECT_EQ(data(op::volume_info, {{"volname", "v"}})["volumes"][0]["status"], 0);
    EXPECT_EQ(error(op::volume_status, {{"volname", "v"}, {"process", ""}, {"what", ""}}),
              "Volume v is not started");
    EXPECT_EQ(error(op::volume_stop, {{"volname", "v"}, {"force", false}}),
              "Volume v is not in the started state");
    // With force the volume counts as started, and shows the brick offline.
    data(op::volume_start, {{"volname", "v"}, {"force", true}});
    const Json status =
        data(op::volume_status, {{"volname", ""}, {"process", ""}, {"what", "clients"}});
    const Json node = status["volumes"][0]["nodes"][0];
    EXPECT_EQ(node["online"], false);
    EXPECT_EQ(node["pid"], -1);
    EXPECT_FALSE(node.contains("clients"));
    data(op::volume_stop, {{"volname", "v"}, {"force", false}});
  });
}

TEST_F(Operations, OptionsAreSetShownAndReset) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    EXPECT_EQ(option("network.ping-timeout"), "42");
    data(op::volume_set, set("v", "ping-timeout", "20"));
    data(op::volume_set, set("v", "user.note", "any thing"));
    EXPECT_EQ(option("network.ping-timeout"), "20");
    EXPECT_EQ(option("user.note"), "any thing");
    EXPECT_NE(error(op::volume_set, set("v", "network.ping-timeout", "often")).find("often"),
              std::string::npos);
    EXPECT_EQ(error(op::volume_set, set("w", "network.ping-timeout", "1")),
              "Volume w does not exist");
    const Json reset = {{"volname", "v"}, {"key", ""}, {"force", false}};
    EXPECT_EQ(data(op::volume_reset, reset)["message"], "reset volume successful");
    EXPECT_EQ(option("network.ping-timeout"), "42");
    const Reply unset = ask(op::volume_get, {{"volname", "v"}, {"key", "user.note"}});
    EXPECT_EQ(unset.op_ret, -2);
    EXPECT_EQ(unset.op_errno, 0);
  });
}

TEST_F(Operations, ValuesOnWhichBricksOrConnectionsWouldFailAreRefused) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    for (const auto& [key, value] : KeyValues{{"storage.create-mask", "89"},
                                              {"storage.reserve", "100%"},
                                              {"ssl.cipher-list", "nonsense"},
                                              {"ssl.ec-curve", "nonsense"},
                                              {"ssl.certificate-depth", "101"},
                                              {"auth.allow", "/a..b(c),d..e"}})
      EXPECT_TRUE(error(op::volume_set, set("v", key, value)).contains("is not valid; give"))
          << key;
    data(op::volume_set, set("v", "auth.allow", "/a..b(c.d),e.f"));
    data(op::volume_set, set("v", "performance.cache-size", "1GiB"));
    EXPECT_EQ(option("performance.cache-size"), "1GB");
  });
}

TEST_F(Operations, CreationRefusesTooManyBricksStrayCharactersAndThinArbiters) {
  with_daemon([&] {
    const auto refusal = [&](const std::vector<std::string>& bricks) {
      return error(op::volume_create, create_args("v", bricks));
    };
    EXPECT_TRUE(refusal(std::vector(4097, brick("b"))).contains("at most 4096 bricks"));
    EXPECT_TRUE(refusal({brick("b\r")}).contains("b\\x0d' ends in a blank or contains a control"));
    EXPECT_TRUE(refusal({brick("b ")}).contains("ends in a blank"));
    Json thin = create_args("v", {brick("a"), brick("b")});
    thin.update({{"replica_count", 2}, {"thin_arbiter", brick("a")}, {"force", true}});
    EXPECT_TRUE(error(op::volume_create, thin).contains("as a brick and as the thin arbiter"));
  });
}

TEST_F(Operations, OnlyTheReplicasOfAStripeNeedDifferentHosts) {
  const auto on = [&](const char* host, const char* name) {
    return std::string("127.0.0.") + host + ":" + directory_.path() + "/missing/" + name;
  };
  with_daemon([&] {
    Json args = create_args("v", {on("1", "a"), on("2", "b"), on("1", "c"), on("2", "d")});
    args.update({{"replica_count", 2}, {"stripe_count", 2}, {"force", false}});
    EXPECT_TRUE(error(op::volume_create, args).starts_with("Failed to create brick directory"));
    args["bricks"][3] = on("1", "d");
    EXPECT_TRUE(error(op::volume_create, args).starts_with("Multiple bricks"));
  });
}

TEST_F(Operations, ShardingStaysOnWhileFilesAreInShards) {
  const std::string shards = directory_.path() + "/b/.shard";
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    data(op::volume_set, set("v", "features.shard", "on"));
    fs::create_directories(shards + "/.remove_me");
    const Gfid gfid = shard::directory_gfid;
    ASSERT_EQ(::setxattr(shards.c_str(), "trusted.gfid", gfid.bytes.data(), gfid.bytes.size(), 0),
              0);
    std::ofstream(shards + "/left") << "";
    ASSERT_EQ(::chmod((shards + "/left").c_str(), S_ISVTX), 0);
    data(op::volume_set, set("v", "features.shard", "off"));
    data(op::volume_set, set("v", "features.shard", "on"));
    std::ofstream(shards + "/d1a2.1") << "second piece";
    const Json reset = {{"volname", "v"}, {"key", "features.shard"}, {"force", false}};
    for (const std::string& why :
         {error(op::volume_set, set("v", "features.shard", "off")), error(op::volume_reset, reset),
          error(op::volume_reset, {{"volname", "v"}, {"key", ""}, {"force", false}})})
      EXPECT_NE(why.find("has files in shards"), std::string::npos) << why;
    const std::string directory = fs::path(shards).parent_path();
    fs::rename(directory, directory + "-unmounted");
    EXPECT_TRUE(error(op::volume_reset, reset).contains("cannot be read"));
    fs::rename(directory + "-unmounted", directory);
    EXPECT_EQ(option("features.shard"), "on");
    data(op::volume_set, set("v", "user.note", "goes on"));
    data(op::volume_reset, {{"volname", "v"}, {"key", "features.shard"}, {"force", true}});
    EXPECT_EQ(option("features.shard"), "off");
  });
}

TEST_F(Operations, OptionsOfTheClusterAreTheirOwn) {
  with_daemon([&] {
    const auto get = [&](const std::string& key) {
      return data(op::volume_get, {{"volname", "all"}, {"key", key}})["options"];
    };
    EXPECT_EQ(get("all").size(), 11u);
    EXPECT_EQ(get("cluster.op-version")[0]["value"], "100000");
    EXPECT_EQ(get("cluster.op-version")[0]["is_default"], false);
    EXPECT_EQ(get("cluster.server-quorum-ratio")[0]["is_default"], true);
    data(op::volume_set, set("all", "cluster.server-quorum-ratio", "60%"));
    EXPECT_EQ(get("cluster.server-quorum-ratio")[0]["value"], "60%");
    EXPECT_EQ(error(op::volume_get, {{"volname", "all"}, {"key", "network.ping-timeout"}}),
              "Not a valid option for all volumes");
  });
}

TEST_F(Operations, GroupsComeFromTheOperatorOrTheRelease) {
  const std::string own = settings_.working_directory + "/groups/mine";
  with_daemon([&] {
    fs::create_directories(settings_.working_directory + "/groups");
    std::ofstream(own) << "# why\nnetwork.ping-timeout=20\nuser.x=a b\n";
    std::ofstream(settings_.groups_directory + "/ours") << "user.y=1\n";
    std::ofstream(settings_.working_directory + "/groups/bad") << "user.y=1\n\nuser.z\n";
    const auto group = [&](const char* name) { return Json{{"group", name}}; };
    EXPECT_EQ(data(op::option_group, group("mine"))["options"],
              Json({{{"key", "network.ping-timeout"}, {"value", "20"}},
                    {{"key", "user.x"}, {"value", "a b"}}}));
    EXPECT_EQ(data(op::option_group, group("ours"))["options"].size(), 1u);
    const std::string directory = settings_.working_directory + "/groups/";
    EXPECT_EQ(error(op::option_group, group("none")),
              "Unable to open file '" + directory + "none'. Error: No such file or directory");
    EXPECT_EQ(error(op::option_group, group("bad")),
              "'" + directory + "bad' file format not valid. Line 3 is not KEY=VALUE: user.z");
    EXPECT_EQ(error(op::option_group, group("../options")),
              "'" + directory + "../options' file format not valid.");
  });
}

TEST_F(Operations, OverTheNetworkNothingIsChanged) {
  with_daemon([&] {
    const Reply refused = ask(op::volume_create, create_args("v", {brick("b")}), true);
    EXPECT_EQ(refused.op_ret, -1);
    EXPECT_TRUE(refused.op_errstr.contains("as root on a node")) << refused.op_errstr;
    EXPECT_FALSE(fs::exists(directory_.path() + "/b"));
    EXPECT_EQ(ask(op::volume_list, Json::object(), true).op_ret, 0);
    EXPECT_EQ(ask(op::volume_profile, {{"volname", "v"}, {"action", "start"}}, true).op_errstr,
              refused.op_errstr);
  });
}

Json top_args(const char* what, std::int64_t block_size, std::int64_t block_count) {
  return {{"volname", "v"},
          {"what", what},
          {"nfs", false},
          {"brick", ""},
          {"list_count", -1},
          {"block_size", block_size},
          {"block_count", block_count}};
}

TEST_F(Operations, RemoteCallersNeitherReadCountersNorWriteToBricks) {
  with_daemon([&] {
    // Only a request that reaches its handler learns that the volume is missing.
    const auto is_admitted = [&](std::string_view name, const Json& args, bool is_remote) {
      return ask(name, args, is_remote).op_errstr.contains("does not exist");
    };
    for (const bool is_remote : {false, true}) {
      for (const char* info : {"cumulative", "clear"}) {
        const Json profile = {{"volname", "v"}, {"action", "info"}, {"info", info}};
        EXPECT_EQ(is_admitted(op::volume_profile, profile, is_remote), !is_remote);
      }
      for (const Json& args :
           {top_args("write-perf", 0, 0), top_args("clear", 0, 0), top_args("write-perf", 512, 1),
            top_args("read-perf", 512, 1), top_args("open", 512, 1)})
        EXPECT_EQ(is_admitted(op::volume_top, args, is_remote), !is_remote) << args;
    }
  });
}

TEST_F(Operations, TopEnforcesTheBoundsOfTheCommandLine) {
  with_daemon([&] {
    constexpr std::int64_t gib = 1 << 30;
    for (const Json& args : {top_args("write-perf", gib, 11), top_args("write-perf", -1, 1),
                             top_args("write-perf", 1, -1), top_args("write-perf", gib, 0),
                             top_args("write-perf", INT64_MAX, INT64_MAX)})
      EXPECT_TRUE(error(op::volume_top, args).contains("their product at most")) << args;
    Json args = top_args("write-perf", gib, 10);
    EXPECT_TRUE(error(op::volume_top, args).contains("does not exist"));
    args["list_count"] = 101;
    EXPECT_TRUE(error(op::volume_top, args).contains("list-cnt"));
  });
}

TEST_F(Operations, WhatIsNotKnownOrNotWellFormedIsRefused) {
  with_daemon([&] {
    const Reply unknown = ask("system-mount", {{"volname", "v"}});
    EXPECT_EQ(unknown.op_errno, cli_protocol::op_errno::not_supported);
    EXPECT_NE(unknown.op_errstr.find("not supported"), std::string::npos);
    EXPECT_NE(error(op::volume_start, {{"volname", 3}}).find("\"volname\""), std::string::npos);
    EXPECT_NE(error(op::volume_create, {{"volname", "v"}}).find("\"bricks\""), std::string::npos);
  });
  const std::string history = text_of(settings_.log_directory + "/cmd_history.log");
  EXPECT_NE(history.find("system-mount : FAILED : system-mount is not supported"),
            std::string::npos);
}

TEST_F(Operations, TheNodeKnowsItselfAndNoPeers) {
  with_daemon([&] {
    const std::string uuid = data(op::system_uuid_get)["uuid"];
    EXPECT_EQ(data(op::pool_list)["local"]["uuid"], uuid);
    EXPECT_EQ(data(op::peer_status)["peers"], Json::array());
    const Reply probe = ask(op::peer_probe, {{"hostname", "127.0.0.1"}});
    EXPECT_EQ(probe.op_ret, 0);
    EXPECT_EQ(probe.op_errno, 1);
    EXPECT_FALSE(probe.data.contains("op_errno"));
    EXPECT_EQ(error(op::peer_detach, {{"hostname", "127.0.0.1"}, {"force", false}}),
              "127.0.0.1 is localhost");
    data(op::system_uuid_reset);
    EXPECT_NE(data(op::system_uuid_get)["uuid"], uuid);
  });
}

TEST_F(Operations, TheStateGoesToAFile) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    const Json asked = {{"odir", directory_.path()}, {"file", "state"}, {"what", "detail"}};
    const std::string path = data(op::get_state, asked)["path"];
    EXPECT_EQ(path, directory_.path() + "/state");
    const std::string text = text_of(path);
    for (const std::string line :
         {"MYUUID: ", "Volume1.name: v\n", "Volume1.status: Created\n", "Volume1.brickcount: 1\n",
          "Volume1.Brick1.status: Stopped\n", "Volume1.options.nfs.disable: on\n",
          "svc3.name: quotad\n", "Base port: 49152\n"})
      EXPECT_NE(text.find(line), std::string::npos) << line << text;
    EXPECT_EQ(error(op::get_state, {{"odir", "/no/such"}, {"file", ""}, {"what", ""}}),
              "Output directory /no/such does not exist.");
  });
}

TEST_F(Operations, ExportsForGlusterFSToNewPlacesOnly) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b")}));
    data(op::volume_set, set("v", "client.near-reads", "off"));
    data(op::volume_set, set("v", "user.note", "stays"));
    const auto why = [&](const std::string& directory) {
      return error(op::system_export_classic, {{"directory", directory}});
    };
    const std::string place = directory_.path() + "/new/";
    EXPECT_NE(why("new").find("absolute"), std::string::npos);
    EXPECT_NE(why(settings_.working_directory + "/x").find("working directory"), std::string::npos);
    EXPECT_NE(why(directory_.path() + "/b/x").find("inside the brick"), std::string::npos);
    EXPECT_NE(why(directory_.path()).find("not empty"), std::string::npos);
    const Json done = data(op::system_export_classic, {{"directory", place}});
    EXPECT_EQ(done["path"], directory_.path() + "/new");
    EXPECT_EQ(done["dropped"], Json::array({{{"volume", "v"}, {"option", "client.near-reads"}}}));
    const std::string info = text_of(place + "vols/v/info");
    EXPECT_NE(info.find("user.note=stays\n"), std::string::npos);
    EXPECT_EQ(info.find("near-reads"), std::string::npos);
    EXPECT_EQ(option("client.near-reads"), "off") << "the volume itself stays as it is";
  });
}

class UnfinishedCommands : public Operations {
 protected:
  /// Records and makes a directory, as a command does before its commit.
  Brick claim(const std::string& name) {
    Brick claimed;
    claimed.path = directory_.path() + "/" + name;
    fs::create_directories(settings_.working_directory + "/trash");
    EXPECT_TRUE(parts_->journal.begin(volume_id_, {claimed}));
    fs::create_directory(claimed.path);
    return claimed;
  }
  const Gfid volume_id_ = Gfid::reserved(7);
};

TEST_F(UnfinishedCommands, AnEarlierCheckWaitsForALaterCommand) {
  with_daemon([&] {
    const Brick earlier = claim("earlier");
    parts_->orphan_rollback.schedule_directory_check(volume_id_);
    this_fiber::sleep_for(std::chrono::minutes(3));
    const Brick later = claim("later");
    this_fiber::sleep_for(std::chrono::minutes(2));
    EXPECT_TRUE(fs::exists(later.path));
    parts_->journal.keep(volume_id_, {later});
    this_fiber::sleep_for(std::chrono::minutes(4));
    EXPECT_TRUE(fs::exists(later.path));
    EXPECT_FALSE(fs::exists(earlier.path));
  });
}

TEST_F(UnfinishedCommands, AFailedCommandReleasesOnlyItsOwnDirectories) {
  with_daemon([&] {
    const Brick failed = claim("failed"), running = claim("running");
    parts_->journal.undo(volume_id_, {failed}, {});
    EXPECT_FALSE(fs::exists(failed.path));
    EXPECT_TRUE(fs::exists(running.path));
    EXPECT_EQ(parts_->journal.unresolved(), std::vector{volume_id_});
  });
}

}  // namespace
}  // namespace ashlar::glusterd
