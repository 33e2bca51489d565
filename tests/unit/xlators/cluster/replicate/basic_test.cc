// What replicate does while all bricks are there: every copy equal, round trips as promised.
#include <fcntl.h>
#include <sys/xattr.h>

#include "protocol/keys.h"
#include "tests/lib/places.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

std::string file_on(const SimGroup& group, std::size_t brick, const std::string& name) {
  std::ifstream in(group.path(brick) + "/" + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

/// The fops that a child saw since the last call.
std::string take_seen(Graph& client, std::size_t brick) {
  std::string text;
  for (const std::string& name : SimGroup::gate(client, brick).seen)
    text += (text.empty() ? "" : " ") + name;
  SimGroup::gate(client, brick).seen.clear();
  return text;
}

class ReplicateTest : public GroupTest {};

TEST_F(ReplicateTest, PutsEverythingOnAllBricks) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    auto made = client.create("f");
    ASSERT_TRUE(made) << describe(made.error());
    ASSERT_TRUE(client.write(made->fd, 0, "hello"));
    auto directory = client.mkdir(client.root(), "d");
    ASSERT_TRUE(directory) << describe(directory.error());
    ASSERT_TRUE(client.send(Rename{.from = Loc::of(client.root(), "f", made->fd->inode()),
                                   .to = Loc::of(client.inode(directory->stat), "g")}));
    EXPECT_EQ(client.content(client.inode(directory->stat), "g").value_or("?"), "hello");
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_EQ(file_on(group, brick, "d/g"), "hello") << brick;
    made->fd = {};
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick) EXPECT_EQ(group.locks(brick), 0u);
    graph->stop();
  }));
}

/// The writer does not reach a brick that the reader reaches, and has known as good for long.
TEST_F(ReplicateTest, WhoHasALockReadsWhatAnotherClientWrote) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client(), other = group.start_client();
    GroupClient reader(*graph, 1), writer(*other, 2);
    this_fiber::sleep_for(1s);
    for (int i = 0; i < 9; ++i) {
      const std::string name = "f" + std::to_string(i);  // it decides which copy is read
      const auto made = reader.create(name);
      ASSERT_TRUE(made);
      ASSERT_TRUE(reader.write(made->fd, 0, "old"));
      ASSERT_EQ(reader.read(made->fd, 0, 9), "old");
      const auto seen = writer.send(Lookup{.loc = Loc::of(writer.root(), name)});
      ASSERT_TRUE(seen);
      const auto opened =
          writer.send(Open{.loc = Loc::of(writer.inode(seen->stat)), .flags = O_RDWR});
      ASSERT_TRUE(opened);
      SimGroup::gate(*other, 2).before = [](std::string_view) { return Errno::notconn; };
      ASSERT_TRUE(writer.write(opened->fd, 0, "new"));
      SimGroup::gate(*other, 2).before = nullptr;
      Lk lock{.fd = made->fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::read}};
      ASSERT_TRUE(reader.send(lock));
      EXPECT_EQ(reader.read(made->fd, 0, 9), "new") << name;
      lock.flock.type = Flock::unlock;
      ASSERT_TRUE(reader.send(lock));
    }
    graph->stop();
    other->stop();
  }));
}

/// Who changed the mode before died when one brick had not got it, or not the others.
TEST_F(ReplicateTest, AModeThatChangesOnConditionIsTheSameOnAllBricks) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.create("f"));
    this_fiber::sleep_for(2s);
    const auto seen = client.send(Lookup{.loc = Loc::of(client.root(), "f")});
    ASSERT_TRUE(seen);
    const auto on = [&](std::size_t brick) { return group.path(brick) + "/f"; };
    const auto mode_on = [&](std::size_t brick) {
      struct stat st{};
      EXPECT_EQ(::stat(on(brick).c_str(), &st), 0);
      return st.st_mode & 07777;
    };
    Setattr change{.loc = Loc::of(client.inode(seen->stat)), .valid = setattr_valid::mode};
    change.stbuf.mode = 0700;
    change.xdata.set_uint(setattr_keys::only_from_mode, 0600);
    for (const bool is_due_on_most : {true, false}) {
      for (std::size_t brick = 0; brick < 3; ++brick)
        ASSERT_EQ(::chmod(on(brick).c_str(), (brick == 1) == is_due_on_most ? 0640 : 0600), 0);
      const auto changed = client.send(change);
      ASSERT_TRUE(changed);
      EXPECT_EQ(changed->prestat.mode & 07777, is_due_on_most ? 0600u : 0640u);
      for (std::size_t brick = 0; brick < 3; ++brick)
        EXPECT_EQ(mode_on(brick), is_due_on_most ? 0700u : 0640u) << brick;
    }
    graph->stop();
  }));
}

/// An arbiter is never among those whose attributes are read, and nobody is behind all the same.
TEST_F(ReplicateTest, NobodyIsAskedBeforeAFileGoesWhereAllAreGood) {
  for (const bool has_arbiter : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_arbiter = has_arbiter}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      const auto made = client.create("f");
      ASSERT_TRUE(made);
      this_fiber::sleep_for(2s);
      take_seen(*graph, 1);
      Unlink remove{.loc = Loc::of(client.root(), "f", made->fd->inode())};
      remove.xdata.set_int(unlink_keys::no_linkto, static_cast<std::int64_t>(1));
      ASSERT_TRUE(client.send(remove));
      const std::string seen = take_seen(*graph, 1);
      EXPECT_NE(seen.find("unlink"), std::string::npos) << seen;
      EXPECT_EQ(seen.find("lookup"), std::string::npos) << seen << ", arbiter: " << has_arbiter;
      graph->stop();
    }));
}

TEST_F(ReplicateTest, NeedsOneRoundTripForWritesUnderAKeptLock) {
  REQUIRE_BRICKS(simulate(2, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.send(Lookup{.loc = Loc::of(client.root())}));
    take_seen(*graph, 1);
    auto made = client.create("f");
    ASSERT_TRUE(made);
    this_fiber::sleep_for(10ms);
    ASSERT_TRUE(client.write(made->fd, 0, "one"));
    EXPECT_EQ(take_seen(*graph, 1), "entrylk create entrylk finodelk write");
    take_seen(*graph, 0);
    ASSERT_TRUE(client.write(made->fd, 3, "two"));
    ASSERT_TRUE(client.write(made->fd, 6, "three"));
    EXPECT_EQ(take_seen(*graph, 0), "write write");
    this_fiber::sleep_for(2s);
    EXPECT_EQ(take_seen(*graph, 0), "fxattrop") << "appends need no fsync";
    ASSERT_TRUE(client.write(made->fd, 0, "ONE"));
    this_fiber::sleep_for(2s);
    EXPECT_EQ(take_seen(*graph, 0), "finodelk write fsync fxattrop");
    made->fd = {};
    graph->stop();
  }));
}

TEST_F(ReplicateTest, NeedsOneRoundTripForNamesOfABusyDirectory) {
  REQUIRE_BRICKS(simulate(3, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.send(Lookup{.loc = Loc::of(client.root())}));
    take_seen(*graph, 0);
    ASSERT_TRUE(client.create("a"));
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(take_seen(*graph, 0), "entrylk create entrylk");
    ASSERT_TRUE(client.create("b"));
    EXPECT_EQ(take_seen(*graph, 0), "entrylk create");
    ASSERT_TRUE(client.create("c"));
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "a")}));
    EXPECT_EQ(take_seen(*graph, 0), "create unlink");
    EXPECT_EQ(group.locks(0), 1u);
    this_fiber::sleep_for(2s);
    EXPECT_EQ(take_seen(*graph, 0), "entrylk");
    EXPECT_EQ(group.locks(0), 0u);
    graph->stop();
  }));
}

TEST_F(ReplicateTest, GivesADirectoryBackWhenAnotherClientWantsIt) {
  REQUIRE_BRICKS(simulate(4, {}, [](SimGroup& group) {
    auto first = group.start_client(), second = group.start_client();
    GroupClient one(*first, 1), two(*second, 2);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(one.create("a"));
    ASSERT_TRUE(one.create("b"));
    const Nanos began = Lane::current().now();
    ASSERT_TRUE(two.create("c"));
    EXPECT_LT(Lane::current().now() - began, 50ms);
    take_seen(*first, 0);
    ASSERT_TRUE(one.create("d"));
    ASSERT_TRUE(one.create("e"));
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(take_seen(*first, 0), "entrylk create entrylk entrylk create entrylk")
        << "others want it: not kept for a while";
    EXPECT_EQ(one.list(one.root())->size(), 5u);
    first->stop();
    second->stop();
  }));
}

TEST_F(ReplicateTest, GivesAFileBackWhenAnotherClientWantsIt) {
  REQUIRE_BRICKS(simulate(5, {}, [](SimGroup& group) {
    auto first = group.start_client(), second = group.start_client();
    GroupClient one(*first, 1), two(*second, 2);
    this_fiber::sleep_for(1s);
    auto made = one.create("f");
    ASSERT_TRUE(made);
    ASSERT_TRUE(one.write(made->fd, 0, "one"));
    auto found = two.lookup("f");
    ASSERT_TRUE(found);
    auto opened = two.send(Open{.loc = Loc::of(two.inode(found->stat)), .flags = O_RDWR});
    ASSERT_TRUE(opened);
    const Nanos began = Lane::current().now();
    ASSERT_TRUE(two.write(opened->fd, 3, "two"));
    EXPECT_LT(Lane::current().now() - began, 50ms);
    EXPECT_EQ(one.read(made->fd).value_or("?"), "onetwo");
    made->fd = opened->fd = {};
    first->stop();
    second->stop();
  }));
}

TEST_F(ReplicateTest, KeepsItsOwnXattrsFromApplications) {
  REQUIRE_BRICKS(simulate(6, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    auto made = client.create("f");
    ASSERT_TRUE(made);
    ASSERT_TRUE(client.write(made->fd, 0, "x"));
    Setxattr set{.loc = Loc::of(made->fd->inode())};
    set.dict.set_bytes(DictKey("trusted.afr.dirty"), "x");
    EXPECT_EQ(client.send(set).error().code, Errno::perm);
    set.dict.clear();
    set.dict.set_bytes(DictKey("user.mine"), "y");
    ASSERT_TRUE(client.send(set));
    EXPECT_EQ(client.send(Getxattr{.loc = Loc::of(made->fd->inode()), .name_ = "trusted.afr.dirty"})
                  .error()
                  .code,
              Errno::nodata);
    auto all = client.send(Getxattr{.loc = Loc::of(made->fd->inode())});
    ASSERT_TRUE(all);
    EXPECT_TRUE(all->dict.contains("user.mine"));
    EXPECT_FALSE(all->dict.contains("trusted.afr.dirty"));
    made->fd = {};
    graph->stop();
  }));
}

TEST_F(ReplicateTest, RefusesChangesWithoutQuorumAndReadsToo) {
  REQUIRE_BRICKS(simulate(7, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    auto made = client.create("f");
    ASSERT_TRUE(made);
    ASSERT_TRUE(client.write(made->fd, 0, "x"));
    group.stop(0);
    ASSERT_TRUE(client.write(made->fd, 1, "y"));
    group.stop(2);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(client.write(made->fd, 2, "z").error().code, Errno::notconn);
    EXPECT_EQ(client.read(made->fd).error().code, Errno::notconn);
    EXPECT_EQ(client.create("g").error().code, Errno::notconn);
    EXPECT_EQ(client.lookup("nothing").error().code, Errno::notconn)
        << "one brick alone does not know that it is not there";
    group.start(0);
    settle();
    EXPECT_EQ(client.read(made->fd).value_or("?"), "xy") << "the good brick blames the other one";
    ASSERT_TRUE(client.write(made->fd, 2, "z"));
    made->fd = {};
    graph->stop();
  }));
}

TEST_F(ReplicateTest, OrdersOverlappingWritesOfOneClient) {
  for (std::uint64_t seed = 10; seed < 20; ++seed)
    REQUIRE_BRICKS(simulate(seed, {}, [](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      auto made = client.create("f");
      ASSERT_TRUE(made);
      Nursery writers;
      for (int writer = 0; writer < 8; ++writer)
        writers.spawn([&, writer] {
          for (int i = 0; i < 5; ++i) {
            const std::string text(100, static_cast<char>('a' + writer));
            EXPECT_TRUE(client.write(made->fd, static_cast<std::uint64_t>(writer * 50), text));
          }
        });
      writers.join();
      EXPECT_EQ(file_on(group, 0, "f"), file_on(group, 1, "f"));
      EXPECT_EQ(file_on(group, 0, "f"), file_on(group, 2, "f"));
      made->fd = {};
      graph->stop();
    }));
}

TEST_F(ReplicateTest, LeavesNoMarkOnATruncatedFileThatIsRemoved) {
  REQUIRE_BRICKS(simulate(11, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "hello");
    this_fiber::sleep_for(3s);
    const InodePtr inode = client.inode(client.lookup("f")->stat);
    ASSERT_TRUE(client.send(Truncate{.loc = Loc::of(inode), .offset = 2}));
    this_fiber::sleep_for(20ms);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f", inode)}));
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
    graph->stop();
  }));
}

TEST_F(ReplicateTest, OptionsThatAskForWhatIsNotBuiltAreRefused) {
  for (const auto& [option, value] :
       OptionMap{{"halo-enabled", "on"}, {"thin-arbiter", "host:/path"}, {"arbiter-count", "1"}}) {
    SimLane lane(1);
    SimGroup group(lane, {.bricks = 2});
    lane.spawn([&, option = option, value = value] {
      XlatorLoader loader(places::built_xlators());
      auto built = Graph::build({{"a", "debug/trace", {}, {}},
                                 {"b", "debug/trace", {}, {}},
                                 {"top", "cluster/replicate", {{option, value}}, {"a", "b"}}},
                                loader, lane, 0, 16);
      ASSERT_TRUE(built) << describe(built.error());
      const Result<Void> started = (*built)->start();
      ASSERT_FALSE(started) << option;
      EXPECT_EQ(started.error().code, Errno::inval);
      EXPECT_NE(describe(started.error()).find(option), std::string::npos)
          << describe(started.error());
    });
    lane.run();
  }
}

/// Before anybody could blame it, a new brick's root is the only one without the times that the others keep.
TEST_F(ReplicateTest, TheRootOfANewBrickIsNotShown) {
  constexpr const char* mdata = "trusted.glusterfs.mdata";
  for (std::size_t fresh = 0; fresh < 3; ++fresh)
    REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
      const auto kept = [&](std::size_t brick) {
        std::string value(64, '\0');
        const ssize_t size =
            ::getxattr(group.path(brick).c_str(), mdata, value.data(), value.size());
        return value.substr(0, static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
      };
      auto old = group.start_client();
      GroupClient maker(*old, 1);
      this_fiber::sleep_for(1s);
      // The first lookup has the bricks keep the root's times.
      ASSERT_TRUE(maker.send(Lookup{.loc = Loc::of(maker.root())}));
      ASSERT_TRUE(maker.mkdir(maker.root(), "d"));
      old->stop();
      this_fiber::sleep_for(3s);  // bricks write times a little later
      const std::size_t other = (fresh + 1) % 3;
      const std::string before = kept(other);
      ASSERT_FALSE(before.empty());
      group.stop(fresh);
      ASSERT_EQ(::removexattr(group.path(fresh).c_str(), mdata), 0);
      ASSERT_EQ(::rmdir((group.path(fresh) + "/d").c_str()), 0);
      group.start(fresh);
      auto graph = group.start_client();
      GroupClient client(*graph, 2);
      this_fiber::sleep_for(1s);
      ASSERT_TRUE(client.send(Lookup{.loc = Loc::of(client.root())}));
      EXPECT_EQ(client.list(client.root()).value(), std::vector<std::string>{"d"});
      EXPECT_EQ(kept(other), before);
      graph->stop();
    }));
}

/// Whichever brick is lost after the first part, each name is told once; also to a reader for whom
/// the last ones of each part did not fit, or were filtered.
TEST_F(ReplicateTest, AListingGoesOnFromAnotherBrick) {
  for (const std::size_t unseen : {0, 2})
    for (std::size_t lost = 0; lost < 3; ++lost)
      REQUIRE_BRICKS(simulate(1 + lost, {}, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} is lost, {} names are not seen", lost, unseen));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        std::vector<std::string> made;
        for (int i = 100; i < 200; ++i) {
          made.push_back("f" + std::to_string(i));
          make_file(client, made.back(), "");
        }
        // On tmpfs and XFS, this gives one brick another order.
        const std::filesystem::path brick = group.path(lost);
        for (const std::string& name : made)
          std::filesystem::rename(brick / name, brick / ".glusterfs" / name);
        for (std::size_t i = 0; i < made.size(); ++i) {
          const std::string& name = made[i * 37 % made.size()];
          std::filesystem::rename(brick / ".glusterfs" / name, brick / name);
        }
        const auto opened = client.send(Opendir{.loc = Loc::of(client.root())});
        ASSERT_TRUE(opened);
        std::vector<std::string> told;
        Readdir op{.fd = opened->fd, .size = 1024};
        for (bool is_first = true;; is_first = false) {
          auto part = client.send(op);
          ASSERT_TRUE(part) << describe(part.error());
          if (part->entries.empty()) break;
          if (part->entries.size() > unseen) part->entries.resize(part->entries.size() - unseen);
          op.offset = part->entries.back().d_off;
          for (const DirEntry& entry : part->entries)
            if (entry.name.starts_with("f")) told.push_back(entry.name);
          ASSERT_LT(told.size(), 150u);
          if (is_first) group.stop(lost);
        }
        std::ranges::sort(told);
        EXPECT_EQ(told, made);
        graph->stop();
      }));
}

}  // namespace
}  // namespace ashlar
