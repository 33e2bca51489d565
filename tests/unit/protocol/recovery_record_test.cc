// The one reader of a brick's file "recovery".
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "protocol/disperse/write_state.h"
#include "protocol/recovery/dead_brick.h"
#include "protocol/recovery/record.h"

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
