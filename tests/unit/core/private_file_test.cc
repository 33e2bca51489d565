#include "core/storage/private_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace ashlar {
namespace {

class PrivateFileTest : public testing::Test {
 public:
  void SetUp() override {
    std::filesystem::create_directory(directory);
    std::ofstream(other) << "precious";
  }
  void TearDown() override { std::filesystem::remove_all(directory); }
  static std::string text_in(const std::string& file) {
    std::string text;
    std::getline(std::ifstream(file), text);
    return text;
  }

  const std::string directory = testing::TempDir() + "/ashlar-dump-" + std::to_string(::getpid());
  const std::string path = directory + "/dump", other = directory + "/other";
};

TEST_F(PrivateFileTest, ReplacesAFileWithoutTouchingItsOtherNames) {
  std::filesystem::create_hard_link(other, path);
  const mode_t before = ::umask(0);
  EXPECT_TRUE(write_private_file(path, "state"));
  ::umask(before);
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(path).permissions(), perms::owner_read | perms::owner_write);
  EXPECT_EQ(text_in(path), "state");
  EXPECT_EQ(text_in(other), "precious");
}

TEST_F(PrivateFileTest, FollowsNoSymbolicLink) {
  std::filesystem::create_symlink(other, path);
  const Result<Void> written = write_private_file(path, "state");
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error(), Errno::exist);
  EXPECT_EQ(text_in(other), "precious");
}

}  // namespace
}  // namespace ashlar
