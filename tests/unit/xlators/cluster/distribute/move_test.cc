// A file moves while nobody uses it, and everything it has goes with it.
#include "tests/unit/xlators/cluster/distribute/move_test.h"

#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include <array>
#include <fstream>

#include "protocol/keys.h"
#include "tests/unit/xlators/capability.h"
#include "tests/unit/xlators/cluster/distribute/gated_volume.h"

namespace ashlar::distribute {
namespace {

class FileMove : public MoveTest {};

TEST_F(FileMove, TakesDataHolesAttributesAndXattrsAlong) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, sparse_content());
    ASSERT_TRUE(user.set_xattr(file.name, "user.color", "red"));
    Setattr dress{.loc = Loc::of(user.inode(*user.stat(file.name)))};
    dress.stbuf.mode = S_IFREG | 0640;
    dress.stbuf.uid = 12;
    dress.stbuf.gid = 34;
    dress.stbuf.mtime = {1234567, 89};
    dress.valid =
        setattr_valid::mode | setattr_valid::uid | setattr_valid::gid | setattr_valid::mtime;
    ASSERT_TRUE(user.send(dress));
    const auto outcome = move(other, graph_of_last_client(), file.name);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved) << outcome->why;
    EXPECT_EQ(outcome->bytes, file.content.size());
    EXPECT_FALSE(is_on(file.source, file.name));
    check(file, file.name, user);
    struct stat st;
    ASSERT_EQ(::lstat(on_brick(file.target, file.name).c_str(), &st), 0);
    EXPECT_EQ(st.st_mode & 07777, 0640u);
    EXPECT_EQ(st.st_uid, 12u);
    EXPECT_EQ(st.st_gid, 34u);
    EXPECT_EQ(st.st_mtim.tv_sec, 1234567);
    EXPECT_LT(st.st_blocks * 512, 1 << 20) << "holes were filled";
    EXPECT_EQ(user.get_xattr(file.name, "user.color"), "red");
    EXPECT_EQ(user.stat(file.name)->gfid, file.gfid);
  });
}

TEST_F(FileMove, ASmallFileMayEndInAHole) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, std::string(5000, 'x') + std::string(300'000, '\0'));
    const auto outcome = move(other, graph_of_last_client(), file.name);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved) << outcome->why;
    check(file, file.name, user);
  });
}

// Version 2: the owner rw-, user 1234 r--, the group ---, the mask r--, others ---.
constexpr std::string_view acl{
    "\x02\0\0\0"
    "\x01\0\x06\0\xff\xff\xff\xff"
    "\x02\0\x04\0\xd2\x04\0\0"
    "\x04\0\0\0\xff\xff\xff\xff"
    "\x10\0\x04\0\xff\xff\xff\xff"
    "\x20\0\0\0\xff\xff\xff\xff",
    44};

/// The kernel takes them from a file that is written, or gets an owner.
TEST_F(FileMove, TakesCapabilitiesAlong) {
  for (const std::string& content : {sparse_content(), std::string("small")})
    with(2, [&] {
      PathClient user = client();
      const File file = make(user, content);
      ASSERT_TRUE(user.set_xattr(file.name, "security.capability", may_use_raw_sockets()));
      ASSERT_EQ(move(user, graph_of_last_client(), file.name)->verdict, Verdict::moved);
      EXPECT_EQ(xattr_on(file.target, file.name, "security.capability"), may_use_raw_sockets())
          << content.size() << " bytes";
    });
}

/// The mover died when the target had its mode, which comes before the ACL.
TEST_F(FileMove, WhoEndsADeadMoveTakesTheAccessControlListAlong) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "");
    ASSERT_TRUE(user.set_xattr(file.name, "system.posix_acl_access", std::string(acl)));
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 0", "vol-client-0");
    PathClient other = client();
    ASSERT_TRUE(other.write(open(other, file.name), 0, "new"));
    ASSERT_TRUE(is_data_on(file.target, file.name) && !is_data_on(file.source, file.name));
    EXPECT_EQ(xattr_on(file.target, file.name, "system.posix_acl_access"), acl);
  });
}

/// The link is made before another client ends the migration, or while it does.
TEST_F(FileMove, ALinkToTheSourceOfADeadMigrationIsKept) {
  static const XlatorModule gates = {xlator_abi_hash(), "test/gate", &XlatorFactory<Gate>::make,
                                     &XlatorFactory<Gate>::options};
  for (const bool is_concurrent : {false, true})
    with(2, [&] {
      SCOPED_TRACE(is_concurrent);
      PathClient user = client();
      const File file = make(user, "");
      const std::string second = name_on(file.source, "", "second");
      const Link link{.from = Loc::of(user.inode(*user.stat(file.name))),
                      .to = Loc::of(user.root(), second)};
      mark(file.source, file, "s 0640", "vol-client-1");
      mark(file.target, file, "t 0640 0", "vol-client-0");
      above_leaves = &gates;
      PathClient other = client();
      above_leaves = nullptr;
      Nursery linker;
      bool has_begun = !is_concurrent;
      if (!is_concurrent) {
        EXPECT_TRUE(user.send(link));
      }
      Gate& target = SimGroup::gate(graph_of_last_client(), file.target);
      target.before = [&](std::string_view fop) {
        if (fop != Fsync::name || std::exchange(has_begun, true)) return Errno::ok;
        linker.spawn([&] { EXPECT_TRUE(user.send(link)); });
        this_fiber::sleep_for(std::chrono::milliseconds(100));
        return Errno::ok;
      };
      EXPECT_TRUE(other.write(open(other, file.name), 0, "new"));
      linker.join();
      target.before = {};
      EXPECT_TRUE(has_begun);
      PathClient reader = client();
      EXPECT_EQ(read_all(reader, second).value_or("?"), "new");
      EXPECT_EQ(read_all(reader, file.name).value_or("?"), "new");
    });
}

/// A copy migrates its destination away from the hashed subvolume, and no rebalance follows it.
TEST_F(FileMove, ALookupEndsADeadMoveWhoseTargetNoNameLeadsTo) {
  for (const std::size_t home : {0U, 2U})
    with(3, [&] {
      SCOPED_TRACE(testing::Message() << "it hashes to " << home);
      PathClient user = client();
      File file = make(user, "");
      const std::string name = name_on(home, "", "name");
      ASSERT_TRUE(user.rename(std::exchange(file.name, name), name));
      Call call;
      Mknod target{.loc = Loc::of(user.root(), name), .mode = S_IFREG | S_ISVTX};
      target.xdata.set_gfid(keys::gfid_req, file.gfid);
      ASSERT_TRUE(graph_of_last_client().find("vol-client-1")->fop(call, target));
      mark(file.source, file, "s 0640", "vol-client-1");
      mark(file.target, file, "t 0640 0", "vol-client-0");
      ASSERT_TRUE(client().stat(name));
      EXPECT_TRUE(is_data_on(file.target, name) && is_linkto_on(home, name));
      check(file, name, client());
    });
}

TEST_F(FileMove, TakesAccessControlListsAlong) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, "content");
    ASSERT_TRUE(user.set_xattr(file.name, "system.posix_acl_access", std::string(acl)));
    const auto outcome = move(other, graph_of_last_client(), file.name);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved) << outcome->why;
    char value[64];
    const ssize_t size = ::getxattr(on_brick(file.target, file.name).c_str(),
                                    "system.posix_acl_access", value, sizeof value);
    ASSERT_EQ(size, 44) << std::strerror(errno);
    EXPECT_EQ(std::string_view(value, 44), acl);
    EXPECT_EQ(user.stat(file.name)->mode & 07777, 0640u);
  });
}

TEST_F(FileMove, LeavesAloneWhatIsWhereItHashesTo) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(0, "", "at-home");
    ASSERT_TRUE(user.make_file(name, "x"));
    EXPECT_EQ(move(user, graph_of_last_client(), name)->verdict, Verdict::stays);
    EXPECT_EQ(move(user, graph_of_last_client(), "missing")->verdict, Verdict::stays);
    EXPECT_TRUE(is_data_on(0, name));
  });
}

/// Nobody can tell which copy is newer, unless they are the same.
TEST_F(FileMove, AFileWithTwoPlacesIsTheOperatorsToMend) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(1, "", "twice");
    ASSERT_TRUE(user.make_file(name, "x"));
    const Iatt file = *user.stat(name);
    Graph& graph = graph_of_last_client();
    Call call{.pid = pids::rebalance};
    Mknod copy{.loc = Loc::of(user.root(), name), .mode = S_IFREG | 0644};
    copy.xdata.set_gfid(keys::gfid_req, file.gfid);
    ASSERT_TRUE(graph.find("vol-client-0")->fop(call, copy));
    Migrator mover(static_cast<Distribute&>(*graph.find(dht)).migrator_parts(), call,
                   {.even_to_fuller = true});
    const auto outcome = mover.migrate_from(Loc::of(user.root(), name), 0, file);
    ASSERT_FALSE(outcome);
    EXPECT_NE(describe(outcome.error()).find("it has data on vol-client-0 and on vol-client-1"),
              std::string::npos)
        << describe(outcome.error());
    EXPECT_TRUE(is_data_on(0, name) && is_data_on(1, name));
    std::filesystem::copy_file(on_brick(1, name), on_brick(0, name),
                               std::filesystem::copy_options::overwrite_existing);
    ASSERT_EQ(::chmod(on_brick(1, name).c_str(), S_ISVTX), 0);
    EXPECT_FALSE(mover.migrate_from(Loc::of(user.root(), name), 0, file));
    ASSERT_TRUE(is_data_on(0, name)) << "it went for what may be a linkto file";
    ASSERT_EQ(::chmod(on_brick(1, name).c_str(), 0644), 0);
    const auto again = mover.migrate_from(Loc::of(user.root(), name), 0, file);
    EXPECT_TRUE(again) << describe(again.error());
    EXPECT_FALSE(is_on(0, name));
    EXPECT_EQ(user.content(name), "x");
  });
}

/// As a create that failed leaves it on one replica, where heal finds it when the name has been made elsewhere.
TEST_F(FileMove, AnotherFileOfTheNameGoesIfItIsBlank) {
  enum class Has : std::uint8_t { nothing, data, xattr };
  for (const Has has : {Has::nothing, Has::data, Has::xattr})
    with(2, [&] {
      PathClient user = client();
      const std::string name = name_on(1, "", "twice");
      ASSERT_TRUE(user.make_file(name, "x"));
      Graph& graph = graph_of_last_client();
      Call call{.pid = pids::rebalance};
      Mknod other{.loc = Loc::of(user.root(), name), .mode = S_IFREG | 0644};
      other.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
      if (has == Has::xattr) other.xdata.set_text(DictKey("user.kept"), "yes");
      const auto made = graph.find("vol-client-0")->fop(call, other);
      ASSERT_TRUE(made);
      if (has == Has::data) std::ofstream(on_brick(0, name)) << "data";
      Migrator mover(static_cast<Distribute&>(*graph.find(dht)).migrator_parts(), call,
                     {.even_to_fuller = true});
      EXPECT_TRUE(mover.migrate_from(other.loc, 0, made->stat));
      EXPECT_EQ(is_on(0, name), has == Has::xattr);
      EXPECT_EQ(is_on(0, "lost+found/" + made->stat.gfid.text()), has == Has::data);
      EXPECT_EQ(user.content(name), "x");
    });
}

/// A mover died when its target was complete. That is away when the name hashes to the source, or to a third subvolume.
TEST_F(FileMove, TheTargetOfADeadMoveIsNotForgotten) {
  const auto set = [&](std::size_t brick, const std::string& path, const char* name,
                       const std::string& value) {
    ASSERT_EQ(::setxattr(on_brick(brick, path).c_str(), name, value.data(), value.size(), 0), 0);
  };
  for (const std::size_t home : {0, 2})
    with(3, [&] {
      SCOPED_TRACE(testing::Message() << "it hashes to " << home);
      PathClient user = client();
      const File file = make(user, "content");
      for (const auto& brick : bricks) brick->stop();
      std::filesystem::copy_file(on_brick(0, file.name), on_brick(1, file.name),
                                 std::filesystem::copy_options::overwrite_existing);
      set(0, file.name, "trusted.glusterfs.dht.linkto", std::string("vol-client-1") + '\0');
      set(0, file.name, "trusted.glusterfs.dht.move", MigrationState::encode_source(0644) + '\0');
      set(1, file.name, "trusted.glusterfs.dht.move",
          MigrationState::encode_target(0644, 7) + '\0');
      for (const std::size_t end : {0, 1})
        ASSERT_EQ(::chmod(on_brick(end, file.name).c_str(), 0644 | S_ISVTX | S_ISGID), 0);
      const char* const layout = "trusted.glusterfs.dht";
      const std::string range = xattr_on(1, "", layout);
      set(1, "", layout, xattr_on(home, "", layout));
      set(home, "", layout, range);
      for (const auto& brick : bricks) brick->start();
      PathClient mover = client();
      Graph& graph = graph_of_last_client();
      bricks[1]->stop();
      EXPECT_FALSE(move(mover, graph, file.name));
      EXPECT_NE(xattr_on(0, file.name, "trusted.glusterfs.dht.linkto"), "");
      bricks[1]->start();
      PathClient next = client();
      // One ends the dead move, one brings the file home.
      for (int turn = 0; turn < 2; ++turn)
        ASSERT_TRUE(move(next, graph_of_last_client(), file.name));
      EXPECT_TRUE(is_data_on(home, file.name));
      check(file, file.name, client());
    });
}

/// Nor by the linkto file that a mover left there which died.
TEST_F(FileMove, NothingIsAnsweredByThePlaceThatItLeft) {
  for (const bool has_linkto : {false, true})
    with(2, [&] {
      PathClient user = client(), other = client();
      Graph& graph = graph_of_last_client();
      const File file = make(user, "content");
      const InodePtr inode = user.inode(*user.stat(file.name));
      ASSERT_EQ(move(other, graph, file.name)->verdict, Verdict::moved);
      if (has_linkto) {
        Call call;
        Mknod left{.loc = Loc::of(other.root(), file.name), .mode = S_IFREG | S_ISVTX};
        left.xdata.set_gfid(keys::gfid_req, file.gfid);
        left.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-1");
        ASSERT_TRUE(graph.find("vol-client-0")->fop(call, left));
      }
      bricks[1]->stop();
      const auto expect_doubt = [&](const char* what, const auto& outcome) {
        ASSERT_FALSE(outcome) << what;
        EXPECT_EQ(outcome.error(), Errno::notconn) << what;
      };
      Setattr chmod{.loc = Loc::of(inode), .valid = setattr_valid::mode};
      chmod.stbuf.mode = S_IFREG | 0600;
      expect_doubt("chmod", user.send(chmod));
      expect_doubt("truncate", user.send(Truncate{.loc = Loc::of(inode), .offset = 1}));
      expect_doubt("stat", user.send(Stat{.loc = Loc::of(inode)}));
      if (!has_linkto) expect_doubt("open", user.send(Open{.loc = Loc::of(inode)}));
    });
}

/// To its brick it is another file then than the one that a client has open there.
TEST_F(FileMove, AFileThatCameBackIsTheOneThatIsOpen) {
  with(2, [&] {
    PathClient user = client(), other = client();
    Graph& graph = graph_of_last_client();
    File file = make(user, "content");
    const auto opened =
        user.send(Open{.loc = Loc::of(user.inode(*user.stat(file.name))), .flags = O_RDWR});
    ASSERT_TRUE(opened);
    const auto count = [&] {
      Fxattrop add{.fd = opened->fd, .flags = XattropFlags::add32};
      add.dict.set_bytes(DictKey("trusted.count"), std::string("\0\0\0\1", 4));
      return user.send(add);
    };
    ASSERT_TRUE(count());
    ASSERT_EQ(move(other, graph, file.name)->verdict, Verdict::moved);
    const std::string home = name_on(0, "", "home");
    ASSERT_TRUE(other.rename(file.name, home));
    ASSERT_EQ(move(other, graph, home)->verdict, Verdict::moved);
    ASSERT_TRUE(is_data_on(0, home));
    const auto counted = count();
    ASSERT_TRUE(counted) << describe(counted.error());
    EXPECT_EQ(xattr_on(0, home, "trusted.count"), std::string("\0\0\0\2", 4));
    ASSERT_TRUE(user.write(opened->fd, 0, "CON"));
    EXPECT_EQ(user.read(opened->fd, 0, 100).value_or("?"), "CONtent");
    file.content = "CONtent";
    check(file, home, client());
  });
}

/// Two clients have a file open, and know nothing of its moves: one, or one there and one back.
class OldFds : public MoveTest {
 public:
  struct Holder {
    PathClient client;
    FdPtr fd;
  };
  void after_moves(const std::function<void(Holder& user, Holder& rival, File& file)>& act) {
    for (const bool comes_back : {false, true})
      with(2, [&] {
        SCOPED_TRACE(comes_back ? "moved there and back" : "moved");
        Holder user{client(), {}}, rival{client(), {}};
        PathClient mover = client();
        Graph& graph = graph_of_last_client();
        File file = make(mover, "content");
        for (Holder* holder : {&user, &rival}) holder->fd = open(holder->client, file.name);
        ASSERT_EQ(move(mover, graph, file.name)->verdict, Verdict::moved);
        if (comes_back) {
          const std::string away = std::exchange(file.name, name_on(0, "", "home"));
          ASSERT_TRUE(mover.rename(away, file.name));
          ASSERT_EQ(move(mover, graph, file.name)->verdict, Verdict::moved);
        }
        act(user, rival, file);
        check(file, file.name, client());
      });
  }
};

/// Only the mode of what it has left tells that the file is elsewhere.
TEST_F(OldFds, ANewModeMisleadsNoWriter) {
  after_moves([&](Holder& user, Holder& rival, File& file) {
    ASSERT_TRUE(chmod(user.client, user.fd, 0600));
    ASSERT_TRUE(rival.client.write(rival.fd, 0, "CON"));
    file.content = "CONtent";
    EXPECT_EQ(client().stat(file.name)->mode & 07777, 0600u);
  });
}

/// A brick of GlusterFS knows no conditions, and gives the mode to what the file has left.
class WithoutConditions final : public EveryFopXlator<WithoutConditions> {
 public:
  using EveryFopXlator<WithoutConditions>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    F plain = op;
    plain.xdata.erase(setattr_keys::no_linkto);
    return next(call, plain);
  }
};

TEST_F(OldFds, ANewModeIsTakenBackOnABrickOfGlusterFS) {
  static const XlatorModule module = {xlator_abi_hash(), "test/without-conditions",
                                      &XlatorFactory<WithoutConditions>::make,
                                      &XlatorFactory<WithoutConditions>::options};
  above_leaves = &module;
  after_moves([&](Holder& user, Holder& rival, File& file) {
    ASSERT_TRUE(chmod(user.client, user.fd, 0600));
    ASSERT_TRUE(rival.client.write(rival.fd, 0, "CON"));
    file.content = "CONtent";
    EXPECT_EQ(client().stat(file.name)->mode & 07777, 0600u);
  });
}

TEST_F(OldFds, OwnerAndSizeAreThoseOfTheFile) {
  after_moves([&](Holder& user, Holder& rival, File& file) {
    ASSERT_TRUE(user.client.send(
        Fsetattr{.fd = user.fd, .stbuf = {.uid = 5}, .valid = setattr_valid::uid}));
    ASSERT_TRUE(rival.client.send(Ftruncate{.fd = rival.fd, .offset = 3}));
    file.content = "con";
    EXPECT_EQ(client().stat(file.name)->uid, 5u);
  });
}

TEST_F(OldFds, XattrsAreThoseOfTheFile) {
  after_moves([&](Holder& user, Holder& rival, File& file) {
    Fsetxattr set{.fd = user.fd};
    set.dict.set_bytes(DictKey("user.colour"), "red");
    ASSERT_TRUE(user.client.send(set));
    EXPECT_EQ(client().get_xattr(file.name, "user.colour").value_or("?"), "red");
    const auto got = rival.client.send(Fgetxattr{.fd = rival.fd, .name_ = "user.colour"});
    ASSERT_TRUE(got) << describe(got.error());
    EXPECT_EQ(got->dict.get_text("user.colour"), "red");
  });
}

TEST_F(OldFds, AnXattrThatIsNewToThemIsRemoved) {
  after_moves([&](Holder& user, Holder&, File& file) {
    ASSERT_TRUE(client().set_xattr(file.name, "user.colour", "red"));
    const auto removed = user.client.send(Fremovexattr{.fd = user.fd, .name_ = "user.colour"});
    ASSERT_TRUE(removed) << describe(removed.error());
    EXPECT_FALSE(client().get_xattr(file.name, "user.colour"));
  });
}

TEST_F(OldFds, DataThatIsNewToThemIsFound) {
  after_moves([&](Holder& user, Holder& rival, File& file) {
    ASSERT_TRUE(rival.client.write(rival.fd, 7, " and more"));
    file.content += " and more";
    const auto found = user.client.send(Seek{.fd = user.fd, .offset = 9, .what = SeekWhat::data});
    ASSERT_TRUE(found) << describe(found.error());
    EXPECT_EQ(found->offset, 9u);
  });
}

TEST_F(OldFds, ALockKeepsOthersOut) {
  after_moves([&](Holder& user, Holder& rival, File& file) {
    PathClient late = client();
    const FdPtr fresh = open(late, file.name);
    ASSERT_TRUE(user.client.lock(user.fd, Flock::write));
    EXPECT_FALSE(late.lock(fresh, Flock::write, LockCmd::setlk));
    EXPECT_FALSE(rival.client.lock(rival.fd, Flock::write, LockCmd::setlk));
    ASSERT_TRUE(user.client.write(user.fd, 0, "CON"));
    file.content = "CONtent";
    EXPECT_FALSE(late.lock(fresh, Flock::write, LockCmd::setlk));
    ASSERT_TRUE(user.client.lock(user.fd, Flock::unlock));
    EXPECT_TRUE(late.lock(fresh, Flock::write, LockCmd::setlk));
    EXPECT_TRUE(late.lock(fresh, Flock::unlock));
  });
}

/// A brick takes set-group-id from the mode that such a user asks for; chmod 0 would leave that of a linkto file.
TEST_F(FileMove, WhoIsNotInItsGroupAsksForNoBitOfAMove) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "content");
    const std::string source = on_brick(file.source, file.name);
    ASSERT_EQ(::chown(source.c_str(), 1000, 50), 0);
    mark(file.source, file, "s 0640", "vol-client-1");
    const auto mode_after_chmod_by = [&](Call call) {
      Setattr op{.loc = Loc::of(user.inode(*user.stat(file.name))), .valid = setattr_valid::mode};
      EXPECT_TRUE(graph_of_last_client().top().fop(call, op));
      return static_cast<unsigned>(std::filesystem::status(source).permissions());
    };
    EXPECT_EQ(mode_after_chmod_by({.uid = 1000, .gid = 1000, .groups = {50}}), 03000u);
    EXPECT_EQ(mode_after_chmod_by({.uid = 1000, .gid = 1000}), 0u);
    EXPECT_EQ(user.content(file.name), "content");
  });
}

/// When a subvolume leaves, those after it get other names.
TEST_F(FileMove, AMoveEndsWhoseMarksNameNoOtherSubvolume) {
  for (const char* peer : {"vol-client-2", "vol-client-0"})
    for (const std::size_t home : {0, 1})
      with(2, [&] {
        SCOPED_TRACE(testing::Message() << peer << ", it hashes to " << home);
        PathClient user = client();
        Graph& graph = graph_of_last_client();
        File file{.name = name_on(0, "", "at-home"), .content = "content"};
        if (home == 0)
          ASSERT_TRUE(user.make_file(file.name, file.content));
        else
          file = make(user, file.content);
        mark(0, file, "s 0640", peer);
        const auto outcome = move(user, graph, file.name);
        ASSERT_TRUE(outcome) << describe(outcome.error());
        check(file, file.name, client());
        EXPECT_EQ(std::filesystem::status(on_brick(home, file.name)).permissions(),
                  std::filesystem::perms(0640));
      });
}

/// What was to replace it may be under its name there.
TEST_F(FileMove, TheMarksOfARenameStayWhileItsOtherSubvolumeIsAway) {
  with(2, [&] {
    PathClient user = client();
    Graph& graph = graph_of_last_client();
    const std::string name = name_on(0, "", "old"), mark = "r " + lane->new_gfid().text();
    ASSERT_TRUE(user.make_file(name, "content"));
    for (const auto& [key, value] : {std::pair("trusted.glusterfs.dht.move", mark),
                                     {"trusted.glusterfs.dht.linkto", "vol-client-1"}})
      ASSERT_EQ(::setxattr(on_brick(0, name).c_str(), key, value.data(), value.size(), 0), 0);
    Call call{.pid = pids::rebalance};
    Migrator mover(static_cast<Distribute&>(*graph.find(dht)).migrator_parts(), call, {});
    const Iatt stat = *user.stat(name);
    bricks[1]->stop();
    EXPECT_FALSE(mover.migrate_from(Loc::of(user.root(), name), 0, stat));
    EXPECT_EQ(xattr_on(0, name, "trusted.glusterfs.dht.move"), mark);
    bricks[1]->start();
    this_fiber::sleep_for(std::chrono::seconds(10));
    EXPECT_TRUE(mover.migrate_from(Loc::of(user.root(), name), 0, stat));
    EXPECT_EQ(xattr_on(0, name, "trusted.glusterfs.dht.move"), "");
  });
}

/// The client of the rename has lost its connections, and could not take its link away yet.
TEST_F(FileMove, ANameThatARenameWasToReplaceIsListedOnce) {
  for (const std::size_t home : {0, 1})
    with(2, [&] {
      PathClient user = client();
      const std::string name = name_on(home, "", "new"), old = name_on(1 - home, "", "old");
      ASSERT_TRUE(user.make_file(name, "replaced"));
      const std::string mark = "r " + user.create(old).value().stat.gfid.text();
      for (const auto& [key, value] :
           {std::pair("trusted.glusterfs.dht.move", mark),
            {"trusted.glusterfs.dht.linkto", "vol-client-" + std::to_string(1 - home)}})
        ASSERT_EQ(::setxattr(on_brick(home, name).c_str(), key, value.data(), value.size(), 0), 0);
      std::filesystem::create_hard_link(on_brick(1 - home, old), on_brick(1 - home, name));
      PathClient other = client();
      EXPECT_EQ(other.list("").value(), (std::vector{name, old})) << home;
      EXPECT_EQ(other.content(name).value_or("?"), "replaced");
      EXPECT_FALSE(is_on(1 - home, name));
    });
}

/// The linkto file of the new name is the target itself, and a chown would take set-group-id from a program.
TEST_F(FileMove, ALinkLeavesTheModeOfTheTargetAlone) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "");
    const auto found = user.stat(file.name);
    ASSERT_EQ(::chown(on_brick(0, file.name).c_str(), 5, 6), 0);
    const std::string target = on_brick(1, file.name);
    ASSERT_EQ(::chmod(target.c_str(), 03755), 0);
    const Loc name = Loc::of(user.root(), name_on(1, "", "link"));
    ASSERT_TRUE(user.send(Link{.from = Loc::of(user.inode(*found)), .to = name}));
    EXPECT_EQ(std::filesystem::status(target).permissions(), std::filesystem::perms(03755));
  });
}

TEST_F(FileMove, AFileMayHaveTheModeOfALinktoFileAndLoseIt) {
  for (const bool is_removed : {false, true})
    with(2, [&] {
      PathClient user = client();
      const File file = make(user, "content");
      const FdPtr fd = open(user, file.name);
      ASSERT_TRUE(chmod(user, fd, S_ISVTX));
      if (is_removed) {
        ASSERT_TRUE(user.unlink(file.name));
      }
      const auto changed = chmod(user, fd, 0640);
      ASSERT_TRUE(changed) << describe(changed.error());
      EXPECT_EQ(user.send(Fstat{.fd = fd})->stat.mode & 07777, 0640u);
    });
}

TEST_F(FileMove, LeavesALockedFileWhereItsLocksAre) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, "content");
    const auto opened =
        user.send(Open{.loc = Loc::of(user.inode(*user.stat(file.name))), .flags = O_RDWR});
    ASSERT_TRUE(user.lock(opened->fd, Flock::write));
    const auto outcome = move(other, graph_of_last_client(), file.name);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::skipped);
    EXPECT_TRUE(is_data_on(file.source, file.name));
    ASSERT_TRUE(user.lock(opened->fd, Flock::unlock));
    EXPECT_EQ(move(other, graph_of_last_client(), file.name)->verdict, Verdict::moved);
    check(file, file.name, user);
  });
}

TEST_F(FileMove, ALockDelegationWithoutLocksDoesNotKeepAFileInPlace) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, "content");
    const auto opened =
        user.send(Open{.loc = Loc::of(user.inode(*user.stat(file.name))), .flags = O_RDWR});
    this_fiber::sleep_for(std::chrono::seconds(6));
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(user.lock(opened->fd, Flock::write));
      ASSERT_TRUE(user.lock(opened->fd, Flock::unlock));
    }
    EXPECT_EQ(move(other, graph_of_last_client(), file.name)->verdict, Verdict::moved);
    check(file, file.name, user);
  });
}

TEST_F(FileMove, AllNamesOfAFileMoveTogetherOrNoneDoes) {
  with(3, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, "content");
    std::vector<std::string> names = {file.name};
    for (std::size_t brick = 0; brick < 3; ++brick) {
      names.push_back(name_on(brick, "", "link"));
      ASSERT_TRUE(user.link(file.name, names.back()));
    }
    Graph& graph = graph_of_last_client();
    EXPECT_EQ(move(other, graph, file.name)->verdict, Verdict::skipped);
    EXPECT_TRUE(is_data_on(file.source, file.name));
    const auto outcome = move(other, graph, file.name, true);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved) << outcome->why;
    for (const std::string& name : names) {
      check(file, name, client());
      EXPECT_TRUE(is_data_on(file.target, name)) << name;
      EXPECT_EQ(user.stat(name)->nlink, names.size());
    }
  });
}

/// A client that has an old layout, or dies, leaves the linkto file of a name that it removes.
TEST_F(FileMove, ANameThatWasRemovedStaysSo) {
  for (const bool is_link : {false, true})
    with(2, [&] {
      PathClient user = client(), other = client();
      Graph& graph = graph_of_last_client();
      const std::string old = name_on(0, "", "old"), name = name_on(1, "", "new"),
                        removed = name_on(1, "", "removed");
      if (is_link)
        ASSERT_TRUE(user.symlink(old, "somewhere"));
      else
        ASSERT_TRUE(user.make_file(old, "content"));
      ASSERT_TRUE(user.link(old, removed));
      ASSERT_TRUE(user.rename(old, name));
      ASSERT_TRUE(std::filesystem::remove(on_brick(0, removed)));
      ASSERT_TRUE(is_linkto_on(1, removed));
      auto outcome = move(other, graph, name);
      if (!outcome && outcome.error() == Errno::again) outcome = move(other, graph, name);
      ASSERT_TRUE(outcome) << describe(outcome.error());
      EXPECT_EQ(outcome->verdict, Verdict::moved) << outcome->why;
      PathClient witness = client();
      EXPECT_FALSE(witness.stat(removed));
      EXPECT_FALSE(is_on(1, removed));
      EXPECT_EQ(witness.stat(name)->nlink, 1u);
    });
}

/// Of two replicas that are there one was away when the file lost a name.
TEST_F(FileMove, AReplicaThatMissedARemovalBringsNoNameBack) {
  replicas = 3;
  for (const bool is_link : {false, true})
    for (const std::size_t behind : {0, 1, 2})
      with(6, [&] {
        SCOPED_TRACE(testing::Message() << "link " << is_link << ", behind " << behind);
        const std::size_t lost = (behind + 1) % 3;
        PathClient user = client();
        const std::string old = name_on(0, "", "old"), name = name_on(3, "", "new"),
                          removed = name_on(0, "", "removed");
        if (is_link)
          ASSERT_TRUE(user.symlink(old, "somewhere"));
        else
          ASSERT_TRUE(user.make_file(old, "content"));
        ASSERT_TRUE(user.rename(old, name));
        ASSERT_TRUE(user.link(name, removed));
        this_fiber::sleep_for(std::chrono::seconds(3));
        bricks[behind]->stop();
        ASSERT_TRUE(user.unlink(removed));
        this_fiber::sleep_for(std::chrono::seconds(3));
        bricks[lost]->stop();
        bricks[behind]->start();
        PathClient other = client();
        (void)move(other, graph_of_last_client(), name, true);  // it may wait for heal
        bricks[lost]->start();
        PathClient witness = client();
        EXPECT_TRUE(witness.stat(name));
        const auto found = witness.stat(removed);
        ASSERT_FALSE(found);
        EXPECT_EQ(found.error().code, Errno::noent);
      });
}

/// Of two replicas that are there one was away when the file got a name.
TEST_F(FileMove, ANameThatAReplicaMissedIsNotLost) {
  replicas = 3;
  for (const std::string directory : {"", "d"})
    for (const std::size_t behind : {0, 1, 2})
      with(6, [&] {
        SCOPED_TRACE(testing::Message() << "in '" << directory << "', behind " << behind);
        const std::size_t lost = (behind + 1) % 3;
        PathClient user = client();
        ASSERT_TRUE(user.mkdir("d"));
        const std::string old = name_on(0, "", "old"), name = name_on(3, "", "new"),
                          added = (directory.empty() ? "" : "d/") + name_on(0, directory, "a");
        ASSERT_TRUE(user.make_file(old, "content"));
        ASSERT_TRUE(user.rename(old, name));
        this_fiber::sleep_for(std::chrono::seconds(3));
        bricks[behind]->stop();
        ASSERT_TRUE(user.link(name, added));
        this_fiber::sleep_for(std::chrono::seconds(3));
        bricks[lost]->stop();
        bricks[behind]->start();
        PathClient other = client();
        (void)move(other, graph_of_last_client(), name, true);  // it may wait for heal
        bricks[lost]->start();
        PathClient witness = client();
        EXPECT_TRUE(witness.stat(name));
        EXPECT_TRUE(witness.stat(added));
      });
}

/// Its leaf cannot open the file again, and calls the fd bad.
TEST_F(FileMove, AClientThatWasCutOffLocksAFileThatHasMoved) {
  with(2, [&] {
    PathClient other = client();
    Graph& graph = graph_of_last_client();
    link_suffix = "@far";
    PathClient user = client();
    const File file = make(other, "content");
    const FdPtr fd = open(user, file.name);
    network->refuse("host0@far", true);
    network->cut("host0@far");
    ASSERT_EQ(move(other, graph, file.name)->verdict, Verdict::moved);
    network->refuse("host0@far", false);
    this_fiber::sleep_for(std::chrono::seconds(10));
    const auto locked = user.lock(fd, Flock::write);
    ASSERT_TRUE(locked) << describe(locked.error());
    EXPECT_FALSE(other.lock(open(other, file.name), Flock::write, LockCmd::setlk));
    EXPECT_TRUE(user.lock(fd, Flock::unlock));
  });
}

TEST_F(FileMove, DevicesAreMadeAnew) {
  with(2, [&] {
    PathClient user = client(), other = client();
    Graph& graph = graph_of_last_client();
    const std::string first = name_on(0, "", "device-old"), moved = name_on(1, "", "device-new");
    Mknod make{
        .loc = Loc::of(user.root(), first), .dev = ::makedev(8, 300), .mode = S_IFBLK | 0600};
    make.xdata.set_gfid(keys::gfid_req, graph.lane().new_gfid());
    ASSERT_TRUE(user.send(make));
    ASSERT_TRUE(user.rename(first, moved));
    const auto outcome = move(other, graph, moved);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved);
    struct stat st;
    ASSERT_EQ(::lstat(on_brick(1, moved).c_str(), &st), 0);
    EXPECT_EQ(st.st_rdev, ::makedev(8, 300));
    EXPECT_FALSE(is_on(0, moved));
  });
}

TEST_F(FileMove, SymbolicLinksAndPipesAreMadeAnew) {
  with(2, [&] {
    PathClient user = client(), other = client();
    Graph& graph = graph_of_last_client();
    const std::string link = name_on(0, "", "link-old"), moved = name_on(1, "", "link-new");
    ASSERT_TRUE(user.symlink(link, "/some/where"));
    ASSERT_TRUE(user.rename(link, moved));
    const auto outcome = move(other, graph, moved);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved);
    EXPECT_FALSE(is_on(0, moved));
    const auto found = user.stat(moved);
    ASSERT_TRUE(found);
    const auto target = user.send(Readlink{.loc = Loc::of(user.inode(*found)), .size = 4096});
    ASSERT_TRUE(target) << describe(target.error());
    EXPECT_EQ(target->path, "/some/where");
  });
}

/// The mover had seen a copy there, which another one has put a linkto file in the place of.
TEST_F(FileMove, ALinktoFileIsNotTakenForTheSourceOfASymbolicLink) {
  with(2, [&] {
    PathClient user = client();
    const std::string old = name_on(0, "", "old"), name = name_on(1, "", "new");
    const Iatt seen = user.symlink(old, "somewhere").value().stat;
    ASSERT_TRUE(user.rename(old, name));
    Migrator mover(static_cast<Distribute&>(*graph_of_last_client().find(dht)).migrator_parts(),
                   Call{.pid = pids::rebalance}, {});
    EXPECT_FALSE(mover.migrate_from(Loc::of(user.root(), name), 1, seen));
    EXPECT_TRUE(is_data_on(0, name));
  });
}

/// A mover that dies once it has made a symbolic link.
class DiesAfterSymlink final : public EveryFopXlator<DiesAfterSymlink> {
 public:
  using EveryFopXlator<DiesAfterSymlink>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (std::same_as<F, Symlink>) return raise(Errno::notconn);
    return reply;
  }
};

TEST_F(FileMove, ASymbolicLinkKeepsXattrsAndTimesWhenItsMoverDies) {
  static const XlatorModule module = {xlator_abi_hash(), "test/dies-after-symlink",
                                      &XlatorFactory<DiesAfterSymlink>::make,
                                      &XlatorFactory<DiesAfterSymlink>::options};
  with(2, [&] {
    PathClient user = client();
    const std::string old = name_on(0, "", "old"), name = name_on(1, "", "new");
    Setattr date{.loc = Loc::of(user.inode(user.symlink(old, "somewhere").value().stat)),
                 .valid = setattr_valid::ctime | setattr_valid::mtime};
    date.stbuf.ctime.sec = date.stbuf.mtime.sec = 1'000'000;
    ASSERT_TRUE(user.send(date));
    ASSERT_TRUE(user.set_xattr(old, "trusted.label", "blue"));
    ASSERT_TRUE(user.rename(old, name));
    above_leaves = &module;
    PathClient dying = client();
    ASSERT_FALSE(move(dying, graph_of_last_client(), name));
    above_leaves = nullptr;
    PathClient next = client();
    ASSERT_TRUE(move(next, graph_of_last_client(), name));
    EXPECT_FALSE(is_on(0, name));
    EXPECT_EQ(next.get_xattr(name, "trusted.label").value_or(""), "blue");
    EXPECT_EQ(next.stat(name).value().mtime, date.stbuf.ctime);
  });
}

TEST_F(FileMove, ASymbolicLinkWithoutMdataKeepsItsTimesWhenItsMoverDies) {
  static const XlatorModule module = {xlator_abi_hash(), "test/dies-after-symlink",
                                      &XlatorFactory<DiesAfterSymlink>::make,
                                      &XlatorFactory<DiesAfterSymlink>::options};
  with(2, [&] {
    PathClient user = client();
    const std::string old = name_on(0, "", "old"), name = name_on(1, "", "new");
    ASSERT_TRUE(user.symlink(old, "somewhere"));
    ASSERT_TRUE(user.rename(old, name));
    ASSERT_EQ(xattr_on(0, name, "trusted.glusterfs.mdata"), "");
    const timespec times[2] = {{.tv_sec = 1'000'000}, {.tv_sec = 1'000'000}};
    ASSERT_EQ(::utimensat(AT_FDCWD, on_brick(0, name).c_str(), times, AT_SYMLINK_NOFOLLOW), 0);
    above_leaves = &module;
    PathClient dying = client();
    ASSERT_FALSE(move(dying, graph_of_last_client(), name));
    above_leaves = nullptr;
    PathClient next = client();
    ASSERT_TRUE(move(next, graph_of_last_client(), name));
    EXPECT_EQ(next.stat(name).value().mtime.sec, 1'000'000);
  });
}

/// Two dispersed groups, on the first of which a mover died while some bricks had a new mode.
class HalfMoved : public MoveTest {
 public:
  HalfMoved() {
    replicas = 3;
    group_type = "cluster/disperse";
    group_options = {{"redundancy", "1"}};
  }
  /// The target has all data, and the mark of a file of `size`; the bricks have these modes.
  File make_half_moved(int size, const std::array<mode_t, 6>& modes) {
    PathClient user = client();
    const File file = make(user, std::string(4096, 'x'), 0, 3);
    this_fiber::sleep_for(std::chrono::seconds(3));
    const auto set = [&](std::size_t brick, const char* name, const std::string& value) {
      EXPECT_EQ(::setxattr(on_brick(brick, file.name).c_str(), name, value.data(), value.size(), 0),
                0);
    };
    for (const std::size_t brick : {0, 1, 2}) {
      std::ofstream(on_brick(brick + 3, file.name))
          << std::ifstream(on_brick(brick, file.name)).rdbuf();
      set(brick + 3, "trusted.ec.size", xattr_on(brick, file.name, "trusted.ec.size"));
      set(brick + 3, "trusted.glusterfs.dht.move", "t 0644 " + std::to_string(size));
      set(brick, "trusted.glusterfs.dht.move", "s 0644");
      set(brick, "trusted.glusterfs.dht.linkto", std::string("vol-replicate-1") + '\0');
    }
    for (std::size_t brick = 0; brick < modes.size(); ++brick)
      EXPECT_EQ(::chmod(on_brick(brick, file.name).c_str(), modes[brick]), 0);
    return file;
  }
  /// The next mover may die at any moment, too.
  void moves_without(const File& file, const std::function<bool()>& is_bad) {
    PathClient other = client();
    bool is_moving = true, was_bad = false;
    Nursery watch;
    watch.spawn([&] {
      for (; is_moving; this_fiber::sleep_for(std::chrono::microseconds(20))) was_bad |= is_bad();
    });
    auto outcome = move(other, graph_of_last_client(), file.name);
    if (!outcome && outcome.error() == Errno::again)
      outcome = move(other, graph_of_last_client(), file.name);
    is_moving = false;
    watch.join();
    EXPECT_TRUE(outcome) << describe(outcome.error());
    EXPECT_FALSE(was_bad);
    EXPECT_EQ(read_all(other, file.name).value_or("?"), file.content);
  }
};

/// Whoever asks the brick that says so would end the move.
TEST_F(HalfMoved, ATargetThatIsEmptiedIsCompleteOnNoBrick) {
  for (const std::size_t odd : {3, 4, 5})
    with(6, [&] {
      std::array<mode_t, 6> modes = {03644, 03644, 03644, 01000, 01000, 01000};
      modes[odd] = 03644;
      const File file = make_half_moved(4096, modes);
      moves_without(file, [&] {
        return is_data_on(odd, file.name) && std::filesystem::is_empty(on_brick(odd, file.name));
      });
    });
}

/// A client has made the source longer. Heal would go by most of its bricks, and leave two linkto files.
TEST_F(HalfMoved, ATargetIsGivenUpWhenTheSourceIsTheFileOnAllBricks) {
  for (const std::size_t odd : {0, 1, 2})
    with(6, [&] {
      std::array<mode_t, 6> modes = {01000, 01000, 01000, 03644, 03644, 03644};
      modes[odd] = 03644;
      const File file = make_half_moved(4000, modes);
      moves_without(file, [&] {
        return is_linkto_on((odd + 1) % 3, file.name) && is_linkto_on(3, file.name);
      });
    });
}

/// A stripe that lacks a brick shows its names, and removes none: the link is on both subvolumes then.
TEST_F(FileMove, ALinkThatCannotLeaveItsSourceDoesNotComeBackFromThere) {
  replicas = 2;
  group_type = "cluster/stripe";
  for (const bool is_renamed : {false, true})
    with(4, [&] {
      PathClient user = client(), other = client();
      Graph& graph = graph_of_last_client();
      const std::string old = name_on(0, "", "old"), name = name_on(2, "", "new"),
                        next = name_on(2, "", "next");
      ASSERT_TRUE(user.symlink(old, "somewhere"));
      ASSERT_TRUE(user.rename(old, name));
      bricks[1]->stop();
      ASSERT_FALSE(move(other, graph, name));
      ASSERT_TRUE(is_data_on(0, name) && is_data_on(2, name));
      const auto take_name = [&] {
        return is_renamed ? user.rename(name, next).has_value() : user.unlink(name).has_value();
      };
      EXPECT_FALSE(take_name());
      bricks[1]->start();
      this_fiber::sleep_for(std::chrono::seconds(8));
      EXPECT_TRUE(take_name());
      EXPECT_FALSE(client().stat(name));
      EXPECT_FALSE(is_on(0, name));
    });
}

TEST_F(FileMove, AModeThatLooksLikeAMoveIsTheOperatorsToChange) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const File file = make(user, "content");
    Setattr odd{.loc = Loc::of(user.inode(*user.stat(file.name))), .valid = setattr_valid::mode};
    odd.stbuf.mode = S_IFREG | S_ISVTX | S_ISGID | 0644;
    ASSERT_TRUE(user.send(odd));
    const auto outcome = move(other, graph_of_last_client(), file.name);
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->reason, SkipReason::mode);
    EXPECT_TRUE(is_data_on(file.source, file.name));
    EXPECT_EQ(read_all(user, file.name), file.content);
  });
}

/// GlusterFS gives the target its mode before it takes the source's away.
TEST_F(FileMove, AtTheEndOfGlusterFSsMoveNameAndGfidLeadToTheTarget) {
  with(2, [&] {
    for (const std::size_t source : {0, 1}) {
      PathClient user = client();
      const File file = make(user, "content", source, 1 - source);
      const std::string from = on_brick(source, file.name), to = on_brick(1 - source, file.name);
      std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
      ASSERT_EQ(::chmod(to.c_str(), 0644), 0);
      ASSERT_EQ(::chmod(from.c_str(), 0644 | S_ISVTX | S_ISGID), 0);
      const auto found = user.stat(file.name);
      ASSERT_TRUE(found);
      const auto opened = user.send(Open{.loc = Loc::of(user.inode(*found)), .flags = O_RDWR});
      ASSERT_TRUE(user.write(opened->fd, 0, "CONTENT"));
      ASSERT_TRUE(user.send(Lookup{.loc = Loc::of(user.inode(*found))}));
      EXPECT_EQ(user.read(opened->fd, 0, 100), "CONTENT") << "source " << source;
    }
  });
}

TEST_F(FileMove, ADescriptorThatHasLostItsLockDoesNotFollowItsFile) {
  for (const bool unlocks : {false, true})
    with(2, [&] {
      PathClient mover = client();
      Graph& graph = graph_of_last_client();
      link_suffix = "@far";
      PathClient user = client();
      link_suffix.clear();
      const File file = make(mover, "old");
      const FdPtr fd = open(user, file.name);
      const auto lock = [&](std::uint32_t type) {
        return user.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = type}}).has_value();
      };
      EXPECT_TRUE(lock(Flock::write) && (!unlocks || lock(Flock::unlock)));
      network->refuse("host0@far", true);
      network->cut("host0@far");
      this_fiber::sleep_for(std::chrono::seconds(10));
      EXPECT_TRUE(move(mover, graph, file.name));
      EXPECT_TRUE(is_data_on(1, file.name));
      network->refuse("host0@far", false);
      this_fiber::sleep_for(std::chrono::seconds(10));
      EXPECT_TRUE(user.stat(file.name));
      const auto written = user.write(fd, 0, "new");
      EXPECT_EQ(written ? Errno::ok : written.error().code, unlocks ? Errno::ok : Errno::badfd);
    });
}

}  // namespace
}  // namespace ashlar::distribute
