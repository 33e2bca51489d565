// Names after a power loss of all bricks: a rename has happened or not, and synced names stay.
#include "protocol/recovery/requests.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/lost_journals.h"

namespace ashlar {
namespace {

using Commits = LostJournals::Commits;
using Files = ScriptedClient::Files;

SimGroup::Plan plan_of(const std::string& layout) {
  if (layout == "disperse3") return {.bricks = 3, .redundancy = 1, .has_times = true};
  if (layout == "disperse6") return {.bricks = 6, .redundancy = 2, .has_times = true};
  return {.has_arbiter = layout == "arbiter",
          .options = {{"granular-entry-heal", "on"}},
          .has_times = true};
}

struct Script {
  const char* synced;
  const char* unsynced;
};
constexpr Script replacement{"mkdir a, mkdir b, put a/x, put b/y", "mv a/x b/y"};
constexpr Script exchange{"put x, put y, ln x h", "mv x t, mv y x, mv t y"};
constexpr Script new_home{"mkdir a, put a/x", "mkdir b, mv a/x b/y, rmdir a"};
constexpr auto scripts = std::to_array<Script>({
    replacement,
    exchange,
    new_home,
    {"mkdir a, mkdir b, put a/x, ln a/x h", "mv a/x b/y, mv b/y z"},
    {"put x, put y, put z", "mv y z, mv x y"},
    {"put x", "ln x y, rm x"},
    {"put x", "mv x y, put x new"},
    {"put x", "mv x t, mkdir x, mv t x/y"},
    {"mkdir a, mkdir b, mkdir b/d, put a/x", "mv a b/d, mv b/d c"},
    {"mkdir a, mkdir a/b, put a/x, put a/b/y", "mv a/b b, mv a b/a"},
});

/// Returns the files after the daemon has verified and healed all bricks.
Files heal_everything(SimGroup& group) {
  group.start_all();
  auto daemon = GroupTest::start_daemon(group);
  this_fiber::sleep_for(std::chrono::seconds(22));
  daemon->stop();
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
  return ScriptedClient(group).files();
}

void expect_daemon_recovers(SimGroup& group, LostJournals& disks, const Commits& commits) {
  SCOPED_TRACE(fmt::format("the daemon, commits {}", commits));
  disks.cut_power(commits);
  disks.expect_atomic(heal_everything(group), commits);
}

/// What a client sees before the daemon runs must also be final.
void expect_client_recovers(SimGroup& group, LostJournals& disks, const Commits& commits,
                            const std::set<std::size_t>& absent = {}) {
  SCOPED_TRACE(fmt::format("a client, commits {}, absent {}", commits, absent));
  disks.cut_power(commits, absent);
  const Files seen = ScriptedClient(group).files();
  disks.expect_atomic(seen, commits);
  EXPECT_EQ(heal_everything(group), seen);
}

class NameRecoveryTest : public GroupTest {
 public:
  void with_script(const std::vector<std::string>& layouts, const Script& script,
                   BodyRef<SimGroup&, LostJournals&> body) {
    for (const std::string& layout : layouts) {
      SCOPED_TRACE(layout + ": " + script.unsynced);
      REQUIRE_BRICKS(simulate(1, plan_of(layout), [&](SimGroup& group) {
        LostJournals disks(group, script.synced, script.unsynced);
        body(group, disks);
      }));
    }
  }

  /// Any two states, divided among the bricks in several ways.
  void try_all_commits(const std::string& layout) {
    for (const Script& script : scripts)
      with_script({layout}, script, [&](SimGroup& group, LostJournals& disks) {
        const std::size_t count = disks.states.size();
        for (std::size_t pair = 0; pair < count * count; ++pair) {
          const std::size_t a = pair / count, b = pair % count, c = (b + 1) % count;
          if (a == b) continue;
          const bool is_wide = group.size() == 6;
          expect_daemon_recovers(group, disks,
                                 is_wide ? Commits{a, a, a, b, b, b} : Commits{a, b, c});
          expect_client_recovers(group, disks,
                                 is_wide ? Commits{a, a, b, b, c, c} : Commits{a, b, b});
          expect_client_recovers(group, disks,
                                 is_wide ? Commits{a, b, c, b, b, b} : Commits{a, b, c}, {2});
        }
      });
  }
};

TEST_F(NameRecoveryTest, TheDaemonKeepsARenameAtomic) {
  with_script({"disperse3", "replica3", "arbiter"}, replacement,
              [](SimGroup& group, LostJournals& disks) {
                expect_daemon_recovers(group, disks, {0, 1, 1});
              });
}

TEST_F(NameRecoveryTest, AClientKeepsRenamesAtomicWithoutOneBrick) {
  for (const Script& script : {exchange, new_home})
    with_script({"disperse3", "replica3"}, script, [](SimGroup& group, LostJournals& disks) {
      expect_client_recovers(group, disks, {0, 3, 3}, {2});
    });
}

TEST_F(NameRecoveryTest, ARenameIsAtomicWithoutBackReferences) {
  for (const Script& script : {replacement, Script{replacement.synced, "mv b/y a/x"}})
    with_script({"disperse3", "replica3"}, script, [](SimGroup& group, LostJournals& disks) {
      disks.drop_back_references();
      expect_daemon_recovers(group, disks, {0, 1, 1});
      expect_client_recovers(group, disks, {0, 1, 0}, {2});
    });
}

TEST_F(NameRecoveryTest, EveryRenameIsAtomicIfTheVerifiedReplicaIsStaleForOneDirectory) {
  for (const std::string layout : {"replica3", "arbiter"})
    for (const std::string stale : {"a", "b"})
      for (const char* rename : {"mv a/x b/z", "mv a/x b/y", "mv b/y a/z", "mv b/y a/x"})
        REQUIRE_BRICKS(simulate(1, plan_of(layout), [&](SimGroup& group) {
          SCOPED_TRACE(fmt::format("{}, stale for {}: {}", layout, stale, rename));
          ScriptedClient(group).run(replacement.synced);
          group.stop(1);
          ScriptedClient(group).run(fmt::format("put {0}/missed, rm {0}/missed", stale));
          group.start(1);
          LostJournals disks(group, "", rename);
          disks.cut_power_except(1, {0, 1, 0});
          disks.expect_atomic(heal_everything(group), {0, 1});
          for (const char* first : {"a", "b"}) {
            disks.cut_power_except(1, {0, 1, 0});
            std::optional<ScriptedClient> user(group);
            user->run(fmt::format("chmod {}", first));  // which blames the unverified replicas
            const auto listed = user->client.list(user->find(first).value().inode).value();
            const Files seen = user->files();
            user.reset();
            for (const std::string& name : listed) EXPECT_TRUE(seen.contains(first + ("/" + name)));
            disks.expect_atomic(seen, {0, 1});
            EXPECT_EQ(heal_everything(group), seen);
          }
        }));
}

TEST_F(NameRecoveryTest, ADirectoryCanBeRemovedWhileOnlyOneReplicaIsVerified) {
  with_script({"replica3"}, {"mkdir a, mkdir b, put b/x", ""},
              [](SimGroup& group, LostJournals& disks) {
                disks.cut_power_except(1, {0, 0, 0});
                ScriptedClient user(group);
                user.run("rmdir a");
                const auto refused = user.client.send(Rmdir{.loc = user.find("b").value()});
                ASSERT_FALSE(refused);
                EXPECT_EQ(refused.error(), Errno::notempty);
              });
}

TEST_F(NameRecoveryTest, AListingShowsWhatALookupWillFind) {
  with_script({"disperse3", "replica3"}, {"put x", "mv x y"},
              [](SimGroup& group, LostJournals& disks) {
                for (const Commits& commits : {Commits{0, 1, 1}, {1, 0, 1}, {1, 1, 0}}) {
                  disks.cut_power(commits);
                  ScriptedClient user(group);
                  EXPECT_EQ(user.client.list(user.client.root()), std::vector<std::string>{"y"});
                }
              });
}

TEST_F(NameRecoveryTest, AReturningBrickDoesNotOverturnARecoveredRename) {
  with_script({"disperse3", "replica3"}, replacement, [](SimGroup& group, LostJournals& disks) {
    expect_client_recovers(group, disks, {0, 1, 0}, {2});
  });
}

TEST_F(NameRecoveryTest, AReturningBrickDoesNotReplaceAFileThatWasWrittenMeanwhile) {
  with_script({"disperse3", "replica3"}, replacement, [](SimGroup& group, LostJournals& disks) {
    disks.cut_power({0, 0, 1}, {2});
    ScriptedClient(group).run("write b/y synced");
    group.stop(1);
    group.start(2);
    EXPECT_NE(ScriptedClient(group).files()["b/y"], "a/x");
    EXPECT_EQ(heal_everything(group), (Files{{"a/x", "a/x"}, {"b/y", "synced"}}));
  });
}

/// Of the two bricks that have served the write, only one has a good copy. Either of them leaves.
TEST_F(NameRecoveryTest, AReturningBrickDoesNotReplaceAWrittenFileWhoseGoodCopyIsAway) {
  with_script({"replica3", "arbiter"}, replacement, [](SimGroup& group, LostJournals& disks) {
    for (const std::size_t leaving : {0U, 2U}) {
      SCOPED_TRACE(leaving);
      disks.cut_power({0, 1, 0}, {1});
      ScriptedClient(group, {{"data-self-heal", "off"}}).run("write b/y synced");
      group.stop(leaving);
      group.start(1);
      EXPECT_NE(ScriptedClient(group).files()["b/y"], "a/x");
      EXPECT_EQ(heal_everything(group), (Files{{"a/x", "a/x"}, {"b/y", "synced"}}));
    }
  });
}

TEST_F(NameRecoveryTest, AReturningBrickDoesNotRemoveAFileThatWasWrittenWithoutOpenOrSync) {
  with_script({"disperse3"}, replacement, [](SimGroup& group, LostJournals& disks) {
    disks.cut_power({0, 0, 1}, {2});
    {
      ScriptedClient user(group);
      const FdPtr fd = Fd::anonymous(user.find("b/y").value().inode, O_RDWR);
      ASSERT_TRUE(user.client.write(fd, 0, "written"));
      settle();
    }
    group.stop(1);
    group.start(2);
    EXPECT_NE(ScriptedClient(group).files()["b/y"], "a/x");
    EXPECT_EQ(heal_everything(group), (Files{{"a/x", "a/x"}, {"b/y", "written"}}));
  });
}

/// A rename between subvolumes leaves such a name. One brick is enough to restore a linkto file.
TEST_F(NameRecoveryTest, ALinktoFileThatOnlyOneBrickHasReplacesAFile) {
  REQUIRE_BRICKS(simulate(1, plan_of("disperse3"), [](SimGroup& group) {
    ScriptedClient(group).run("mkdir a, put a/x");
    group.stop(2);
    {
      ScriptedClient user(group);
      Mknod make{.loc = user.find("a/y").value(), .mode = S_IFREG | S_ISVTX};
      make.xdata.set_gfid(keys::gfid_req, Lane::current().new_gfid());
      const auto made = user.client.send(std::move(make));
      ASSERT_TRUE(made);
      EXPECT_TRUE(user.client.send(Setattr{.loc = Loc::of(user.client.inode(made->stat)),
                                           .stbuf = {.mode = S_ISVTX},
                                           .valid = setattr_valid::mode}));
      user.run("mv a/y a/x, sync a");
      settle();
    }
    group.cut_power(0);
    group.cut_power(1);
    group.start(0);
    group.start(2);
    EXPECT_EQ(ScriptedClient(group).files(), (Files{{"a/x", ""}}));
    EXPECT_EQ(heal_everything(group), (Files{{"a/x", ""}}));
  }));
}

TEST_F(NameRecoveryTest, FilesThatOnlyTwoBricksHaveSurviveALostChmodAndRename) {
  REQUIRE_BRICKS(simulate(1, plan_of("disperse3"), [](SimGroup& group) {
    ScriptedClient(group).run("mkdir a");
    group.stop(2);
    LostJournals disks(group, "put a/x", "chmod a/x, mv a/x a/y");
    expect_daemon_recovers(group, disks, {2, 0, 0});
    expect_client_recovers(group, disks, {0, 2, 0}, {2});
  }));
}

TEST_F(NameRecoveryTest, ANewDiskDoesNotOutvoteABrickThatHasLostAnUnsyncedFile) {
  REQUIRE_BRICKS(simulate(1, plan_of("disperse3"), [](SimGroup& group) {
    group.stop(2);
    LostJournals disks(group, "mkdir a, put a/x", "put y, put a/y");
    disks.cut_power({2, 0, 0}, {2});
    std::filesystem::remove_all(group.path(2));
    std::filesystem::create_directory(group.path(2));
    EXPECT_EQ(heal_everything(group), (Files{{"a/x", "a/x"}}));
  }));
}

/// The first and the last state each have a file under the name that too few bricks have.
TEST_F(NameRecoveryTest, EveryUnsyncedSaveLeavesTheNewFileEmptyIfNeitherCanBeRead) {
  const std::vector<std::pair<Script, Files>> saves = {
      {{"put x", "cp t, mv t x"}, {{"x", ""}}},
      {{"put x", "rm x, cp x new"}, {{"x", ""}}},
      {{"put x", "cp t, mv t x, wait"}, {{"x", ""}}},
      {{"cp x, wait", "cp t, mv t x, wait"}, {{"x", ""}}},
      {{"put x, put t", "mv t x, cp t new"}, {{"t", ""}, {"x", "t"}}}};
  for (const auto& [script, expected] : saves)
    with_script({"disperse3", "disperse6"}, script, [&](SimGroup& group, LostJournals& disks) {
      const std::size_t last = disks.states.size() - 1;
      const std::string newest = expected.begin()->first;
      const Gfid gfid = ScriptedClient(group).find(newest).value().gfid();
      for (const auto& [a, b] : {std::pair<std::size_t, std::size_t>{0, last}, {last, 0}}) {
        if (group.size() == 6) {
          disks.cut_power({a, a, a, b, b, b});
        } else {
          disks.cut_power({a, b, 0}, {2});
          EXPECT_EQ(ScriptedClient(group).files(), expected);
        }
        EXPECT_EQ(heal_everything(group), expected);
        EXPECT_EQ(ScriptedClient(group).find(newest).value().gfid(), gfid);
      }
    });
}

TEST_F(NameRecoveryTest, TheFilesOfAnUnsyncedSaveAreKeptInSalvage) {
  with_script({"disperse3"}, {"put x", "cp t, mv t x"}, [](SimGroup& group, LostJournals& disks) {
    disks.cut_power({0, 2, 0}, {2});
    ScriptedClient(group).run("write x again");
    EXPECT_EQ(heal_everything(group), (Files{{"x", "again"}}));
    for (std::size_t brick = 0; brick < 3; ++brick) {
      std::size_t copies = 0;
      for (const auto& entry :
           std::filesystem::recursive_directory_iterator(group.path(brick) + "/.glusterfs/salvage"))
        copies += entry.is_regular_file() && entry.file_size() > 0;
      EXPECT_GE(copies, 1U) << "brick " << brick;
    }
  });
}

TEST_F(NameRecoveryTest, EveryStepThatRestoresAnUnsyncedSaveCanBeInterrupted) {
  const std::set<std::string_view> changes = {"rename",  "link",    "mknod",   "mkdir",
                                              "setattr", "xattrop", "fxattrop"};
  with_script({"disperse3"}, {"put x", "cp t, mv t x"}, [&](SimGroup& group, LostJournals& disks) {
    for (std::size_t passed = 0, sent = 1; sent > passed; ++passed) {
      SCOPED_TRACE(passed);
      disks.cut_power({0, 2, 0}, {2});
      sent = 0;
      {
        ScriptedClient user(group);
        for (std::size_t brick = 0; brick < 2; ++brick)
          SimGroup::gate(*user.graph, brick).before = [&](std::string_view fop) {
            return changes.contains(fop) && ++sent > passed ? Errno::notconn : Errno::ok;
          };
        user.files();
      }
      EXPECT_EQ(ScriptedClient(group).files(), (Files{{"x", ""}}));
      EXPECT_EQ(heal_everything(group), (Files{{"x", ""}}));
    }
  });
}

TEST_F(NameRecoveryTest, AStaleBrickNeitherRemovesNorRestoresSyncedNames) {
  REQUIRE_BRICKS(simulate(1, plan_of("disperse3"), [](SimGroup& group) {
    ScriptedClient(group).run("put gone, put x, put z");
    group.stop(0);
    LostJournals disks(group, "rm gone, mv x y, put new, mkdir d, mv z d/z", "");
    disks.cut_power({0, 0, 0}, {2});
    Files seen = ScriptedClient(group).files();
    EXPECT_TRUE(seen["new"].starts_with("error"));  // only one of its fragments is reachable
    seen["new"] = "new";
    EXPECT_EQ(seen, disks.states[0]);
    ScriptedClient(group).run("put gone again");
    seen["gone"] = "again";
    EXPECT_EQ(heal_everything(group), seen);
  }));
}

TEST_F(NameRecoveryTest, ABrickThatHasMissedOnlyTheSyncOfARenameDoesNotUndoIt) {
  with_script({"disperse3", "replica3"}, {"mkdir a, put a/x", "mv a/x a/y"},
              [](SimGroup& group, LostJournals& disks) {
                disks.cut_power({0, 1, 1}, {0});
                ScriptedClient(group).run("sync a");
                group.stop(2);
                group.start(0);
                EXPECT_EQ(ScriptedClient(group).files(), disks.states[1]);
              });
}

TEST_F(NameRecoveryTest, AStaleDirectoryIsNotHealedUntilItsNamesAreSynced) {
  REQUIRE_BRICKS(simulate(1, plan_of("disperse3"), [](SimGroup& group) {
    ScriptedClient(group).run("put x");
    group.stop(2);
    ScriptedClient(group).run("mv x y");
    group.start(2);
    ScriptedClient user(group);
    SimGroup::gate(*user.graph, 2).before = [](std::string_view fop) {
      return fop == "fsyncdir" ? Errno::io : Errno::ok;
    };
    const Getxattr heal{.loc = Loc::of(user.client.root()), .name_ = "trusted.ec.heal"};
    EXPECT_EQ(user.client.send(heal).value().dict.get_text(heal.name_), "Good: 011, Bad: 100");
  }));
}

TEST_F(NameRecoveryTest, ARevertedBrickDoesNotUndoARename) {
  with_script({"disperse3"}, {"put x", "mv x y"}, [](SimGroup& group, LostJournals& disks) {
    disks.cut_power({0, 1, 1}, {2});
    ScriptedClient user(group);
    SimGroup::gate(*user.graph, 0).on_reply = [](Dict& xdata) {
      if (recovery_keys::unverified_in(xdata))
        xdata.set_int(recovery_keys::unverified_since, peer_counts::reverted_checkpoint_s);
    };
    EXPECT_EQ(user.client.list(user.client.root()), std::vector<std::string>{"y"});
  });
}

TEST_F(NameRecoveryTest, EveryCommitOnReplica3) { try_all_commits("replica3"); }
TEST_F(NameRecoveryTest, EveryCommitWithAnArbiter) { try_all_commits("arbiter"); }
TEST_F(NameRecoveryTest, EveryCommitOnDisperse3) { try_all_commits("disperse3"); }
TEST_F(NameRecoveryTest, EveryCommitOnDisperse6) { try_all_commits("disperse6"); }

/// The power fails again before each change that the recovery makes, and one brick stays down.
TEST_F(NameRecoveryTest, EveryStepOfTheRecoveryCanBeInterrupted) {
  const std::set<std::string_view> changes = {"rename", "link", "unlink", "mkdir", "mknod"};
  for (const Script& script : {replacement, exchange, new_home})
    with_script({"disperse3", "replica3"}, script, [&](SimGroup& group, LostJournals& disks) {
      const std::size_t last = disks.states.size() - 1;
      const Commits any = {0, 1, last - 1, last};
      for (const Commits& commits : {Commits{0, last, last}, {last, last / 2, 0}})
        for (std::size_t trial = 0, sent = 1; sent > trial / 3; ++trial) {
          SCOPED_TRACE(fmt::format("commits {}, trial {}", commits, trial));
          disks.cut_power(commits);
          sent = 0;
          {
            ScriptedClient user(group);
            for (std::size_t brick = 0; brick < 3; ++brick)
              SimGroup::gate(*user.graph, brick).before = [&](std::string_view fop) {
                return changes.contains(fop) && ++sent > trial / 3 ? Errno::notconn : Errno::ok;
              };
            user.files();
          }
          for (std::size_t brick = 0; brick < 3; ++brick) group.cut_power(brick);
          for (std::size_t brick = 0; brick < 3; ++brick)
            if (brick != trial % 3) group.start(brick);
          // A brick that heal has yet to fill cannot stand in for the one that is down.
          const Files seen = ScriptedClient(group).files();
          const auto waits = [](const auto& file) { return file.second.starts_with("error"); };
          if (std::ranges::none_of(seen, waits)) disks.expect_atomic(seen, any);
          disks.expect_atomic(heal_everything(group), any);
        }
    });
}

}  // namespace
}  // namespace ashlar
