// A brick is lost at every point of a change's way. What was answered is there for every other
// client, whichever brick fails next.
#include <sys/xattr.h>

#include "protocol/fops/gone.h"
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/loss_scenarios.h"
#include "tests/unit/xlators/cluster/common/lost_names.h"

namespace ashlar {
namespace {

const SimGroup::Plan two_and_one{.bricks = 3, .redundancy = 1};

/// `always_marks`: bricks count their version up before each change, and not only when one is lost.
TEST_F(FaultTest, NoAnsweredChangeIsLostWithABrick) {
  for (const bool always_marks : {false, true}) {
    SimGroup::Plan plan = two_and_one;
    if (always_marks) plan.options["optimistic-change-log"] = "off";
    SCOPED_TRACE(always_marks ? "always marks" : "marks when a brick is lost");
    for (const Scenario& scenario : scenarios())
      for (std::size_t brick = 0; brick < 3; ++brick)
        for (const Loss loss : {Loss::before, Loss::after}) {
          bool goes_on = true;
          for (std::size_t nth = 1; goes_on; ++nth)
            REQUIRE_BRICKS(simulate(nth, plan, [&](SimGroup& group) {
              goes_on = run(group, scenario, brick, nth, loss);
            }));
        }
  }
}

/// The client dies when some bricks have its change and others have not. What the others see is the
/// old state or the new one, and each brick may be away when they look.
TEST_F(FaultTest, AChangeThatWasCutShortIsThereOrNot) {
  for (const Scenario& scenario : scenarios())
    for (std::size_t reached = 1; reached < 6; ++reached)
      for (std::size_t nth = 1; nth <= 4; ++nth)
        REQUIRE_BRICKS(simulate(nth, {.bricks = 6, .redundancy = 2}, [&](SimGroup& group) {
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          scenario.prepare(client);
          this_fiber::sleep_for(3s);
          std::array<std::size_t, 6> start{};
          for (std::size_t brick = 0; brick < 6; ++brick) {
            Gate& gate = SimGroup::gate(*graph, brick);
            start[brick] = gate.count;
            // From its nth fop on, only the first bricks hear of it, and nobody answers.
            gate.before = [&, brick](std::string_view) {
              const std::size_t count = SimGroup::gate(*graph, brick).count - start[brick];
              return count < nth || (count == nth && brick < reached) ? Errno::ok : Errno::notconn;
            };
            gate.after = [&, brick](std::string_view) {
              const std::size_t count = SimGroup::gate(*graph, brick).count - start[brick];
              return count < nth ? Errno::ok : Errno::notconn;
            };
          }
          const bool was_answered = scenario.act(client);
          end_of(group, *graph);
          SCOPED_TRACE(fmt::format("{}: fop {} reached {} bricks{}", scenario.name, nth, reached,
                                   was_answered ? ", answered" : ""));
          this_fiber::sleep_for(2s);
          auto other = group.start_client();
          GroupClient witness(*other, 2);
          this_fiber::sleep_for(1s);
          scenario.check(witness, was_answered);
          other->stop();
          graph->stop();
          heal_all(group);
          for (std::size_t brick = 0; brick < group.size(); ++brick)
            EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
          look(group, scenario, was_answered);
        }));
}

TEST_F(FaultTest, AChangeOfAFileThatIsGoneSaysSo) {
  for (std::size_t away = 0; away <= 3; ++away)
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
      REQUIRE_BRICKS(simulate(seed, two_and_one,
                              [&](SimGroup& group) { change_a_file_that_is_gone(group, away); }));
}

/// The lookup needs the file's lock to learn its size; who has that lock removes the file first.
TEST_F(FaultTest, ANameWhoseFileGoesDuringItsLookupIsNotStale) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client(), other = group.start_client();
    GroupClient remover(*graph, 1), looker(*other, 2);
    this_fiber::sleep_for(1s);
    group.stop(0);
    make_file(remover, remover.root(), "f", "content");
    bool is_removed = false;
    for (const std::size_t brick : {1, 2})
      SimGroup::gate(*other, brick).before = [&, brick](std::string_view fop) {
        if (fop != "inodelk" || is_removed) return Errno::ok;
        if (brick == 1) {
          EXPECT_TRUE(remover.send(Unlink{.loc = Loc::of(remover.root(), "f")}));
        }
        this_fiber::sleep_for(3s);
        is_removed = true;
        return Errno::ok;
      };
    const auto found = looker.lookup("f");
    EXPECT_TRUE(is_removed);
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error(), Errno::noent);
    other->stop();
    graph->stop();
  }));
}

/// One brick lacks the directory, which is there, and three are lost while they are asked.
TEST_F(FaultTest, ANameThatIsAbsentIsNotStale) {
  for (std::size_t away = 0; away < 6; ++away)
    REQUIRE_BRICKS(simulate(1, {.bricks = 6, .redundancy = 2}, [&](SimGroup& group) {
      auto graph = group.start_client({{"background-heals", "0"}});
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      group.stop(away);
      const auto made = client.mkdir(client.root(), "d");
      ASSERT_TRUE(made);
      group.start(away);
      this_fiber::sleep_for(5s);
      for (const std::size_t next : {1, 2, 3})
        SimGroup::gate(*graph, (away + next) % 6).before = [](std::string_view fop) {
          return fop == "lookup" ? Errno::notconn : Errno::ok;
        };
      const auto found = client.lookup(client.inode(made->stat), "a");
      ASSERT_FALSE(found);
      EXPECT_EQ(found.error(), Errno::noent) << "without brick " << away;
      graph->stop();
    }));
}

/// One brick was away when the object changed last, and when the others fell out over its end.
TEST_F(FaultTest, WhatOneOfTwoBricksHasRemovedIsThereOrNot) {
  for (std::size_t away = 0; away < 3; ++away)
    for (std::size_t reached = 0; reached < 3; ++reached)
      for (const bool is_dir : {true, false}) {
        if (reached == away) continue;
        REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
          SCOPED_TRACE(fmt::format("{}: brick {} away, {} reached", is_dir ? "directory" : "file",
                                   away, reached));
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          if (is_dir)
            ASSERT_TRUE(client.mkdir(client.root(), "f"));
          else
            make_file(client, "f", "old.");
          this_fiber::sleep_for(3s);
          group.stop(away);
          const Loc place = named(client, "f");
          if (is_dir) {
            ASSERT_TRUE(client.mkdir(place.inode, "x"));
            ASSERT_TRUE(client.send(Rmdir{.loc = Loc::of(place.inode, "x")}));
          } else {
            ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new."));
          }
          this_fiber::sleep_for(3s);
          SimGroup::gate(*graph, 3 - away - reached).before = [](std::string_view fop) {
            return fop == "rmdir" || fop == "unlink" ? Errno::notconn : Errno::ok;
          };
          const bool was_answered = is_dir ? client.send(Rmdir{.loc = place}).has_value()
                                           : client.send(Unlink{.loc = place}).has_value();
          EXPECT_FALSE(was_answered);
          end_of(group, *graph);
          graph->stop();
          group.start(away);
          heal_all(group);
          for (std::size_t brick = 0; brick < group.size(); ++brick)
            EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
          auto other = group.start_client();
          GroupClient witness(*other, 2);
          this_fiber::sleep_for(1s);
          const auto found = witness.lookup("f");
          if (found && is_dir)
            EXPECT_TRUE(witness.mkdir(witness.inode(found->stat), "y"));
          else if (found)
            EXPECT_EQ(outcome_of(witness.content("f")), "new.");
          else
            EXPECT_EQ(found.error(), Errno::noent);
          other->stop();
        }));
      }
}

/// Three of six bricks have made it when the client died, and heal cannot ask the fourth one, which was away: it might have
/// it, too. So others get it as well, and must not be worth less than the three.
TEST_F(FaultTest, WhatHalfOfTheBricksHaveMadeIsThereOrNot) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2};
  for (const bool is_dir : {true, false})
    for (std::size_t away = 0; away < plan.bricks; ++away)
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("{}, brick {} away", is_dir ? "directory" : "file", away));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        group.stop(away);
        Setattr chmod{.loc = Loc::of(client.root()), .valid = setattr_valid::mode};
        chmod.stbuf.mode = 0777;
        ASSERT_TRUE(client.send(chmod));
        for (const std::size_t next : {1, 2})
          SimGroup::gate(*graph, (away + next) % 6).before = [](std::string_view fop) {
            return fop == "create" || fop == "mkdir" ? Errno::notconn : Errno::ok;
          };
        Call of_user{.uid = 1000, .gid = 1000, .pid = 1};
        Dict gfid;
        gfid.set_gfid(keys::gfid_req, graph->lane().new_gfid());
        const Loc place = Loc::of(client.root(), "f");
        Mkdir mkdir{.loc = place, .mode = 0755, .xdata = gfid};
        Create create{.loc = place, .flags = O_CREAT | O_RDWR, .mode = 0644, .xdata = gfid};
        EXPECT_FALSE(is_dir ? graph->top().fop(of_user, mkdir).has_value()
                            : graph->top().fop(of_user, create).has_value());
        end_of(group, *graph);
        graph->stop();
        heal_all(group);
        group.start(away);
        heal_all(group);
        for (std::size_t brick = 0; brick < group.size(); ++brick)
          EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << "brick " << brick;
        auto other = group.start_client();
        GroupClient witness(*other, 2);
        this_fiber::sleep_for(1s);
        const auto found = witness.lookup("f");
        if (found) {
          EXPECT_EQ(found->stat.uid, 1000u);
        }
        if (found && is_dir) {
          EXPECT_TRUE(witness.mkdir(witness.inode(found->stat), "y"));
        } else if (found) {
          EXPECT_TRUE(witness.write(open_file(witness, "f"), 0, "text"));
        } else {
          EXPECT_EQ(found.error(), Errno::noent);
        }
        other->stop();
      }));
}

/// The heal of the name has created the object on half of the bricks, and has not healed it yet.
TEST_F(FaultTest, AnObjectThatHealHasJustCreatedCanBeUsedAfterItsLookup) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
  REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_directory(client, client.root(), "d");
    make_file(client, "f", "");
    this_fiber::sleep_for(3s);
    graph->stop();
    const std::string none(16, '\0');
    for (const std::size_t brick : {3u, 4u, 5u})
      for (const char* name : {"/d", "/f"})
        ASSERT_EQ(::setxattr((group.path(brick) + name).c_str(), "trusted.ec.version", none.data(),
                             none.size(), 0),
                  0);
    auto other = group.start_client();
    GroupClient witness(*other, 2);
    this_fiber::sleep_for(1s);
    EXPECT_TRUE(witness.list(witness.inode(witness.lookup("d").value().stat)));
    EXPECT_EQ(outcome_of(witness.content("f")), "");
    other->stop();
  }));
}

/// Two bricks have only got the directory from heal, and nothing else yet, when a removal reaches three of the others: heal
/// makes it anew there, and only one brick knows more of it than that it exists.
TEST_F(FaultTest, ADirectoryThatHealMadeOnMostBricksKeepsItsAttributes) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
  for (std::size_t knowing = 1; knowing < 5; ++knowing)
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      SCOPED_TRACE(fmt::format("brick {} knows it", knowing));
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      group.stop(0);
      group.stop(5);
      ASSERT_TRUE(client.mkdir(client.root(), "d"));
      Setxattr set{.loc = named(client, "d")};
      set.dict.set_bytes(DictKey("user.x"), "value");
      ASSERT_TRUE(client.send(set));
      this_fiber::sleep_for(3s);
      group.start(0);
      group.start(5);
      this_fiber::sleep_for(5s);
      (void)client.send(Getxattr{.loc = Loc::of(client.root()), .name_ = "trusted.ec.heal"});
      const Loc place = named(client, "d");
      for (const std::size_t brick : {std::size_t{0}, knowing, std::size_t{5}}) {
        EXPECT_TRUE(std::filesystem::exists(group.path(brick) + "/d")) << brick;
        SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
          return fop == "rmdir" ? Errno::notconn : Errno::ok;
        };
      }
      EXPECT_FALSE(client.send(Rmdir{.loc = place}));
      end_of(group, *graph);
      graph->stop();
      heal_all(group);
      auto other = group.start_client();
      GroupClient witness(*other, 2);
      this_fiber::sleep_for(1s);
      const auto found = witness.lookup("d");
      if (found) {
        const Loc directory = Loc::of(witness.inode(found->stat));
        EXPECT_TRUE(witness.send(Getxattr{.loc = directory, .name_ = "user.x"}));
      } else {
        EXPECT_EQ(found.error(), Errno::noent);
      }
      other->stop();
    }));
}

TEST_F(FaultTest, ARenameOntoTheSourcesOwnDirectoryIsRefused) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [](SimGroup& group) {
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

/// One of the two bricks that have the replaced file has lost it, and the third never had it.
TEST_F(FaultTest, ARenameThatOneOfTwoBricksHasDoneLosesNoFile) {
  for (std::size_t away = 0; away < 3; ++away)
    for (std::size_t reached = 0; reached < 3; ++reached) {
      if (reached == away) continue;
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} away, {} reached", away, reached));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        group.stop(away);
        make_file(client, "f", "new.");
        make_file(client, "g", "old.");
        this_fiber::sleep_for(3s);
        SimGroup::gate(*graph, 3 - away - reached).before = [](std::string_view fop) {
          return fop == "rename" ? Errno::notconn : Errno::ok;
        };
        EXPECT_FALSE(client.send(Rename{.from = named(client, "f"), .to = named(client, "g")}));
        end_of(group, *graph);
        graph->stop();
        group.start(away);
        heal_all(group);
        auto other = group.start_client();
        GroupClient witness(*other, 2);
        this_fiber::sleep_for(1s);
        const std::string g = outcome_of(witness.content("g"));
        EXPECT_TRUE(g == "new." || g == "old.") << g;
        if (g == "old.") {
          EXPECT_EQ(outcome_of(witness.content("f")), "new.");
        }
        other->stop();
      }));
    }
}

/// After the first rename, "f" is missing on one brick, and "g" leads to a different file on each.
/// A further rename of either name cannot reach a quorum, but would destroy fragments of "h".
TEST_F(FaultTest, ARenameOfANameOnWhichTheBricksDifferReplacesNothing) {
  for (const char* source : {"f", "g"})
    for (const bool is_lock_kept : {true, false})
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("{}, lock kept: {}", source, is_lock_kept));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        group.stop(1);
        for (const char* name : {"f", "g", "h"}) make_file(client, name, name);
        this_fiber::sleep_for(3s);
        const Rename second{.from = named(client, source), .to = named(client, "h")};
        SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
          return fop == "rename" ? Errno::notconn : Errno::ok;
        };
        EXPECT_FALSE(client.send(Rename{.from = named(client, "f"), .to = named(client, "g")}));
        SimGroup::gate(*graph, 0).before = {};
        if (!is_lock_kept) this_fiber::sleep_for(3s);
        EXPECT_FALSE(client.send(second));
        group.start(1);
        GroupTest::settle();
        heal_all(group);
        EXPECT_EQ(outcome_of(client.content("h")), "h");
        graph->stop();
      }));
}

/// A listing takes its attributes from one brick, so each brick must have the right ctime.
FileTime ctime_on(GroupClient& client, std::size_t brick, const char* name) {
  Call call;
  Lookup look{.loc = Loc::of(client.root(), name)};
  Xlator& child = SimGroup::gate(client.graph(), brick);
  return child.fop(call, look).value().stat.ctime;
}

TEST_F(FaultTest, TheHealOfANameBringsTheCtimeOfItsFile) {
  const SimGroup::Plan plan{.bricks = 3, .redundancy = 1, .has_times = true};
  REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const auto link = [&](const std::string& from, const std::string& to) {
      return client.send(Link{.from = named(client, from), .to = named(client, to)}).has_value();
    };
    for (const char* name : {"old", "linked", "unlinked"}) make_file(client, name, name);
    EXPECT_TRUE(link("unlinked", "gone"));
    this_fiber::sleep_for(3s);
    group.stop(2);
    EXPECT_TRUE(client.send(Rename{.from = named(client, "old"), .to = named(client, "renamed")}));
    EXPECT_TRUE(link("linked", "second"));
    EXPECT_TRUE(client.send(Unlink{.loc = named(client, "gone")}));
    this_fiber::sleep_for(3s);
    group.start(2);
    GroupTest::settle();
    heal_all(group);
    for (const char* name : {"renamed", "linked", "unlinked"})
      EXPECT_EQ(ctime_on(client, 2, name), ctime_on(client, 0, name)) << name;
    graph->stop();
  }));
}

TEST_F(FaultTest, AllFragmentsHaveOneCtimeAfterHealHasUndoneARename) {
  SimGroup::Plan plan{.bricks = 3, .redundancy = 1, .has_times = true};
  plan.options["volume-id"] = SimGroup::volume_id;  // for anonymous inodes
  REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    for (const char* name : {"f", "g"}) make_file(client, name, name);
    this_fiber::sleep_for(3s);
    group.stop(1);
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(Rename{.from = named(client, "g"), .to = named(client, "f")}));
    SimGroup::gate(*graph, 0).before = {};
    group.start(1);
    GroupTest::settle();
    heal_all(group);
    for (const std::size_t brick : {0U, 1U})
      EXPECT_EQ(ctime_on(client, brick, "g"), ctime_on(client, 2, "g"));
    graph->stop();
  }));
}

TEST_F(FaultTest, AnInterruptedRenameDoesNotReplaceAFileThatWasWrittenSince) {
  for (std::size_t away = 0; away < 3; ++away)
    for (const std::size_t reached : {(away + 1) % 3, (away + 2) % 3})
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        write_to_the_target_of_an_interrupted_rename(group, away, reached);
      }));
}

/// The rename of "f" to "g" reaches only brick 2, while brick 1 is down. The old "g" then has one
/// fragment left, so "g" is lost if brick 0 gives up the fragment that it still has under "f".
void remove_the_source_of_an_interrupted_rename(SimGroup& group, bool is_rename,
                                                bool is_lock_kept) {
  SCOPED_TRACE(fmt::format("{}, lock kept: {}", is_rename ? "rename" : "unlink", is_lock_kept));
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  group.stop(1);
  for (const char* name : {"f", "g", "h"}) make_file(client, name, name);
  this_fiber::sleep_for(3s);
  const Loc f = named(client, "f"), h = named(client, "h");
  SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
    return fop == "rename" ? Errno::notconn : Errno::ok;
  };
  EXPECT_FALSE(client.send(Rename{.from = f, .to = named(client, "g")}));
  SimGroup::gate(*graph, 0).before = {};
  if (!is_lock_kept) this_fiber::sleep_for(3s);
  EXPECT_FALSE(is_rename ? client.send(Rename{.from = h, .to = f}).has_value()
                         : client.send(Unlink{.loc = f}).has_value());
  group.start(1);
  GroupTest::settle();
  heal_all(group);
  EXPECT_EQ(outcome_of(client.content("g")), "f");
  EXPECT_EQ(outcome_of(client.content("h")), "h");
  graph->stop();
}

TEST_F(FaultTest, TheSourceOfAnInterruptedRenameIsNotRemovedBeforeHeal) {
  for (const bool is_rename : {false, true})
    for (const bool is_lock_kept : {true, false})
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        remove_the_source_of_an_interrupted_rename(group, is_rename, is_lock_kept);
      }));
}

/// Sends a fop that only `brick` receives, and whose caller therefore gets an error.
template <class F>
void send_to_one(SimGroup& group, GroupClient& client, std::size_t brick, F op) {
  for (std::size_t other = 0; other < group.size(); ++other)
    SimGroup::gate(client.graph(), other).before = [=](std::string_view fop) {
      return fop == F::name && other != brick ? Errno::notconn : Errno::ok;
    };
  EXPECT_FALSE(client.send(std::move(op)));
  for (std::size_t other = 0; other < group.size(); ++other)
    SimGroup::gate(client.graph(), other).before = {};
  this_fiber::sleep_for(3s);
}

/// "g" has four good fragments, and loses one of them to a rename that reaches only brick 3. Four
/// or five bricks then have the source under its old name, and only "g" needs their fragments.
void remove_the_source_that_a_quorum_has(SimGroup& group, bool is_rename, bool has_both_names) {
  SCOPED_TRACE(fmt::format("{}, both names: {}", is_rename ? "rename" : "unlink", has_both_names));
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  for (const char* name : {"f", "g", "h"}) make_file(client, name, name);
  this_fiber::sleep_for(3s);
  const Loc f = named(client, "f"), g = named(client, "g"), h = named(client, "h");
  group.stop(1);
  group.stop(2);
  ASSERT_TRUE(client.write(open_file(client, "g"), 0, "G"));
  this_fiber::sleep_for(3s);
  group.start(1);
  GroupTest::settle();
  send_to_one(group, client, 3, Rename{.from = f, .to = g});
  if (has_both_names) {
    // The heal fails, because "g" needs the brick that is down.
    (void)client.send(Getxattr{.loc = Loc::of(client.root()), .name_ = "trusted.ec.heal"});
    EXPECT_TRUE(std::filesystem::exists(group.path(3) + "/f"));
  }
  const bool is_removed = is_rename ? client.send(Rename{.from = h, .to = f}).has_value()
                                    : client.send(Unlink{.loc = f}).has_value();
  EXPECT_EQ(is_removed, has_both_names);
  group.start(2);
  GroupTest::settle();
  heal_all(group);
  EXPECT_EQ(outcome_of(client.content("g")), "f");
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_FALSE(has_anonymous_inodes(group.path(brick))) << brick;
  graph->stop();
}

TEST_F(FaultTest, TheTargetOfAnInterruptedRenameSurvivesTheRemovalOfItsSource) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
  for (const bool is_rename : {false, true})
    for (const bool has_both_names : {false, true})
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        remove_the_source_that_a_quorum_has(group, is_rename, has_both_names);
      }));
}

/// Brick 0 has lost the directory to a failed rmdir, and brick 2 has missed its only entry.
TEST_F(FaultTest, ARecreatedDirectoryDoesNotOutvoteABrickThatIsDown) {
  const SimGroup::Plan plan{.bricks = 3, .redundancy = 1, .options = {{"background-heals", "0"}}};
  REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    const auto heal = [&](const InodePtr& directory) {
      // The outcome on the bricks is checked instead.
      (void)client.send(Getxattr{.loc = Loc::of(directory), .name_ = "trusted.ec.heal"});
    };
    this_fiber::sleep_for(1s);
    const InodePtr directory = make_directory(client, client.root(), "d");
    make_file(client, "g", "old");
    this_fiber::sleep_for(3s);
    const Loc d = named(client, "d"), g = named(client, "g");
    group.stop(2);
    make_file(client, directory, "f", "new");
    this_fiber::sleep_for(3s);
    send_to_one(group, client, 0, Rename{.from = Loc::of(directory, "f"), .to = g});
    EXPECT_FALSE(client.send(Rmdir{.loc = d}));
    ASSERT_FALSE(std::filesystem::exists(group.path(0) + "/d"));
    group.start(2);
    GroupTest::settle();
    heal(client.root());
    ASSERT_TRUE(std::filesystem::is_empty(group.path(0) + "/d"));
    group.stop(1);
    GroupTest::settle();
    heal(directory);
    EXPECT_FALSE(client.list(directory)) << "no brick that is up knows the entries";
    group.start(1);
    GroupTest::settle();
    heal_all(group);
    EXPECT_EQ(outcome_of(client.content(directory, "f")), "new");
    EXPECT_EQ(outcome_of(client.content("g")), "old");
    graph->stop();
  }));
}

TEST_F(FaultTest, ARepeatedUnlinkCompletesAnInterruptedOne) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(1);
    make_file(client, "f", "data");
    this_fiber::sleep_for(3s);
    const Unlink unlink{.loc = named(client, "f")};
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == "unlink" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(unlink));
    SimGroup::gate(*graph, 0).before = {};
    EXPECT_EQ(::access((group.path(0) + "/f").c_str(), F_OK), 0);
    EXPECT_FALSE(client.send(unlink)) << "only one brick still has the name";
    EXPECT_NE(::access((group.path(0) + "/f").c_str(), F_OK), 0);
    graph->stop();
  }));
}

/// Brick 1 has missed all changes of the root, so heal takes its disk for a new one. The file "g"
/// has only two fragments, and the request that removes it does not reach the brick `lost`.
void interrupt_removal_beside_a_new_disk(SimGroup& group, bool is_rename, std::size_t lost) {
  SCOPED_TRACE(fmt::format("{} lost on the way to {}", is_rename ? "rename" : "unlink", lost));
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  group.stop(1);
  make_file(client, "g", "");
  EXPECT_TRUE(client.send(Unlink{.loc = named(client, "g")}));
  this_fiber::sleep_for(3s);
  group.stop(2);
  group.start(1);
  GroupTest::settle();
  EXPECT_TRUE(client.send(Getxattr{.loc = Loc::of(client.root()), .name_ = "trusted.ec.heal"}));
  std::array<char, 16> dirty{};
  EXPECT_GT(::getxattr(group.path(1).c_str(), "trusted.ec.dirty", dirty.data(), dirty.size()), 0);
  EXPECT_EQ(dirty[0], 0x20) << "the root is marked as unfilled";
  make_file(client, "f", "new.");
  make_file(client, "g", "old.");
  this_fiber::sleep_for(3s);
  SimGroup::gate(*graph, lost).before = [](std::string_view fop) {
    return fop == "rename" || fop == "unlink" ? Errno::notconn : Errno::ok;
  };
  const Loc target = named(client, "g");
  EXPECT_FALSE(is_rename ? client.send(Rename{.from = named(client, "f"), .to = target}).has_value()
                         : client.send(Unlink{.loc = target}).has_value());
  SimGroup::gate(*graph, lost).before = {};
  group.start(2);
  GroupTest::settle();
  heal_all(group);
  expect_content(client, "g", "old.", is_rename ? "new." : absent, false);
  for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_TRUE(index_of(group.path(brick)).empty());
  graph->stop();
}

TEST_F(FaultTest, AnInterruptedRemovalBesideANewDiskLeavesNoUnreadableFile) {
  for (const bool is_rename : {false, true})
    for (const std::size_t lost : {0U, 1U})
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        interrupt_removal_beside_a_new_disk(group, is_rename, lost);
      }));
}

/// The client died when one of six bricks had renamed the file, another one has its old content, and one never had it.
/// Heal then loses a brick at every point of its way.
TEST_F(FaultTest, HealThatLosesABrickKeepsARenamedFile) {
  const SimGroup::Plan plan{.bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
  for (const std::size_t lost : {0, 1}) {
    bool is_lost = true;
    for (std::size_t nth = 1; is_lost; ++nth)
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("lost brick {} at fop {}", lost, nth));
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        group.stop(5);
        make_file(client, "f", "old.");
        this_fiber::sleep_for(3s);
        group.stop(4);
        ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new."));
        this_fiber::sleep_for(3s);
        group.start(4);
        group.start(5);
        this_fiber::sleep_for(5s);
        for (std::size_t brick = 1; brick < group.size(); ++brick)
          SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
            return fop == "rename" ? Errno::notconn : Errno::ok;
          };
        EXPECT_FALSE(
            client.send(Rename{.from = named(client, "f"), .to = Loc::of(client.root(), "g")}));
        end_of(group, *graph);
        graph->stop();

        auto other = group.start_client();
        GroupClient healer(*other, 2);
        this_fiber::sleep_for(5s);
        Gate& gate = SimGroup::gate(*other, lost);
        const std::size_t start = gate.count;
        is_lost = false;
        gate.before = [&](std::string_view) {
          if (!is_lost && gate.count - start == nth) {
            is_lost = true;
            group.stop(lost);
          }
          return Errno::ok;
        };
        (void)healer.send(Getxattr{.loc = Loc::of(healer.root()), .name_ = "trusted.ec.heal"});
        for (std::size_t brick = 0; brick < 5; ++brick)
          EXPECT_TRUE(std::filesystem::exists(group.path(brick) + (brick == 0 ? "/g" : "/f")));
        gate.before = {};
        group.start(lost);
        heal_all(group);
        const std::string f = outcome_of(healer.content("f")), g = outcome_of(healer.content("g"));
        EXPECT_TRUE(f == "new." || g == "new.") << f << ", " << g;
        other->stop();
      }));
  }
}

/// As shard counts sizes. The client dies when one brick has added; the next one reads the counter, and adds up to a goal.
TEST_F(FaultTest, NothingIsAddedToCountersThatDiffer) {
  for (std::size_t reached = 0; reached < 3; ++reached)
    for (const bool is_one_away : {false, true})
      REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} has it, one is away: {}", reached, is_one_away));
        const DictKey key("trusted.counter");
        const auto bytes = [](int number) {
          return std::string(7, '\0') + static_cast<char>(number);
        };
        const auto add = [&](GroupClient& client, int number) {
          Xattrop op{.loc = named(client, "f"), .flags = XattropFlags::add64};
          op.dict.set_bytes(key, bytes(number));
          op.xdata.set_int(counter_keys::was_read, 1);
          return client.send(op);
        };
        auto graph = group.start_client();
        GroupClient client(*graph, 1);
        this_fiber::sleep_for(1s);
        make_file(client, client.root(), "f", "content");
        ASSERT_TRUE(add(client, 1));
        for (std::size_t brick = 0; brick < 3; ++brick)
          SimGroup::gate(*graph, brick).before = [&, brick](std::string_view fop) {
            return brick != reached && fop == Xattrop::name ? Errno::notconn : Errno::ok;
          };
        ASSERT_FALSE(add(client, 2));
        end_of(group, *graph);
        if (is_one_away) group.stop((reached + 1) % 3);
        auto other = group.start_client();
        GroupClient next(*other, 2);
        this_fiber::sleep_for(15s);
        const auto count_to_nine = [&] {
          const auto read =
              next.send(Getxattr{.loc = named(next, "f"), .name_ = "trusted.counter"});
          return add(next, 9 - read.value().dict.get_bytes(key.text())->back());
        };
        auto counted = count_to_nine();
        if (!counted && counted.error() == Errno::again) counted = count_to_nine();
        ASSERT_TRUE(counted) << describe(counted.error());
        for (std::size_t brick = 0; brick < 3; ++brick) {
          if (is_one_away && brick == (reached + 1) % 3) continue;
          std::string value(8, '?');
          ::getxattr((group.path(brick) + "/f").c_str(), "trusted.counter", value.data(), 8);
          EXPECT_EQ(value, bytes(9)) << brick;
        }
        other->stop();
        graph->stop();
      }));
}

/// As distribute does when another subvolume refuses the rmdir. The brick that is away has the old one, with a name in it.
TEST_F(FaultTest, ADirectoryThatIsRemovedAndMadeAgainIsHealed) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr directory = client.inode(client.mkdir(client.root(), "d").value().stat);
    make_file(client, directory, "removed", "content");
    this_fiber::sleep_for(3s);
    group.stop(2);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(directory, "removed")}));
    ASSERT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
    Mkdir again{.loc = Loc::of(client.root(), "d"), .mode = 0755};
    again.xdata.set_gfid(keys::gfid_req, directory->gfid());
    again.xdata.set_text(keys::internal_fop, "yes");
    ASSERT_TRUE(client.send(again));
    graph->stop();
    group.start(2);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(30s);
    daemon->stop();
    EXPECT_TRUE(std::filesystem::is_empty(group.path(2) + "/d"));
  }));
}

/// Links begin without a version, as what heal has just made does; the old one on the brick that was away has one.
TEST_F(FaultTest, ALinkThatIsRemovedAndMadeAgainCanBeChanged) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    Symlink make{.loc = Loc::of(client.root(), "l"), .linkname = "somewhere"};
    make.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    Setattr chown{.loc = Loc::of(client.inode(client.send(make).value().stat)),
                  .valid = setattr_valid::uid};
    ASSERT_TRUE(client.send(chown));
    this_fiber::sleep_for(3s);
    group.stop(2);
    ASSERT_TRUE(client.send(Unlink{.loc = make.loc}));
    group.start(2);
    this_fiber::sleep_for(8s);
    make.xdata.set_text(keys::internal_fop, "yes");
    ASSERT_TRUE(client.send(make));
    const auto changed = client.send(chown);
    EXPECT_TRUE(changed) << describe(changed.error());
    graph->stop();
  }));
}

/// The file went to another subvolume while brick 0 was away, whose heal has set its fragment aside.
TEST_F(FaultTest, WhatWasSetAsideDoesNotComeBackAsALinktoFile) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 6, .redundancy = 2}, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, client.root(), "f", "old content");
    const Gfid gfid = client.lookup("f")->stat.gfid;
    this_fiber::sleep_for(3s);
    group.stop(0);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    this_fiber::sleep_for(3s);
    group.stop(5);
    group.start(0);
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(30s);
    daemon->stop();
    Mknod linkto{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, gfid);
    linkto.xdata.set_text(keys::internal_fop, "yes");
    ASSERT_TRUE(client.send(linkto));
    EXPECT_EQ(std::filesystem::file_size(group.path(0) + "/f"), 0u);
    graph->stop();
  }));
}

/// Of two bricks one is behind, and no second one fits to the other.
TEST_F(FaultTest, ADirectoryShowsItsLatestAttributes) {
  for (std::size_t away = 0; away < 3; ++away)
    REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      std::vector<std::string> names = {"a", "b", "c", "d", "e", "f"};
      for (const std::string& name : names) ASSERT_TRUE(client.mkdir(client.root(), name));
      this_fiber::sleep_for(3s);
      group.stop(away);
      for (const std::string& name : names) {
        Setattr op{.loc = named(client, name), .valid = setattr_valid::mode};
        op.stbuf.mode = 0711;
        ASSERT_TRUE(client.send(op));
      }
      this_fiber::sleep_for(3s);
      group.stop((away + 1) % 3);
      group.start(away);
      this_fiber::sleep_for(5s);
      for (const std::string& name : names) {
        const auto found = client.lookup(name);
        ASSERT_TRUE(found) << describe(found.error());
        EXPECT_EQ(found->stat.mode & 07777, 0711u) << name << " with brick " << away << " behind";
      }
      graph->stop();
    }));
}

/// Heal makes the directory there while the others, one after the other, count up for a name that it will lack.
TEST_F(FaultTest, ABrickThatGetsADirectoryWhileItChangesIsBehind) {
  for (std::size_t away = 0; away < 3; ++away)
    for (std::uint64_t seed = 1; seed <= 4; ++seed)
      REQUIRE_BRICKS(simulate(seed, two_and_one, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} was away", away));
        auto graph = group.start_client(), other = group.start_client();
        GroupClient client(*graph, 1), finder(*other, 2);
        this_fiber::sleep_for(1s);
        group.stop(away);
        const auto made = client.mkdir(client.root(), "d");
        ASSERT_TRUE(made);
        this_fiber::sleep_for(3s);
        group.start(away);
        this_fiber::sleep_for(5s);
        SimGroup::gate(*graph, (away + 1) % 3).before = [](std::string_view fop) {
          if (fop == "xattrop") this_fiber::sleep_for(100ms);
          return Errno::ok;
        };
        Nursery nursery;
        nursery.spawn([&] {
          this_fiber::sleep_for(50ms);
          EXPECT_TRUE(finder.lookup("d"));
        });
        EXPECT_TRUE(client.mkdir(client.inode(made->stat), "x"));
        nursery.join();
        this_fiber::sleep_for(3s);
        EXPECT_TRUE(std::filesystem::exists(group.path(away) + "/d"));
        const auto names = finder.list(finder.inode(made->stat));
        ASSERT_TRUE(names) << describe(names.error());
        EXPECT_EQ(*names, std::vector<std::string>{"x"});
        graph->stop();
        other->stop();
      }));
}

/// A write was answered by two bricks, whose client died, and healed on the third. Then one of the two gets a new disk, and
/// the third one is away: the last brick that is left must not take the write back.
TEST_F(FaultTest, AHealedWriteIsNotTakenBackAfterADiskWasLost) {
  for (std::size_t away = 0; away < 3; ++away)
    REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
      SCOPED_TRACE(fmt::format("brick {} was away", away));
      const std::size_t lost = (away + 1) % 3;
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "old.");
      this_fiber::sleep_for(3s);
      group.stop(away);
      ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new."));
      end_of(group, *graph);
      graph->stop();
      group.start(away);
      heal_all(group);

      group.stop(lost);
      std::filesystem::remove_all(group.path(lost));
      std::filesystem::create_directory(group.path(lost));
      group.start(lost);
      auto other = group.start_client({{"background-heals", "0"}});
      GroupClient witness(*other, 2);
      this_fiber::sleep_for(1s);
      (void)witness.send(Getxattr{.loc = Loc::of(witness.root()), .name_ = "trusted.ec.heal"});
      EXPECT_TRUE(std::filesystem::exists(group.path(lost) + "/f"));
      group.stop(away);
      EXPECT_FALSE(witness.content("f"));
      group.start(away);
      this_fiber::sleep_for(5s);
      EXPECT_EQ(outcome_of(witness.content("f")), "new.");
      other->stop();
    }));
}

/// Its directory stayed, with all that the root's xattrs say of names that are gone.
/// The descriptor works again when the brick that is down returns, so EBADFD would mislead.
TEST_F(FaultTest, ADescriptorThatOneBrickLacksIsNotBadWhileAnotherIsDown) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    const Read read{.fd = open_file(client, "f"), .size = 100};
    this_fiber::sleep_for(3s);
    SimGroup::gate(*graph, 0).before = [](std::string_view) { return Errno::badfd; };
    group.stop(1);
    this_fiber::sleep_for(1s);
    const auto failed = client.send(read);
    EXPECT_TRUE(!failed && failed.error() == Errno::notconn);
    group.start(1);
    settle();
    EXPECT_TRUE(client.send(read));
    graph->stop();
  }));
}

TEST_F(FaultTest, ABrickThatWasEmptiedIsFilled) {
  for (std::size_t emptied = 0; emptied < 3; ++emptied)
    REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
      SCOPED_TRACE(fmt::format("brick {}", emptied));
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "text");
      this_fiber::sleep_for(3s);
      group.stop(emptied);
      for (const auto& entry : std::filesystem::directory_iterator(group.path(emptied)))
        std::filesystem::remove_all(entry.path());
      group.start(emptied);
      heal_all(group);
      EXPECT_TRUE(std::filesystem::exists(group.path(emptied) + "/f"));
      group.stop((emptied + 1) % 3);
      EXPECT_EQ(outcome_of(client.content("f")), "text");
      graph->stop();
    }));
}

/// Each of two clients does not reach one of the bricks. Who lists what the other one has changed gets all of it, or an error.
TEST_F(FaultTest, AListingLacksNothingThatAnotherClientMade) {
  for (std::size_t lacking = 0; lacking < 3; ++lacking)
    for (const std::size_t next : {1, 2})
      for (const bool looks_at_name : {false, true})
        REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
          const std::size_t away = (lacking + next) % 3;
          SCOPED_TRACE(fmt::format("brick {} lacks it, {} is away", lacking, away));
          const auto cut = [](Graph& graph, std::size_t brick) {
            SimGroup::gate(graph, brick).before = [](std::string_view) { return Errno::notconn; };
          };
          auto graph = group.start_client(), other = group.start_client();
          GroupClient client(*graph, 1), maker(*other, 2);
          this_fiber::sleep_for(1s);
          const auto made = client.mkdir(client.root(), "d");
          ASSERT_TRUE(made);
          this_fiber::sleep_for(3s);
          ASSERT_TRUE(client.lookup("d"));
          cut(*other, lacking);
          ASSERT_TRUE(maker.mkdir(named(maker, "d").inode, "x"));
          other->stop();
          cut(*graph, away);
          const InodePtr directory = client.inode(made->stat);
          (void)(looks_at_name ? client.lookup(directory, "x") : client.lookup("d"));
          const auto names = client.list(directory);
          if (names) {
            EXPECT_EQ(*names, std::vector<std::string>{"x"});
          }
          graph->stop();
        }));
}

/// What clients write meanwhile is sent there, too, but no change of attributes.
TEST_F(FaultTest, ABrickThatIsBeingFilledDoesNotCountAttributesThatItMisses) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    constexpr const char* name = "trusted.ec.version";
    const auto version_on = [&](std::size_t brick) {
      std::string version(16, '\0');
      EXPECT_EQ(
          ::lgetxattr((group.path(brick) + "/f").c_str(), name, version.data(), version.size()),
          16);
      return version;
    };
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "old.");
    this_fiber::sleep_for(3s);
    group.stop(0);
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new."));
    this_fiber::sleep_for(3s);
    std::string being_healed = version_on(0);
    being_healed[0] |= 0x40;
    ASSERT_EQ(::lsetxattr((group.path(0) + "/f").c_str(), name, being_healed.data(), 16, 0), 0);
    group.start(0);
    this_fiber::sleep_for(5s);
    Setattr chmod{.loc = named(client, "f"), .valid = setattr_valid::mode};
    chmod.stbuf.mode = 0600;
    ASSERT_TRUE(client.send(chmod));
    EXPECT_EQ(version_on(1).substr(8), version_on(2).substr(8));
    EXPECT_NE(version_on(0).substr(8), version_on(1).substr(8));
    graph->stop();
  }));
}

/// Heal brings the new name to a brick before the old one goes there.
TEST_F(FaultTest, ABrickThatStillHasAnOldNameDoesNotCountIt) {
  for (std::size_t away = 0; away < 3; ++away)
    REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "text");
      this_fiber::sleep_for(3s);
      group.stop(away);
      ASSERT_TRUE(
          client.send(Rename{.from = named(client, "f"), .to = Loc::of(client.root(), "g")}));
      group.start(away);
      this_fiber::sleep_for(5s);
      ASSERT_TRUE(client.lookup("g"));
      this_fiber::sleep_for(100ms);
      struct stat st;
      EXPECT_EQ(::stat((group.path(away) + "/f").c_str(), &st), 0);
      EXPECT_EQ(::stat((group.path(away) + "/g").c_str(), &st), 0);
      group.stop((away + 1) % 3);
      const auto found = client.lookup("g");
      ASSERT_TRUE(found);
      EXPECT_EQ(found->stat.nlink, 1u) << "with brick " << away << " behind";
      graph->stop();
    }));
}

/// Who moves a file to another group asks for all its names.
TEST_F(FaultTest, AFileTellsOfNamesThatABrickMissed) {
  for (std::size_t away = 0; away < 3; ++away)
    REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_file(client, "f", "text");
      this_fiber::sleep_for(3s);
      group.stop(away);
      ASSERT_TRUE(client.send(Link{.from = named(client, "f"), .to = Loc::of(client.root(), "g")}));
      group.start(away);
      this_fiber::sleep_for(5s);
      Lookup look{.loc = Loc::of(named(client, "f").inode)};
      look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
      const auto found = client.send(std::move(look));
      ASSERT_TRUE(found) << describe(found.error());
      std::size_t notes = 0;
      for (const auto& [key, value] : found->xdata)
        notes += key.text().starts_with(lookup_keys::gfid2path_prefix);
      EXPECT_EQ(notes, 2u) << "brick " << away << " was away";
      graph->stop();
    }));
}

TEST_F(FaultTest, AnOpenFileThatLostItsNameOnABrickGetsItBack) {
  for (std::size_t reached = 0; reached < 3; ++reached)
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
      REQUIRE_BRICKS(simulate(seed, two_and_one, [&](SimGroup& group) {
        lose_a_name_of_an_open_file(group, reached);
      }));
}

TEST_F(FaultTest, AChangeThatAnUnlinkOvertakesFindsTheFileGoneAlthoughABrickIsDown) {
  for (const std::string_view fop : {"ftruncate", "setattr"})
    REQUIRE_BRICKS(simulate(1, {.bricks = 3, .redundancy = 1}, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      settle();
      make_file(client, "f", "content");
      group.stop(2);
      settle();
      Loc name = Loc::of(client.root(), "f");
      name.inode = client.inode(client.lookup("f").value().stat);
      bool is_removed = false;
      SimGroup::gate(*graph, 1).before = [&](std::string_view sent) {
        if (sent == fop && !std::exchange(is_removed, true)) {
          EXPECT_TRUE(client.send(Unlink{.loc = name}));
        }
        return Errno::ok;
      };
      const Result<PrePostReply> changed =
          fop == "setattr"
              ? client.send(Setattr{.loc = Loc::of(name.inode), .valid = setattr_valid::mode})
              : client.send(Truncate{.loc = Loc::of(name.inode), .offset = 5000});
      EXPECT_TRUE(is_removed);
      EXPECT_TRUE(changed || is_gone(changed.error())) << fop << describe(changed.error());
      name = {};
      graph->stop();
    }));
}

/// The removal reaches the last brick before the change, and the other bricks after it.
TEST_F(FaultTest, AChangeOfADirectoryThatIsRemovedMeanwhileReportsThatItIsGone) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    const InodePtr directory = make_directory(client, client.root(), "d");
    this_fiber::sleep_for(3s);
    for (std::size_t brick = 0; brick < 3; ++brick) {
      Gate& gate = SimGroup::gate(*graph, brick);
      (brick == 2 ? gate.before : gate.after) = [&](std::string_view fop) {
        if (fop != Setxattr::name) return Errno::ok;
        Call call;
        Rmdir rmdir{.loc = Loc::of(client.root(), "d", directory)};
        EXPECT_TRUE(gate.next(call, rmdir));
        return Errno::ok;
      };
    }
    Setxattr change{.loc = Loc::of(directory)};
    change.dict.set_text(DictKey("trusted.color"), "red");
    const auto changed = client.send(change);
    EXPECT_EQ(changed ? Errno::ok : changed.error().code, Errno::stale);
    graph->stop();
  }));
}

/// An interrupted heal has begun to fill the directory on brick 1, and a failed rmdir has then
/// removed it from brick 0.
TEST_F(FaultTest, ADirectoryWithOneCurrentCopyAndAPartlyHealedOneIsHealed) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "text");
    const Loc file = Loc::of(client.inode(client.lookup("f").value().stat));
    this_fiber::sleep_for(3s);
    group.stop(1);
    const InodePtr directory = make_directory(client, client.root(), "d");
    const Link link{.from = file, .to = Loc::of(directory, "a")};
    EXPECT_TRUE(client.send(link));
    this_fiber::sleep_for(3s);
    group.start(1);
    this_fiber::sleep_for(8s);
    const auto on_brick = [&](std::size_t brick, auto op) {
      Call call;
      EXPECT_TRUE(SimGroup::gate(*graph, brick).next(call, op));
    };
    Mkdir copy{.loc = Loc::of(client.root(), "d"), .mode = 0755};
    copy.xdata.set_gfid(keys::gfid_req, directory->gfid());
    copy.xdata.set_bytes(DictKey("trusted.ec.version"), std::string(16, '\0'));
    on_brick(1, copy);
    on_brick(1, link);
    on_brick(0, Unlink{.loc = link.to});
    on_brick(0, Rmdir{.loc = copy.loc});
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(60s);
    daemon->stop();
    EXPECT_EQ(client.content(directory, "a").value_or("failed"), "text");
    EXPECT_TRUE(client.create(directory, "b"));
    for (std::size_t brick = 0; brick < 3; ++brick)
      EXPECT_TRUE(std::filesystem::exists(group.path(brick) + "/d/b")) << brick;
    graph->stop();
  }));
}

TEST_F(FaultTest, ACreateInADirectoryThatIsRemovedMeanwhileReportsThatAlthoughABrickIsDown) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    const InodePtr directory = make_directory(client, client.root(), "d");
    group.stop(2);
    settle();
    Nursery creation;
    SimGroup::gate(*graph, 0).before = [&](std::string_view fop) {
      if (fop != Rmdir::name) return Errno::ok;
      creation.spawn([&] {
        const auto made = client.create(directory, "f");
        EXPECT_TRUE(!made && is_gone(made.error()));
      });
      return Errno::ok;
    };
    EXPECT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "d", directory)}));
    creation.join();
    graph->stop();
  }));
}

/// Distribute repeats the request only if it learns the reason.
TEST_F(FaultTest, AQuorumsRefusalOfAnOldLayoutCountsAlthoughAnotherBrickDoesNotAnswer) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    const std::string layout = "trusted.glusterfs.dht";
    Setxattr change{.loc = Loc::of(client.root())};
    change.dict.set_bytes(DictKey(layout), std::string(16, 'n'));
    EXPECT_TRUE(client.send(change));
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == Mknod::name ? Errno::notconn : Errno::ok;
    };
    Mknod make{.loc = Loc::of(client.root(), "f"), .mode = S_IFREG | 0644};
    make.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    make.xdata.set_text(keys::preop_parent_key, layout);
    make.xdata.set_bytes(DictKey(layout), std::string(16, 'o'));
    const auto made = client.send(make);
    EXPECT_TRUE(!made && made.error().xdata.contains(keys::preop_check_failed));
    graph->stop();
  }));
}

/// Otherwise distribute would read the same layout again and again, and then fail with EIO.
TEST_F(FaultTest, AStaleBrickDoesNotDecideWhetherTheLayoutHasChanged) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    settle();
    const std::string layout = "trusted.glusterfs.dht";
    for (const char* range : {"old", "new"}) {
      Setxattr change{.loc = Loc::of(client.root())};
      change.dict.set_bytes(DictKey(layout), range);
      EXPECT_TRUE(client.send(change));
      SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
        return fop == Setxattr::name ? Errno::notconn : Errno::ok;
      };
    }
    settle();
    for (const std::string range : {"old", "new"}) {
      Lookup look{.loc = Loc::of(client.root(), "absent")};
      look.xdata.set_bytes(keys::preop_parent_key, layout + '\0' + range);
      EXPECT_EQ(client.send(look).error().xdata.get_int(keys::preop_check_failed),
                range == "old" ? 1 : 0);
    }
    graph->stop();
  }));
}

/// A listing may come from any brick that has the directory's version.
TEST_F(FaultTest, HealNeverLeavesACurrentBrickWithoutANameWhoseFileItReplaces) {
  REQUIRE_BRICKS(simulate(1, two_and_one, [&](SimGroup& group) {
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    settle();
    make_file(client, "f", "new");
    make_file(client, "g", "old");
    settle();
    for (const std::size_t brick : {0U, 2U})
      SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
        return fop == Rename::name ? Errno::notconn : Errno::ok;
      };
    EXPECT_FALSE(client.send(
        Rename{.from = Loc::of(client.root(), "f"), .to = Loc::of(client.root(), "g")}));
    graph->stop();
    auto daemon = start_daemon(group);
    bool was_missing = false;
    SimGroup::gate(*daemon, 1).before = [&](std::string_view) {
      was_missing |= !std::filesystem::exists(group.path(1) + "/g");
      return Errno::ok;
    };
    this_fiber::sleep_for(30s);
    daemon->stop();
    EXPECT_FALSE(was_missing);
    group.stop(0);
    auto later = group.start_client();
    settle();
    EXPECT_EQ(GroupClient(*later, 2).content("g").value_or("failed"), "old");
    later->stop();
  }));
}

/// The directory can already be found, because enough bricks have it.
TEST_F(FaultTest, AChangeOfANewDirectoryWaitsUntilItsCreationHasReachedEveryBrick) {
  REQUIRE_BRICKS(simulate(1, {.bricks = 3, .redundancy = 1}, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(std::chrono::seconds(1));
    // After several empty directories, a MKDIR no longer takes the lock of the new one.
    for (const char* name : {"1", "2", "3", "4"}) ASSERT_TRUE(client.mkdir(client.root(), name));
    SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
      if (fop == Mkdir::name) this_fiber::sleep_for(std::chrono::milliseconds(500));
      return Errno::ok;
    };
    const Gfid gfid = Lane::current().new_gfid();
    Mkdir make{.loc = Loc::of(client.root(), "d"), .mode = 0755};
    make.xdata.set_gfid(keys::gfid_req, gfid);
    Nursery beside;
    beside.spawn([&] { EXPECT_TRUE(client.send(make)); });
    this_fiber::sleep_for(std::chrono::milliseconds(100));
    EXPECT_TRUE(client.create(graph->inodes().intern(gfid, S_IFDIR), "f"));
    EXPECT_EQ(std::ranges::count(SimGroup::gate(*graph, 1).seen, Create::name), 1);
    beside.join();
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
