#include "glusterd/services/brick_directory.h"

#include <sys/xattr.h>

#include "fixtures.h"
#include "glusterd/services/creation_journal.h"

namespace ashlar::glusterd {
namespace {

namespace fs = std::filesystem;

const Gfid volume_id = *Gfid::parse("2de14159-dea8-439a-9fdf-904a47746c9a");
const Gfid other_id = *Gfid::parse("aaaaaaaa-dea8-439a-9fdf-904a47746c9a");
constexpr const char* id_key = "trusted.glusterfs.volume-id";

bool has_id(const std::string& path) { return ::lgetxattr(path.c_str(), id_key, nullptr, 0) == 16; }

/// Bricks carry trusted.* attributes: for root, on a file system that has them.
class BrickDirectory : public testing::Test {
 protected:
  void SetUp() override {
    if (::lsetxattr(directory_.path().c_str(), "trusted.test", "", 0, 0) != 0)
      GTEST_SKIP() << "no trusted.* attributes here";
    ::lremovexattr(directory_.path().c_str(), "trusted.test");
  }
  std::string path(const std::string& name) const { return directory_.path() + "/" + name; }
  Brick at(const std::string& name) const { return brick(path(name)); }
  std::string prepare_error(Brick one, bool force) const {
    const Outcome<Void> done = prepare_brick(one, XattrForm::trusted, path("workdir"), force);
    return done ? "" : done.error().text;
  }

  const TempDir directory_;
};

TEST_F(BrickDirectory, IsMadeAndMarkedAndStarts) {
  Brick one = at("b");
  ASSERT_TRUE(prepare_brick(one, XattrForm::trusted, path("workdir"), true));
  EXPECT_TRUE(fs::is_directory(path("b")));
  EXPECT_EQ(one.real_path, real_path_of(path("b")));
  EXPECT_NE(one.fsid, 0u);
  ASSERT_TRUE(claim_brick_directory(one, volume_id, XattrForm::trusted, false));
  EXPECT_TRUE(fs::is_directory(path("b/.glusterfs")));
  const Volume volume{.name = "v", .id = volume_id};
  EXPECT_TRUE(check_brick_start(volume, one, false).value());
}

TEST_F(BrickDirectory, OfAnotherUseIsRefused) {
  fs::create_directories(path("used/below"));
  ASSERT_TRUE(claim_brick_directory(at("used"), other_id, XattrForm::trusted, false));
  std::ofstream(path("file")) << "x";
  const std::string used = path("used");
  // /tmp may be the root file system or not: the checks of places are `force`d away, the rest tried
  // by what they do.
  EXPECT_EQ(claim_brick_directory(at("used"), volume_id, XattrForm::trusted, false).error().text,
            used + " is already part of a volume");
  EXPECT_EQ(prepare_error(at("file"), true),
            "The provided path " + path("file") + " which is already present, is not a directory");
  EXPECT_EQ(prepare_error(at("no/parent"), true),
            "Failed to create brick directory for brick solo:" + path("no/parent") +
                ". Reason : No such file or directory ");
  fs::create_directory(path("workdir"));
  EXPECT_EQ(prepare_error(at("workdir/b"), true),
            "Brick isn't allowed to be created inside glusterd's working directory.");
  EXPECT_TRUE(claim_brick_directory(at("used"), volume_id, XattrForm::trusted, true))
      << "force takes it over";
}

TEST_F(BrickDirectory, ThatDoesNotFitItsVolumeDoesNotStart) {
  const Volume volume{.name = "v", .id = volume_id};
  fs::create_directory(path("b"));
  EXPECT_EQ(check_brick_start(volume, at("b"), false).error().text,
            "Failed to get extended attribute trusted.glusterfs.volume-id for brick dir " +
                path("b") + ". Reason : No data available");
  EXPECT_EQ(check_brick_start(volume, at("gone"), false).error().text,
            "Failed to find brick directory " + path("gone") +
                " for volume v. Reason : No such file or directory");
  EXPECT_FALSE(check_brick_start(volume, at("gone"), true).value());
  EXPECT_TRUE(check_brick_start(volume, at("b"), true).value());
  EXPECT_TRUE(has_id(path("b"))) << "force writes the id";
  ASSERT_TRUE(claim_brick_directory(at("b"), other_id, XattrForm::trusted, true));
  EXPECT_EQ(check_brick_start(volume, at("b"), true).error().text,
            "Volume id mismatch for brick solo:" + path("b") + ". Expected volume id " +
                volume_id.text() + ", volume id " + other_id.text() + " found");
}

TEST_F(BrickDirectory, IsLeftAsItWasWhenTheCreationIsUndone) {
  DiskOps disk;
  fs::create_directories(path("trash"));
  fs::create_directory(path("old"));
  std::ofstream(path("old/kept")) << "x";
  CreationJournal journal(disk, directory_.path());
  ASSERT_TRUE(journal.begin(volume_id, {at("new"), at("old")}));
  for (Brick one : {at("new"), at("old")}) {
    ASSERT_TRUE(prepare_brick(one, XattrForm::trusted, path("workdir"), true));
    ASSERT_TRUE(claim_brick_directory(one, volume_id, XattrForm::trusted, true));
  }
  CreationJournal later(disk, directory_.path());
  EXPECT_EQ(later.unresolved(), std::vector{volume_id});
  later.resolve(volume_id, empty_state(), 0);
  EXPECT_FALSE(fs::exists(path("new")));
  EXPECT_FALSE(has_id(path("old")));
  EXPECT_FALSE(fs::exists(path("old/.glusterfs")));
  EXPECT_TRUE(fs::exists(path("old/kept")));
  EXPECT_TRUE(fs::is_empty(path("trash")));
}

TEST_F(BrickDirectory, KeepsItsMarkWhenTheVolumeExistsOrTheDirectoryIsAnothers) {
  DiskOps disk;
  fs::create_directories(path("trash"));
  CreationJournal journal(disk, directory_.path());
  ASSERT_TRUE(journal.begin(volume_id, {at("b")}));
  Brick one = at("b");
  ASSERT_TRUE(prepare_brick(one, XattrForm::trusted, path("workdir"), true));
  ASSERT_TRUE(claim_brick_directory(one, volume_id, XattrForm::trusted, true));
  ClusterState state = empty_state();
  CreateVolume command = create("v", {one});
  command.volume.id = volume_id;
  command.force = true;
  ASSERT_TRUE(state.apply(command));
  journal.resolve(volume_id, state, journal.generation(volume_id));
  EXPECT_TRUE(has_id(path("b")));
  EXPECT_TRUE(fs::is_empty(path("trash")));

  ASSERT_TRUE(journal.begin(other_id, {at("b")}));
  journal.undo(other_id, {at("b")}, {});
  EXPECT_TRUE(has_id(path("b"))) << "that mark is another volume's";
}

}  // namespace
}  // namespace ashlar::glusterd
