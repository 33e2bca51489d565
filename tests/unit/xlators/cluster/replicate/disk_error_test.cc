// Bricks whose disks fail: a sync that fails once, sectors that cannot be read, xattrs that do not fit.
#include <set>

#include "protocol/cluster/directory_sync.h"
#include "protocol/heal.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t sector = 4096;

/// A client whose bricks fail on demand, and the file "f".
class FailingDisks {
 public:
  explicit FailingDisks(SimGroup& bricks)
      : group(bricks), graph(group.start_client()), client(*graph, 1), bad_sectors(group.size()) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      gate(brick).on_bytes = [this, brick](auto fop, auto offset, auto size) {
        return touch(brick, fop, offset, size);
      };
    this_fiber::sleep_for(1s);
  }

  Gate& gate(std::size_t brick) const { return SimGroup::gate(*graph, brick); }
  void fail_once(std::size_t brick, std::string_view fop, Errno code) const {
    gate(brick).before = [fop, code](std::string_view name) mutable {
      return name == fop ? std::exchange(code, Errno::ok) : Errno::ok;
    };
  }
  void fail_always(std::size_t brick, std::string_view fop, Errno code) const {
    gate(brick).before = [=](std::string_view name) { return name == fop ? code : Errno::ok; };
  }
  void make(std::size_t size) {
    for (content.clear(); content.size() < size;) content += std::to_string(content.size());
    content.resize(size);
    make_file(client, "f", content);
    GroupTest::settle();
    fd = open_file(client, "f");
  }
  /// Changes the file while the brick is down.
  void leave_behind(std::size_t brick) {
    group.stop(brick);
    this_fiber::sleep_for(1s);
    std::ranges::reverse(content);
    EXPECT_TRUE(client.write(fd, 0, content));
    GroupTest::settle();
    group.start(brick);
    GroupTest::settle();
  }
  Errno fsync(const FdPtr& file) { return code_of(client.send(Fsync{.fd = file})); }
  bool reads_right() {
    for (std::uint64_t at = 0; at < content.size(); at += 16 * sector)
      if (client.read(fd, at, 16 * sector) != content.substr(at, 16 * sector)) return false;
    return true;
  }
  /// By opening the directory for a rebalance, or by the operator's request for a file.
  void heal(const InodePtr& inode) {
    if (inode->is_dir()) {
      Call call{.pid = pids::rebalance};
      Opendir op{.loc = Loc::of(inode)};
      EXPECT_TRUE(graph->top().fop(call, op));
      return;
    }
    Setxattr op{.loc = Loc::of(inode)};
    op.dict.set_text(DictKey("replica.split-brain-heal-finalize"), SimGroup::child(0));
    heal_error = code_of(client.send(op));
  }
  std::string heal_state(const InodePtr& inode) {
    const auto told =
        client.send(Getxattr{.loc = Loc::of(inode), .name_ = std::string(heal_names::info)});
    return told ? std::string(told->dict.get_text(heal_names::state).value_or("")) : "error";
  }
  /// The bricks that somebody blames for the object, as digits.
  std::string blamed(const std::string& name = "f") const {
    std::string counters, digits;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      counters += xattrs_of(group.path(brick) + "/" + name);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      if (counters.contains("trusted.afr." + SimGroup::child(brick)))
        digits += std::to_string(brick);
    return digits;
  }
  template <class R>
  static Errno code_of(const R& reply) {
    return reply ? Errno::ok : reply.error().code;
  }

  SimGroup& group;
  std::unique_ptr<Graph> graph;
  GroupClient client;
  std::vector<std::set<std::uint64_t>> bad_sectors;  ///< By brick.
  std::string content;
  FdPtr fd;
  Errno heal_error = Errno::ok;

 private:
  /// As on a disk, writing a whole sector makes it readable again.
  Errno touch(std::size_t brick, std::string_view fop, std::uint64_t offset, std::uint64_t size) {
    std::set<std::uint64_t>& bad = bad_sectors[brick];
    if (fop == "write")
      std::erase_if(bad, [&](std::uint64_t one) {
        return one * sector >= offset && (one + 1) * sector <= offset + size;
      });
    const auto first = bad.lower_bound(offset / sector);
    return first != bad.end() && *first * sector < offset + size ? Errno::io : Errno::ok;
  }
};

class DiskErrorTest : public GroupTest {
 public:
  void with_disks(const SimGroup::Plan& plan, BodyRef<FailingDisks&> body) {
    SCOPED_TRACE(fmt::format("{} bricks, arbiter: {}", plan.bricks, plan.has_arbiter));
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      FailingDisks disks(group);
      body(disks);
      disks.fd = {};
      disks.graph->stop();
    }));
  }
  void with_each_form(BodyRef<FailingDisks&> body) {
    const OptionMap options = {{"read-subvolume-index", "0"}};
    with_disks({.bricks = 2, .options = options, .has_times = true}, body);
    with_disks({.options = options, .has_times = true}, body);
    with_disks({.has_arbiter = true, .options = options}, body);
  }
  static void expect_clean(FailingDisks& disks) {
    settle();
    EXPECT_EQ(disks.heal_error, Errno::ok);
    expect_equal_and_clean(disks.group);
  }
};

// --- Syncs --------------------------------------------------------------------------------------

TEST_F(DiskErrorTest, ABrickWhoseFsyncFailsOnceIsBlamed) {
  with_each_form([](FailingDisks& disks) {
    disks.make(100);
    disks.fail_once(0, "fsync", Errno::io);
    EXPECT_EQ(disks.fsync(disks.fd), Errno::ok);
    EXPECT_EQ(disks.blamed(), "0");
  });
}

TEST_F(DiskErrorTest, AnFsyncThatFailsEverywhereIsReportedOnceToEachDescriptor) {
  with_each_form([](FailingDisks& disks) {
    disks.make(100);
    const FdPtr other = open_file(disks.client, "f");
    for (std::size_t brick = 0; brick < disks.group.size(); ++brick)
      if (disks.group.has_data(brick)) disks.fail_once(brick, "fsync", Errno::nospc);
    EXPECT_EQ(disks.fsync(disks.fd), Errno::nospc);
    settle();
    EXPECT_EQ(disks.blamed(), "");
    EXPECT_EQ(disks.heal_state(disks.fd->inode()), "heal");
    EXPECT_EQ(disks.fsync(open_file(disks.client, "f")), Errno::ok) << "opened after the report";
    EXPECT_EQ(disks.fsync(other), Errno::nospc);
    EXPECT_EQ(disks.fsync(other), Errno::ok);
  });
}

TEST_F(DiskErrorTest, WithoutAQuorumFsyncFailsAndHealKeepsTheCopyThatSynced) {
  with_disks({}, [](FailingDisks& disks) {
    disks.make(100);
    disks.fail_once(1, "fsync", Errno::io);
    disks.fail_once(2, "fsync", Errno::io);
    EXPECT_EQ(disks.fsync(disks.fd), Errno::io);
    EXPECT_EQ(disks.blamed(), "12");
  });
}

/// Does what a failed write-back does: the data turns into zeros, and the next sync fails.
void lose_data(FailingDisks& disks, std::size_t brick) {
  std::ofstream(disks.group.path(brick) + "/f") << std::string(disks.content.size(), '\0');
  disks.fail_once(brick, "fsync", Errno::io);
}

/// The first heal may only find out that it needs another source.
void heal_twice(FailingDisks& disks) {
  disks.heal(disks.fd->inode());
  disks.heal(disks.fd->inode());
}

TEST_F(DiskErrorTest, HealDoesNotChooseAmongEqualsAReplicaThatLostItsData) {
  for (const std::size_t loser : {0, 1, 2})
    with_disks({}, [loser](FailingDisks& disks) {
      disks.make(100);
      // As left by a client that died after a write.
      const std::string dirty("\0\0\0\1\0\0\0\0\0\0\0\0", 12);
      for (const std::size_t brick : {0, 1, 2}) {
        const std::string path = disks.group.path(brick) + "/f";
        ASSERT_EQ(::setxattr(path.c_str(), "trusted.afr.dirty", dirty.data(), dirty.size(), 0), 0);
      }
      lose_data(disks, loser);
      heal_twice(disks);
      expect_clean(disks);
      EXPECT_TRUE(disks.reads_right()) << "brick " << loser << " lost its data";
    });
}

TEST_F(DiskErrorTest, HealDoesNotSpreadTheZerosOfASourceThatLostItsData) {
  for (const std::size_t size : {100, 300'000})
    with_disks({}, [size](FailingDisks& disks) {
      disks.make(size);
      disks.leave_behind(2);
      lose_data(disks, 0);
      heal_twice(disks);
      expect_clean(disks);
      EXPECT_TRUE(disks.reads_right()) << size << " bytes";
    });
}

TEST_F(DiskErrorTest, HealCopiesFromTheLastGoodReplicaEvenIfItCannotSync) {
  for (const std::size_t size : {100, 300'000})
    with_disks({.bricks = 2}, [size](FailingDisks& disks) {
      disks.make(size);
      disks.leave_behind(1);
      disks.fail_always(0, "fsync", Errno::io);
      disks.heal(disks.fd->inode());
      EXPECT_EQ(xattrs_of(disks.group.path(0) + "/f").find("trusted.afr"), std::string::npos);
      // The failed sync may have discarded data, so the next heal compares the replicas again.
      EXPECT_NE(xattrs_of(disks.group.path(1) + "/f").find("trusted.afr.dirty"), std::string::npos);
      disks.gate(0).before = nullptr;
      disks.heal(disks.fd->inode());
      expect_clean(disks);
    });
}

TEST_F(DiskErrorTest, HealComparesTheReplicasAgainIfASyncHasShortenedItsOnlySource) {
  with_disks({.has_arbiter = true}, [](FailingDisks& disks) {
    disks.make(300'000);
    disks.leave_behind(1);
    const std::string source = disks.group.path(0) + "/f";
    ASSERT_EQ(::setxattr(source.c_str(), "trusted.afr.dirty", "\0\0\0\1\0\0\0\0\0\0\0\0", 12, 0),
              0);
    bool has_failed = false;
    disks.gate(0).before = [&](std::string_view fop) {
      if (fop != "fsync" || std::exchange(has_failed, true)) return Errno::ok;
      std::filesystem::resize_file(source, 0);
      return Errno::io;
    };
    disks.heal(disks.fd->inode());
    disks.gate(0).before = nullptr;
    EXPECT_TRUE(has_failed);
    heal_all(disks.group);
    EXPECT_EQ(std::filesystem::file_size(source),
              std::filesystem::file_size(disks.group.path(1) + "/f"));
  });
}

TEST_F(DiskErrorTest, AFailureOfTheInternalSyncIsKeptForTheNextFsync) {
  with_each_form([](FailingDisks& disks) {
    disks.make(100);
    for (std::size_t brick = 0; brick < disks.group.size(); ++brick)
      disks.fail_once(brick, "fsync", Errno::dquot);
    ASSERT_TRUE(disks.client.write(disks.fd, 0, "overwritten"));
    settle();
    EXPECT_EQ(disks.fsync(open_file(disks.client, "f")), Errno::dquot);
    EXPECT_EQ(disks.fsync(disks.fd), Errno::dquot);
  });
}

TEST_F(DiskErrorTest, ACopyThatFailedTheInternalSyncIsNotRead) {
  with_disks({.options = {{"read-subvolume-index", "0"}}}, [](FailingDisks& disks) {
    disks.make(100);
    disks.fail_once(0, "fsync", Errno::io);
    ASSERT_TRUE(disks.client.write(disks.fd, 0, disks.content));
    settle();
    std::ofstream(disks.group.path(0) + "/f") << std::string(100, '\0');
    EXPECT_TRUE(disks.reads_right());
    EXPECT_EQ(disks.fsync(disks.fd), Errno::ok);
  });
}

TEST_F(DiskErrorTest, ABrickThatMissesAnFsyncIsBlamed) {
  with_disks({}, [](FailingDisks& disks) {
    disks.make(100);
    disks.group.stop(1);
    settle();
    EXPECT_EQ(disks.fsync(disks.fd), Errno::ok);
    settle();
    EXPECT_EQ(disks.blamed(), "1");
  });
}

TEST_F(DiskErrorTest, AFailedFsyncdirBlamesTheBrickOrFails) {
  with_disks({}, [](FailingDisks& disks) {
    const InodePtr directory = make_directory(disks.client, disks.client.root(), "d");
    const auto opened = disks.client.send(Opendir{.loc = Loc::of(directory)});
    ASSERT_TRUE(opened);
    const auto sync = [&] {
      return FailingDisks::code_of(disks.client.send(Fsyncdir{.fd = opened->fd}));
    };
    disks.fail_once(2, "fsyncdir", Errno::io);
    EXPECT_EQ(sync(), Errno::ok);
    EXPECT_EQ(disks.blamed("d"), "2");
    disks.fail_once(0, "fsyncdir", Errno::nospc);
    disks.fail_once(1, "fsyncdir", Errno::nospc);
    EXPECT_EQ(sync(), Errno::nospc);
    EXPECT_EQ(disks.blamed("d"), "2") << "the last good copies";
  });
}

/// Distribute syncs a directory in this way during a rename.
TEST_F(DiskErrorTest, AnInternalSyncOfADirectoryLeavesALossForTheApplication) {
  with_disks({}, [](FailingDisks& disks) {
    const InodePtr directory = make_directory(disks.client, disks.client.root(), "d");
    const Xlator& set = *SimGroup::gate(*disks.graph, 0).parents().front();
    ledger::account_of(*directory, set)
        .owe_to_next_sync(Error(Errno::io));  // as a graph switch does
    const auto sync = [&](const FdPtr& fd) {
      return FailingDisks::code_of(disks.client.send(Fsyncdir{.fd = fd}));
    };
    EXPECT_EQ(sync(Fd::anonymous(directory, O_RDONLY)), Errno::ok);
    EXPECT_EQ(sync(directory_sync::fd_for_application(directory)), Errno::io);
  });
}

TEST_F(DiskErrorTest, SynchronousWritesThatFailOnDifferentBricksLeaveOneCopyGood) {
  with_disks({}, [](FailingDisks& disks) {
    disks.make(100);
    // Each write fails on a brick of its own, and cannot record that in the usual way.
    for (const std::size_t brick : {0, 1, 2})
      disks.gate(brick).before = [brick, writes = std::size_t{0}](std::string_view fop) mutable {
        const bool fails = fop == "fxattrop" || (fop == "write" && writes++ == brick);
        return fails ? Errno::nospc : Errno::ok;
      };
    const auto outcomes = parallel(std::array<std::uint64_t, 3>{0, 10, 20}, [&](auto offset) {
      Write write{.fd = disks.fd, .offset = offset, .flag = O_DSYNC};
      write.data = Payload(IoBuf::copy_of("data"));
      return disks.client.send(write);
    });
    EXPECT_FALSE(outcomes[0] && outcomes[1] && outcomes[2]);
    settle();
    EXPECT_NE(disks.blamed(), "");
    EXPECT_NE(disks.blamed(), "012");
  });
}

TEST_F(DiskErrorTest, AFailedWriteIsNotReadFromTheReplicaThatHasOnlyAPartOfIt) {
  const OptionMap options = {{"read-subvolume-index", "0"}, {"quorum-type", "auto"}};
  with_disks({.bricks = 2, .options = options}, [](FailingDisks& disks) {
    disks.make(4 * sector);
    disks.gate(0).write_bytes_max = sector;
    const std::string written(4 * sector, 'x');
    EXPECT_EQ(disks.code_of(disks.client.write(disks.fd, 0, written)), Errno::nospc);
    settle();
    const std::string found = disks.client.content("f").value_or("error");
    EXPECT_TRUE(found == written || found == disks.content);
  });
}

TEST_F(DiskErrorTest, ATornReplicaOfADeletedOpenFileIsNotRead) {
  const OptionMap options = {{"read-subvolume-index", "0"}, {"quorum-type", "auto"}};
  with_disks({.bricks = 2, .options = options}, [](FailingDisks& disks) {
    disks.make(4 * sector);
    ASSERT_TRUE(disks.client.send(Unlink{.loc = Loc::of(disks.client.root(), "f")}));
    disks.gate(0).write_bytes_max = sector;
    const std::string written(4 * sector, 'x');
    EXPECT_EQ(disks.code_of(disks.client.write(disks.fd, 0, written)), Errno::nospc);
    settle();
    EXPECT_TRUE(disks.client.read(disks.fd, 0, 4 * sector) == written);
  });
}

TEST_F(DiskErrorTest, AFailedTruncationDoesNotHideTheOnlyReadableReplica) {
  with_disks({.bricks = 2, .options = {{"quorum-type", "auto"}}}, [](FailingDisks& disks) {
    disks.make(4 * sector);
    disks.bad_sectors[0] = {2};
    disks.fail_once(0, "ftruncate", Errno::io);
    EXPECT_FALSE(disks.client.send(Ftruncate{.fd = disks.fd, .offset = 3 * sector}));
    settle();
    disks.content.resize(3 * sector);
    EXPECT_TRUE(disks.reads_right());
  });
}

TEST_F(DiskErrorTest, BlameThatDoesNotFitFailsTheChangeWithTheBricksErrno) {
  with_disks({}, [](FailingDisks& disks) {
    disks.make(100);
    disks.group.stop(2);
    settle();
    disks.fail_always(0, "fxattrop", Errno::nospc);
    disks.fail_always(1, "fxattrop", Errno::nospc);
    EXPECT_EQ(FailingDisks::code_of(disks.client.write(disks.fd, 0, "x")), Errno::nospc);
  });
}

// --- Opens --------------------------------------------------------------------------------------

TEST_F(DiskErrorTest, AnOpenFailsIfMostGoodReplicasHaveJustRemovedTheFile) {
  with_disks({}, [](FailingDisks& disks) {
    disks.make(100);
    disks.fail_once(0, "open", Errno::noent);
    disks.fail_once(1, "open", Errno::noent);
    const auto opened = disks.client.send(Open{.loc = Loc::of(disks.fd->inode())});
    EXPECT_EQ(FailingDisks::code_of(opened), Errno::noent) << "reads on it would find no quorum";
  });
}

// --- Interrupted changes of a layout ------------------------------------------------------------

/// Makes the directory "d" with one layout on `odd_brick` and another on the other bricks.
InodePtr make_torn_layout(FailingDisks& disks, std::size_t odd_brick) {
  const InodePtr directory = disks.client.inode(disks.client.mkdir(disks.client.root(), "d")->stat);
  GroupTest::settle();
  for (std::size_t brick = 0; brick < disks.group.size(); ++brick) {
    const std::string path = disks.group.path(brick) + "/d";
    const char* layout = brick == odd_brick ? "minority" : "majority";
    EXPECT_EQ(::setxattr(path.c_str(), "trusted.glusterfs.dht", layout, 8, 0), 0);
  }
  return directory;
}

TEST_F(DiskErrorTest, ALookupRepairsATornLayoutBeforeItReturnsOne) {
  for (const std::size_t odd_brick : {0, 1, 2})
    with_disks({}, [odd_brick](FailingDisks& disks) {
      Lookup op{.loc = Loc::of(make_torn_layout(disks, odd_brick))};
      op.xdata.set_int(keys::dht_layout, 16);
      const auto reply = disks.client.send(op);
      ASSERT_TRUE(reply);
      EXPECT_EQ(reply->xdata.get_bytes(keys::dht_layout), "majority") << odd_brick;
      expect_clean(disks);
    });
}

// --- Reads --------------------------------------------------------------------------------------

TEST_F(DiskErrorTest, CopiesWithDifferentBadSectorsCompleteEachOther) {
  with_each_form([](FailingDisks& disks) {
    disks.make(300 * sector);
    disks.bad_sectors[0] = {3, 4, 270};
    disks.bad_sectors[1] = {40, 290};
    if (disks.group.size() == 3 && disks.group.has_data(2)) disks.bad_sectors[2] = {100};
    EXPECT_TRUE(disks.reads_right());
    EXPECT_EQ(disks.blamed(), "");
    EXPECT_EQ(disks.heal_state(disks.fd->inode()), "heal");
    disks.heal(disks.fd->inode());
    for (const auto& bad : disks.bad_sectors) EXPECT_TRUE(bad.empty());
    expect_clean(disks);
  });
}

TEST_F(DiskErrorTest, AShortReadBeforeTheEndIsNotTheEnd) {
  with_disks({.options = {{"read-subvolume-index", "0"}}}, [](FailingDisks& disks) {
    disks.make(10 * sector);
    // A brick of GlusterFS returns the bytes before a bad sector.
    disks.gate(0).on_bytes = [](auto, auto offset, auto) {
      return offset == sector ? Errno::io : Errno::ok;
    };
    disks.gate(0).on_read = [](const Read&, Read::Reply& reply) {
      reply.data = reply.data.slice(0, sector);
      reply.at_end = false;
    };
    EXPECT_TRUE(disks.reads_right());
    EXPECT_EQ(disks.heal_state(disks.fd->inode()), "heal");
  });
}

TEST_F(DiskErrorTest, ASectorThatIsBadEverywhereStaysListedUntilItIsOverwritten) {
  with_each_form([](FailingDisks& disks) {
    disks.make(10 * sector);
    for (std::size_t brick = 0; brick < disks.group.size(); ++brick)
      if (disks.group.has_data(brick)) disks.bad_sectors[brick] = {2};
    EXPECT_EQ(FailingDisks::code_of(disks.client.read(disks.fd, 2 * sector)), Errno::io);
    disks.heal(disks.fd->inode());
    EXPECT_EQ(disks.heal_error, Errno::io);
    EXPECT_EQ(disks.heal_state(disks.fd->inode()), "heal");
    EXPECT_EQ(disks.blamed(), "");
    ASSERT_TRUE(disks.client.write(disks.fd, 0, disks.content));
    disks.heal(disks.fd->inode());
    expect_clean(disks);
  });
}

TEST_F(DiskErrorTest, ACopyThatCannotBeRewrittenIsBlamed) {
  with_each_form([](FailingDisks& disks) {
    disks.make(10 * sector);
    disks.bad_sectors[0] = {2};
    disks.fail_always(0, "write", Errno::io);
    EXPECT_TRUE(disks.reads_right());
    disks.heal(disks.fd->inode());
    EXPECT_NE(disks.heal_error, Errno::ok);
    EXPECT_EQ(disks.blamed(), "0");
    EXPECT_TRUE(disks.reads_right());
  });
}

// --- Heal ---------------------------------------------------------------------------------------

TEST_F(DiskErrorTest, HealKeepsTheBlameWhenItsOnlySourceCannotBeRead) {
  for (const std::size_t size : {10 * sector, 300 * sector})
    with_disks({.bricks = 2}, [&](FailingDisks& disks) {
      disks.make(size);
      disks.leave_behind(1);
      disks.bad_sectors[0] = {2};
      disks.heal(disks.fd->inode());
      EXPECT_EQ(disks.heal_error, Errno::io);
      EXPECT_EQ(disks.blamed(), "1");
    });
}

TEST_F(DiskErrorTest, HealPiecesAFileTogetherFromItsSourcesAndRepairsThem) {
  for (const std::size_t size : {10 * sector, 300 * sector})
    with_disks({.has_times = true}, [&](FailingDisks& disks) {
      disks.make(size);
      disks.leave_behind(2);
      disks.bad_sectors = {{2}, {5}, {8}};
      disks.heal(disks.fd->inode());
      for (const auto& bad : disks.bad_sectors) EXPECT_TRUE(bad.empty());
      expect_clean(disks);
    });
}

TEST_F(DiskErrorTest, HealKeepsTheBlameUntilTheSinkHasSynced) {
  const std::vector<std::function<void(FailingDisks&)>> changes = {
      [](FailingDisks& disks) { EXPECT_TRUE(disks.client.write(disks.fd, 0, "small")); },
      [](FailingDisks& disks) { EXPECT_TRUE(disks.client.write(disks.fd, 1 << 20, "large")); },
      [](FailingDisks& disks) {
        Iatt wanted;
        wanted.mode = 0600;
        EXPECT_TRUE(disks.client.send(
            Fsetattr{.fd = disks.fd, .stbuf = wanted, .valid = setattr_valid::mode}));
      },
      [](FailingDisks& disks) {
        EXPECT_TRUE(disks.client.send(
            Link{.from = Loc::of(disks.fd->inode()), .to = Loc::of(disks.client.root(), "g")}));
      }};
  for (const auto& change : changes)
    with_disks({.options = {{"granular-entry-heal", "on"}}}, [&](FailingDisks& disks) {
      disks.make(100);
      disks.group.stop(1);
      settle();
      change(disks);
      settle();
      disks.group.start(1);
      settle();
      const auto heal = [&] {
        disks.heal(disks.client.root());
        disks.heal(disks.fd->inode());
      };
      disks.gate(1).before = [](std::string_view fop) {
        return fop.starts_with("fsync") ? Errno::io : Errno::ok;
      };
      heal();
      EXPECT_EQ(disks.blamed("") + disks.blamed("f"), "1");
      // What was not synced may vanish.
      std::filesystem::remove(disks.group.path(1) + "/g");
      disks.gate(1).before = {};
      heal();
      heal_all(disks.group);
      expect_clean(disks);
    });
}

}  // namespace
}  // namespace ashlar
