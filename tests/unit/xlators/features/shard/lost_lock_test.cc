// A client loses the size lock in the middle of a change, and another client takes it.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/xlators/cluster/common/interruption.h"
#include "tests/unit/xlators/features/shard/sharded_volume.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {
namespace {

class LostSizeLock : public ShardTest {
 public:
  struct Race {
    SimClient &user, &other;
    FdPtr fd;  ///< The other client's fd of the file "log".
    std::uint64_t size = 0;
    std::vector<std::string> lost_hosts;
  };
  /// Runs `body` for a file that ends in block 0 or in a shard, with that end on either brick, and
  /// for the loss of the first connection or of both.
  void for_each_race(const std::function<void(Race&)>& body) {
    using Hosts = std::vector<std::string>;
    for (const Hosts& hosts : {Hosts{"one"}, Hosts{"one", "two"}})
      for (const std::uint64_t size : {std::uint64_t{10}, block + 10})
        with_volume([&] {
          SimClient other = client(), user = gated_client();
          std::set<bool> placements;
          for (int i = 0; placements.size() < 2; ++i) {
            const std::string name = "f" + std::to_string(i);
            Race race{user, other, create(other, name), size, hosts};
            write(other, race.fd, 0, pattern(size));
            const std::string end = size > block ? shard_of(race.fd, 1) : on_brick(name);
            if (!placements.insert(end.starts_with(bricks[0]->path() + "/")).second) continue;
            ASSERT_TRUE(other.send(
                Rename{.from = Loc::of(other.root(), name), .to = Loc::of(other.root(), "log")}));
            body(race);
          }
        });
  }
  SimClient gated_client() {
    above_leaves = &Interruption::gate_module();
    link_suffix = Interruption::link_suffix;
    SimClient made = client();
    above_leaves = nullptr;
    link_suffix.clear();
    return made;
  }
  Gate& gate(std::size_t brick) const {
    return static_cast<Gate&>(*graphs.back()->find("leaf" + std::to_string(brick)));
  }
  static bool append(SimClient& client, std::string_view text) {
    return client.write(open(client, "log", O_WRONLY | O_APPEND), 0, text).has_value();
  }
};

using FailedSizeUpdate = LostSizeLock;

/// The writer has missed a truncation. Its first write lengthens block 0 again, so the reply to the
/// second shows no growth.
TEST_F(FailedSizeUpdate, AWriteBelowItsDataStillExtendsTheFile) {
  for (const bool is_concurrent : {false, true})
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      const FdPtr fd = create(user, "f");
      write(user, fd, 0, pattern(200));
      ASSERT_TRUE(user.send(Flush{.fd = fd}));
      ASSERT_TRUE(other.send(Ftruncate{.fd = open(other, "f"), .offset = 0}));
      this_fiber::sleep_for(std::chrono::seconds(3));
      Nursery second;
      bool has_failed = false;
      gate(0).before = gate(1).before = [&](std::string_view fop) {
        if ((fop != Fxattrop::name && fop != Fstat::name) || std::exchange(has_failed, true))
          return Errno::ok;
        if (is_concurrent) second.spawn([&] { write(user, fd, 0, "second"); });
        this_fiber::sleep_for(std::chrono::seconds(1));
        return Errno::io;
      };
      EXPECT_FALSE(user.write(fd, 100, pattern(100)));
      second.join();
      gate(0).before = gate(1).before = {};
      if (!is_concurrent) write(user, fd, 0, "second");
      EXPECT_EQ(read(other, open(other, "f")), "second") << "concurrent: " << is_concurrent;
    });
}

/// On a replicated volume, heal can undo an update that has failed although a client has read it.
TEST_F(FailedSizeUpdate, AShardIsCreatedOnlyAfterAnUpdateOfTheReachHasSucceeded) {
  with_volume([&] {
    SimClient user = gated_client();
    const FdPtr fd = create(user, "f");
    int updates = 0;
    gate(0).after = gate(1).after = [&](std::string_view fop) {
      return fop == Fsetxattr::name && ++updates == 1 ? Errno::io : Errno::ok;
    };
    EXPECT_FALSE(user.write(fd, 2 * block, "text"));
    EXPECT_EQ(shards(), 0U);
    this_fiber::sleep_for(std::chrono::seconds(3));
    write(user, fd, 2 * block, "text");
    EXPECT_EQ(updates, 2);
    gate(0).after = gate(1).after = {};
  });
}

TEST_F(LostSizeLock, ADelayedAppendOverwritesNoLaterOne) {
  for_each_race([&](Race& race) {
    Interruption loss(*lane, race.lost_hosts, [&] { EXPECT_TRUE(append(race.other, "other")); });
    gate(0).before = gate(1).before = loss.at(Write::name);
    EXPECT_TRUE(append(race.user, "user"));
    EXPECT_TRUE(loss.finish());
    const std::string tail = read(race.other, race.fd, race.size);
    EXPECT_TRUE(tail == "userother" || tail == "otheruser") << tail;
  });
}

/// Both changes begin by discarding whatever lies beyond the size that they have read.
TEST_F(LostSizeLock, ADelayedExtensionDiscardsNoLaterWrite) {
  for (const bool truncates : {true, false})
    for_each_race([&](Race& race) {
      Interruption loss(*lane, race.lost_hosts,
                        [&] { write(race.other, race.fd, race.size, "other"); });
      const FdPtr fd = open(race.user, "log");
      // Without data beyond the end, a write that leaves a gap truncates nothing.
      const std::string end = race.size > block ? shard_of(fd, 1) : on_brick("log");
      std::ofstream(end, std::ios::app) << "stale";
      gate(0).before = gate(1).before = loss.at(Ftruncate::name);
      if (truncates)
        EXPECT_TRUE(race.user.send(Ftruncate{.fd = fd, .offset = race.size + 101}));
      else
        write(race.user, fd, race.size + 100, "u");
      EXPECT_TRUE(loss.finish());
      EXPECT_EQ(read(race.other, race.fd, race.size, 5), "other");
      EXPECT_EQ(size_of(race.other, "log"), race.size + 101);
    });
}

TEST_F(LostSizeLock, ASizeUpdateWhoseReplyIsLostCutsOffNoLaterAppend) {
  for (const bool appends : {true, false})
    for_each_race([&](Race& race) {
      Interruption loss(*lane, {"one", "two"}, [&] { EXPECT_TRUE(append(race.other, "other")); });
      gate(0).after = gate(1).after = loss.at(Fxattrop::name, Errno::notconn);
      if (appends)
        (void)append(race.user, "user");  // the client cannot know whether it has taken effect
      else
        write(race.user, open(race.user, "log"), race.size, "user");
      EXPECT_TRUE(loss.finish());
      EXPECT_EQ(read(race.other, open(race.other, "log"), race.size), "userother");
    });
}

/// Replicate refuses each update like this if a brick has returned since the lock was taken.
TEST_F(FailedSizeUpdate, AnAppendStartsOverIfAllItsUpdatesWereRefused) {
  for_each_race([&](Race& race) {
    Nursery rival;
    int xattrops = 0;  // an update, and then the addition of zero that precedes the next read
    gate(0).before = gate(1).before = [&](std::string_view fop) {
      if (fop != Fxattrop::name || ++xattrops > 5 || xattrops % 2 == 0) return Errno::ok;
      if (xattrops == 1) rival.spawn([&] { EXPECT_TRUE(append(race.other, "other")); });
      this_fiber::sleep_for(std::chrono::milliseconds(100));
      return Errno::again;
    };
    EXPECT_TRUE(append(race.user, "user"));
    rival.join();
    gate(0).before = gate(1).before = {};
    EXPECT_EQ(read(race.other, open(race.other, "log"), race.size), "otheruser");
  });
}

TEST_F(LostSizeLock, AnAppendSucceedsAfterTheCachedLockWasLost) {
  for_each_race([&](Race& race) {
    const FdPtr log = open(race.user, "log", O_WRONLY | O_APPEND);
    write(race.user, log, 0, "1");
    for (const std::string& host : race.lost_hosts)
      SimNetwork::of(*lane)->cut(host + Interruption::link_suffix);
    EXPECT_TRUE(append(race.other, "2"));
    this_fiber::sleep_for(std::chrono::milliseconds(500));
    write(race.user, log, 0, "3");
    EXPECT_EQ(read(race.other, race.fd, race.size), "123");
  });
}

TEST_F(LostSizeLock, AReplyFromBeforeTheLockDoesNotChangeTheSize) {
  for_each_race([&](Race& race) {
    const FdPtr fd = open(race.user, "log"), log = open(race.user, "log", O_WRONLY | O_APPEND);
    Interruption delay(*lane, {}, [&] {
      this_fiber::sleep_for(std::chrono::milliseconds(4500));
      EXPECT_TRUE(append(race.other, "other"));
      // This takes the lock and reads the size, but changes nothing.
      EXPECT_TRUE(race.user.send(Discard{.fd = fd, .offset = 9 * block, .size = 1}));
    });
    gate(0).after = gate(1).after = delay.at(Fstat::name);
    EXPECT_TRUE(race.user.send(Fstat{.fd = fd}));
    EXPECT_TRUE(delay.finish());
    write(race.user, log, 0, "user");
    EXPECT_EQ(read(race.other, race.fd, race.size), "otheruser");
  });
}

TEST_F(LostSizeLock, AnAppendDoesNotTakeTheSizeFromAReplicaThatIsBehind) {
  cluster_type = "cluster/replicate";
  for (const std::string host : {"one", "two"})
    with_volume([&] {
      SimClient other = client(), user = gated_client();
      const FdPtr fd = create(other, "log", O_RDWR | O_APPEND);
      const FdPtr users = open(user, "log", O_WRONLY | O_APPEND);
      SimNetwork::of(*lane)->refuse(host + Interruption::link_suffix, true);
      SimNetwork::of(*lane)->cut(host + Interruption::link_suffix);
      this_fiber::sleep_for(std::chrono::seconds(1));
      write(user, users, 0, "user");
      write(other, fd, 0, "other");
      EXPECT_EQ(read(other, open(other, "log")), "userother") << host;
    });
}

/// A client has died when its size update had reached one replica. Heal may keep either size.
TEST_F(LostSizeLock, AWriteWithinASizeThatIsInDoubtSettlesThatSize) {
  cluster_type = "cluster/replicate";
  for (const std::size_t ahead : {0U, 1U})
    with_volume([&] {
      SimClient creator = client();
      create(creator, "log");
      const std::string sizes = Sizes{.size = 4}.encode();
      const std::string dirty("\0\0\0\0\0\0\0\1\0\0\0\0", 12);
      const auto path = [&](std::size_t brick) { return bricks[brick]->path() + "/log"; };
      const char* const key = "trusted.glusterfs.shard.file-size";
      for (const std::size_t brick : {0U, 1U}) {
        std::ofstream(path(brick)) << "dead";
        ASSERT_EQ(
            ::setxattr(path(brick).c_str(), "trusted.afr.dirty", dirty.data(), dirty.size(), 0), 0);
      }
      ASSERT_EQ(::setxattr(path(ahead).c_str(), key, sizes.data(), sizes.size(), 0), 0);
      SimClient user = client();
      write(user, open(user, "log"), 0, "user");
      for (const std::size_t brick : {0U, 1U})
        EXPECT_EQ(Sizes::parse(xattr_of(path(brick), key)).value_or(Sizes{}).size, 4U);
    });
}

/// The client reads the old size, and the bricks then agree on that of an interrupted write.
TEST_F(LostSizeLock, ATruncationSetsItsOwnSizeAlthoughAnEarlierOneWasInDoubt) {
  for (const std::uint64_t wanted : {0U, 4U})
    with_volume([&] {
      SimClient user = gated_client();
      const FdPtr fd = create(user, "log");
      const char* const key = "trusted.glusterfs.shard.file-size";
      bool is_settled = false;
      gate(0).before = gate(1).before = [&](std::string_view fop) {
        if (fop != Fxattrop::name || std::exchange(is_settled, true)) return Errno::ok;
        const std::string sizes = Sizes{.size = 100}.encode();
        EXPECT_EQ(::setxattr(on_brick("log").c_str(), key, sizes.data(), sizes.size(), 0), 0);
        return Errno::again;
      };
      EXPECT_TRUE(user.send(Ftruncate{.fd = fd, .offset = wanted}));
      gate(0).before = gate(1).before = {};
      EXPECT_TRUE(is_settled) << wanted;
      EXPECT_EQ(Sizes::parse(xattr_of(on_brick("log"), key)).value_or(Sizes{.size = 1}).size,
                wanted);
    });
}

TEST_F(LostSizeLock, AWriteDoesNotFailWithTheEagainOfItsSizeUpdate) {
  for_each_race([&](Race& race) {
    const FdPtr log = open(race.user, "log");
    gate(0).before = gate(1).before = [](std::string_view fop) {
      return fop == Fxattrop::name ? Errno::again : Errno::ok;
    };
    const auto written = race.user.write(log, race.size, "user");
    gate(0).before = gate(1).before = {};
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code, Errno::notconn);
  });
}

TEST_F(LostSizeLock, AWriteThatStartsAgainCountsItsBlocks) {
  for_each_race([&](Race& race) {
    Interruption loss(*lane, {"one", "two"}, [] {});
    const std::uint64_t before = race.other.lookup("log")->stat.blocks;
    gate(0).before = gate(1).before = loss.at(Fxattrop::name);
    write(race.user, open(race.user, "log"), race.size, pattern(32768));
    EXPECT_TRUE(loss.finish());
    EXPECT_GE(race.other.lookup("log")->stat.blocks, before + 32768 / 512);
  });
}

/// The lock is on block 0, and the write goes to a shard.
TEST_F(LostSizeLock, AWriteIsNotSentAgainAfterItsPosixLockIsLost) {
  for_each_race([&](Race& race) {
    if (race.size < block) return;
    const FdPtr fd = open(race.user, "log");
    ASSERT_TRUE(race.user.lock(fd, Flock::write));
    Interruption loss(*lane, {"one", "two"}, [&] {
      EXPECT_TRUE(race.other.lock(race.fd, Flock::write));
      write(race.other, race.fd, block, "other");
      EXPECT_TRUE(race.other.lock(race.fd, Flock::unlock));
    });
    gate(0).before = gate(1).before = loss.at(Write::name);
    EXPECT_FALSE(race.user.write(fd, block, "user"));
    EXPECT_TRUE(loss.finish());
    EXPECT_EQ(read(race.other, race.fd, block, 5), "other");
  });
}

/// Only the connection to block 0 breaks, so the delayed request still reaches the shard.
TEST_F(LostSizeLock, AChangeOfAShardPrecedesTheNextHolderOfItsPosixLock) {
  for (const std::string_view fop : {Write::name, Discard::name})
    for (const bool overwrites : {true, false})
      with_volume([&] {
        SimClient other = client(), user = gated_client();
        const auto is_on_first = [&](const std::string& path) {
          return path.starts_with(bricks[0]->path() + "/");
        };
        std::string name;
        FdPtr fd;
        for (int i = 0; !fd || is_on_first(on_brick(name)) || !is_on_first(shard_of(fd, 1)); ++i) {
          name = "f" + std::to_string(i);
          fd = create(other, name);
          write(other, fd, block, "first");
        }
        const FdPtr locked = open(user, name);
        ASSERT_TRUE(user.lock(locked, Flock::write));
        std::string last = "other";
        Interruption loss(*lane, {"two"}, [&] {
          EXPECT_TRUE(other.lock(fd, Flock::write));
          if (overwrites)
            write(other, fd, block, last);
          else
            last = read(other, fd, block, 5);
        });
        gate(0).before = loss.at(fop);
        // The change lands in any case, and may or may not be acknowledged.
        if (fop == Write::name)
          (void)user.write(locked, block, "stale");
        else
          (void)user.send(Discard{.fd = locked, .offset = block, .size = 5});
        EXPECT_TRUE(loss.finish());
        EXPECT_EQ(read(other, fd, block, 5), last) << fop;
        EXPECT_FALSE(user.write(locked, block, "later"));
        EXPECT_EQ(read(other, fd, block, 5), last) << fop;
      });
}

TEST_F(LostSizeLock, OnlyAWriteToAShardUnderAPosixLockTakesTheSizeLock) {
  with_volume([&] {
    SimClient user = gated_client();
    const FdPtr fd = create(user, "log");
    write(user, fd, 0, pattern(block + 10));
    const auto lock_requests = [&](std::uint64_t offset) {
      this_fiber::sleep_for(std::chrono::seconds(5));
      gate(0).seen.clear();
      for (int i = 0; i < 3; ++i) write(user, fd, offset, "again");
      return std::ranges::count(gate(0).seen, Entrylk::name);
    };
    EXPECT_EQ(lock_requests(block), 0);
    ASSERT_TRUE(user.lock(fd, Flock::write));
    EXPECT_EQ(lock_requests(0), 0);
    EXPECT_EQ(lock_requests(block), 1);
    ASSERT_TRUE(user.lock(fd, Flock::unlock));
    EXPECT_EQ(lock_requests(block), 0);
  });
}

/// The lost connections also close the writer's descriptor, which had kept the file.
TEST_F(LostSizeLock, AShardThatIsCreatedAfterTheRemovalOfItsFileIsRemoved) {
  with_volume([&] {
    SimClient other = client(), user = gated_client();
    const FdPtr fd = create(user, "log");
    Interruption loss(*lane, {"one", "two"}, [&] {
      EXPECT_TRUE(other.send(Unlink{.loc = Loc::of(other.root(), "log")}));
    });
    write(user, fd, block, "first");
    gate(0).before = gate(1).before = loss.at(Mknod::name);
    EXPECT_FALSE(user.write(fd, 2 * block, "second"));
    EXPECT_TRUE(loss.finish());
    this_fiber::sleep_for(std::chrono::seconds(30));
    EXPECT_EQ(shards(), 0U);
  });
}

}  // namespace
}  // namespace ashlar::shard
