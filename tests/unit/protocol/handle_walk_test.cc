// The walk of gfid handles: its order, its cursor, and directories that cannot be read.
#include "protocol/brick/handle_walk.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace ashlar {
namespace {

namespace fs = std::filesystem;

class HandleWalkTest : public testing::Test {
 public:
  void SetUp() override {
    for (int i = 0; i < 256; ++i) fs::create_directories(fmt::format("{}/{:02x}", handles, i));
    for (const Gfid& gfid : all) {
      const std::string text = gfid.text();
      const fs::path directory = fs::path(handles) / text.substr(0, 2) / text.substr(2, 2);
      fs::create_directory(directory);
      std::ofstream(directory / text) << "";
    }
  }
  void TearDown() override { fs::remove_all(handles); }
  /// Goes on after an error, and keeps its text.
  std::vector<Gfid> rest_of(HandleWalk walk) {
    std::vector<Gfid> found;
    while (!walk.is_done()) {
      if (const Result<std::vector<Gfid>> some = walk.next())
        found.insert(found.end(), some->begin(), some->end());
      else
        errors.push_back(some.error().detail);
    }
    return found;
  }

  const std::string handles = testing::TempDir() + "/ashlar-walk-" + std::to_string(::getpid());
  const std::vector<Gfid> all = {Gfid::root(),   {{0x12, 0x34, 1}}, {{0x12, 0x34, 2}},
                                 {{0x12, 0xab}}, {{0x13, 0x00}},    {{0xff, 0xff}}};
  std::vector<std::string> errors;
};

TEST_F(HandleWalkTest, FindsEachHandleOnceAndNothingElse) {
  std::ofstream(handles + "/12/note") << "";
  std::ofstream(handles + "/12/34/" + all.back().text()) << "";
  fs::create_directory(handles + "/12/AB");
  EXPECT_EQ(rest_of(HandleWalk(handles)), all);
  EXPECT_EQ(rest_of(HandleWalk(handles, 0x1235, 0x1300)), std::vector{all[3]});
  EXPECT_EQ(rest_of(HandleWalk(handles, 0x1234, 0x12ab)), (std::vector{all[1], all[2]}));
  EXPECT_TRUE(errors.empty());
}

TEST_F(HandleWalkTest, ResumesFromEveryCursor) {
  std::vector<Gfid> found;
  for (std::uint32_t cursor = 0; cursor < HandleWalk::positions;) {
    HandleWalk walk(handles, cursor);
    const std::vector<Gfid> some = walk.next().value();
    found.insert(found.end(), some.begin(), some.end());
    ASSERT_GT(walk.cursor(), cursor);
    cursor = walk.cursor();
  }
  EXPECT_EQ(found, all);
}

TEST_F(HandleWalkTest, SkippedFilesCountTowardsTheSizeOfABatch) {
  const Gfid directory{{0x12, 0x34, 3}};
  fs::create_symlink("target", handles + "/12/34/" + directory.text());
  HandleWalk walk(handles);
  walk.skip_regular_files();
  const std::vector<HandleWalk::Handle> batch = walk.next_batch(4).value();
  ASSERT_EQ(batch.size(), 1U);
  EXPECT_EQ(batch[0].gfid, directory);
  EXPECT_EQ(walk.passed(), 4U);
  EXPECT_EQ(walk.cursor(), 0x1235U);
}

TEST_F(HandleWalkTest, ReportsEachDirectoryThatItCannotReadAndGoesOn) {
  fs::remove_all(handles + "/12/34");
  std::ofstream(handles + "/12/34") << "";
  fs::remove_all(handles + "/13");
  EXPECT_EQ(rest_of(HandleWalk(handles)), (std::vector{all[0], all[3], all[5]}));
  EXPECT_EQ(errors, (std::vector{"cannot list " + handles + "/12/34",
                                 handles + "/13 is missing; restart the brick"}));
}

}  // namespace
}  // namespace ashlar
