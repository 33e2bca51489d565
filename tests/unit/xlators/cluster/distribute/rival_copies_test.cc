// A power loss after which only some subvolumes have the removal or the creation of a directory.
#include "tests/unit/xlators/cluster/distribute/volume_test.h"
#include "tests/unit/xlators/disk_faults.h"

namespace ashlar::distribute {
namespace {

class RivalCopies : public VolumeTest {
 public:
  using Names = std::vector<std::string>;

  /// Runs `change`, and then gives one brick the state that it had before.
  void lose_on(std::size_t brick, const std::function<void(PathClient)>& change) {
    const TemporaryBrick earlier;
    const auto copy = [&](const std::string& from, const std::string& to) {
      bricks[brick]->stop();
      std::filesystem::remove_all(to);
      // NOLINTNEXTLINE(bugprone-command-processor): cp keeps xattrs and hard links
      ASSERT_EQ(std::system(fmt::format("cp -a '{}' '{}'", from, to).c_str()), 0);
      bricks[brick]->start();
    };
    copy(bricks[brick]->path(), earlier.path());
    change(client());
    copy(earlier.path(), bricks[brick]->path());
  }
  /// Creates a file on the brick, and returns its name. Its content is its name too.
  std::string put_on(std::size_t brick, PathClient& user, const std::string& directory,
                     const std::string& stem) {
    std::string file = name_on(brick, directory, stem);
    EXPECT_TRUE(user.make_file(directory + "/" + file, file));
    return file;
  }
  void expect_usable(const std::string& directory, const Names& files) {
    PathClient user = client();
    for (const std::string& file : files)
      EXPECT_EQ(user.content(fmt::format("{}/{}", directory, file)), file);
    EXPECT_EQ(user.list(directory), files);
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      EXPECT_TRUE(user.unlink(directory + "/" + put_on(brick, user, directory, "probe")));
    for (const std::string& file : files)
      EXPECT_TRUE(user.unlink(fmt::format("{}/{}", directory, file)));
    EXPECT_TRUE(user.rmdir(directory));
    EXPECT_EQ(user.list("p"), Names{});
  }
  /// Returns the path of a name in the new directory "p" that hashes to brick 0.
  std::string new_path() {
    EXPECT_TRUE(client().mkdir("p"));
    return "p/" + name_on(0, "p", "d");
  }

  DiskFaults::Script script;
};

TEST_F(RivalCopies, AnEmptyDirectoryIsUsableWhicheverSubvolumeHasTheOldOne) {
  for (const std::size_t loser : {0U, 1U})
    with(3, [&] {
      const std::string path = new_path();
      ASSERT_TRUE(client().mkdir(path));
      lose_on(loser, [&](PathClient user) { ASSERT_TRUE(user.rmdir(path) && user.mkdir(path)); });
      expect_usable(path, {});
    });
}

TEST_F(RivalCopies, TheFilesOfBothDirectoriesStay) {
  for (const std::size_t loser : {0U, 1U})
    with(3, [&] {
      const std::string path = new_path();
      PathClient first = client();
      ASSERT_TRUE(first.mkdir(path));
      Names files = {put_on(loser, first, path, "a")};
      lose_on(loser, [&](PathClient user) {
        ASSERT_TRUE(user.unlink(path + "/" + files[0]) && user.rmdir(path) && user.mkdir(path));
        files.push_back(put_on(1 - loser, user, path, "b"));
        files.push_back(put_on(2, user, path, "c"));
      });
      expect_usable(path, files);
    });
}

TEST_F(RivalCopies, AnInterruptedMergeIsCompleted) {
  above_leaves = &DiskFaults::module();
  for (const std::string_view failing : {"mkdir", "readdir", "rmdir"})
    with(2, [&] {
      const std::string path = new_path();
      PathClient first = client();
      ASSERT_TRUE(first.mkdir(path));
      const Names files = {put_on(1, first, path, "a")};
      lose_on(1, [&](PathClient user) {
        ASSERT_TRUE(user.unlink(path + "/" + files[0]) && user.rmdir(path) && user.mkdir(path));
      });
      script.log.clear();
      bool has_failed = false;
      script.fails = [&](const DiskFaults::Request& request) {
        has_failed = has_failed || (script.has(1, "rename") && request.fop.starts_with(failing));
        return has_failed;
      };
      std::ignore = client().stat(path);  // its outcome depends on the step that fails
      script.fails = {};
      ASSERT_TRUE(has_failed) << failing;
      expect_usable(path, files);
    });
}

TEST_F(RivalCopies, TheDirectoryOfAnotherUserIsSetAside) {
  with(2, [&] {
    const std::string path = new_path();
    PathClient first = client();
    const Iatt old = first.mkdir(path).value().stat;
    const std::string file = put_on(1, first, path, "a"), aside = "p/" + old.gfid.text();
    ASSERT_TRUE(first.send(Setattr{
        .loc = Loc::of(first.inode(old)), .stbuf = {.uid = 1000}, .valid = setattr_valid::uid}));
    lose_on(1, [&](PathClient user) {
      ASSERT_TRUE(user.unlink(path + "/" + file) && user.rmdir(path) && user.mkdir(path));
    });
    PathClient user = client();
    EXPECT_EQ(user.list(path), Names{});
    EXPECT_EQ(user.list("p").value().size(), 2U);
    EXPECT_EQ(user.content(aside + "/" + file), file);
    EXPECT_EQ(user.stat(aside).value().uid, 1000U);
  });
}

TEST_F(RivalCopies, ADirectoryThatTheHashedSubvolumeHasLostIsListedAndFound) {
  with(3, [&] {
    const std::string path = new_path();
    lose_on(0, [&](PathClient user) { ASSERT_TRUE(user.mkdir(path)); });
    PathClient user = client();
    EXPECT_EQ(user.list("p"), Names{path.substr(2)});
    EXPECT_TRUE(user.stat(path));
    expect_usable(path, {});
  });
}

TEST_F(RivalCopies, ARepeatedMkdirTakesOverTheFilesOfTheFirst) {
  with(2, [&] {
    const std::string path = new_path();
    Names files;
    lose_on(0, [&](PathClient user) {
      ASSERT_TRUE(user.mkdir(path));
      files = {put_on(1, user, path, "a")};
    });
    PathClient user = client();
    const Iatt made = user.mkdir(path).value().stat;
    EXPECT_EQ(xattr_on(0, path, "trusted.gfid"), xattr_on(1, path, "trusted.gfid"));
    EXPECT_EQ(user.stat(path).value().gfid, made.gfid);
    expect_usable(path, files);
  });
}

TEST_F(RivalCopies, AFileOnTheHashedSubvolumeKeepsTheNameOfARemovedDirectory) {
  with(2, [&] {
    const std::string path = new_path();
    ASSERT_TRUE(client().mkdir(path));
    lose_on(1,
            [&](PathClient user) { ASSERT_TRUE(user.rmdir(path) && user.make_file(path, "new")); });
    PathClient user = client();
    const std::string other = "p/" + name_on(1, "p", "f");
    EXPECT_EQ(user.content(path), "new");
    ASSERT_TRUE(user.make_file(other, "newer"));
    EXPECT_TRUE(user.rename(other, path));
    EXPECT_EQ(client().content(path), "newer");
    EXPECT_TRUE(user.unlink(path) && user.rmdir("p"));
  });
}

TEST_F(RivalCopies, AFileUnderTheNameOfADirectoryGoesToLostAndFound) {
  with(2, [&] {
    const std::string path = new_path();
    PathClient first = client();
    const std::string file = put_on(1, first, "p", "f");
    ASSERT_TRUE(first.rename("p/" + file, path));
    const Gfid gfid = first.stat(path).value().gfid;
    lose_on(1, [&](PathClient user) { ASSERT_TRUE(user.unlink(path) && user.mkdir(path)); });
    expect_usable(path, {});
    EXPECT_EQ(client().content("lost+found/" + gfid.text()), file);
  });
}

}  // namespace
}  // namespace ashlar::distribute
