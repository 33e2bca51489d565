// Changes of names on bricks with features/name-records, with more than the one fault of a sweep.
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>

#include "protocol/brick/client_link.h"
#include "protocol/names/name_votes.h"
#include "protocol/snapshot.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/performance/delegations/tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class AtomicNamesTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// Runs `body` with the clients "a" and "b", and the files d/new and d/old.
  void run_with_files(BodyRef<App&, App&> body) {
    adapt_client = [this, add_taps = adapt_client](GraphSpec& spec) {
      for (XlatorSpec& one : spec)
        if (one.type == "cluster/replicate" || one.type == "cluster/disperse")
          one.options["ashlar.name-records"] = mounts_older_client ? "off" : "on";
      add_taps(spec);
    };
    run(GetParam(), [&] {
      App a = mount("a", "off"), b = mount("b", "off");
      a.mkdir(a.name("d"));
      for (const std::string name : {"new", "old"}) a.create(a.name("d/" + name), name);
      this_fiber::sleep_for(5s);
      body(a, b);
    });
  }

  static Loc entry(App& app, const std::string& path) {
    Loc loc = app.name(path);
    loc.inode = app.at(path).inode;
    return loc;
  }
  static Rename replacement(App& app) {
    return {.from = entry(app, "d/new"), .to = entry(app, "d/old")};
  }
  std::size_t last() const { return volume.bricks.size() - 1; }

  /// The request reaches all bricks but the last, and client "a" is then cut off for good.
  template <class F>
  void interrupt(App& a, const F& op) {
    tap(a, last()).failing_fop = F::name;
    tap(a, last()).failure = Errno::notconn;
    tap(a, 0).on_reply = [this](std::string_view fop, Dict&) {
      for (const Brick& brick : fop == F::name ? volume.bricks : std::vector<Brick>()) {
        network.refuse(brick.host + "@a", true);
        network.cut(brick.host + "@a");
      }
    };
    EXPECT_FALSE(a.attempt(op));
    this_fiber::sleep_for(2s);
    EXPECT_EQ(total("pending"), last());
  }
  /// Client "a" answers no ping while `work` runs.
  void with_silent_owner(BodyRef<> work) {
    for (const Brick& brick : volume.bricks) network.limit_rate(brick.host + "@a", 0);
    work();
    for (const Brick& brick : volume.bricks) network.limit_rate(brick.host + "@a", std::nullopt);
  }
  /// Each request of this kind reaches the last brick late.
  void delay_on_last(App& app, std::string_view delayed, Nanos delay) {
    tap(app, last()).on_request = [delayed, delay](std::string_view fop, Dict&) {
      if (fop == delayed) this_fiber::sleep_for(delay);
    };
  }
  /// Puts a tap named "tap" below features/name-records. Call it before run_with_files().
  void tap_bricks() {
    adapt_brick = [](GraphSpec& spec) {
      const auto records = std::ranges::find(spec, "features/name-records", &XlatorSpec::type);
      const auto below = std::exchange(records->children, {"tap"});
      spec.insert(records, {.name = "tap", .type = "test/tap", .children = below});
    };
  }
  Tap& brick_tap(std::size_t brick) { return *static_cast<Tap*>(brick_graph(brick)->find("tap")); }
  /// Makes the client read-only whose request the brick has served last.
  void make_read_only(std::size_t brick) {
    ClientLink::of(brick_tap(brick).last_client)->is_read_only = true;
  }
  /// Sends `count` copies of the request to the first brick, and repeats the rejected ones.
  template <class F>
  static void send_crowd(Nursery& crowd, App& app, int count, const F& op) {
    for (int i = 0; i < count; ++i)
      crowd.spawn([&app, op] {
        for (Call call{.pid = 1};; this_fiber::sleep_for(200ms)) {
          F copy = op;
          const auto reply = static_cast<Xlator&>(tap(app, 0)).fop(call, copy);
          if (!reply && reply.error().xdata.contains(name_votes::undecided_key)) continue;
          EXPECT_TRUE(reply);
          return;
        }
      });
  }
  void restart_bricks() {
    for (std::size_t brick = 0; brick <= last(); ++brick) {
      stop_brick(brick);
      start_brick(brick);
    }
    this_fiber::sleep_for(15s);
  }
  /// The sum of a number in the statedumps of all bricks.
  std::size_t total(const std::string& name) {
    std::size_t sum = 0;
    for (std::size_t brick = 0; brick <= last(); ++brick) {
      StateDump dump;
      brick_graph(brick)->find("v-name-records")->dump(dump);
      sum += std::stoul(dump.text().substr(dump.text().find("\n" + name + "=") + name.size() + 2));
    }
    return sum;
  }

  bool mounts_older_client = false;
  /// The changes go on for 90 seconds.
  void list_during_slow_changes(Nanos limit) {
    run_with_files([&](App& a, App& b) {
      use_fast_network();
      const InodePtr directory = a.at("d").inode;
      const FdPtr listed = b.send(Opendir{.loc = b.at("d")}).fd;
      delay_on_last(a, Mknod::name, 12s);
      Nursery writers;
      for (int i = 0; i < 30; ++i)
        writers.spawn([&, i] {
          this_fiber::sleep_for(i * 3s);
          a.send(Mknod{.loc = Loc::of(directory, std::to_string(i)), .mode = S_IFREG | 0644});
        });
      this_fiber::sleep_for(10s);
      EXPECT_LT(time_of([&] { b.send(Readdir{.fd = listed, .size = 4096}); }), limit);
      writers.join();
      EXPECT_EQ(total("rollbacks"), 0U);
    });
  }
};

TEST_P(AtomicNamesTest, ACompleteChangeLeavesNoRecordAndNoHeldFile) {
  run_with_files([&](App& a, App&) {
    const std::string held =
        volume.bricks[0].path + "/.glusterfs/unlink/" + a.stat("d/old").gfid.text();
    bool was_held = false;
    tap(a, 0).on_reply = [&](std::string_view, Dict&) {
      was_held |= std::filesystem::exists(held);
    };
    a.send(replacement(a));
    tap(a, 0).on_reply = {};
    this_fiber::sleep_for(5s);
    EXPECT_TRUE(was_held);
    EXPECT_FALSE(std::filesystem::exists(held));
    EXPECT_EQ(total("records"), 0U);
  });
}

TEST_P(AtomicNamesTest, AnOutcomeIsNotLostWithAFlushThatNeverLeavesTheClient) {
  run_with_files([&](App& a, App&) {
    const FdPtr fd = a.send(Create{.loc = a.name("f"), .flags = O_RDWR | O_CREAT, .mode = 0644}).fd;
    a.send(Flush{.fd = fd});
    this_fiber::sleep_for(2 * round_trip);
    EXPECT_EQ(total("pending"), 0U);
  });
}

TEST_P(AtomicNamesTest, AClientLeavesABrickThatHangsBeforeItsGreeting) {
  run_with_files([&](App& a, App&) {
    const std::string link = volume.bricks[last()].host + "@a";
    network.cut(link);
    this_fiber::sleep_for(15s);
    network.refuse(link, true);
    network.black_hole(link, true);
    EXPECT_LT(time_of([&] { a.mkdir(a.name("e")); }), 15s);
  });
}

TEST_P(AtomicNamesTest, AnotherClientSeesTheSpaceOfADeletedFileAtOnce) {
  run_with_files([&](App& a, App& b) {
    const std::string held = "/.glusterfs/unlink/" + a.stat("d/old").gfid.text();
    a.send(Unlink{.loc = entry(a, "d/old")});
    b.send(Statfs{.loc = Loc::of(b.root())});
    for (const Brick& brick : volume.bricks)
      EXPECT_FALSE(std::filesystem::exists(brick.path + held));
  });
}

TEST_P(AtomicNamesTest, ADeletedFileIsGoneBeforeTheBrickHasFreedIt) {
  run_with_files([&](App& a, App& b) {
    Fstat look{.fd = Fd::anonymous(b.at("d/old").inode, 0)};
    a.send(Unlink{.loc = entry(a, "d/old")});
    Call call;
    EXPECT_FALSE(static_cast<Xlator&>(tap(b, 0)).fop(call, look));
  });
}

TEST_P(AtomicNamesTest, ARecordAndItsFileOutlastAFullLogAndARestart) {
  run_with_files([&](App& a, App& b) {
    const InodePtr busy = b.mkdir(b.name("busy"));
    const std::string old_path = volume.bricks[0].path + "/d/old";
    const auto old_bytes = std::filesystem::file_size(old_path);
    // The record of an rmdir has the directory's xattrs, so a few of them fill the log.
    Mkdir large{.loc = Loc::of(busy, "large"), .mode = 0755};
    large.xdata.set_bytes(DictKey("user.filler"), std::string(3500, 'x'));
    Rename repair = replacement(a);
    repair.xdata.set_int(salvage::repair_key, 1);  // a start must not move its file to salvage
    interrupt(a, repair);
    for (int i = 0; i < 40; ++i)
      b.send(Rmdir{.loc = Loc::of(busy, "large", b.inode(b.send(large).stat))});
    restart_bricks();
    EXPECT_EQ(b.names("d"), (Names{"new", "old"}));
    EXPECT_EQ(total("rollbacks"), last());
    EXPECT_EQ(std::filesystem::file_size(old_path), old_bytes);
    EXPECT_EQ(b.read("d/old"), "old");
  });
}

TEST_P(AtomicNamesTest, AFileIsReopenedWhileItsRemovalIsUndecided) {
  run_with_files([&](App& a, App& b) {
    const FdPtr fd = b.send(Open{.loc = b.at("d/old"), .flags = O_RDWR}).fd;
    b.write(fd, "one");
    b.send(Fsync{.fd = fd});
    this_fiber::sleep_for(5s);
    interrupt(a, replacement(a));
    restart_bricks();
    b.write(fd, "two");
    b.send(Fsync{.fd = fd});
    EXPECT_EQ(mount("c", "off").read("d/old"), "two");
  });
}

TEST_P(AtomicNamesTest, AChangeThatWasSeenWithoutOneBrickStaysWhenThatBrickReturns) {
  run_with_files([&](App& a, App& b) {
    interrupt(a, replacement(a));
    stop_brick(last());
    this_fiber::sleep_for(2s);
    EXPECT_EQ(b.names("d"), Names{"old"});
    start_brick(last());
    this_fiber::sleep_for(15s);
    App c = mount("c", "off");
    EXPECT_EQ(c.error_of("d/new"), Errno::noent);
    EXPECT_EQ(c.read("d/old"), "new");
    EXPECT_EQ(c.names("d"), Names{"old"});
  });
}

TEST_P(AtomicNamesTest, ACommitStaysAlthoughItsClientDiesAtOnce) {
  run_with_files([&](App& a, App& b) {
    interrupt(a, Rename{.from = entry(a, "d/new"), .to = a.name("d/other")});
    stop_brick(last());
    this_fiber::sleep_for(2s);
    for (std::size_t brick = 0; brick < last(); ++brick) {
      tap(b, brick).failing_fop = Inodelk::name;
      tap(b, brick).failure = Errno::notconn;
    }
    EXPECT_EQ(b.error_of("d/other"), Errno::ok);
    this_fiber::sleep_for(2s);
    unmount(b);
    start_brick(last());
    this_fiber::sleep_for(15s);
    App c = mount("c", "off");
    for (int look = 0; look < 2; ++look) {
      EXPECT_EQ(c.error_of("d/new"), Errno::noent);
      EXPECT_EQ(c.names("d"), (Names{"old", "other"}));
      this_fiber::sleep_for(15s);  // for the client's heal
    }
    EXPECT_FALSE(std::filesystem::exists(volume.bricks[last()].path + "/d/new"));
  });
}

TEST_P(AtomicNamesTest, ACompetingBallotDoesNotHideABrickThatLacksTheChange) {
  run_with_files([&](App& a, App& b) {
    name_votes::Proposal rival{.vote = {.ballot = std::uint64_t{1} << 50}};
    tap(a, 0).on_request = [&](std::string_view, Dict& xdata) {
      if (const auto change = name_votes::find<name_votes::Change>(xdata, name_votes::change_key))
        rival.change = *change;
    };
    interrupt(a, replacement(a));
    tap(a, 0).on_request = {};
    Ipc promise{.op = name_votes::propose_ipc};
    promise.xdata.set_bytes(name_votes::message_key, name_votes::encode(rival));
    Call call;
    EXPECT_TRUE(static_cast<Xlator&>(tap(b, last())).fop(call, promise));
    EXPECT_EQ(b.names("d"), (Names{"new", "old"}));
  });
}

TEST_P(AtomicNamesTest, AWaitingRequestDoesNotKeepItsLostClientAnOwner) {
  run_with_files([&](App& a, App& b) {
    use_fast_network();
    const Rename rename = replacement(a);
    const Loc directory = b.at("d");
    tap(a, last()).on_request = [](std::string_view fop, Dict&) {
      if (fop == Rename::name) this_fiber::sleep_for(2s);
    };
    Nursery calls;
    calls.spawn([&] { EXPECT_FALSE(a.attempt(rename)); });
    this_fiber::sleep_for(500ms);
    calls.spawn([&] { EXPECT_FALSE(a.attempt(Lookup{.loc = Loc::of(rename.to.parent, "old")})); });
    this_fiber::sleep_for(500ms);
    for (const Brick& brick : volume.bricks) {
      network.refuse(brick.host + "@a", true);
      network.cut(brick.host + "@a");
    }
    this_fiber::sleep_for(1s);
    b.send(Lookup{.loc = directory});
    EXPECT_EQ(total("rollbacks"), last());
    calls.join();
  });
}

TEST_P(AtomicNamesTest, ARolledBackUnlinkTakesTheFileOutOfTheTrashWithItsMode) {
  volume.options["features.trash"] = "on";
  run_with_files([&](App& a, App& b) {
    a.send(Unlink{.loc = entry(a, "d/new")});
    a.chmod(a.at("d").inode, 0700);  // the trash now hides the files that it keeps
    a.chmod(a.at("d/old").inode, 0644);
    this_fiber::sleep_for(5s);
    interrupt(a, Unlink{.loc = entry(a, "d/old")});
    restart_bricks();
    EXPECT_EQ(b.read("d/old"), "old");
    EXPECT_EQ(total("rollbacks"), last());
    for (const Brick& brick : volume.bricks) {
      struct stat st{};
      ASSERT_EQ(::stat((brick.path + "/d/old").c_str(), &st), 0);
      EXPECT_EQ(st.st_mode, S_IFREG | 0644U);
      EXPECT_EQ(st.st_nlink, 2U) << "the name and the handle";
    }
    EXPECT_EQ(b.names(".trashcan/d").size(), 1U);
  });
}

TEST_P(AtomicNamesTest, ABrickThatFailsToKeepAFileLeavesItsNameInTheTrashFree) {
  volume.options["features.trash"] = "on";
  run_with_files([&](App& a, App&) {
    const auto kept_on = [&](std::size_t brick) {
      std::set<std::string> names;
      for (const auto& entry :
           std::filesystem::directory_iterator(volume.bricks[brick].path + "/.trashcan/d"))
        names.insert(entry.path().filename());
      return names;
    };
    const std::string obstacle = volume.bricks[0].path + "/.trashcan/d";
    const std::int64_t second = lane.wall_time().sec;
    const auto remove_in_that_second = [&] {
      const Loc old = entry(a, "d/old");
      this_fiber::sleep_for(1s - Nanos(lane.wall_time().nsec));
      lane.shift_clock(std::chrono::seconds(second - lane.wall_time().sec));
      a.send(Unlink{.loc = old});
    };
    std::ofstream(obstacle).put('x');
    remove_in_that_second();
    std::filesystem::remove(obstacle);
    a.create(a.name("d/old"), "second");
    remove_in_that_second();
    ASSERT_EQ(kept_on(1).size(), 2U);
    EXPECT_EQ(kept_on(0), std::set{*kept_on(1).rbegin()});
  });
}

TEST_P(AtomicNamesTest, ARolledBackDirectoryHasItsOwnerModeAndXattrs) {
  run_with_files([&](App& a, App& b) {
    const Loc directory = Loc::of(a.mkdir(a.name("d/empty")));
    a.send(Setattr{.loc = directory,
                   .stbuf = {.uid = 7, .mode = 02750},
                   .valid = setattr_valid::mode | setattr_valid::uid});
    set_xattr(a, directory, "user.note", "kept");
    this_fiber::sleep_for(5s);
    const Iatt before = a.stat("d/empty");
    interrupt(a, Rmdir{.loc = entry(a, "d/empty")});
    EXPECT_EQ(b.error_of("d/empty"), Errno::ok);
    stop_brick(last());
    const Iatt after = mount("c", "off").stat("d/empty");
    EXPECT_EQ(std::tie(after.gfid, after.mode, after.uid, after.mtime),
              std::tie(before.gfid, before.mode, before.uid, before.mtime));
    EXPECT_EQ(::getxattr((volume.bricks[0].path + "/d/empty").c_str(), "user.note", nullptr, 0), 4);
  });
}

TEST_P(AtomicNamesTest, ARolledBackDirectoryKeepsAChangeThatRacedWithItsRemoval) {
  tap_bricks();
  run_with_files([&](App& a, App& b) {
    a.mkdir(a.name("d/empty"));
    Setxattr note{.loc = Loc::of(b.at("d/empty").inode)};
    note.dict.set_bytes(DictKey("user.note"), "kept");
    this_fiber::sleep_for(5s);
    brick_tap(0).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rmdir::name) return;
      Call call;
      EXPECT_TRUE(static_cast<Xlator&>(tap(b, 0)).fop(call, note));
    };
    interrupt(a, Rmdir{.loc = entry(a, "d/empty")});
    EXPECT_EQ(b.names("d"), (Names{"empty", "new", "old"}));
    EXPECT_EQ(total("rollbacks"), last());
    EXPECT_EQ(::getxattr((volume.bricks[0].path + "/d/empty").c_str(), "user.note", nullptr, 0), 4);
  });
}

TEST_P(AtomicNamesTest, HealDoesNotMoveADirectoryWhoseRemovalIsRunning) {
  tap_bricks();
  run_with_files([&](App& a, App& b) {
    a.mkdir(a.name("d/empty"));
    Rename move{.from = entry(b, "d/empty"), .to = b.name("d/moved")};
    this_fiber::sleep_for(5s);
    std::optional<Result<Rename::Reply>> moved;
    brick_tap(0).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rmdir::name || moved) return;
      MessageWait waiting(brick_tap(0).last_client);  // as for a recall
      waiting.begin();
      Call call{.pid = pids::self_heal};
      moved = static_cast<Xlator&>(tap(b, 0)).fop(call, move);
    };
    a.send(Rmdir{.loc = entry(a, "d/empty")});
    brick_tap(0).on_request = {};
    ASSERT_TRUE(moved && !*moved);
    EXPECT_TRUE(moved->error().xdata.contains(name_votes::undecided_key));
    EXPECT_FALSE(std::filesystem::exists(volume.bricks[0].path + "/d/moved"));
  });
}

TEST_P(AtomicNamesTest, ARestartDoesNotUndoAChangeThatFollowsAFailedRemoval) {
  run_with_files([&](App& a, App& b) {
    const Loc directory = a.at("d");
    Rmdir removal{.loc = entry(a, "d")};
    tap(a, 0).failing_fop = Ipc::name;  // a notice would make the brick write its log
    Xlator* set = &tap(a, 0);
    while (set->children().size() < 2) set = set->parents().front();
    Call call;
    EXPECT_EQ(set->fop(call, removal).error(), Errno::notempty);
    a.send(Setattr{.loc = directory, .stbuf = {.mode = 0700}, .valid = setattr_valid::mode});
    stop_brick(0);
    start_brick(0);
    this_fiber::sleep_for(15s);
    EXPECT_EQ(b.stat("d").mode, S_IFDIR | 0700U);
    EXPECT_EQ(total("rollbacks"), 0U);
  });
}

TEST_P(AtomicNamesTest, RenamesOfDirectoriesWithinTheirParentsDoNotWaitForEachOther) {
  run_with_files([&](App& a, App& b) {
    for (const char* path : {"d/one", "e", "e/one"}) a.mkdir(a.name(path));
    this_fiber::sleep_for(5s);
    const Rename other{.from = entry(b, "e/one"), .to = b.name("e/two")};
    bool is_delayed = false;
    tap(a, last()).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rename::name || std::exchange(is_delayed, true)) return;
      this_fiber::sleep_for(100ms);
      b.send(other);
    };
    a.send(Rename{.from = entry(a, "d/one"), .to = a.name("d/two")});
    tap(a, last()).on_request = {};
    EXPECT_TRUE(is_delayed);
    EXPECT_EQ(total("rollbacks"), 0U);
  });
}

TEST_P(AtomicNamesTest, OneOfTwoChangesThatWaitForEachOtherGivesWay) {
  run_with_files([&](App& a, App& b) {
    use_fast_network();
    a.mkdir(a.name("e"));
    this_fiber::sleep_for(5s);
    const Link first{.from = entry(a, "d/old"), .to = a.name("d/link")};
    const Link second{.from = entry(b, "d/old"), .to = b.name("e/link")};
    const Nanos began = Lane::current().now();
    const auto delay = [began](std::string_view fop, Dict&) {
      if (fop == Link::name) this_fiber::sleep_until(began + 500ms);
    };
    for (std::size_t brick = 0; brick <= last(); ++brick)
      tap(brick == 0 ? b : a, brick).on_request = delay;
    Nursery other;
    other.spawn([&] { b.send(second); });
    a.send(first);
    other.join();
    EXPECT_LT(Lane::current().now() - began, 2s) << "in simulated time";
    EXPECT_GT(total("rollbacks"), 0U);
    EXPECT_EQ(mount("c", "off").stat("d/old").nlink, 3U);
  });
}

TEST_P(AtomicNamesTest, NeitherAReaderNorAnotherChangeAbortsASlowChange) {
  run_with_files([&](App& a, App& b) {
    b.mkdir(b.name("e"));
    const Loc name = b.name("d/old");
    const Gfid moved = b.stat("d/new").gfid;
    std::vector<Link> links;  // some of them get a higher ID than the rename
    links.reserve(4);
    for (int i = 0; i < 4; ++i)
      links.push_back(
          {.from = b.at("d/new"), .to = Loc::of(b.mkdir(b.name(fmt::format("e/{}", i))), "link")});
    this_fiber::sleep_for(5s);
    delay_on_last(a, Rename::name, 40s);
    Nursery others;
    others.spawn([&] { a.send(replacement(a)); });
    this_fiber::sleep_for(3s);
    // The links wait on all bricks, so none of them is in a cycle with the rename.
    delay_on_last(b, Link::name, 40s);
    others.spawn([&] { EXPECT_EQ(b.send(Lookup{.loc = name}).stat.gfid, moved); });
    for (const Link& link : links) others.spawn([&] { b.send(link); });
    this_fiber::sleep_for(35s);
    EXPECT_EQ(total("rollbacks"), 0U);
    tap(b, last()).on_request = [](std::string_view, Dict&) {};
    others.join();
    EXPECT_EQ(mount("c", "off").stat("d/old").nlink, 5U);
  });
}

TEST_P(AtomicNamesTest, AListingEndsWhileSlowChangesFollowEachOther) {
  volume.options["features.bitrot"] = "off";
  list_during_slow_changes(45s);
}

/// The client also lists the other bricks, and looks up the names in which they differ.
TEST_P(AtomicNamesTest, AListingWithChecksumsEndsWhileSlowChangesFollowEachOther) {
  list_during_slow_changes(60s);
}

TEST_P(AtomicNamesTest, AChangeThatWaitsForAnotherClientDoesNotHoldThatClientUp) {
  tap_bricks();
  run_with_files([&](App& a, App& b) {
    const Loc name = b.name("d/old");
    bool is_blocked = false;
    brick_tap(last()).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rename::name || std::exchange(is_blocked, true)) return;
      MessageWait waiting(brick_tap(last()).last_client);  // as for a recall
      waiting.begin();
      this_fiber::sleep_for(1s);
      EXPECT_LT(time_of([&] { b.send(Lookup{.loc = name}); }), 20s);
    };
    a.send(replacement(a));
    brick_tap(last()).on_request = {};
    EXPECT_EQ(b.read("d/old"), "new");
  });
}

TEST_P(AtomicNamesTest, WaitingRequestsDoNotShutOutTheOutcome) {
  run_with_files([&](App& a, App&) {
    const Rename rename = replacement(a);
    delay_on_last(a, Rename::name, 1s);
    // The second crowd is larger than the number of requests that may wait.
    for (const int count : {200, last() == 2 ? 4300 : 0}) {
      Nursery crowd;
      const Lookup look{.loc = Loc::of(rename.to.parent, count == 200 ? "old" : "new")};
      tap(a, 0).on_reply = [&, has_come = false](std::string_view fop, Dict&) mutable {
        if (fop == Rename::name && !std::exchange(has_come, true))
          send_crowd(crowd, a, count, look);
      };
      const Nanos began = lane.now();
      a.send(count == 200 ? rename : Rename{.from = entry(a, "d/old"), .to = look.loc});
      crowd.join();
      EXPECT_LT(lane.now() - began, 4s) << count;
      tap(a, 0).on_reply = {};
    }
  });
}

TEST_P(AtomicNamesTest, ChangesThatASnapshotHoldsDoNotShutOutAnOutcome) {
  volume.options["server.outstanding-rpc-limit"] = "4";
  run_with_files([&](App& a, App&) {
    use_fast_network();
    const InodePtr directory = a.mkdir(a.name("e"));
    const auto ask = [&](const char* request) {
      Call call;
      Ipc op{.op = capture::control_ipc};
      op.xdata.set_text(capture::fields::request, request);
      EXPECT_TRUE(brick_graph(0)->find("v-name-records")->fop(call, op));
    };
    delay_on_last(a, Rename::name, 1s);
    Nursery changes;
    changes.spawn([&] { a.send(replacement(a)); });
    this_fiber::sleep_for(500ms);
    ask(capture::requests::hold_names);
    for (int i = 0; i < 20; ++i)
      changes.spawn([&, i] {
        a.send(Mknod{.loc = Loc::of(directory, std::to_string(i)), .mode = S_IFREG | 0644});
      });
    ask(capture::requests::finish_names);
    StateDump dump;
    brick_graph(0)->find("v-name-records")->dump(dump);
    EXPECT_TRUE(dump.text().contains("\npending=0")) << dump.text();
    ask(capture::requests::release_names);
    changes.join();
  });
}

TEST_P(AtomicNamesTest, RequestsThatWaitForARecallDoNotShutOutOthers) {
  volume.options["server.outstanding-rpc-limit"] = "4";
  run_with_files([&](App& a, App&) {
    const Setattr change{
        .loc = a.at("d/old"), .stbuf = {.mode = 0600}, .valid = setattr_valid::mode};
    App holder = mount("holder", "read");
    for (int i = 0; i < 3; ++i) holder.names("d");
    cut_off("holder");
    Nursery crowd;
    const Nanos began = lane.now();
    send_crowd(crowd, a, 20, change);
    this_fiber::sleep_for(round_trip);
    EXPECT_LT(time_of([&] { a.send(Statfs{.loc = Loc::of(a.root())}); }), 500ms);
    crowd.join();
    EXPECT_GT(lane.now() - began, 1s) << "the changes have not waited for the holder";
  });
}

TEST_P(AtomicNamesTest, AnOwnerThatBecomesReadOnlyFinishesItsChange) {
  tap_bricks();
  run_with_files([&](App& a, App& b) {
    for (std::size_t brick = 0; brick <= last(); ++brick)
      brick_tap(brick).on_request = [this, brick](std::string_view fop, Dict&) {
        if (fop == Rename::name) make_read_only(brick);
      };
    a.send(replacement(a));
    this_fiber::sleep_for(5s);
    EXPECT_EQ(total("records"), 0U);
    EXPECT_EQ(b.names("d"), Names{"old"});
  });
}

TEST_P(AtomicNamesTest, AClientThatBecomesReadOnlyCannotDecideTheChangeOfAnother) {
  tap_bricks();
  run_with_files([&](App& a, App& b) {
    b.send(Statfs{.loc = Loc::of(b.root())});
    make_read_only(0);
    name_votes::Change change;
    tap(a, 0).on_request = [&](std::string_view, Dict& xdata) {
      change = name_votes::find<name_votes::Change>(xdata, name_votes::change_key).value_or(change);
    };
    interrupt(a, replacement(a));
    tap(a, 0).on_request = {};
    const auto send = [&](std::uint32_t request, const auto& message) {
      Call call;
      Ipc op{.op = request};
      op.xdata.set_bytes(name_votes::message_key, name_votes::encode(message));
      return static_cast<Xlator&>(tap(b, 0)).fop(call, op);
    };
    const auto promised =
        send(name_votes::propose_ipc, name_votes::Proposal{change, {.ballot = 9}});
    EXPECT_TRUE(!promised && promised.error() == Errno::perm);
    EXPECT_TRUE(send(name_votes::notify_ipc,
                     name_votes::Notice{.decided = {{change.id, name_votes::Outcome::aborted}}}));
    EXPECT_EQ(total("pending"), last());
  });
}

TEST_P(AtomicNamesTest, ABrickReplacesALogWithADamagedSize) {
  run_with_files([&](App& a, App& b) {
    const std::string log = volume.bricks[0].path + "/.glusterfs/unlink/name-records.1";
    stop_brick(0);
    std::filesystem::resize_file(log, std::uintmax_t{1} << 40);
    start_brick(0);
    this_fiber::sleep_for(40s);
    a.send(replacement(a));
    EXPECT_EQ(b.read("d/old"), "new");
    EXPECT_LT(std::filesystem::file_size(log), 1U << 20);
  });
}

TEST_P(AtomicNamesTest, APausedClientRepeatsAChangeThatAnotherHasAborted) {
  run_with_files([&](App& a, App& b) {
    bool is_delayed = false;
    const Loc name = b.name("d/old");
    const Gfid old = b.stat("d/old").gfid;
    this_fiber::sleep_for(5s);
    tap(a, last()).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rename::name || std::exchange(is_delayed, true)) return;
      this_fiber::sleep_for(1s);
      with_silent_owner([&] { EXPECT_EQ(b.send(Lookup{.loc = name}).stat.gfid, old); });
    };
    a.send(replacement(a));
    tap(a, last()).on_request = {};
    EXPECT_EQ(total("rollbacks"), last());
    this_fiber::sleep_for(5s);
    EXPECT_EQ(b.names("d"), Names{"old"});
    EXPECT_EQ(b.read("d/old"), "new");
  });
}

TEST_P(AtomicNamesTest, AnAbortedCreationIsRepeatedAfterItsSlowBrickHasFailed) {
  run_with_files([&](App& a, App& b) {
    bool is_delayed = false;
    const Loc name = b.name("d/third");
    tap(a, last()).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Mknod::name || std::exchange(is_delayed, true)) return;
      this_fiber::sleep_for(1s);
      with_silent_owner([&] { EXPECT_FALSE(b.attempt(Lookup{.loc = name})); });
      stop_brick(last());
    };
    a.send(Mknod{.loc = a.name("d/third"), .mode = S_IFREG | 0644});
    tap(a, last()).on_request = {};
    EXPECT_EQ(b.error_of("d/third"), Errno::ok);
  });
}

TEST_P(AtomicNamesTest, AnAbortedCreationDoesNotFailAnotherUnderTheSameLock) {
  run_with_files([&](App& a, App& b) {
    use_fast_network();
    const InodePtr directory = a.mkdir(a.name("shared"));
    const auto make = [&](const char* name) {
      EXPECT_TRUE(a.attempt(Mknod{.loc = Loc::of(directory, name), .mode = S_IFREG | 0644}));
    };
    const Loc aborted = Loc::of(b.inode(a.stat("shared")), "aborted");
    for (const char* name : {"1", "2", "3"})
      make(name);  // the client now locks the whole directory
    int requests = 0;
    tap(a, last()).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Mknod::name) return;
      const int number = ++requests;
      if (number == 2) this_fiber::sleep_for(8s);
      if (number != 1) return;
      this_fiber::sleep_for(1s);
      with_silent_owner([&] { EXPECT_FALSE(b.attempt(Lookup{.loc = aborted})); });
      stop_brick(last());
    };
    Nursery calls;
    for (const char* name : {"aborted", "other"}) calls.spawn([&, name] { make(name); });
    calls.join();
    tap(a, last()).on_request = {};
    EXPECT_EQ(b.names("shared"), (Names{"1", "2", "3", "aborted", "other"}));
  });
}

/// Disperse needs no mark, because each lookup compares the times.
TEST_P(AtomicNamesTest, ANameExistsIfOnlyAStaleBrickAcceptsItsCreation) {
  run_with_files([&](App& a, App& b) {
    const Loc name = a.name("d/taken");
    tap(b, 0).failing_fop = Mkdir::name;
    tap(b, 0).failure = Errno::notconn;
    b.mkdir(b.name("d/taken"));
    stop_brick(last());
    this_fiber::sleep_for(5s);
    const Result<Mkdir::Reply> again = a.attempt(Mkdir{.loc = name, .mode = 0755});
    ASSERT_FALSE(again);
    EXPECT_EQ(again.error().code, Errno::exist);
  });
}

TEST_P(AtomicNamesTest, ARollbackMarksTheCopiesWhoseCtimeItHasLeftAhead) {
  volume.options["disperse.background-heals"] = "0";
  run_with_files([&](App& a, App& b) {
    const std::vector files = {a.stat("d/new").gfid, a.stat("d/old").gfid};
    interrupt(a, replacement(a));
    EXPECT_EQ(b.names("d"), (Names{"new", "old"}));
    const std::string index = volume.bricks[0].path + "/.glusterfs/indices/" +
                              (volume.bricks.size() == 3 ? "dirty/" : "xattrop/");
    for (const Gfid& file : files) EXPECT_TRUE(std::filesystem::exists(index + file.text()));
  });
}

TEST_P(AtomicNamesTest, AChangeThatAnOlderClientHasSeenIsNotRolledBack) {
  run_with_files([&](App& a, App& b) {
    interrupt(a, Mknod{.loc = a.name("d/third"), .mode = S_IFREG | 0644});
    mounts_older_client = true;
    mount("older", "off").overwrite("d/third", "written");
    this_fiber::sleep_for(5s);
    EXPECT_EQ(b.read("d/third"), "written");
    EXPECT_EQ(total("rollbacks"), 0U);
  });
}

TEST_P(AtomicNamesTest, ABrickThatCannotWriteItsLogKeepsTheRecordsInMemoryUntilItCan) {
  run_with_files([&](App& a, App& b) {
    const std::string log = volume.bricks[0].path + "/.glusterfs/unlink/name-records.0";
    stop_brick(0);
    std::filesystem::remove(log);
    std::filesystem::create_symlink("elsewhere", log);
    start_brick(0);
    this_fiber::sleep_for(15s);
    interrupt(a, replacement(a));
    EXPECT_FALSE(std::filesystem::exists(log));
    this_fiber::sleep_for(30s);
    b.mkdir(b.name("later"));
    restart_bricks();
    EXPECT_EQ(b.names("d"), (Names{"new", "old"}));
    EXPECT_EQ(total("rollbacks"), last());
  });
}

TEST_P(AtomicNamesTest, TheCheckBeforeLeavingALaggingBrickDoesNotWaitForAnOutcome) {
  run_with_files([&](App& a, App& b) {
    Lookup check{.loc = Loc::of(b.at("d/new").inode)};
    check.xdata.set_int(lag::reads_counters, 1);
    interrupt(a, replacement(a));
    Call call;
    EXPECT_TRUE(static_cast<Xlator&>(tap(b, 0)).fop(call, check));
  });
}

TEST_P(AtomicNamesTest, AClientWithoutAVoteWaitsUntilAnotherHasDecided) {
  run_with_files([&](App& a, App& b) {
    App reader = mount("reader", "off");
    const Loc name = reader.name("d/new");
    EXPECT_EQ(reader.names("d"), (Names{"new", "old"}));
    for (std::size_t brick = 0; brick <= last(); ++brick) {
      tap(reader, brick).failing_fop = Ipc::name;
      tap(reader, brick).failure = Errno::perm;
    }
    interrupt(a, replacement(a));
    Nursery waiting;
    waiting.spawn([&] { EXPECT_TRUE(reader.attempt(Lookup{.loc = name})); });
    this_fiber::sleep_for(20s);
    EXPECT_EQ(total("pending"), last());
    EXPECT_EQ(b.error_of("d/new"), Errno::ok);
    waiting.join();
  });
}

INSTANTIATE_TEST_SUITE_P(Layouts, AtomicNamesTest, testing::Values("replica3", "4+2"));

}  // namespace
}  // namespace ashlar::delegation_test
