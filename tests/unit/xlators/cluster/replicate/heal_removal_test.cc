// Removals that were cut short while bricks are behind: nothing that was answered goes with them.
#include <sys/xattr.h>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/loss_scenarios.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

class HealRemovalTest : public GroupTest {
 public:
  void with_three_bricks(const std::function<void(GroupClient&)>& body) {
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& simulated) {
      group = &simulated;
      graph = simulated.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      body(client);
      std::exchange(graph, {})->stop();
    }));
  }
  void while_away(std::size_t brick, const std::function<void()>& work) {
    this_fiber::sleep_for(3s);
    group->stop(brick);
    work();
    this_fiber::sleep_for(3s);
    group->start(brick);
    settle();
  }
  /// The request is lost on its way to these bricks.
  template <class F>
  void cut_short(GroupClient& client, const F& op, std::initializer_list<std::size_t> lost) {
    for (const std::size_t brick : lost)
      SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
        return fop == F::name ? Errno::notconn : Errno::ok;
      };
    EXPECT_FALSE(client.send(op));
    for (const std::size_t brick : lost) SimGroup::gate(*graph, brick).before = {};
  }

  /// As if heal had repaired the accused brick while brick 2 was down.
  void blame_on_last_brick(const InodePtr& directory, std::size_t accused) const {
    Call call;
    Xattrop op{.loc = Loc::of(directory)};
    op.dict.set_bytes(DictKey("trusted.afr." + SimGroup::child(accused)),
                      std::string(11, '\0') + '\1');
    ASSERT_TRUE(SimGroup::gate(*graph, 2).fop(call, op));
  }
  static void set_mode(GroupClient& client, std::uint32_t mode) {
    Setattr change{.loc = Loc::of(named(client, "f").inode), .valid = setattr_valid::mode};
    change.stbuf.mode = S_IFREG | mode;
    ASSERT_TRUE(client.send(change));
  }
  static void set_linkto(GroupClient& client) {
    Setxattr mark{.loc = Loc::of(named(client, "f").inode)};
    mark.dict.set_text(keys::dht_linkto, "vol-replicate-1");
    ASSERT_TRUE(client.send(mark));
  }
  static Unlink removal_of_linkto(GroupClient& client) {
    Unlink remove{.loc = named(client, "f")};
    remove.xdata.set_int(DictKey("unlink-only-if-dht-linkto-file"), 1);
    return remove;
  }

  SimGroup::Plan plan;
  SimGroup* group = nullptr;
  std::unique_ptr<Graph> graph;
};

TEST_F(HealRemovalTest, AFileThatStaysHasAllWrites) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    while_away(1, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new")); });
    while_away(0, [&] { make_file(client, "missed-by-0", ""); });
    while_away(2, [&] { make_file(client, "missed-by-2", ""); });
    cut_short(client, Unlink{.loc = named(client, "f")}, {1});
    heal_all(*group);
    expect_content(client, "f", "new", absent, false);
  });
}

/// No brick has been away, so the daemon would fill the replica only after its timeout.
TEST_F(HealRemovalTest, AClientThatUndoesAnInterruptedUnlinkAlsoRestoresTheData) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "data");
    this_fiber::sleep_for(3s);
    cut_short(client, Unlink{.loc = named(client, "f")}, {1, 2});
    ASSERT_FALSE(std::filesystem::exists(group->path(0) + "/f"));
    ASSERT_TRUE(client.lookup("f"));
    this_fiber::sleep_for(1s);
    EXPECT_EQ(std::filesystem::file_size(group->path(0) + "/f"), 4U);
  });
}

TEST_F(HealRemovalTest, AFileDoesNotComeBackOutOfAnOldCopy) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    while_away(1, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new")); });
    // Nobody gets to blame the brick that has missed the removal.
    for (const std::size_t brick : {0u, 2u})
      SimGroup::gate(*graph, brick).after = [](std::string_view fop) {
        return fop == "unlink" ? Errno::notconn : Errno::ok;
      };
    cut_short(client, Unlink{.loc = named(client, "f")}, {1});
    heal_all(*group);
    expect_content(client, "f", "new", absent, false);
  });
}

TEST_F(HealRemovalTest, AFileDoesNotComeBackOutOfCopiesThatBlameEachOther) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    while_away(0, [&] {
      set_mode(client, 0600);
      // What a change leaves that was given up when one brick had heard who is away.
      const std::string path = group->path(0) + "/f", other = "trusted.afr." + SimGroup::child(1);
      ASSERT_EQ(::setxattr(path.c_str(), other.c_str(), "\0\0\0\0\0\0\0\1\0\0\0\0", 12, 0), 0);
      cut_short(client, Unlink{.loc = named(client, "f")}, {1});
    });
    heal_all(*group);
    const auto found = client.lookup("f");
    EXPECT_TRUE(found ? (found->stat.mode & 0777) == 0600 : found.error() == Errno::noent);
  });
}

TEST_F(HealRemovalTest, ABrickThatIsBehindAndDiesStopsNoRemoval) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    while_away(1, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new")); });
    SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
      if (fop == "unlink") group->stop(1);
      return Errno::ok;
    };
    EXPECT_TRUE(client.send(Unlink{.loc = named(client, "f")}));
    group->start(1);
    heal_all(*group);
    expect_name(client, "f", false, true);
  });
}

TEST_F(HealRemovalTest, NoOldCopyGoesWhereTheGoodOneRefuses) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    set_linkto(client);
    while_away(1, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new")); });
    while_away(2, [&] {
      Unlink remove{.loc = named(client, "f")};
      remove.xdata.set_int(unlink_keys::no_linkto, 1);
      const auto removed = client.send(remove);
      EXPECT_TRUE(!removed && removed.error() == Errno::busy);
      EXPECT_TRUE(std::filesystem::exists(group->path(1) + "/f"));
    });
  });
}

TEST_F(HealRemovalTest, TheOnlyGoodCopyOfALinktoFileGoesLast) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "");
    while_away(0, [&] { set_linkto(client); });
    while_away(2, [&] {
      set_mode(client, S_ISVTX);
      cut_short(client, removal_of_linkto(client), {0});
      EXPECT_TRUE(std::filesystem::exists(group->path(1) + "/f"));
    });
  });
}

TEST_F(HealRemovalTest, OneBrickAloneDoesNotTellThatAFileIsALinktoFile) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "data");
    set_linkto(client);
    set_mode(client, S_ISVTX);
    const Unlink remove = removal_of_linkto(client);
    while_away(0, [&] { set_mode(client, 0644); });
    while_away(2, [&] {
      SimGroup::gate(*graph, 1).before = [looks = 0](std::string_view fop) mutable {
        // The second look is the one that asks what the file is.
        return fop == "lookup" && ++looks == 2 ? Errno::notconn : Errno::ok;
      };
      EXPECT_FALSE(client.send(remove));
      SimGroup::gate(*graph, 1).before = {};
    });
    EXPECT_EQ(outcome_of(client.content("f")), "data");
  });
}

TEST_F(HealRemovalTest, ALinktoFileIsOneWhileItsCopiesBlameEachOther) {
  for (const std::size_t marked : {0, 1, 2})
    with_three_bricks([&](GroupClient& client) {
      make_file(client, "f", "");
      set_mode(client, S_ISVTX);
      for (const std::size_t brick : {0, 1, 2})
        while_away(brick, [&] {
          const std::string path = group->path(brick) + "/f";
          const std::string next = "trusted.afr." + SimGroup::child((brick + 1) % 3);
          ASSERT_EQ(::setxattr(path.c_str(), next.c_str(), "\0\0\0\0\0\0\0\1\0\0\0\0", 12, 0), 0);
          if (brick != marked) return;
          ASSERT_EQ(::setxattr(path.c_str(), "trusted.glusterfs.dht.linkto", "other", 6, 0), 0);
        });
      Lookup look{.loc = Loc::of(client.root(), "f")};
      look.xdata.set_int(keys::dht_linkto, 256);
      const auto found = client.send(look);
      EXPECT_TRUE(found && found->xdata.contains(keys::dht_linkto)) << marked;
    });
}

TEST_F(HealRemovalTest, TwoBricksThatAreBehindTellALinkFromARemoval) {
  plan.options = {{"granular-entry-heal", "on"}};
  for (const bool is_removed : {false, true})
    with_three_bricks([&](GroupClient& client) {
      make_file(client, "f", "");
      const Link link{.from = Loc::of(named(client, "f").inode), .to = Loc::of(client.root(), "g")};
      ASSERT_TRUE(!is_removed || client.send(link));
      while_away(1, [&] { make_file(client, "missed-by-1", ""); });
      while_away(2, [&] {
        ASSERT_TRUE(is_removed ? client.send(Unlink{.loc = link.to}).has_value()
                               : client.send(link).has_value());
      });
      while_away(0, [&] {
        const auto found = client.lookup("f");
        ASSERT_TRUE(found);
        EXPECT_EQ(found->stat.nlink, is_removed ? 1u : 2u);
      });
    });
}

TEST_F(HealRemovalTest, AnEmptyCopyThatIsBehindDoesNotTakeADirectoryAlong) {
  with_three_bricks([&](GroupClient& client) {
    const InodePtr directory = make_directory(client, client.root(), "d");
    make_file(client, directory, "old", "");
    while_away(2, [&] {
      make_file(client, "missed-by-2", "");
      ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(directory, "old")}));
    });
    while_away(0, [&] { make_file(client, directory, "new", "text"); });
    while_away(1, [&] {
      EXPECT_FALSE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
      EXPECT_TRUE(client.lookup("d"));
    });
    heal_all(*group);
    EXPECT_EQ(outcome_of(client.content(directory, "new")), "text");
  });
}

TEST_F(HealRemovalTest, AStaleArbiterDoesNotCostTheOnlyGoodReplicaOfADirectory) {
  plan.has_arbiter = true;
  with_three_bricks([&](GroupClient& client) {
    const InodePtr directory = make_directory(client, client.root(), "d");
    make_file(client, directory, "old", "text");
    while_away(1, [&] {
      make_file(client, directory, "missed-by-1", "");
      ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(directory, "missed-by-1")}));
    });
    while_away(2, [&] { ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(directory, "old")})); });
    while_away(1, [&] {
      EXPECT_FALSE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
      EXPECT_TRUE(std::filesystem::exists(group->path(0) + "/d"));
    });
    heal_all(*group);
    EXPECT_EQ(outcome_of(client.content(directory, "old")), absent);
    EXPECT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
  });
}

/// The removed replica would take its blame of the absent brick with it.
TEST_F(HealRemovalTest, ReplicasThatAnInterruptedChangeHasLeftDifferentKeepTheirDirectory) {
  with_three_bricks([&](GroupClient& client) {
    const InodePtr directory = make_directory(client, client.root(), "d");
    make_file(client, directory, "last", "");
    while_away(2, [&] {
      cut_short(client, Unlink{.loc = Loc::of(directory, "last")}, {1});
      EXPECT_FALSE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
      EXPECT_TRUE(std::filesystem::exists(group->path(0) + "/d"));
    });
  });
}

TEST_F(HealRemovalTest, TheRefusalOfAReplicaCountsOnceAnotherProcessHasHealedIt) {
  plan.has_arbiter = true;
  with_three_bricks([&](GroupClient& client) {
    const InodePtr directory = make_directory(client, client.root(), "d");
    make_file(client, directory, "entry", "");
    while_away(0, [&] { make_file(client, "missed-by-0", ""); });
    make_file(client, "after-its-return", "");
    settle();
    heal_all(*group);
    SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
      return fop == Rmdir::name ? Errno::notconn : Errno::ok;
    };
    const auto removed = client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)});
    EXPECT_EQ(removed ? Errno::ok : removed.error().code, Errno::notempty);
  });
}

/// Both changes reach only brick 1. That brick is the source of the file's directory, while brick 0
/// is the source of the other one, so heal undoes them there.
TEST_F(HealRemovalTest, AFileSurvivesAFailedRenameAndAFailedRemovalOfItsNewName) {
  for (const bool unlinks : {false, true})
    with_three_bricks([&](GroupClient& client) {
      const InodePtr home = make_directory(client, client.root(), "home");
      const InodePtr other = make_directory(client, client.root(), "other");
      make_file(client, home, "f", "precious");
      make_file(client, other, "target", "old");
      make_file(client, "next", "next");
      const Loc target = Loc::of(other, "target");
      while_away(2, [&] {
        cut_short(client, Rename{.from = Loc::of(home, "f"), .to = target}, {0});
        if (unlinks)
          cut_short(client, Unlink{.loc = target}, {0});
        else
          cut_short(client, Rename{.from = named(client, "next"), .to = target}, {0});
      });
      blame_on_last_brick(home, 0);
      blame_on_last_brick(other, 1);
      heal_all(*group);
      EXPECT_EQ(outcome_of(client.content(other, "target")), "old") << unlinks;
      EXPECT_EQ(outcome_of(client.content(home, "f")), "precious") << unlinks;
    });
}

TEST_F(HealRemovalTest, AStaleBrickThatCannotKeepARenamedFileStopsNoRemoval) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "log", "first");
    while_away(2, [&] {
      ASSERT_TRUE(
          client.send(Rename{.from = named(client, "log"), .to = Loc::of(client.root(), "log.1")}));
      make_file(client, "log", "second");
    });
    bool has_refused = false;
    SimGroup::gate(*graph, 2).before = [&](std::string_view fop) {
      has_refused |= fop == Link::name;
      return fop == Link::name ? Errno::nospc : Errno::ok;
    };
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "log")}));
    EXPECT_TRUE(has_refused);
    SimGroup::gate(*graph, 2).before = {};
    heal_all(*group);
    EXPECT_EQ(outcome_of(client.content("log.1")), "first");
  });
}

TEST_F(HealRemovalTest, ADirectoryThatMostHaveStaysWithWhatCameSince) {
  with_three_bricks([&](GroupClient& client) {
    const InodePtr directory = make_directory(client, client.root(), "d");
    while_away(1, [&] { cut_short(client, Rmdir{.loc = named(client, "d")}, {2}); });
    while_away(0, [&] { make_file(client, directory, "new", "text"); });
    while_away(2, [&] { make_file(client, "missed-by-2", ""); });
    heal_all(*group);
    EXPECT_TRUE(client.lookup("d"));
    EXPECT_EQ(outcome_of(client.content(directory, "new")), "text");
  });
}

/// The stale half has two links, so the unlink leaves anonymous inodes on the half with the quorum.
TEST_F(HealRemovalTest, ARemovedFileDoesNotReturnUnderTheOldNameThatHalfOfTheBricksHave) {
  for (const std::size_t bricks : {2U, 4U}) {
    plan = {.bricks = bricks, .options = {{"quorum-type", "auto"}}, .has_times = true};
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& simulated) {
      const auto own = simulated.start_client();
      GroupClient client(*own, 1);
      this_fiber::sleep_for(1s);
      const InodePtr directory = make_directory(client, client.root(), "d");
      make_file(client, directory, "old", "text");
      this_fiber::sleep_for(3s);
      for (std::size_t brick = bricks / 2; brick < bricks; ++brick) {
        simulated.stop(brick);
        // The brick has missed the post-op of the creation.
        const std::string path = simulated.path(brick) + "/d";
        EXPECT_EQ(::setxattr(path.c_str(), "trusted.afr.dirty", "\0\0\0\0\0\0\0\0\0\0\0\1", 12, 0),
                  0);
      }
      EXPECT_TRUE(client.send(
          Rename{.from = Loc::of(directory, "old"), .to = Loc::of(client.root(), "new")}));
      this_fiber::sleep_for(3s);
      for (std::size_t brick = bricks / 2; brick < bricks; ++brick) simulated.start(brick);
      settle();
      EXPECT_TRUE(client.send(Unlink{.loc = named(client, "new")}));
      EXPECT_TRUE(has_anonymous_inodes(simulated.path(0)));
      heal_all(simulated);
      EXPECT_EQ(outcome_of(client.content(directory, "old")), absent) << bricks << " bricks";
      own->stop();
    }));
  }
}

TEST_F(HealRemovalTest, ACopyThatIsMadeAgainKnowsWhoIsBehind) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    while_away(1, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new")); });
    cut_short(client, Unlink{.loc = named(client, "f")}, {1, 2});
    ASSERT_TRUE(client.lookup("f"));
    while_away(2, [&] { EXPECT_NE(outcome_of(client.content("f")), "old"); });
    heal_all(*group);
    EXPECT_EQ(outcome_of(client.content("f")), "new");
  });
}

/// Heal would complete each such link. Every retry of a deletion into the recycle bin makes one.
TEST_F(HealRemovalTest, ALinkToAFileThatTooFewReachableBricksHaveChangesNothing) {
  with_three_bricks([&](GroupClient& client) {
    make_file(client, "f", "old");
    InodePtr file;
    while_away(0, [&] {
      ASSERT_TRUE(client.send(Unlink{.loc = named(client, "f")}));
      make_file(client, "f", "new");
      file = named(client, "f").inode;
    });
    while_away(2, [&] {
      EXPECT_FALSE(
          client.send(Link{.from = Loc::of(file), .to = Loc::of(graph->inodes().root(), "g")}));
    });
    heal_all(*group);
    EXPECT_FALSE(client.lookup("g"));
    expect_content(client, "f", "new", "new", false);
  });
}

/// The rename of a over b reaches only brick 2, and a is then deleted. A heal that fails on brick 1
/// may follow. While brick 2 is down, clients find the old b, and write to it.
TEST_F(HealRemovalTest, AFailedRenameOfADeletedFileDoesNotReplaceAFileThatHasChangedSince) {
  for (const bool tries_heal : {false, true})
    with_three_bricks([&](GroupClient& client) {
      SCOPED_TRACE(tries_heal);
      make_file(client, "a", "renamed");
      make_file(client, "b", "old");
      while_away(0, [&] {
        cut_short(client, Rename{.from = named(client, "a"), .to = named(client, "b")}, {1});
        ASSERT_TRUE(client.send(Unlink{.loc = named(client, "a")}));
      });
      SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
        return fop == Rename::name ? Errno::notconn : Errno::ok;
      };
      if (tries_heal) {
        EXPECT_FALSE(client.lookup("b"));
      }
      SimGroup::gate(*graph, 1).before = {};
      while_away(2, [&] { ASSERT_TRUE(client.write(open_file(client, "b"), 0, "new")); });
      heal_all(*group);
      EXPECT_EQ(client.content("b").value_or("?"), "new");
      EXPECT_FALSE(client.lookup("a"));
    });
}

/// The symbolic link cannot be created while its linkto file has the gfid, so the removal of that
/// file must not wait for it.
TEST_F(HealRemovalTest, ALinktoFileDoesNotWaitForTheNewNameOfItsSymbolicLink) {
  plan = {.bricks = 2, .options = {{"quorum-type", "none"}}};
  with_three_bricks([&](GroupClient& client) {
    Mknod linkto{.loc = Loc::of(client.root(), "old"), .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, Gfid{.bytes = {7, 7, 7}});
    ASSERT_TRUE(client.send(linkto));
    while_away(1, [&] {
      ASSERT_TRUE(client.send(Unlink{.loc = linkto.loc}));
      ASSERT_TRUE(client.send(
          Symlink{.loc = Loc::of(client.root(), "new"), .linkname = "x", .xdata = linkto.xdata}));
    });
    heal_all(*group);
    EXPECT_TRUE(std::filesystem::is_symlink(group->path(1) + "/new"));
    EXPECT_FALSE(std::filesystem::exists(group->path(1) + "/old"));
  });
}

}  // namespace
}  // namespace ashlar
