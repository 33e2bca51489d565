// Heal while another brick is away: those that are there are made equal, and what the one that is
// away lacks stays noted until it returns.
#include <sys/stat.h>
#include <sys/xattr.h>

#include <array>
#include <filesystem>
#include <sstream>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class HealWhileAwayTest : public GroupTest {
 public:
  static constexpr std::size_t returns = 1, away = 2;

  /// Of what a volume has; whom it blames, and what heal set aside, left out.
  static std::string content_of(const SimGroup& group, std::size_t brick) {
    std::istringstream lines(picture_of(group.path(brick), group.has_data(brick)));
    std::string content;
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with(".glusterfs-anonymous")) continue;
      const std::string_view blame = " trusted.afr.";
      for (std::size_t at; (at = line.find(blame)) != std::string::npos;)
        line.erase(at, line.find(' ', at + 1) - at);
      content += line + "\n";
    }
    return content;
  }
  /// The counter of `brick` for `blamed`, as words of data, metadata and entries.
  static std::string blame(const SimGroup& group, std::size_t brick, const std::string& path,
                           std::size_t blamed) {
    std::array<char, 12> value{};
    const std::string counter = "trusted.afr.vol-client-" + std::to_string(blamed);
    ::getxattr((group.path(brick) + "/" + path).c_str(), counter.c_str(), value.data(), 12);
    return fmt::format("{} {} {}", int{value[3]}, int{value[7]}, int{value[11]});
  }
  enum class ChangeWord { data, metadata, entry };
  static void add_blame(const SimGroup& group, std::size_t brick, const std::string& path,
                        std::size_t blamed, ChangeWord word) {
    std::array<char, 12> value{};
    value.at(4 * static_cast<std::size_t>(word) + 3) = 1;
    const std::string counter = "trusted.afr." + SimGroup::child(blamed);
    EXPECT_EQ(::setxattr((group.path(brick) + "/" + path).c_str(), counter.c_str(), value.data(),
                         value.size(), 0),
              0);
  }
  static void change_all(GroupClient& c, const std::string& mark) {
    const auto at = [&](const std::string& name) { return c.inode(c.lookup(name)->stat); };
    const auto rename = [&](const std::string& from, const std::string& to) {
      EXPECT_TRUE(
          c.send(Rename{.from = Loc::of(c.root(), from, at(from)), .to = Loc::of(c.root(), to)}));
    };
    ASSERT_TRUE(c.write(open_file(c, "written"), 4, mark));
    make_file(c, c.root(), "new-" + mark, "content");
    const auto directory = c.mkdir(c.root(), "dir-" + mark);
    ASSERT_TRUE(directory);
    make_file(c, c.inode(directory->stat), "inner", mark);
    make_file(c, at("kept"), "new-" + mark, mark);
    ASSERT_TRUE(c.send(Unlink{.loc = Loc::of(c.root(), "gone-" + mark)}));
    rename("from-" + mark, "to-" + mark);
    rename("moved-" + mark, "home-" + mark);
    Setattr chmod{.loc = Loc::of(at("mode")), .valid = setattr_valid::mode};
    chmod.stbuf.mode = S_IFREG | (mark == "one" ? 0600 : 0640);
    ASSERT_TRUE(c.send(chmod));
  }
  static void prepare(GroupClient& c) {
    for (const char* name : {"written", "mode", "gone-one", "gone-two", "from-one", "from-two"})
      make_file(c, c.root(), name, "old content");
    for (const char* name : {"kept", "moved-one", "moved-two"}) {
      const auto directory = c.mkdir(c.root(), name);
      ASSERT_TRUE(directory);
      make_file(c, c.inode(directory->stat), "inner", "old content");
    }
  }
};

/// A linkto file has the gfid of a file that went from here to another subvolume.
TEST_F(HealWhileAwayTest, WhatWasSetAsideDoesNotComeBackAsALinktoFile) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "old content");
    const Gfid gfid = client.lookup("f")->stat.gfid;
    this_fiber::sleep_for(3s);
    group.stop(returns);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    this_fiber::sleep_for(3s);
    group.stop(away);
    group.start(returns);
    settle();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(20s);
    Mknod linkto{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, gfid);
    linkto.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "elsewhere");
    linkto.xdata.set_text(keys::internal_fop, "yes");
    const auto made = client.send(linkto);
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_EQ(made->stat.size, 0u);
    group.start(away);
    this_fiber::sleep_for(30s);
    daemon->stop();
    expect_equal_and_clean(group);
    const auto found = client.lookup("f");
    ASSERT_TRUE(found) << describe(found.error());
    EXPECT_EQ(found->stat.size, 0u);
    EXPECT_EQ(found->stat.mode & 07777, std::uint32_t{S_ISVTX});
    graph->stop();
  }));
}

/// Brick 1 alone blames brick 0 for the data, and is lost while it gets the attributes from there.
TEST_F(HealWhileAwayTest, AHealThatLosesItsQuorumRecordsNoBlame) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "content");
    const Loc file = Loc::of(client.inode(client.lookup("f")->stat));
    settle();
    group.stop(returns);
    ASSERT_TRUE(
        client.send(Setattr{.loc = file, .stbuf = {.mode = 0600}, .valid = setattr_valid::mode}));
    settle();
    graph->stop();
    group.stop(away);
    add_blame(group, returns, "f", 0, ChangeWord::data);
    group.start(returns);
    auto daemon = start_daemon(group);
    bool has_mode = false, is_lost = false;
    SimGroup::gate(*daemon, 0).before = [](std::string_view fop) {
      return fop == "open" ? Errno::notconn : Errno::ok;
    };
    SimGroup::gate(*daemon, returns).before = [&](std::string_view fop) {
      has_mode |= fop == "setattr";
      is_lost |= has_mode && fop == "fsync";
      return is_lost ? Errno::notconn : Errno::ok;
    };
    this_fiber::sleep_for(20s);
    daemon->stop();
    EXPECT_TRUE(is_lost);
    EXPECT_EQ(blame(group, 0, "f", returns), "0 1 0");
    group.start(away);
    heal_all(group);
    expect_equal_and_clean(group);
  }));
}

TEST_F(HealWhileAwayTest, AChangeHealsADirectoryWhoseReplicasWereBlamedDuringTheWaitForItsLock) {
  REQUIRE_BRICKS(simulate(1, {.has_arbiter = true}, [](SimGroup& group) {
    auto graph = group.start_client({{"optimistic-change-log", "off"}});
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr directory = make_directory(client, client.root(), "d");
    settle();
    bool is_blamed = false;
    SimGroup::gate(*graph, 2).before = [&](std::string_view fop) {
      if (fop == "entrylk" && !std::exchange(is_blamed, true))
        for (const std::size_t brick : {0U, 1U}) add_blame(group, 2, "d", brick, ChangeWord::entry);
      return Errno::ok;
    };
    const auto made = client.mkdir(directory, "new");
    EXPECT_TRUE(made) << describe(made.error());
    EXPECT_TRUE(is_blamed);
    graph->stop();
  }));
}

TEST_F(HealWhileAwayTest, HealsThoseThatAreThere) {
  for (const char* granular : {"on", "off"})
    REQUIRE_BRICKS(
        simulate(1, {.options = {{"granular-entry-heal", granular}}}, [](SimGroup& group) {
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          prepare(client);
          this_fiber::sleep_for(3s);
          group.stop(returns);
          change_all(client, "one");
          this_fiber::sleep_for(3s);
          group.stop(away);
          group.start(returns);
          settle();
          auto daemon = start_daemon(group);
          this_fiber::sleep_for(20s);
          EXPECT_EQ(content_of(group, returns), content_of(group, 0))
              << "the other one has all of it";
          EXPECT_EQ(blame(group, 0, "written", returns), "0 0 0");
          // Changes go on; what the second one lacks is told by both.
          change_all(client, "two");
          this_fiber::sleep_for(20s);
          EXPECT_EQ(content_of(group, returns), content_of(group, 0));
          for (const std::size_t brick : {std::size_t{0}, returns})
            EXPECT_NE(blame(group, brick, "written", away), "0 0 0") << brick;
          daemon->stop();
          group.start(away);
          settle();
          heal_all(group);
          this_fiber::sleep_for(15s);
          expect_equal_and_clean(group);
          EXPECT_EQ(client.content("written").value_or("?"), "old twotent");
          graph->stop();
        }));
}

/// Brick 0 is there all the time, but behind with the file's data; brick 1 is behind with its name.
void leave_each_something(SimGroup& group, GroupClient& client) {
  make_file(client, client.root(), "f", "old content");
  const InodePtr f = client.inode(client.lookup("f")->stat);
  this_fiber::sleep_for(3s);
  group.stop(0);
  ASSERT_TRUE(client.write(open_file(client, "f"), 0, "NEW"));
  this_fiber::sleep_for(3s);
  group.start(0);
  GroupTest::settle();
  group.stop(1);
  ASSERT_TRUE(client.send(
      Rename{.from = Loc::of(client.root(), "f", f), .to = Loc::of(client.root(), "g")}));
  this_fiber::sleep_for(3s);
  group.stop(2);
  group.start(1);
  GroupTest::settle();
}

/// The copy that loses its name is the only one that is there with the data.
TEST_F(HealWhileAwayTest, AFileThatLosesItsNameKeepsItsData) {
  for (const char* sets_aside : {"yes", "no"})
    REQUIRE_BRICKS(
        simulate(1, {.options = {{"use-anonymous-inode", sets_aside}}}, [&](SimGroup& group) {
          SCOPED_TRACE(sets_aside);
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          leave_each_something(group, client);
          auto daemon = start_daemon(group);
          this_fiber::sleep_for(20s);
          if (sets_aside == std::string_view("yes")) {
            EXPECT_EQ(client.content("g").value_or("?"), "NEW content");
            EXPECT_EQ(content_of(group, 0), content_of(group, 1));
          } else {
            EXPECT_TRUE(std::filesystem::exists(group.path(1) + "/f")) << "it waits for brick 2";
          }
          daemon->stop();
          group.start(2);
          settle();
          heal_all(group);
          this_fiber::sleep_for(15s);
          expect_equal_and_clean(group);
          EXPECT_EQ(client.content("g").value_or("?"), "NEW content");
          graph->stop();
        }));
}

/// Where nothing can be set aside, only names that must go wait.
TEST_F(HealWhileAwayTest, NamesAreMadeWhereNothingIsSetAside) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"use-anonymous-inode", "no"}}}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    prepare(client);
    this_fiber::sleep_for(3s);
    group.stop(returns);
    make_file(client, client.root(), "new", "content");
    this_fiber::sleep_for(3s);
    group.stop(away);
    group.start(returns);
    settle();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(20s);
    EXPECT_EQ(content_of(group, returns), content_of(group, 0));
    EXPECT_EQ(blame(group, 0, "", returns), "0 0 0");
    daemon->stop();
    graph->stop();
  }));
}

/// "f" becomes a linkto file, of which one brick, which is there again, does not know.
void make_linkto_behind(SimGroup& group, GroupClient& client, std::size_t behind) {
  make_file(client, client.root(), "f", "");
  const InodePtr file = client.inode(client.lookup("f")->stat);
  Setxattr linkto{.loc = Loc::of(file)};
  linkto.dict.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-9");
  ASSERT_TRUE(client.send(linkto));
  this_fiber::sleep_for(3s);
  group.stop(behind);
  Setattr chmod{.loc = Loc::of(file), .valid = setattr_valid::mode};
  chmod.stbuf.mode = S_IFREG | S_ISVTX;
  ASSERT_TRUE(client.send(chmod));
  this_fiber::sleep_for(3s);
  group.start(behind);
}

Unlink unlink_of_linkto(GroupClient& client) {
  Unlink leave{.loc = Loc::of(client.root(), "f")};
  leave.xdata.set_int(DictKey("unlink-only-if-dht-linkto-file"), static_cast<std::int64_t>(1));
  return leave;
}

/// A brick whose copy is behind does not know that the file has become a linkto file.
TEST_F(HealWhileAwayTest, WhetherAFileMayGoIsAskedOfAGoodCopy) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_linkto_behind(group, client, returns);
    group.stop(away);
    settle();
    const auto removed = client.send(unlink_of_linkto(client));
    EXPECT_TRUE(removed) << describe(removed.error());
    for (const std::size_t brick : {std::size_t{0}, returns})
      EXPECT_FALSE(std::filesystem::exists(group.path(brick) + "/f")) << brick;
    graph->stop();
  }));
}

/// Who removes a linkto file may fail before anybody is blamed. What is left must be the linkto file, or nothing: a copy
/// that was behind would be taken for a file.
TEST_F(HealWhileAwayTest, ARemovalThatIsCutShortLeavesNoCopyThatWasBehind) {
  for (const std::size_t lost : {std::size_t{0}, away})
    REQUIRE_BRICKS(simulate(1, {.options = {{"granular-entry-heal", "on"}}}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_linkto_behind(group, client, returns);
      settle();
      Gate& gate = SimGroup::gate(*graph, lost);
      bool has_removed = false;
      gate.after = [&](std::string_view fop) {
        has_removed |= fop == "unlink";
        return Errno::ok;
      };
      gate.before = [&](std::string_view) {
        if (has_removed) group.stop(lost);
        return has_removed ? Errno::notconn : Errno::ok;
      };
      (void)client.send(unlink_of_linkto(client));  // whether it succeeds does not matter
      EXPECT_TRUE(has_removed);
      graph->stop();
      auto daemon = start_daemon(group);
      this_fiber::sleep_for(20s);
      group.start(lost);
      this_fiber::sleep_for(20s);
      daemon->stop();
      for (std::size_t brick = 0; brick < group.size(); ++brick) {
        struct stat st{};
        const bool is_there = ::stat((group.path(brick) + "/f").c_str(), &st) == 0;
        EXPECT_TRUE(!is_there || (st.st_mode & 07777) == S_ISVTX) << brick;
      }
    }));
}

/// Each of two bricks lacks something that was answered; the third one has all.
TEST_F(HealWhileAwayTest, WaitsForTheOnlyOneThatIsRight) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "....");
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}}) {
      this_fiber::sleep_for(3s);
      group.stop(brick);
      ASSERT_TRUE(client.write(open_file(client, "f"), brick, std::to_string(brick)));
      this_fiber::sleep_for(3s);
      group.start(brick);
      settle();
    }
    group.stop(2);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(20s);
    EXPECT_FALSE(client.content("f")) << "nobody who is there has both";
    Call mover{.pid = pids::rebalance};
    Lookup look{.loc = Loc::of(client.root(), "f")};
    const auto seen = graph->top().fop(mover, look);
    ASSERT_FALSE(seen) << "who moves files would take a copy that is behind for the file";
    EXPECT_EQ(seen.error(), Errno::notconn);
    EXPECT_NE(content_of(group, 0), content_of(group, 1));
    group.start(2);
    this_fiber::sleep_for(20s);
    daemon->stop();
    expect_equal_and_clean(group);
    EXPECT_EQ(client.content("f").value_or("?"), "01..");
    graph->stop();
  }));
}

/// The one that returns blames the one that was healed without it, and is blamed by it: until the third
/// is there again they serve what both have, and change nothing of the rest.
TEST_F(HealWhileAwayTest, NothingIsUndoneWhenTheSourceGoes) {
  for (const char* granular : {"on", "off"})
    REQUIRE_BRICKS(
        simulate(1, {.options = {{"granular-entry-heal", granular}}}, [](SimGroup& group) {
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          prepare(client);
          this_fiber::sleep_for(3s);
          group.stop(returns);
          change_all(client, "one");
          this_fiber::sleep_for(3s);
          group.start(returns);
          settle();
          group.stop(away);
          change_all(client, "two");
          this_fiber::sleep_for(3s);
          auto daemon = start_daemon(group);
          this_fiber::sleep_for(20s);
          const std::string right = content_of(group, 0);
          EXPECT_EQ(content_of(group, returns), right);
          group.stop(0);
          group.start(away);
          this_fiber::sleep_for(20s);
          EXPECT_FALSE(client.content("written")) << "nobody knows whose is right";
          EXPECT_EQ(content_of(group, returns), right);
          group.start(0);
          this_fiber::sleep_for(30s);
          daemon->stop();
          expect_equal_and_clean(group);
          EXPECT_EQ(content_of(group, 0), right);
          EXPECT_EQ(client.content("written").value_or("?"), "old twotent");
          graph->stop();
        }));
}

/// The client dies when only brick 0 has its write, and the healer when half of it is copied: brick 1
/// must not be taken for a good copy by those that meet it without brick 0.
TEST_F(HealWhileAwayTest, ACopyThatIsNotWholeBlamesItself) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "content");
    this_fiber::sleep_for(3s);
    const FdPtr fd = open_file(client, "f");
    SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
      if (fop != "write") return Errno::ok;
      this_fiber::sleep_for(100ms);
      for (std::size_t brick = 0; brick < group.size(); ++brick) {
        group.network.refuse(SimGroup::host(brick), true);
        group.network.cut(SimGroup::host(brick));
      }
      return Errno::notconn;
    };
    group.stop(away);
    EXPECT_FALSE(client.write(fd, 5 << 20, "more than heal appends under its lock"));
    graph->stop();
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      group.network.refuse(SimGroup::host(brick), false);

    auto daemon = start_daemon(group);
    std::string blame_when_cut;
    SimGroup::gate(*daemon, 1).before = [&](std::string_view fop) {
      if (fop != "ftruncate") return Errno::ok;
      blame_when_cut = blame(group, 1, "f", 1);
      return Errno::ok;
    };
    this_fiber::sleep_for(5s);
    EXPECT_EQ(blame_when_cut, "1 0 0");
    EXPECT_EQ(blame(group, 1, "f", 1), "0 0 0");
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}})
      EXPECT_NE(blame(group, brick, "f", away), "0 0 0") << "it may have more, or less";
    EXPECT_EQ(content_of(group, 0), content_of(group, 1));
    group.start(away);
    this_fiber::sleep_for(20s);
    daemon->stop();
    expect_equal_and_clean(group);
  }));
}

/// As glusterd leaves it when it has replaced a brick.
void empty_brick(const std::string& path) {
  for (const auto& entry : std::filesystem::directory_iterator(path))
    std::filesystem::remove_all(entry);
  ::chmod(path.c_str(), 0755);
  for (const char* name : {"trusted.afr.vol-client-0", "trusted.afr.vol-client-1",
                           "trusted.afr.vol-client-2", "trusted.glusterfs.mdata"})
    ::removexattr(path.c_str(), name);
  ::setxattr(path.c_str(), "trusted.afr.dirty", "\0\0\0\0\0\0\0\0\0\0\0\1", 12, 0);
}

/// Brick 1 was away when brick 0 was replaced, and is alone with it then.
TEST_F(HealWhileAwayTest, ANewBrickGivesNothingToOneThatDoesNotKnowOfIt) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    prepare(client);
    Setattr chmod{.loc = Loc::of(client.root()), .valid = setattr_valid::mode};
    chmod.stbuf.mode = S_IFDIR | 0700;
    ASSERT_TRUE(client.send(chmod));
    this_fiber::sleep_for(3s);
    const std::string right = content_of(group, 1);
    group.stop(1);
    group.stop(0);
    empty_brick(group.path(0));
    group.start(0);
    settle();
    GroupClient helper(*graph, static_cast<std::uint64_t>(pids::add_replica_mount));
    Setxattr mark{.loc = Loc::of(client.root())};
    mark.dict.set_text(DictKey("trusted.replace-brick"), SimGroup::child(0));
    ASSERT_TRUE(helper.send(mark));
    group.stop(2);
    group.start(1);
    settle();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(30s);
    EXPECT_EQ(content_of(group, 1), right);
    EXPECT_EQ(content_of(group, 0), right);
    for (const std::size_t brick : {0, 1}) {
      struct stat root{};
      ::stat(group.path(brick).c_str(), &root);
      EXPECT_EQ(root.st_mode & 07777, 0700u) << brick;
    }
    group.start(2);
    this_fiber::sleep_for(30s);
    daemon->stop();
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// Brick 0 still blames brick 1, which was healed without it; only 1 and 2 have the last changes; the disk of 2 is lost.
void lose_the_deciding_word(SimGroup& group, Graph& graph) {
  GroupClient client(graph, 1);
  this_fiber::sleep_for(1s);
  const auto change = [&](const char* content, std::uint32_t mode, std::uint32_t other_mode) {
    ASSERT_TRUE(client.write(open_file(client, "data"), 0, content));
    const FdPtr fd = open_file(client, "data");
    ASSERT_TRUE(client.send(Ftruncate{.fd = fd, .offset = std::string_view(content).size()}));
    for (const auto& [name, bits] : {std::pair("mode", mode), std::pair("alike", other_mode)}) {
      Setattr chmod{.loc = Loc::of(client.inode(client.lookup(name)->stat)),
                    .valid = setattr_valid::mode};
      chmod.stbuf.mode = S_IFREG | bits;
      ASSERT_TRUE(client.send(chmod));
    }
  };
  for (const char* name : {"data", "mode", "alike"}) make_file(client, client.root(), name, "old");
  this_fiber::sleep_for(3s);
  group.stop(1);
  change("longer, and older", 0640, 0600);
  this_fiber::sleep_for(3s);
  group.stop(0);
  group.start(1);
  GroupTest::settle();
  auto daemon = GroupTest::start_daemon(group);
  this_fiber::sleep_for(20s);
  daemon->stop();
  change("last", 0600, 0600);
  this_fiber::sleep_for(3s);
  group.stop(2);
  empty_brick(group.path(2));
  group.start(2);
  group.start(0);
  GroupTest::settle();
  GroupClient helper(graph, static_cast<std::uint64_t>(pids::add_replica_mount));
  Setxattr mark{.loc = Loc::of(client.root())};
  mark.dict.set_text(DictKey("trusted.replace-brick"), SimGroup::child(2));
  ASSERT_TRUE(helper.send(mark));
}

TEST_F(HealWhileAwayTest, TheOperatorDecidesWhereANewBrickCannotTellWhichBlameIsALeftover) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    lose_the_deciding_word(group, *graph);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(30s);
    GroupClient client(*graph, 1);
    const auto ask = [&](const char* name, Getxattr question) {
      question.loc = Loc::of(client.inode(client.lookup(name)->stat));
      const auto answer = client.send(question);
      return answer ? answer->dict : Dict();
    };
    EXPECT_EQ(client.content("data").value_or("unreadable"), "unreadable");
    EXPECT_EQ(ask("alike", {.name_ = "glusterfs.heal-info"}).get_text("heal-info"), "no-heal");
    for (const char* name : {"data", "mode"}) {
      EXPECT_EQ(ask(name, {.name_ = "glusterfs.heal-info"}).get_text("heal-info"),
                "split-brain-pending")
          << name;
      Getxattr decide{.name_ = "glusterfs.heal-sbrain"};
      decide.xdata.set_int(DictKey("heal-op"), 11);
      decide.xdata.set_text(DictKey("child-name"), SimGroup::child(1));
      EXPECT_FALSE(ask(name, decide).contains("sh-fail-msg")) << name;
    }
    this_fiber::sleep_for(30s);
    daemon->stop();
    EXPECT_EQ(client.content("data").value_or("?"), "last");
    EXPECT_EQ(client.lookup("mode")->stat.mode & 0777, 0600u);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// An arbiter makes names, and has nothing to fill the files with.
TEST_F(HealWhileAwayTest, AnArbiterGivesNamesWithoutData) {
  REQUIRE_BRICKS(simulate(1, {.has_arbiter = true}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    prepare(client);
    this_fiber::sleep_for(3s);
    group.stop(0);
    change_all(client, "one");
    this_fiber::sleep_for(3s);
    group.stop(1);
    group.start(0);
    settle();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(20s);
    EXPECT_TRUE(std::filesystem::exists(group.path(0) + "/to-one"));
    EXPECT_FALSE(client.content("written"));
    EXPECT_FALSE(client.content("new-one")) << "it is empty here";
    EXPECT_EQ(client.content("to-one").value_or("?"), "old content");
    group.start(1);
    this_fiber::sleep_for(30s);
    daemon->stop();
    expect_equal_and_clean(group);
    EXPECT_EQ(client.content("new-one").value_or("?"), "content");
    graph->stop();
  }));
}

/// A brick that was killed while it removed a file may keep its handle, and no name.
TEST_F(HealWhileAwayTest, AHandleWithoutANameKeepsNothingSetAside) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "content");
    this_fiber::sleep_for(3s);
    const std::string gfid = client.lookup("f")->stat.gfid.text();
    const auto handle_on = [&](std::size_t brick) {
      return fmt::format("{}/.glusterfs/{}/{}/{}", group.path(brick), gfid.substr(0, 2),
                         gfid.substr(2, 2), gfid);
    };
    const std::string kept = group.path(0) + "/.glusterfs/kept";
    std::filesystem::create_hard_link(handle_on(0), kept);  // so that the handle stays
    group.stop(returns);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    this_fiber::sleep_for(3s);
    std::filesystem::remove(kept);
    ASSERT_TRUE(std::filesystem::exists(handle_on(0)));
    group.start(returns);
    settle();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(20s);
    EXPECT_FALSE(std::filesystem::exists(group.path(returns) + "/f"));
    EXPECT_FALSE(std::filesystem::exists(handle_on(returns)));
    daemon->stop();
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
