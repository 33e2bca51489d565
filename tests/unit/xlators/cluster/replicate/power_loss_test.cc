// Replicas on bricks that lost unsynced changes, with no blame to show it.
#include "tests/unit/xlators/cluster/common/lost_cache.h"
#include "tests/unit/xlators/cluster/replicate/heal_test.h"

namespace ashlar {
namespace {

class PowerLossTest : public GroupTest {
 public:
  /// Runs `body` with a client, after the file "f" was written with the content "new content".
  void with_file(SimGroup::Plan plan, const std::function<void(SimGroup&, GroupClient&)>& body) {
    plan.has_times = true;
    plan.options["granular-entry-heal"] = "on";
    REQUIRE_BRICKS(simulate(1, std::move(plan), [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      settle();
      make_file(client, "f", "new content");
      settle();
      body(group, client);
      graph->stop();
    }));
  }
  /// The brick loses power, and comes back with `content` in its replica of "f".
  static void lose_content(SimGroup& group, std::size_t brick, const char* content) {
    group.cut_power(brick);
    std::ofstream(group.path(brick) + "/f") << content;
    group.start(brick);
  }
  /// The brick loses power, and comes back without "f".
  static void lose_name(SimGroup& group, std::size_t brick) {
    group.cut_power(brick);
    std::filesystem::remove(handle_of(group, brick));
    std::filesystem::remove(group.path(brick) + "/f");
    group.start(brick);
  }
  static std::string handle_of(SimGroup& group, std::size_t brick) {
    Gfid gfid;
    EXPECT_EQ(
        ::lgetxattr((group.path(brick) + "/f").c_str(), "trusted.gfid", gfid.bytes.data(), 16), 16);
    const std::string text = gfid.text();
    return fmt::format("{}/.glusterfs/{}/{}/{}", group.path(brick), text.substr(0, 2),
                       text.substr(2, 2), text);
  }
  static void expect_healed_to(SimGroup& group, const std::string& content) {
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(std::chrono::seconds(30));
    daemon->stop();
    if (group.has_data(2))
      expect_equal_and_clean(group);
    else  // an arbiter does not see the times of writes
      EXPECT_EQ(picture_of(group.path(0)), picture_of(group.path(1)));
    std::ifstream file(group.path(0) + "/f");
    EXPECT_EQ(std::string(std::istreambuf_iterator<char>(file), {}), content);
  }
};

TEST_F(PowerLossTest, ReadsAvoidTheUnverifiedReplicaAndTheDaemonRepairsIt) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, {.bricks = 2}, {.has_arbiter = true}})
    for (const char* stale : {"", "old content", "old and longer content"})
      with_file(plan, [&](SimGroup& group, GroupClient&) {
        lose_content(group, 0, stale);
        auto graph = group.start_client({{"read-subvolume-index", "0"}});
        GroupClient reader(*graph, 2);
        settle();
        EXPECT_EQ(reader.content("f").value_or("error"), "new content");
        graph->stop();
        expect_healed_to(group, "new content");
      });
}

TEST_F(PowerLossTest, AReplicaThatRegainsItsBlameForItselfIsNotTheSource) {
  with_file({}, [](SimGroup& group, GroupClient&) {
    group.cut_power(0);
    const std::string path = group.path(0) + "/f", name = "trusted.afr." + SimGroup::child(0);
    std::ofstream(path) << "old and longer content";
    const std::array<char, 12> counter = {0, 0, 0, 1, 0, 0, 0, 1};
    ASSERT_EQ(::lsetxattr(path.c_str(), name.c_str(), counter.data(), counter.size(), 0), 0);
    group.start(0);
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, TheDaemonRestoresALostName) {
  with_file({}, [](SimGroup& group, GroupClient&) {
    lose_name(group, 0);
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, TheDaemonRepairsAFileThatLostItsHandleAndItsContent) {
  with_file({}, [](SimGroup& group, GroupClient&) {
    std::filesystem::remove(handle_of(group, 0));
    lose_content(group, 0, "old content");
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, ARemovalThatOneBrickLostStaysARemoval) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    make_file(client, "gone", "content");
    settle();
    const std::string kept = group.path(0) + "/.glusterfs/kept";
    std::filesystem::create_hard_link(group.path(0) + "/gone", kept);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "gone")}));
    settle();
    group.cut_power(0);
    std::filesystem::rename(kept, group.path(0) + "/gone");
    group.start(0);
    settle();
    EXPECT_EQ(client.list(client.root()).value(), std::vector<std::string>{"f"});
    EXPECT_EQ(client.lookup("gone").error(), Errno::noent);
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, AnUnverifiedReplicaIsNotServedAlone) {
  with_file({.bricks = 2}, [](SimGroup& group, GroupClient& client) {
    const FdPtr fd = open_file(client, "f");
    lose_content(group, 0, "");
    group.stop(1);
    settle();
    EXPECT_FALSE(client.content("f"));
    EXPECT_FALSE(client.read(fd));
    EXPECT_EQ(client.write(fd, 0, "N").error(), Errno::notconn);
    group.start(1);
    settle();
    EXPECT_EQ(client.content("f").value_or("error"), "new content");
    expect_healed_to(group, "new content");
  });
}

/// The returning brick may be the better one, so heal must not choose between the two without it.
TEST_F(PowerLossTest, HealDoesNotChooseAnUnverifiedSourceWhileABrickReturns) {
  with_file({.has_arbiter = true}, [](SimGroup& group, GroupClient&) {
    const auto is_blamed = [&] {
      return xattrs_of(group.path(2) + "/f").contains("trusted.afr." + SimGroup::child(0));
    };
    group.stop(0);
    group.cut_power(1);
    const std::array<char, 12> unfinished_write = {0, 0, 0, 1};
    ASSERT_EQ(::lsetxattr((group.path(1) + "/f").c_str(), "trusted.afr.dirty",
                          unfinished_write.data(), unfinished_write.size(), 0),
              0);
    std::ofstream(group.path(1) + "/f") << "old";
    group.start(1);
    auto graph = group.start_client({{"data-self-heal", "on"}});
    GroupClient healer(*graph, 2);
    settle();
    bool has_returned = false;
    SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
      if (fop == "inodelk" && !std::exchange(has_returned, true)) {
        group.start(0);
        settle();
      }
      return Errno::ok;
    };
    (void)healer.lookup("f");  // it starts the heal, whether or not it succeeds
    this_fiber::sleep_for(std::chrono::seconds(30));
    graph->stop();
    ASSERT_TRUE(has_returned);
    EXPECT_FALSE(is_blamed());
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, AWriteBlamesTheUnverifiedReplicaSoThatASecondPowerLossCannotReviveIt) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    lose_content(group, 0, "old and longer content");
    settle();
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "N"));
    settle();
    for (const std::size_t brick : {1U, 2U}) lose_content(group, brick, "New content");
    expect_healed_to(group, "New content");
  });
}

TEST_F(PowerLossTest, AReplicaThatHasMissedASyncIsNoSourceOfAttributes) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    const FdPtr fd = open_file(client, "f");
    Setxattr set{.loc = Loc::of(fd->inode())};
    set.dict.set_bytes(DictKey("user.synced"), "value");
    ASSERT_TRUE(client.send(set));
    settle();
    group.cut_power(0);
    ASSERT_EQ(::removexattr((group.path(0) + "/f").c_str(), "user.synced"), 0);
    settle();
    ASSERT_TRUE(client.send(Fsync{.fd = fd}));
    settle();
    for (const std::size_t brick : {1U, 2U}) group.cut_power(brick);
    for (const std::size_t brick : {0U, 1U, 2U}) group.start(brick);
    expect_healed_to(group, "new content");
    EXPECT_EQ(::getxattr((group.path(1) + "/f").c_str(), "user.synced", nullptr, 0), 5);
  });
}

TEST_F(PowerLossTest, AfterAllBricksLostPowerTheMostCompleteReplicaWins) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    lose_content(group, 0, "");
    lose_content(group, 1, "new content");
    lose_content(group, 2, "new");
    settle();
    EXPECT_EQ(client.content("f").value_or("error"), "new content");
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, AfterAllBricksLostPowerAFileThatOnlyOneKeptSurvives) {
  with_file({}, [](SimGroup& group, GroupClient&) {
    lose_name(group, 0);
    lose_name(group, 1);
    lose_content(group, 2, "new content");
    expect_healed_to(group, "new content");
  });
}

TEST_F(PowerLossTest, TwoUnverifiedBricksServeTheVolumeWhenTheThirdDoesNotReturn) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    lose_content(group, 0, "");
    lose_content(group, 1, "new content");
    group.cut_power(2);
    settle();
    EXPECT_EQ(client.content("f").value_or("error"), "new content");
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "N"));
    make_file(client, "another", "content");
    settle();
    group.start(2);
    expect_healed_to(group, "New content");
  });
}

TEST_F(PowerLossTest, AHealedBrickDoesNotReportTheLossOfWhatTheOthersHaveSynced) {
  for (const bool returns_before_sync : {false, true})
    with_file({.has_arbiter = true}, [&](SimGroup& group, GroupClient& client) {
      const FdPtr fd = open_file(client, "f");
      ASSERT_TRUE(client.write(fd, 11, "s"));  // the client does not sync an append by itself
      settle();
      lose_cache(group, 0);
      if (returns_before_sync) group.start(0);
      settle();
      group.stop(0);
      settle();
      ASSERT_TRUE(client.send(Fsync{.fd = fd}));
      group.start(0);
      expect_healed_to(group, "new contents");
      group.stop(1);
      settle();
      EXPECT_TRUE(client.send(Fsync{.fd = fd}));
    });
}

TEST_F(PowerLossTest, ASyncThatCouldBlameNobodyDoesNotHideALaterLoss) {
  with_file({}, [](SimGroup& group, GroupClient& client) {
    const FdPtr fd = open_file(client, "f");
    ASSERT_TRUE(client.write(fd, 0, "N"));
    for (const std::size_t brick : {0U, 1U}) group.network.cut(SimGroup::host(brick));
    for (const std::size_t brick : {0U, 1U}) lose_cache(group, brick);
    settle();  // the client syncs the last replica as it releases its lock
    group.cut_power(2);
    for (const std::size_t brick : {0U, 1U}) {
      std::ofstream(group.path(brick) + "/f") << "new content";
      group.start(brick);
    }
    settle();
    EXPECT_EQ(client.content("f").value_or("error"), "new content");
    EXPECT_FALSE(client.send(Fsync{.fd = fd}));
  });
}

TEST_F(PowerLossTest, AVerifiedBrickIsTrustedAgain) {
  with_file({.bricks = 2}, [](SimGroup& group, GroupClient& client) {
    lose_content(group, 0, "");
    expect_healed_to(group, "new content");
    group.stop(1);
    settle();
    EXPECT_EQ(client.content("f").value_or("error"), "new content");
  });
}

}  // namespace
}  // namespace ashlar
