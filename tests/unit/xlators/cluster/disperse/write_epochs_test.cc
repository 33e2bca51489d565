// A rollback discards only writes that a brick had in its cache, and salvage keeps them.
#include "protocol/disperse/write_state.h"
#include "protocol/recovery/record.h"
#include "tests/unit/xlators/cluster/disperse/durability_scene.h"

namespace ashlar::durability {
namespace {

class WriteEpochsTest : public GroupTest {};

constexpr const char* record_name = ".glusterfs/indices/recovery";

TEST(WriteEpochs, FitInTheRecordAndNeverMergeLosses) {
  RecoveryRecord record{
      .checkpoint_s = 1'800'000'000, .token = INT64_MAX, .mount = std::string(100, 'm')};
  WriteEpochs& epochs = record.epochs;
  epochs.generation = WriteEpochs::generation_max;
  epochs.timed_loss = {1'800'000'000, INT64_MAX};
  for (std::uint64_t loss = 1; loss <= 20; ++loss) {
    epochs.first_unsynced = epochs.current = loss * 500'000;
    epochs.skip_used();
    epochs.lose_unsynced();
  }
  const WriteEpochs read =
      RecoveryRecord::decode(record.encode()).value_or(RecoveryRecord{}).epochs;
  EXPECT_EQ(read.encode(), epochs.encode());
  const auto state = [&](std::uint64_t epoch) {
    const SyncMark mark{.base = SyncPoint{.version = 1},
                        .synced = {},
                        .stamp = WriteStamp{read.generation, epoch},
                        .left_behind = 0};
    EXPECT_LE(mark.encode().size(), 16U);
    EXPECT_EQ(SyncMark::decode(mark.encode()), mark);
    return write_state(mark, read);
  };
  EXPECT_EQ(state(500'000), WriteState::unknown);
  EXPECT_EQ(state(4'999'998), WriteState::checkpointed);
  EXPECT_EQ(state(4'999'999), WriteState::barely_checkpointed);
  EXPECT_EQ(state(5'000'002), WriteState::lost);
  EXPECT_EQ(state(read.current), WriteState::fresh);
}

TEST_F(WriteEpochsTest, ASecondPowerLossCostsOnlyTheLastWritesWhileADiskIsDead) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    for (const std::string round : {"1", "2"}) {
      make_file(scene.client, "old" + round, scene.content);
      this_fiber::sleep_for(70s);
      make_file(scene.client, "new" + round, scene.content);
      scene.cut_power_of_all();
      put_data(scene.path(0, "new" + round), noise(scene.synced[0].data.size()));
      group.start(0);
      group.start(1);
      settle();
    }
    for (const std::string round : {"1", "2"}) {
      EXPECT_TRUE(read_anew(group, "old" + round) == scene.content) << round;
      EXPECT_TRUE(read_anew(group, "new" + round) == "") << round;
    }
  }));
}

TEST_F(WriteEpochsTest, NeitherAWrongTimeNorAnUnreadableRecordCausesARollback) {
  for (const bool is_readable : {true, false})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      make_file(scene.client, "old", scene.content);
      this_fiber::sleep_for(70s);
      scene.cut_power_of_all();
      scene.stop_client();
      for (std::size_t brick = 0; brick < group.size(); ++brick) {
        const std::string path = scene.path(brick, record_name);
        RecoveryRecord record =
            read_recovery_record(BrickXattrs::of_served_brick(), AT_FDCWD, path.c_str())
                .value_or(RecoveryRecord{});
        record.checkpoint_s -= std::chrono::seconds(30 * 24h).count();
        put_data(path, is_readable ? record.encode() : "");
      }
      group.start_all();
      verify_and_heal(group);
      EXPECT_TRUE(read_anew(group, "old") == scene.content);
    }));
}

TEST_F(WriteEpochsTest, InconsistentFragmentsAreRolledBackOnlyIfTheirWritesMayBeLost) {
  for (const bool has_records : {true, false})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      scene.write(9216, 2048);
      this_fiber::sleep_for(70s);
      scene.cut_power_of_all();
      scene.stop_client();
      const Image intact = Image::of(scene.path(1));
      lose(scene.path(0), scene.synced[0], Loss::data_as_zeros);
      for (std::size_t brick = 0; brick < group.size() && !has_records; ++brick)
        put_data(scene.path(brick, record_name), "");
      group.start_all();
      auto daemon = start_daemon(group);
      this_fiber::sleep_for(12s);
      daemon->stop();
      EXPECT_TRUE(read_anew(group).value_or("error") == (has_records ? "error" : scene.content));
      EXPECT_EQ(Image::of(scene.path(1)).data == intact.data, has_records);
    }));
}

TEST_F(WriteEpochsTest, AnAppendAfterACheckpointIsRolledBackOnlyToThatCheckpoint) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    this_fiber::sleep_for(48s);
    scene.content = scene.write(9216, 300);
    this_fiber::sleep_for(15s);
    scene.write(9516, 300);
    scene.cut_power_of_all();
    scene.stop_client();
    group.start_all();
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(WriteEpochsTest, AWriterThatKeepsItsLockLosesNothingFromBeforeACheckpoint) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"eager-lock-timeout", "60"}});
    this_fiber::sleep_for(48s);
    scene.content = scene.write(9216, 300);
    this_fiber::sleep_for(15s);
    scene.write(9516, 300);
    scene.cut_power_of_all();
    scene.stop_client();
    group.start_all();
    EXPECT_TRUE(read_anew(group).value_or("").starts_with(scene.content));
  }));
}

TEST_F(WriteEpochsTest, NoWriteExtendsTheUnsyncedWritesThatACheckpointHasCovered) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"eager-lock-timeout", "60"}});
    this_fiber::sleep_for(48s);
    scene.content = scene.write(9216, 300);
    this_fiber::sleep_for(15s);
    // The power fails before the client can sync the file.
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail(Fsync::name, brick, Errno::notconn);
    (void)scene.client.write(scene.fd, 9516, noise(300));
    scene.cut_power_of_all();
    scene.stop_client();
    group.start_all();
    EXPECT_TRUE(read_anew(group).value_or("").starts_with(scene.content));
  }));
}

TEST_F(WriteEpochsTest, NoWriteExtendsThemWhileHealRebuildsAFragment) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"eager-lock-timeout", "60"}, {"background-heals", "0"}});
    group.stop(2);
    settle();
    scene.content = scene.write(0, 5 << 20);  // a small file is healed in one step
    ASSERT_TRUE(scene.sync());
    group.start(2);
    settle();
    // The heal begins, and is interrupted.
    auto daemon = start_daemon(group);
    SimGroup::gate(*daemon, 2).before = [](std::string_view fop) {
      return fop == Write::name ? Errno::notconn : Errno::ok;
    };
    this_fiber::sleep_for(12s);
    daemon->stop();
    int writes_to_sink = 0;
    SimGroup::gate(*scene.graph, 2).after = [&](std::string_view fop) {
      writes_to_sink += fop == Write::name ? 1 : 0;
      return Errno::ok;
    };
    this_fiber::sleep_for(30s);
    scene.content = scene.write(100, 300);
    ASSERT_EQ(writes_to_sink, 1);
    this_fiber::sleep_for(20s);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail(Fsync::name, brick, Errno::notconn);
    EXPECT_FALSE(scene.client.write(scene.fd, 5000, noise(300)));
    EXPECT_EQ(writes_to_sink, 1);
    scene.cut_power_of_all();
    scene.stop_client();
    group.start_all();
    EXPECT_TRUE(read_anew(group) == scene.content.substr(0, 1 << 20));
  }));
}

TEST_F(WriteEpochsTest, AWriteSurvivesWhenEachBrickHasCoveredItAtAnotherTime) {
  for (const std::size_t late_bricks : {1U, 2U, 3U})
    REQUIRE_BRICKS(simulate(1, large_group, [&](SimGroup& group) {
      this_fiber::sleep_for(10s);
      for (std::size_t brick = 0; brick < late_bricks; ++brick) group.stop(brick);
      group.start_all();
      Scene scene(group, {{"eager-lock-timeout", "60"}});
      this_fiber::sleep_for(44s);
      scene.content = scene.write(10240, 300);
      this_fiber::sleep_for(10s);  // the other bricks make their checkpoints
      scene.write(10540, 300);
      this_fiber::sleep_for(10s);
      scene.cut_power_of_all();
      scene.stop_client();
      group.start_all();
      EXPECT_TRUE(read_anew(group).value_or("").starts_with(scene.content)) << late_bricks;
    }));
}

TEST_F(WriteEpochsTest, ARollbackWaitsUntilSalvageCanKeepTheFragment) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(9216, 3000);
    scene.cut_power_of_all();
    scene.stop_client();
    scene.tear_append({0, 1, 2});
    const Image before = Image::of(scene.path(1));
    group.start_all();
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      std::filesystem::remove(scene.path(brick, ".glusterfs/salvage"));
      std::filesystem::create_symlink("/dev/null", scene.path(brick, ".glusterfs/salvage"));
    }
    EXPECT_FALSE(read_anew(group));
    EXPECT_TRUE(Image::of(scene.path(1)).data == before.data);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      std::filesystem::remove(scene.path(brick, ".glusterfs/salvage"));
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

/// Release 0.4.0 has left the bricks unverified since the time 2000, with the token 7.
TEST_F(WriteEpochsTest, MarksWithTimesKeepTheirMeaningThroughALaterPowerLoss) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    const std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> times_and_tokens = {
        {"before", {1000, 0}}, {"during", {2010, 0}}, {"after", {3000, 7}}};
    for (const auto& [name, written] : times_and_tokens)
      make_file(scene.client, name, scene.content);
    scene.stop_client();
    group.stop_all();
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      std::string record =
          "version 1\ncheckpoint 2000\nunverified 1\ntoken 7\nstopped 1\nmount -\n";
      record.resize(RecoveryRecord::file_bytes, ' ');
      put_data(scene.path(brick, record_name), record);
      for (const auto& [name, written] : times_and_tokens) {
        const SyncMark mark{.base = SyncPoint{.version = 1},
                            .synced = {},
                            .token = written.second,
                            .first_write_s = written.first,
                            .last_write_s = written.first};
        Image{.xattrs = {{"trusted.ec.synced", mark.encode()}}}.restore_xattrs(
            scene.path(brick, name));
      }
    }
    group.start_all();
    scene.cut_power_of_all();
    group.start_all();
    for (const auto& [name, written] : times_and_tokens)
      EXPECT_TRUE(read_anew(group, name) == (name == "during" ? "" : scene.content)) << name;
  }));
}

TEST_F(WriteEpochsTest, ABrickTakesNoWriteUntilItHasStoredItsRecord) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      std::filesystem::remove(scene.path(brick, record_name));
      std::filesystem::create_directory(scene.path(brick, record_name));
    }
    this_fiber::sleep_for(70s);
    const auto refused = scene.client.write(scene.fd, 0, "new");
    EXPECT_TRUE(!refused && refused.error() == Errno::nospc);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      std::filesystem::remove(scene.path(brick, record_name));
    EXPECT_TRUE(scene.client.write(scene.fd, 0, "new"));
  }));
}

TEST_F(WriteEpochsTest, SalvageKeepsTheFragmentsFromBeforeARollback) {
  for (const std::size_t offset : {100U, 9216U})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      scene.write(offset, 3000);
      scene.cut_power_of_all();
      scene.stop_client();
      if (offset >= scene.content.size()) scene.tear_append({0, 1, 2});
      Image before = Image::of(scene.path(1));
      before.xattrs["trusted.ec.synced"].clear();
      // The servers boot with a slow clock, which is corrected after the rollback.
      auto& lane = static_cast<SimLane&>(Lane::current());
      lane.shift_clock(-30 * 24h);
      group.start_all();
      ASSERT_TRUE(read_anew(group) == scene.content);
      lane.shift_clock(30 * 24h);
      this_fiber::sleep_for(1min);
      const std::string salvage = scene.path(1, ".glusterfs/salvage/");
      const auto names = list_directory(salvage).value_or(std::vector<std::string>());
      ASSERT_EQ(names.size(), 1U);
      EXPECT_TRUE(Image::of(salvage + names[0]).data == before.data);
      EXPECT_EQ(Image::of(salvage + names[0]).xattrs, before.xattrs);
    }));
}

}  // namespace
}  // namespace ashlar::durability
