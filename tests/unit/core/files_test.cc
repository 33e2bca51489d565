// Directory listings and state files.
#include "core/storage/files.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace ashlar {
namespace {

class FilesTest : public testing::Test {
 public:
  void SetUp() override { std::filesystem::create_directory(directory); }
  void TearDown() override { std::filesystem::remove_all(directory); }
  static std::string text_in(const std::string& file) {
    std::string text;
    std::getline(std::ifstream(file), text);
    return text;
  }

  const std::string directory = testing::TempDir() + "/ashlar-files-" + std::to_string(::getpid());
  const std::string path = directory + "/state";
};

TEST_F(FilesTest, AMissingDirectoryIsEmptyAndAnUnreadableOneIsAnError) {
  for (const char* name : {"/b", "/.a", "/c"}) std::ofstream(directory + name) << "text";
  EXPECT_EQ(list_directory(directory).value(), (std::vector<std::string>{".a", "b", "c"}));
  EXPECT_TRUE(list_directory(path).value().empty());
  const auto listed = list_directory(directory + "/b");
  ASSERT_FALSE(listed);
  EXPECT_EQ(listed.error(), Errno::notdir);
}

TEST_F(FilesTest, AReplacementIgnoresWhatAnEarlierAttemptHasLeft) {
  const Descriptor at(::open(directory.c_str(), O_RDONLY | O_DIRECTORY));
  std::ofstream(path + ".new") << "a long and partial state";
  ASSERT_EQ(replace_file("state", "first", SyncPolicy::contents_and_name, at.get()), Errno::ok);
  EXPECT_EQ(text_in(path), "first");
  ASSERT_EQ(replace_file(path, "2nd", SyncPolicy::contents_and_name), Errno::ok);
  EXPECT_EQ(text_in(path), "2nd");
  EXPECT_EQ(list_directory(directory).value(), std::vector<std::string>{"state"});
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(path).permissions(), perms::owner_read | perms::owner_write);
}

TEST_F(FilesTest, AFailedReplacementKeepsTheOldFile) {
  std::ofstream(path) << "old";
  std::filesystem::create_directory(path + ".new");
  EXPECT_EQ(replace_file(path, "new", SyncPolicy::none), Errno::isdir);
  EXPECT_EQ(text_in(path), "old");
}

TEST_F(FilesTest, ASectorIsOverwrittenInPlaceAndReadOnlyIfItIsWhole) {
  EXPECT_EQ(read_sector(path).error(), Errno::noent);
  ASSERT_EQ(overwrite_sector(path, "short", SyncPolicy::none), Errno::ok);
  EXPECT_EQ(read_sector(path).error(), Errno::nodata);
  std::filesystem::create_hard_link(path, path + "-link");
  const std::string sector(disk_sector_bytes, 'x');
  ASSERT_EQ(overwrite_sector(path, sector, SyncPolicy::contents), Errno::ok);
  EXPECT_EQ(read_sector(path + "-link").value(), sector);
}

}  // namespace
}  // namespace ashlar
