// The round trips of a stat after a write, of an append to a closed file, and of a directory's sync.
#include <sys/xattr.h>

#include <cstdint>
#include <fstream>
#include <functional>
#include <string>
#include <string_view>

#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class KnownAnswersTest : public TappedVolumeTest {
 public:
  static constexpr Nanos trip = 10ms;

  /// `app` holds a delegation of the directory d, which has the files f0 to f3.
  void with_directory(const std::string& layout, const std::function<void(App&, App&)>& body) {
    network.faults.delay_min = network.faults.delay_max = trip / 2;
    run(layout, [&] {
      App other = mount("other", "off");
      fill(other, "d", 4);
      App app = mount("app");
      app.list(app.at("d").inode);
      body(app, other);
    });
  }
  static void append(App& app, const Loc& file, const std::string& line) {
    const FdPtr fd = app.send(Open{.loc = file, .flags = O_WRONLY | O_APPEND}).fd;
    app.send(Flush{.fd = fd});  // a shell closes a duplicate first
    app.write(fd, line);
    app.send(Flush{.fd = fd});
  }
  std::int64_t trips_of(const std::function<void()>& work) { return time_of(work) / trip; }

  void expect_cached_attributes(App& app, App& other) {
    const Loc file = app.at("d/f0");
    append(app, file, "line");
    Iatt cached;
    EXPECT_EQ(time_of([&] { cached = app.send(Stat{.loc = file}).stat; }), 0s);
    const Iatt stored = other.stat("d/f0");
    EXPECT_EQ(cached.size, 5U);
    EXPECT_EQ(cached.blocks, stored.blocks);
    EXPECT_EQ(cached.mtime, stored.mtime);
    EXPECT_EQ(cached.ctime, stored.ctime);
    append(other, other.at("d/f0"), "more");
    EXPECT_EQ(app.send(Stat{.loc = file}).stat.size, 9U);
  }
};

TEST_F(KnownAnswersTest, TheAttributesFromAWriteToReplicasAreCached) {
  with_directory("2x3", [&](App& app, App& other) { expect_cached_attributes(app, other); });
}

TEST_F(KnownAnswersTest, TheAttributesFromAWriteToFragmentsAreCached) {
  with_directory("4+2", [&](App& app, App& other) { expect_cached_attributes(app, other); });
}

TEST_F(KnownAnswersTest, TheAttributesAfterOverlappingWritesAreThoseOfTheLatest) {
  with_directory("replica3", [&](App& app, App& other) {
    const Loc file = app.at("d/f0");
    const FdPtr fd = app.send(Open{.loc = file, .flags = O_RDWR | O_DSYNC}).fd;
    app.write(fd, "abcd");
    // Returns the round trips of a stat after two writes whose replies arrive in reverse order.
    const auto stat_after_writes = [&](std::uint64_t second_offset) {
      for (std::size_t brick = 0; brick < 3; ++brick)
        tap(app, brick).on_reply = [writes = 0](std::string_view fop, Dict&) mutable {
          if (fop == Write::name && writes++ == 0) this_fiber::sleep_for(5 * trip);
        };
      const Payload data(IoBuf::copy_of(std::string("y")));
      Nursery beside;
      beside.spawn([&] { app.send(Write{.fd = fd, .offset = 0, .data = data}); });
      this_fiber::sleep_for(2 * trip);
      app.send(Write{.fd = fd, .offset = second_offset, .data = data});
      beside.join();
      Iatt seen;
      const std::int64_t trips = trips_of([&] { seen = app.send(Stat{.loc = file}).stat; });
      const Iatt stored = other.stat("d/f0");
      EXPECT_EQ(seen.size, stored.size);
      EXPECT_EQ(seen.mtime, stored.mtime);
      EXPECT_EQ(seen.ctime, stored.ctime);
      return trips;
    };
    EXPECT_EQ(stat_after_writes(2), 0);
    EXPECT_EQ(stat_after_writes(4), 1);
  });
}

TEST_F(KnownAnswersTest, TheFirstOpenOfAListedFileTakesOneRoundTrip) {
  with_directory("replica3", [&](App& app, App&) {
    const Loc file = app.at("d/f0");
    EXPECT_EQ(trips_of([&] { app.send(Open{.loc = file, .flags = O_RDWR}); }), 1);
  });
}

TEST_F(KnownAnswersTest, TheFirstOpenOfAListedFileReportsASplitBrain) {
  with_directory("replica3", [&](App& app, App&) {
    const Loc file = app.at("d/f0");
    std::string blame(12, '\0');
    blame[3] = 1;
    for (std::size_t brick = 0; brick < 3; ++brick) {
      const std::string path = volume.bricks[brick].path + "/d/f0";
      std::ofstream(path) << brick;
      for (const std::size_t blamed : {(brick + 1) % 3, (brick + 2) % 3}) {
        const std::string name = fmt::format("trusted.afr.v-client-{}", blamed);
        ASSERT_EQ(::setxattr(path.c_str(), name.c_str(), blame.data(), blame.size(), 0), 0);
      }
    }
    const Result<Open::Reply> opened = app.attempt(Open{.loc = file, .flags = O_RDWR});
    EXPECT_EQ(opened ? Errno::ok : opened.error().code, Errno::io);
  });
}

TEST_F(KnownAnswersTest, AHeaderWaitsBrieflyForItsDataOnceThatHasCostARoundTrip) {
  with_directory("replica3", [&](App& app, App& other) {
    const FdPtr fd = app.send(Open{.loc = app.at("d/f0"), .flags = O_WRONLY}).fd;
    std::string content = "x";
    const auto extend = [&](const std::string& text) {
      app.send(Write{.fd = fd, .offset = content.size(), .data = Payload(IoBuf::copy_of(text))});
      content += text;
    };
    const auto commit = [&] {
      extend("header");
      this_fiber::sleep_for(100us);
      extend("data");
      app.send(Fsync{.fd = fd});
    };
    EXPECT_GE(trips_of(commit), 2);
    EXPECT_EQ(trips_of(commit), 1);
    extend("alone");
    this_fiber::sleep_for(trip);
    EXPECT_EQ(other.read("d/f0"), content);
  });
}

TEST_F(KnownAnswersTest, AnAppendToAClosedFileTakesTwoRoundTrips) {
  with_directory("replica3", [&](App& app, App& other) {
    const Loc file = app.at("d/f0");
    app.send(Stat{.loc = file});
    app.send(Open{.loc = file, .flags = O_RDWR});  // replicate assesses the replicas
    EXPECT_EQ(trips_of([&] { append(app, file, "1"); }), 2);
    append(app, file, "2");
    for (const char* line : {"3", "4", "5"}) {
      EXPECT_EQ(trips_of([&] { append(app, file, line); }), 2);
      EXPECT_TRUE(other.read("d/f0").ends_with(line));
    }
  });
}

TEST_F(KnownAnswersTest, ClientsThatAppendInTurnDoNotKeepTheLock) {
  with_directory("replica3", [&](App& app, App& other) {
    const Loc file = app.at("d/f0"), same = other.at("d/f0");
    const auto take_turns = [&] {
      append(app, file, "a");
      this_fiber::sleep_for(3 * trip);
      const std::int64_t trips = trips_of([&] { append(other, same, "b"); });
      this_fiber::sleep_for(3 * trip);
      return trips;
    };
    for (int turn = 0; turn < 3; ++turn) take_turns();
    EXPECT_LE(take_turns(), 3);
    EXPECT_EQ(other.read("d/f0"), "xabababab");
  });
}

TEST_F(KnownAnswersTest, TheLockOfAnOpenKeepsOtherWritersOut) {
  with_directory("replica3", [&](App&, App& other) {
    App app = mount("opener", "off");  // the recall of a delegation would end the lock too
    const Loc file = app.at("d/f0"), same = other.at("d/f0");
    const FdPtr waiting = other.send(Open{.loc = same, .flags = O_RDWR}).fd;
    this_fiber::sleep_for(5s);
    Requests& sent = tap(app, 0).requests = {};
    const FdPtr locked = app.send(Open{.loc = file, .flags = O_WRONLY}).fd;
    ASSERT_EQ(sent.of("inodelk"), 1U);
    ASSERT_EQ(sent.of("fxattrop"), 0U);
    other.write(waiting, "y");
    other.send(Fsync{.fd = waiting});
    EXPECT_EQ(sent.of("fxattrop"), 1U) << "the opener has not sent its unlock";
  });
}

TEST_F(KnownAnswersTest, OpensStopLockingWhileNoWriteFollowsThem) {
  with_directory("replica3", [&](App& app, App&) {
    const auto locks_of_touch = [&] {
      const Loc file = app.at("d/f1");
      const auto touch = [&] {
        app.send(Flush{.fd = app.send(Open{.loc = file, .flags = O_WRONLY}).fd});
      };
      return requests_of(app, touch).of("inodelk");
    };
    EXPECT_EQ(locks_of_touch(), 3U);
    EXPECT_EQ(locks_of_touch(), 0U);
    append(app, app.at("d/f0"), "line");
    EXPECT_EQ(locks_of_touch(), 3U);
  });
}

TEST_F(KnownAnswersTest, ASyncOfADelegatedDirectoryTakesOneRoundTrip) {
  with_directory("2x3", [&](App& app, App& other) {
    const Loc directory = app.at("d");
    app.uid = 500;
    const FdPtr fd = app.send(Opendir{.loc = directory}).fd;
    EXPECT_EQ(trips_of([&] { app.send(Fsyncdir{.fd = fd}); }), 1);

    const FdPtr of_removed = app.send(Opendir{.loc = directory}).fd;
    for (const char* name : {"d/f0", "d/f1", "d/f2", "d/f3"})
      other.send(Unlink{.loc = other.name(name)});
    other.send(Rmdir{.loc = other.name("d")});
    app.send(Fsyncdir{.fd = of_removed});
  });
}

TEST_F(KnownAnswersTest, ASyncOfADelegatedDirectoryReportsLostNamesOnce) {
  with_directory("1", [&](App& app, App&) {
    const Loc directory = app.at("d");
    app.send(Unlink{.loc = app.name("d/f0")});
    const FdPtr fd = app.send(Opendir{.loc = directory}).fd;
    stop_brick(0);
    const std::string internal = volume.bricks[0].path + "/.glusterfs";
    const std::string_view epoch = "after a crash\nclean";
    ASSERT_EQ(
        ::setxattr(internal.c_str(), "trusted.ashlar.cache-epoch", epoch.data(), epoch.size(), 0),
        0);
    start_brick(0);
    this_fiber::sleep_for(10s);
    const Result<Fsyncdir::Reply> synced = app.attempt(Fsyncdir{.fd = fd});
    EXPECT_EQ(synced ? Errno::ok : synced.error().code, Errno::io);
    app.send(Fsyncdir{.fd = fd});
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
