// The one reader of a brick's file "recovery".
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "protocol/recovery/record.h"

namespace ashlar {
namespace {

TEST(RecoveryRecord, CountsAsUnverifiedUnlessTheFileIsWholeAndSaysOtherwise) {
  const std::string path = testing::TempDir() + "recovery-" + std::to_string(::getpid());
  const auto is_unverified = [&](const std::string& text) {
    std::ofstream(path) << text;
    return read_recovery_record(AT_FDCWD, path.c_str()).value_or(RecoveryRecord{}).is_unverified;
  };
  const std::string verified = RecoveryRecord{.checkpoint_s = 7, .token = 1}.encode();
  EXPECT_FALSE(is_unverified(verified));
  EXPECT_TRUE(is_unverified(RecoveryRecord{.is_unverified = true}.encode()));
  EXPECT_TRUE(is_unverified(""));
  EXPECT_TRUE(is_unverified(verified.substr(0, 100)));
  EXPECT_TRUE(is_unverified(std::string(RecoveryRecord::file_bytes, '\0')));
  std::filesystem::remove(path);
  EXPECT_FALSE(read_recovery_record(AT_FDCWD, path.c_str()));
}

}  // namespace
}  // namespace ashlar
