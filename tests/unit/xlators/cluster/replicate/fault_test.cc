// A brick is lost at every point of a change's way. What was answered is there for every other
// client, whichever brick fails next; a brick that lacks it is never read from.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/loss_scenarios.h"
#include "tests/unit/xlators/cluster/common/lost_names.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

TEST_F(FaultTest, NoAnsweredChangeIsLostWithABrick) {
  for (const Scenario& scenario : scenarios())
    for (std::size_t brick = 0; brick < 3; ++brick)
      for (const Loss loss : {Loss::before, Loss::after}) {
        bool goes_on = true;
        for (std::size_t nth = 1; goes_on; ++nth)
          REQUIRE_BRICKS(simulate(
              nth, {}, [&](SimGroup& group) { goes_on = run(group, scenario, brick, nth, loss); }));
      }
}

/// The same with a brick down from the start, which may be any of the bricks; the loss of another
/// one may then be answered with an error, but what was answered stays.
TEST_F(FaultTest, NoAnsweredChangeIsLostWhileABrickIsAway) {
  for (const Scenario& scenario : scenarios())
    for (std::size_t away = 0; away < 3; ++away)
      REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        scenario.prepare(client);
        this_fiber::sleep_for(3s);
        group.stop(away);
        this_fiber::sleep_for(1s);
        SCOPED_TRACE(std::string(scenario.name) + " without brick " + std::to_string(away));
        const bool was_answered = scenario.act(client);
        EXPECT_TRUE(was_answered);
        end_of(group, *graph);
        check_with_each_down(group, scenario, was_answered, away);
        graph->stop();
      }));
}

/// The brick stays connected, so only the blame shows that it is behind.
TEST_F(FaultTest, ABrickThatFailsToLockIsNotReadAfterTheChange) {
  const SimGroup::Plan plan{.options = {{"read-subvolume-index", "2"}}};
  REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "old");
    const FdPtr fd = open_file(client, "f");
    ASSERT_TRUE(fd);
    settle();
    EXPECT_TRUE(client.send(Read{.fd = fd, .size = 100}));
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop.ends_with("inodelk") ? Errno::notconn : Errno::ok;
    };
    EXPECT_TRUE(client.write(fd, 0, "new"));
    const auto read = client.send(Read{.fd = fd, .size = 100});
    EXPECT_EQ(read ? read->data.to_string() : describe(read.error()), "new");

    Setxattr set{.loc = Loc::of(fd->inode())};
    set.dict.set_bytes(DictKey("user.colour"), "red");
    EXPECT_TRUE(client.send(set));
    EXPECT_TRUE(client.send(Getxattr{.loc = set.loc, .name_ = "user.colour"}));
    graph->stop();
  }));
}

TEST_F(FaultTest, AnInterruptedRenameDoesNotReplaceAFileThatWasWrittenSince) {
  for (std::size_t away = 0; away < 3; ++away)
    for (const std::size_t reached : {(away + 1) % 3, (away + 2) % 3})
      REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
        write_to_the_target_of_an_interrupted_rename(group, away, reached);
      }));
}

TEST_F(FaultTest, ARenameThatOnlyTheSecondOfTwoBricksHasDoneYieldsToALaterWrite) {
  const SimGroup::Plan plan{.bricks = 2, .options = {{"quorum-type", "auto"}}};
  REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "renamed.");
    make_file(client, "g", "old.");
    this_fiber::sleep_for(3s);
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(Rename{.from = named(client, "f"), .to = named(client, "g")}));
    SimGroup::gate(*graph, 0).before = {};
    group.stop(1);
    settle();
    EXPECT_TRUE(client.write(open_file(client, "g"), 4, "new."));
    this_fiber::sleep_for(3s);
    group.start(1);
    settle();
    heal_all(group);
    EXPECT_EQ(outcome_of(client.content("g")), "old.new.");
    EXPECT_EQ(outcome_of(client.content("f")), "renamed.");
    graph->stop();
  }));
}

TEST_F(FaultTest, ALookupThatTooFewBricksAnswerTellsNothing) {
  REQUIRE_BRICKS(simulate(21, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    settle();
    group.stop(1);
    group.stop(2);
    this_fiber::sleep_for(1s);
    const auto found = client.lookup("f");
    ASSERT_FALSE(found) << "the two that are away may have removed it";
    EXPECT_EQ(found.error(), Errno::notconn);
    EXPECT_TRUE(client.send(Lookup{.loc = Loc::of(client.root())}));
    graph->stop();
  }));
}

/// The one that was away lacks the xattr until it is healed, and takes what the others refuse.
TEST_F(FaultTest, AnXattrIsThereThatOneBrickLacks) {
  REQUIRE_BRICKS(simulate(21, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    settle();
    group.stop(1);
    this_fiber::sleep_for(1s);
    Setxattr set{.loc = Loc::of(client.inode(client.lookup("f")->stat)), .flags = XATTR_CREATE};
    set.dict.set_text(DictKey("user.k"), "1");
    ASSERT_TRUE(client.send(set));
    settle();
    group.start(1);
    this_fiber::sleep_for(3s);
    const auto again = client.send(set);
    ASSERT_FALSE(again);
    EXPECT_EQ(again.error(), Errno::exist);
    end_of(group, *graph);
    graph->stop();
  }));
}

/// It may have been made while that one was away.
TEST_F(FaultTest, AFileIsNotGoneThatOneBrickLacks) {
  REQUIRE_BRICKS(simulate(21, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    const auto found = client.lookup("f");
    ASSERT_TRUE(found);
    for (std::size_t brick = 0; brick < 3; ++brick)
      SimGroup::gate(*graph, brick).before = [brick](std::string_view fop) {
        if (fop != "open") return Errno::ok;
        return brick == 0 ? Errno::stale : Errno::notconn;
      };
    const auto opened =
        client.send(Open{.loc = Loc::of(client.inode(found->stat)), .flags = O_RDWR});
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error(), Errno::notconn);
    graph->stop();
  }));
}

TEST_F(FaultTest, NoBrickIsBlamedThatTheArbiterDoesNotBlame) {
  REQUIRE_BRICKS(simulate(22, {.has_arbiter = true}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    settle();
    const FdPtr fd = open_file(client, "f");
    ASSERT_TRUE(fd);
    group.stop(1);
    this_fiber::sleep_for(1s);
    // The mark comes with the lock: this is the blame.
    int count = 0;
    SimGroup::gate(*graph, 2).before = [&](std::string_view fop) {
      return fop == "fxattrop" && ++count > 0 ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.write(fd, 0, "y"));
    EXPECT_GT(count, 0);
    EXPECT_EQ(xattrs_of(group.path(0) + "/f").find("vol-client-1"), std::string::npos)
        << xattrs_of(group.path(0) + "/f");
    SimGroup::gate(*graph, 2).before = nullptr;
    graph->stop();
  }));
}

TEST_F(FaultTest, ARenameOntoTheSourcesOwnDirectoryIsRefused) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const auto made = client.mkdir(client.root(), "top");
    ASSERT_TRUE(made);
    const InodePtr top = client.inode(made->stat);
    ASSERT_TRUE(client.mkdir(top, "low"));
    const auto renamed =
        client.send(Rename{.from = Loc::of(top, "low"), .to = Loc::of(client.root(), "top", top)});
    ASSERT_FALSE(renamed);
    EXPECT_EQ(renamed.error().code, Errno::notempty);
    graph->stop();
  }));
}

/// One brick, being behind, takes a directory for empty that the others know is not.
TEST_F(FaultTest, WhatMostBricksRefuseIsRefused) {
  REQUIRE_BRICKS(simulate(23, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.mkdir(client.root(), "full"));
    make_file(client, client.inode(client.lookup("full")->stat), "f", "content");
    ASSERT_TRUE(client.mkdir(client.root(), "empty"));
    settle();
    // Nobody is blamed for it, so nothing tells beforehand.
    for (const char* name : {"/full/f", "/full"}) std::filesystem::remove(group.path(1) + name);
    ASSERT_EQ(::mkdir((group.path(1) + "/full").c_str(), 0755), 0);
    const auto renamed =
        client.send(Rename{.from = named(client, "empty"), .to = named(client, "full")});
    ASSERT_FALSE(renamed);
    EXPECT_EQ(renamed.error().code, Errno::notempty);
    EXPECT_EQ(client.content(client.inode(client.lookup("full")->stat), "f").value_or(""),
              "content");
    EXPECT_TRUE(client.lookup("empty"));
    graph->stop();
  }));
}

/// One copy has missed a change of mode. EACCES would tell the application that nothing has happened.
TEST_F(FaultTest, AChangeThatOneOfTwoBricksPermitsIsInDoubt) {
  REQUIRE_BRICKS(simulate(23, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "x");
    settle();
    group.stop(1);
    this_fiber::sleep_for(1s);
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop == "setxattr" ? Errno::acces : Errno::ok;
    };
    Setxattr set{.loc = Loc::of(client.inode(client.lookup("f")->stat))};
    set.dict.set_text(DictKey("user.k"), "1");
    const auto done = client.send(set);
    ASSERT_FALSE(done);
    EXPECT_EQ(done.error().code, Errno::io);
    graph->stop();
  }));
}

/// Of two bricks, neither is most: where no quorum is asked for, one success is enough.
TEST_F(FaultTest, OneOfTwoBricksIsNotMost) {
  REQUIRE_BRICKS(
      simulate(24, {.bricks = 2, .options = {{"quorum-type", "none"}}}, [](SimGroup& group) {
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        make_file(client, "f", "x");
        settle();
        SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
          return fop == "unlink" ? Errno::noent : Errno::ok;
        };
        EXPECT_TRUE(client.send(Unlink{.loc = named(client, "f")}));
        SimGroup::gate(*graph, 0).before = nullptr;
        settle();
        heal_all(group);
        this_fiber::sleep_for(3s);
        expect_equal_and_clean(group);
        EXPECT_EQ(client.lookup("f").error().code, Errno::noent);
        graph->stop();
      }));
}

/// Each brick lacks something of the directory that another one has, as after failures in turn. Heal can end that.
TEST_F(FaultTest, AChangeAwaitsHealWhereNoCopyIsGood) {
  REQUIRE_BRICKS(simulate(26, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(client.mkdir(client.root(), "d"));
    settle();
    graph->stop();
    const std::string one_change("\0\0\0\0\0\0\0\0\0\0\0\1", 12);
    for (std::size_t brick = 0; brick < 3; ++brick) {
      const std::string blamed = "trusted.afr." + SimGroup::child((brick + 1) % 3);
      ASSERT_EQ(::lsetxattr((group.path(brick) + "/d").c_str(), blamed.c_str(), one_change.data(),
                            one_change.size(), 0),
                0);
    }
    auto other = group.start_client();
    GroupClient later(*other, 1);
    this_fiber::sleep_for(1s);
    const auto directory = later.lookup("d");
    ASSERT_TRUE(directory);
    make_file(later, later.inode(directory->stat), "f", "content");
    settle();
    expect_equal_and_clean(group);
    other->stop();
  }));
}

/// The brick lacks the other name, and knows who lacks what of the file.
TEST_F(FaultTest, ABrickDoesNotLoseAFileWithTheOnlyNameThatItHas) {
  REQUIRE_BRICKS(simulate(25, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "old", "content");
    settle();
    std::ifstream keeps_its_number(group.path(2) + "/old");
    struct stat before{}, after{};
    ASSERT_EQ(::stat((group.path(2) + "/old").c_str(), &before), 0);
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop == "link" ? Errno::nospc : Errno::ok;
    };
    const InodePtr file = client.inode(client.lookup("old")->stat);
    ASSERT_TRUE(client.send(Link{.from = Loc::of(file), .to = Loc::of(client.root(), "new")}));
    SimGroup::gate(*graph, 2).before = nullptr;
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "old", file)}));
    settle();
    heal_all(group);
    this_fiber::sleep_for(3s);
    ASSERT_EQ(::stat((group.path(2) + "/new").c_str(), &after), 0);
    EXPECT_EQ(before.st_ino, after.st_ino);
    EXPECT_EQ(client.lookup("old").error().code, Errno::noent);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

/// Else heal would bring the name to light when clients have made it on another subvolume.
TEST_F(FaultTest, ARebalanceListsADirectoryWhenItsDoubtHasEnded) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const auto refuse = [](std::string_view fop) {
      return fop == "create" ? Errno::notconn : Errno::ok;
    };
    for (const std::size_t brick : {1, 2}) SimGroup::gate(*graph, brick).before = refuse;
    ASSERT_FALSE(client.create("f"));
    settle();
    const auto is_on = [&](std::size_t brick) {
      return std::filesystem::exists(group.path(brick) + "/f");
    };
    ASSERT_TRUE(is_on(0) && !is_on(1) && !is_on(2));
    Call call{.pid = pids::rebalance};
    Opendir open{.loc = Loc::of(client.root())};
    EXPECT_TRUE(graph->top().fop(call, open));
    EXPECT_TRUE(is_on(0) == is_on(1) && is_on(0) == is_on(2));
    graph->stop();
  }));
}

/// Distribute would look for the name, find it on one brick, and take the file for made.
TEST_F(FaultTest, ACreationInDoubtIsNotToldAsAChangeOfLayout) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    group.stop(0);
    ASSERT_EQ(::setxattr(group.path(0).c_str(), "user.layout", "new", 3, 0), 0);
    group.start(0);
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop == "mknod" ? Errno::notconn : Errno::ok;
    };
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | 0644};
    make.xdata.set_gfid(keys::gfid_req, Gfid{.bytes = {7, 7, 7}});
    make.xdata.set_text(keys::preop_parent_key, "user.layout");
    make.xdata.set_bytes(DictKey("user.layout"), "new");
    const auto made = client.send(make);
    EXPECT_TRUE(std::filesystem::exists(group.path(0) + "/f"));
    EXPECT_TRUE(!made && !made.error().xdata.contains(keys::preop_check_failed));
    graph->stop();
  }));
}

TEST_F(FaultTest, ARenameInDoubtIsNotToldAsAChangeOfLayout) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    for (const std::size_t brick : {0U, 1U}) {
      group.stop(brick);
      ASSERT_EQ(::setxattr(group.path(brick).c_str(), "user.layout", "new", 3, 0), 0);
      group.start(brick);
    }
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | 0644};
    make.xdata.set_gfid(keys::gfid_req, Gfid{.bytes = {7, 7, 7}});
    const auto made = client.send(make);
    ASSERT_TRUE(made);
    // Two bricks rename the file, but cannot blame the third.
    for (const std::size_t brick : {0U, 1U})
      SimGroup::gate(*graph, brick).before = [has_renamed = false](std::string_view fop) mutable {
        has_renamed = has_renamed || fop == "rename";
        return has_renamed && fop.ends_with("xattrop") ? Errno::notconn : Errno::ok;
      };
    Rename move{.from = Loc::of(client.root(), "f", client.inode(made->stat)),
                .to = Loc::of(client.root(), "g")};
    move.xdata.set_int(recycle::keep_key, 1);  // only such a rename has a condition on the layout
    move.xdata.set_text(keys::preop_parent_key, "user.layout");
    move.xdata.set_bytes(DictKey("user.layout"), "new");
    const auto moved = client.send(std::move(move));
    EXPECT_TRUE(std::filesystem::exists(group.path(0) + "/g"));
    EXPECT_TRUE(!moved && !moved.error().xdata.contains(keys::preop_check_failed));
    graph->stop();
  }));
}

TEST_F(FaultTest, AChangeOfAFileThatIsGoneSaysSo) {
  for (std::size_t away = 0; away <= 3; ++away)
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
      REQUIRE_BRICKS(
          simulate(seed, {}, [&](SimGroup& group) { change_a_file_that_is_gone(group, away); }));
}

TEST_F(FaultTest, AnOpenFileThatLostItsNameOnABrickGetsItBack) {
  for (std::size_t reached = 0; reached < 3; ++reached)
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
      REQUIRE_BRICKS(simulate(
          seed, {}, [&](SimGroup& group) { lose_a_name_of_an_open_file(group, reached); }));
}

TEST_F(FaultTest, AFileThatIsRemovedBetweenThePreOpAndTheBlameIsReportedAsGone) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "content");
    this_fiber::sleep_for(3s);
    group.stop(2);
    const InodePtr file = client.inode(client.lookup("f")->stat);
    for (const std::size_t brick : {0, 1})
      SimGroup::gate(*graph, brick).before = [xattrops = 0](std::string_view fop) mutable {
        return fop == "xattrop" && ++xattrops > 1 ? Errno::stale : Errno::ok;
      };
    Setxattr op{.loc = Loc::of(file)};
    op.dict.set_text(DictKey("user.a"), "b");
    const auto set = client.send(op);
    EXPECT_TRUE(!set && set.error() == Errno::stale) << (set ? "done" : describe(set.error()));
    graph->stop();
  }));
}

/// EBADFD tells an application that its descriptor will never work again.
TEST_F(FaultTest, ADescriptorThatOneBrickRejectsIsNotReportedAsBadWhenAnotherIsLost) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const FdPtr fd = client.create("f")->fd;
    this_fiber::sleep_for(5s);
    SimGroup::gate(*graph, 1).before = [](std::string_view) { return Errno::notconn; };
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop == "finodelk" ? Errno::badfd : Errno::ok;
    };
    const auto written = client.write(fd, 0, "content");
    EXPECT_TRUE(!written && written.error() == Errno::notconn)
        << (written ? "done" : describe(written.error()));
    graph->stop();
  }));
}

/// Such blame is recorded while one replica is still the linkto file of the symbolic link.
TEST_F(FaultTest, HealClearsTheBlameForTheDataOfASymbolicLink) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    Symlink link{.loc = Loc::of(client.root(), "link"), .linkname = "somewhere"};
    link.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    Xattrop blame{.loc = Loc::of(client.inode(client.send(link)->stat))};
    blame.dict.set_bytes(DictKey("trusted.afr." + SimGroup::child(2)),
                         std::string("\0\0\0\1\0\0\0\0\0\0\0\0", 12));
    for (const std::size_t brick : {0, 1}) {
      Call call;
      Xattrop own = blame;
      EXPECT_TRUE(SimGroup::gate(*graph, brick).fop(call, own));
    }
    this_fiber::sleep_for(3s);
    EXPECT_EQ(index_of(group.path(0)).size(), 1U);
    heal_all(group);
    expect_equal_and_clean(group);
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
