// Several clients at once on one file.
#include "tests/unit/xlators/features/shard/sharded_volume.h"

namespace ashlar::shard {
namespace {

/// As when heal ends a doubt the other way than the client has read it.
TEST_F(ShardTest, ATruncationEndsAtItsSizeThoughTheOneBeforeWasAnother) {
  for (const std::uint64_t goal : {std::uint64_t{100}, 3 * block})
    with_volume([&] {
      SimClient user = client(), plain = client(false);
      const FdPtr fd = create(user, "f");
      write(user, fd, 0, pattern(1000, 1));
      Xattrop less{.loc = Loc::of(plain.inode(plain.lookup("f")->stat)),
                   .flags = XattropFlags::add64};
      less.dict.set_bytes(DictKey("trusted.glusterfs.shard.file-size"),
                          std::string(7, '\xff') + '\xf6' + std::string(24, '\0'));  // by 10
      ASSERT_TRUE(plain.send(less));
      ASSERT_TRUE(user.send(Ftruncate{.fd = fd, .offset = goal}));
      SimClient witness = client();
      EXPECT_EQ(size_of(witness, "f"), goal);
    });
}

TEST_F(ShardTest, AWriteAfterAnUnnoticedTruncationSurvivesTheClearingOfTheTail) {
  for (const std::uint64_t offset : {std::uint64_t{0}, block})
    with_volume([&] {
      SimClient user = client(), other = client();
      const FdPtr fd = create(user, "f"), others = open(other, "f");
      write(user, fd, 0, pattern(offset + 1000));
      ASSERT_TRUE(other.send(Ftruncate{.fd = others, .offset = offset + 1}));
      static_cast<Faults&>(*graphs[0]->find("faults")).after =
          [&, has_raced = false](std::string_view fop) mutable {
            if (fop == Write::name && !std::exchange(has_raced, true))
              write(other, others, offset + 500, "B");
          };
      write(user, fd, offset, "AAAA");
      EXPECT_EQ(read(other, others, offset, 4), "AAAA");
    });
}

/// The other client renames a file with shards to the name after the first has looked at it.
TEST_F(ShardTest, AFileThatGetsItsNameJustBeforeTheRemovalLeavesNoShards) {
  for (const std::string_view fop : {"rename", "unlink"})
    with_volume([&] {
      SimClient user = client(), other = client();
      const Loc name = Loc::of(user.root(), "name");
      create(user, fop == "rename" ? "small" : "name");
      write(other, create(other, "large"), 0, pattern(3 * block));
      ASSERT_EQ(shards(), 2U);
      bool has_raced = false;
      static_cast<Faults&>(*graphs[0]->find("faults")).before = [&](std::string_view seen) {
        if (seen != fop || std::exchange(has_raced, true)) return;
        EXPECT_TRUE(other.send(
            Rename{.from = Loc::of(other.root(), "large"), .to = Loc::of(other.root(), "name")}));
      };
      if (fop == "rename")
        EXPECT_TRUE(user.send(Rename{.from = Loc::of(user.root(), "small"), .to = name}));
      else
        EXPECT_TRUE(user.send(Unlink{.loc = name}));
      this_fiber::sleep_for(std::chrono::seconds(30));
      EXPECT_TRUE(has_raced);
      EXPECT_EQ(shards(), 0U) << fop;
      static_cast<Faults&>(*graphs[0]->find("faults")).before = {};
    });
}

/// A rename between two subvolumes gives a file a second name for a while, which distribute removes.
TEST_F(ShardTest, AFileWhoseOtherNameIsRemovedBelowLeavesNoShards) {
  with_volume([&] {
    SimClient user = client(), plain = client(false);
    write(user, create(user, "f"), 0, pattern(3 * block));
    const Loc extra = Loc::of(plain.root(), "extra");
    ASSERT_TRUE(
        plain.send(Link{.from = Loc::of(plain.inode(plain.lookup("f")->stat)), .to = extra}));
    EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "f")}));
    this_fiber::sleep_for(std::chrono::seconds(1));
    EXPECT_EQ(shards(), 2U);
    EXPECT_TRUE(plain.send(Unlink{.loc = extra}));
    this_fiber::sleep_for(std::chrono::seconds(30));
    EXPECT_EQ(shards(), 0U);
  });
}

/// The size lock does not keep out the writers of the client that holds it.
TEST_F(ShardTest, AFileThatItsOwnClientExtendsDuringTheUnlinkLeavesNoShards) {
  with_volume([&] {
    SimClient user = client();
    FdPtr fd = create(user, "f");
    auto& faults = static_cast<Faults&>(*graphs[0]->find("faults"));
    faults.before = [&](std::string_view fop) {
      if (fop == Unlink::name && fd) write(user, std::exchange(fd, {}), 0, pattern(3 * block));
    };
    EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "f")}));
    EXPECT_FALSE(fd);
    this_fiber::sleep_for(std::chrono::seconds(30));
    EXPECT_EQ(shards(), 0U);
    faults.before = {};
  });
}

/// The client may die right after the unlink, and only a marker then leads to the new shards.
TEST_F(ShardTest, AClientThatExtendsAFileDuringItsOwnUnlinkWritesAMarkerFirst) {
  with_volume([&] {
    SimClient user = client();
    FdPtr fd = create(user, "f");
    auto& faults = static_cast<Faults&>(*graphs[0]->find("faults"));
    faults.before = [&](std::string_view fop) {
      if (fop != Unlink::name || !fd) return;
      write(user, std::exchange(fd, {}), 0, pattern(3 * block));
      EXPECT_EQ(shards(), 3U) << "two shards and the marker";
    };
    EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "f")}));
    EXPECT_FALSE(fd);
    faults.before = {};
  });
}

/// Each writes blocks of its own; the file is as long as the furthest one says.
TEST_F(ShardTest, ClientsThatMakeOneFileLongerCountEachByteOnce) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed)
    with_volume(
        [&] {
          std::vector<SimClient> clients = {client(), client(), client()};
          const FdPtr first = create(clients[0], "f");
          std::vector<FdPtr> fds = {first, open(clients[1], "f"), open(clients[2], "f")};
          constexpr std::size_t share = ShardTest::block / 3 + 100, rounds = 20;
          Nursery writers;
          for (std::size_t who = 0; who < clients.size(); ++who)
            writers.spawn([&, who] {
              for (std::size_t round = 0; round < rounds; ++round) {
                const std::size_t place = round * clients.size() + who;
                write(clients[who], fds[who], place * share,
                      pattern(share, static_cast<unsigned>(place)));
              }
            });
          writers.join();
          std::string expected;
          for (std::size_t place = 0; place < rounds * clients.size(); ++place)
            expected += pattern(share, static_cast<unsigned>(place));
          for (std::size_t who = 0; who < clients.size(); ++who) {
            EXPECT_EQ(size_of(clients[who], "f"), expected.size());
            EXPECT_TRUE(read(clients[who], fds[who], 0, 2 << 20) == expected);
          }
        },
        seed);
}

TEST_F(ShardTest, NoLineIsLostThatClientsAppend) {
  with_volume([&] {
    std::vector<SimClient> clients = {client(), client()};
    create(clients[0], "log");
    constexpr int lines = 60;
    const std::string filler(3000, '.');
    Nursery writers;
    for (std::size_t who = 0; who < clients.size(); ++who)
      writers.spawn([&, who] {
        const FdPtr fd = open(clients[who], "log", O_WRONLY | O_APPEND);
        for (int line = 0; line < lines; ++line)
          write(clients[who], fd, 0,
                std::to_string(who) + " " + std::to_string(line) + filler + "\n");
      });
    writers.join();
    const std::string log = read(clients[0], open(clients[0], "log"));
    for (std::size_t who = 0; who < clients.size(); ++who)
      for (int line = 0; line < lines; ++line) {
        const std::string text = std::to_string(who) + " " + std::to_string(line) + filler + "\n";
        const std::size_t at = log.find(text);
        EXPECT_NE(at, std::string::npos) << text.substr(0, 5);
        EXPECT_EQ(log.find(text, at + 1), std::string::npos);
      }
    EXPECT_EQ(log.find('\0'), std::string::npos);
  });
}

/// Who reads behind a writer gets data or the end, never zeros.
TEST_F(ShardTest, AReaderNeverSeesZerosWhereAnotherClientAppends) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed)
    with_volume(
        [&] {
          SimClient writer = client(), reader = client();
          const FdPtr fd = create(writer, "log"), other = open(reader, "log");
          constexpr std::size_t wanted = 4 * ShardTest::block;
          Nursery work;
          work.spawn([&] {
            for (std::size_t size = 0; size < wanted; size += 5000)
              write(writer, fd, size, std::string(5000, 'x'));
          });
          std::size_t seen = 0;
          for (int i = 0; i < 100000 && seen < wanted; ++i) {
            const std::string text = read(reader, other, seen, 20000);
            ASSERT_EQ(text.find('\0'), std::string::npos) << "behind " << seen;
            seen += text.size();
          }
          EXPECT_GE(seen, wanted);
          work.join();
        },
        seed);
}

/// A replica that missed how a shard went still has it for who knows its gfid; here a second name keeps it.
TEST_F(ShardTest, WhatAnotherClientHasCutIsNotReadAgain) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f"), other = open(two, "f");
    write(one, fd, 0, pattern(3 * block));
    ASSERT_EQ(read(one, fd), pattern(3 * block));
    const std::string shard = "/.shard/" + fd->gfid().text() + ".2";
    for (const auto& brick : bricks)
      if (std::filesystem::exists(brick->path() + shard))
        std::filesystem::create_hard_link(brick->path() + shard, brick->path() + "/kept");
    ASSERT_TRUE(two.send(Ftruncate{.fd = other, .offset = block}));
    ASSERT_TRUE(two.send(Ftruncate{.fd = other, .offset = 3 * block}));
    EXPECT_EQ(size_of(one, "f"), 3 * block);
    EXPECT_TRUE(read(one, fd) == pattern(block) + std::string(2 * block, '\0'));
  });
}

/// The writer takes the file for as long as it was. Each of its requests fails in turn.
TEST_F(ShardTest, AFailedWriteBehindWhatAnotherClientHasCutLeavesNoShard) {
  for (int failing = 1; failing <= 12; ++failing)
    with_volume([&] {
      SCOPED_TRACE(failing);
      SimClient one = client(), two = client();
      {
        const FdPtr fd = create(one, "f"), other = open(two, "f");
        write(one, fd, 0, pattern(4 * block));
        this_fiber::sleep_for(std::chrono::seconds(5));
        ASSERT_TRUE(two.send(Ftruncate{.fd = other, .offset = 0}));
        int& countdown = static_cast<Faults&>(*graphs[0]->find("faults")).countdown;
        countdown = failing;
        const bool is_written = one.write(fd, 3 * block, "x").has_value();
        countdown = 0;
        if (is_written) {
          EXPECT_EQ(size_of(two, "f"), 3 * block + 1);
        }
      }
      stop(0);
      ASSERT_TRUE(two.send(Unlink{.loc = Loc::of(two.root(), "f")}));
      this_fiber::sleep_for(std::chrono::seconds(30));
      EXPECT_EQ(shards(), 0u);
    });
}

/// The lookup's reply arrives after the read has learned the new size, and before it has the data.
TEST_F(ShardTest, ALateReplyDoesNotRestoreAnEarlierSize) {
  for (const std::string content : {"old and new", "o"})
    with_volume([&] {
      using std::chrono::seconds;
      SimClient reader = client(), writer = client();
      const FdPtr fd = create(writer, "f");
      write(writer, fd, 0, "old");
      const FdPtr reading = open(reader, "f");
      static_cast<Faults&>(*graphs[0]->find("faults")).after = [](std::string_view fop) {
        if (fop == Lookup::name || fop == Read::name) this_fiber::sleep_for(seconds(2));
      };
      Nursery late;
      late.spawn([&] { EXPECT_TRUE(reader.lookup("f")); });
      this_fiber::sleep_for(seconds(1));
      ASSERT_TRUE(writer.send(Ftruncate{.fd = fd, .offset = content.size()}));
      write(writer, fd, 0, content);
      EXPECT_EQ(read(reader, reading, 0, 100), content);
      late.join();
    });
}

TEST_F(ShardTest, AClientThatStopsGivesItsLocksBackAtOnce) {
  with_volume([&] {
    SimClient one = client(), two = client();
    const FdPtr fd = create(one, "f"), other = open(two, "f");
    write(one, fd, 0, "x");
    const Nanos before = lane->now();
    write(two, other, 1, "y");
    EXPECT_LT(lane->now() - before, std::chrono::milliseconds(500))
        << "a kept lock is given back late";
    EXPECT_EQ(read(one, fd), "xy");
  });
}

}  // namespace
}  // namespace ashlar::shard
