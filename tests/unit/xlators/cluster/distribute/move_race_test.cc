// What clients do to a file while it moves: one test for each row of the table in
// docs/internals/migration.md, begun at every moment of the move. The delays of messages are drawn anew each
// time.
#include <algorithm>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class MoveRace : public MoveTest {
 public:
  /// ASHLAR_MOMENTS in the environment asks for more.
  int moments() const {
    const char* wanted = std::getenv("ASHLAR_MOMENTS");
    return wanted ? std::atoi(wanted) : moments_by_default * density;
  }
#ifdef __SANITIZE_ADDRESS__
  static constexpr int moments_by_default = 6;
#else
  static constexpr int moments_by_default = 24;
#endif
  int density = 1;
  using Act = std::function<void(PathClient& user, File& file, const FdPtr& fd)>;

  /// Runs `act` on a new file for each of the moments that its move passes through, and looks
  /// whether all is as the application believes. Large files and small ones, which move in one go.
  void at_every_moment(const Act& act, bool is_there = true, bool may_stay = false) {
    for (const std::string& content : {sparse_content(), std::string(6000, 's')}) {
      SCOPED_TRACE(testing::Message() << content.size() << " bytes");
      at_every_moment_of(content, act, is_there, may_stay);
    }
  }
  void at_every_moment_of(const std::string& content, const Act& act, bool is_there,
                          bool may_stay) {
    with(3, [&] {
      PathClient user = client(), other = client(), mover = client();
      Graph& graph = graph_of_last_client();
      const File quiet = make(user, content);
      const Nanos began = lane->now();
      ASSERT_TRUE(move(mover, graph, quiet.name));
      const Nanos step = (lane->now() - began) * 11 / 10 / moments();
      int moved = 0;
      for (int moment = 0; moment < moments() && !HasFailure(); ++moment) {
        SCOPED_TRACE(testing::Message() << "moment " << moment);
        File file = make(user, content);
        const FdPtr fd = open(user, file.name);
        if (first_mode) {
          ASSERT_TRUE(chmod(user, fd, *first_mode));
        }
        ASSERT_TRUE(other.stat(file.name));
        Result<Migrator::Outcome> outcome = Migrator::Outcome{};
        Nursery nursery;
        nursery.spawn([&, name = file.name] { outcome = move(mover, graph, name); });
        this_fiber::sleep_for(moment * step);
        act(user, file, fd);
        nursery.join();
        moved += outcome && outcome->verdict == Verdict::moved;
        EXPECT_TRUE(outcome || outcome.error() == Errno::again) << describe(outcome.error());
        if (!is_there) continue;
        for (const PathClient& reader : {user, other, mover}) check(file, file.name, reader);
        if (HasFailure()) ADD_FAILURE() << "verdict " << (outcome ? outcome->why : "error");
      }
      EXPECT_TRUE(moved > 0 || may_stay);
      this_fiber::sleep_for(1s);
    });
  }
  static void put(std::string& content, std::size_t at, std::string_view bytes) {
    content.resize(std::max(content.size(), at + bytes.size()));
    std::ranges::copy(bytes, content.begin() + static_cast<std::ptrdiff_t>(at));
  }
  PathClient second() { return PathClient(*graphs[1], 77); }

  std::optional<std::uint32_t> first_mode;  ///< Of the files that are to move.
};

template <class R>
testing::AssertionResult is_ok(const R& outcome) {
  if (outcome) return testing::AssertionSuccess();
  return testing::AssertionFailure() << describe(outcome.error());
}

TEST_F(MoveRace, Write) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    for (const std::size_t at : {std::size_t{100}, std::size_t{5} << 20, std::size_t{7} << 20}) {
      ASSERT_TRUE(is_ok(user.write(fd, at, "written while it moves")));
      put(file.content, at, "written while it moves");
      const auto seen = user.read(fd, at, 22);
      ASSERT_TRUE(is_ok(seen));
      EXPECT_EQ(*seen, "written while it moves");
    }
  });
}

TEST_F(MoveRace, WriteBeyondTheEnd) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    const std::size_t at = file.content.size() + 3000;
    ASSERT_TRUE(is_ok(user.write(fd, at, "beyond")));
    put(file.content, at, "beyond");
  });
}

TEST_F(MoveRace, ReadersSeeNoHoleWhileTheFileGrows) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    PathClient reader = second();
    const FdPtr own = open(reader, file.name);
    const std::size_t end = file.content.size();
    bool is_writing = true;
    Nursery nursery;
    nursery.spawn([&] {
      while (is_writing) {
        const auto seen = reader.read(own, end, 100);
        ASSERT_TRUE(is_ok(seen));
        ASSERT_EQ(seen->find('\0'), std::string::npos);
      }
    });
    const auto written = user.write(fd, end, "more");
    is_writing = false;
    nursery.join();
    ASSERT_TRUE(is_ok(written));
    file.content += "more";
  });
}

/// What a brick puts at the end must not come twice.
TEST_F(MoveRace, Append) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    const auto opened = user.send(Open{.loc = Loc::of(fd->inode()), .flags = O_WRONLY | O_APPEND});
    ASSERT_TRUE(is_ok(opened));
    for (const std::string_view word : {"one", "two", "three"}) {
      ASSERT_TRUE(is_ok(user.write(opened->fd, file.content.size(), word)));
      file.content += word;
    }
  });
}

TEST_F(MoveRace, TwoClientsAppend) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    PathClient rival = second();
    const std::size_t end = file.content.size();
    const auto append = [&](PathClient& writer, const std::string& text) {
      const auto opened = writer.send(
          Open{.loc = Loc::of(writer.inode({.gfid = fd->inode()->gfid(), .mode = S_IFREG})),
               .flags = O_WRONLY | O_APPEND});
      ASSERT_TRUE(is_ok(opened));
      ASSERT_TRUE(is_ok(writer.write(opened->fd, end, text)));
    };
    Nursery nursery;
    nursery.spawn([&] { append(rival, "BBBB"); });
    append(user, "AAAA");
    nursery.join();
    const auto seen = user.read(fd, end, 100);
    ASSERT_TRUE(is_ok(seen));
    EXPECT_TRUE(*seen == "AAAABBBB" || *seen == "BBBBAAAA") << *seen;
    file.content += *seen;
  });
}

TEST_F(MoveRace, TwoClientsWriteTheSamePlace) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    PathClient rival = second();
    const FdPtr own = open(rival, file.name);
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(is_ok(rival.write(own, 1000, "BBBBBBBB"))); });
    const auto written = user.write(fd, 1000, "AAAAAAAA");
    nursery.join();
    ASSERT_TRUE(is_ok(written));
    const auto seen = user.read(fd, 1000, 8);
    ASSERT_TRUE(is_ok(seen));
    EXPECT_TRUE(*seen == "AAAAAAAA" || *seen == "BBBBBBBB") << *seen;
    put(file.content, 1000, *seen);
  });
}

TEST_F(MoveRace, Truncate) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    ASSERT_TRUE(is_ok(user.send(Ftruncate{.fd = fd, .offset = 2000})));
    file.content.resize(2000);
  });
}

TEST_F(MoveRace, TruncateAndWriteAfterIt) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    ASSERT_TRUE(is_ok(user.send(Truncate{.loc = Loc::of(fd->inode()), .offset = 0})));
    ASSERT_TRUE(is_ok(user.write(fd, 6 << 20, "after the cut")));
    file.content.clear();
    put(file.content, 6 << 20, "after the cut");
  });
}

TEST_F(MoveRace, PunchAHoleAndFillAnother) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    ASSERT_TRUE(is_ok(user.send(Discard{.fd = fd, .offset = 1000, .size = 3000})));
    std::fill_n(file.content.begin() + 1000, 3000, '\0');
    ASSERT_TRUE(is_ok(user.write(fd, 1500, "again")));
    put(file.content, 1500, "again");
  });
}

TEST_F(MoveRace, Read) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    for (int i = 0; i < 3; ++i) {
      const std::size_t at = file.content.size() / 2;
      const auto seen = user.read(fd, at, 5000);
      ASSERT_TRUE(is_ok(seen));
      ASSERT_EQ(*seen, file.content.substr(at, 5000));
      ASSERT_TRUE(is_ok(user.stat(file.name)));
      ASSERT_TRUE(is_ok(user.send(Seek{.fd = fd, .offset = 0})));
    }
  });
}

TEST_F(MoveRace, OpenByNameAndByGfid) {
  at_every_moment([this](PathClient&, File& file, const FdPtr&) {
    PathClient rival = second();
    const auto by_name = rival.content(file.name);
    ASSERT_TRUE(is_ok(by_name));
    EXPECT_EQ(by_name->substr(0, 5000), file.content.substr(0, 5000));
    const InodePtr inode = rival.inode({.gfid = file.gfid, .mode = S_IFREG});
    const auto by_gfid = rival.send(Lookup{.loc = Loc::of(inode)});
    ASSERT_TRUE(is_ok(by_gfid));
    EXPECT_EQ(by_gfid->stat.mode & 07777, 0644u);
  });
}

TEST_F(MoveRace, Rename) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    const std::string name = name_on(user.draw(3), "", "renamed" + file.name);
    ASSERT_TRUE(is_ok(user.rename(file.name, name)));
    ASSERT_TRUE(is_ok(user.write(fd, 10, "by its fd")));
    put(file.content, 10, "by its fd");
    EXPECT_FALSE(user.stat(file.name));
    file.name = name;
  });
}

TEST_F(MoveRace, RenameOverIt) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr&) {
    const std::string name = name_on(user.draw(3), "", "fresh" + file.name);
    ASSERT_TRUE(is_ok(user.make_file(name, "in its place")));
    ASSERT_TRUE(is_ok(user.rename(name, file.name)));
    file.content = "in its place";
  });
}

/// Two names: where the link comes first, the file stays.
TEST_F(MoveRace, Link) {
  at_every_moment(
      [this](PathClient& user, File& file, const FdPtr& fd) {
        const std::string name = name_on(user.draw(3), "", "second" + file.name);
        ASSERT_TRUE(is_ok(user.link(file.name, name)));
        ASSERT_TRUE(is_ok(user.write(fd, 10, "by its fd")));
        put(file.content, 10, "by its fd");
        this_fiber::sleep_for(200ms);
        check(file, name, user);
        EXPECT_EQ(user.stat(file.name)->nlink, 2u);
      },
      true, true);
}

// The window between the switch of the source and its rollback is narrow.
TEST_F(MoveRace, ALinkSucceedsAlthoughTheMigratorRollsBackItsSource) {
  density = 6;
  at_every_moment_of(
      std::string(6000, 's'),
      [this](PathClient& user, File& file, const FdPtr&) {
        const std::string name = name_on(user.draw(3), "", "second" + file.name);
        ASSERT_TRUE(is_ok(user.link(file.name, name)));
        this_fiber::sleep_for(200ms);
        check(file, name, user);
        EXPECT_EQ(user.stat(name)->nlink, 2u);
      },
      true, true);
}

TEST_F(MoveRace, Unlink) {
  at_every_moment(
      [this](PathClient& user, File& file, const FdPtr& fd) {
        ASSERT_TRUE(is_ok(user.unlink(file.name)));
        const auto seen = user.read(fd, 0, 5000);
        ASSERT_TRUE(is_ok(seen));
        EXPECT_EQ(*seen, file.content.substr(0, 5000));
        this_fiber::sleep_for(200ms);
        EXPECT_FALSE(user.stat(file.name));
        for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_FALSE(is_on(brick, file.name));
      },
      false);
}

TEST_F(MoveRace, ModeOwnerAndTimes) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    Fsetattr dress{.fd = fd};
    dress.stbuf.mode = S_IFREG | 0600;
    dress.stbuf.uid = 5;
    dress.stbuf.mtime = {77, 0};
    dress.valid = setattr_valid::mode | setattr_valid::uid | setattr_valid::mtime;
    ASSERT_TRUE(is_ok(user.send(dress)));
    auto now = user.stat(file.name);
    for (int i = 0; i < 100 && now && (now->mode & 07777) == 0600; ++i) {
      this_fiber::sleep_for(2ms);
      now = user.stat(file.name);
    }
    ASSERT_TRUE(is_ok(now));
    EXPECT_EQ(now->mode & 07777, 0600u);
    EXPECT_EQ(now->uid, 5u);
    EXPECT_EQ(now->mtime.sec, 77);
  });
}

/// The kernel takes set-group-id from a program that gets another owner: one of the two bits of a move.
TEST_F(MoveRace, OwnerOfAProgram) {
  for (const std::uint32_t mode : {0755u, 02755u}) {
    first_mode = mode;
    at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
      const auto changed =
          user.send(Fsetattr{.fd = fd, .stbuf = {.uid = 5}, .valid = setattr_valid::uid});
      ASSERT_TRUE(is_ok(changed));
      EXPECT_EQ(changed->poststat.mode & 07777, 0755u);
      this_fiber::sleep_for(200ms);
      const auto now = user.stat(file.name);
      ASSERT_TRUE(is_ok(now));
      EXPECT_EQ(std::pair(now->uid, now->mode & 07777), std::pair(5u, 0755u));
    });
  }
}

/// The new mode may come to the source when that is a linkto file.
TEST_F(MoveRace, ModesWhileAnotherClientWrites) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    PathClient rival = second();
    const FdPtr rivals = open(rival, file.name);
    ASSERT_TRUE(is_ok(chmod(user, fd, 0600)));
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(is_ok(chmod(user, fd, 0640))); });
    for (const std::size_t at : {0, 10, 20}) {
      EXPECT_TRUE(is_ok(rival.write(rivals, at, "written")));
      put(file.content, at, "written");
    }
    nursery.join();
    EXPECT_EQ(user.send(Fstat{.fd = fd})->stat.mode & 07777, 0640u);
  });
}

/// Whoever looks the file up anew may come to the target before that is the file.
TEST_F(MoveRace, ModesAfterFreshLookups) {
  at_every_moment([this](PathClient&, File& file, const FdPtr&) {
    PathClient rival = second();
    std::uint32_t mode = 0;
    for (const std::uint32_t next : {0700u, 01701u, 0702u, 02703u, 0704u, 0705u}) {
      const auto found = rival.stat(file.name);
      ASSERT_TRUE(is_ok(found));
      Setattr change{.loc = Loc::of(rival.inode(*found)), .valid = setattr_valid::mode};
      change.stbuf.mode = S_IFREG | (mode = next);
      ASSERT_TRUE(is_ok(rival.send(change)));
    }
    this_fiber::sleep_for(200ms);
    const auto now = rival.stat(file.name);
    ASSERT_TRUE(is_ok(now));
    EXPECT_EQ(now->mode & 07777, mode);
  });
}

/// They change the permissions of the group.
TEST_F(MoveRace, AclsAfterFreshLookups) {
  at_every_moment([this](PathClient&, File& file, const FdPtr&) {
    PathClient rival = second();
    for (const char mask : {'\7', '\5', '\4', '\6'}) {
      const auto found = rival.stat(file.name);
      ASSERT_TRUE(is_ok(found));
      std::string acl(
          "\x02\0\0\0"
          "\x01\0\x06\0\xff\xff\xff\xff"
          "\x02\0\x07\0\xd2\x04\0\0"
          "\x04\0\x04\0\xff\xff\xff\xff"
          "\x10\0\x07\0\xff\xff\xff\xff"
          "\x20\0\0\0\xff\xff\xff\xff",
          44);
      acl[30] = mask;
      ASSERT_TRUE(is_ok(rival.set_xattr(file.name, "system.posix_acl_access", acl)));
    }
    this_fiber::sleep_for(200ms);
    const auto now = rival.stat(file.name);
    ASSERT_TRUE(is_ok(now));
    EXPECT_EQ(now->mode & 0777, 0660u);
  });
}

TEST_F(MoveRace, Xattrs) {
  at_every_moment([](PathClient& user, File& file, const FdPtr& fd) {
    Setxattr make{.loc = Loc::of(fd->inode()), .flags = XATTR_CREATE};
    make.dict.set_bytes(DictKey("user.kept"), "value");
    make.dict.set_bytes(DictKey("user.dropped"), "value");
    ASSERT_TRUE(is_ok(user.send(make)));
    const auto removed =
        user.send(Removexattr{.loc = Loc::of(fd->inode()), .name_ = "user.dropped"});
    ASSERT_TRUE(is_ok(removed));
    this_fiber::sleep_for(200ms);
    EXPECT_EQ(user.get_xattr(file.name, "user.kept"), "value");
    EXPECT_FALSE(user.get_xattr(file.name, "user.dropped"));
  });
}

TEST_F(MoveRace, Locks) {
  at_every_moment([this](PathClient& user, File& file, const FdPtr& fd) {
    ASSERT_TRUE(is_ok(user.lock(fd, Flock::write, LockCmd::setlk)));
    PathClient rival = second();
    const FdPtr own = open(rival, file.name);
    EXPECT_FALSE(rival.lock(own, Flock::write, LockCmd::setlk)) << "two have one lock";
    this_fiber::sleep_for(200ms);
    EXPECT_FALSE(rival.lock(own, Flock::write, LockCmd::setlk)) << "two have one lock";
    ASSERT_TRUE(is_ok(user.lock(fd, Flock::unlock)));
    ASSERT_TRUE(is_ok(rival.lock(own, Flock::write, LockCmd::setlk)));
    ASSERT_TRUE(is_ok(rival.lock(own, Flock::unlock)));
  });
}

TEST_F(MoveRace, AnotherMover) {
  at_every_moment([this](PathClient&, File& file, const FdPtr&) {
    PathClient rival = second();
    ASSERT_TRUE(is_ok(move(rival, *graphs[1], file.name)));
  });
}

/// Whether the last step was done that a brick was asked for nobody knows then.
TEST_F(MoveRace, ConnectionsThatBreakLoseNothing) {
  for (const char* const lost : {"host0", "host1"})
    for (const std::string& content : {std::string((4 << 20) + 5000, 'l'), std::string(6000, 's')})
      with(3, [&] {
        PathClient user = client(), mover = client();
        Graph& graph = graph_of_last_client();
        const File quiet = make(user, content);
        const Nanos began = lane->now();
        ASSERT_TRUE(move(mover, graph, quiet.name));
        const Nanos step = (lane->now() - began) * 11 / 10 / moments();
        for (int moment = 0; moment < moments() && !HasFailure(); ++moment) {
          SCOPED_TRACE(testing::Message()
                       << lost << " at moment " << moment << ", " << content.size() << " bytes");
          File file = make(user, content);
          Nursery nursery;
          nursery.spawn([&, name = file.name] { (void)move(mover, graph, name); });
          this_fiber::sleep_for(moment * step);
          network->cut(lost);
          nursery.join();
          this_fiber::sleep_for(1s);
          ASSERT_TRUE(is_ok(user.write(open(user, file.name), 100, "after the loss")));
          put(file.content, 100, "after the loss");
          ASSERT_TRUE(is_ok(move(mover, graph, file.name)));
          check(file, file.name, user);
        }
      });
}

/// Shard keeps a size and a block count in one xattr, and only the size has a lock.
TEST_F(MoveRace, TheFirstCounterIsCountedOnceWhileTheSecondChanges) {
  at_every_moment([&](PathClient& user, File& file, const FdPtr& fd) {
    const std::string zero(8, '\0'), one = std::string(7, '\0') + '\1';
    const auto add = [&](const std::string& amounts) {
      Fxattrop op{.fd = fd, .flags = XattropFlags::add64};
      op.dict.set_bytes(DictKey("user.counts"), amounts);
      op.xdata.set_int(counter_keys::was_read, 1);
      EXPECT_TRUE(user.send(op));
    };
    Nursery nursery;
    nursery.spawn([&] { add(zero + one); });
    add(one + one);
    nursery.join();
    this_fiber::sleep_for(1s);
    EXPECT_EQ(xattr_on(file.target, file.name, "user.counts").substr(0, 8), one);
  });
}

TEST_F(MoveRace, ACounterThatWasReadIsCountedOnce) {
  at_every_moment([&](PathClient& user, File& file, const FdPtr& fd) {
    const std::string one("\0\0\0\1", 4);
    Fxattrop add{.fd = fd, .flags = XattropFlags::add32};
    add.dict.set_bytes(DictKey("user.count"), one);
    add.xdata.set_int(counter_keys::was_read, 1);
    ASSERT_TRUE(user.send(add));
    this_fiber::sleep_for(1s);
    EXPECT_EQ(xattr_on(file.target, file.name, "user.count"), one);
  });
}

}  // namespace
}  // namespace ashlar::distribute
