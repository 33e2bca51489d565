// Files on a disperse group: what is written is read, by whom ever, with as many bricks as are needed.
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "xlators/cluster/disperse/coding/codec.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

const SimGroup::Plan four_and_two{.bricks = 6, .redundancy = 2};

std::string bytes_of_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return std::string(std::istreambuf_iterator<char>(in), {});
}

std::string xattr_of(const std::string& path, const char* name) {
  char value[64];
  const ssize_t size = ::lgetxattr(path.c_str(), name, value, sizeof value);
  std::string hex;
  for (ssize_t i = 0; i < size; ++i)
    hex += fmt::format("{:02x}", static_cast<unsigned char>(value[i]));
  return hex;
}

/// What the fragments of `bricks` make, up to `size`.
std::string decode(SimGroup& group, const std::string& name, cluster::ChildSet bricks,
                   std::size_t size) {
  const disperse::Codec codec(bricks.size());
  std::vector<std::string> fragments(group.size());
  std::vector<const std::byte*> in(group.size());
  for (const std::size_t brick : bricks) {
    fragments[brick] = bytes_of_file(group.path(brick) + "/" + name);
    in[brick] = reinterpret_cast<const std::byte*>(fragments[brick].data());
    EXPECT_EQ(fragments[brick].size(),
              (size + codec.stripe_bytes() - 1) / codec.stripe_bytes() * 512)
        << "brick " << brick;
  }
  const std::size_t stripes = fragments[bricks.front()].size() / 512;
  std::string data(stripes * codec.stripe_bytes(), '\0');
  codec.decode(bricks, in, stripes, reinterpret_cast<std::byte*>(data.data()));
  data.resize(size);
  return data;
}

class DisperseTest : public GroupTest {};

/// Random writes, truncations and reads through two clients, beside a string.
void compare_with_string(SimGroup& group, int steps) {
  auto graph = group.start_client(), other = group.start_client();
  GroupClient clients[] = {{*graph, 1}, {*other, 2}};
  this_fiber::sleep_for(1s);
  make_file(clients[0], "f", "");
  FdPtr fds[] = {open_file(clients[0], "f"), open_file(clients[1], "f")};
  ASSERT_TRUE(fds[0] && fds[1]);
  std::string expected;
  Lane& lane = Lane::current();
  const auto draw = [&](std::uint64_t bound) { return lane.random() % bound; };
  for (int step = 0; step < steps; ++step) {
    const std::size_t who = draw(8) == 0 ? 1 : 0;
    const std::size_t offset = draw(3) == 0 ? expected.size() : draw(20000);
    if (draw(6) == 0) {
      const auto cut = clients[who].send(Ftruncate{.fd = fds[who], .offset = offset});
      ASSERT_TRUE(cut) << describe(cut.error());
      ASSERT_EQ(cut->poststat.size, offset);
      expected.resize(offset);
    } else {
      const std::string bytes(1 + draw(9000), static_cast<char>('a' + draw(26)));
      const auto written = clients[who].write(fds[who], offset, bytes);
      ASSERT_TRUE(written) << describe(written.error());
      if (expected.size() < offset + bytes.size()) expected.resize(offset + bytes.size());
      expected.replace(offset, bytes.size(), bytes);
      ASSERT_EQ(written->poststat.size, expected.size());
    }
    const auto read = clients[1 - who].read(fds[1 - who], 0, 1 << 20);
    ASSERT_TRUE(read) << describe(read.error());
    ASSERT_EQ(*read == expected, true)
        << "step " << step << ", " << read->size() << " of " << expected.size() << " bytes";
    const auto found = clients[1 - who].lookup("f");
    ASSERT_TRUE(found) << describe(found.error());
    ASSERT_EQ(found->stat.size, expected.size());
  }
  fds[0] = fds[1] = {};
  graph->stop();
  other->stop();
  this_fiber::sleep_for(std::chrono::seconds(11));  // the bricks remove counters of zero in batches
  for (std::size_t first = 0; first + 4 <= group.size(); ++first) {
    cluster::ChildSet some;
    for (std::size_t brick = first; brick < first + 4; ++brick) some.add(brick);
    ASSERT_EQ(decode(group, "f", some, expected.size()) == expected, true) << "from " << first;
  }
  for (std::size_t brick = 0; brick < group.size(); ++brick) {
    const std::string path = group.path(brick) + "/f";
    EXPECT_EQ(xattr_of(path, "trusted.ec.config"), "0000080602000200");
    EXPECT_EQ(xattr_of(path, "trusted.ec.size"), fmt::format("{:016x}", expected.size()));
    EXPECT_LT(::getxattr(path.c_str(), "trusted.ec.dirty", nullptr, 0), 0);
    EXPECT_EQ(xattr_of(path, "trusted.ec.version"),
              xattr_of(group.path(0) + "/f", "trusted.ec.version"));
    EXPECT_EQ(group.locks(brick), 0u);
  }
}

TEST_F(DisperseTest, FilesAreWhatWasWritten) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed)
    REQUIRE_BRICKS(
        simulate(seed, four_and_two, [](SimGroup& group) { compare_with_string(group, 60); }));
}

TEST_F(DisperseTest, AnyTwoOfSixBricksMayBeAway) {
  REQUIRE_BRICKS(simulate(4, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const std::string text(70000, 'x');
    make_file(client, "f", text);
    for (std::size_t brick = 0; brick < 6; ++brick) {
      group.stop(brick);
      group.stop((brick + 2) % 6);
      EXPECT_EQ(client.content("f").value_or("") == text, true) << brick;
      group.start(brick);
      group.start((brick + 2) % 6);
      settle();
    }
    graph->stop();
  }));
}

TEST_F(DisperseTest, TooFewBricksServeNothing) {
  REQUIRE_BRICKS(simulate(5, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    const FdPtr fd = open_file(client, "f");
    for (const std::size_t brick : {0, 3, 5}) group.stop(brick);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(client.lookup("f").error(), Errno::notconn);
    EXPECT_EQ(client.read(fd).error(), Errno::notconn);
    EXPECT_EQ(client.write(fd, 0, "more").error(), Errno::notconn);
    EXPECT_EQ(client.create("g").error(), Errno::notconn);
    group.start(3);
    settle();
    EXPECT_EQ(client.content("f").value_or(""), "text");
    graph->stop();
  }));
}

TEST_F(DisperseTest, OwnXattrsAreHidden) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    const Loc loc = Loc::of(client.inode(client.lookup("f")->stat));
    Setxattr set{.loc = loc};
    set.dict.set_bytes(DictKey("user.x"), "value");
    EXPECT_TRUE(client.send(set));
    const auto all = client.send(Getxattr{.loc = loc});
    ASSERT_TRUE(all);
    EXPECT_TRUE(all->dict.contains("user.x"));
    EXPECT_FALSE(all->dict.contains("trusted.ec.size"));
    EXPECT_EQ(client.send(Getxattr{.loc = loc, .name_ = "trusted.ec.size"}).error(), Errno::nodata);
    EXPECT_EQ(client.send(Removexattr{.loc = loc, .name_ = "trusted.ec.size"}).error(),
              Errno::perm);
    set.dict.set_bytes(DictKey("trusted.ec.size"), "12345678");
    EXPECT_EQ(client.send(set).error(), Errno::perm);
    graph->stop();
  }));
}

/// Shard reads a file's size so.
TEST_F(DisperseTest, AFileThatIsWrittenTellsXattrsWithItsAttributes) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    const FdPtr fd = open_file(client, "f");
    Fsetxattr set{.fd = fd};
    set.dict.set_bytes(DictKey("user.x"), "value");
    ASSERT_TRUE(client.send(set));
    ASSERT_TRUE(client.write(fd, 0, "longer"));
    Fstat ask{.fd = fd};
    ask.xdata.set_uint(DictKey("user.x"), 5);
    const auto told = client.send(ask);
    ASSERT_TRUE(told);
    EXPECT_EQ(told->stat.size, 6u);
    EXPECT_EQ(told->xdata.get_bytes("user.x"), "value");
    graph->stop();
  }));
}

/// A brick that has missed the removal of a linkto file keeps it when the file migrates to the set,
/// and its metadata version can be the highest. Another client's lock hides the size from a lookup.
TEST_F(DisperseTest, ALookupOfALockedFileTakesNoXattrsFromABrickThatDiffersFromEnoughOthers) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client(), other = group.start_client();
    GroupClient writer(*graph, 1), reader(*other, 2);
    this_fiber::sleep_for(1s);
    make_file(writer, "f", "text");
    const FdPtr fd = open_file(writer, "f");
    Fsetxattr set{.fd = fd};
    set.dict.set_bytes(DictKey("user.x"), "new");
    ASSERT_TRUE(writer.send(set));
    this_fiber::sleep_for(5s);
    const std::string stale = group.path(0) + "/f";
    std::string version = xattr_of(stale, "trusted.ec.version");
    ++version.at(10);
    ASSERT_EQ(::setxattr(stale.c_str(), "trusted.ec.version", version.data(), version.size(), 0),
              0);
    ASSERT_EQ(::setxattr(stale.c_str(), "user.x", "old", 3, 0), 0);
    ASSERT_TRUE(writer.write(fd, 0, "longer"));
    Lookup look{.loc = Loc::of(reader.root(), "f")};
    look.xdata.set_uint(DictKey("user.x"), 3);
    const auto found = reader.send(look);
    ASSERT_TRUE(found);
    EXPECT_EQ(found->xdata.get_bytes("user.x"), "new");
    other->stop();
    graph->stop();
  }));
}

TEST_F(DisperseTest, AllConnectionsMayGoJustWhenAllBricksHaveAnswered) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    Setxattr set{.loc = Loc::of(client.inode(client.lookup("f")->stat))};
    set.dict.set_bytes(DictKey("user.x"), "value");
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*graph, brick).after = [&group, brick](std::string_view fop) {
        if (fop != "setxattr") return Errno::ok;
        group.network.cut(SimGroup::host(brick));
        this_fiber::sleep_for(100ms);
        return Errno::ok;
      };
    EXPECT_TRUE(client.send(set));
    graph->stop();
  }));
}

/// A symbolic link that moves to a subvolume takes the place of its linkto file there, by the same gfid.
TEST_F(DisperseTest, ABrickThatWasAwayGetsALinkForItsLinktoFile) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const Loc name = Loc::of(client.root(), "link");
    Dict xdata;
    xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    ASSERT_TRUE(client.send(Mknod{.loc = name, .mode = S_IFREG | S_ISVTX, .xdata = xdata}));
    group.stop(0);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.send(Unlink{.loc = name}));
    ASSERT_TRUE(client.send(Symlink{.loc = name, .linkname = "there", .xdata = xdata}));
    group.start(0);
    settle();
    EXPECT_TRUE(client.lookup("link")->stat.is_link());
    heal_all(group);
    EXPECT_TRUE(std::filesystem::is_symlink(group.path(0) + "/link"));
    EXPECT_TRUE(index_of(group.path(1)).empty());
    graph->stop();
  }));
}

TEST_F(DisperseTest, ALinktoFileThatHealMakesIsOneAtOnce) {
  REQUIRE_BRICKS(simulate(6, four_and_two, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(0);
    this_fiber::sleep_for(1s);
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | S_ISVTX};
    make.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    make.xdata.set_text(keys::dht_linkto, "vol-disperse-1");
    ASSERT_TRUE(client.send(make));
    group.start(0);
    settle();
    std::string at_first;
    SimGroup::gate(*graph, 0).after = [&](std::string_view fop) {
      if (fop == "mknod") at_first = xattr_of(group.path(0) + "/f", "trusted.glusterfs.dht.linkto");
      return Errno::ok;
    };
    EXPECT_TRUE(client.lookup("f"));
    settle();
    EXPECT_NE(at_first, "");
    graph->stop();
  }));
}

TEST_F(DisperseTest, WhatHealMakesHasTheTimesOfTheOthers) {
  SimGroup::Plan plan = four_and_two;
  plan.has_times = true;
  REQUIRE_BRICKS(simulate(7, plan, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(2);
    this_fiber::sleep_for(1s);
    Symlink link{.loc = Loc::of(client.root(), "link"), .linkname = "there"};
    Mknod fifo{.loc = Loc::of(client.root(), "fifo"), .mode = S_IFIFO | 0644};
    link.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    fifo.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    ASSERT_TRUE(client.send(link) && client.send(fifo));
    make_file(client, "file", "text");
    ASSERT_TRUE(client.mkdir(client.root(), "directory"));
    const auto time_of = [&](const char* name) { return client.lookup(name)->stat.mtime; };
    const std::vector<const char*> entries = {"link", "fifo", "file", "directory"};
    std::vector<FileTime> before;
    for (const char* entry : entries) before.push_back(time_of(entry));
    group.start(2);
    settle();
    heal_all(group);
    for (std::size_t i = 0; i < entries.size(); ++i) {
      EXPECT_TRUE(std::filesystem::exists(
          std::filesystem::symlink_status(group.path(2) + "/" + entries[i])));
      EXPECT_EQ(time_of(entries[i]).sec, before[i].sec) << entries[i];
      EXPECT_EQ(time_of(entries[i]).nsec, before[i].nsec) << entries[i];
    }
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
