// Writes with their syncs: the round trips that they take, and the syncs that must not be saved.
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/keys.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class DurableWritesTest : public TappedVolumeTest {
 public:
  static constexpr Nanos trip = 10ms;
  static constexpr std::uint64_t page = 4096, block = 64 * page;

  /// Runs `body` with the file "image", which has three blocks of data and one that is a hole.
  void with_image(const std::string& layout, const std::function<void(App&)>& body) {
    network.faults.delay_min = network.faults.delay_max = trip / 2;
    adapt_brick = [](GraphSpec& spec) {
      for (XlatorSpec& one : spec)
        if (one.type == "test/counter") one.type = "test/tap";
    };
    run(layout, [&] {
      App app = mount("app");
      app.create(app.name("image"), std::string(3 * block + 1, 'x'));
      app.send(Truncate{.loc = app.at("image"), .offset = 4 * block});
      this_fiber::sleep_for(3s);
      body(app);
    });
  }
  void use_shards() {
    volume.options["features.shard"] = "on";
    volume.options["features.shard-block-size"] = std::to_string(block);
  }
  Tap& brick_tap(std::size_t brick) {
    return *static_cast<Tap*>(brick_graph(brick)->find(volume.bricks[brick].path));
  }

  static FdPtr open(App& app, std::int32_t flags = 0) {
    return app.send(Open{.loc = app.at("image"), .flags = O_RDWR | flags}).fd;
  }
  static void write_page(App& app, const FdPtr& fd, std::uint64_t offset) {
    app.send(
        Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(std::string(page, 'y')))});
  }
  static void commit(App& app, const FdPtr& fd, std::uint64_t offset, bool is_data_only = true) {
    write_page(app, fd, offset);
    app.send(Fsync{.fd = fd, .datasync = is_data_only});
  }
  /// The average for a write and a sync of the pages from `start` on.
  double trips_per_commit(App& app, const FdPtr& fd, std::uint64_t start,
                          bool is_data_only = true) {
    constexpr std::uint64_t first = 4, count = 40;
    for (std::uint64_t i = 0; i < first; ++i) commit(app, fd, start + i * page, is_data_only);
    const Nanos time = time_of([&] {
      for (std::uint64_t i = first; i < first + count; ++i)
        commit(app, fd, start + i * page, is_data_only);
    });
    app.send(Flush{.fd = fd});
    return static_cast<double>(time.count()) / static_cast<double>(trip.count() * count);
  }
  /// The starts of the first brick's syncs and the ends of its writes.
  Names events_of(const std::function<void()>& work, Nanos write_delay = 0s) {
    Names events;
    brick_tap(0).on_request = [&](std::string_view fop, Dict&) {
      if (fop == "fsync") events.emplace_back("sync");
      if (fop == Write::name) this_fiber::sleep_for(write_delay);
    };
    brick_tap(0).on_reply = [&](std::string_view fop, Dict&) {
      if (fop == Write::name) events.emplace_back("write");
    };
    work();
    brick_tap(0).on_request = brick_tap(0).on_reply = nullptr;
    return events;
  }
};

TEST_F(DurableWritesTest, AWriteAndItsSyncTakeOneRoundTripOnReplicas) {
  with_image("2x3", [&](App& app) {
    EXPECT_LT(trips_per_commit(app, open(app), 0), 1.3);
    EXPECT_LT(trips_per_commit(app, open(app), 0, false), 1.3);
    EXPECT_LT(trips_per_commit(app, open(app, O_DSYNC), 0), 1.3);
    EXPECT_LT(trips_per_commit(app, open(app, O_APPEND), 0), 1.3);
  });
}

TEST_F(DurableWritesTest, AWriteAndItsSyncTakeOneRoundTripWithoutRedundancy) {
  with_image("2", [&](App& app) { EXPECT_LT(trips_per_commit(app, open(app), 0), 1.3); });
}

TEST_F(DurableWritesTest, AShardedImageTakesOneRoundTripAlsoWithABrickDown) {
  use_shards();
  with_image("replica3", [&](App& app) {
    EXPECT_LT(trips_per_commit(app, open(app), 3 * block + page), 3.3);
    for (const bool is_degraded : {false, true}) {
      if (is_degraded) stop_brick(2);
      this_fiber::sleep_for(10s);
      for (const std::uint64_t start : {std::uint64_t{0}, block}) {
        SCOPED_TRACE(fmt::format("degraded {}, offset {}", is_degraded, start));
        EXPECT_LT(trips_per_commit(app, open(app), start), 1.3);
        EXPECT_LT(trips_per_commit(app, open(app, O_DSYNC), start), 1.3);
      }
    }
  });
}

TEST_F(DurableWritesTest, ConcurrentSynchronousWritesToShardsShareTheSyncOfTheTimes) {
  use_shards();
  with_image("replica3", [&](App& app) {
    constexpr std::uint64_t writers = 8;
    const FdPtr fd = open(app, O_DSYNC);
    commit(app, fd, block);
    this_fiber::sleep_for(3s);
    brick_tap(0).requests = {};
    Nursery all;
    for (std::uint64_t i = 0; i < writers; ++i)
      all.spawn([&, i] { write_page(app, fd, block + i * page); });
    all.join();
    EXPECT_EQ(brick_tap(0).requests.of("fsync"), 1U);
  });
}

TEST_F(DurableWritesTest, FilesThatAreOverwrittenInASeriesAreSyncedTogether) {
  with_image("replica3", [&](App& app) {
    const Names files = {"a", "b", "c", "d"};
    for (const std::string& name : files) app.create(app.name(name), "old");
    this_fiber::sleep_for(3s);
    const auto overwrite_all = [&] {
      for (const std::string& name : files) {
        const FdPtr fd = app.send(Open{.loc = app.at(name), .flags = O_WRONLY}).fd;
        write_page(app, fd, 0);
        app.send(Flush{.fd = fd});
      }
      this_fiber::sleep_for(1s);
    };
    EXPECT_EQ(events_of(overwrite_all),
              Names({"write", "sync", "write", "write", "write", "sync", "sync", "sync"}));
  });
}

TEST_F(DurableWritesTest, ADispersedImageTakesTwoRoundTrips) {
  use_shards();
  with_image("4+2", [&](App& app) {
    for (const std::uint64_t start : {std::uint64_t{0}, block}) {
      EXPECT_LT(trips_per_commit(app, open(app), start), 2.3);
      EXPECT_LT(trips_per_commit(app, open(app, O_DSYNC), start), 2.3);
    }
  });
}

TEST_F(DurableWritesTest, TheBrickHoldsASyncUntilTheWriteHasEnded) {
  with_image("replica3", [&](App& app) {
    const FdPtr fd = open(app);
    commit(app, fd, 0);
    EXPECT_EQ(events_of([&] { commit(app, fd, page); }, 200ms), Names({"write", "sync"}));
  });
}

TEST_F(DurableWritesTest, ASyncThatHasOvertakenAWriteIsRepeated) {
  with_image("replica3", [&](App& app) {
    const FdPtr fd = open(app);
    commit(app, fd, 0);
    tap(app, 0).on_request = [](std::string_view fop, Dict&) {
      if (fop == Write::name) this_fiber::sleep_for(200ms);
    };
    EXPECT_EQ(events_of([&] { commit(app, fd, page); }), Names({"sync", "write", "sync"}));
  });
}

TEST_F(DurableWritesTest, TheErrorOfAnEarlySyncIsReportedWithoutASecondSync) {
  with_image("1", [&](App& app) {
    const FdPtr fd = open(app);
    commit(app, fd, 0);
    Tap& brick = brick_tap(0);
    brick.requests = {};
    brick.failing_fop = "fsync";
    bool is_early = false;
    tap(app, 0).on_request = [&](std::string_view fop, Dict& xdata) {
      if (fop == "fsync") is_early = xdata.contains(sync_keys::early);
    };
    write_page(app, fd, page);
    const Result<Fsync::Reply> synced = app.attempt(Fsync{.fd = fd});
    EXPECT_EQ(synced ? Errno::ok : synced.error().code, Errno::io);
    EXPECT_TRUE(is_early);
    EXPECT_EQ(brick.requests.of("fsync"), 1U);
    tap(app, 0).on_request = nullptr;
  });
}

TEST_F(DurableWritesTest, ASyncReachesTheBrickWheneverItHasWorkThere) {
  with_image("replica3", [&](App& app) {
    App other = mount("other");
    const FdPtr fd = open(app, O_DSYNC), plain = open(app), others = open(other);
    const auto is_sent_after = [&](const std::function<void()>& change, const Fsync& op) {
      commit(app, fd, 0, false);
      change();
      app.send(Fstat{.fd = fd});  // waits for write-behind
      return events_of([&] { app.send(op); }) == Names({"sync"});
    };
    const Fsync data_sync{.fd = fd, .datasync = true};
    EXPECT_FALSE(is_sent_after([&] { write_page(app, fd, page); }, data_sync));
    EXPECT_TRUE(is_sent_after([&] { write_page(app, plain, page); }, data_sync));
    EXPECT_TRUE(
        is_sent_after([&] { app.send(Ftruncate{.fd = plain, .offset = block}); }, data_sync));
    EXPECT_TRUE(is_sent_after([] {}, Fsync{.fd = plain, .datasync = true}));
    EXPECT_TRUE(is_sent_after([&] { other.chmod(others->inode(), 0600); }, Fsync{.fd = fd}));
    const auto write_elsewhere = [&] {
      write_page(other, others, 4 * block);
      other.send(Flush{.fd = others});
    };
    EXPECT_TRUE(is_sent_after(write_elsewhere, data_sync));
  });
}

TEST_F(DurableWritesTest, AWriterThatDoesNotWaitForItsSyncsDoesNotDoubleThem) {
  with_image("replica3", [&](App& app) {
    const FdPtr fd = open(app);
    const auto commit_beside_write = [&] {
      Nursery beside;
      beside.spawn([&] {
        this_fiber::sleep_for(trip / 2);
        write_page(app, fd, block);
      });
      commit(app, fd, 0);
      beside.join();
    };
    commit_beside_write();
    EXPECT_EQ(events_of(commit_beside_write), Names({"write", "write", "sync"}));
  });
}

TEST_F(DurableWritesTest, FdatasyncShowsOtherClientsThatAnOldShardedFileHasChanged) {
  use_shards();
  with_image("replica3", [&](App& app) {
    App other = mount("other", "off");
    const FdPtr fd = open(app);
    for (int round = 0; round < 2; ++round) {
      this_fiber::sleep_for(3s);
      const FileTime before = other.stat("image").mtime;
      commit(app, fd, block);
      EXPECT_GT(other.stat("image").mtime, before);
    }
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
