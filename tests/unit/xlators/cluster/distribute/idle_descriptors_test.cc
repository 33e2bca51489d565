// A descriptor stays unused while its file migrates, and the file is then deleted.
#include <chrono>
#include <functional>
#include <string>
#include <string_view>

#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class IdleDescriptors : public MoveTest {
 public:
  /// Runs `body` on two subvolumes of each type.
  void with_each_type(const std::function<void()>& body) {
    for (const std::string_view type : {"", "cluster/replicate", "cluster/disperse"}) {
      SCOPED_TRACE(type);
      replicas = type.empty() ? 1 : 3;
      group_type = type;
      group_options = {{"quorum-type", "auto"}};
      if (type == "cluster/disperse") group_options = {{"redundancy", "1"}};
      with(2 * replicas, body);
    }
  }
  PathClient far_client() {
    link_suffix = "@far";
    PathClient made = client();
    link_suffix.clear();
    return made;
  }
  /// Cuts the far client off from one subvolume, or lets it connect again.
  void set_cut_off(std::size_t subvolume, bool is_cut_off) {
    for (std::size_t i = 0; i < replicas; ++i) {
      const std::string link = "host" + std::to_string(subvolume * replicas + i) + "@far";
      network->refuse(link, is_cut_off);
      if (is_cut_off) network->cut(link);
    }
    this_fiber::sleep_for(60s);
  }
  void migrate_and_overwrite(const std::string& name, std::string_view content) {
    PathClient other = client();
    const auto outcome = move(other, graph_of_last_client(), name);
    EXPECT_TRUE(outcome && outcome->verdict == Verdict::moved);
    EXPECT_TRUE(other.write(open(other, name), 0, content));
    this_fiber::sleep_for(3s);
  }
  static void expect_deleted_file(PathClient& user, const FdPtr& fd, const std::string& content) {
    this_fiber::sleep_for(3s);
    const Result<std::string> read = user.read(fd, 0, 100);
    EXPECT_EQ(read ? *read : describe(read.error()), content);
    EXPECT_TRUE(user.write(fd, content.size(), "!") && user.send(Fsync{.fd = fd}));
    EXPECT_TRUE(user.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
    const Iatt stat = user.send(Fstat{.fd = fd}).value_or(Fstat::Reply{}).stat;
    EXPECT_EQ(stat.mode, S_IFREG | 0644U);
    EXPECT_EQ(stat.size, content.size() + 1);
    EXPECT_TRUE(user.send(Flush{.fd = fd}));
  }
  void expect_no_deleted_files() {
    this_fiber::sleep_for(5s);
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      for (const auto& left :
           std::filesystem::directory_iterator(on_brick(brick, ".glusterfs/unlink")))
        EXPECT_EQ(left.path().filename(), "undo-slots") << brick;
  }
};

TEST_F(IdleDescriptors, KeepAFileThatIsDeletedAfterItsMigration) {
  with_each_type([&] {
    PathClient user = client(), other = client();
    for (const std::string_view how : {"own unlink", "unlink", "rename"}) {
      SCOPED_TRACE(how);
      const File file = make(other, "old", 0, replicas);
      const FdPtr fd = open(user, file.name);
      migrate_and_overwrite(file.name, "newer");
      if (how == "rename")
        EXPECT_TRUE(other.make_file("next", "x") && other.rename("next", file.name));
      else
        EXPECT_TRUE((how == "unlink" ? other : user).unlink(file.name));
      expect_deleted_file(user, fd, "newer");
    }
    expect_no_deleted_files();
  });
}

TEST_F(IdleDescriptors, AreNotReopenedWithoutPauseForOneReplicaThatIsARetiredSource) {
  replicas = 3;
  group_options = {{"quorum-type", "auto"}, {"metadata-self-heal", "off"}};
  with(6, [&] {
    PathClient user = gated_client();
    const File file = make(user, "old", 0, replicas);
    const FdPtr fd = open(user, file.name);
    this_fiber::sleep_for(3s);
    mark(2, file, "x", "vol-replicate-1");
    for (const std::size_t brick : {0U, 1U})
      ASSERT_EQ(::setxattr(on_brick(brick, file.name).c_str(), "trusted.afr.vol-client-2",
                           "\0\0\0\0\0\0\0\1\0\0\0\0", 12, 0),
                0);
    gate(2).seen.clear();
    ASSERT_TRUE(send_to_brick(2, Setattr{.loc = Loc::of(fd->inode()),
                                         .stbuf = {.mode = S_IFREG | S_ISVTX},
                                         .valid = setattr_valid::mode}));
    this_fiber::sleep_for(1s);
    const std::ptrdiff_t opens = std::ranges::count(gate(2).seen, "open");
    EXPECT_TRUE(opens > 1 && opens < 20) << opens;
  });
}

/// Another client's descriptor keeps the retired source on its bricks.
TEST_F(IdleDescriptors, AreNotOpenedOnARetiredSource) {
  with_each_type([&] {
    PathClient user = client(), other = client(), holder = far_client();
    for (const bool is_deleted_first : {false, true}) {
      const File file = make(other, "old", 0, replicas);
      const FdPtr held = open(holder, file.name);
      const InodePtr inode = user.inode(user.stat(file.name).value());
      set_cut_off(1, true);
      migrate_and_overwrite(file.name, "newer");
      ASSERT_TRUE(!is_deleted_first || other.unlink(file.name));
      this_fiber::sleep_for(3s);
      const auto opened = user.send(Open{.loc = Loc::of(inode), .flags = O_RDWR});
      ASSERT_EQ(opened.has_value(), !is_deleted_first);
      if (opened) {
        ASSERT_TRUE(other.unlink(file.name));
        expect_deleted_file(user, opened->fd, "newer");
      }
      set_cut_off(1, false);
    }
  });
}

TEST_F(IdleDescriptors, KeepAFileThatHasMigratedAwayAndBack) {
  with_each_type([&] {
    PathClient user = client(), other = client();
    const File file = make(other, "old", 0, replicas);
    const std::string back = name_on(0, "", "back");
    FdPtr fd = open(user, file.name);
    migrate_and_overwrite(file.name, "newer");
    ASSERT_TRUE(other.rename(file.name, back));
    migrate_and_overwrite(back, "newest");
    ASSERT_TRUE(other.unlink(back));
    expect_deleted_file(user, fd, "newest");
    fd = {};
    expect_no_deleted_files();
  });
}

TEST_F(IdleDescriptors, AreClosedWithoutErrorWhateverHappensToASubvolumeThatTheFileHasLeft) {
  with_each_type([&] {
    PathClient user = far_client(), other = client();
    const File file = make(other, "old", 0, replicas);
    const std::string back = name_on(0, "", "back");
    const FdPtr fd = open(user, file.name);
    migrate_and_overwrite(file.name, "newer");
    EXPECT_EQ(user.read(fd, 0, 100).value_or(""), "newer");
    ASSERT_TRUE(other.rename(file.name, back));
    migrate_and_overwrite(back, "newest");
    EXPECT_EQ(user.read(fd, 0, 100).value_or(""), "newest");
    for (const bool is_cut_off : {true, false}) {
      set_cut_off(1, is_cut_off);
      const auto flushed = user.send(Flush{.fd = fd});
      EXPECT_TRUE(flushed) << describe(flushed.error());
    }
  });
}

TEST_F(IdleDescriptors, KeepAFileThatHasMigratedWhileTheirClientWasCutOff) {
  with_each_type([&] {
    PathClient user = far_client(), other = client();
    for (const std::size_t subvolume : {0U, 1U}) {
      SCOPED_TRACE(subvolume);
      const File file = make(other, "old", 0, replicas);
      const FdPtr fd = open(user, file.name);
      set_cut_off(subvolume, true);
      migrate_and_overwrite(file.name, "newer");
      set_cut_off(subvolume, false);
      ASSERT_TRUE(other.unlink(file.name));
      expect_deleted_file(user, fd, "newer");
    }
  });
}

TEST_F(IdleDescriptors, NeverUseTheRetiredSourceOfAFileThatIsGone) {
  with_each_type([&] {
    PathClient user = far_client(), other = client();
    const File file = make(other, "old", 0, replicas);
    const FdPtr fd = open(user, file.name);
    set_cut_off(1, true);
    migrate_and_overwrite(file.name, "newer");
    ASSERT_TRUE(other.unlink(file.name));
    set_cut_off(1, false);
    const auto is_stale = [](const auto& reply) { return !reply && reply.error() == Errno::stale; };
    EXPECT_TRUE(is_stale(user.read(fd, 0, 100)));
    EXPECT_TRUE(is_stale(user.write(fd, 0, "x")));
    EXPECT_TRUE(is_stale(user.send(Fstat{.fd = fd})));
    EXPECT_TRUE(is_stale(user.send(Fgetxattr{.fd = fd, .name_ = "user.absent"})));
  });
}

/// GlusterFS's migrator sets no move xattr.
TEST_F(IdleDescriptors, NeverUseASourceThatGlusterFSHasRetired) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "old");
    const FdPtr fd = open(user, file.name);
    const std::string source = on_brick(0, file.name), target = "vol-client-1";
    ASSERT_EQ(::setxattr(source.c_str(), "trusted.glusterfs.dht.linkto", target.c_str(),
                         target.size() + 1, 0),
              0);
    ASSERT_EQ(::chmod(source.c_str(), S_ISVTX), 0);
    EXPECT_FALSE(user.read(fd, 0, 100));
  });
}

TEST_F(IdleDescriptors, KeepADeletedFileWhoseOwnModeIsThatOfALinktoFile) {
  with_each_type([&] {
    PathClient user = client();
    ASSERT_TRUE(user.make_file("f", "data"));
    const FdPtr fd = open(user, "f");
    ASSERT_TRUE(chmod(user, fd, S_ISVTX) && user.unlink("f"));
    EXPECT_EQ(user.read(fd, 0, 100).value_or("error"), "data");
  });
}

}  // namespace
}  // namespace ashlar::distribute
