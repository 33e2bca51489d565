// Whose copy counts: heal takes nothing from a brick that is behind, and nothing is believed that it has half made.
#include <fcntl.h>
#include <sys/xattr.h>

#include <array>
#include <set>

#include "tests/unit/xlators/cluster/replicate/heal_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// Two bricks that blame each other for "f"; the first has "one", the second "second".
void split(SimGroup& group, GroupClient& client) {
  make_file(client, client.root(), "f", "old");
  const FdPtr fd = open_file(client, "f");
  this_fiber::sleep_for(3s);
  group.stop(1);
  this_fiber::sleep_for(1s);
  ASSERT_TRUE(client.write(fd, 0, "one"));
  this_fiber::sleep_for(3s);
  group.stop(0);
  group.start(1);
  GroupTest::settle();
  ASSERT_TRUE(client.write(fd, 0, "second"));
  this_fiber::sleep_for(3s);
  group.start(0);
  GroupTest::settle();
}

TEST_F(HealTest, GivesNoDataInSplitBrainAndHealsByPolicyOrRequest) {
  for (const std::string policy : {"none", "size"})
    REQUIRE_BRICKS(simulate(
        7, {.bricks = 2, .options = {{"favorite-child-policy", policy}}}, [&](SimGroup& group) {
          SCOPED_TRACE(policy);
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          split(group, client);
          const InodePtr inode = client.inode(client.lookup("f")->stat);
          const auto state =
              client.send(Getxattr{.loc = Loc::of(inode), .name_ = "glusterfs.heal-info"});
          ASSERT_TRUE(state);
          EXPECT_EQ(state->dict.get_text("heal-info"), "split-brain-pending");
          EXPECT_EQ(client.read(Fd::anonymous(inode, O_RDONLY)).has_value(), policy != "none");
          heal_all(group);
          if (policy == "none") {
            EXPECT_EQ(client.content("f").error().code, Errno::io) << "nobody said who is right";
            Getxattr ask{.loc = Loc::of(inode), .name_ = "glusterfs.heal-sbrain"};
            ask.xdata.set_int(DictKey("heal-op"), 11);
            ask.xdata.set_text(DictKey("child-name"), SimGroup::child(0));
            const auto answer = client.send(ask);
            ASSERT_TRUE(answer) << describe(answer.error());
            EXPECT_FALSE(answer->dict.contains("sh-fail-msg"));
          }
          EXPECT_EQ(client.content("f").value_or("?"), policy == "none" ? "one" : "second");
          heal_all(group);
          this_fiber::sleep_for(3s);
          expect_equal_and_clean(group);
          graph->stop();
        }));
}

TEST_F(HealTest, MarksABrickThatIsNew) {
  REQUIRE_BRICKS(simulate(8, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(2);
    this_fiber::sleep_for(1s);
    make_names(client);
    change_names(client);
    this_fiber::sleep_for(3s);
    // As if it were made anew: only the mark tells that all is lacking.
    for (std::size_t brick = 0; brick < 2; ++brick)
      ::removexattr(group.path(brick).c_str(), "trusted.afr.vol-client-2");
    group.start(2);
    settle();
    Setxattr mark{.loc = Loc::of(client.root())};
    mark.dict.set_text(DictKey("trusted.replace-brick"), SimGroup::child(2));
    EXPECT_EQ(client.send(mark).error().code, Errno::perm);
    GroupClient helper(*graph, static_cast<std::uint64_t>(pids::add_replica_mount));
    ASSERT_TRUE(helper.send(mark));
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// Two bricks are asked before the healer blames the third one, which answers when it has the file.
TEST_F(HealTest, WhatHealHasJustMadeIsNotBelieved) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client(), healer = group.start_client();
    GroupClient client(*graph, 1), other(*healer, 2);
    this_fiber::sleep_for(1s);
    group.stop(1);
    make_file(client, "f", "content");
    this_fiber::sleep_for(3s);
    group.start(1);
    settle();
    bool is_made = false;
    std::string self_blame(12, '\0');
    SimGroup::gate(*healer, 1).after = [&](std::string_view fop) {
      if (fop != "mknod") return Errno::ok;
      is_made = true;
      ::getxattr((group.path(1) + "/f").c_str(), "trusted.afr.vol-client-1", self_blame.data(), 12);
      this_fiber::sleep_for(1s);
      return Errno::ok;
    };
    SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
      while (fop == "lookup" && !is_made) this_fiber::sleep_for(1ms);
      return Errno::ok;
    };
    {
      Nursery work;
      work.spawn([&] {
        this_fiber::sleep_for(100ms);
        EXPECT_TRUE(other.lookup("f"));
      });
      const auto found = client.lookup("f");
      ASSERT_TRUE(found) << describe(found.error());
      EXPECT_EQ(found->stat.size, 7u);
      for (int i = 0; i < 3; ++i) EXPECT_EQ(client.content("f").value_or(""), "content");
      work.join();
    }
    EXPECT_EQ(self_blame, std::string("\0\0\0\1\0\0\0\1\0\0\0\0", 12));
    heal_all(group);
    this_fiber::sleep_for(3s);
    expect_equal_and_clean(group);
    healer->stop();
    graph->stop();
  }));
}

/// One brick has the latest mode, the others have the data. Who moves files goes by what a change tells of the mode before.
TEST_F(HealTest, ModeAndSizeMayComeFromDifferentBricks) {
  const OptionMap options{{"data-self-heal", "off"}, {"metadata-self-heal", "off"}};
  REQUIRE_BRICKS(simulate(1, {.options = options}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    settle();
    const InodePtr inode = client.inode(client.lookup("f")->stat);
    const auto without = [&](std::size_t brick, const std::function<void()>& change) {
      group.stop(brick);
      this_fiber::sleep_for(1s);
      change();
      this_fiber::sleep_for(3s);
      group.start(brick);
      settle();
    };
    const auto change_mode = [&](std::uint32_t mode) {
      Setattr set{.loc = Loc::of(inode), .valid = setattr_valid::mode};
      set.stbuf.mode = S_IFREG | mode;
      return client.send(set);
    };
    without(0, [&] { ASSERT_TRUE(client.write(Fd::anonymous(inode, O_RDWR), 0, "content")); });
    without(1, [&] { ASSERT_TRUE(change_mode(0640)); });
    without(2, [&] { ASSERT_TRUE(change_mode(0604)); });
    const auto seen = client.send(Stat{.loc = Loc::of(inode)});
    ASSERT_TRUE(seen) << describe(seen.error());
    EXPECT_EQ(seen->stat.mode & 07777, 0604u);
    EXPECT_EQ(seen->stat.size, 7u);
    // One of the two that have the data is lost as it is asked.
    int lost = 0;
    for (const std::size_t brick : {1, 2})
      SimGroup::gate(*graph, brick).before = [&](std::string_view fop) {
        return fop == "stat" && lost++ == 0 ? Errno::notconn : Errno::ok;
      };
    const auto from_other = client.send(Stat{.loc = Loc::of(inode)});
    ASSERT_TRUE(from_other) << describe(from_other.error());
    EXPECT_EQ(from_other->stat.size, 7u);
    EXPECT_EQ(lost, 2);
    for (const std::size_t brick : {1, 2}) SimGroup::gate(*graph, brick).before = {};
    const auto changed = change_mode(0600);
    ASSERT_TRUE(changed) << describe(changed.error());
    EXPECT_EQ(changed->prestat.mode & 07777, 0604u);
    EXPECT_EQ(changed->prestat.size, 7u);
    EXPECT_EQ(changed->poststat.size, 7u);
    graph->stop();
  }));
}

/// Heal blames a replica that lacks this much, because it cannot complete it under the lock.
constexpr std::size_t long_gap_bytes = 5 << 20;

/// Else clients that do not reach the source take the cut copy for a good one, should heal die.
TEST_F(HealTest, BeforeACopyIsCutAllBlameIt) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    this_fiber::sleep_for(3s);
    const FdPtr fd = open_file(client, "f");
    // The client dies when brick 0 has the write, and the others only the mark.
    auto refuse_all = [&](bool refuses) {
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        group.network.refuse(SimGroup::host(brick), refuses);
    };
    for (const std::size_t brick : {1, 2})
      SimGroup::gate(*graph, brick).before = [&](std::string_view fop) {
        if (fop != "write") return Errno::ok;
        this_fiber::sleep_for(100ms);
        refuse_all(true);
        for (std::size_t other = 0; other < group.size(); ++other)
          group.network.cut(SimGroup::host(other));
        return Errno::notconn;
      };
    EXPECT_FALSE(client.write(fd, long_gap_bytes, "longer content"));
    graph->stop();
    refuse_all(false);

    auto daemon =
        group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
    std::set<std::string> blames;  // "witness blames sink"
    for (std::size_t sink = 0; sink < group.size(); ++sink)
      SimGroup::gate(*daemon, sink).before = [&, sink](std::string_view fop) {
        if (fop != "ftruncate") return Errno::ok;
        const std::string counter = "trusted.afr.vol-client-" + std::to_string(sink);
        for (std::size_t witness = 0; witness < group.size(); ++witness) {
          std::array<char, 12> value{};
          ::getxattr((group.path(witness) + "/f").c_str(), counter.c_str(), value.data(), 12);
          if (value[3] != 0) blames.insert(fmt::format("{} blames {}", witness, sink));
        }
        return Errno::ok;
      };
    this_fiber::sleep_for(5s);
    EXPECT_EQ(blames,
              (std::set<std::string>{"0 blames 1", "0 blames 2", "1 blames 2", "2 blames 1"}));
    daemon->stop();
    expect_equal_and_clean(group);
  }));
}

/// Brick 0 is away, and brick 2 lacks an xattr: brick 1 has the only good copy when the file is to go, or to be replaced.
TEST_F(HealTest, AFileThatIsNotRemovedHasItsAnsweredChanges) {
  for (const bool is_replaced : {false, true})
    REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
      SCOPED_TRACE(is_replaced);
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "content");
      make_file(client, "other", "other content");
      const auto at = [&](const std::string& name) {
        return Loc::of(client.root(), name, client.inode(client.lookup(name)->stat));
      };
      const auto mark_without = [&](std::size_t brick, const std::string& xattr) {
        this_fiber::sleep_for(3s);
        group.stop(brick);
        Setxattr mark{.loc = Loc::of(at("f").inode)};
        mark.dict.set_text(DictKey(xattr), "yes");
        EXPECT_TRUE(client.send(mark));
        this_fiber::sleep_for(3s);
      };
      mark_without(2, "user.first");
      group.start(2);
      settle();
      mark_without(0, "user.second");
      SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
        return fop == "unlink" || fop == "rename" ? Errno::notconn : Errno::ok;
      };
      if (is_replaced)
        EXPECT_FALSE(client.send(Rename{.from = at("other"), .to = at("f")}));
      else
        EXPECT_FALSE(client.send(Unlink{.loc = at("f")}));
      SimGroup::gate(*graph, 2).before = {};
      this_fiber::sleep_for(3s);
      group.start(0);
      settle();
      heal_all(group);
      ASSERT_EQ(client.content("f").value_or("none"), "content");
      for (const std::string xattr : {"user.first", "user.second"})
        EXPECT_TRUE(client.send(Getxattr{.loc = Loc::of(at("f").inode), .name_ = xattr})) << xattr;
      graph->stop();
    }));
}

/// Both bricks have the file, but brick 1 was lost before its mark was taken away: heal chooses it for the source.
class HealOfTwoTest : public HealTest {
 public:
  static constexpr std::size_t source = 1, sink = 0;

  static void leave_mark(SimGroup& group, Graph& graph, GroupClient& client) {
    make_file(client, "f", "content");
    SimGroup::gate(graph, source).before = [&](std::string_view fop) {
      if (fop != "fxattrop" && fop != "xattrop") return Errno::ok;
      group.stop(source);
      return Errno::notconn;
    };
    this_fiber::sleep_for(3s);
    EXPECT_FALSE(group.is_up(source));
    SimGroup::gate(graph, source).before = {};
    std::filesystem::resize_file(group.path(source) + "/f", long_gap_bytes);
    group.start(source);
    settle();
  }
  static bool blames_sink(const SimGroup& group, std::size_t witness) {
    std::array<char, 12> value{};
    ::getxattr((group.path(witness) + "/f").c_str(), "trusted.afr.vol-client-0", value.data(), 12);
    return value[3] != 0;
  }
};

TEST_F(HealOfTwoTest, WhatTheFirstAnswersAloneIsNotLostToTheSourceOfAHeal) {
  REQUIRE_BRICKS(
      simulate(1, {.bricks = 2, .options = {{"quorum-type", "auto"}}}, [&](SimGroup& group) {
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        leave_mark(group, *graph, client);
        auto daemon = group.start_client(
            {{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
        SimGroup::gate(*daemon, sink).before = [&](std::string_view) {
          if (!blames_sink(group, source)) return Errno::ok;
          if (group.is_up(source)) group.stop(source);
          return Errno::notconn;
        };
        this_fiber::sleep_for(5s);
        daemon->stop();
        EXPECT_FALSE(group.is_up(source));
        const InodePtr file = client.inode(client.lookup("f")->stat);
        EXPECT_TRUE(client.send(Truncate{.loc = Loc::of(file), .offset = 3}));
        this_fiber::sleep_for(3s);
        group.start(source);
        settle();
        heal_all(group);
        EXPECT_EQ(client.content("f").value_or("?"), "con");
        graph->stop();
        expect_equal_and_clean(group);
      }));
}

/// It is longer for a moment than what has been copied to it.
TEST_F(HealOfTwoTest, WhatIsHalfCopiedIsNotReadWhenTheSourceIsLost) {
  for (const std::string type : {"auto", "none"})
    REQUIRE_BRICKS(
        simulate(1, {.bricks = 2, .options = {{"quorum-type", type}}}, [&](SimGroup& group) {
          SCOPED_TRACE(type);
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          make_file(client, "f", "content");
          this_fiber::sleep_for(3s);
          SimGroup::gate(*graph, sink).before = [&](std::string_view fop) {
            return fop == "write" ? Errno::notconn : Errno::ok;
          };
          (void)client.write(open_file(client, "f"), long_gap_bytes, "end");
          SimGroup::gate(*graph, sink).before = {};
          this_fiber::sleep_for(3s);
          auto daemon = group.start_client(
              {{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
          SimGroup::gate(*daemon, sink).after = [&](std::string_view fop) {
            if (fop == "ftruncate") group.stop(source);
            return group.is_up(source) ? Errno::ok : Errno::notconn;
          };
          this_fiber::sleep_for(5s);
          daemon->stop();
          EXPECT_FALSE(group.is_up(source));
          EXPECT_FALSE(client.content("f"));
          group.start(source);
          settle();
          heal_all(group);
          EXPECT_EQ(client.read(open_file(client, "f"), long_gap_bytes).value_or("?"), "end");
          graph->stop();
          expect_equal_and_clean(group);
        }));
}

}  // namespace
}  // namespace ashlar
