// The order of syncs across subvolumes, and disks that fail to read or to sync.
#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "tests/unit/xlators/disk_faults.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class Durability : public MoveTest {
 public:
  using Request = DiskFaults::Request;
  Durability() { above_leaves = &DiskFaults::module(); }

  static std::vector<std::string> contents() { return {sparse_content(), "small", ""}; }
  static bool is_sync(const Request& request) { return request.fop.starts_with("fsync"); }

  /// Whether the file has changes on the brick that were not synced before position `end` of the log.
  bool is_unsynced(std::size_t brick, std::size_t end) const {
    const std::set<std::string_view> changes = {"write",    "ftruncate", "setattr",
                                                "fsetattr", "setxattr",  "removexattr"};
    bool is_dirty = false;
    for (const Request& request : std::span(script.log).first(end))
      if (request.brick == brick)
        is_dirty = request.fop != "fsync" && (is_dirty || changes.contains(request.fop));
    return is_dirty;
  }
  /// The position at which the brick's copy got this mode.
  std::size_t when(std::size_t brick, std::uint32_t mode) const {
    const auto found = std::ranges::find_if(script.log, [&](const Request& request) {
      return request.brick == brick && request.mode == mode;
    });
    EXPECT_NE(found, script.log.end()) << std::oct << mode;
    return static_cast<std::size_t>(found - script.log.begin());
  }
  /// Runs a remove-brick of brick 1 to its end.
  std::unique_ptr<Rebalance> drain() {
    client();
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    EXPECT_TRUE(distribute.reconfigure({{"rebalance-cmd", "5"},
                                        {"commit-hash", "4242"},
                                        {"decommissioned-bricks", "vol-client-1"}}));
    auto task =
        std::make_unique<Rebalance>(distribute.rebalance_parts(), Rebalance::Command::start_force);
    task->run();
    return task;
  }

  DiskFaults::Script script;
};

TEST_F(Durability, EachEndOfAMoveIsSyncedBeforeTheOtherDependsOnIt) {
  for (const std::string& content : contents())
    with(2, [&] {
      PathClient user = client();
      const File file = make(user, content);
      script.log.clear();
      ASSERT_EQ(move(user, graph_of_last_client(), file.name).value().verdict, Verdict::moved);
      const std::size_t complete = when(file.target, 03644), left = when(file.source, 01000);
      for (std::size_t at = script.find(file.target, "write"); at < script.log.size();
           at = script.find(file.target, "write", at + 1))
        EXPECT_LT(script.find(file.target, "fsync", at), complete);
      EXPECT_FALSE(is_unsynced(file.target, left));
      EXPECT_LT(script.find(file.target, "fsyncdir"), left);
      EXPECT_FALSE(is_unsynced(file.source, when(file.target, 0644)));
      EXPECT_FALSE(is_unsynced(file.target, script.find(file.source, "unlink")));
    });
}

TEST_F(Durability, ALinktoFileIsOnItsDiskForAsLongAsItsNameIs) {
  with(2, [&] {
    PathClient user = client();
    const std::string old_name = name_on(0, "", "old"), new_name = name_on(1, "", "new");
    ASSERT_TRUE(user.make_file(old_name, "x"));
    script.log.clear();
    ASSERT_TRUE(user.link(old_name, new_name));
    EXPECT_LT(script.find(1, "fsyncdir", script.find(1, "mknod")), script.find(0, "link"));
    script.log.clear();
    ASSERT_TRUE(user.unlink(new_name));
    EXPECT_LT(script.find(0, "fsyncdir", script.find(0, "unlink")), script.find(1, "unlink"));
    EXPECT_TRUE(script.has(1, "unlink"));
  });
}

TEST_F(Durability, ADirectoryIsOnItsHashedDiskForAsLongAsAMovedFileIsInIt) {
  with(2, [&] {
    PathClient user = client();
    const std::string directory = name_on(1, "", "d"), outside = name_on(0, "", "f");
    ASSERT_TRUE(user.make_file(outside, "x"));
    ASSERT_TRUE(client().mkdir(directory));
    const std::string inside = directory + "/" + name_on(0, directory, "f");
    script.log.clear();
    ASSERT_TRUE(user.rename(outside, inside));
    EXPECT_LT(script.find(1, "fsyncdir"), script.find(0, "rename"));
    script.log.clear();
    ASSERT_TRUE(user.rename(inside, outside));
    ASSERT_TRUE(user.rmdir(directory));
    EXPECT_LT(script.find(0, "fsyncdir", script.find(0, "rename")), script.find(1, "rmdir"));
    script.log.clear();
    ASSERT_TRUE(user.mkdir(directory) && user.rmdir(directory));
    EXPECT_FALSE(script.has(0, "fsyncdir") || script.has(1, "fsyncdir"));
  });
}

/// Only a sync makes a brick notice that it has dropped data after a failed write-back.
TEST_F(Durability, TheSourceIsSyncedBeforeItsDataIsCopied) {
  for (const std::string& content : {sparse_content(), std::string("small")})
    with(2, [&] {
      PathClient user = client();
      const File file = make(user, content);
      script.log.clear();
      ASSERT_TRUE(move(user, graph_of_last_client(), file.name));
      EXPECT_LT(script.find(file.source, "fsync"), script.find(file.target, "write"));
    });
}

TEST_F(Durability, AnFsyncAfterAMigrationReportsThatTheOldSubvolumeWentDownWithWrites) {
  enum class Outage : std::uint8_t { none, over_with_cache_kept, lasting };
  for (const bool is_synced_first : {false, true})
    for (const Outage outage : {Outage::none, Outage::over_with_cache_kept, Outage::lasting})
      with(2, [&] {
        PathClient writer = client();
        Xlator& distribute = *graph_of_last_client().find(dht);
        const File file = make(writer, "small");
        const FdPtr fd = open(writer, file.name);
        ASSERT_TRUE(writer.write(fd, 0, "other"));
        if (is_synced_first) {
          ASSERT_TRUE(writer.send(Fsync{.fd = fd}));
        }
        if (outage != Outage::none) {
          distribute.notify(*distribute.children()[file.source], ChildDown{});
          distribute.notify(*distribute.children()[file.source], ChildUp{});
        }
        PathClient other = client();
        ASSERT_EQ(move(other, graph_of_last_client(), file.name).value().verdict, Verdict::moved);
        ASSERT_TRUE(writer.send(Fstat{.fd = fd}));
        if (outage == Outage::lasting)
          distribute.notify(*distribute.children()[file.source], ChildDown{});
        const Result<Fsync::Reply> synced = writer.send(Fsync{.fd = fd});
        EXPECT_EQ(synced.has_value(), is_synced_first || outage != Outage::lasting);
        EXPECT_TRUE(synced || synced.error().xdata.contains(recovery_keys::earlier_loss))
            << "features/shard must be able to tell the report from a failure of its own sync";
        EXPECT_TRUE(writer.send(Fsync{.fd = fd})) << "the loss is reported once";
      });
}

TEST_F(Durability, AnOutageWithoutALossIsNotReportedBecauseOneBrickFailsLater) {
  replicas = 3;
  for (const bool has_returned : {true, false})
    with(6, [&] {
      const auto set_up = [&](std::size_t brick, bool is_up) {
        const std::string link = fmt::format("host{}@writer", brick);
        network->refuse(link, !is_up);
        if (!is_up) network->cut(link);
        this_fiber::sleep_for(std::chrono::seconds(20));
      };
      link_suffix = "@writer";
      PathClient writer = client();
      link_suffix.clear();
      const File file = make(writer, "small", 0, 3);
      const FdPtr fd = open(writer, file.name);
      ASSERT_TRUE(writer.write(fd, 0, "other") && writer.send(Flush{.fd = fd}));
      for (const std::size_t brick : {0, 1, 2}) set_up(brick, false);
      for (const std::size_t brick : {2, 1, 0}) set_up(brick, brick != 0 || has_returned);
      PathClient other = client();
      ASSERT_EQ(move(other, graph_of_last_client(), file.name).value().verdict, Verdict::moved);
      set_up(0, false);
      EXPECT_EQ(writer.send(Fsync{.fd = fd}).has_value(), has_returned);
    });
}

TEST_F(Durability, AnFsyncAfterAMigrationFailsOnceIfTheOldSubvolumeCannotAnswer) {
  for (const std::size_t count : {1, 3})
    for (const std::string_view how : {"down", "fails meanwhile", "removed"}) {
      SCOPED_TRACE(fmt::format("{} replicas, {}", count, how));
      replicas = count;
      with(2 * count, [&] {
        PathClient writer = client();
        Xlator& distribute = *graph_of_last_client().find(dht);
        Xlator& source = *distribute.children().front();
        const File file = make(writer, "small", 0, count);
        const FdPtr fd = open(writer, file.name);
        ASSERT_TRUE(writer.write(fd, 0, "other"));
        PathClient other = client();
        ASSERT_EQ(move(other, graph_of_last_client(), file.name).value().verdict, Verdict::moved);
        ASSERT_TRUE(writer.send(Fstat{.fd = fd}));
        ASSERT_TRUE(how != "removed" ||
                    distribute.reconfigure({{"decommissioned-bricks", source.name()}}));
        if (how != "fails meanwhile") distribute.notify(source, ChildDown{});
        script.error = Errno::notconn;
        script.fails = [&](const Request& one) { return one.brick < count && one.fop == "ipc"; };
        EXPECT_EQ(writer.send(Fsync{.fd = fd}).has_value(), how == "removed");
        EXPECT_TRUE(writer.send(Fsync{.fd = fd}));
        script.fails = {};
      });
    }
}

TEST_F(Durability, AnFsyncAfterAMigrationReportsAFailedWriteBackOnTheOldSubvolume) {
  for (const bool is_synced_first : {false, true})
    for (const bool writes_again : {false, true})
      with(2, [&] {
        PathClient writer = client();
        const File file = make(writer, "small");
        const FdPtr fd = open(writer, file.name);
        ASSERT_TRUE(writer.write(fd, 0, "other"));
        if (is_synced_first) {
          ASSERT_TRUE(writer.send(Fsync{.fd = fd}));
        }
        PathClient other = client();
        ASSERT_EQ(move(other, graph_of_last_client(), file.name).value().verdict, Verdict::moved);
        if (writes_again) {
          ASSERT_TRUE(writer.write(fd, 5, "more"));
        }
        script.fails = [&](const Request& request) {
          return request.brick == file.source && request.fop == "ipc";
        };
        EXPECT_EQ(writer.send(Fsync{.fd = fd}).has_value(), is_synced_first);
        EXPECT_TRUE(writer.send(Fsync{.fd = fd})) << "the loss is reported once";
        script.fails = {};
      });
}

TEST_F(Durability, AClientThatEndsADeadMoveSyncsInTheSameOrder) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "");
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 0", "vol-client-0");
    PathClient other = client();
    script.log.clear();
    ASSERT_TRUE(other.write(open(other, file.name), 0, "new"));
    EXPECT_FALSE(is_unsynced(file.target, when(file.source, 01000)));
    EXPECT_FALSE(is_unsynced(file.source, when(file.target, 0640)));
  });
}

TEST_F(Durability, ALinkToTheTargetOfADeadMoveEndsThatMove) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "");
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 0", "vol-client-0");
    PathClient other = client();
    const std::string name = name_on(file.target, "", "link");
    const InodePtr inode = open(other, file.name)->inode();
    ASSERT_TRUE(other.send(Link{.from = Loc::of(inode), .to = Loc::of(other.root(), name)}));
    struct stat linked{};
    ASSERT_EQ(::stat(on_brick(file.target, name).c_str(), &linked), 0);
    EXPECT_EQ(linked.st_mode & 07777, 0640U) << "a migrator could still discard this copy";
    PathClient reader = client();
    const auto found = reader.send(Lookup{.loc = Loc::of(reader.root(), name)});
    ASSERT_TRUE(found);
    EXPECT_EQ(found->stat.gfid, file.gfid);
    EXPECT_EQ(found->stat.nlink, 2U);
  });
}

TEST_F(Durability, AWriteReachesTheDiskOfACompleteTargetWhoseMoverHasDied) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "old");
    const FdPtr fd = open(user, file.name);
    mark(file.source, file, "s 0640", "vol-client-1");
    mark(file.target, file, "t 0640 3", "vol-client-0");
    script.log.clear();
    ASSERT_TRUE(user.write(fd, 0, "new"));
    EXPECT_TRUE(script.has(file.target, "write"));
    EXPECT_FALSE(is_unsynced(file.target, script.log.size()));
  });
}

TEST_F(Durability, ASymbolicLinkIsSyncedAtItsTargetBeforeItLeavesItsSource) {
  with(2, [&] {
    PathClient user = client();
    const std::string old = name_on(0, "", "old"), name = name_on(1, "", "new");
    ASSERT_TRUE(user.symlink(old, "somewhere"));
    ASSERT_TRUE(user.rename(old, name));
    script.fails = is_sync;
    EXPECT_FALSE(move(user, graph_of_last_client(), name));
    EXPECT_TRUE(user.stat(name));
    EXPECT_TRUE(is_on(0, name));
    script.fails = {};
    script.log.clear();
    ASSERT_TRUE(move(user, graph_of_last_client(), name));
    EXPECT_FALSE(is_on(0, name));
    EXPECT_LT(script.find(1, "fsyncdir"), script.find(0, "unlink"));
  });
}

TEST_F(Durability, AMoveFailsWithAnyOfItsSyncsAndLosesNothing) {
  for (const std::string& content : contents())
    with(2, [&] {
      PathClient user = client();
      Graph& graph = graph_of_last_client();
      for (int failing = 1;; ++failing) {
        const File file = make(user, content);
        int syncs = 0;
        script.fails = [&](const Request& one) { return is_sync(one) && ++syncs == failing; };
        const bool has_moved = move(user, graph, file.name).has_value();
        script.fails = {};
        EXPECT_EQ(has_moved, syncs < failing) << failing;
        EXPECT_TRUE(read_all(user, file.name) == content) << failing;
        ASSERT_TRUE(move(user, graph, file.name));
        check(file, file.name, user);
        if (syncs < failing) break;
      }
    });
}

TEST_F(Durability, AFileWithABadSectorStaysWhereItIs) {
  for (const std::size_t size : {std::size_t{200'000}, std::size_t{5} << 20})
    with(2, [&] {
      PathClient user = client();
      const File file = make(user, std::string(size, 'x'));
      script.bad_sector = 8192;
      const auto outcome = move(user, graph_of_last_client(), file.name);
      script.bad_sector = UINT64_MAX;
      ASSERT_FALSE(outcome);
      EXPECT_EQ(outcome.error().code, Errno::io);
      EXPECT_TRUE(is_data_on(file.source, file.name));
      check(file, file.name, user);
    });
}

TEST_F(Durability, WhatCannotLeaveABrickCountsAsAFailure) {
  using Fault = std::pair<std::size_t, std::string_view>;
  for (const Fault& fault : {Fault{1, "read"}, Fault{1, "readdirp"}, Fault{1, "opendir"},
                             Fault{0, "write"}, Fault{0, "fsync"}, Fault{0, "fsyncdir"}})
    with(2, [&] {
      PathClient user = client();
      const std::string name = name_on(1, "", "file"), content(100'000, 'x');
      ASSERT_TRUE(user.make_file(name, content));
      script.fails = [&](const Request& one) { return Fault{one.brick, one.fop} == fault; };
      EXPECT_GT(drain()->counters().failures, 0u) << fault.second;
      script.fails = {};
      EXPECT_TRUE(is_data_on(1, name)) << fault.second;
      EXPECT_TRUE(client().content(name) == content) << fault.second;
    });
}

TEST_F(Durability, ARenameSyncsEachStepBeforeAnotherSubvolumeFollows) {
  with(2, [&] {
    PathClient user = client();
    const std::string temporary = name_on(0, "", "temporary"), name = name_on(1, "", "name");
    ASSERT_TRUE(user.make_file(name, "old"));
    ASSERT_TRUE(user.make_file(temporary, "new"));
    script.fails = [](const Request& one) { return one.brick == 1 && is_sync(one); };
    EXPECT_FALSE(user.rename(temporary, name));
    script.fails = {};
    this_fiber::sleep_for(std::chrono::seconds(1));
    EXPECT_EQ(user.content(name).value_or(""), "old");
    script.log.clear();
    ASSERT_TRUE(user.rename(temporary, name));
    const std::size_t committed = script.find(0, "rename"), replaced = script.find(1, "rename");
    EXPECT_LT(script.find(1, "fsyncdir", script.find(1, "setxattr")), committed);
    EXPECT_LT(script.find(0, "fsyncdir", script.find(0, "setxattr")), committed);
    EXPECT_LT(script.find(0, "fsyncdir", committed), replaced);
    EXPECT_LT(script.find(1, "fsyncdir", replaced), script.find(0, "removexattr"));
  });
}

TEST_F(Durability, ARenameWithinOneSubvolumeSyncsNothing) {
  with(2, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.make_file(name_on(0, "", "old"), "x"));
    ASSERT_TRUE(user.rename(name_on(0, "", "old"), name_on(0, "", "new")));
    EXPECT_TRUE(std::ranges::none_of(script.log, is_sync));
  });
}

TEST_F(Durability, AnFsyncCoversANewDirectoryOnAllSubvolumesOnce) {
  with(2, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    ASSERT_TRUE(user.send(Fsync{.fd = user.create("d/" + name_on(0, "d", "a")).value().fd}));
    EXPECT_TRUE(script.has(1, "fsyncdir"));
    script.log.clear();
    ASSERT_TRUE(user.send(Fsync{.fd = user.create("d/" + name_on(0, "d", "b")).value().fd}));
    EXPECT_FALSE(script.has(1, "fsyncdir"));
  });
}

TEST_F(Durability, ADirectorySyncFailsWithAnySubvolume) {
  for (const Errno error : {Errno::nospc, Errno::notconn, Errno::stale})
    with(3, [&] {
      PathClient user = client();
      const Loc directory = Loc::of(user.inode(user.mkdir("d").value().stat));
      const FdPtr fd = user.send(Opendir{.loc = directory}).value().fd;
      script.error = error;
      script.fails = [](const Request& one) { return one.brick == 1 && is_sync(one); };
      const auto synced = user.send(Fsyncdir{.fd = fd});
      script.fails = {};
      ASSERT_FALSE(synced);
      EXPECT_EQ(synced.error(), error == Errno::stale ? Errno::io : error);
    });
}

}  // namespace
}  // namespace ashlar::distribute
