// Read delegations on a sharded volume.
#include <algorithm>
#include <filesystem>
#include <string>

#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class ShardedTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// A file of several blocks is then small enough for the cache.
  static constexpr std::size_t block = 4096;

  /// The directory d has five files with the content "x".
  void share(const std::function<void(App& holder, App& other)>& body) {
    volume.options["features.shard"] = "on";
    volume.options["features.shard-block-size"] = std::to_string(block);
    volume.options["performance.quick-read"] = "off";
    run(GetParam(), [&] {
      App other = mount("other", "off");
      fill(other, "d", 5);
      App holder = mount("holder", "write");
      body(holder, other);
    });
  }
  static void write_at(App& app, const std::string& path, std::uint64_t offset,
                       const std::string& text, FdPtr fd = {}) {
    const bool closes = !fd;
    if (closes) fd = app.send(Open{.loc = app.at(path), .flags = O_WRONLY}).fd;
    app.send(Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(text))});
    if (closes) app.send(Flush{.fd = fd});
  }
  /// Acquires d, and checks that the cache has the attributes of f0.
  void acquire(App& holder) {
    this_fiber::sleep_for(61s);
    const InodePtr directory = holder.at("d").inode;
    holder.list(directory);
    ASSERT_EQ(time_of([&] { holder.send(Lookup{.loc = Loc::of(directory, "f0")}); }), 0s);
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, ShardedTest, testing::Values("2x3", "4+2"));

TEST_P(ShardedTest, SmallFilesAreCachedAndChangesAreNotLogged) {
  share([&](App& holder, App& other) {
    write_at(other, "d/f4", 2 * block, "creates the directory of the shards");
    other.overwrite("d/f3", std::string(block, 'a'));
    this_fiber::sleep_for(3s);
    const auto walk = [&] {
      const auto read = [&](const Loc& loc, const Iatt& stat) {
        if (stat.is_regular() && stat.size <= block) {
          EXPECT_EQ(holder.read(loc).size(), stat.size);
        }
      };
      EXPECT_EQ(holder.walk(holder.root(), read), 6u);
    };
    walk();
    EXPECT_EQ(time_of(walk), 0s);
    EXPECT_EQ(holder.error_of(".shard"), Errno::perm);
    fill(holder, "e", 3);
    EXPECT_EQ(counter(holder, "logged-changes"), 0u);
  });
}

TEST_P(ShardedTest, GrowthByAWriteToALaterShardRecallsTheDelegation) {
  share([&](App& holder, App& other) {
    acquire(holder);
    EXPECT_EQ(holder.read("d/f0"), "x");
    write_at(other, "d/f0", 2 * block, "y");
    EXPECT_EQ(holder.stat("d/f0").size, 2 * block + 1);
    EXPECT_EQ(holder.read("d/f0"), "x" + std::string(2 * block - 1, '\0') + "y");
    acquire(holder);
    other.send(Truncate{.loc = other.at("d/f0"), .offset = block + 1});
    EXPECT_EQ(holder.read("d/f0"), "x" + std::string(block, '\0'));
  });
}

TEST_P(ShardedTest, AnOverwriteOfALaterShardIsSeenWithoutARecall) {
  volume.options["performance.write-behind"] = "off";
  share([&](App& holder, App& other) {
    const FdPtr fd = other.send(Open{.loc = other.at("d/f0"), .flags = O_WRONLY}).fd;
    write_at(other, "d/f0", block, "old", fd);
    acquire(holder);
    EXPECT_EQ(holder.read("d/f0").substr(block), "old");
    const std::uint64_t recalls = counter(holder, "recalls");
    write_at(other, "d/f0", block, "new", fd);
    EXPECT_EQ(counter(holder, "recalls"), recalls);
    EXPECT_EQ(holder.read("d/f0").substr(block), "new");
  });
}

TEST_P(ShardedTest, TimesAreNotCachedBeforeTheClientHasStoredThem) {
  share([&](App& holder, App& other) {
    write_at(other, "d/f0", block, "y");
    acquire(holder);
    const FdPtr fd = holder.send(Open{.loc = holder.at("d/f0"), .flags = O_WRONLY}).fd;
    write_at(holder, "d/f0", block, "z", fd);
    write_at(holder, "d/f0", 0, "z", fd);
    holder.stat("d/f0");
    holder.send(Flush{.fd = fd});
    EXPECT_EQ(holder.stat("d/f0").mtime, other.stat("d/f0").mtime);
  });
}

TEST_P(ShardedTest, TheSizeInTheReplyToASetattrIsNotCached) {
  share([&](App& holder, App& other) {
    fill(other, "e", 1);
    const Loc from = Loc::of(holder.at("e").inode, "f0", holder.at("e/f0").inode);
    write_at(other, "e/f0", 2 * block, "y");
    acquire(holder);
    holder.send(Rename{.from = from, .to = holder.name("d/moved")});
    holder.chmod(from.inode, 0600);
    EXPECT_EQ(holder.stat("d/moved").size, 2 * block + 1);
  });
}

TEST_P(ShardedTest, TheTimeOfAWriteDoesNotHideALaterCtime) {
  volume.options["performance.write-behind"] = "off";
  share([&](App& holder, App& other) {
    use_fast_network();
    write_at(other, "d/f0", block, "y");
    const FdPtr fd = holder.send(Open{.loc = holder.at("d/f0"), .flags = O_WRONLY}).fd;
    write_at(holder, "d/f0", block, "z", fd);
    holder.chmod(fd->inode(), 0600);
    const Iatt seen = holder.stat("d/f0");
    EXPECT_TRUE(seen.ctime > seen.mtime);
  });
}

using ShardRemovalTest = ShardedTest;
INSTANTIATE_TEST_SUITE_P(Layouts, ShardRemovalTest, testing::Values("replica3"));

TEST_P(ShardRemovalTest, AShardThatOnlyAnAbsentBrickHasIsRemovedAfterItsReturn) {
  volume.options["debug.name-records"] = "off";  // or the brick would roll the creation back
  volume.options["performance.write-behind"] = "off";
  share([&](App&, App& app) {
    write_at(app, "d/f4", block, "creates the directory of the shards");
    app.send(Unlink{.loc = app.name("d/f4")});
    app.send(Truncate{.loc = app.at("d/f0"), .offset = 3 * block});
    this_fiber::sleep_for(10s);
    const std::string shard = "/.shard/" + app.stat("d/f0").gfid.text() + ".1";
    const auto has_shard = [&](const Brick& brick) {
      return std::filesystem::exists(brick.path + shard);
    };
    for (const std::size_t brick : {0U, 1U}) {
      tap(app, brick).failing_fop = Mknod::name;
      tap(app, brick).failure = Errno::notconn;
    }
    FdPtr fd = app.send(Open{.loc = app.at("d/f0"), .flags = O_WRONLY}).fd;
    ASSERT_FALSE(
        app.attempt(Write{.fd = fd, .offset = block, .data = Payload(IoBuf::copy_of("x"))}));
    fd = {};
    stop_brick(2);
    ASSERT_TRUE(has_shard(volume.bricks[2]));
    for (const std::size_t brick : {0U, 1U}) tap(app, brick).failing_fop = {};
    this_fiber::sleep_for(5s);
    app.send(Unlink{.loc = app.name("d/f0")});
    this_fiber::sleep_for(20s);
    start_brick(2);
    this_fiber::sleep_for(600s);
    EXPECT_TRUE(std::ranges::none_of(volume.bricks, has_shard));
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
