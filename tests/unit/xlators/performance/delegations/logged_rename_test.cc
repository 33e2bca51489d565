// Renames under write delegations: their cost, their order, and what a failure leaves.
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "saved_files.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class LoggedRenameTest : public TappedVolumeTest {
 public:
  using Body = std::function<void(App& writer, App& other)>;

  /// `writer` has a write delegation of the directory d. Its files a and b contain their names.
  void share(const std::string& layout, const Body& body) {
    run(layout, [&] {
      App other = mount("other", "off"), writer = mount("writer", "write");
      other.chmod(other.mkdir(other.name("d")), 01777);
      this_fiber::sleep_for(5s);  // until its locks are released
      directory_ = writer.at("d").inode;
      for (const char* name : {"a", "b"}) writer.create(in_d(name), name);
      settle(writer);
      body(writer, other);
      directory_ = {};
    });
  }
  /// An idle client reads the directory's size from the bricks again, and renews its lease.
  void settle(App& writer) {
    EXPECT_EQ(sync(writer), Errno::ok);
    this_fiber::sleep_for(3s);
    for (int i = 0; i < 2; ++i) writer.send(Stat{.loc = Loc::of(directory_)});
    this_fiber::sleep_for(2 * round_trip);
  }
  Loc in_d(const std::string& name) const { return Loc::of(directory_, name); }
  void log_rename(App& writer, const std::string& from, const std::string& to) {
    EXPECT_LT(time_of([&] { writer.send(Rename{.from = in_d(from), .to = in_d(to)}); }),
              round_trip);
  }
  static Errno sync(App& app) {
    const FdPtr root = app.send(Opendir{.loc = Loc::of(app.root())}).fd;
    const Result<Fsyncdir::Reply> synced = app.attempt(Fsyncdir{.fd = root});
    return synced ? Errno::ok : synced.error().code;
  }

  /// Runs `change` while the writer is cut off, and then lets the writer connect again.
  void overtake(const std::function<void()>& change) {
    for (const Brick& brick : volume.bricks) network.cut(brick.host + "@writer");
    change();
    this_fiber::sleep_for(1s);
    for (const Brick& brick : volume.bricks) {
      network.refuse(brick.host + "@writer", false);
      network.cut(brick.host + "@writer");
    }
    this_fiber::sleep_for(10s);
  }

  /// The bricks have created d/new, and the writer was cut off before it sent the data.
  void interrupt_new_file(App& writer) {
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick) {
      tap(writer, brick).failing_fop = Put::name;  // the next attempt creates the file in steps
      tap(writer, brick).on_request = [&](std::string_view fop, Dict&) {
        if (fop == Write::name) cut_off("writer");
      };
    }
    writer.create(in_d("new"), "early");
    this_fiber::sleep_for(3s);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      tap(writer, brick).on_request = {};
  }
  /// Delays the writer's next write by `delay`. The other client overwrites d/new meanwhile.
  void race_with_write(App& writer, App& other, Nanos delay, const std::function<void()>& begin) {
    Nursery racer;
    bool has_raced = false;
    tap(writer, 0).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Write::name || std::exchange(has_raced, true)) return;
      racer.spawn([&] { other.overwrite("d/new", "newer"); });
      this_fiber::sleep_for(delay);
    };
    begin();
    this_fiber::sleep_for(delay + 10s);
    racer.join();
    tap(writer, 0).on_request = {};
    EXPECT_EQ(other.read("d/new"), "newer");
  }
  void expect_late_data_to_arrive_with_a_brick_down(App& writer, App& other) {
    interrupt_new_file(writer);
    overtake([&] { stop_brick(1); });
    EXPECT_EQ(sync(writer), Errno::ok);
    EXPECT_LT(time_of([&] { EXPECT_EQ(other.read("d/new"), "early"); }), 3s);
  }

  void expect_rename_after_failure_to_fail(App& writer, App& other, bool is_delegated_again) {
    tap(writer, 0).failing_fop = Put::name;
    writer.create(in_d("new"), "new");
    this_fiber::sleep_for(round_trip);
    tap(writer, 0).failing_fop = Write::name;
    this_fiber::sleep_for(10s);
    tap(writer, 0).failing_fop = {};
    if (is_delegated_again) {
      writer.list(in_d("").parent);
      writer.create(in_d("later"), "x");
    }
    Rename rename{.from = in_d("new"), .to = in_d("a")};
    rename.from.inode = writer.at("d/new").inode;
    rename.to.inode = writer.at("d/a").inode;
    const auto renamed = writer.attempt(rename);
    EXPECT_TRUE(!renamed && renamed.error() == Errno::io);
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.read("d/a"), "a");
  }
  void expect_cheap_saves(App& writer, App& other) {
    constexpr std::size_t files = 100;
    for (const char* text : {"new", "replaced"}) {
      const auto save_all = [&] {
        for (std::size_t i = 0; i < files; ++i) save(writer, in_d("f" + std::to_string(i)), text);
        EXPECT_EQ(sync(writer), Errno::ok);
        return files;
      };
      EXPECT_LE(round_trips_per_entry(save_all), 0.3) << text;
    }
    EXPECT_EQ(other.names("d").size(), files + 2);
    EXPECT_EQ(other.read("d/f99"), "replaced");
  }
  /// The writer renames one file while its record is open, and one later to another subvolume.
  void expect_predicted_attributes(App& writer, App& other) {
    writer.uid = 1000;
    FdPtr fd = writer.send(Create{.loc = in_d("new"), .flags = O_RDWR, .mode = 0644}).fd;
    this_fiber::sleep_for(1ms);
    writer.write(fd, "data");
    writer.uid = 0;
    for (const auto& [from, to] : {std::pair("a", "c"), {"c", "e"}, {"e", "f"}, {"new", "g"}}) {
      this_fiber::sleep_for(1ms);
      log_rename(writer, from, to);
    }
    fd = {};
    const Iatt moved = writer.stat("d/f"), created = writer.stat("d/g"), parent = writer.stat("d");
    const auto expect_same = [&](const Iatt& seen, const std::string& path) {
      Iatt stored = other.stat(path);
      stored.dev = seen.dev;
      stored.blocks = seen.blocks;
      EXPECT_EQ(stored, seen) << path;
    };
    expect_same(moved, "d/f");
    expect_same(created, "d/g");
    expect_same(parent, "d");
    EXPECT_EQ(other.names("d"), (Names{"b", "f", "g"}));
    EXPECT_EQ(other.read("d/g"), "data");
  }
  /// The writer's renames reach the bricks after another client has reused one name of each.
  void expect_late_renames_to_fail(App& writer, App& other) {
    writer.create(in_d("c"), "c");
    writer.create(in_d("e"), "e");
    settle(writer);
    cut_off("writer");
    log_rename(writer, "a", "free");
    log_rename(writer, "b", "taken");
    log_rename(writer, "c", "e");
    for (const char* path : {"d/a", "d/e"}) other.send(Unlink{.loc = other.name(path)});
    for (const char* path : {"d/a", "d/e", "d/taken"}) other.create(other.name(path), "other");
    for (const Brick& brick : volume.bricks) {
      network.refuse(brick.host + "@writer", false);
      network.cut(brick.host + "@writer");
    }
    this_fiber::sleep_for(10s);
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.names("d"), (Names{"a", "b", "c", "e", "taken"}));
    for (const char* path : {"d/a", "d/e", "d/taken"}) EXPECT_EQ(other.read(path), "other") << path;
  }

 private:
  InodePtr directory_;
};

TEST_F(LoggedRenameTest, FilesAreSavedToReplicasInFewRoundTrips) {
  share("replica3", [&](App& writer, App& other) { expect_cheap_saves(writer, other); });
}

TEST_F(LoggedRenameTest, FilesAreSavedToSeveralSubvolumesInFewRoundTrips) {
  share("2x3", [&](App& writer, App& other) { expect_cheap_saves(writer, other); });
}

TEST_F(LoggedRenameTest, FilesAreSavedToFragmentsInFewRoundTrips) {
  share("4+2", [&](App& writer, App& other) { expect_cheap_saves(writer, other); });
}

TEST_F(LoggedRenameTest, ASeriesOfNewFilesIsPutUnderItsFinalNames) {
  share("replica3", [&](App& writer, App& other) {
    const Requests requests = requests_of(writer, [&] {
      writer.create(in_d("first"), "new");
      this_fiber::sleep_for(1us);  // otherwise the scheduler decides whether it is sent in time
      log_rename(writer, "first", "f0");
      for (int i = 1; i < 10; ++i) save(writer, in_d("f" + std::to_string(i)), "new");
    });
    EXPECT_EQ(requests.of(Put::name), 3 * 10U);
    EXPECT_EQ(requests.of(Rename::name), 3U) << "only the first file is sent when it is closed";
    EXPECT_EQ(other.stat("d/f9").mtime.sec, 1000);
  });
}

TEST_F(LoggedRenameTest, TheBricksArriveAtTheCachedAttributes) {
  share("2x3", [&](App& writer, App& other) { expect_predicted_attributes(writer, other); });
}

TEST_F(LoggedRenameTest, ANewFileDoesNotOvertakeTheRemovalOfItsFinalName) {
  share("replica3", [&](App& writer, App& other) {
    const InodePtr a = writer.inode(writer.send(Lookup{.loc = in_d("a")}).stat);
    const InodePtr b = writer.inode(writer.send(Lookup{.loc = in_d("b")}).stat);
    writer.chmod(a, 0600);  // delays the unlink
    writer.send(Unlink{.loc = in_d("a")});
    const FdPtr first = writer.send(Create{.loc = in_d("1"), .flags = O_RDWR, .mode = 0644}).fd;
    const FdPtr second = writer.send(Create{.loc = in_d("2"), .flags = O_RDWR, .mode = 0644}).fd;
    writer.write(first, "1");
    writer.write(second, "2");
    writer.chmod(b, 0600);
    writer.send(Unlink{.loc = in_d("b")});
    log_rename(writer, "1", "a");
    log_rename(writer, "2", "b");
    EXPECT_EQ(sync(writer), Errno::ok);
    EXPECT_EQ(other.read("d/a"), "1");
    EXPECT_EQ(other.read("d/b"), "2");
  });
}

TEST_F(LoggedRenameTest, AFileIsReplacedOnlyAfterTheBricksHaveTheNewData) {
  share("1", [&](App& writer, App&) {
    std::size_t renames = 0;
    const std::string temporary = volume.bricks[0].path + "/d/.a.Ab12Cd";
    tap(writer, 0).on_request = [&](std::string_view fop, Dict&) {
      if (fop != Rename::name) return;
      struct stat stored{};
      EXPECT_EQ(::stat(temporary.c_str(), &stored), 0);
      EXPECT_EQ(stored.st_size, 3);
      ++renames;
    };
    EXPECT_LT(time_of([&] { save(writer, in_d("a"), "new"); }), round_trip);
    EXPECT_EQ(sync(writer), Errno::ok);
    tap(writer, 0).on_request = {};
    EXPECT_EQ(renames, 1U);
  });
}

TEST_F(LoggedRenameTest, AFileWhoseDataIsRefusedReplacesNothing) {
  share("1", [&](App& writer, App& other) {
    tap(writer, 0).failing_fop = Put::name;  // the next attempts create the file in steps
    save(writer, in_d("a"), "new");
    this_fiber::sleep_for(round_trip);
    tap(writer, 0).failing_fop = Write::name;
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.stat("d/.a.Ab12Cd").size, 0U);
    EXPECT_EQ(other.read("d/a"), "a");
  });
}

TEST_F(LoggedRenameTest, AFileWhoseDataWasRefusedEarlierReplacesNothing) {
  share("1", [&](App& writer, App& other) {
    expect_rename_after_failure_to_fail(writer, other, false);
  });
}

TEST_F(LoggedRenameTest, AFileWhoseDataWasRefusedReplacesNothingUnderALaterDelegation) {
  share("1",
        [&](App& writer, App& other) { expect_rename_after_failure_to_fail(writer, other, true); });
}

TEST_F(LoggedRenameTest, AFileThatCannotBeRenamedIsNotRemovedUnderItsOldName) {
  share("1", [&](App& writer, App& other) {
    tap(writer, 0).failing_fop = Rename::name;
    log_rename(writer, "a", "backup");
    writer.send(Symlink{.loc = in_d("a"), .linkname = "backup"});
    writer.send(Unlink{.loc = in_d("a")});
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.read("d/a"), "a");
  });
}

TEST_F(LoggedRenameTest, LateRenamesSpareAnotherClientsFiles) {
  share("1", [&](App& writer, App& other) { expect_late_renames_to_fail(writer, other); });
}

TEST_F(LoggedRenameTest, LateRenamesSpareAnotherClientsFilesOnSeveralSubvolumes) {
  share("2x3", [&](App& writer, App& other) { expect_late_renames_to_fail(writer, other); });
}

TEST_F(LoggedRenameTest, ALateChangeOfAttributesDoesNotOverrideANewerOne) {
  share("1", [&](App& writer, App& other) {
    const InodePtr a = writer.inode(writer.send(Lookup{.loc = in_d("a")}).stat);
    const InodePtr b = writer.inode(writer.send(Lookup{.loc = in_d("b")}).stat);
    cut_off("writer");
    for (const InodePtr& file : {a, a, b}) writer.chmod(file, 0666);
    overtake([&] { other.chmod(other.at("d/a").inode, 0600); });
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.stat("d/a").mode & 0777, 0600U);
    EXPECT_EQ(other.stat("d/b").mode & 0777, 0666U);
  });
}

TEST_F(LoggedRenameTest, TheLateDataOfANewFileDoesNotOverrideNewerData) {
  share("1", [&](App& writer, App& other) {
    interrupt_new_file(writer);
    overtake([&] { other.overwrite("d/new", "newer"); });
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.read("d/new"), "newer");
  });
}

TEST_F(LoggedRenameTest, LateChangesDoNotOverrideThoseOfAClientWithASlowClock) {
  share("1", [&](App& writer, App& other) {
    const InodePtr a = writer.inode(writer.send(Lookup{.loc = in_d("a")}).stat);
    const Nanos began = lane.now();
    interrupt_new_file(writer);
    writer.chmod(a, 0666);
    overtake([&] {
      other.stat("d");
      lane.shift_clock(std::chrono::floor<std::chrono::seconds>(began - lane.now() - 1s));
      other.overwrite("d/new", "newer");
      other.chmod(other.at("d/a").inode, 0600);
    });
    EXPECT_EQ(sync(writer), Errno::io);
    EXPECT_EQ(other.read("d/new"), "newer");
    EXPECT_EQ(other.stat("d/a").mode & 0777, 0600U);
  });
}

TEST_F(LoggedRenameTest, AnotherClientWaitsForLateDataThatIsOnItsWay) {
  share("1", [&](App& writer, App& other) {
    interrupt_new_file(writer);
    race_with_write(writer, other, 5s, [&] { overtake([&] { other.stat("d"); }); });
    EXPECT_EQ(sync(writer), Errno::ok);
  });
}

TEST_F(LoggedRenameTest, ABrickRefusesDataThatArrivesAfterItHasRevokedTheClaim) {
  share("1", [&](App& writer, App& other) {
    interrupt_new_file(writer);
    race_with_write(writer, other, 45s, [&] { overtake([&] { other.stat("d"); }); });
    EXPECT_EQ(sync(writer), Errno::io);
  });
}

TEST_F(LoggedRenameTest, ABrickRefusesDataThatArrivesAfterItHasRevokedTheDelegation) {
  share("1", [&](App& writer, App& other) {
    tap(writer, 0).failing_fop = Put::name;
    race_with_write(writer, other, 45s, [&] { writer.create(in_d("new"), "early"); });
    EXPECT_EQ(sync(writer), Errno::io);
  });
}

TEST_F(LoggedRenameTest, AClaimEndsWithItsConnection) {
  share("1", [&](App& writer, App& other) {
    interrupt_new_file(writer);
    tap(writer, 0).on_request = [&](std::string_view fop, Dict&) {
      if (fop == Write::name) cut_off("writer");
    };
    overtake([] {});
    tap(writer, 0).on_request = {};
    overtake([&] { EXPECT_LT(time_of([&] { other.overwrite("d/new", "newer"); }), 5s); });
    EXPECT_EQ(sync(writer), Errno::io);
  });
}

TEST_F(LoggedRenameTest, LateDataArrivesAfterDelegationsWereTurnedOff) {
  share("1", [&](App& writer, App& other) {
    interrupt_new_file(writer);
    overtake([&] {
      set_brick_option("performance.delegations", "off");
      EXPECT_TRUE(writer.graph().reconfigure(client_spec("writer")).value_or(false));
    });
    EXPECT_EQ(sync(writer), Errno::ok);
    EXPECT_EQ(other.read("d/new"), "early");
  });
}

TEST_F(LoggedRenameTest, LateDataArrivesWhileAReplicaIsDown) {
  share("replica3", [&](App& writer, App& other) {
    expect_late_data_to_arrive_with_a_brick_down(writer, other);
  });
}

TEST_F(LoggedRenameTest, LateDataArrivesWhileABrickOfADisperseSetIsDown) {
  share("4+2", [&](App& writer, App& other) {
    expect_late_data_to_arrive_with_a_brick_down(writer, other);
  });
}

TEST_F(LoggedRenameTest, ALateRenameFailsIfAnotherClientHasMadeIt) {
  share("replica3", [&](App& writer, App& other) {
    cut_off("writer");
    log_rename(writer, "a", "claimed");
    overtake([&] { other.send(Rename{.from = other.name("d/a"), .to = other.name("d/claimed")}); });
    EXPECT_EQ(sync(writer), Errno::io);
  });
}

TEST_F(LoggedRenameTest, RenamesSurviveLostConnections) {
  share("replica3", [&](App& writer, App& other) {
    for (int i = 0; i < 20; ++i) {
      writer.create(in_d("new"), "data");
      writer.send(Rename{.from = in_d("new"), .to = in_d("f" + std::to_string(i))});
      save(writer, in_d("g" + std::to_string(i)), "old");
      save(writer, in_d("g" + std::to_string(i)), "data");
      this_fiber::sleep_for(round_trip / 4);
    }
    for (const Brick& brick : volume.bricks) network.cut(brick.host + "@writer");
    this_fiber::sleep_for(10s);
    EXPECT_EQ(sync(writer), Errno::ok);
    EXPECT_EQ(other.names("d").size(), 42U);
    for (int i = 0; i < 20; ++i)
      for (const char* stem : {"d/f", "d/g"})
        EXPECT_EQ(other.read(stem + std::to_string(i)), "data");
  });
}

TEST_F(LoggedRenameTest, AnOpenFileOutlivesItsReplacement) {
  share("replica3", [&](App& writer, App&) {
    const FdPtr fd = writer.send(Open{.loc = writer.at("d/b"), .flags = O_RDONLY}).fd;
    writer.send(Rename{.from = in_d("a"), .to = in_d("b")});
    EXPECT_EQ(writer.read(fd), "b");
    EXPECT_EQ(writer.read("d/b"), "a");
  });
}

TEST_F(LoggedRenameTest, TheBricksRefuseWhatRenameForbids) {
  share("replica3", [&](App& writer, App&) {
    const auto error_of = [&](const char* from, const char* to) {
      const auto reply = writer.attempt(Rename{.from = in_d(from), .to = in_d(to)});
      const Errno code = reply ? Errno::ok : reply.error().code;
      writer.list(in_d("").parent);
      writer.create(in_d(std::string("after-") + from + to), "x");  // the delegation is back
      return code;
    };
    writer.mkdir(in_d("sub"));
    writer.uid = 1000;
    writer.create(in_d("own"), "own");
    EXPECT_NE(error_of("a", "free"), Errno::ok) << "the directory is sticky";
    EXPECT_NE(error_of("own", "a"), Errno::ok) << "the directory is sticky";
    writer.uid = 0;
    EXPECT_EQ(error_of("a", "sub"), Errno::isdir);
    EXPECT_EQ(error_of("missing", "a"), Errno::noent);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
