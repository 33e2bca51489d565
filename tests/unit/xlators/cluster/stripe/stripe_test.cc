// Striped files on simulated bricks: one file whatever is done to it, the format on the bricks, and
// what clients leave that die.
#include <fcntl.h>
#include <sys/xattr.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>

#include "protocol/keys.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/sim/sim_brick.h"
#include "tests/unit/xlators/cluster/common/interruption.h"
#include "tests/unit/xlators/disk_faults.h"

namespace ashlar::stripe {
namespace {

class StripeTest : public testing::TestWithParam<bool> {
 public:
  static constexpr std::uint64_t chunk = 16 << 10;

  void with_volume(BodyRef<> body, std::uint64_t seed = 1) {
    log_sink::set_level(LogLevel::error);
    lane = std::make_unique<SimLane>(seed);
    SimNetwork network(*lane);
    for (const char* host : {"one", "two", "three"})
      bricks.push_back(std::make_unique<SimBrick>(*lane, host));
    const bool can_run = bricks.front()->can_run();
    if (can_run) {
      lane->spawn([&] {
        for (auto& brick : bricks) brick->start();
        body();
        for (auto& graph : graphs) graph->stop();
        graphs.clear();
        this_fiber::sleep_for(std::chrono::seconds(1));
        for (auto& brick : bricks) {
          if (brick->is_running()) {
            EXPECT_EQ(brick->locks(), 0u) << "locks are left";
          }
          brick->stop();
        }
      });
      lane->run();
    }
    bricks.clear();
    lane.reset();
    if (!can_run) GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
  }

  SimClient client(bool coalesces = true, const std::string& name = "v-stripe-0") {
    GraphSpec spec;
    std::vector<std::string> leaves;
    for (const auto& brick : bricks) {
      leaves.push_back("leaf" + std::to_string(leaves.size()));
      spec.push_back(brick->leaf(leaves.back(), {{"ashlar.reconnect-wait", "0"}}));
      spec.back().options["remote-host"] += link_suffix;
      if (!above_leaves) continue;
      spec.back().name += "-itself";
      spec.push_back({leaves.back(), above_leaves->type, {}, {spec.back().name}});
    }
    spec.push_back({name,
                    "cluster/stripe",
                    {{"block-size", "*.big:64KB,16KB"}, {"coalesce", coalesces ? "on" : "off"}},
                    leaves});
    XlatorLoader loader(places::built_xlators());
    if (above_leaves) loader.add(*above_leaves);
    auto built = Graph::build(spec, loader, *lane, 0, 4096);
    EXPECT_TRUE(built) << describe(built.error());
    Graph& graph = *graphs.emplace_back(std::move(*built));
    graph.on_event([this](const Event& event) {
      if (std::holds_alternative<ChildUp>(event)) is_up = true;
      if (std::holds_alternative<ChildDown>(event)) is_up = false;
    });
    is_up = false;
    EXPECT_TRUE(graph.start());
    await([&] { return is_up; });
    return SimClient(graph, graphs.size());
  }
  void await(const std::function<bool()>& holds) {
    for (int i = 0; i < 300 && !holds(); ++i) this_fiber::sleep_for(std::chrono::milliseconds(100));
    EXPECT_TRUE(holds());
  }

  static FdPtr create(SimClient& client, const std::string& name) {
    const auto made = client.create(name, O_RDWR | O_CREAT, client.lane().new_gfid());
    EXPECT_TRUE(made) << describe(made.error());
    return made ? made->fd : FdPtr();
  }
  static FdPtr open(SimClient& client, const std::string& name, int flags = O_RDWR) {
    const auto found = client.lookup(name);
    EXPECT_TRUE(found) << describe(found.error());
    if (!found) return {};
    const auto opened =
        client.send(Open{.loc = Loc::of(client.inode(found->stat)), .flags = flags});
    EXPECT_TRUE(opened) << describe(opened.error());
    return opened ? opened->fd : FdPtr();
  }
  static std::string read(SimClient& client, const FdPtr& fd, std::uint64_t offset = 0,
                          std::uint32_t size = 1 << 20) {
    const auto bytes = client.read(fd, offset, size);
    EXPECT_TRUE(bytes) << describe(bytes.error());
    return bytes.value_or("failed");
  }
  static std::string pattern(std::size_t size, unsigned seed = 1) {
    std::string text(size, '\0');
    for (std::size_t i = 0; i < size; ++i)
      text[i] = static_cast<char>(1 + (i * 7 + i / 251 + seed * 31) % 255);
    return text;
  }
  std::string on(std::size_t brick, const std::string& path) const {
    return bricks[brick]->path() + "/" + path;
  }
  static std::string bytes_of(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  static std::string xattr_of(const std::string& path, const char* name) {
    char value[256];
    const ssize_t size = ::lgetxattr(path.c_str(), name, value, sizeof value);
    return size < 0 ? std::string() : std::string(value, static_cast<std::size_t>(size));
  }

  std::unique_ptr<SimLane> lane;
  std::vector<std::unique_ptr<SimBrick>> bricks;
  std::vector<std::unique_ptr<Graph>> graphs;
  std::string link_suffix;  ///< "@who": the network tells the next clients apart from others.
  const XlatorModule* above_leaves = nullptr;  ///< The next clients have one above each leaf.
  bool is_up = false;
};

INSTANTIATE_TEST_SUITE_P(Formats, StripeTest, testing::Bool(),
                         [](const auto& info) { return info.param ? "coalesced" : "sparse"; });

TEST_P(StripeTest, PiecesLieWhereTheFormatHasThem) {
  with_volume([&] {
    SimClient one = client(GetParam());
    const FdPtr fd = create(one, "f");
    const std::string text = pattern(4 * chunk + 100);
    ASSERT_TRUE(one.write(fd, 0, text));
    EXPECT_EQ(bytes_of(on(0, "f")).substr(0, chunk), text.substr(0, chunk));
    const std::string second = bytes_of(on(1, "f"));
    EXPECT_EQ(second.substr(GetParam() ? 0 : chunk, chunk), text.substr(chunk, chunk));
    EXPECT_EQ(second.size(), GetParam() ? chunk + 100 : 4 * chunk + 100);
    using namespace std::string_literals;
    EXPECT_EQ(xattr_of(on(1, "f"), "trusted.v-stripe-0.stripe-size"), "16384\0"s);
    EXPECT_EQ(xattr_of(on(1, "f"), "trusted.v-stripe-0.stripe-count"), "3\0"s);
    EXPECT_EQ(xattr_of(on(1, "f"), "trusted.v-stripe-0.stripe-index"), "1\0"s);
    EXPECT_EQ(xattr_of(on(1, "f"), "trusted.v-stripe-0.stripe-coalesce"),
              GetParam() ? "1\0"s : "0\0"s);
    create(one, "x.big");
    EXPECT_EQ(xattr_of(on(2, "x.big"), "trusted.v-stripe-0.stripe-size"), "65536\0"s);
    const auto all = one.send(Getxattr{.loc = Loc::of(fd->inode())});
    ASSERT_TRUE(all);
    for (const auto& [key, value] : all->dict)
      EXPECT_EQ(key.text().find("stripe"), std::string_view::npos) << key.text();
  });
}

TEST_P(StripeTest, ItIsOneFileWhateverIsDone) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed)
    with_volume(
        [&] {
          SimClient one = client(GetParam()), two = client();
          const FdPtr first = create(one, "f"), second = open(two, "f");
          std::string expected;
          for (unsigned step = 1; step <= 200; ++step) {
            const bool is_first = one.draw(2) == 0;
            SimClient& now = is_first ? one : two;
            const FdPtr& fd = is_first ? first : second;
            const std::uint64_t offset = now.draw(8 * chunk), size = 1 + now.draw(3 * chunk);
            const std::uint64_t kind = now.draw(6);
            if (kind == 0) {
              ASSERT_TRUE(now.send(Ftruncate{.fd = fd, .offset = offset}));
              expected.resize(offset, '\0');
            } else if (kind == 1) {
              ASSERT_TRUE(now.send(Zerofill{.fd = fd, .offset = offset, .size = size}));
              expected.resize(std::max(expected.size(), offset + size), '\0');
              expected.replace(offset, size, size, '\0');
            } else {
              ASSERT_TRUE(now.write(fd, offset, pattern(size, step)));
              expected.resize(std::max(expected.size(), offset + size), '\0');
              expected.replace(offset, size, pattern(size, step));
            }
            SimClient& other = is_first ? two : one;
            const FdPtr& seen = is_first ? second : first;
            const auto stat = other.send(Fstat{.fd = seen});
            ASSERT_TRUE(stat);
            ASSERT_EQ(stat->stat.size, expected.size()) << "step " << step << " kind " << kind;
            const std::uint64_t from = other.draw(expected.size() + 1);
            ASSERT_TRUE(read(other, seen, from, 3 * chunk) == expected.substr(from, 3 * chunk));
          }
          EXPECT_TRUE(read(one, first) == expected);
        },
        seed);
}

TEST_F(StripeTest, ADeletedOpenFileOutlivesTheNumberOfItsStripe) {
  with_volume([&] {
    SimClient before = client(true, "v-stripe-1"), after = client(true, "v-stripe-0");
    const std::string text = pattern(3 * chunk);
    const FdPtr fd = create(before, "f");
    ASSERT_TRUE(before.write(fd, 0, text));
    const Loc file = Loc::of(after.inode(before.lookup("f")->stat));
    ASSERT_TRUE(before.send(Unlink{.loc = Loc::of(before.root(), "f")}));
    Lookup look{.loc = file};
    look.xdata.set_int(keys::unlinked_lookup, 1);
    ASSERT_TRUE(after.send(look));
    const Result<Open::Reply> opened = after.send(Open{.loc = file, .flags = O_RDWR});
    ASSERT_TRUE(opened);
    EXPECT_EQ(read(after, opened->fd), text);
  });
}

TEST_F(StripeTest, ALockThatIsReleasedDuringAnOutageIsNotReclaimed) {
  for (const bool closes : {false, true})
    with_volume([&] {
      SimClient user = client();
      const FdPtr fd = create(user, "f");
      ASSERT_TRUE(user.lock(fd, Flock::write));
      bricks[0]->stop();
      await([&] { return !is_up; });
      EXPECT_FALSE(closes ? user.send(Flush{.fd = fd}).has_value()
                          : user.lock(fd, Flock::unlock).has_value());
      bricks[0]->start();
      await([&] { return is_up; });
      SimClient other = client();
      EXPECT_TRUE(other.lock(open(other, "f"), Flock::write, LockCmd::setlk));
    });
}

TEST_P(StripeTest, FilesOutliveTheNumberOfTheirStripe) {
  with_volume([&] {
    SimClient before = client(GetParam(), "v-stripe-1"), after = client(!GetParam(), "v-stripe-0");
    const std::string text = pattern(9 * chunk);
    ASSERT_TRUE(before.write(create(before, "f.big"), 0, text));
    const FdPtr fd = open(after, "f.big");
    ASSERT_TRUE(fd);
    EXPECT_EQ(read(after, fd), text);
    // Who moves the file must not take them along.
    const auto all = after.send(Fgetxattr{.fd = fd});
    ASSERT_TRUE(all);
    EXPECT_FALSE(all->dict.contains("trusted.v-stripe-1.stripe-size"));
  });
}

/// By the mode distribute sees that a file moves, or has moved.
TEST_P(StripeTest, RepliesShowTheModeThatAnotherClientGave) {
  with_volume([&] {
    SimClient one = client(GetParam()), mover = client(GetParam());
    const FdPtr fd = create(one, "f");
    ASSERT_TRUE(one.write(fd, 0, pattern(3 * chunk)));
    const auto chmod = [&](std::uint32_t mode) {
      Fsetattr change{.fd = open(mover, "f"), .valid = setattr_valid::mode};
      change.stbuf.mode = S_IFREG | mode;
      ASSERT_TRUE(mover.send(change));
    };
    for (const std::uint32_t mode : {03644u, 01000u}) {
      chmod(mode);
      const auto written =
          one.send(Write{.fd = fd, .offset = chunk, .data = Payload(IoBuf::copy_of("x"))});
      EXPECT_EQ(written->poststat.mode & 07777, mode);
      chmod(0600);
      EXPECT_EQ(one.send(Read{.fd = fd, .offset = 2 * chunk, .size = 1})->stat.mode & 07777, 0600u);
    }
  });
}

TEST_F(StripeTest, PiecesKeepOneModeThoughClientsChangeItAtOnce) {
  with_volume([&] {
    SimClient clients[] = {client(), client()};
    const FdPtr fds[] = {create(clients[0], "f"), open(clients[1], "f")};
    for (std::uint32_t round = 0; round < 30; ++round) {
      parallel(std::vector<std::uint32_t>{0, 1}, [&](std::uint32_t who) {
        Fsetattr change{.fd = fds[who], .valid = setattr_valid::mode};
        change.stbuf.mode = S_IFREG | (0600 + 2 * round + who);
        EXPECT_TRUE(clients[who].send(change));
        return Void{};
      });
      const auto mode_on = [&](std::size_t brick) {
        return std::filesystem::status(on(brick, "f")).permissions();
      };
      EXPECT_TRUE(mode_on(0) == mode_on(1) && mode_on(0) == mode_on(2)) << round;
    }
  });
}

/// Who moved the file here died when only the first piece had its owner; the next one gives it its mode.
TEST_F(StripeTest, PiecesGetTheOwnerOfTheFirstWithItsMode) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    ASSERT_EQ(::chown(on(0, "f").c_str(), 5, 6), 0);
    ASSERT_TRUE(
        one.send(Fsetattr{.fd = fd, .stbuf = {.mode = 0640}, .valid = setattr_valid::mode}));
    for (const std::size_t brick : {1, 2}) {
      struct stat st{};
      ASSERT_EQ(::stat(on(brick, "f").c_str(), &st), 0);
      EXPECT_EQ(std::tuple(st.st_uid, st.st_gid, st.st_mode & 07777), std::tuple(5u, 6u, 0640u));
    }
  });
}

TEST_F(StripeTest, ALookupFinishesAChangeOfOwnerOrModeThatWasCutShort) {
  with_volume([&] {
    SimClient one = client();
    create(one, "f");
    Mkdir mkdir{.loc = Loc::of(one.root(), "d"), .mode = 0755};
    mkdir.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(one.send(mkdir));
    for (const std::string name : {"f", "d", ""}) {
      ASSERT_EQ(::chown(on(0, name).c_str(), 5, 6), 0);
      ASSERT_EQ(::chmod(on(0, name).c_str(), 02771), 0);
      ASSERT_TRUE(
          one.send(Lookup{.loc = name.empty() ? Loc::of(one.root()) : Loc::of(one.root(), name)}));
      for (const std::size_t brick : {0, 1, 2}) {
        struct stat st{};
        ASSERT_EQ(::stat(on(brick, name).c_str(), &st), 0);
        EXPECT_EQ(std::tuple(st.st_uid, st.st_gid, st.st_mode & 07777), std::tuple(5u, 6u, 02771u))
            << name << " on " << brick;
      }
    }
  });
}

/// A brick gives one more name to what it has of that gfid.
TEST_F(StripeTest, ALinktoFileMayTurnOutToBeASymbolicLink) {
  with_volume([&] {
    SimClient one = client();
    const Gfid gfid = lane->new_gfid();
    Symlink link{.loc = Loc::of(one.root(), "link"), .linkname = "there"};
    link.xdata.set_gfid(keys::gfid_req, gfid);
    ASSERT_TRUE(one.send(link));
    Mknod linkto{.loc = Loc::of(one.root(), "other"), .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, gfid);
    linkto.xdata.set_text(keys::internal_fop, "yes");
    const auto made = one.send(linkto);
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_TRUE(made->stat.is_link());
    EXPECT_FALSE(std::filesystem::exists(on(1, "other")));
  });
}

TEST_P(StripeTest, HolesAreFound) {
  with_volume([&] {
    SimClient one = client(GetParam());
    const FdPtr fd = create(one, "f");
    ASSERT_TRUE(one.write(fd, 4 * chunk, pattern(4 * chunk)));
    ASSERT_TRUE(one.write(fd, 1001 * chunk, "end"));
    ASSERT_TRUE(one.send(Ftruncate{.fd = fd, .offset = 2000 * chunk}));
    const auto seek = [&](SeekWhat what, std::uint64_t offset) {
      return one.send(Seek{.fd = fd, .offset = offset, .what = what});
    };
    EXPECT_EQ(seek(SeekWhat::hole, 5)->offset, 5u);
    EXPECT_EQ(seek(SeekWhat::data, 5)->offset, 4 * chunk);
    EXPECT_EQ(seek(SeekWhat::data, 5 * chunk + 1)->offset, 5 * chunk + 1);
    EXPECT_EQ(seek(SeekWhat::hole, 4 * chunk)->offset, 8 * chunk);
    EXPECT_EQ(seek(SeekWhat::data, 8 * chunk)->offset, 1001 * chunk);
    const auto last = seek(SeekWhat::data, 1002 * chunk);
    EXPECT_TRUE(!last && last.error() == Errno::nxio);
  });
}

TEST_F(StripeTest, ALinkThatReplacesAFileLeavesNoPieces) {
  with_volume([&] {
    SimClient one = client();
    ASSERT_TRUE(one.write(create(one, "f"), 0, pattern(3 * chunk)));
    Symlink link{.loc = Loc::of(one.root(), "link"), .linkname = "there"};
    link.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(one.send(link));
    ASSERT_TRUE(one.send(Rename{.from = link.loc, .to = Loc::of(one.root(), "f")}));
    EXPECT_FALSE(std::filesystem::exists(on(1, "f")) || std::filesystem::exists(on(2, "f")));
  });
}

TEST_F(StripeTest, WhatIsNoFileIsOnTheFirstBrick) {
  with_volume([&] {
    SimClient one = client();
    Mkdir mkdir{.loc = Loc::of(one.root(), "d"), .mode = 0755};
    mkdir.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(one.send(mkdir));
    Symlink link{.loc = Loc::of(one.root(), "l"), .linkname = "d"};
    link.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    ASSERT_TRUE(one.send(link));
    struct stat st;
    for (std::size_t brick = 0; brick < 3; ++brick) {
      EXPECT_EQ(::lstat(on(brick, "d").c_str(), &st), 0);
      EXPECT_EQ(::lstat(on(brick, "l").c_str(), &st), brick == 0 ? 0 : -1);
    }
    ASSERT_TRUE(one.send(Rename{.from = Loc::of(one.root(), "l"), .to = Loc::of(one.root(), "m")}));
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "m")}));
    ASSERT_TRUE(one.send(Rmdir{.loc = Loc::of(one.root(), "d")}));
    for (std::size_t brick = 0; brick < 3; ++brick)
      EXPECT_NE(::lstat(on(brick, "d").c_str(), &st), 0);
  });
}

/// A rename that stopped after the first brick: the data of the others is under the old name.
TEST_F(StripeTest, ARenameThatStoppedHalfWayLosesNothing) {
  with_volume([&] {
    SimClient one = client();
    const std::string text = pattern(7 * chunk);
    ASSERT_TRUE(one.write(create(one, "old"), 0, text));
    ASSERT_TRUE(one.write(create(one, "new"), 0, pattern(5 * chunk, 9)));
    ASSERT_EQ(::rename(on(0, "old").c_str(), on(0, "new").c_str()), 0);
    SimClient two = client();
    EXPECT_EQ(read(two, open(two, "new")), text);
    EXPECT_EQ(two.lookup("old").error(), Errno::noent);
    ASSERT_TRUE(two.write(create(two, "old"), 0, "another"));
    EXPECT_EQ(read(two, open(two, "old")), "another");
    EXPECT_EQ(read(two, open(two, "new")), text);
  });
}

TEST_F(StripeTest, NorDoesItWhenTheOldNameIsUsedBeforeAnybodyLooksAtTheNewOne) {
  for (const std::string_view use : {"create", "rename", "symlink", "rmdir"})
    with_volume([&] {
      SimClient one = client();
      const std::string text = pattern(7 * chunk);
      Mkdir make{.loc = Loc::of(one.root(), "d"), .mode = 0755};
      make.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
      const Loc old = Loc::of(one.inode(one.send(make)->stat), "old"),
                first = Loc::of(one.root(), "f");
      ASSERT_TRUE(one.write(create(one, "f"), 0, text));
      ASSERT_TRUE(one.send(Rename{.from = first, .to = old}));
      ASSERT_EQ(::rename(on(0, "d/old").c_str(), on(0, "new").c_str()), 0);
      Dict fresh;
      fresh.set_gfid(keys::gfid_req, lane->new_gfid());
      if (use == "create") {
        EXPECT_TRUE(one.send(Mknod{.loc = old, .mode = S_IFREG | 0644, .xdata = fresh}));
      } else if (use == "rename") {
        create(one, "f");
        EXPECT_TRUE(one.send(Rename{.from = first, .to = old}));
      } else if (use == "symlink") {
        EXPECT_TRUE(one.send(Symlink{.loc = old, .linkname = "there", .xdata = fresh}));
        EXPECT_TRUE(one.send(Unlink{.loc = old}));
      } else {
        EXPECT_TRUE(one.send(Rmdir{.loc = make.loc}));
      }
      SimClient two = client();
      EXPECT_TRUE(read(two, open(two, "new")) == text) << use;
      EXPECT_EQ(std::filesystem::hard_link_count(on(1, "new")), 2u) << "its name and its handle";
    });
}

TEST_F(StripeTest, WhatIsLeftOfARemovedFileIsNoHarm) {
  with_volume([&] {
    SimClient one = client();
    ASSERT_TRUE(one.write(create(one, "f"), 0, pattern(7 * chunk)));
    ASSERT_EQ(::unlink(on(0, "f").c_str()), 0);
    SimClient two = client();
    EXPECT_EQ(two.lookup("f").error(), Errno::noent);
    ASSERT_TRUE(two.write(create(two, "f"), 0, "new"));
    EXPECT_EQ(read(two, open(two, "f")), "new");
  });
}

TEST_F(StripeTest, NoLineIsLostThatClientsAppend) {
  with_volume([&] {
    // The names differ while clients switch their graphs after a remove-brick.
    std::vector<SimClient> clients = {client(true, "v-stripe-1"), client(true, "v-stripe-0")};
    create(clients[0], "log");
    Nursery writers;
    for (std::size_t who = 0; who < clients.size(); ++who)
      writers.spawn([&, who] {
        const FdPtr fd = open(clients[who], "log", O_WRONLY | O_APPEND);
        for (int line = 0; line < 40; ++line)
          EXPECT_TRUE(
              clients[who].write(fd, 0, std::string(1000, static_cast<char>('a' + who)) + "\n"));
      });
    writers.join();
    const std::string log = read(clients[0], open(clients[0], "log"));
    EXPECT_EQ(log.size(), 2u * 40 * 1001);
    for (std::size_t at = 0; at < log.size(); at += 1001)
      EXPECT_EQ(log.find_first_not_of(log[at], at), at + 1000);
  });
}

/// There is no second copy: who asks hears that something is missing, and never gets a part for all.
TEST_F(StripeTest, WithoutOneBrickNothingIsServed) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    ASSERT_TRUE(one.write(fd, 0, pattern(7 * chunk)));
    bricks[2]->stop();
    await([&] { return !is_up; });
    EXPECT_EQ(one.lookup("f").error(), Errno::notconn);
    EXPECT_EQ(one.read(fd, 0, 7 * chunk).error(), Errno::notconn);
    EXPECT_FALSE(one.create("g", O_RDWR | O_CREAT, lane->new_gfid()));
    bricks[2]->start();
    await([&] { return is_up; });
    EXPECT_EQ(read(one, fd), pattern(7 * chunk));
  });
}

/// A client loses its locks in the middle of an operation, and another client takes them.
class StripeLostLocks : public StripeTest {
 public:
  SimClient gated_client() {
    above_leaves = &Interruption::gate_module();
    link_suffix = Interruption::link_suffix;
    SimClient made = client();
    above_leaves = nullptr;
    link_suffix.clear();
    return made;
  }
  Gate& gate(std::size_t brick) const {
    return static_cast<Gate&>(*graphs.back()->find("leaf" + std::to_string(brick)));
  }
  const std::vector<std::vector<std::string>> losses = {{"one"}, {"one", "two", "three"}};
};

TEST_F(StripeLostLocks, ATruncationWaitsForADelayedAppend) {
  for (const bool uses_fd : {false, true})
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      const FdPtr fd = create(other, "log");
      ASSERT_TRUE(other.write(fd, 0, pattern(chunk)));
      Interruption delay(*lane, {}, [&] {
        EXPECT_TRUE(uses_fd ? other.send(Ftruncate{.fd = fd})
                            : other.send(Truncate{.loc = Loc::of(fd->inode())}));
      });
      gate(1).before = delay.at(Write::name);
      EXPECT_TRUE(user.write(open(user, "log", O_WRONLY | O_APPEND), 0, "first"));
      EXPECT_TRUE(delay.finish());
      EXPECT_EQ(read(other, fd).size(), 0U);
    });
}

TEST_F(StripeLostLocks, ADelayedPieceOfAGrowingFileIsNoHole) {
  for (const bool coalesces : {true, false})
    for (const int flags : {O_WRONLY, O_WRONLY | O_APPEND})
      for (const bool seeks : {false, true})
        with_volume([&] {
          SimClient reader = client(coalesces), writer = gated_client();
          const FdPtr fd = create(reader, "f");
          const std::string text = pattern(6 * chunk);
          Interruption delay(*lane, {}, [&] {
            this_fiber::sleep_for(std::chrono::milliseconds(10));
            if (seeks)
              EXPECT_EQ(reader.send(Seek{.fd = fd, .what = SeekWhat::hole})->offset, text.size());
            else
              EXPECT_TRUE(read(reader, fd, chunk, chunk) == text.substr(chunk, chunk));
          });
          gate(1).before = delay.at(Write::name);
          EXPECT_TRUE(writer.write(open(writer, "f", flags), 0, text));
          EXPECT_TRUE(delay.finish());
        });
}

TEST_F(StripeLostLocks, ADelayedAppendOverwritesNoLaterOne) {
  for (const std::vector<std::string>& hosts : losses)
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      const FdPtr fd = create(other, "log");
      ASSERT_TRUE(other.write(fd, 0, pattern(chunk)));
      Interruption loss(*lane, hosts, [&] {
        EXPECT_TRUE(other.write(open(other, "log", O_WRONLY | O_APPEND), 0, "second"));
      });
      gate(1).before = loss.at(Write::name);
      const bool is_done =
          user.write(open(user, "log", O_WRONLY | O_APPEND), 0, "first").has_value();
      EXPECT_TRUE(loss.finish());
      const std::string tail = read(other, fd, chunk);
      EXPECT_EQ(tail, is_done ? "firstsecond" : "second");
    });
}

TEST_F(StripeLostLocks, AWriteIsNotSentAgainAfterItsPosixLockIsLost) {
  with_volume([&] {
    SimClient other = client(), user = gated_client();
    const FdPtr fd = create(other, "f"), locked = open(user, "f");
    ASSERT_TRUE(user.lock(locked, Flock::write));
    Interruption loss(*lane, losses.back(), [&] {
      EXPECT_TRUE(other.lock(fd, Flock::write));
      EXPECT_TRUE(other.write(fd, chunk, "other"));
      EXPECT_TRUE(other.lock(fd, Flock::unlock));
    });
    gate(1).before = loss.at(Write::name);
    EXPECT_FALSE(user.write(locked, chunk, "user"));
    EXPECT_TRUE(loss.finish());
    EXPECT_EQ(read(other, fd, chunk), "other");
  });
}

/// Only the connection to the first child breaks, so the delayed request still reaches its piece.
TEST_F(StripeLostLocks, AChangeOfAPiecePrecedesTheNextHolderOfItsPosixLock) {
  for (const std::string_view kind : {"write", "append", "discard"})
    for (const bool overwrites : {true, false})
      with_volume([&] {
        SimClient other = client(), user = gated_client();
        const FdPtr fd = create(other, "f");
        ASSERT_TRUE(other.write(fd, 0, pattern(kind == "append" ? chunk : chunk + 5)));
        const FdPtr locked = open(user, "f", kind == "append" ? O_RDWR | O_APPEND : O_RDWR);
        ASSERT_TRUE(user.lock(locked, Flock::write));
        std::string last = "other";
        Interruption loss(*lane, {"one"}, [&] {
          EXPECT_TRUE(other.lock(fd, Flock::write));
          if (overwrites)
            EXPECT_TRUE(other.write(fd, chunk, last));
          else
            last = read(other, fd, chunk);
        });
        gate(1).before = loss.at(kind == "discard" ? Discard::name : Write::name);
        // The change lands in any case, and may or may not be acknowledged.
        if (kind == "discard")
          (void)user.send(Discard{.fd = locked, .offset = chunk, .size = 5});
        else
          (void)user.write(locked, chunk, "stale");
        EXPECT_TRUE(loss.finish());
        EXPECT_FALSE(user.write(locked, chunk, "later"));
        EXPECT_EQ(read(other, fd, chunk), last) << kind;
      });
}

TEST_F(StripeLostLocks, OnlyAWriteBeyondTheFirstChunkUnderAPosixLockTakesTheGuard) {
  with_volume([&] {
    SimClient user = gated_client();
    const FdPtr fd = create(user, "f");
    const auto lock_requests = [&](std::uint64_t offset) {
      gate(1).seen.clear();
      EXPECT_TRUE(user.write(fd, offset, "data"));
      return std::ranges::count(gate(1).seen, Finodelk::name);
    };
    EXPECT_EQ(lock_requests(chunk), 0);
    ASSERT_TRUE(user.lock(fd, Flock::write));
    EXPECT_EQ(lock_requests(0), 0);
    EXPECT_EQ(lock_requests(chunk), 2);
    ASSERT_TRUE(user.lock(fd, Flock::unlock));
    EXPECT_EQ(lock_requests(chunk), 0);
  });
}

TEST_F(StripeLostLocks, ADelayedUnlinkRemovesNoPieceOfTheNextFile) {
  for (const std::vector<std::string>& hosts : losses)
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      create(other, "f");
      Interruption loss(*lane, hosts, [&] {
        EXPECT_TRUE(other.write(create(other, "f"), 0, pattern(3 * chunk)));
      });
      gate(1).before = loss.at(Unlink::name);
      EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "f")}));
      EXPECT_TRUE(loss.finish());
      EXPECT_TRUE(read(other, open(other, "f")) == pattern(3 * chunk));
    });
}

/// The two names of an interrupted rename have different locks, so both can be repaired at once.
TEST_F(StripeLostLocks, TheRepairsOfBothNamesOfADirectoryDoNotFailEachOther) {
  for (const bool is_mkdir_delayed : {true, false})
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      const auto mkdir = [&](SimClient& maker) {
        Mkdir make{.loc = Loc::of(maker.root(), "old"), .mode = 0755};
        make.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
        return maker.send(make).has_value();
      };
      ASSERT_TRUE(mkdir(other));
      ASSERT_EQ(::rename(on(0, "old").c_str(), on(0, "new").c_str()), 0);
      bool has_raced = false;
      gate(1).before = [&](std::string_view fop) {
        if (fop == Rename::name && !std::exchange(has_raced, true)) {
          EXPECT_TRUE(is_mkdir_delayed ? other.lookup("new").has_value() : mkdir(other));
        }
        return Errno::ok;
      };
      EXPECT_TRUE(is_mkdir_delayed ? mkdir(user) : user.lookup("new").has_value());
      EXPECT_TRUE(has_raced);
      for (const char* name : {"old", "new"}) {
        EXPECT_TRUE(other.lookup(name));
        EXPECT_EQ(xattr_of(on(1, name), "trusted.gfid"), xattr_of(on(0, name), "trusted.gfid"));
      }
    });
}

/// Bricks whose disks fail, and the order of syncs.
class StripeDisks : public StripeTest {
 public:
  StripeDisks() { above_leaves = &DiskFaults::module(); }
  DiskFaults::Script script;
};

TEST_F(StripeDisks, ABadSectorIsNoHole) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    ASSERT_TRUE(one.write(fd, 0, pattern(7 * chunk)));
    script.bad_sector = 4096;
    EXPECT_EQ(one.read(fd, 0, 7 * chunk).error(), Errno::io);
    EXPECT_EQ(one.read(fd, chunk, chunk).error(), Errno::io);
  });
}

TEST_F(StripeDisks, AnFsyncFailsWithAnyPiece) {
  for (const Errno error : {Errno::io, Errno::stale})
    with_volume([&] {
      SimClient one = client();
      const FdPtr fd = create(one, "f");
      ASSERT_TRUE(one.write(fd, 0, pattern(7 * chunk)));
      script.error = error;
      script.fails = [](const auto& request) {
        return request.brick == 2 && request.fop == "fsync";
      };
      const auto synced = one.send(Fsync{.fd = fd});
      ASSERT_FALSE(synced);
      EXPECT_EQ(synced.error(), error);
    });
}

/// The file is to end in a hole, so the piece of its new last byte has to grow.
TEST_F(StripeDisks, AnInterruptedTruncationLeavesAtLeastTheNewSize) {
  for (const bool coalesces : {true, false})
    for (const bool has_fd : {true, false})
      with_volume([&] {
        SimClient one = client(coalesces);
        const FdPtr fd = create(one, "f");
        ASSERT_TRUE(one.write(fd, 2 * chunk, pattern(chunk)));
        const auto truncate = [&] {
          return has_fd ? one.send(Ftruncate{.fd = fd, .offset = 2 * chunk})
                        : one.send(Truncate{.loc = Loc::of(fd->inode()), .offset = 2 * chunk});
        };
        const std::string_view fop = has_fd ? "ftruncate" : "truncate";
        script.fails = [&](const auto& request) {
          return request.brick == 1 && request.fop == fop;
        };
        EXPECT_FALSE(truncate());
        script.fails = {};
        EXPECT_GE(read(one, fd).size(), 2 * chunk);
        script.log.clear();
        EXPECT_TRUE(truncate());
        EXPECT_LT(script.find(1, "fsync", script.find(1, fop)), script.find(2, fop));
        EXPECT_EQ(read(one, fd).size(), 2 * chunk);
      });
}

TEST_F(StripeDisks, TheNextFsyncReportsTheFailedSyncOfATruncation) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    ASSERT_TRUE(one.write(fd, 0, pattern(3 * chunk)));
    script.fails = [](const auto& request) { return request.fop == "fsync"; };
    EXPECT_TRUE(one.send(Ftruncate{.fd = fd, .offset = 4 * chunk})) << "growth needs no sync";
    EXPECT_FALSE(one.send(Ftruncate{.fd = fd, .offset = chunk}));
    script.fails = {};
    EXPECT_FALSE(one.send(Fsync{.fd = fd}));
    EXPECT_TRUE(one.send(Fsync{.fd = fd}));
  });
}

TEST_F(StripeDisks, TheFirstSynchronousWriteSyncsTheNameToo) {
  with_volume([&] {
    SimClient one = client();
    create(one, "f");
    const FdPtr fd = open(one, "f", O_RDWR | O_DSYNC);
    ASSERT_TRUE(one.write(fd, chunk, "on the second brick"));
    EXPECT_TRUE(script.has(0, "fsync"));
    script.log.clear();
    ASSERT_TRUE(one.write(fd, chunk, "again"));
    EXPECT_FALSE(script.has(0, "fsync"));
  });
}

TEST_F(StripeDisks, PiecesGoOnlyWhenTheRemovalOfTheirNameIsDurable) {
  with_volume([&] {
    SimClient one = client();
    for (const char* name : {"f", "g"})
      ASSERT_TRUE(one.write(create(one, name), 0, pattern(3 * chunk)));
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "f")}));
    EXPECT_LT(script.find(0, "fsyncdir", script.find(0, "unlink")), script.find(1, "unlink"));
    EXPECT_FALSE(std::filesystem::exists(on(1, "f")));
    script.fails = [](const auto& request) { return request.fop == "fsyncdir"; };
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "g")}));
    EXPECT_EQ(bytes_of(on(1, "g")).size(), chunk);
  });
}

/// An interrupted change of distribute's layout has reached only the first brick.
TEST_F(StripeDisks, OnlyTheFirstChildDecidesOnTheLayoutOfTheParent) {
  with_volume([&] {
    SimClient one = client();
    const InodePtr file = create(one, "f")->inode();
    const std::string key = "trusted.glusterfs.dht";
    ASSERT_EQ(::setxattr(on(0, "").c_str(), key.c_str(), "new", 3, 0), 0);
    for (const std::string layout : {"old", "new"}) {
      const auto succeeds = [&]<class F>(F op) {
        if (AnyOf<F, Create, Mkdir>) {
          op.xdata.set_text(keys::preop_parent_key, key);
          op.xdata.set_bytes(DictKey(key), layout);
        } else {
          op.xdata.set_bytes(create_keys::parent_xattr, key + '\0' + layout);
        }
        op.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
        return one.send(op).has_value();
      };
      const auto named = [&](const char* name) { return Loc::of(one.root(), name); };
      const bool is_current = layout == "new";
      EXPECT_EQ(succeeds(Create{.loc = named("a"), .flags = O_RDWR, .mode = 0644}), is_current);
      EXPECT_EQ(succeeds(Mkdir{.loc = named("b"), .mode = 0755}), is_current);
      EXPECT_EQ(succeeds(Mknod{.loc = named("c"), .mode = S_IFREG | 0644}), is_current);
      EXPECT_EQ(succeeds(Link{.from = Loc::of(file), .to = named("d")}), is_current);
      for (const char* name : {"a", "b", "c", "d"})
        EXPECT_EQ(std::filesystem::exists(on(1, name)), is_current) << name;
    }
  });
}

/// Shard adds up the growth that the replies show, and may read the size during a write.
TEST_F(StripeDisks, AWriteShowsItsWholeGrowthAlthoughAStatHasSeenAPartOfIt) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    script.fails = [&](const auto& request) {
      if (request.fop != "write" || request.brick != 0) return false;
      this_fiber::sleep_for(std::chrono::milliseconds(50));
      EXPECT_EQ(one.send(Fstat{.fd = fd}).value().stat.size, 2 * chunk);
      return false;
    };
    const Write::Reply reply =
        one.send(Write{.fd = fd, .data = Payload(IoBuf::copy_of(pattern(2 * chunk)))}).value();
    EXPECT_EQ(reply.prestat.size, 0U);
    EXPECT_LT(reply.prestat.blocks, chunk / 512);
    EXPECT_EQ(reply.poststat.size, 2 * chunk);
  });
}

}  // namespace
}  // namespace ashlar::stripe
