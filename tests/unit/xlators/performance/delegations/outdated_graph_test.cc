// A brick restarts with a newer volfile while a client switches graphs. The old graph is outdated
// when it reconnects, so the next graph must deliver the changes that it has acknowledged.
#include <sys/xattr.h>

#include <filesystem>
#include <functional>
#include <string>

#include "protocol/mount/change_forwarder.h"
#include "volume_test.h"

namespace ashlar::delegation_test {
namespace {

class OutdatedGraphTest : public VolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// `writer` has a write delegation of the directory d. Its files a to f contain their names.
  void with_writer(const std::function<void(App& writer)>& body) {
    adapt_brick = [&](GraphSpec& spec) { spec.back().options["ashlar.generation"] = generation_; };
    adapt_client = [&](GraphSpec& spec) {
      for (XlatorSpec& one : spec) {
        if (one.type != "protocol/client") continue;
        one.options["ashlar.generation"] = generation_;
        one.options["ashlar.reconnect-wait"] = "0";
        one.options["ashlar.is-switching"] = one.options["ashlar.keeps-sets"] = "on";
      }
    };
    run(GetParam(), [&] {
      App writer = mount("writer", "write");
      directory_ = writer.mkdir(writer.name("d"));
      for (const char* name : {"a", "b", "c", "d", "e", "f"}) writer.create(in_d(name), name);
      this_fiber::sleep_for(10s);
      // An idle client reads the directory's size from the bricks again, and renews its lease.
      for (int i = 0; i < 2; ++i) writer.send(Stat{.loc = Loc::of(directory_)});
      this_fiber::sleep_for(2 * round_trip);
      body(writer);
      directory_ = {};
    });
  }
  Loc in_d(const std::string& name) const { return Loc::of(directory_, name); }
  void restart_bricks(const std::function<void()>& meanwhile = {}) {
    for (const Brick& brick : volume.bricks) network.cut(brick.host + "@writer");
    for (std::size_t i = 0; i < volume.bricks.size(); ++i) stop_brick(i);
    if (meanwhile) meanwhile();
    generation_ = "2-b";
    for (std::size_t i = 0; i < volume.bricks.size(); ++i) start_brick(i);
    this_fiber::sleep_for(10s);
  }
  /// The writer keeps its connections and its delegations, as it does during a pause.
  void outdate_connected(App& writer, const std::function<void()>& last_changes) {
    generation_ = "2-b";
    set_brick_option("storage.reserve", "0");
    GraphSpec spec = writer.graph().spec();
    for (XlatorSpec& one : spec)
      if (one.type == "protocol/client") one.options["ashlar.is-switching"] = "off";
    this_fiber::sleep_for(11s);
    writer.send(Stat{.loc = Loc::of(directory_)});
    EXPECT_TRUE(writer.graph().reconfigure(spec));
    EXPECT_EQ(time_of(last_changes), 0s);
  }
  /// The bricks change, and the client loses a connection before the change is overdue.
  void reconnect_during_change(const std::string& client) {
    generation_ = "2-b";
    set_brick_option("storage.reserve", "0");
    this_fiber::sleep_for(1s);
    network.cut(volume.bricks.front().host + "@" + client);
    this_fiber::sleep_for(5s);
  }
  void switch_graphs(App& writer) {
    const App next = mount("next", "write");
    EXPECT_TRUE(forward_changes_during(writer.graph(), next.graph(), [&]() -> Result<Void> {
      writer.graph().catch_up();
      return Void{};
    }));
  }

 private:
  std::string generation_ = "1-a";
  InodePtr directory_;
};
INSTANTIATE_TEST_SUITE_P(Layouts, OutdatedGraphTest, testing::Values("1", "3", "2x3", "4+2"));

TEST_P(OutdatedGraphTest, DeliversItsLoggedChanges) {
  with_writer([&](App& writer) {
    const Nanos began = lane.now();
    writer.chmod(writer.inode(writer.send(Lookup{.loc = in_d("e")}).stat), 0600);
    writer.send(Rename{.from = in_d("a"), .to = in_d("renamed")});
    writer.send(Rename{.from = in_d("b"), .to = in_d("c")});
    writer.send(Unlink{.loc = in_d("d")});
    writer.create(in_d("new"), "new");
    writer.mkdir(in_d("sub"));
    writer.mkdir(in_d("gone"));
    writer.send(Rmdir{.loc = in_d("gone")});
    ASSERT_EQ(lane.now(), began);
    restart_bricks();
    switch_graphs(writer);
    EXPECT_EQ(counter(writer, "failed-changes"), 0U);
    EXPECT_EQ(writer.error_of("absent"), Errno::notconn);
    App other = mount("other", "off");
    ASSERT_EQ(other.names("d"), (std::vector<std::string>{"c", "e", "f", "new", "renamed", "sub"}));
    EXPECT_EQ(other.read("d/renamed") + other.read("d/c") + other.read("d/new"), "abnew");
    EXPECT_EQ(other.stat("d/e").mode & 0777, 0600U);
  });
}

TEST_P(OutdatedGraphTest, DeliversADeletionIntoTheRecycleBin) {
  volume.options["features.recycle-days"] = "7";
  with_writer([&](App& writer) {
    ASSERT_EQ(time_of([&] { writer.send(Unlink{.loc = in_d("a")}); }), 0s);
    restart_bricks();
    switch_graphs(writer);
    EXPECT_EQ(counter(writer, "failed-changes"), 0U);
    App other = mount("other", "off");
    EXPECT_EQ(other.error_of("d/a"), Errno::noent);
    std::string kept;
    other.walk(other.at(".recycle-bin").inode, [&](const Loc& loc, const Iatt& stat) {
      if (stat.is_regular()) kept += other.read(loc);
    });
    EXPECT_EQ(kept, "a");
  });
}

TEST_P(OutdatedGraphTest, DeliversTheWritesOfAnOpenFile) {
  with_writer([&](App& writer) {
    const FdPtr fd = writer.send(Open{.loc = writer.at("d/a"), .flags = O_RDWR}).fd;
    if (volume.bricks.size() == 6)
      for (const std::size_t stale : {0U, 3U}) stop_brick(stale);
    writer.write(fd, "first");
    writer.send(Fsync{.fd = fd});
    this_fiber::sleep_for(3s);
    restart_bricks();
    writer.write(fd, "second");
    writer.send(Fsync{.fd = fd});
    EXPECT_EQ(mount("other", "off").read("d/a"), "second");
  });
}

TEST_P(OutdatedGraphTest, DeliversTheBufferedWritesOfALoggedFile) {
  with_writer([&](App& writer) {
    const FdPtr fd = writer.send(Create{.loc = in_d("new"), .flags = O_RDWR, .mode = 0644}).fd;
    restart_bricks([&] {
      this_fiber::sleep_for(1s);
      writer.write(fd, "buffered");
    });
    switch_graphs(writer);
    EXPECT_EQ(mount("other", "off").read("d/new"), "buffered");
  });
}

TEST_P(OutdatedGraphTest, OthersWaitUntilTheNextGraphHasSentTheLog) {
  with_writer([&](App& writer) {
    outdate_connected(writer, [&] { writer.create(in_d("new"), "new"); });
    Nursery reader;
    reader.spawn([&] { EXPECT_EQ(mount("other", "off").read("d/new"), "new"); });
    this_fiber::sleep_for(5s);
    for (const Brick& brick : volume.bricks)
      EXPECT_FALSE(std::filesystem::exists(brick.path + "/d/new"));
    EXPECT_LT(time_of([&] { switch_graphs(writer); }), 6s);
    reader.join();
  });
}

/// The files may have migrated to a brick that the graph does not have.
TEST_P(OutdatedGraphTest, ReportsTheChangesOfFilesThatItCannotFind) {
  with_writer([&](App& writer) {
    writer.send(Unlink{.loc = in_d("a")});
    writer.send(Rename{.from = in_d("b"), .to = in_d("c")});
    restart_bricks([&] {
      for (const Brick& brick : volume.bricks)
        for (const char* path : {"/d/a", "/d/b"}) std::filesystem::remove(brick.path + path);
    });
    this_fiber::sleep_for(70s);
    EXPECT_EQ(counter(writer, "failed-changes"), 2U);
    EXPECT_EQ(mount("other", "off").read("d/c"), "c");
  });
}

using OutdatedDistributeTest = OutdatedGraphTest;
INSTANTIATE_TEST_SUITE_P(Layouts, OutdatedDistributeTest, testing::Values("3"));

/// Its locks were gone, so another client may have given the directory a range on a new brick.
TEST_P(OutdatedDistributeTest, AClientThatHasReconnectedRemovesNoDirectory) {
  with_writer([&](App&) {
    App late = mount("late", "off");
    const InodePtr parent = late.mkdir(late.name("p"));
    const auto make = [&](const char* name) {
      return Loc::of(parent, name, late.mkdir(Loc::of(parent, name)));
    };
    const Loc first = make("a"), second = make("b"), third = make("c");
    reconnect_during_change("late");
    EXPECT_FALSE(late.attempt(Rmdir{.loc = first}));
    EXPECT_FALSE(late.attempt(Rename{.from = second, .to = third}));
    late.create(late.name("p/file"), "content");
    EXPECT_EQ(mount("next", "off").names("p"), (std::vector<std::string>{"a", "b", "c", "file"}));
  });
}

/// A rebalance has given all ranges to new bricks, where another client may have taken the name.
TEST_P(OutdatedDistributeTest, AChangeDoesNotTakeBackTheRangeOfANewBrick) {
  with_writer([&](App& writer) {
    constexpr const char* key = "trusted.glusterfs.dht";
    const std::string empty_range(16, '\0');
    writer.send(Rename{.from = in_d("a"), .to = in_d("taken")});
    writer.create(in_d("new"), "late");
    restart_bricks([&] {
      for (const Brick& brick : volume.bricks)
        ASSERT_EQ(::setxattr((brick.path + "/d").c_str(), key, empty_range.data(), 16, 0), 0);
    });
    this_fiber::sleep_for(70s);
    EXPECT_EQ(counter(writer, "failed-changes"), 2U);
    for (const Brick& brick : volume.bricks) {
      std::string range(16, 'x');
      ASSERT_EQ(::getxattr((brick.path + "/d").c_str(), key, range.data(), range.size()), 16);
      EXPECT_EQ(range, empty_range);
    }
  });
}

TEST_P(OutdatedDistributeTest, ALinktoFileThatPointsToANewBrickStays) {
  with_writer([&](App& writer) {
    std::string path;
    for (const Brick& brick : volume.bricks)
      if (std::filesystem::exists(brick.path + "/d/b")) path = brick.path + "/d/b";
    writer.send(Rename{.from = in_d("a"), .to = in_d("b")});
    restart_bricks([&] {
      std::filesystem::resize_file(path, 0);
      ASSERT_EQ(::chmod(path.c_str(), S_ISVTX), 0);
      ASSERT_EQ(::setxattr(path.c_str(), "trusted.glusterfs.dht.linkto", "v-client-3", 11, 0), 0);
    });
    this_fiber::sleep_for(70s);
    EXPECT_EQ(counter(writer, "failed-changes"), 1U);
    EXPECT_TRUE(std::filesystem::exists(path));
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
