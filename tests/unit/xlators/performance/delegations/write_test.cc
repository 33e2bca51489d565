// Write delegations: what they save, what other clients see, and what a failure does.
#include <functional>
#include <string>
#include <vector>

#include "tapped_volume.h"
#include "volume_test.h"

namespace ashlar::delegation_test {
namespace {

Result<Fsyncdir::Reply> sync_all(App& app) {
  return app.attempt(Fsyncdir{.fd = app.send(Opendir{.loc = Loc::of(app.root())}).fd});
}

class WriteTreeTest : public VolumeTest, public testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Layouts, WriteTreeTest, testing::Values("replica3", "2x3", "4+2"));

TEST_P(WriteTreeTest, ATreeIsChangedInFewRoundTrips) {
  run(GetParam(), [&] {
    const auto cost_on_new_mount = [&](const std::function<std::size_t(App&)>& work) {
      App app = mount("writer", "write");
      const double cost = round_trips_per_entry([&] {
        const std::size_t entries = work(app);
        EXPECT_TRUE(sync_all(app));
        return entries;
      });
      unmount(app);
      return cost;
    };
    const double limit = std::string(GetParam()) == "replica3" ? 0.3 : 0.45;
    EXPECT_LE(cost_on_new_mount([](App& app) { return app.untar(app.mkdir(app.name("t")), 3); }),
              limit);
    EXPECT_LE(cost_on_new_mount([](App& app) {
                return app.walk(app.at("t").inode,
                                [&](const Loc& loc, const Iatt&) { app.chmod(loc.inode, 0750); });
              }),
              limit);
    App other = mount("other", "off");
    EXPECT_EQ(other.read("t/d2/d1/d0/f6"), "content");
    EXPECT_EQ(other.stat("t/d2/d1/d0/f6").mode & 07777, 0750u);
    EXPECT_LE(cost_on_new_mount([](App& app) {
                return app.walk(app.at("t").inode, {}, [&](const Loc& loc, const Iatt& stat) {
                  if (stat.is_dir())
                    app.send(Rmdir{.loc = loc});
                  else
                    app.send(Unlink{.loc = loc});
                });
              }),
              limit);
    EXPECT_TRUE(other.names("t").empty());
  });
}

class WriteDelegationTest : public VolumeTest {
 public:
  /// `writer` has a write delegation of the directory d, which has the files 0, 1 and 2.
  void share(const std::string& layout, const std::function<void(App& writer, App& other)>& body) {
    run(layout, [&] {
      App other = mount("other", "off"), writer = mount("writer", "write");
      other.chmod(other.mkdir(other.name("d")), 0777);
      this_fiber::sleep_for(5s);  // until its locks are released
      directory = writer.at("d").inode;
      for (const char* name : {"0", "1", "2"}) writer.create(in_d(name), "old");
      EXPECT_TRUE(sync_all(writer));
      EXPECT_GT(counter(writer, "logged-changes"), 0u);
      // An idle client reads the directory's size from the bricks again, and renews its lease.
      this_fiber::sleep_for(3s);
      for (int i = 0; i < 2; ++i) writer.send(Stat{.loc = Loc::of(directory)});
      this_fiber::sleep_for(2 * round_trip);
      body(writer, other);
      directory = {};
    });
  }
  Loc in_d(const std::string& name) const { return Loc::of(directory, name); }

  InodePtr directory;
};

TEST_F(WriteDelegationTest, AnotherClientSeesWhatTheWriterHasSeen) {
  share("2x3", [&](App& writer, App& other) {
    writer.uid = 1000;
    std::vector<Iatt> seen;
    EXPECT_LT(time_of([&] {
                writer.create(Loc::of(writer.mkdir(in_d("sub")), "f"), "new");
                writer.send(Symlink{.loc = in_d("link"), .linkname = "sub"});
                writer.send(Unlink{.loc = in_d("0")});
                const Iatt sub = writer.send(Lookup{.loc = in_d("sub")}).stat;
                seen = {writer.send(Lookup{.loc = Loc::of(writer.inode(sub), "f")}).stat, sub,
                        writer.send(Lookup{.loc = in_d("link")}).stat,
                        writer.send(Stat{.loc = Loc::of(directory)}).stat};
              }),
              round_trip);
    std::size_t at = 0;
    for (const char* path : {"d/sub/f", "d/sub", "d/link", "d"}) {
      Iatt real = other.stat(path);
      real.dev = seen[at].dev;
      real.blocks = seen[at].blocks;
      EXPECT_EQ(real, seen[at++]) << path;
    }
    EXPECT_EQ(other.read("d/sub/f"), "new");
    EXPECT_EQ(other.names("d"), (std::vector<std::string>{"1", "2", "link", "sub"}));
  });
}

TEST_F(WriteDelegationTest, AWriteAdvancesTheCtimeAfterTheClockWasSetBack) {
  share("replica3", [&](App& writer, App& other) {
    const FdPtr fd = writer.send(Create{.loc = in_d("f"), .flags = O_RDWR, .mode = 0644}).fd;
    const FileTime before = writer.send(Fstat{.fd = fd}).stat.ctime;
    lane.shift_clock(-1h);
    Lookup learns_time{.loc = Loc::of(writer.root())};
    learns_time.xdata.set_int(lookup_keys::for_certain, 1);
    writer.send(learns_time);
    writer.write(fd, "new");
    const FileTime seen = writer.send(Fstat{.fd = fd}).stat.ctime;
    EXPECT_GT(seen, before);
    EXPECT_EQ(seen, other.stat("d/f").ctime);
  });
}

TEST_F(WriteDelegationTest, ANewNameAdvancesTheCtimeOfItsDirectoryAfterTheClockWasSetBack) {
  share("replica3", [&](App& writer, App& other) {
    const Stat stat{.loc = Loc::of(directory)};
    const FileTime before = writer.send(stat).stat.ctime;
    lane.shift_clock(-1h);
    writer.send(Symlink{.loc = in_d("link"), .linkname = "0"});
    const FileTime seen = writer.send(stat).stat.ctime;
    EXPECT_GT(seen, before);
    EXPECT_EQ(seen, other.stat("d").ctime);
  });
}

TEST_F(WriteDelegationTest, ARecallWaitsForTheWholeLog) {
  share("1", [&](App& writer, App& other) {
    constexpr std::size_t files = 800;
    const auto create_all = [&] {
      for (std::size_t i = 0; i < files; ++i) writer.create(in_d("f" + std::to_string(i)), "new");
    };
    EXPECT_LT(time_of(create_all), round_trip);
    EXPECT_EQ(other.read("d/f" + std::to_string(files - 1)), "new");
  });
}

TEST_F(WriteDelegationTest, WhatCannotBeLoggedFollowsTheLog) {
  share("replica3", [&](App& writer, App& other) {
    const FdPtr fd =
        writer.send(Create{.loc = in_d("big"), .flags = O_RDWR | O_CREAT, .mode = 0644}).fd;
    writer.write(fd, "head");
    writer.send(Write{.fd = fd, .offset = 2 << 20, .data = Payload(IoBuf::copy_of("tail"))});
    EXPECT_EQ(writer.read(fd).substr(0, 4), "head");
    writer.create(in_d("temporary"), "new");
    writer.send(Rename{.from = in_d("temporary"), .to = in_d("0")});
    EXPECT_EQ(writer.attempt(Mkdir{.loc = in_d("1")}).error(), Errno::exist);
    writer.uid = 1000;
    EXPECT_EQ(
        writer.attempt(Setattr{.loc = writer.at("d/1"), .valid = setattr_valid::mode}).error(),
        Errno::perm);
    EXPECT_EQ(other.read("d/0"), "new");
    EXPECT_EQ(other.stat("d/big").size, (2u << 20) + 4);
  });
}

TEST_F(WriteDelegationTest, TheLogSurvivesLostConnectionsAndAnUnmount) {
  share("replica3", [&](App& writer, App& other) {
    for (int i = 0; i < 20; ++i) {
      writer.create(in_d("f" + std::to_string(i)), "new");
      this_fiber::sleep_for(round_trip / 4);
    }
    for (const Brick& brick : volume.bricks) network.cut(brick.host + "@writer");
    directory = {};
    unmount(writer);
    for (int i = 0; i < 20; ++i) EXPECT_EQ(other.read("d/f" + std::to_string(i)), "new");
  });
}

TEST_F(WriteDelegationTest, OthersWaitForThePausedHolderUntilThePingTimeout) {
  share("1", [&](App& writer, App& other) {
    network.limit_rate("b0@writer", 0);
    writer.create(in_d("new"), "acknowledged");
    Nursery pause;
    pause.spawn([&] {
      this_fiber::sleep_for(35s);
      network.limit_rate("b0@writer", std::nullopt);
    });
    EXPECT_EQ(other.read("d/new"), "acknowledged");
    pause.join();
    EXPECT_TRUE(sync_all(writer));
  });
}

TEST_F(WriteDelegationTest, ASilentHolderLosesItsDelegationAfterThePingTimeout) {
  share("1", [&](App& /*writer*/, App& other) {
    network.limit_rate("b0@writer", 0);
    EXPECT_LT(time_of([&] { other.stat("d"); }), 43s);
    network.limit_rate("b0@writer", std::nullopt);
  });
}

TEST_F(WriteDelegationTest, LateChangesSpareAnotherClientsFilesAndFailTheNextSync) {
  share("1", [&](App& writer, App& other) {
    cut_off("writer");
    writer.send(Unlink{.loc = in_d("0")});
    writer.create(in_d("new"), "late");
    network.cut("b0@writer");
    EXPECT_LT(time_of([&] { other.stat("d"); }), 4s + 2 * round_trip);
    other.send(Unlink{.loc = other.name("d/0")});
    other.create(other.name("d/0"), "other");
    other.create(other.name("d/new"), "other");
    network.refuse("b0@writer", false);
    network.cut("b0@writer");
    EXPECT_EQ(sync_all(writer).error(), Errno::io);
    EXPECT_TRUE(sync_all(writer));
    EXPECT_EQ(writer.read("d/0"), "other");
    EXPECT_EQ(writer.read("d/new"), "other");
  });
}

TEST_F(WriteDelegationTest, ADeadClientsChangeThatWaitsForARecallIsDropped) {
  share("1", [&](App&, App& other) {
    App dying = mount("dying", "off");
    cut_off("writer");
    Nursery nursery;
    nursery.spawn([&] {
      const InodePtr parent = dying.graph().inodes().intern(directory->gfid(), S_IFDIR);
      EXPECT_FALSE(dying.attempt(Unlink{.loc = Loc::of(parent, "0")}));
    });
    this_fiber::sleep_for(4 * round_trip);
    network.refuse("b0@dying", true);
    network.cut("b0@dying");
    nursery.join();
    EXPECT_EQ(other.read("d/0"), "old");
    unmount(dying);
  });
}

TEST_F(WriteDelegationTest, ARequestThatWaitsForARecallDoesNotDelayItsClientsReconnect) {
  share("1", [&](App&, App& other) {
    other.create(other.name("f"), "content");
    cut_off("writer");
    Nursery nursery;
    nursery.spawn([&] { EXPECT_EQ(other.read("d/0"), "old"); });
    this_fiber::sleep_for(4 * round_trip);
    network.cut("b0@other");
    EXPECT_LT(time_of([&] { EXPECT_EQ(other.read("f"), "content"); }), 5s);
    nursery.join();
  });
}

TEST_F(WriteDelegationTest, AnIdleHolderAnswersARecallThatWasLostWithItsConnection) {
  share("1", [&](App&, App& other) {
    network.cut("b0@writer");
    EXPECT_LT(time_of([&] { EXPECT_EQ(other.read("d/0"), "old"); }), 10s);
  });
}

using LoggedChangeTest = TappedVolumeTest;

TEST_F(LoggedChangeTest, IsRetriedAfterATransientError) {
  run("1", [&] {
    App app = mount("writer", "write");
    InodePtr directory = fill(app, "d", 1);
    ASSERT_TRUE(sync_all(app));
    tap(app, 0).failing_fop = Unlink::name;
    app.send(Unlink{.loc = Loc::of(directory, "f0")});
    this_fiber::sleep_for(2s);
    EXPECT_GT(tap(app, 0).requests.of(Unlink::name), 1U);
    tap(app, 0).failing_fop = {};
    EXPECT_TRUE(sync_all(app));
    directory = {};
    unmount(app);
  });
}

/// A set whose connected bricks are too stale fails with EIO until another brick returns.
TEST_F(LoggedChangeTest, OutlastsAnErrorWhileABrickIsDown) {
  run("replica3", [&] {
    App app = mount("writer", "write");
    InodePtr directory = fill(app, "d", 1);
    ASSERT_TRUE(sync_all(app));
    for (const std::size_t brick : {0, 1, 2}) tap(app, brick).failing_fop = Unlink::name;
    app.send(Unlink{.loc = Loc::of(directory, "f0")});
    stop_brick(2);
    this_fiber::sleep_for(30s);
    for (const std::size_t brick : {0, 1, 2}) tap(app, brick).failing_fop = {};
    start_brick(2);
    EXPECT_TRUE(sync_all(app));
    EXPECT_EQ(app.error_of("d/f0"), Errno::noent);
    directory = {};
    unmount(app);
  });
}

class FullBrickTest : public TappedVolumeTest {
 public:
  /// The writer has logged the directory d/new and a file in it, for which the brick has no space.
  void with_refused_change(const std::function<void(App& writer, App& other)>& body) {
    run("1", [&] {
      App other = mount("other", "off"), writer = mount("writer", "write");
      fill(other, "big", 1);
      other.mkdir(other.name("d"));
      const InodePtr directory = writer.at("d").inode;
      for (const char* name : {"0", "1"}) writer.create(Loc::of(directory, name), "old");
      tap(writer, 0).failing_fop = Mkdir::name;
      tap(writer, 0).failure = Errno::nospc;
      writer.create(Loc::of(writer.mkdir(Loc::of(directory, "new")), "f"), "acknowledged");
      this_fiber::sleep_for(1s);
      body(writer, other);
    });
  }
};

TEST_F(FullBrickTest, LoggedChangesWaitUntilARemovalHasMadeRoom) {
  with_refused_change([&](App& writer, App& other) {
    Nursery reader;
    reader.spawn([&] { EXPECT_EQ(other.stat("d/new/f").size, 12U); });
    this_fiber::sleep_for(35s);
    EXPECT_LT(time_of([&] { writer.send(Unlink{.loc = writer.name("big/f0")}); }), 1s);
    tap(writer, 0).failing_fop = {};
    reader.join();
    EXPECT_TRUE(sync_all(writer));
  });
}

TEST_F(FullBrickTest, ADiskThatStaysFullEndsTheLoggingAndFailsTheSync) {
  with_refused_change([&](App& writer, App& other) {
    const Nanos began = lane.now();
    const auto made = writer.attempt(Mkdir{.loc = writer.name("d/later"), .mode = 0755});
    EXPECT_TRUE(!made && made.error() == Errno::nospc);
    const auto synced = sync_all(writer);
    EXPECT_TRUE(!synced && synced.error() == Errno::nospc);
    EXPECT_EQ(other.names("d"), (Names{"0", "1"}));
    EXPECT_LT(lane.now() - began, 45s);
  });
}

TEST_F(WriteDelegationTest, ABrickThatMayRefuseChangesRecallsThem) {
  share("1", [&](App& writer, App&) {
    set_brick_option("features.read-only", "on");
    this_fiber::sleep_for(2 * round_trip);
    for (int i = 0; i < 3; ++i)
      EXPECT_EQ(writer.attempt(Unlink{.loc = in_d("0")}).error(), Errno::rofs);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
