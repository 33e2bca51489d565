// Heal of changes that were cut short where bricks are behind: most of all, of a rename when the only brick with a good
// copy of a directory was lost.
#include <sys/xattr.h>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"
#include "tests/unit/xlators/cluster/replicate/linkto_files.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class HealRenameTest : public GroupTest {
 public:
  static constexpr std::size_t good = 0;

  /// Each of the others lacks a name of the directory.
  static void leave_one_good(SimGroup& group, GroupClient& client, const InodePtr& directory,
                             std::size_t one = good) {
    for (std::size_t behind = 0; behind < group.size(); ++behind) {
      if (behind == one) continue;
      this_fiber::sleep_for(3s);
      group.stop(behind);
      make_file(client, directory, "missed-by-" + std::to_string(behind), "content");
      this_fiber::sleep_for(3s);
      group.start(behind);
      settle();
    }
  }
  static void leave_one_good(SimGroup& group, GroupClient& client) {
    leave_one_good(group, client, client.root());
  }
  /// All but the good brick carry it out.
  static void rename_without_good(SimGroup& group, GroupClient& client, const Loc& from,
                                  const std::string& to) {
    Gate& gate = SimGroup::gate(client.graph(), good);
    gate.before = [&](std::string_view fop) {
      if (fop != "rename") return Errno::ok;
      group.stop(good);
      return Errno::notconn;
    };
    EXPECT_FALSE(client.send(Rename{.from = from, .to = Loc::of(client.root(), to)}));
    gate.before = {};
    EXPECT_FALSE(group.is_up(good));
  }
  /// All bricks but one carry out that "from" becomes "to" in another directory.
  static void rename_without(std::size_t brick, Graph& graph, GroupClient& client,
                             const InodePtr& directory) {
    const InodePtr moved = client.inode(client.lookup("from")->stat);
    SimGroup::gate(graph, brick).before = [](std::string_view fop) {
      return fop == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(
        Rename{.from = Loc::of(client.root(), "from", moved), .to = Loc::of(directory, "to")}));
    SimGroup::gate(graph, brick).before = {};
    this_fiber::sleep_for(3s);
  }
  /// Only one brick gets the request.
  static void die_at_rename(SimGroup& group, Graph& graph, std::size_t done_by) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      if (brick != done_by)
        SimGroup::gate(graph, brick).before = [&group](std::string_view fop) {
          if (fop != "rename") return Errno::ok;
          this_fiber::sleep_for(100ms);
          for (std::size_t other = 0; other < group.size(); ++other) {
            group.network.refuse(SimGroup::host(other), true);
            group.network.cut(SimGroup::host(other));
          }
          return Errno::notconn;
        };
  }
  /// `away`: a brick that is not there when heal begins.
  static void heal(SimGroup& group, std::optional<std::size_t> away = {}) {
    if (away) group.stop(*away);
    group.start(good);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(30s);
    if (away) group.start(*away);
    this_fiber::sleep_for(30s);
    daemon->stop();
    expect_equal_and_clean(group);
  }
};

/// Both directories must count the same bricks, or one would undo the rename and the other finish it.
TEST_F(HealRenameTest, ABrickWhoseDirectoryIsBeingFilledCountsForARenameIntoIt) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "from", "first");
    leave_one_good(group, client, d);
    leave_one_good(group, client);
    const std::string path = group.path(1) + "/d", itself = "trusted.afr." + SimGroup::child(1);
    ASSERT_EQ(::setxattr(path.c_str(), itself.c_str(), "\0\0\0\0\0\0\0\0\0\0\0\1", 12, 0), 0);
    rename_without(good, *graph, client, d);
    EXPECT_FALSE(client.lookup("from"));  // which heals the old name first
    heal_all(group);
    EXPECT_EQ(client.content(d, "to").value_or(client.content("from").value_or("?")), "first");
    graph->stop();
  }));
}

/// Brick 2 alone has renamed the file, and is the only source of the old directory. The heal of the
/// new name heals the old name first, and then restores the replaced file.
TEST_F(HealRenameTest, TheOldNameDoesNotYieldToANewNameThatOneBrickHas) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "to", "replaced");
    leave_one_good(group, client);
    group.stop(1);
    make_file(client, d, "from", "renamed");
    this_fiber::sleep_for(3s);
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(
        client.send(Rename{.from = Loc::of(d, "from"), .to = Loc::of(client.root(), "to")}));
    SimGroup::gate(*graph, 0).before = {};
    this_fiber::sleep_for(3s);
    // A heal while brick 0 was away has blamed it for the change in doubt.
    const std::string path = group.path(2) + "/d", first = "trusted.afr." + SimGroup::child(0);
    EXPECT_EQ(::setxattr(path.c_str(), first.c_str(), "\0\0\0\0\0\0\0\0\0\0\0\1", 12, 0), 0);
    EXPECT_FALSE(std::filesystem::exists(path + "/from"));
    group.start(1);
    settle();
    EXPECT_TRUE(client.lookup("to"));
    heal_all(group);
    EXPECT_EQ(client.content(d, "from").value_or(client.content("to").value_or("?")), "renamed");
    graph->stop();
  }));
}

/// Neither was answered: a mkdir reached one brick, and a rename to that name another one.
TEST_F(HealRenameTest, TheDirectoryOfAFailedMkdirMakesNoSplitBrain) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "from", "first");
    const InodePtr file = client.inode(client.lookup("from")->stat);
    this_fiber::sleep_for(3s);
    group.stop(2);
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "mkdir" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.mkdir(d, "to"));
    SimGroup::gate(*graph, 0).before = {};
    EXPECT_FALSE(
        client.send(Rename{.from = Loc::of(client.root(), "from", file), .to = Loc::of(d, "to")}));
    ASSERT_TRUE(std::filesystem::is_regular_file(group.path(0) + "/d/to"));
    ASSERT_TRUE(std::filesystem::is_directory(group.path(1) + "/d/to"));
    group.start(2);
    settle();
    heal_all(group);
    expect_equal_and_clean(group);
    EXPECT_EQ(client.content(d, "to").value_or(client.content("from").value_or("?")), "first");
    graph->stop();
  }));
}

/// Another file gets the old name before heal: only the new one is left.
TEST_F(HealRenameTest, AFileWhoseOldNameIsTakenKeepsItsNewOne) {
  for (const bool has_arbiter : {false, true})
    for (const bool replaces : {false, true})
      REQUIRE_BRICKS(simulate(1, {.has_arbiter = has_arbiter}, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("arbiter {}, replaces {}", has_arbiter, replaces));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        const InodePtr d = make_directory(client, client.root(), "d");
        make_file(client, d, "from", "first");
        if (replaces) make_file(client, "to", "replaced");
        const InodePtr file = client.inode(client.lookup(d, "from")->stat);
        leave_one_good(group, client);
        rename_without_good(group, client, Loc::of(d, "from", file), "to");
        make_file(client, d, "from", "second");
        heal(group);
        EXPECT_EQ(client.content("to").value_or("?"), "first");
        EXPECT_EQ(client.content(d, "from").value_or("?"), "second");
        graph->stop();
      }));
}

/// Heal begins when one of the bricks that carried the rename out is away.
TEST_F(HealRenameTest, AFileKeepsANameWhileAnotherBrickIsAway) {
  for (const std::size_t away : {std::size_t{1}, std::size_t{2}})
    for (const bool takes_old_name : {false, true})
      REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} is away, takes {}", away, takes_old_name));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        const InodePtr d = make_directory(client, client.root(), "d");
        make_file(client, d, "from", "first");
        const InodePtr file = client.inode(client.lookup(d, "from")->stat);
        leave_one_good(group, client);
        rename_without_good(group, client, Loc::of(d, "from", file), "to");
        make_file(client, d, takes_old_name ? "from" : "other", "second");
        this_fiber::sleep_for(3s);
        heal(group, away);
        EXPECT_EQ(client.content("to").value_or("?"), "first");
        EXPECT_EQ(client.content(d, "from").value_or("none"), takes_old_name ? "second" : "none");
        graph->stop();
      }));
}

/// If heal restored the old name while a brick is away, the majority's new name would stay as well.
TEST_F(HealRenameTest, AMajoritysRenameIsNotHalfUndoneWhileOneOfItsBricksIsAway) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, d, "from", "first");
    const InodePtr file = client.inode(client.lookup(d, "from")->stat);
    leave_one_good(group, client, d);
    leave_one_good(group, client);
    rename_without_good(group, client, Loc::of(d, "from", file), "to");
    this_fiber::sleep_for(3s);
    group.stop(2);
    group.start(good);
    settle();
    (void)client.lookup(d, "from");  // This heals the name, or fails because the name must wait.
    this_fiber::sleep_for(3s);
    group.start(2);
    settle();
    heal_all(group);
    EXPECT_EQ(client.content("to").value_or("?"), "first");
    EXPECT_FALSE(client.lookup(d, "from"));
    graph->stop();
  }));
}

/// The file's new name cannot be healed before its old one.
TEST_F(HealRenameTest, AFileMovesIntoADirectoryThatHasTakenItsName) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 2}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "name", "content");
    const InodePtr file = client.inode(client.lookup("name")->stat);
    this_fiber::sleep_for(3s);
    group.stop(good);
    const Loc aside = Loc::of(client.root(), "aside", file);
    EXPECT_TRUE(client.send(Rename{.from = Loc::of(client.root(), "name", file), .to = aside}));
    const InodePtr directory = make_directory(client, client.root(), "name");
    EXPECT_TRUE(client.send(Rename{.from = aside, .to = Loc::of(directory, "file")}));
    heal(group);
    EXPECT_EQ(client.content(directory, "file").value_or("?"), "content");
    graph->stop();
  }));
}

TEST_F(HealRenameTest, ADirectoryWhoseOldNameIsTakenKeepsItsNewOne) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    const InodePtr moved = make_directory(client, d, "from");
    make_file(client, moved, "inner", "content");
    leave_one_good(group, client);
    rename_without_good(group, client, Loc::of(d, "from", moved), "to");
    make_file(client, d, "from", "second");
    heal(group);
    EXPECT_EQ(client.content(moved, "inner").value_or("?"), "content");
    EXPECT_EQ(client.lookup("to") ? client.lookup("to")->stat.gfid : Gfid::null(), moved->gfid());
    EXPECT_EQ(client.content(d, "from").value_or("?"), "second");
    graph->stop();
  }));
}

/// Bricks 0 and 1 saw a change begin that nobody saw end; 0 has the linkto file still that a link replaced.
TEST_F(HealRenameTest, ALinkIsNotTakenForTheLinktoFileThatItReplaced) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    replace_linkto(group, client, 0, S_IFLNK);
    constexpr std::string_view one_name("\0\0\0\0\0\0\0\0\0\0\0\1", 12);
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}})
      ASSERT_EQ(::setxattr(group.path(brick).c_str(), "trusted.afr.dirty", one_name.data(),
                           one_name.size(), 0),
                0);
    heal(group);
    const auto found = client.lookup("link");
    ASSERT_TRUE(found) << describe(found.error());
    EXPECT_TRUE(found->stat.is_link());
    graph->stop();
  }));
}

/// One of two bricks carried the rename out, and both names are healed at a time.
TEST_F(HealRenameTest, AnObjectHasOneNameWhenBothAreHealed) {
  for (const bool is_dir : {false, true})
    for (std::uint64_t seed = 1; seed <= 20; ++seed)
      REQUIRE_BRICKS(simulate(seed,
                              {.bricks = 2,
                               .options = {{"granular-entry-heal", "on"},
                                           {"quorum-type", "auto"},
                                           {"shd-max-threads", "4"}}},
                              [&](SimGroup& group) {
                                SCOPED_TRACE(is_dir);
                                auto graph = group.start_client();
                                GroupClient client(*graph, 1);
                                this_fiber::sleep_for(1s);
                                const InodePtr d = make_directory(client, client.root(), "d");
                                if (is_dir)
                                  make_directory(client, client.root(), "from");
                                else
                                  make_file(client, "from", "content");
                                rename_without(0, *graph, client, d);
                                heal(group);
                                EXPECT_NE(client.lookup("from").has_value(),
                                          client.lookup(d, "to").has_value());
                                graph->stop();
                              }));
}

/// Each of the two directories has its only good copy on another brick.
TEST_F(HealRenameTest, ARenameThatAllCarryOutSucceeds) {
  REQUIRE_BRICKS(simulate(1, {.options = {{"optimistic-change-log", "off"}}}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, d, "from", "content");
    const InodePtr file = client.inode(client.lookup(d, "from")->stat);
    leave_one_good(group, client);
    leave_one_good(group, client, d, 1);
    const auto renamed =
        client.send(Rename{.from = Loc::of(d, "from", file), .to = Loc::of(client.root(), "to")});
    EXPECT_TRUE(renamed) << describe(renamed.error());
    heal(group);
    EXPECT_EQ(client.content("to").value_or("?"), "content");
    EXPECT_FALSE(client.lookup(d, "from"));
    graph->stop();
  }));
}

/// One of two bricks carried the rename out, and the third stays away.
TEST_F(HealRenameTest, TwoBricksSettleARenameWithoutTheThird) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed)
    for (const std::size_t undone_by : {std::size_t{0}, std::size_t{1}})
      REQUIRE_BRICKS(simulate(seed, {}, [&](SimGroup& group) {
        SCOPED_TRACE(undone_by);
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        const InodePtr d = make_directory(client, client.root(), "d");
        make_file(client, "from", "content");
        this_fiber::sleep_for(3s);
        group.stop(2);
        rename_without(undone_by, *graph, client, d);
        auto daemon = start_daemon(group);
        this_fiber::sleep_for(15s);
        daemon->stop();
        const auto old_name = client.lookup("from"), new_name = client.lookup(d, "to");
        ASSERT_NE(old_name.has_value(), new_name.has_value());
        const InodePtr file = client.inode(old_name ? old_name->stat : new_name->stat);
        const Loc place = old_name ? Loc::of(client.root(), "from", file) : Loc::of(d, "to", file);
        const auto again = client.send(Rename{.from = place, .to = Loc::of(client.root(), "last")});
        EXPECT_TRUE(again) << describe(again.error());
        this_fiber::sleep_for(3s);
        group.start(2);
        heal(group);
        EXPECT_EQ(client.content("last").value_or("?"), "content");
        EXPECT_FALSE(client.lookup("from"));
        EXPECT_FALSE(client.lookup(d, "to"));
        graph->stop();
      }));
}

/// Two bricks have a name each that the file has lost, and no heal has been there.
TEST_F(HealRenameTest, AFileWithOneNameIsNotSaidToHaveTwo) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "first", "content");
    const InodePtr file = client.inode(client.lookup("first")->stat);
    const auto rename_without_brick = [&](std::size_t brick, const std::string& from,
                                          const Loc& to) {
      this_fiber::sleep_for(3s);
      group.stop(brick);
      EXPECT_TRUE(client.send(Rename{.from = Loc::of(client.root(), from, file), .to = to}));
      this_fiber::sleep_for(3s);
      group.start(brick);
      settle();
      EXPECT_TRUE(client.lookup(to.parent, to.name));
    };
    rename_without_brick(0, "first", Loc::of(client.root(), "second"));
    rename_without_brick(1, "second", Loc::of(d, "third"));
    EXPECT_EQ(client.lookup(d, "third")->stat.nlink, 1u);
    heal(group);
    graph->stop();
  }));
}

/// The client dies when the first or the last brick that is there has carried out that a file or directory replaces another.
TEST_F(HealRenameTest, AClientThatDiesLeavesOneObjectOfAName) {
  struct Case {
    std::size_t bricks;
    bool is_last_away;
  };
  for (const Case& one : {Case{2, false}, Case{3, false}, Case{3, true}})
    for (const bool is_dir : {false, true})
      for (const bool is_first : {false, true})
        for (const std::string granular : {"on", "off"})
          REQUIRE_BRICKS(simulate(
              1,
              {.bricks = one.bricks,
               .options = {{"granular-entry-heal", granular}, {"quorum-type", "auto"}}},
              [&](SimGroup& group) {
                SCOPED_TRACE(
                    fmt::format("{} bricks, last away {}, directory {}, first {}, granular {}",
                                one.bricks, one.is_last_away, is_dir, is_first, granular));
                auto graph = group.start_client();
                GroupClient client(*graph, 1);
                this_fiber::sleep_for(1s);
                const InodePtr d = make_directory(client, client.root(), "d");
                for (const auto& [parent, name] :
                     {std::pair(client.root(), "from"), std::pair(d, "to")})
                  if (is_dir)
                    make_directory(client, parent, name);
                  else
                    make_file(client, parent, name, name);
                const InodePtr moved = client.inode(client.lookup("from")->stat);
                if (is_dir) make_file(client, moved, "inner", "content");
                const InodePtr replaced = client.inode(client.lookup(d, "to")->stat);
                this_fiber::sleep_for(3s);
                const std::size_t last = one.bricks - 1;
                if (one.is_last_away) group.stop(last);
                die_at_rename(group, *graph, is_first ? 0 : last - one.is_last_away);
                EXPECT_FALSE(client.send(Rename{.from = Loc::of(client.root(), "from", moved),
                                                .to = Loc::of(d, "to", replaced)}));
                graph->stop();
                for (std::size_t brick = 0; brick < one.bricks; ++brick)
                  group.network.refuse(SimGroup::host(brick), false);
                if (one.is_last_away) group.start(last);
                heal_all(group);
                this_fiber::sleep_for(3s);
                expect_equal_and_clean(group);
              }));
}

/// Both names are in the directory of which one brick alone has a good copy.
TEST_F(HealRenameTest, AFileHasOneOfTwoNames) {
  for (const bool is_dir : {false, true})
    REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
      SCOPED_TRACE(is_dir);
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      if (is_dir)
        ASSERT_TRUE(client.mkdir(client.root(), "from"));
      else
        make_file(client, "from", "content");
      const InodePtr object = client.inode(client.lookup("from")->stat);
      leave_one_good(group, client);
      rename_without_good(group, client, Loc::of(client.root(), "from", object), "to");
      heal(group);
      EXPECT_NE(client.lookup("from").has_value(), client.lookup("to").has_value());
      graph->stop();
    }));
}

/// Heal cannot tell the lost name of a file with several from one that a client has unlinked.
TEST_F(HealRenameTest, AMinoritysRenameDoesNotReduceTheLinksOfAFile) {
  REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "to", "replaced");
    make_file(client, "other", "renamed");
    leave_one_good(group, client);
    group.stop(1);
    const InodePtr file = client.inode(client.lookup("other")->stat);
    EXPECT_TRUE(client.send(Link{.from = Loc::of(file), .to = Loc::of(d, "from")}));
    this_fiber::sleep_for(3s);
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(
        client.send(Rename{.from = Loc::of(d, "from"), .to = Loc::of(client.root(), "to")}));
    SimGroup::gate(*graph, 0).before = {};
    this_fiber::sleep_for(3s);
    // A heal while brick 0 was away has blamed it for the change in doubt.
    const std::string path = group.path(2) + "/d", first = "trusted.afr." + SimGroup::child(0);
    EXPECT_EQ(::setxattr(path.c_str(), first.c_str(), "\0\0\0\0\0\0\0\0\0\0\0\1", 12, 0), 0);
    group.start(1);
    settle();
    heal_all(group);
    EXPECT_EQ(client.content(d, "from").value_or(client.content("to").value_or("?")), "renamed");
    graph->stop();
  }));
}

TEST_F(HealRenameTest, TheReplicasHaveOneCtimeAfterAMinoritysChangeOfANameIsUndone) {
  for (const bool is_link : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "from", "content");
      leave_one_good(group, client);
      group.stop(1);
      SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
        return fop == "rename" || fop == "link" ? Errno::notconn : Errno::ok;
      };
      const Loc from = Loc::of(client.root(), "from", client.inode(client.lookup("from")->stat));
      const Loc to = Loc::of(client.root(), "to");
      EXPECT_FALSE(is_link ? client.send(Link{.from = from, .to = to}).has_value()
                           : client.send(Rename{.from = from, .to = to}).has_value());
      SimGroup::gate(*graph, 0).before = {};
      EXPECT_TRUE(std::filesystem::exists(group.path(2) + "/to"));
      this_fiber::sleep_for(3s);
      group.start(1);
      settle();
      heal_all(group);
      EXPECT_FALSE(std::filesystem::exists(group.path(2) + "/to"));
      const auto ctime_on = [&](std::size_t brick) {
        Call call;
        Lookup look{.loc = from};
        return SimGroup::gate(*graph, brick).fop(call, look).value().stat.ctime;
      };
      EXPECT_TRUE(ctime_on(0) == ctime_on(2) && ctime_on(1) == ctime_on(2)) << is_link;
      graph->stop();
    }));
}

/// The bricks that refuse the rename are lost before they can blame the one that has carried it out.
TEST_F(HealRenameTest, ARefusedRenameThatOneBrickHasCarriedOutIsHealed) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    make_file(client, "old", "content");
    const InodePtr directory = make_directory(client, client.root(), "d");
    settle();
    for (const std::size_t brick : {1U, 2U})
      SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
        if (fop == "rename") return Errno::noent;
        return fop == "xattrop" ? Errno::notconn : Errno::ok;
      };
    Rename op{.from = Loc::of(client.root(), "old"), .to = Loc::of(directory, "new")};
    op.from.inode = client.inode(client.lookup("old").value().stat);
    EXPECT_FALSE(client.send(op));
    EXPECT_TRUE(std::filesystem::exists(group.path(0) + "/d/new"));
    settle();
    heal_all(group);
    for (const char* name : {"/old", "/d/new"})
      EXPECT_EQ(std::filesystem::exists(group.path(0) + name),
                std::filesystem::exists(group.path(1) + name))
          << name;
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
