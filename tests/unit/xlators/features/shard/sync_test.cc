// What fsync covers, the order of syncs against power loss, and disks that fail.
#include "protocol/cluster/sync_at_close.h"
#include "protocol/keys.h"
#include "tests/unit/xlators/disk_faults.h"
#include "tests/unit/xlators/features/shard/sharded_volume.h"

namespace ashlar::shard {
namespace {

class ShardSync : public ShardTest {
 public:
  using Request = DiskFaults::Request;
  ShardSync() { above_leaves = &DiskFaults::module(); }

  Gfid gfid_of_shard(const FdPtr& fd, std::uint64_t index) const {
    Gfid gfid;
    std::ranges::copy(xattr_of(shard_of(fd, index), "trusted.gfid"), gfid.bytes.begin());
    return gfid;
  }
  /// The position of the first such request from `from` on, on any brick; the log's size if there is none.
  std::size_t when(std::string_view fop, const Gfid& gfid, std::size_t from = 0) const {
    while (from < script.log.size() &&
           (script.log[from].fop != fop || script.log[from].gfid != gfid))
      ++from;
    return from;
  }
  bool is_synced(const Gfid& gfid) const { return when("fsync", gfid) < script.log.size(); }
  /// The file itself was synced with its xattrs after its size last changed.
  bool is_size_synced(const FdPtr& fd) const {
    bool is_durable = false;
    for (const Request& request : script.log)
      if (request.gfid == fd->gfid() && request.fop != "fstat")
        is_durable = request.fop != "fxattrop" &&
                     (is_durable || (request.fop == "fsync" && !request.is_datasync));
    return is_durable;
  }
  /// The next `count` syncs of the object report that a brick has lost earlier changes.
  void report_earlier_loss(const Gfid& gfid, int count = 1) {
    script.log.clear();
    script.error_xdata.set_int(recovery_keys::earlier_loss, 1);
    script.fails = [gfid, count](const Request& request) mutable {
      return request.fop == "fsync" && request.gfid == gfid && count-- > 0;
    };
  }

  DiskFaults::Script script;
};

TEST_F(ShardSync, AnErrorOfAShardIsNoHole) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(3 * block));
    script.bad_sector = 4096;
    for (const std::uint64_t offset : {std::uint64_t{0}, block})
      EXPECT_EQ(one.read(fd, offset, block).error(), Errno::io);
    script.bad_sector = UINT64_MAX;
    for (const Errno error : {Errno::io, Errno::notconn}) {
      const FdPtr again = open(one, "f");
      script.error = error;
      script.fails = [&](const Request& request) {
        return request.name.starts_with(fd->gfid().text());
      };
      EXPECT_EQ(one.read(again, block, block).error(), error);
      script.fails = {};
    }
  });
}

TEST_F(ShardSync, CloseFailsIfTheMtimeCannotBeStored) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    script.fails = [](const Request& request) { return request.fop == "fsetattr"; };
    write(one, fd, block, "new");
    EXPECT_FALSE(one.send(Flush{.fd = fd}));
    script.fails = {};
    EXPECT_TRUE(one.send(Flush{.fd = fd}));
  });
}

TEST_F(ShardSync, CloseSyncsAfterACopyWithoutASpareFragment) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr from = create(one, "from"), to = create(one, "to");
    write(one, from, 0, "content");
    cluster::request_sync_at_close(static_cast<Faults&>(*graphs[0]->find("faults")).write_xdata);
    ASSERT_TRUE(one.send(CopyFileRange{.from = from, .to = to, .off_out = block, .size = 7}));
    EXPECT_TRUE(one.send(Flush{.fd = to}));
    EXPECT_TRUE(is_synced(gfid_of_shard(to, 1)));
  });
}

TEST_F(ShardSync, CloseSyncsOnlyAfterAWriteWithoutASpareFragment) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    const Gfid shard = gfid_of_shard(fd, 1);
    EXPECT_TRUE(one.send(Flush{.fd = fd}));
    EXPECT_FALSE(is_synced(shard));
    cluster::request_sync_at_close(static_cast<Faults&>(*graphs[0]->find("faults")).write_xdata);
    write(one, fd, block, "new");
    EXPECT_TRUE(one.send(Flush{.fd = fd}));
    EXPECT_TRUE(is_synced(shard));

    write(one, fd, block, "lost");
    report_earlier_loss(shard);
    EXPECT_FALSE(one.send(Flush{.fd = fd}));
    EXPECT_FALSE(one.send(Fsync{.fd = fd}));
    EXPECT_TRUE(one.send(Fsync{.fd = fd}));
  });
}

TEST_F(ShardSync, FdatasyncAndSynchronousWritesCoverTheSize) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f"), synchronous = open(one, "f", O_RDWR | O_DSYNC);
    write(one, fd, 0, pattern(2 * block));
    ASSERT_TRUE(one.send(Fsync{.fd = fd, .datasync = true}));
    EXPECT_TRUE(is_size_synced(fd));
    EXPECT_TRUE(is_synced(gfid_of_shard(fd, 1)));
    ASSERT_TRUE(one.send(Ftruncate{.fd = fd, .offset = 2 * block + 100}));
    EXPECT_FALSE(is_size_synced(fd));
    write(one, synchronous, block, "within the file");
    EXPECT_TRUE(is_size_synced(fd));
  });
}

TEST_F(ShardSync, FsyncCoversShardsThatThisClientHasNoRecordOf) {
  for (const std::uint64_t far : {std::uint64_t{5}, std::uint64_t{1} << 30})
    with_volume([&] {
      SimClient one = client(), two = client();
      const FdPtr fd = create(one, "f");
      for (const std::uint64_t index : {std::uint64_t{1}, far}) write(one, fd, index * block, "x");
      ASSERT_TRUE(two.send(Fsync{.fd = open(two, "f")}));
      EXPECT_TRUE(is_synced(gfid_of_shard(fd, 1)));
      EXPECT_TRUE(is_synced(gfid_of_shard(fd, far)));
      script.log.clear();
      ASSERT_TRUE(two.send(Fsync{.fd = open(two, "f")}));
      EXPECT_FALSE(is_synced(gfid_of_shard(fd, 1)));
    });
}

TEST_F(ShardSync, EachOpenFdReportsAFailedWriteBackOnce) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f"), other = open(one, "f", O_RDWR | O_APPEND);
    write(one, fd, block, "lost");
    script.fails = [&](const Request& request) { return request.gfid == gfid_of_shard(fd, 1); };
    EXPECT_FALSE(one.send(Fsync{.fd = fd}));
    script.fails = {};
    EXPECT_TRUE(one.send(Fsync{.fd = open(one, "f")}));
    EXPECT_FALSE(one.send(Fsync{.fd = other}));
    EXPECT_TRUE(one.send(Fsync{.fd = other}));
  });
}

TEST_F(ShardSync, AShardThatIsGoneFailsTheFsyncUnlessTheFileWasTruncated) {
  with_volume([&] {
    SimClient one = client(), two = client(), plain = client(false);
    const FdPtr fd = create(one, "f");
    write(one, fd, 2 * block, "truncated");
    ASSERT_TRUE(two.send(Ftruncate{.fd = open(two, "f"), .offset = 10}));
    EXPECT_TRUE(one.send(Fsync{.fd = fd}));
    write(one, fd, 2 * block, "lost");
    const InodePtr directory = plain.inode(plain.lookup(".shard").value().stat);
    ASSERT_TRUE(plain.send(Unlink{.loc = Loc::of(directory, fd->gfid().text() + ".2")}));
    EXPECT_FALSE(one.send(Fsync{.fd = fd}));
  });
}

TEST_F(ShardSync, AShardThatOnlyAFailedWriteHasReachedMayBeGone) {
  with_volume([&] {
    SimClient one = client(), two = client(), plain = client(false);
    const auto fail_to_write = [&](const FdPtr& fd, std::uint64_t offset) {
      // The data reaches its shard, and then the update of the size fails.
      script.log.clear();
      script.fails = [&](const Request& request) {
        return request.fop == Fxattrop::name &&
               std::ranges::count(script.log, Write::name, &Request::fop) > 0;
      };
      EXPECT_FALSE(
          one.send(Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of("x"))}));
      script.fails = {};
    };
    for (const std::uint64_t size : {std::uint64_t{0}, 5 * block}) {
      const std::string name = std::to_string(size);
      const FdPtr fd = create(one, name);
      fail_to_write(fd, 2 * block);
      const InodePtr directory = plain.inode(plain.lookup(".shard").value().stat);
      const Lookup look{.loc = Loc::of(directory, fd->gfid().text() + ".2")};
      ASSERT_TRUE(plain.send(look));
      ASSERT_TRUE(two.send(Ftruncate{.fd = open(two, name), .offset = size}));
      ASSERT_FALSE(plain.send(look));
      EXPECT_TRUE(one.send(Fsync{.fd = fd})) << size;
    }
    const FdPtr fd = create(one, "f");
    write(one, fd, 2 * block, "lost");
    fail_to_write(fd, 2 * block + 4);
    const InodePtr directory = plain.inode(plain.lookup(".shard").value().stat);
    ASSERT_TRUE(plain.send(Unlink{.loc = Loc::of(directory, fd->gfid().text() + ".2")}));
    EXPECT_FALSE(one.send(Fsync{.fd = fd})) << "the shard also had an acknowledged write";
  });
}

TEST_F(ShardSync, AShardIsMadeOnlyWhenWhatLeadsToItIsDurable) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    script.fails = [](const Request& request) { return request.fop == "fsync"; };
    EXPECT_FALSE(one.write(fd, block, "x"));
    EXPECT_EQ(shards(), 0u);
    script.fails = {};
    write(one, fd, block, "x");
    for (const std::size_t brick : {std::size_t{0}, std::size_t{1}})
      EXPECT_LT(script.find(brick, "fsyncdir", script.find(brick, "mkdir")), script.log.size());
  });
}

TEST_F(ShardSync, AWriteThatBeginsAShardLeavesAnEarlierLossToTheNextFsync) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    report_earlier_loss(fd->gfid());
    EXPECT_TRUE(one.write(fd, block, "x"));
    EXPECT_LT(when("fsync", fd->gfid()), when("write", gfid_of_shard(fd, 1)));
    const FdPtr later = open(one, "f");
    EXPECT_FALSE(one.send(Fsync{.fd = later}));
    EXPECT_TRUE(one.send(Fsync{.fd = later}));
  });
}

TEST_F(ShardSync, ATruncationLeavesAnEarlierLossToTheNextFsync) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    const Gfid shard = gfid_of_shard(fd, 1);
    report_earlier_loss(shard);
    EXPECT_TRUE(one.send(Ftruncate{.fd = fd, .offset = block + 10}));
    const std::size_t repeated = when("ftruncate", shard, when("ftruncate", shard) + 1);
    const std::size_t lowered = when("fxattrop", fd->gfid());
    EXPECT_LT(when("fsync", shard, repeated), when("fxattrop", fd->gfid(), lowered + 1));
    const FdPtr later = open(one, "f");
    EXPECT_FALSE(one.send(Fsync{.fd = later}));
    EXPECT_TRUE(one.send(Fsync{.fd = later}));
  });
}

TEST_F(ShardSync, ATruncationSyncsTheSizeBeforeItRemovesData) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(8 * block));
    script.log.clear();
    ASSERT_TRUE(one.send(Ftruncate{.fd = fd, .offset = block + 10}));
    const std::size_t lowered = when("fxattrop", fd->gfid());
    const std::size_t synced = when("fsync", fd->gfid(), lowered);
    const std::size_t counted = when("fxattrop", fd->gfid(), lowered + 1);
    ASSERT_LT(counted, script.log.size());
    EXPECT_LT(synced, when("ftruncate", gfid_of_shard(fd, 1)));
    EXPECT_LT(when("fsync", gfid_of_shard(fd, 1)), counted);
    int removed = 0;
    for (std::size_t at = 0; at < script.log.size(); ++at) {
      if (script.log[at].fop != "unlink") continue;
      EXPECT_LT(synced, at);
      EXPECT_LT(script.find(script.log[at].brick, "fsyncdir", at), counted);
      ++removed;
    }
    EXPECT_EQ(removed, 6);
  });
}

TEST_F(ShardSync, ShardsStayUntilTheRemovalOfTheirFileIsDurable) {
  with_volume([&] {
    SimClient one = client();
    write(one, create(one, "f"), 0, pattern(4 * block));
    this_fiber::sleep_for(std::chrono::seconds(5));
    script.fails = [](const Request& request) {
      return request.fop == "fsyncdir" && request.gfid.is_root();
    };
    script.error = Errno::notconn;
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "f")}));
    this_fiber::sleep_for(std::chrono::seconds(100));
    EXPECT_EQ(shards(), 4u) << "three shards and the mark";
    script.fails = {};
    this_fiber::sleep_for(std::chrono::seconds(100));
    EXPECT_EQ(shards(), 0u);
  });
}

TEST_F(ShardSync, EarlierLossesOfSeveralBricksFailNeitherAWriteNorATruncation) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    report_earlier_loss(fd->gfid(), 3);
    ASSERT_TRUE(one.write(fd, block, pattern(100)));
    report_earlier_loss(gfid_of_shard(fd, 1), 3);
    EXPECT_TRUE(one.send(Ftruncate{.fd = fd, .offset = block + 10}));
    EXPECT_FALSE(one.send(Fsync{.fd = fd}));
    EXPECT_TRUE(one.send(Fsync{.fd = fd}));
  });
}

TEST_F(ShardSync, FdatasyncAfterAPauseSyncsBlockZeroOnceItHasTheNewTime) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    ASSERT_TRUE(one.send(Fsync{.fd = fd}));
    this_fiber::sleep_for(std::chrono::seconds(5));
    script.log.clear();
    std::size_t dated = SIZE_MAX;
    script.fails = [&](const Request& request) {
      if (request.fop != "fsetattr") return false;
      this_fiber::sleep_for(std::chrono::milliseconds(50));
      dated = script.log.size();
      return false;
    };
    write(one, fd, block, "x");
    ASSERT_TRUE(one.send(Fsync{.fd = fd, .datasync = true}));
    script.fails = {};
    EXPECT_LT(when("fsync", fd->gfid(), dated), script.log.size());
  });
}

TEST_F(ShardSync, AReplicaThatReturnsGetsTheNextChangeOfTheSize) {
  cluster_type = "cluster/replicate";
  with_volume([&] {
    SimClient one = client();
    this_fiber::sleep_for(std::chrono::seconds(1));
    const FdPtr fd = create(one, "f");
    std::uint64_t size = 0;
    const auto append_for = [&](int tenths) {
      for (int i = 0; i < tenths; ++i) {
        write(one, fd, size++, "x");
        this_fiber::sleep_for(std::chrono::milliseconds(100));
      }
    };
    append_for(1);
    bricks[1]->stop();
    append_for(2);
    bricks[1]->start();
    append_for(50);
    const auto stored = [&] {
      return xattr_of(bricks[1]->path() + "/f", "trusted.glusterfs.shard.file-size");
    };
    const std::string before = stored();
    append_for(1);
    EXPECT_NE(stored(), before);
  });
}

/// Other clients rely on the times of block 0 to notice that their cached data is old.
TEST_F(ShardSync, ASynchronousWriteToAShardAfterAPauseSyncsTheNewTime) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    ASSERT_TRUE(one.send(Fsync{.fd = fd}));
    this_fiber::sleep_for(std::chrono::seconds(5));
    const Write op{
        .fd = fd, .offset = block, .flag = O_DSYNC, .data = Payload(IoBuf::copy_of("x"))};
    script.log.clear();
    ASSERT_TRUE(one.send(op));
    EXPECT_LT(when("fsync", fd->gfid(), when("fsetattr", fd->gfid())), script.log.size());
    script.log.clear();
    ASSERT_TRUE(one.send(op));
    EXPECT_FALSE(is_synced(fd->gfid()));
  });
}

TEST_F(ShardSync, FdatasyncFailsIfItCannotStoreTheNewTime) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    this_fiber::sleep_for(std::chrono::seconds(5));
    write(one, fd, block, "x");
    script.fails = [](const Request& request) { return request.fop == "fsetattr"; };
    EXPECT_FALSE(one.send(Fsync{.fd = fd, .datasync = true}));
    script.fails = {};
    EXPECT_TRUE(one.send(Fsync{.fd = fd, .datasync = true}));
  });
}

TEST_F(ShardSync, AShardThatAnInterruptedTruncationHasRemovedIsNoLoss) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 2 * block, "truncated");
    script.log.clear();
    script.fails = [&](const Request& request) {
      return request.fop == Fxattrop::name &&
             std::ranges::count(script.log, Unlink::name, &Request::fop) > 0;
    };
    EXPECT_FALSE(two.send(Ftruncate{.fd = open(two, "f"), .offset = 10}));
    script.fails = {};
    EXPECT_TRUE(one.send(Fsync{.fd = fd}));
  });
}

TEST_F(ShardSync, AWriterSyncsWhatItCannotAnnounce) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(3 * block));
    for (const bool closes : {true, false}) {
      EXPECT_TRUE(one.send(Fsync{.fd = fd}));
      write(one, fd, 2 * block, "changed");
      script.log.clear();
      script.fails = [](const Request& request) { return request.fop.ends_with("xattrop"); };
      EXPECT_TRUE(closes ? one.send(Flush{.fd = fd}).has_value()
                         : one.lock(fd, Flock::unlock).has_value());
      script.fails = {};
      EXPECT_TRUE(is_synced(gfid_of_shard(fd, 2)));
    }
  });
}

TEST_F(ShardSync, TheTimeOfAWriteDoesNotOverrideThatOfTheNextLockHolder) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(3 * block));
    this_fiber::sleep_for(std::chrono::seconds(5));
    const FdPtr other = open(two, "f");
    ASSERT_TRUE(one.lock(fd, Flock::write));
    write(one, fd, 2 * block, "changed");
    ASSERT_TRUE(one.lock(fd, Flock::unlock));
    ASSERT_TRUE(two.lock(other, Flock::write));
    Fsetattr set{.fd = other, .valid = setattr_valid::mtime};
    set.stbuf.mtime = {.sec = 1000};
    ASSERT_TRUE(two.send(set));
    this_fiber::sleep_for(std::chrono::seconds(5));
    EXPECT_EQ(two.lookup("f")->stat.mtime.sec, 1000);
  });
}

TEST_F(ShardSync, FsyncCoversWhatAnotherClientHasOverwritten) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(3 * block));
    const FdPtr theirs = open(two, "f");
    const auto syncs_second_shard = [&] {
      write(one, fd, block, "an own write replaces the mtime");
      EXPECT_TRUE(one.send(Flush{.fd = fd}));
      script.log.clear();
      EXPECT_TRUE(one.send(Fsync{.fd = fd, .datasync = true}));
      return is_synced(gfid_of_shard(fd, 2));
    };
    EXPECT_TRUE(syncs_second_shard());
    const std::vector<std::function<void()>> endings = {
        [&] { EXPECT_TRUE(two.send(Flush{.fd = theirs})); },
        [&] {
          EXPECT_TRUE(
              two.send(Lk{.fd = theirs, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}}));
        },
        [] { this_fiber::sleep_for(std::chrono::seconds(2)); }};
    for (const auto& end : endings) {
      EXPECT_FALSE(syncs_second_shard());
      write(two, theirs, 2 * block, "changed");
      end();
      EXPECT_TRUE(syncs_second_shard());
    }
  });
}

}  // namespace
}  // namespace ashlar::shard
