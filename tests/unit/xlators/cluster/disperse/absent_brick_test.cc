// Enough bricks serve all synced data while the others stay away, and undo nothing that was
// acknowledged with the help of those.
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/disperse/durability_scene.h"

namespace ashlar::durability {
namespace {

class AbsentBrickTest : public GroupTest {};

/// The client dies when `fop` has reached all bricks but `missed`.
void die_during(Scene& scene, std::string_view fop, const std::vector<std::size_t>& missed) {
  for (std::size_t brick = 0; brick < scene.group.size(); ++brick) {
    Gate& gate = SimGroup::gate(*scene.graph, brick);
    auto is_dead = std::make_shared<bool>(false);
    gate.before = [=](std::string_view name) {
      const bool was_dead = std::exchange(*is_dead, *is_dead || name == fop);
      return was_dead || (name == fop && std::ranges::count(missed, brick) > 0) ? Errno::notconn
                                                                                : Errno::ok;
    };
    gate.after = [=](std::string_view) { return *is_dead ? Errno::notconn : Errno::ok; };
  }
}

bool change_mode(Scene& scene, std::uint32_t mode) {
  Fsetattr change{.fd = scene.fd, .valid = setattr_valid::mode};
  change.stbuf.mode = S_IFREG | mode;
  return scene.client.send(change).has_value();
}

std::uint32_t mode_on(const Scene& scene, std::size_t brick) {
  return static_cast<std::uint32_t>(std::filesystem::status(scene.path(brick)).permissions());
}

TEST_F(AbsentBrickTest, AHostDiesWithItsBricksAndAWriter) {
  for (const SimGroup::Plan& plan : {small_group, large_group})
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      Scene scene(group);
      scene.content = scene.write(0, 4096);  // acknowledged, but not synced
      die_during(scene, Write::name, {1});
      EXPECT_FALSE(scene.client.write(scene.fd, 4096, noise(2048)));
      for (std::size_t brick = plan.bricks - plan.redundancy; brick < plan.bricks; ++brick)
        group.cut_power(brick);
      scene.stop_client();
      ASSERT_TRUE(read_anew(group) == scene.content);
      group.start_all();
      verify_and_heal(group);
      expect_on_all_bricks(group, scene.content);
    }));
}

TEST_F(AbsentBrickTest, AWriteThatATargetMissedStaysOnceItIsAcknowledgedOrSeen) {
  for (const std::string_view event : {"acknowledged", "read", "looked up"})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      SCOPED_TRACE(event);
      Scene scene(group, {{"background-heals", "0"}});
      const std::string after = scene.content + std::string(216, '\0') + "new";
      scene.fail(Write::name, 1, Errno::notconn);
      if (event != "acknowledged") die_during(scene, Write::name, {1});
      // The client dies before it unlocks.
      for (const std::size_t brick : {0U, 2U})
        SimGroup::gate(*scene.graph, brick).on_xdata = [](Dict& xdata) {
          xdata.erase(disperse_keys::writes_committed);
        };
      EXPECT_EQ(scene.client.write(scene.fd, 9216, "new").has_value(), event == "acknowledged");
      scene.stop_client();
      if (event == "read") {
        EXPECT_TRUE(read_anew(group) == after);
      } else if (event == "looked up") {
        auto graph = group.start_client({{"background-heals", "0"}});
        settle();
        EXPECT_EQ(GroupClient(*graph, 2).lookup("f").value().stat.size, after.size());
        graph->stop();
      }
      group.stop(2);
      EXPECT_FALSE(read_anew(group));
      group.start(2);
      EXPECT_TRUE(read_anew(group) == after);
    }));
}

TEST_F(AbsentBrickTest, AnInterruptedSyncIsRolledBackUnlessALaterOneWasAcknowledged) {
  for (const bool is_repeated : {false, true})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const std::string after = scene.write(9216, 3000);
      die_during(scene, Fsync::name, {1});
      EXPECT_FALSE(scene.sync());
      scene.stop_client();
      group.cut_power(1);
      scene.tear_append({1});
      if (is_repeated) {
        auto graph = group.start_client();
        GroupClient client(*graph, 2);
        settle();
        EXPECT_TRUE(client.send(Fsync{.fd = open_file(client, "f"), .datasync = 1}));
        graph->stop();
      }
      scene.cut_power_of_all();
      group.start(0);
      group.start(1);
      EXPECT_TRUE(read_anew(group).value_or("error") == (is_repeated ? "error" : scene.content));
      group.start(2);
      verify_and_heal(group);
      expect_on_all_bricks(group, is_repeated ? after : scene.content);
    }));
}

/// Brick 1 loses power before its checkpoint, and the others just after theirs or much later.
TEST_F(AbsentBrickTest, ARollbackWaitsForABrickOnlyIfTheWritesAreOld) {
  for (const bool is_old : {false, true})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const std::string after = scene.write(9216, 3000);
      scene.stop_client();
      group.cut_power(1);
      scene.tear_append({1});
      this_fiber::sleep_for(is_old ? 130s : 70s);
      scene.cut_power_of_all();
      group.start(0);
      group.start(1);
      EXPECT_TRUE(read_anew(group).value_or("error") == (is_old ? "error" : scene.content));
      group.start(2);
      EXPECT_TRUE(read_anew(group) == (is_old ? after : scene.content));
    }));
}

TEST_F(AbsentBrickTest, ARollbackDoesNotWaitForABrickThatWasNotSentTheWrites) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    group.stop(2);
    settle();
    scene.write(9216, 3000);
    scene.stop_client();
    group.cut_power(1);
    scene.tear_append({1});
    group.start(1);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(AbsentBrickTest, ACheckpointedFileSurvivesTheLossOfAVersionThatChangedNoData) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.content = scene.write(9216, 3000);
    group.stop(2);
    this_fiber::sleep_for(130s);
    const Image before = Image::of(scene.path(1));
    ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = scene.content.size()}));
    scene.stop_client();
    scene.cut_power_of_all();
    before.restore_xattrs(scene.path(1));
    group.start(0);
    group.start(1);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(AbsentBrickTest, ATruncationThatHasCutAFragmentIsNotUndone) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    group.stop(2);
    settle();
    ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd}));
    scene.cut_power_of_all();
    scene.stop_client();
    lose(scene.path(1), scene.synced[1], Loss::everything);
    group.start(0);
    group.start(1);
    EXPECT_TRUE(read_anew(group) == "");
  }));
}

TEST_F(AbsentBrickTest, AFragmentThatWasJustRebuiltStandsInForADeadOne) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    group.stop(2);
    settle();
    const std::string after = scene.write(9216, 3000);
    scene.stop_client();
    group.start(2);
    verify_and_heal(group);
    scene.cut_power_of_all();
    group.start(0);
    group.start(2);
    EXPECT_TRUE(read_anew(group) == after);
  }));
}

TEST_F(AbsentBrickTest, ABrickThatHasLostOrMissedAttributesGetsThemFromOneOther) {
  for (const bool has_missed : {false, true})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      group.stop(has_missed ? 1 : 2);
      settle();
      ASSERT_TRUE(change_mode(scene, 0600));
      scene.stop_client();
      group.stop_all();
      if (!has_missed) scene.cut_power_of_all();
      scene.synced[1].restore_xattrs(scene.path(1));
      ASSERT_EQ(::chmod(scene.path(1).c_str(), 0644), 0);
      group.start(0);
      group.start(1);
      EXPECT_TRUE(read_anew(group) == scene.content);
      EXPECT_EQ(mode_on(scene, 1), 0600U);
    }));
}

/// Brick 0 loses a change that a checkpoint then covers on the others.
TEST_F(AbsentBrickTest, ABrickThatLostPowerEarlierDoesNotWinATieOfAttributes) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    settle();
    std::string times(128, '\0');
    times.resize(
        ::lgetxattr(scene.path(0).c_str(), "trusted.glusterfs.mdata", times.data(), times.size()));
    ASSERT_TRUE(change_mode(scene, 0600));
    scene.stop_client();
    group.cut_power(0);
    ASSERT_EQ(::chmod(scene.path(0).c_str(), 0644), 0);
    Image{.xattrs = {{"trusted.glusterfs.mdata", times}}}.restore_xattrs(scene.path(0));
    this_fiber::sleep_for(70s);
    scene.cut_power_of_all();
    Image{.xattrs = {{"user.interrupted", "1"}}}.restore_xattrs(scene.path(1));
    group.start_all();
    verify_and_heal(group);
    EXPECT_EQ(mode_on(scene, 0), 0600U);
  }));
}

TEST_F(AbsentBrickTest, EachSubvolumeSyncsARenamedDirectoryBeforeItsRecordGoes) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 6, .redundancy = 1, .subvolumes = 2}, [](SimGroup& group) {
    Scene scene(group);
    Rename rename{.from = Loc::of(scene.client.root(), "old"),
                  .to = Loc::of(scene.client.root(), "new")};
    rename.from.inode = make_directory(scene.client, scene.client.root(), "old");
    ASSERT_TRUE(scene.client.send(rename));
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      const std::vector<std::string>& seen = SimGroup::gate(*scene.graph, brick).seen;
      const auto synced =
          std::find(std::ranges::find(seen, Rename::name), seen.end(), Fsyncdir::name);
      EXPECT_TRUE(std::find(synced, seen.end(), Removexattr::name) != seen.end()) << brick;
    }
  }));
}

/// Only brick 0 keeps many unsynced steps of the version, and is away during the next change.
TEST_F(AbsentBrickTest, TheHighestVersionDoesNotOverrideALaterSyncedChange) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    group.stop(2);
    settle();
    ASSERT_TRUE(change_mode(scene, 0666));
    settle();
    scene.cut_power_of_all();
    Image ahead = Image::of(scene.path(0));
    ++ahead.xattrs["trusted.ec.version"][10];
    ahead.restore_xattrs(scene.path(0));
    scene.synced[1].restore_xattrs(scene.path(1));
    group.start(1);
    group.start(2);
    settle();
    ASSERT_TRUE(change_mode(scene, 0600));
    scene.stop_client();
    group.stop(2);
    group.start(0);
    EXPECT_TRUE(read_anew(group) == scene.content);
    EXPECT_EQ(mode_on(scene, 0), 0600U);
    EXPECT_EQ(mode_on(scene, 1), 0600U);
  }));
}

/// The file is emptied and rewritten under so many locks that no later change reaches its version.
/// Only the first bricks keep that through a power loss, and stay away while the others sync more.
void sync_without_bricks_that_have_emptied(Scene& scene, std::size_t away) {
  for (int round = 0; round < 30; ++round) {
    ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd}));
    scene.write(0, 100);
    ASSERT_TRUE(scene.client.send(Flush{.fd = scene.fd}));
  }
  GroupTest::settle();
  scene.cut_power_of_all();
  for (std::size_t brick = away; brick < scene.group.size(); ++brick) {
    lose(scene.path(brick), scene.synced[brick], Loss::everything);
    scene.group.start(brick);
  }
  this_fiber::sleep_for(10s);
  scene.content = scene.write(9000, 100);
  (void)scene.sync();  // reports the lost writes
  ASSERT_TRUE(scene.sync());
}

TEST_F(AbsentBrickTest, AnEarlierTruncationDoesNotEmptyASyncedFileWhileABrickIsDown) {
  for (const SimGroup::Plan& plan : {small_group, large_group})
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      Scene scene(group, {{"background-heals", "0"}});
      sync_without_bricks_that_have_emptied(scene, plan.redundancy);
      scene.stop_client();
      group.stop(plan.bricks - 1);
      for (std::size_t brick = 0; brick < plan.redundancy; ++brick) group.start(brick);
      EXPECT_FALSE(read_anew(group));
      group.start_all();
      verify_and_heal(group);
      expect_on_all_bricks(group, scene.content);
    }));
}

TEST_F(AbsentBrickTest, AnEarlierTruncationDoesNotEmptyASyncedFileAfterASecondPowerLoss) {
  for (const SimGroup::Plan& plan : {small_group, large_group})
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      Scene scene(group, {{"background-heals", "0"}});
      sync_without_bricks_that_have_emptied(scene, plan.redundancy);
      scene.write(10240, 3000);
      for (std::size_t brick = plan.redundancy; brick < plan.bricks; ++brick)
        group.cut_power(brick);
      scene.stop_client();
      group.start_all();
      verify_and_heal(group);
      expect_on_all_bricks(group, scene.content);
    }));
}

/// Brick 0 has the length of the synced file again, but not the write that records the new size.
TEST_F(AbsentBrickTest, AFragmentThatWasEmptiedAndExtendedDoesNotPassForTheSyncedOne) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd}));
    die_during(scene, Write::name, {0, 1, 2});
    EXPECT_FALSE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = scene.content.size()}));
    scene.cut_power_of_all();
    scene.stop_client();
    for (const std::size_t brick : {1U, 2U}) {
      lose(scene.path(brick), scene.synced[brick], Loss::everything);
      group.start(brick);
    }
    auto graph = group.start_client();
    GroupClient client(*graph, 2);
    settle();
    EXPECT_TRUE(client.write(open_file(client, "f"), 9216, noise(3000)));
    scene.cut_power_of_all();
    graph->stop();
    scene.tear_append({1, 2});
    group.start_all();
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// The sync of the rebuilt fragment is the last change that brick 0 keeps.
TEST_F(AbsentBrickTest, AnEarlierTruncationDoesNotReturnWhenAPowerLossUndoesItsHeal) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    sync_without_bricks_that_have_emptied(scene, 1);
    group.start(0);
    auto daemon = start_daemon(group);
    std::optional<Image> kept;
    SimGroup::gate(*daemon, 0).on_xdata = [&](Dict& xdata) {
      if (xdata.contains(disperse_keys::rebuilt)) kept = Image::of(scene.path(0));
    };
    this_fiber::sleep_for(12s);
    daemon->stop();
    ASSERT_TRUE(kept);
    scene.write(10240, 3000);
    scene.cut_power_of_all();
    scene.stop_client();
    lose(scene.path(0), *kept, Loss::everything);
    scene.tear_append({1, 2});
    group.start_all();
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

/// Brick 0 is stale, and brick 2 starts on a new disk, on which heal has created the file.
void expect_file_to_await_old_disk(Scene& scene) {
  const std::string fragment = Image::of(scene.path(1)).data;
  scene.group.stop(2);
  put_data(scene.path(2), "");
  Image{.xattrs = {{"trusted.ec.version", std::string(16, '\0')},
                   {"trusted.ec.size", std::string(8, '\0')},
                   {"trusted.ec.dirty", '\x20' + std::string(15, '\0')},
                   {"trusted.ec.synced", ""}}}
      .restore_xattrs(scene.path(2));
  scene.group.start_all();
  auto daemon = GroupTest::start_daemon(scene.group);
  this_fiber::sleep_for(12s);
  daemon->stop();
  EXPECT_FALSE(read_anew(scene.group));
  EXPECT_TRUE(Image::of(scene.path(1)).data == fragment);
}

TEST_F(AbsentBrickTest, AnEarlierTruncationDoesNotEmptyAFileThatAReplacedDiskMayComplete) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    sync_without_bricks_that_have_emptied(scene, 1);
    scene.stop_client();
    Image{.xattrs = {{"trusted.ec.size", std::string(8, '\0')}}}.restore_xattrs(scene.path(0));
    expect_file_to_await_old_disk(scene);
  }));
}

TEST_F(AbsentBrickTest, CheckpointedWritesThatAReplacedDiskMayCompleteAreNotRolledBack) {
  for (const bool is_rewritten : {false, true})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      group.cut_power(0);
      settle();
      EXPECT_TRUE(!is_rewritten || scene.client.send(Ftruncate{.fd = scene.fd}));
      scene.write(9216, 3000);
      scene.stop_client();
      this_fiber::sleep_for(130s);
      expect_file_to_await_old_disk(scene);
    }));
}

/// The mark of brick 1 still says that brick 0 was left behind, although heal has repaired it.
TEST_F(AbsentBrickTest, ABrickWhoseHealOthersHaveNotRecordedEmptiesAFileOnlyAfterASync) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    group.stop(0);
    settle();
    scene.content = scene.write(9000, 100);
    ASSERT_TRUE(scene.sync());
    group.start(0);
    verify_and_heal(group);
    Image kept = Image::of(scene.path(1));
    SimGroup::gate(*scene.graph, 1).after = [&](std::string_view fop) {
      if (fop == Fsync::name) kept = Image::of(scene.path(1));
      return Errno::ok;
    };
    ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd}));
    scene.cut_power_of_all();
    scene.stop_client();
    lose(scene.path(1), kept, Loss::everything);
    group.start(0);
    group.start(1);
    EXPECT_TRUE(read_anew(group) == "");
  }));
}

/// One fragment can be all zeros although the file is not. A migration skips what counts as a hole.
TEST_F(AbsentBrickTest, TooFewBricksDoNotReportAHole) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    for (std::size_t with_hole = 0; with_hole < group.size(); ++with_hole) {
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        scene.fail("seek", brick, brick == with_hole ? Errno::nxio : Errno::notconn);
      const auto found = scene.client.send(Seek{.fd = scene.fd, .what = SeekWhat::data});
      ASSERT_FALSE(found);
      EXPECT_EQ(found.error().code, Errno::notconn) << with_hole;
    }
  }));
}

TEST_F(AbsentBrickTest, ARemovalSucceedsWhileASecondBrickDies) {
  for (const bool is_rename : {false, true})
    REQUIRE_BRICKS(simulate(1, large_group, [&](SimGroup& group) {
      Scene scene(group, {{"background-heals", "0"}});
      group.stop(1);
      settle();
      make_file(scene.client, "g", "content");
      settle();
      bool is_dead = false;
      SimGroup::gate(*scene.graph, 0).before = [&](std::string_view fop) {
        is_dead |= fop == Lookup::name;
        return is_dead ? Errno::notconn : Errno::ok;
      };
      const Loc f = Loc::of(scene.client.root(), "f"), g = Loc::of(scene.client.root(), "g");
      EXPECT_TRUE(is_rename ? scene.client.send(Rename{.from = g, .to = f}).has_value()
                            : scene.client.send(Unlink{.loc = f}).has_value());
      EXPECT_TRUE(is_dead);
      scene.stop_client();
    }));
}

/// Shard removes the other blocks of a file as soon as such a lookup does not find the first.
TEST_F(AbsentBrickTest, ALookupFindsADeletedFileThatIsBeingWritten) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    auto graph = group.start_client();
    GroupClient other(*graph, 2);
    group.stop(1);
    settle();
    ASSERT_TRUE(scene.client.send(Unlink{.loc = Loc::of(scene.client.root(), "f")}));
    for (GroupClient* client : {&scene.client, &other}) {
      scene.write(100, 10);
      Lookup look{.loc = Loc::of(client->graph().inodes().intern(scene.fd->gfid()))};
      look.xdata.set_int(keys::unlinked_lookup, 1);
      const auto found = client->send(std::move(look));
      EXPECT_TRUE(found) << describe(found.error());
    }
    graph->stop();
  }));
}

/// The reader has the file open on bricks 0 and 2. The writer changes and deletes it on 1 and 2.
TEST_F(AbsentBrickTest, HealLeavesADeletedFileAloneIfTooFewOfItsFragmentsAgree) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene writer(group, {{"background-heals", "0"}});
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient reader(*graph, 2);
    settle();
    SimGroup::gate(*graph, 1).before = [](std::string_view) { return Errno::notconn; };
    FdPtr kept = open_file(reader, "f");
    SimGroup::gate(*writer.graph, 0).before = [](std::string_view) { return Errno::notconn; };
    writer.write(100, 10);
    writer.fd = {};
    settle();
    ASSERT_TRUE(writer.client.send(Unlink{.loc = Loc::of(writer.client.root(), "f")}));
    writer.stop_client();

    verify_and_heal(group);
    const std::string fragment = ".glusterfs/unlink/" + kept->gfid().text();
    EXPECT_TRUE(std::filesystem::exists(writer.path(0, fragment)));
    EXPECT_FALSE(std::filesystem::exists(writer.path(1, fragment)));
    EXPECT_TRUE(std::filesystem::exists(writer.path(2, fragment)));
    kept = {};
    graph->stop();
  }));
}

/// The sweep of each holder locks the file, which makes the other holders list it again.
TEST_F(AbsentBrickTest, ADeletedFileThatIsLostLeavesTheIndicesOfAllItsHolders) {
  REQUIRE_BRICKS(simulate(1, large_group, [](SimGroup& group) {
    Scene writer(group, {{"background-heals", "0"}});
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient reader(*graph, 2);
    settle();
    const auto refuse = [](std::string_view) { return Errno::notconn; };
    for (const std::size_t brick : {1U, 2U}) SimGroup::gate(*graph, brick).before = refuse;
    FdPtr kept = open_file(reader, "f");
    for (const std::size_t brick : {0U, 5U}) SimGroup::gate(*writer.graph, brick).before = refuse;
    writer.write(100, 10);
    writer.fd = {};
    settle();
    ASSERT_TRUE(writer.client.send(Unlink{.loc = Loc::of(writer.client.root(), "f")}));
    writer.stop_client();

    verify_and_heal(group);
    kept = {};
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar::durability
