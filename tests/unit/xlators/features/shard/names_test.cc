// Names: what is hidden, files that go, and files that were made without sharding.
#include "tests/unit/xlators/features/shard/sharded_volume.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {
namespace {

using std::chrono::seconds;

std::vector<std::string> names_in_root(SimClient& client, std::uint32_t size) {
  const auto opened = client.send(Opendir{.loc = Loc::of(client.root())});
  std::vector<std::string> names;
  for (std::uint64_t offset = 0;;) {
    const auto batch = client.send(Readdirp{.fd = opened->fd, .offset = offset, .size = size});
    EXPECT_TRUE(batch) << describe(batch.error());
    for (const DirEntry& entry : batch->entries) {
      if (entry.name != "." && entry.name != "..") names.push_back(entry.name);
      offset = entry.d_off;
    }
    if (batch->at_end || batch->entries.empty()) break;
  }
  std::ranges::sort(names);
  return names;
}

TEST_F(ShardTest, NobodySeesTheShards) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "a");
    write(one, fd, 0, pattern(2 * block));
    create(one, "z");
    for (const std::uint32_t size : {300u, 4096u})
      EXPECT_EQ(names_in_root(one, size), (std::vector<std::string>{"a", "z"})) << size;
    EXPECT_EQ(one.lookup(".shard").error(), Errno::perm);
    const InodePtr directory = one.root()->table().intern(directory_gfid, S_IFDIR);
    const std::string name = shard_name(fd->gfid(), 1);
    EXPECT_EQ(one.send(Lookup{.loc = Loc::of(directory, name)}).error(), Errno::perm);
    EXPECT_EQ(one.send(Unlink{.loc = Loc::of(directory, name)}).error(), Errno::perm);
    EXPECT_EQ(one.send(Opendir{.loc = Loc::of(directory)}).error(), Errno::perm);
    const Rename move{.from = Loc::of(one.root(), "z"), .to = Loc::of(one.root(), ".shard")};
    EXPECT_EQ(one.send(move).error(), Errno::perm);
    const Loc file = Loc::of(fd->inode());
    EXPECT_EQ(
        one.send(Getxattr{.loc = file, .name_ = "trusted.glusterfs.shard.block-size"}).error(),
        Errno::nodata);
    const auto all = one.send(Getxattr{.loc = file});
    ASSERT_TRUE(all);
    for (const auto& [key, value] : all->dict)
      EXPECT_FALSE(key.text().starts_with(own_prefix)) << key.text();
    Setxattr set{.loc = file};
    set.dict.set_bytes(sizes_key, "x");
    EXPECT_EQ(one.send(set).error(), Errno::perm);
  });
}

TEST_F(ShardTest, ShardsGoWithTheLastName) {
  with_volume([&] {
    SimClient one = client();
    FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(5 * block));
    ASSERT_TRUE(one.send(Link{.from = Loc::of(fd->inode()), .to = Loc::of(one.root(), "g")}));
    fd = {};
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "f")}));
    this_fiber::sleep_for(seconds(100));
    EXPECT_EQ(shards(), 4u);
    EXPECT_EQ(read(one, open(one, "g")), pattern(5 * block));
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "g")}));
    EXPECT_EQ(one.lookup("g").error(), Errno::noent);
    this_fiber::sleep_for(seconds(100));
    EXPECT_EQ(shards(), 0u);
  });
}

TEST_F(ShardTest, ShardsGoWhenAnotherFileTakesTheName) {
  with_volume([&] {
    SimClient one = client();
    write(one, create(one, "old"), 0, pattern(3 * block));
    write(one, create(one, "new"), 0, pattern(2 * block, 7));
    ASSERT_TRUE(
        one.send(Rename{.from = Loc::of(one.root(), "new"), .to = Loc::of(one.root(), "old")}));
    EXPECT_EQ(read(one, open(one, "old")), pattern(2 * block, 7));
    this_fiber::sleep_for(seconds(100));
    EXPECT_EQ(shards(), 1u);
    EXPECT_EQ(read(one, open(one, "old")), pattern(2 * block, 7));
  });
}

TEST_F(ShardTest, AFileInUseKeepsItsShardsWithoutAName) {
  with_volume([&] {
    SimClient one = client(), two = client();
    FdPtr fd = create(one, "f"), other = open(two, "f");
    write(one, fd, 0, pattern(3 * block));
    ASSERT_TRUE(two.send(Unlink{.loc = Loc::of(two.root(), "f")}));
    this_fiber::sleep_for(seconds(200));
    EXPECT_EQ(read(one, fd), pattern(3 * block));
    EXPECT_EQ(read(two, other), pattern(3 * block));
    write(two, other, 6 * block, "more");  // the mark must cover what is new
    EXPECT_EQ(read(one, fd, 6 * block), "more");
    fd = other = {};
    this_fiber::sleep_for(seconds(200));
    EXPECT_EQ(shards(), 0u);
  });
}

/// There is no mark yet when it loses its name: one block is all that it has.
TEST_F(ShardTest, AFileThatGrowsWithoutANameLosesItsShardsWithTheLastFd) {
  with_volume([&] {
    SimClient one = client();
    FdPtr fd = create(one, "f");
    write(one, fd, 0, "small");
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "f")}));
    this_fiber::sleep_for(seconds(10));
    write(one, fd, 0, pattern(4 * block));
    EXPECT_EQ(read(one, fd), pattern(4 * block));
    fd = {};
    this_fiber::sleep_for(seconds(200));
    EXPECT_EQ(shards(), 0u);
  });
}

/// Whatever comes first, its last name or its new blocks.
TEST_F(ShardTest, AFileThatOneClientMakesLongerWhileAnotherRemovesItLeavesNothing) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed)
    with_volume(
        [&] {
          SimClient one = client(), two = client();
          FdPtr fd = create(one, "f");
          write(one, fd, 0, seed % 2 ? "small" : pattern(2 * block));
          Nursery both;
          both.spawn([&] {
            this_fiber::sleep_for(Nanos(lane->random() % 4'000'000));
            for (std::uint64_t i = 1; i < 4; ++i) write(one, fd, 2 * i * block, "more");
          });
          both.spawn([&] {
            this_fiber::sleep_for(Nanos(lane->random() % 4'000'000));
            EXPECT_TRUE(two.send(Unlink{.loc = Loc::of(two.root(), "f")}));
          });
          both.join();
          EXPECT_EQ(read(one, fd, 6 * block), "more");
          fd = {};
          this_fiber::sleep_for(seconds(200));
          EXPECT_EQ(shards(), 0u) << seed;
        },
        seed);
}

/// The lock on its size may lie there.
TEST_F(ShardTest, AnOpenFileCanBeRemovedWhileAnotherBrickIsAway) {
  for (const std::size_t away : {0u, 1u})
    with_volume([&] {
      SimClient one = client(), two = client();
      std::vector<FdPtr> fds;
      for (const char* name : {"a", "b", "c", "d", "e", "f"}) fds.push_back(create(one, name));
      bricks[away]->stop();
      std::size_t removed = 0;
      for (const char* name : {"a", "b", "c", "d", "e", "f"})
        removed += two.send(Unlink{.loc = Loc::of(two.root(), name)}).has_value();
      EXPECT_GT(removed, 0u) << "without brick " << away;
      fds.clear();
      bricks[away]->start();
      this_fiber::sleep_for(seconds(30));
    });
}

TEST_F(ShardTest, AnotherClientGoesOnWhereOneDied) {
  with_volume([&] {
    SimClient one = client();
    FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(9 * block));
    // Open, so that this client does not get to it.
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "f")}));
    EXPECT_EQ(shards(), 9u);
    fd = {};
    stop(0);
    EXPECT_EQ(shards(), 9u);
    client();
    this_fiber::sleep_for(seconds(100));
    EXPECT_EQ(shards(), 0u);
  });
}

/// A client died between mark and unlink: the file must stay whole, and its mark goes.
TEST_F(ShardTest, AMarkForAFileWithANameIsNoHarm) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(3 * block));
    write(one, create(one, "g"), 0, pattern(2 * block));
    ASSERT_TRUE(one.send(Unlink{.loc = Loc::of(one.root(), "g")}));
    this_fiber::sleep_for(seconds(10));
    SimClient plain = client(false);
    const InodePtr marks = plain.root()->table().intern(markers_gfid, S_IFDIR);
    Mknod mark{.loc = Loc::of(marks, fd->gfid().text()), .mode = S_IFREG};
    mark.xdata.set_gfid(keys::gfid_req, plain.lane().new_gfid());
    mark.xdata.set_bytes(block_size_key, encode_block_size(block));
    mark.xdata.set_bytes(sizes_key, Sizes{.size = 3 * block}.encode());
    ASSERT_TRUE(plain.send(mark));
    SimClient two = client();
    this_fiber::sleep_for(seconds(300));
    EXPECT_EQ(shards(), 2u);
    EXPECT_EQ(read(two, open(two, "f")), pattern(3 * block));
  });
}

TEST_F(ShardTest, FilesOfATimeWithoutShardingStayWhole) {
  with_volume([&] {
    SimClient plain = client(false), one = client();
    write(plain, create(plain, "f"), 0, pattern(3 * block));
    const FdPtr fd = open(one, "f");
    write(one, fd, 3 * block, "and more");
    EXPECT_EQ(read(one, fd), pattern(3 * block) + "and more");
    EXPECT_EQ(size_of(one, "f"), 3 * block + 8);
    EXPECT_EQ(shards(), 0u);
  });
}

TEST_F(ShardTest, AFileThatIsOpenedToBeEmptiedLosesItsShards) {
  with_volume([&] {
    SimClient one = client();
    write(one, create(one, "f"), 0, pattern(3 * block));
    open(one, "f", O_RDWR | O_TRUNC);
    EXPECT_EQ(size_of(one, "f"), 0u);
    EXPECT_EQ(shards(), 0u);
    write(one, create(one, "f", O_RDWR), 0, pattern(3 * block));
    const FdPtr fd = create(one, "f", O_RDWR | O_TRUNC);
    EXPECT_EQ(size_of(one, "f"), 0u);
    EXPECT_EQ(read(one, fd), "");
  });
}

TEST_F(ShardTest, DamagedXattrsAreAnErrorThatNamesTheFile) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    ASSERT_EQ(::setxattr(on_brick("f").c_str(), "trusted.glusterfs.shard.file-size", "x", 1, 0), 0);
    const auto found = one.lookup("f");
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error(), Errno::io);
    EXPECT_NE(found.error().detail.find(fd->gfid().text()), std::string::npos);
  });
}

TEST_F(ShardTest, TimesFollowWritesAndObeyTouch) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    this_fiber::sleep_for(seconds(50));
    write(one, fd, block, "x");  // not in block 0
    const FileTime written = lane->wall_time();
    EXPECT_EQ(one.lookup("f")->stat.mtime.sec, written.sec);
    this_fiber::sleep_for(seconds(2));
    EXPECT_EQ(two.lookup("f")->stat.mtime.sec, written.sec);
    write(one, fd, block, "y");
    Setattr touch{.loc = Loc::of(fd->inode()), .valid = setattr_valid::mtime};
    touch.stbuf.mtime = {.sec = 1000};
    ASSERT_TRUE(one.send(touch));
    this_fiber::sleep_for(seconds(2));
    EXPECT_EQ(one.lookup("f")->stat.mtime.sec, 1000);
    EXPECT_EQ(two.lookup("f")->stat.mtime.sec, 1000);
  });
}

TEST_F(ShardTest, ADelayedTimeDoesNotReplaceThatOfALaterWrite) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr early = create(one, "f");
    write(one, early, 0, pattern(2 * block));
    const FdPtr late = open(two, "f");
    this_fiber::sleep_for(seconds(50));
    write(one, early, block, "x");
    this_fiber::sleep_for(std::chrono::milliseconds(300));
    write(two, late, block, "y");
    ASSERT_TRUE(two.send(Flush{.fd = late}));
    const FileTime written = two.lookup("f")->stat.mtime;
    this_fiber::sleep_for(seconds(2));
    EXPECT_EQ(one.lookup("f")->stat.mtime, written);
  });
}

TEST_F(ShardTest, ATimeDoesNotGoBackWhileItIsStored) {
  with_volume([&] {
    SimClient one = client();
    const FdPtr fd = create(one, "f");
    write(one, fd, 0, pattern(2 * block));
    for (int round = 0; round < 20; ++round) {
      this_fiber::sleep_for(seconds(50));
      write(one, fd, block, "x");
      const FileTime written = one.lookup("f")->stat.mtime;
      Nursery closing;
      closing.spawn([&] { EXPECT_TRUE(one.send(Flush{.fd = fd})); });
      EXPECT_EQ(one.send(Fstat{.fd = fd})->stat.mtime.sec, written.sec);
      closing.join();
    }
  });
}

}  // namespace
}  // namespace ashlar::shard
