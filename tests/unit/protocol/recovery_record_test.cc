// The one reader of a brick's file "recovery".
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "protocol/disperse/write_state.h"
#include "protocol/recovery/brick_state.h"
#include "protocol/recovery/dead_brick.h"
#include "protocol/recovery/record.h"
#include "protocol/recovery/unknown_brick.h"

namespace ashlar {
namespace {

TEST(RecoveryRecord, CountsAsUnverifiedUnlessTheFileIsWholeAndSaysOtherwise) {
  const std::string path = testing::TempDir() + "recovery-" + std::to_string(::getpid());
  const auto is_unverified = [&](const std::string& text) {
    std::ofstream(path) << text;
    return read_recovery_record(BrickXattrs(XattrForm::trusted), AT_FDCWD, path.c_str())
        .value_or(RecoveryRecord{})
        .is_unverified;
  };
  const std::string verified = RecoveryRecord{.checkpoint_s = 7, .token = 1}.encode();
  EXPECT_FALSE(is_unverified(verified));
  EXPECT_TRUE(is_unverified(RecoveryRecord{.is_unverified = true}.encode()));
  EXPECT_TRUE(is_unverified(""));
  EXPECT_TRUE(is_unverified(verified.substr(0, 100)));
  EXPECT_TRUE(is_unverified(std::string(RecoveryRecord::file_bytes, '\0')));
  std::filesystem::remove(path);
  EXPECT_FALSE(read_recovery_record(BrickXattrs(XattrForm::trusted), AT_FDCWD, path.c_str()));
}

/// Each "+" is an absence of a peer, and each "x" a loss.
Survivals after(std::string_view events) {
  Survivals survivals;
  for (const char event : events) event == '+' ? survivals.count_absence() : survivals.count_loss();
  return survivals;
}

TEST(RecoveryRecord, KeepsTheSurvivalsBesideTheMostLostRanges) {
  RecoveryRecord record{
      .checkpoint_s = 2'000'000'000, .token = INT64_MAX, .mount = std::string(100, 'm')};
  record.epochs = {.generation = WriteEpochs::generation_max, .current = 10'000'000};
  for (std::size_t i = 0; i < WriteEpochs::lost_ranges_max; ++i) {
    record.epochs.first_unsynced = record.epochs.current += 1000;
    record.epochs.skip_used();
    record.epochs.lose_unsynced();
  }
  record.survivals = after("+++x+xx++");
  EXPECT_EQ(RecoveryRecord::decode(record.encode()).value_or(RecoveryRecord{}).survivals,
            record.survivals);
  record.survivals.reset();
  EXPECT_EQ(RecoveryRecord::decode(record.encode())
                .value_or(RecoveryRecord{.survivals = after("")})
                .survivals,
            std::nullopt);
}

TEST(Survivals, FollowOnlyAPeerThatHasKeptNothingMore) {
  struct Row {
    std::string_view own, peer, result;
  };
  for (const Row& row : std::vector<Row>{{"", "++", "++"},
                                         {"++", "+", "++"},
                                         {"+", "+x", "++"},
                                         {"++", "+x+", "++"},
                                         {"x", "+", "x"},
                                         {"x", "+x+", "x"},
                                         {"+x", "+x++", "+x++"},
                                         {"xx", "x+", "xx"}}) {
    Survivals own = after(row.own);
    own.follow(after(row.peer));
    EXPECT_EQ(own, after(row.result)) << row.own << " meets " << row.peer;
  }
}

TEST(Survivals, DoNotOverflow) {
  const Survivals most = after("x" + std::string(10'000, '+') + "xxxx" + std::string(2000, '+'));
  EXPECT_EQ(Survivals::decode(most.encode()), most);
  EXPECT_EQ(most.first(1), after("").first(1));
  EXPECT_EQ(Survivals::decode(-1), std::nullopt);
  EXPECT_EQ(Survivals::decode(4), std::nullopt) << "a later count without a loss";
}

TEST(RankBricks, OrdersByKindAndThenBySurvivals) {
  const auto lost = [](std::string_view events, std::int64_t checkpoint_s = 100) {
    return BrickState{BrickState::Kind::lost_power, checkpoint_s, after(events)};
  };
  const BrickState verified, reverted{.kind = BrickState::Kind::reverted};
  const BrickState without_counts{.kind = BrickState::Kind::lost_power};
  struct Row {
    std::vector<BrickState> bricks;
    std::vector<BrickRank> ranks;
  };
  const std::vector<Row> rows = {
      {{verified, lost("++x"), reverted}, {0, 1, reverted_rank}},
      {{lost("x", 900), lost("x", 100)}, {1, 1}},  // a clock decides nothing
      {{lost("x", 900), lost("+x", 100)}, {2, 1}},
      {{lost("x"), lost("+x"), lost("++x")}, {3, 2, 1}},
      {{lost("x++"), lost("x")}, {1, 1}},      // neither has lost anything since
      {{lost("x+x"), lost("xx")}, {1, 2}},     // the second loss decides
      {{lost("x+++x"), lost("+xx")}, {2, 1}},  // unless the first one does
      {{lost("x+"), lost("xx")}, {1, 2}},
      {{lost("x"), lost("+x"), without_counts}, {1, 1, 1}},
  };
  for (std::size_t row = 0; row < rows.size(); ++row)
    EXPECT_EQ(rank_bricks(rows[row].bricks), rows[row].ranks) << "row " << row;
}

class DeadBrickTest : public testing::Test {
 public:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(path.data()), nullptr);
    directory = Descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY));
  }
  void TearDown() override { std::filesystem::remove_all(path); }
  StopOutcome stop(const RecoveryRecord& left, const std::string& mount, bool was_held_open) const {
    std::ofstream(path + "/recovery") << left.encode();
    return record_stop_of_dead_brick(
        {BrickXattrs(XattrForm::trusted), directory.get(), mount, was_held_open});
  }
  RecoveryRecord record() const {
    return read_recovery_record(BrickXattrs(XattrForm::trusted), directory.get(), "recovery")
        .value();
  }

  std::string path = "/dev/shm/dead-brick-XXXXXX";  // a sync of tmpfs disturbs no other test
  Descriptor directory;
};

class UnknownBrickTest : public DeadBrickTest {};

TEST_F(UnknownBrickTest, StartsAsRevertedUnlessItWasClaimedOrServed) {
  namespace fs = std::filesystem;
  const std::string index = path + "/.glusterfs/indices/";
  for (const bool has_index : {false, true}) {
    if (has_index) fs::create_directories(index);  // some recipes for GlusterFS do this
    EXPECT_EQ(distrust_if_unknown(path), true);
    const RecoveryRecord made = read_recovery_record(BrickXattrs(XattrForm::trusted), AT_FDCWD,
                                                     (index + "recovery").c_str())
                                    .value_or(RecoveryRecord{});
    EXPECT_TRUE(made.is_unverified);
    EXPECT_EQ(made.checkpoint_s, peer_counts::reverted_checkpoint_s);
    EXPECT_EQ(distrust_if_unknown(path), false) << "the record stays as it is";
    fs::remove_all(path + "/.glusterfs");
  }
  ASSERT_EQ(record_new_brick(path), Errno::ok);
  EXPECT_EQ(distrust_if_unknown(path), false);
  fs::remove_all(path + "/.glusterfs");
  fs::create_directories(index + "entry-changes");
  EXPECT_EQ(distrust_if_unknown(path), false) << "GlusterFS has served it";
  fs::remove_all(path + "/.glusterfs");
  std::ofstream(path + "/.glusterfs") << "no directory";
  EXPECT_FALSE(distrust_if_unknown(path).has_value());
}

TEST_F(DeadBrickTest, ChangesNothingButTheStop) {
  RecoveryRecord left{.checkpoint_s = 7, .is_unverified = true, .token = 3, .mount = "first"};
  EXPECT_EQ(stop(left, "first", false), StopOutcome::recorded);
  left.is_stopped = true;
  EXPECT_EQ(record().encode(), left.encode());
  EXPECT_EQ(stop(left, "second", false), StopOutcome::already_stopped);
}

TEST_F(DeadBrickTest, NeedsProofThatTheFileSystemStayedMounted) {
  EXPECT_EQ(stop({.mount = "first"}, "second", true), StopOutcome::unproven);
  EXPECT_FALSE(record().is_stopped);
  EXPECT_EQ(stop({}, "", false), StopOutcome::unproven);
  EXPECT_FALSE(record().is_stopped);
  EXPECT_EQ(stop({}, "", true), StopOutcome::recorded);
}

TEST_F(DeadBrickTest, AFailedSyncOutlastsALaterOneThatSucceeds) {
  directory = Descriptor(::open(path.c_str(), O_PATH));  // syncfs refuses such a descriptor
  EXPECT_EQ(stop({.mount = "first"}, "first", true), StopOutcome::sync_failed);
  directory = Descriptor(::open(path.c_str(), O_RDONLY));
  EXPECT_EQ(stop(record(), "first", true), StopOutcome::unproven);
  EXPECT_TRUE(record().has_lost_cache("first"));
}

TEST_F(DeadBrickTest, AFailedSyncProvesNoLossOfTheLastEpoch) {
  directory = Descriptor(::open(path.c_str(), O_PATH));
  const WriteEpochs running{.generation = 7, .current = 5, .first_unsynced = 5};
  EXPECT_EQ(stop({.mount = "first", .epochs = running}, "first", true), StopOutcome::sync_failed);
  WriteEpochs next = record().epochs;
  next.skip_used();
  next.lose_unsynced();
  const SyncMark mark{.base = {}, .synced = {}, .stamp = WriteStamp{7, 5}};
  EXPECT_EQ(write_state(mark, next), WriteState::unknown);
}

}  // namespace
}  // namespace ashlar
