// Replicas that await heal or lack the object must not stand in for the complete ones.
#include <sys/xattr.h>

#include <array>
#include <filesystem>
#include <fstream>

#include "protocol/keys.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/loss_scenarios.h"
#include "tests/unit/xlators/cluster/common/lost_cache.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

class IncompleteReplicaTest : public GroupTest {
 public:
  /// Returns the descriptor of a deleted file, which the first `lacking` bricks have lost.
  FdPtr open_deleted(GroupClient& client, std::size_t lacking) {
    make_file(client, "f", "content");
    const FdPtr fd = open_file(client, "f");
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    for (std::size_t brick = 0; brick < lacking; ++brick)
      without(brick, [&] {
        std::filesystem::remove(group->path(brick) + "/.glusterfs/unlink/" + fd->gfid().text());
      });
    return fd;
  }
  void with(SimGroup::Plan plan, BodyRef<GroupClient&> body) {
    SCOPED_TRACE(fmt::format("{} bricks, arbiter {}", plan.bricks, plan.has_arbiter));
    plan.has_times = has_times;
    if (plan.redundancy == 0)
      plan.options.insert({{"granular-entry-heal", "on"},
                           {"data-self-heal", "off"},
                           {"metadata-self-heal", "off"},
                           {"entry-self-heal", "off"}});
    REQUIRE_BRICKS(simulate(1, std::move(plan), [&](SimGroup& simulated) {
      group = &simulated;
      graph = simulated.start_client();
      GroupClient client(*graph, 1);
      settle();
      body(client);
      std::exchange(graph, {})->stop();
    }));
  }
  void without(std::size_t brick, BodyRef<> work) const {
    group->stop(brick);
    settle();
    work();
    settle();
    group->start(brick);
    settle();
  }
  /// Runs `work` in a client of its own, so that the first client knows nothing of it.
  void in_other_client(BodyRef<GroupClient&> work) const {
    const auto other_graph = group->start_client();
    GroupClient other(*other_graph, 2);
    settle();
    work(other);
    settle();
    other_graph->stop();
  }
  /// Leaves the file "f" with every replica but the first awaiting heal.
  void make_sinks() const {
    in_other_client([](GroupClient& other) { make_file(other, "f", "old"); });
    blame_others("/f", {0, 0, 0, 1});
  }
  void blame_others(const std::string& path, const std::array<char, 12>& counter) const {
    for (std::size_t sink = 1; sink < group->size(); ++sink) {
      if (!group->has_data(sink)) continue;
      const std::string name = "trusted.afr." + SimGroup::child(sink);
      for (std::size_t brick = 0; brick < group->size(); ++brick)
        if (brick != sink) set_xattr(group->path(brick) + path, name, {counter.data(), 12});
    }
  }
  static void set_xattr(const std::string& path, const std::string& name, std::string_view value) {
    ASSERT_EQ(::setxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0), 0) << path;
  }
  /// Restarts the brick with a new cache epoch, so that clients learn of the power loss.
  void lose_power(std::size_t brick) const {
    lose_cache(*group, brick);
    group->start(brick);
    settle();
  }
  /// Appends are not synced with the post-op, so they stay in the bricks' caches.
  static FdPtr append(GroupClient& client) {
    FdPtr fd = open_file(client, "f");
    EXPECT_TRUE(client.write(fd, 3, "new"));
    settle();
    return fd;
  }
  void lose_append(std::size_t brick) const {
    std::filesystem::resize_file(group->path(brick) + "/f", 3);
    lose_power(brick);
  }
  void run_daemon() const {
    const auto daemon = start_daemon(*group);
    this_fiber::sleep_for(std::chrono::seconds(30));
    daemon->stop();
  }
  static FdPtr open_root(GroupClient& client) {
    return client.send(Opendir{.loc = Loc::of(client.root())}).value().fd;
  }
  template <class F>
  static Errno outcome(GroupClient& client, F op) {
    const auto reply = client.send(std::move(op));
    return reply ? Errno::ok : reply.error().code;
  }
  /// Brick 0 is down, and the request does not reach brick 1.
  void create_only_on_arbiter(GroupClient& client, bool has_earlier_file = false) const {
    without(0, [&] {
      SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
        return fop == Create::name ? Errno::notconn : Errno::ok;
      };
      // The client does not get to roll back or to record anything.
      SimGroup::gate(*graph, 2).after = SimGroup::gate(*graph, 1).before;
      EXPECT_FALSE(client.create("f"));
      SimGroup::gate(*graph, 1).before = SimGroup::gate(*graph, 2).after = nullptr;
    });
    ASSERT_TRUE(has_file(2));
    ASSERT_FALSE(has_file(1));
    ASSERT_EQ(has_file(0), has_earlier_file);
  }
  bool has_file(std::size_t brick) const {
    return std::filesystem::exists(group->path(brick) + "/f");
  }
  void replace_brick(std::size_t brick) const {
    group->stop(brick);
    for (const auto& entry : std::filesystem::directory_iterator(group->path(brick)))
      std::filesystem::remove_all(entry);
    group->start(brick);
    settle();
    GroupClient glusterd(*graph, static_cast<std::uint64_t>(pids::add_replica_mount));
    Setxattr mark{.loc = Loc::of(glusterd.root())};
    mark.dict.set_text(DictKey("trusted.replace-brick"), SimGroup::child(brick));
    ASSERT_TRUE(glusterd.send(mark));
  }

  const std::vector<SimGroup::Plan> replicated = {{.bricks = 2}, {}, {.has_arbiter = true}};
  bool has_times = true;
  SimGroup* group = nullptr;
  std::unique_ptr<Graph> graph;
};

// --- Syncs --------------------------------------------------------------------------------------

TEST_F(IncompleteReplicaTest, FsyncReportsWritesThatOnlySinksHaveKept) {
  for (const SimGroup::Plan& plan : replicated)
    for (const bool is_healed_first : {false, true})
      with(plan, [&](GroupClient& client) {
        make_sinks();
        const FdPtr fd = append(client);
        lose_append(0);
        if (is_healed_first) {
          run_daemon();
          ASSERT_EQ(std::filesystem::file_size(group->path(1) + "/f"), 3U);
        }
        EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::io) << is_healed_first;
        EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::ok) << "the loss is reported once";
      });
}

TEST_F(IncompleteReplicaTest, AHealedBrickDoesNotReportTheLossOfWhatTheOthersHaveSynced) {
  for (const bool is_loss_known : {false, true})
    with({.has_arbiter = true}, [&](GroupClient& client) {
      const FdPtr root = open_root(client);
      make_file(client, "new", "");
      settle();
      if (is_loss_known) lose_power(0);
      without(0, [&] { EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::ok); });
      lose_power(0);
      run_daemon();
      without(1, [&] { EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::ok); });
    });
}

TEST_F(IncompleteReplicaTest, FsyncReportsALossAlthoughTheBrickIsDownAgain) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, {.has_arbiter = true}})
    for (const bool loses_power : {false, true})
      with(plan, [&](GroupClient& client) {
        make_sinks();
        const FdPtr fd = append(client);
        if (loses_power) lose_append(0);
        run_daemon();
        ASSERT_EQ(std::filesystem::file_size(group->path(1) + "/f"), loses_power ? 3U : 6U);
        without(0, [&] {
          EXPECT_EQ(outcome(client, Fsync{.fd = fd}), loses_power ? Errno::io : Errno::ok);
          EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::ok) << "the loss is reported once";
        });
        EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::ok);
      });
}

TEST_F(IncompleteReplicaTest, FsyncdirReportsALossAlthoughTheBrickIsDownAgain) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    const FdPtr root = open_root(client);
    without(1, [&] { make_file(client, "f", ""); });
    lose_power(0);
    run_daemon();
    group->stop(0);
    settle();
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = Fd::anonymous(client.root(), O_RDONLY)}), Errno::ok);
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::io);
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::ok);
  });
}

TEST_F(IncompleteReplicaTest, AnEarlierPowerLossFailsNoChangeOfADispersedFile) {
  with({.redundancy = 1}, [&](GroupClient& client) {
    const FdPtr fd = client.create("f").value().fd;
    ASSERT_TRUE(client.write(fd, 0, std::string(4096, 'x')));
    settle();
    lose_power(0);
    run_daemon();
    group->stop(1);
    settle();
    EXPECT_EQ(outcome(client, Ftruncate{.fd = fd, .offset = 1500}), Errno::ok);
    EXPECT_TRUE(client.write(fd, 0, "y"));
    EXPECT_EQ(client.content("f").value_or("error"), "y" + std::string(1499, 'x'));
    EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::io) << "the client cannot rule out a loss";
    EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::ok);
  });
}

TEST_F(IncompleteReplicaTest, FsyncDoesNotRelyOnAReplicaThatWasBlamedAfterTheWrite) {
  for (const SimGroup::Plan& plan : replicated)
    with(plan, [&](GroupClient& client) {
      in_other_client([](GroupClient& other) { make_file(other, "f", "old"); });
      const FdPtr fd = append(client);
      blame_others("/f", {0, 0, 0, 1});
      lose_append(0);
      EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::io);
    });
}

TEST_F(IncompleteReplicaTest, FsyncSucceedsIfAnotherSourceHasKeptTheWrites) {
  with({}, [&](GroupClient& client) {
    in_other_client([](GroupClient& other) { make_file(other, "f", "old"); });
    without(2, [&] {
      in_other_client(
          [](GroupClient& other) { EXPECT_TRUE(other.write(open_file(other, "f"), 0, "OLD")); });
    });
    const FdPtr fd = append(client);
    lose_append(0);
    EXPECT_EQ(outcome(client, Fsync{.fd = fd}), Errno::ok);
    run_daemon();
    EXPECT_EQ(client.content("f").value_or("error"), "OLDnew");
  });
}

TEST_F(IncompleteReplicaTest, AHealInTheClientDoesNotConsumeTheReportOfALoss) {
  const OptionMap heals = {{"data-self-heal", "on"}, {"metadata-self-heal", "on"}};
  with({.bricks = 2, .options = heals}, [&](GroupClient& client) {
    in_other_client([](GroupClient& other) { make_file(other, "f", "old"); });
    const InodePtr file = named(client, "f").inode;  // keeps the client's state of the file
    group->stop(1);
    this_fiber::sleep_for(std::chrono::seconds(3));  // the first brick takes a checkpoint
    append(client);
    lose_append(0);
    group->start(1);
    settle();
    for (int lookups = 0; lookups < 3; ++lookups) {
      ASSERT_TRUE(client.lookup("f"));
      settle();
    }
    ASSERT_FALSE(xattrs_of(group->path(0) + "/f").contains(SimGroup::child(1))) << "not healed";
    EXPECT_EQ(outcome(client, Fsync{.fd = open_file(client, "f")}), Errno::io);
  });
}

TEST_F(IncompleteReplicaTest, FsyncReportsWritesThatTooFewUpToDateFragmentsHaveKept) {
  with({.redundancy = 1}, [&](GroupClient& client) {
    const std::string block(4096, 'x');
    make_file(client, "f", block);
    const FdPtr fd = open_file(client, "f");
    without(2, [&] { EXPECT_TRUE(client.write(fd, 0, block) && client.send(Fsync{.fd = fd})); });
    ASSERT_TRUE(client.write(fd, block.size(), block));
    lose_power(0);
    EXPECT_NE(outcome(client, Fsync{.fd = fd}), Errno::ok);
  });
}

TEST_F(IncompleteReplicaTest, FsyncdirReportsNamesThatOnlySinksHaveKept) {
  for (const SimGroup::Plan& plan : replicated)
    with(plan, [&](GroupClient& client) {
      const FdPtr root = open_root(client);
      make_file(client, "f", "");
      settle();
      blame_others("", {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
      lose_power(0);
      EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::io);
    });
}

TEST_F(IncompleteReplicaTest, AnInternalFsyncdirDoesNotHideALossFromTheApplication) {
  with({.bricks = 2}, [&](GroupClient& client) {
    const FdPtr root = open_root(client);
    without(1, [&] { make_file(client, "f", ""); });
    lose_power(0);
    run_daemon();
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = Fd::anonymous(client.root(), O_RDONLY)}), Errno::ok);
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::io);
  });
}

TEST_F(IncompleteReplicaTest, AnRmdirThatOvertakesAnFsyncdirIsNoLossOfQuorum) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, {.has_arbiter = true}, {.redundancy = 1}})
    with(plan, [&](GroupClient& client) {
      const InodePtr directory = make_directory(client, client.root(), "d");
      settle();
      // The last brick gets the sync only when the directory is gone.
      SimGroup::gate(*graph, 2).before = [&](std::string_view fop) {
        if (fop == Fsyncdir::name)
          in_other_client([](GroupClient& other) {
            EXPECT_TRUE(other.send(Rmdir{.loc = Loc::of(other.root(), "d")}));
          });
        return Errno::ok;
      };
      EXPECT_EQ(outcome(client, Fsyncdir{.fd = Fd::anonymous(directory, O_RDONLY)}), Errno::ok);
      EXPECT_FALSE(std::filesystem::exists(group->path(2) + "/d"));
    });
}

TEST_F(IncompleteReplicaTest, FsyncdirFailsIfItReachesOnlySinks) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    const FdPtr root = open_root(client);
    without(1, [&] { make_file(client, "missed", ""); });
    make_file(client, "f", "");
    SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
      return fop == Fsyncdir::name ? Errno::notconn : Errno::ok;
    };
    EXPECT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::notconn);
  });
}

TEST_F(IncompleteReplicaTest, ABrickThatMissedAnFsyncdirDoesNotBringARemovedNameBack) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    const FdPtr root = open_root(client);
    settle();
    const std::string kept = group->path(1) + "/.glusterfs/kept";
    std::filesystem::create_hard_link(group->path(1) + "/f", kept);
    ASSERT_TRUE(client.send(Unlink{.loc = named(client, "f")}));
    settle();
    group->stop(1);
    settle();
    ASSERT_EQ(outcome(client, Fsyncdir{.fd = root}), Errno::ok);
    std::filesystem::rename(kept, group->path(1) + "/f");
    for (std::size_t brick = 0; brick < group->size(); ++brick) lose_power(brick);
    run_daemon();
    for (std::size_t brick = 0; brick < group->size(); ++brick) EXPECT_FALSE(has_file(brick));
  });
}

/// Failed syncs can leave such blame. The second of two bricks is no quorum, so heal ignores it.
TEST_F(IncompleteReplicaTest, AFileThatHealCanResolveIsNotReportedAsASplitBrain) {
  for (const std::string quorum : {"auto", "none"})
    with({.bricks = 2, .options = {{"quorum-type", quorum}}}, [&](GroupClient& client) {
      make_sinks();
      std::ofstream(group->path(1) + "/f") << "bad";
      set_xattr(group->path(1) + "/f", "trusted.afr." + SimGroup::child(0),
                {"\0\0\0\1\0\0\0\0\0\0\0\0", 12});
      EXPECT_EQ(client.content("f").value_or("error"), quorum == "auto" ? "old" : "error");
    });
}

// --- Files that only the arbiter has ------------------------------------------------------------

TEST_F(IncompleteReplicaTest, HealRemovesAFileWhoseCreationReachedOnlyTheArbiter) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    create_only_on_arbiter(client);
    heal_all(*group);
    EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(client.root(), "f")}), Errno::noent);
    expect_equal_and_clean(*group);
  });
}

TEST_F(IncompleteReplicaTest, HealRemovesSuchAFileAfterTheOtherDataBrickWasDownToo) {
  for (const bool is_new_brick : {false, true})
    with({.has_arbiter = true}, [&](GroupClient& client) {
      create_only_on_arbiter(client);
      if (is_new_brick) replace_brick(0);
      without(1, [&] { run_daemon(); });
      EXPECT_EQ(has_file(0), is_new_brick);
      heal_all(*group);
      EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(client.root(), "f")}), Errno::noent);
      expect_equal_and_clean(*group);
    });
}

TEST_F(IncompleteReplicaTest, HealRemovesSuchAFileIfAStaleBrickHasAnEarlierOneOfThatName) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    make_file(client, "f", "earlier");
    settle();
    group->stop(0);
    settle();
    ASSERT_TRUE(client.send(Unlink{.loc = named(client, "f")}));
    create_only_on_arbiter(client, true);
    heal_all(*group);
    EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(client.root(), "f")}), Errno::noent);
    expect_equal_and_clean(*group);
  });
}

/// A heal of the attributes blames the first brick if that is down at the time.
TEST_F(IncompleteReplicaTest, HealCompletesAnUnlinkAlthoughItsBrickIsBlamedForTheAttributes) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    settle();
    without(2, [&] {
      SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
        return fop == Unlink::name ? Errno::notconn : Errno::ok;
      };
      EXPECT_FALSE(client.send(Unlink{.loc = named(client, "f")}));
    });
    ASSERT_TRUE(!has_file(0) && has_file(1));
    set_xattr(group->path(2) + "/f", "trusted.afr." + SimGroup::child(1),
              {"\0\0\0\1\0\0\0\0\0\0\0\0", 12});
    for (const std::size_t brick : {1U, 2U})
      set_xattr(group->path(brick) + "/f", "trusted.afr." + SimGroup::child(0),
                {"\0\0\0\0\0\0\0\1\0\0\0\0", 12});
    heal_all(*group);
    EXPECT_FALSE(has_file(0) || has_file(1) || has_file(2));
    expect_equal_and_clean(*group);
  });
}

TEST_F(IncompleteReplicaTest, AFileWhoseDataWasLostKeepsItsNameAndFailsWithEio) {
  for (const char* granular : {"on", "off"})
    for (const bool are_both_replaced : {false, true})
      with({.has_arbiter = true, .options = {{"granular-entry-heal", granular}}},
           [&](GroupClient& client) {
             if (are_both_replaced) {
               make_file(client, "f", "content");
               settle();
               replace_brick(0);
             } else {
               without(0, [&] { make_file(client, "f", "content"); });
             }
             replace_brick(1);
             run_daemon();
             EXPECT_TRUE(has_file(2));
             const auto content = client.content("f");
             EXPECT_TRUE(!content && content.error() == Errno::io);
           });
}

// --- New files ----------------------------------------------------------------------------------

TEST_F(IncompleteReplicaTest, HealFindsANewFileWhoseFirstWriteIsInDoubt) {
  with({}, [&](GroupClient& client) {
    // The first change shows that the bricks can create a file together with its lock.
    make_file(client, "first", "content");
    settle();
    const FdPtr fd = client.create("f").value().fd;
    for (const std::size_t brick : {0U, 1U})
      SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
        return fop == Write::name ? Errno::nospc : Errno::ok;
      };
    EXPECT_FALSE(client.write(fd, 0, "content"));
    settle();
    ASSERT_NE(picture_of(group->path(0)), picture_of(group->path(2)));
    heal_all(*group);
    expect_equal_and_clean(*group);
  });
}

// --- Locks --------------------------------------------------------------------------------------

TEST_F(IncompleteReplicaTest, HealDoesNotRelyOnALockThatABrickLostWhileAnotherOneWasAwaited) {
  for (int late_request = 1; late_request <= 10; ++late_request)
    with({.bricks = 2, .options = {{"quorum-type", "auto"}}}, [&](GroupClient& client) {
      make_file(client, "f", "old");
      settle();
      without(1, [&] {
        EXPECT_TRUE(client.write(open_file(client, "f"), 3, std::string(200'000, 'x')));
      });
      const auto daemon = start_daemon(*group);
      int requests = 0, writes = 0;
      SimGroup::gate(*daemon, 1).before = [&](std::string_view fop) {
        if (fop == Inodelk::name && ++requests == late_request) {
          this_fiber::sleep_for(std::chrono::milliseconds(10));
          group->stop(0);
          group->start(0);
          settle();
        }
        if (fop == Write::name || fop == Ftruncate::name) {
          ++writes;
          EXPECT_GT(group->locks(0), 0U) << late_request;
        }
        return Errno::ok;
      };
      this_fiber::sleep_for(std::chrono::seconds(30));
      daemon->stop();
      EXPECT_GT(writes, 0);
    });
}

TEST_F(IncompleteReplicaTest, ATruncationThatAnUnlinkOvertakesReachesAllReplicasOfAnOpenFile) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    const FdPtr fd = open_file(client, "f");
    settle();
    for (const std::size_t brick : {0U, 2U})
      SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
        if (fop == Truncate::name) settle();
        return Errno::ok;
      };
    SimGroup::gate(*graph, 1).after = [&](std::string_view fop) {
      return fop == Truncate::name ? outcome(client, Unlink{.loc = Loc::of(client.root(), "f")})
                                   : Errno::ok;
    };
    EXPECT_EQ(outcome(client, Truncate{.loc = Loc::of(fd->inode()), .offset = 1}), Errno::ok);
    for (std::size_t brick = 0; brick < group->size(); ++brick)
      EXPECT_EQ(std::filesystem::file_size(group->path(brick) + "/.glusterfs/unlink/" +
                                           fd->gfid().text()),
                1U);
  });
}

// --- Counters -----------------------------------------------------------------------------------

TEST_F(IncompleteReplicaTest, ADirtyDeletedFileIsHealedBeforeItTakesACount) {
  for (const bool do_agree : {true, false})
    with({}, [&](GroupClient& client) {
      make_file(client, "f", "");
      const FdPtr fd = open_file(client, "f");
      ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
      settle();
      const std::string kept = "/.glusterfs/unlink/" + fd->gfid().text();
      for (std::size_t brick = 0; brick < group->size(); ++brick)
        set_xattr(group->path(brick) + kept, "trusted.afr.dirty", {"\0\0\0\0\0\0\0\1\0\0\0\0", 12});
      if (!do_agree) set_xattr(group->path(1) + kept, "trusted.counter", "12345678");
      Fxattrop add{.fd = fd, .flags = XattropFlags::add64};
      add.dict.set_bytes(DictKey("trusted.counter"), std::string(8, '\1'));
      add.xdata.set_int(counter_keys::was_read, 1);
      EXPECT_EQ(outcome(client, add), Errno::again);
      EXPECT_EQ(outcome(client, add), Errno::ok);
      std::set<std::array<char, 8>> counts;
      for (std::size_t brick = 0; brick < group->size(); ++brick) {
        std::array<char, 8> count{};
        ::getxattr((group->path(brick) + kept).c_str(), "trusted.counter", count.data(), 8);
        counts.insert(count);
      }
      EXPECT_EQ(counts.size(), 1U);
    });
}

TEST_F(IncompleteReplicaTest, TheHealOfACounterWaitsForAnotherHolderOfTheLock) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "");
    const FdPtr fd = open_file(client, "f");
    settle();
    for (std::size_t brick = 0; brick < group->size(); ++brick)
      set_xattr(group->path(brick) + "/f", "trusted.afr.dirty", {"\0\0\0\0\0\0\0\1\0\0\0\0", 12});
    // The change locks through its descriptor, and heal by gfid.
    int refusals = 0;
    for (std::size_t brick = 0; brick < group->size(); ++brick)
      SimGroup::gate(*graph, brick).before = [&, is_held = true](std::string_view fop) mutable {
        if (fop != Inodelk::name || !std::exchange(is_held, false)) return Errno::ok;
        ++refusals;
        return Errno::again;
      };
    Fxattrop add{.fd = fd, .flags = XattropFlags::add64};
    add.dict.set_bytes(DictKey("trusted.counter"), std::string(8, '\0'));
    add.xdata.set_int(counter_keys::was_read, 1);
    EXPECT_EQ(outcome(client, add), Errno::again);
    EXPECT_EQ(refusals, 3);
    EXPECT_EQ(outcome(client, add), Errno::ok);
  });
}

// --- Renamed files ------------------------------------------------------------------------------

TEST_F(IncompleteReplicaTest, AnInterruptedRenameKeepsOneNameIfTheDirectoriesHaveDifferentSources) {
  for (const bool is_directory : {false, true})
    with({}, [&](GroupClient& client) {
      const InodePtr d = make_directory(client, client.root(), "d");
      if (is_directory)
        make_file(client, make_directory(client, d, "f"), "inner", "content");
      else
        make_file(client, d, "f", "content");
      const Loc from = Loc::of(d, "f", client.inode(client.lookup(d, "f").value().stat));
      settle();
      without(1, [&] {
        SimGroup::gate(*graph, 0).before = [](std::string_view fop) {
          return fop == Rename::name ? Errno::notconn : Errno::ok;
        };
        EXPECT_FALSE(client.send(Rename{.from = from, .to = Loc::of(client.root(), "f")}));
      });
      ASSERT_TRUE(has_file(2));
      // Heals while a brick was down have left brick 2 as the source of "d", and 0 of the root.
      const std::string_view one_entry("\0\0\0\0\0\0\0\0\0\0\0\1", 12);
      for (const std::size_t brick : {1U, 2U})
        set_xattr(group->path(brick) + "/d", "trusted.afr." + SimGroup::child(0), one_entry);
      set_xattr(group->path(1), "trusted.afr." + SimGroup::child(2), one_entry);
      heal_all(*group);
      const InodePtr parent = has_file(0) ? client.root() : d;
      const auto found = client.lookup(parent, "f");
      ASSERT_TRUE(found) << "both names are gone";
      const auto content = is_directory ? client.content(client.inode(found->stat), "inner")
                                        : client.content(parent, "f");
      EXPECT_EQ(content.value_or("error"), "content");
      EXPECT_NE(has_file(0), std::filesystem::exists(group->path(0) + "/d/f"));
      expect_equal_and_clean(*group);
    });
}

TEST_F(IncompleteReplicaTest, HealCompletesAnInterruptedCreationOfTheHiddenDirectory) {
  with({}, [&](GroupClient& client) {
    ASSERT_TRUE(client.mkdir(client.root(), "f"));
    without(2, [&] {
      EXPECT_TRUE(client.send(Rmdir{.loc = named(client, "f")}));
      std::filesystem::create_directory(group->path(2) + "/.glusterfs-anonymous-inode-" +
                                        SimGroup::volume_id);
    });
    heal_all(*group);
    EXPECT_FALSE(has_file(2));
    EXPECT_TRUE(index_of(group->path(0)).empty());
  });
}

/// The heal of another name links a file into the hidden directory before it renames it into place.
TEST_F(IncompleteReplicaTest, HealRemovesTheOldNameOfAFileThatHasJustBecomeAnAnonymousInode) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, {.redundancy = 1}})
    with(plan, [&](GroupClient& client) {
      make_file(client, "f", "content");
      const InodePtr directory = make_directory(client, client.root(), "d");
      const Loc from = named(client, "f");
      without(2, [&] {
        EXPECT_TRUE(client.send(Rename{.from = from, .to = Loc::of(directory, "g")}));
      });
      const auto daemon = start_daemon(*group);
      bool is_linked = false;
      SimGroup::gate(*daemon, 2).before = [&](std::string_view fop) {
        // The new name waits, so that the old one is the file's last.
        if (fop == Mknod::name && !is_linked) return Errno::io;
        if (fop != Rename::name || !has_file(2) || is_linked) return Errno::ok;
        for (const auto& entry : std::filesystem::directory_iterator(group->path(2)))
          if (entry.path().filename().string().contains("anonymous")) {
            std::filesystem::create_hard_link(group->path(2) + "/f",
                                              entry.path() / from.gfid().text());
            is_linked = true;
          }
        return Errno::ok;
      };
      this_fiber::sleep_for(std::chrono::seconds(30));
      daemon->stop();
      EXPECT_TRUE(is_linked);
      for (std::size_t brick = 0; brick < group->size(); ++brick)
        EXPECT_FALSE(has_file(brick)) << brick;
      EXPECT_EQ(client.content(directory, "g").value_or("error"), "content");
    });
}

// --- Descriptors --------------------------------------------------------------------------------

/// Shard removes the other blocks of such a file, which would then read as zeros.
TEST_F(IncompleteReplicaTest, ARemovedFileThatOnlyAMinorityKeepsOpenStaysStale) {
  with({.options = {{"quorum-type", "auto"}}}, [&](GroupClient& client) {
    const FdPtr fd = open_deleted(client, 2);
    for (int read = 0; read < 2; ++read)
      EXPECT_EQ(outcome(client, Read{.fd = fd, .size = 1}), Errno::stale) << read;
  });
}

TEST_F(IncompleteReplicaTest, AClientRestoresTheDeletedFileThatItsQuorumLacks) {
  with({.bricks = 2, .options = {{"quorum-type", "auto"}}}, [&](GroupClient& client) {
    const FdPtr fd = open_deleted(client, 1);
    EXPECT_EQ(client.send(Read{.fd = fd, .size = 100}).value().data.size(), 7U);
  });
}

/// Blames the first brick for the data of the file, on that brick.
void blame_first_replica(Graph& graph, const FdPtr& fd) {
  Call call;
  Fxattrop add{.fd = fd, .flags = XattropFlags::add32};
  add.dict.set_bytes(DictKey("trusted.afr." + SimGroup::child(0)),
                     std::string("\0\0\0\1\0\0\0\0\0\0\0\0", 12));
  EXPECT_TRUE(SimGroup::gate(graph, 0).fop(call, add));
}

TEST_F(IncompleteReplicaTest, ADeletedFileWithoutAGoodCopyLeavesTheIndex) {
  with({.bricks = 2}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    const FdPtr fd = open_file(client, "f");
    blame_first_replica(*graph, fd);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    without(1, [&] {
      std::filesystem::remove(group->path(1) + "/.glusterfs/unlink/" + fd->gfid().text());
    });
    run_daemon();
    EXPECT_EQ(index_of(group->path(0)), std::vector<std::string>());
  });
}

TEST_F(IncompleteReplicaTest, TheDeletedSourceOfAMigrationLeavesTheIndexWhileItIsOpen) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    const FdPtr fd = open_file(client, "f");
    settle();
    for (std::size_t brick = 0; brick < group->size(); ++brick) {
      set_xattr(group->path(brick) + "/f", "trusted.glusterfs.dht.linkto", "other");
      std::filesystem::permissions(group->path(brick) + "/f", std::filesystem::perms::sticky_bit);
    }
    blame_first_replica(*graph, fd);
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
    run_daemon();
    EXPECT_EQ(index_of(group->path(0)), std::vector<std::string>());
  });
}

/// Shard drops the removal marker of a file for which this lookup reports a name.
TEST_F(IncompleteReplicaTest, ASettlingLookupFailsWhileOnlyOneReplicaHasRemovedTheFile) {
  for (const std::size_t bricks : {2U, 3U})
    for (const bool is_open : {false, true})
      with({.bricks = bricks}, [&](GroupClient& client) {
        make_file(client, "f", "content");
        settle();
        const FdPtr fd = is_open ? open_file(client, "f") : FdPtr();
        Lookup look{.loc = Loc::of(named(client, "f").inode)};
        look.xdata.set_int(keys::unlinked_lookup, 1);
        look.xdata.set_int(cluster::settle_name_key, 1);
        EXPECT_EQ(outcome(client, look), Errno::ok);
        Call call;
        Unlink interrupted{.loc = Loc::of(client.root(), "f")};
        ASSERT_TRUE(SimGroup::gate(*graph, 1).fop(call, interrupted));
        EXPECT_EQ(outcome(client, look), Errno::notconn) << is_open;
      });
}

TEST_F(IncompleteReplicaTest, AnOpenFailsIfTheArbiterHasJustRemovedTheFileAndABrickIsDown) {
  for (const bool has_missed_creation : {false, true})
    with({.has_arbiter = true}, [&](GroupClient& client) {
      const auto create = [&] { make_file(client, "f", "content"); };
      has_missed_creation ? without(2, create) : create();
      const Loc file = Loc::of(named(client, "f").inode);
      group->stop(1);
      settle();
      SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
        return fop == Open::name ? Errno::stale : Errno::ok;
      };
      EXPECT_EQ(outcome(client, Open{.loc = file}), has_missed_creation ? Errno::ok : Errno::stale);
    });
}

/// On a new disk, no counter of the file blames the arbiter until heal has reached its directory.
TEST_F(IncompleteReplicaTest, AFileIsNotStaleBecauseANewArbiterLacksIt) {
  with({.has_arbiter = true}, [&](GroupClient& client) {
    without(2, [&] { make_file(client, "f", "content"); });
    for (const std::size_t brick : {0, 1})
      set_xattr(group->path(brick) + "/f", "trusted.afr." + SimGroup::child(2),
                std::string(12, '\0'));
    group->stop(1);
    settle();
    SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
      return fop == Entrylk::name ? Errno::notconn : Errno::ok;  // the lookup cannot heal the name
    };
    EXPECT_EQ(outcome(client, Open{.loc = Loc::of(named(client, "f").inode)}), Errno::ok);
  });
}

TEST_F(IncompleteReplicaTest, AnOpenFileIsNotStaleBecauseAMinorityLacksIt) {
  for (const bool is_quorum_up : {false, true})
    with({}, [&](GroupClient& client) {
      FdPtr fd;
      without(1, [&] {
        make_file(client, "f", "content");
        fd = open_file(client, "f");
      });
      group->stop(2);
      // The client has yet to notice that the last complete replica is out of reach.
      SimGroup::gate(*graph, 0).before = [](std::string_view) { return Errno::notconn; };
      if (!is_quorum_up) group->stop(0);
      settle();
      const auto expect_not_connected = [&]<class F>(F op) {
        EXPECT_EQ(outcome(client, std::move(op)), Errno::notconn) << F::name << is_quorum_up;
      };
      const Flock range{.type = Flock::write}, release{.type = Flock::unlock};
      expect_not_connected(Flush{.fd = fd});
      expect_not_connected(Fstat{.fd = fd});
      expect_not_connected(Read{.fd = fd, .size = 1});
      expect_not_connected(Write{.fd = fd, .data = Payload(IoBuf::copy_of("x"))});
      expect_not_connected(Ftruncate{.fd = fd});
      expect_not_connected(Fsync{.fd = fd});
      expect_not_connected(Fgetxattr{.fd = fd, .name_ = "user.a"});
      expect_not_connected(Fgetxattr{.fd = fd, .name_ = "trusted.glusterfs.pathinfo"});
      expect_not_connected(Lk{.fd = fd, .cmd = LockCmd::getlk, .flock = range});
      expect_not_connected(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = range});
      expect_not_connected(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = release});
    });
}

/// Makes the client's requests of one kind fail on a brick. An empty `name` ends that.
void fail_on(GroupClient& client, std::size_t brick, std::string_view name) {
  SimGroup::gate(client.graph(), brick).before = [name](std::string_view fop) {
    return fop == name ? Errno::notconn : Errno::ok;
  };
}

std::string content_on(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), {}};
}

constexpr std::string_view one_data_change("\0\0\0\1\0\0\0\0\0\0\0\0", 12);
constexpr std::string_view one_entry_change("\0\0\0\0\0\0\0\0\0\0\0\1", 12);

TEST_F(IncompleteReplicaTest, OpenDescriptorsLeaveAReplicaThatAnotherClientHasBlamed) {
  for (const std::size_t bricks : {2, 3})
    with({.bricks = bricks, .options = {{"read-subvolume-index", "1"}}}, [&](GroupClient& client) {
      make_file(client, "f", "old");
      settle();
      const FdPtr fd = open_file(client, "f");
      ASSERT_EQ(client.read(fd).value_or("?"), "old");
      ASSERT_EQ(client.list(client.root()).value().size(), 1U);
      in_other_client([](GroupClient& other) {
        fail_on(other, 1, Write::name);
        ASSERT_TRUE(other.write(open_file(other, "f"), 0, "new"));
        fail_on(other, 1, Mkdir::name);
        ASSERT_TRUE(other.mkdir(other.root(), "d"));
      });
      ASSERT_EQ(content_on(group->path(1) + "/f"), "old");
      EXPECT_EQ(client.read(fd).value_or("?"), "new");
      EXPECT_EQ(client.list(client.root()).value().size(), 2U);
    });
}

TEST_F(IncompleteReplicaTest, TheCheckForNewBlameDoesNotWaitForASlowBrick) {
  with({.options = {{"read-subvolume-index", "0"}}}, [&](GroupClient& client) {
    make_file(client, "f", "old");
    const FdPtr fd = open_file(client, "f");
    settle();
    bool is_asked = false, is_read = false;
    SimGroup::gate(*graph, 2).before = [&](std::string_view) {
      is_asked = true;
      settle();
      EXPECT_TRUE(is_read);
      return Errno::ok;
    };
    is_read = client.read(fd).has_value();
    EXPECT_TRUE(is_asked);
    this_fiber::sleep_for(std::chrono::seconds(20));
    SimGroup::gate(*graph, 2).before = {};
  });
}

TEST_F(IncompleteReplicaTest, AnOpenFileThatTheFirstOfTwoBricksHasLostIsNotGone) {
  for (const bool writes_first : {false, true})
    with({.bricks = 2, .options = {{"quorum-type", "auto"}}}, [&](GroupClient& client) {
      make_file(client, "f", "old");
      const FdPtr fd = open_file(client, "f");
      settle();
      group->stop(0);
      const std::string gfid = fd->gfid().text();
      std::filesystem::remove(group->path(0) + "/f");
      ASSERT_TRUE(std::filesystem::remove(fmt::format("{}/.glusterfs/{}/{}/{}", group->path(0),
                                                      gfid.substr(0, 2), gfid.substr(2, 2), gfid)));
      lose_power(0);
      if (writes_first) {
        const Errno code = outcome(client, Ftruncate{.fd = fd, .offset = 3});
        EXPECT_NE(code, Errno::stale);
        EXPECT_NE(code, Errno::badfd);
      }
      EXPECT_EQ(client.read(fd).value_or("?"), "old");
    });
}

TEST_F(IncompleteReplicaTest, NoWriteDependsOnTheOneSourceThatHealHasChosen) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "old");
    const FdPtr fd = open_file(client, "f");
    settle();
    group->stop_all();
    const std::string index = "/.glusterfs/indices/dirty/" + fd->gfid().text();
    for (std::size_t brick = 0; brick < group->size(); ++brick) {
      set_xattr(group->path(brick) + "/f", "trusted.afr.dirty", one_data_change);
      std::ofstream(group->path(brick) + index).close();
    }
    group->start_all();
    settle();
    const auto daemon = start_daemon(*group);
    Nursery writer;
    bool has_begun = false;
    // Heal has chosen its source when it compares the replicas. The write arrives at that moment.
    SimGroup::gate(*daemon, 0).before = [&](std::string_view fop) {
      if (fop == Rchecksum::name && !std::exchange(has_begun, true))
        writer.spawn([&] {
          EXPECT_TRUE(client.write(fd, 0, "new"));
          EXPECT_EQ(xattrs_of(group->path(2) + "/f").find("trusted.afr.vol"), std::string::npos);
        });
      if (fop == Fsync::name) this_fiber::sleep_for(std::chrono::seconds(1));
      return Errno::ok;
    };
    this_fiber::sleep_for(std::chrono::seconds(30));
    writer.join();
    daemon->stop();
    EXPECT_TRUE(has_begun);
    EXPECT_EQ(client.read(fd).value_or("?"), "new");
    expect_equal_and_clean(*group);
  });
}

TEST_F(IncompleteReplicaTest, HealWritesNothingAfterItHasLostItsLocks) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "one");
    settle();
    without(2, [&] { ASSERT_TRUE(client.write(open_file(client, "f"), 0, "two")); });
    const auto daemon = start_daemon(*group);
    bool is_cut = false;
    const auto cut_and_write = [&](std::string_view fop) {
      // The source sends the content with the lookup that follows the lock.
      const bool has_read = fop == Lookup::name && group->locks(0) > 0;
      if (!has_read || std::exchange(is_cut, true)) return Errno::ok;
      for (std::size_t brick = 0; brick < group->size(); ++brick)
        group->network.cut(SimGroup::host(brick));
      settle();
      EXPECT_TRUE(client.write(open_file(client, "f"), 0, "new"));
      return Errno::ok;
    };
    std::size_t late_writes = 0;
    SimGroup::gate(*daemon, 0).after = cut_and_write;
    SimGroup::gate(*daemon, 2).after = [&](std::string_view fop) {
      if (fop == Write::name && content_on(group->path(2) + "/f") == "two" &&
          content_on(group->path(0) + "/f") == "new")
        ++late_writes;
      return Errno::ok;
    };
    this_fiber::sleep_for(std::chrono::seconds(60));
    daemon->stop();
    EXPECT_TRUE(is_cut);
    EXPECT_EQ(late_writes, 0U);
    EXPECT_EQ(content_on(group->path(2) + "/f"), "new");
  });
}

TEST_F(IncompleteReplicaTest, HealOfTheRootKeepsTheOwnStateOfEachBrick) {
  for (const char* key : {"trusted.ashlar.posix-locks", "trusted.ashlar.replicas"})
    with({}, [&](GroupClient& client) {
      without(0, [&] {
        Setxattr set{.loc = Loc::of(client.root())};
        set.dict.set_bytes(DictKey("user.missed"), "value");
        ASSERT_TRUE(client.send(set));
      });
      set_xattr(group->path(0), key, "own");
      for (const std::size_t brick : {1, 2}) set_xattr(group->path(brick), key, "another");
      run_daemon();
      EXPECT_EQ(::getxattr(group->path(0).c_str(), "user.missed", nullptr, 0), 5);
      EXPECT_EQ(::getxattr(group->path(0).c_str(), key, nullptr, 0), 3) << key;
    });
}

TEST_F(IncompleteReplicaTest, AnAnonymousInodeDoesNotUndoAnUnlink) {
  for (const bool stamps : {true, false})
    for (const std::string_view past : {"", "missed write", "rollback"}) {
      SCOPED_TRACE(fmt::format("ctime {}, {}", stamps, past));
      has_times = stamps;
      with({}, [&](GroupClient& client) {
        const InodePtr d = make_directory(client, client.root(), "d");
        make_file(client, d, "f", "content");
        make_file(client, "other", "content");
        const InodePtr file = client.inode(client.lookup(d, "f")->stat);
        // This heal creates the directory of anonymous inodes.
        without(0, [&] {
          ASSERT_TRUE(client.send(Rename{
              .from = Loc::of(client.root(), "other", client.inode(client.lookup("other")->stat)),
              .to = Loc::of(client.root(), "renamed")}));
          ASSERT_TRUE(client.mkdir(client.root(), "e"));
        });
        run_daemon();
        const std::string home =
            fmt::format("/.glusterfs-anonymous-inode-{}/", SimGroup::volume_id);
        for (const std::size_t brick : {1, 2})
          std::filesystem::create_hard_link(group->path(brick) + "/d/f",
                                            group->path(brick) + home + file->gfid().text());
        set_xattr(group->path(0) + "/d", "trusted.afr.dirty", one_entry_change);
        without(0, [&] {
          if (past == "missed write") {
            ASSERT_TRUE(client.write(Fd::anonymous(file, O_RDWR), 0, "new"));
          }
          ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(d, "f", file)}));
          if (past != "rollback" || !stamps) return;
          // A rename that only the stale brick has accepted leaves a later ctime and a dirty mark.
          const std::string stale = group->path(0) + "/d/f";
          std::string times(57, '\0');
          ASSERT_EQ(::getxattr(stale.c_str(), "trusted.glusterfs.mdata", times.data(), 57), 57);
          ++times[13];  // a high byte of the ctime's seconds
          set_xattr(stale, "trusted.glusterfs.mdata", times);
          set_xattr(stale, "trusted.afr.dirty", {"\0\0\0\0\0\0\0\1\0\0\0\0", 12});
        });
        EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(d, "f")}), Errno::noent);
        run_daemon();
        expect_equal_and_clean(*group);
        EXPECT_FALSE(std::filesystem::exists(group->path(0) + "/d/f"));
      });
    }
}

/// The rename reaches only brick 0. Heal then removes the old name without brick 1, the only other
/// brick that has the file, and two of the three bricks have the replaced file under the new name.
TEST_F(IncompleteReplicaTest, AFileKeepsTheNameToWhichOneBrickHasRenamedIt) {
  for (const bool has_arbiter : {false, true})
    for (const bool has_link : {false, true})
      with({.has_arbiter = has_arbiter, .options = {{"granular-entry-heal", "off"}}},
           [&](GroupClient& client) {
             const InodePtr d = make_directory(client, client.root(), "d");
             make_file(client, "to", "replaced");
             const InodePtr replaced = client.inode(client.lookup("to")->stat);
             settle();
             without(2, [&] {
               make_file(client, d, "from", "renamed");
               const InodePtr file = client.inode(client.lookup(d, "from")->stat);
               if (has_link) {
                 ASSERT_TRUE(client.send(Link{.from = Loc::of(file), .to = Loc::of(d, "link")}));
               }
               settle();
               fail_on(client, 1, Rename::name);
               fail_on(client, 0, Link::name);  // the client cannot restore the old name
               EXPECT_FALSE(client.send(Rename{.from = Loc::of(d, "from", file),
                                               .to = Loc::of(client.root(), "to", replaced)}));
               fail_on(client, 0, {});
               fail_on(client, 1, {});
             });
             ASSERT_FALSE(std::filesystem::exists(group->path(0) + "/d/from"));
             set_xattr(group->path(2), "trusted.afr.dirty", one_entry_change);
             without(1, [&] { run_daemon(); });
             run_daemon();
             EXPECT_EQ(client.content(d, "from").value_or(client.content("to").value_or("?")),
                       "renamed");
             expect_equal_and_clean(*group);
           });
}

/// The rename reaches only brick 1, which is the source for the old name's directory alone. That
/// name is healed first, and the new name is healed with or without brick 1.
TEST_F(IncompleteReplicaTest, AnOldNameDoesNotGiveWayToANewNameThatHealWillUndo) {
  for (const bool replaces : {false, true})
    with({}, [&](GroupClient& client) {
      const InodePtr d = make_directory(client, client.root(), "d");
      const InodePtr e = make_directory(client, client.root(), "e");
      if (replaces) make_file(client, e, "to", "replaced");
      const InodePtr old = replaces ? client.inode(client.lookup(e, "to")->stat) : InodePtr();
      settle();
      without(2, [&] {
        make_file(client, d, "from", "renamed");
        const InodePtr file = client.inode(client.lookup(d, "from")->stat);
        settle();
        fail_on(client, 0, Rename::name);
        EXPECT_FALSE(
            client.send(Rename{.from = Loc::of(d, "from", file), .to = Loc::of(e, "to", old)}));
        fail_on(client, 0, {});
      });
      const auto blame = [&](std::size_t brick, const std::string& path) {
        for (std::size_t other = 0; other < group->size(); ++other)
          if (other != brick)
            set_xattr(group->path(other) + path, "trusted.afr." + SimGroup::child(brick),
                      one_entry_change);
      };
      blame(0, "/d");
      if (!replaces) blame(1, "/e");
      (void)client.lookup(d, "from");  // heals the name, with either outcome
      if (replaces) without(1, [&] { run_daemon(); });
      run_daemon();
      EXPECT_EQ(client.content(d, "from").value_or(client.content(e, "to").value_or("?")),
                "renamed")
          << replaces;
    });
}

TEST_F(IncompleteReplicaTest, ARecreatedReplicaBlamesABrickThatHasTheFileUnderAnotherName) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "old");
    const InodePtr file = client.inode(client.lookup("f")->stat);
    settle();
    without(0, [&] {
      ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new"));
      const Loc place = Loc::of(client.root(), "g", file);
      ASSERT_TRUE(client.send(
          Rename{.from = Loc::of(client.root(), "f", file), .to = Loc::of(client.root(), "g")}));
      settle();
      fail_on(client, 1, Unlink::name);
      EXPECT_FALSE(client.send(Unlink{.loc = place}));
      fail_on(client, 1, {});
    });
    ASSERT_FALSE(std::filesystem::exists(group->path(2) + "/g"));
    ASSERT_TRUE(client.lookup("g"));
    without(1, [&] {
      EXPECT_NE(client.read(Fd::anonymous(file, O_RDONLY)).value_or("?"), "old");
      run_daemon();
    });
    run_daemon();
    EXPECT_EQ(client.content("g").value_or("?"), "new");
  });
}

/// Brick 0 alone has renamed the file, and is the source for the old name's directory only. If the
/// others gave up the old name, their anonymous inodes would later look like a client's unlink.
TEST_F(IncompleteReplicaTest, AMajorityKeepsItsLastNameForAFileThatAMinorityHasRenamed) {
  with({}, [&](GroupClient& client) {
    const InodePtr d = make_directory(client, client.root(), "d");
    const InodePtr e = make_directory(client, client.root(), "e");
    make_file(client, d, "from", "content");
    const InodePtr file = client.inode(client.lookup(d, "from")->stat);
    settle();
    for (const std::size_t brick : {1U, 2U}) fail_on(client, brick, Rename::name);
    EXPECT_FALSE(client.send(Rename{.from = Loc::of(d, "from", file), .to = Loc::of(e, "to")}));
    settle();
    for (const std::size_t brick : {1U, 2U}) {
      fail_on(client, brick, {});
      for (const char* directory : {"/d", "/e"})
        set_xattr(group->path(brick) + directory, "trusted.afr.dirty", std::string(12, '\0'));
      set_xattr(group->path(0) + "/d", "trusted.afr." + SimGroup::child(brick), one_entry_change);
    }
    set_xattr(group->path(1) + "/e", "trusted.afr." + SimGroup::child(0), one_entry_change);
    EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(e, "to")}), Errno::noent);
    run_daemon();
    EXPECT_EQ(client.content(d, "from").value_or("?"), "content");
  });
}

/// Brick 0 alone has renamed the file, and a quorum blames each of the others in both directories.
/// If the heal of the old name did not wait for the new one, it would keep the file's last name.
TEST_F(IncompleteReplicaTest, TheOnlySourcesRenameLeavesOneNameIfTheOldOneIsHealedFirst) {
  with({}, [&](GroupClient& client) {
    const InodePtr d = make_directory(client, client.root(), "d");
    const InodePtr e = make_directory(client, client.root(), "e");
    make_file(client, d, "from", "content");
    const InodePtr file = client.inode(client.lookup(d, "from")->stat);
    settle();
    for (const std::size_t brick : {1U, 2U}) fail_on(client, brick, Rename::name);
    EXPECT_FALSE(client.send(Rename{.from = Loc::of(d, "from", file), .to = Loc::of(e, "to")}));
    settle();
    for (const std::size_t brick : {1U, 2U}) {
      fail_on(client, brick, {});
      for (const char* directory : {"/d", "/e"}) {
        set_xattr(group->path(brick) + directory, "trusted.afr.dirty", std::string(12, '\0'));
        for (const std::size_t accuser : {std::size_t{0}, 3 - brick})
          set_xattr(group->path(accuser) + directory, "trusted.afr." + SimGroup::child(brick),
                    one_entry_change);
      }
    }
    EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(d, "from")}), Errno::noent);
    run_daemon();
    EXPECT_EQ(client.content(e, "to").value_or("?"), "content");
    EXPECT_FALSE(std::filesystem::exists(group->path(0) + "/d/from"));
  });
}

/// The rename reaches only brick 0 while brick 2 is down, so the two sources have different files.
TEST_F(IncompleteReplicaTest, AHalfReplacedNameCanBeUsedBeforeTheOldNameIsHealed) {
  with({}, [&](GroupClient& client) {
    const InodePtr d = make_directory(client, client.root(), "d");
    make_file(client, "f", "renamed");
    make_file(client, d, "to", "replaced");
    const Loc to = Loc::of(d, "to", client.inode(client.lookup(d, "to")->stat));
    settle();
    without(2, [&] {
      fail_on(client, 1, Rename::name);
      EXPECT_FALSE(client.send(Rename{.from = named(client, "f"), .to = to}));
      fail_on(client, 1, {});
    });
    const std::string content = client.content(d, "to").value_or("error");
    EXPECT_TRUE(content == "renamed" || content == "replaced") << content;
  });
}

/// The rename reaches only brick 0, and the unlink of the old name only brick 2. Each has one of
/// the two files, and brick 1 has neither.
TEST_F(IncompleteReplicaTest, AnInterruptedRenameAndUnlinkLeaveNoSplitBrain) {
  for (const char* granular : {"on", "off"})
    with({.options = {{"granular-entry-heal", granular}}}, [&](GroupClient& client) {
      const InodePtr d = make_directory(client, client.root(), "d");
      settle();
      without(1, [&] {
        make_file(client, "f", "renamed");
        make_file(client, d, "to", "replaced");
        const Loc from = named(client, "f");
        const Loc to = Loc::of(d, "to", client.inode(client.lookup(d, "to")->stat));
        settle();
        fail_on(client, 2, Rename::name);
        EXPECT_FALSE(client.send(Rename{.from = from, .to = to}));
        fail_on(client, 2, {});
        EXPECT_FALSE(client.send(Unlink{.loc = from}));
        ASSERT_FALSE(has_file(0) || has_file(2));
      });
      run_daemon();
      const std::string content = client.content(d, "to").value_or("?");
      EXPECT_TRUE(content == "renamed" || content == "replaced") << content;
      expect_equal_and_clean(*group);
    });
}

/// Brick 1 is blamed for other names by the time that all bricks are up. If the client has died
/// with the lock on the new file's attributes, heal has also blamed brick 1 for those.
TEST_F(IncompleteReplicaTest, HealRemovesAFileOfTheArbiterAfterBothDataBricksHaveMissedNames) {
  for (const char* granular : {"on", "off"})
    for (const bool is_dirty : {false, true})
      with({.has_arbiter = true, .options = {{"granular-entry-heal", granular}}},
           [&](GroupClient& client) {
             SCOPED_TRACE(fmt::format("granular {}, dirty {}", granular, is_dirty));
             create_only_on_arbiter(client);
             if (is_dirty)
               set_xattr(group->path(2) + "/f", "trusted.afr." + SimGroup::child(1),
                         {"\0\0\0\0\0\0\0\1\0\0\0\0", 12});
             for (const std::size_t brick : {0U, 2U})
               set_xattr(group->path(brick), "trusted.afr." + SimGroup::child(1), one_entry_change);
             without(1, [&] { run_daemon(); });
             run_daemon();
             EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(client.root(), "f")}), Errno::noent);
             expect_equal_and_clean(*group);
           });
}

/// Brick 1 misses a rename, gets the new name as a second link, and takes part in its unlink.
TEST_F(IncompleteReplicaTest, TheOldNameOnAStaleBrickDoesNotUndoAnUnlink) {
  with({}, [&](GroupClient& client) {
    const InodePtr d = make_directory(client, client.root(), "d");
    const InodePtr e = make_directory(client, client.root(), "e");
    make_file(client, d, "from", "content");
    const InodePtr file = client.inode(client.lookup(d, "from")->stat);
    make_file(client, "other", "content");
    // This heal creates the directory of anonymous inodes.
    without(0, [&] {
      ASSERT_TRUE(client.send(
          Rename{.from = named(client, "other"), .to = Loc::of(client.root(), "renamed")}));
    });
    run_daemon();
    without(1, [&] {
      ASSERT_TRUE(client.send(Rename{.from = Loc::of(d, "from", file), .to = Loc::of(e, "to")}));
    });
    ASSERT_TRUE(client.lookup(e, "to"));
    ASSERT_TRUE(std::filesystem::exists(group->path(1) + "/e/to"));
    const std::string home = fmt::format("/.glusterfs-anonymous-inode-{}/", SimGroup::volume_id);
    for (const std::size_t brick : {0U, 2U})
      std::filesystem::create_hard_link(group->path(brick) + "/e/to",
                                        group->path(brick) + home + file->gfid().text());
    ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(e, "to", file)}));
    settle();
    set_xattr(group->path(0) + "/d", "trusted.afr.dirty", one_entry_change);
    run_daemon();
    EXPECT_EQ(outcome(client, Lookup{.loc = Loc::of(d, "from")}), Errno::noent);
    expect_equal_and_clean(*group);
  });
}

/// Heal has read the data before the sync of its only source fails and discards that data.
TEST_F(IncompleteReplicaTest, ASourceThatLosesDataDuringHealGetsItBackFromTheSink) {
  for (const std::size_t file_bytes : {3U, 200000U})
    with({.bricks = 2}, [&](GroupClient& client) {
      const std::string content(file_bytes, 'x');
      without(0, [&] { make_file(client, "f", content); });
      const auto daemon = start_daemon(*group);
      bool is_lost = false;
      SimGroup::gate(*daemon, 1).after = [&](std::string_view fop) {
        if (fop != Fsync::name || std::exchange(is_lost, true)) return Errno::ok;
        std::ofstream(group->path(1) + "/f") << std::string(file_bytes, '\0');
        return Errno::io;
      };
      this_fiber::sleep_for(std::chrono::seconds(30));
      daemon->stop();
      ASSERT_TRUE(is_lost);
      for (const std::size_t brick : {0U, 1U})
        EXPECT_TRUE(content_on(group->path(brick) + "/f") == content) << brick;
    });
}

// --- Bricks that stop during a change -----------------------------------------------------------

constexpr std::uint64_t first_shard_offset = 64 << 20;

/// A file with one shard. It is not in the root, whose sync would blame a brick that is down.
struct ShardedFile {
  ShardedFile(SimGroup& group, GroupClient& client)
      : loc(Loc::of(make_directory(client, client.root(), "d"), "f")) {
    const FdPtr fd = client.create(loc.parent, loc.name).value().fd;
    EXPECT_TRUE(client.write(fd, first_shard_offset, "tail"));
    EXPECT_TRUE(client.send(Flush{.fd = fd}));
    shard = fmt::format("{}/.shard/{}.1", group.path(0), fd->gfid().text());
    GroupTest::settle();
  }
  Loc loc;
  std::string shard;  ///< Its path on brick 0.
};

/// The unlink misses the last brick, and its client dies before it can blame that brick.
TEST_F(IncompleteReplicaTest, AFileThatHealRestoresAfterAnInterruptedUnlinkHasItsShards) {
  for (const std::size_t bricks : {2U, 3U})
    with({.bricks = bricks, .above = {"features/shard"}}, [&](GroupClient& client) {
      const ShardedFile file(*group, client);
      const auto is_dead = std::make_shared<bool>(false);
      for (std::size_t brick = 0; brick < bricks; ++brick)
        SimGroup::gate(*graph, brick).before = [=](std::string_view fop) {
          if (fop == Unlink::name && brick + 1 < bricks) return Errno::ok;
          *is_dead = *is_dead || fop == Unlink::name;
          return *is_dead ? Errno::notconn : Errno::ok;
        };
      EXPECT_FALSE(client.send(Unlink{.loc = file.loc}));
      ASSERT_FALSE(std::filesystem::exists(group->path(0) + "/d/f"));
      for (std::size_t brick = 0; brick < bricks; ++brick)
        group->network.cut(SimGroup::host(brick));
      without(bricks - 1, [&] { in_other_client([](GroupClient&) {}); });
      EXPECT_TRUE(std::filesystem::exists(file.shard));
      in_other_client([&](GroupClient& other) {
        const auto found = other.lookup(named(other, "d").inode, "f");
        ASSERT_TRUE(found);
        const FdPtr fd = other.send(Open{.loc = Loc::of(other.inode(found->stat))}).value().fd;
        EXPECT_EQ(other.read(fd, first_shard_offset).value_or("?"), "tail");
      });
    });
}

TEST_F(IncompleteReplicaTest, TheShardsOfARemovedFileGoWhileABrickIsDown) {
  with({.above = {"features/shard"}}, [&](GroupClient& client) {
    const ShardedFile file(*group, client);
    ASSERT_TRUE(std::filesystem::exists(file.shard));
    without(2, [&] {
      EXPECT_TRUE(client.send(Unlink{.loc = file.loc}));
      settle();
      EXPECT_FALSE(std::filesystem::exists(file.shard));
    });
  });
}

/// After the first rename, "b" is one file on brick 0 and another on brick 1.
TEST_F(IncompleteReplicaTest, ARenameOfANameOnWhichTheReplicasDifferReplacesNothing) {
  with({}, [&](GroupClient& client) {
    without(2, [&] {
      for (const char* name : {"a", "b", "c"}) make_file(client, name, name);
      settle();
      const Loc a = named(client, "a"), b = named(client, "b"), c = named(client, "c");
      SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
        return fop == Rename::name ? Errno::notconn : Errno::ok;
      };
      EXPECT_FALSE(client.send(Rename{.from = a, .to = b}));
      ASSERT_FALSE(std::filesystem::exists(group->path(0) + "/a"));
      EXPECT_FALSE(client.send(Rename{.from = b, .to = c}));
      SimGroup::gate(*graph, 1).before = {};
      EXPECT_TRUE(std::filesystem::exists(group->path(0) + "/b"));
    });
    heal_all(*group);
    EXPECT_EQ(client.content("c").value_or("?"), "c");
  });
}

/// A brick sets the xattrs of a new file one by one, and may stop after the first of shard's two.
TEST_F(IncompleteReplicaTest, AShardedFileWhoseCreationWasInterruptedIsUsable) {
  with({.above = {"features/shard"}}, [&](GroupClient& client) {
    std::size_t dropped = 0;
    for (std::size_t brick = 0; brick < group->size(); ++brick) {
      Gate& gate = SimGroup::gate(*graph, brick);
      gate.on_xdata = [&dropped, &gate](Dict& xdata) {
        if (gate.seen.back() != Create::name) return;
        std::string last;
        for (const auto& [key, value] : xdata)
          if (key.text().starts_with("trusted.glusterfs.shard.")) last = key.text();
        dropped += xdata.erase(last) ? 1 : 0;
      };
    }
    ASSERT_TRUE(client.create("f"));
    ASSERT_EQ(dropped, group->size());
    in_other_client([](GroupClient& other) {
      const FdPtr fd = open_file(other, "f");
      ASSERT_TRUE(fd);
      EXPECT_TRUE(other.write(fd, 0, "new"));
      EXPECT_EQ(other.content("f").value_or("?"), "new");
      EXPECT_TRUE(other.send(Unlink{.loc = named(other, "f")}));
    });
  });
}

/// A killed brick cannot flag the objects that clients have locked, so the test removes the flag
/// that the fixture's orderly stop leaves, and restores the index as it was during the change.
TEST_F(IncompleteReplicaTest, HealFindsAChangeOfAttributesDuringWhichAllBricksWereKilled) {
  namespace fs = std::filesystem;
  for (const SimGroup::Plan& plan : replicated)
    for (const bool is_directory : {false, true})
      with(plan, [&](GroupClient& client) {
        ASSERT_TRUE(is_directory ? client.mkdir(client.root(), "f").has_value()
                                 : client.create("f").has_value());
        settle();
        const auto index = [&](std::size_t brick) {
          return group->path(brick) + "/.glusterfs/indices";
        };
        std::vector<std::string> records;
        for (std::size_t brick = 1; brick < group->size(); ++brick)
          fail_on(client, brick, Setxattr::name);
        SimGroup::gate(*graph, 0).after = [&](std::string_view fop) {
          if (fop != Setxattr::name) return Errno::ok;
          for (std::size_t brick = 0; brick < group->size(); ++brick)
            records.push_back(content_on(index(brick) + "/held-locks"));
          group->stop_all();
          return Errno::notconn;
        };
        Setxattr change{.loc = named(client, "f")};
        change.dict.set_bytes(DictKey("user.colour"), "red");
        EXPECT_FALSE(client.send(change));
        ASSERT_EQ(records.size(), group->size());
        for (std::size_t brick = 0; brick < group->size(); ++brick) {
          set_xattr(group->path(brick) + "/f", "trusted.afr.dirty", std::string(12, '\0'));
          fs::remove(index(brick) + "/dirty/" + change.loc.gfid().text());
          std::ofstream(index(brick) + "/held-locks") << records[brick];
        }
        ASSERT_NE(xattrs_of(group->path(0) + "/f"), xattrs_of(group->path(1) + "/f"));
        group->start_all();
        run_daemon();
        expect_equal_and_clean(*group);
      });
}

TEST_F(IncompleteReplicaTest, AFinishedChangeOfAttributesNeedsNoHealAfterARestart) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    Setxattr change{.loc = named(client, "f")};
    change.dict.set_bytes(DictKey("user.colour"), "red");
    ASSERT_TRUE(client.send(change));
    ASSERT_TRUE(client.send(Setattr{
        .loc = change.loc, .stbuf = {.mode = S_IFREG | 0600}, .valid = setattr_valid::mode}));
    this_fiber::sleep_for(std::chrono::seconds(10));
    group->stop_all();
    group->start_all();
    settle();
    expect_equal_and_clean(*group);
  });
}

/// The last write or append is in doubt. Heal's source, brick 2, fails during the comparison.
TEST_F(IncompleteReplicaTest, ADirtyFileOutlivesTheSourceThatHealHasChosen) {
  for (const std::size_t file_bytes : {1000U, 5U << 20})
    for (const std::size_t offset : {file_bytes - 3, file_bytes})
      with({}, [&](GroupClient& client) {
        make_file(client, "f", "old");
        const FdPtr fd = open_file(client, "f");
        ASSERT_TRUE(client.write(fd, file_bytes - 3, "end"));
        settle();
        for (const std::size_t brick : {0U, 1U}) fail_on(client, brick, Write::name);
        EXPECT_FALSE(client.write(fd, offset, "odd"));
        for (const std::size_t brick : {0U, 1U}) fail_on(client, brick, {});
        settle();
        const auto daemon = start_daemon(*group);
        bool is_stopped = false;
        SimGroup::gate(*daemon, 0).before = [&](std::string_view fop) {
          if (fop == Rchecksum::name && !std::exchange(is_stopped, true)) group->stop(2);
          return Errno::ok;
        };
        this_fiber::sleep_for(std::chrono::seconds(30));
        daemon->stop();
        ASSERT_TRUE(is_stopped);
        EXPECT_EQ(client.read(fd, 0, 3).value_or("?"), "old");
        const std::string tail = client.read(fd, file_bytes - 3).value_or("?");
        EXPECT_EQ(tail, offset == file_bytes ? "endodd" : "end");
        EXPECT_TRUE(client.write(fd, 0, "new"));
        group->start(2);
        run_daemon();
        EXPECT_EQ(client.read(fd, 0, 3).value_or("?"), "new");
        for (const std::size_t brick : {1U, 2U})
          EXPECT_TRUE(content_on(group->path(brick) + "/f") == content_on(group->path(0) + "/f"));
      });
}

TEST_F(IncompleteReplicaTest, HealMakesTheReplicasOfALargeDirtyFileEqual) {
  constexpr std::size_t file_bytes = 5 << 20;
  for (const SimGroup::Plan& plan : replicated)
    for (const std::size_t offset : {std::size_t{1}, file_bytes + 300000, 2 * file_bytes})
      with(plan, [&](GroupClient& client) {
        make_file(client, "f", "old");
        const FdPtr fd = open_file(client, "f");
        ASSERT_TRUE(client.write(fd, file_bytes - 3, "end"));
        settle();
        for (std::size_t brick = 1; brick < group->size(); ++brick)
          fail_on(client, brick, Write::name);
        SimGroup::gate(*graph, 0).after = SimGroup::gate(*graph, 1).before;
        EXPECT_FALSE(client.write(fd, offset, "odd"));
        settle();
        ASSERT_TRUE(content_on(group->path(0) + "/f") != content_on(group->path(1) + "/f"));
        run_daemon();
        EXPECT_EQ(client.read(fd, file_bytes - 3, 3).value_or("?"), "end");
        EXPECT_TRUE(content_on(group->path(0) + "/f") == content_on(group->path(1) + "/f"));
        for (std::size_t brick = 0; brick < group->size(); ++brick)
          EXPECT_EQ(xattrs_of(group->path(brick) + "/f").find("trusted.afr"), std::string::npos);
      });
}

/// A crash has left the file without a handle on one brick, and the file has been renamed since.
/// Heal creates the new name first, so that the brick has two files with one gfid.
TEST_F(IncompleteReplicaTest, HealRemovesTheOldNameOfAFileThatHadLostItsHandle) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    with(plan, [&](GroupClient& client) {
      make_file(client, "old", "text");
      const std::string id = open_file(client, "old")->gfid().text();
      settle();
      group->stop(2);
      settle();
      EXPECT_TRUE(client.send(
          Rename{.from = Loc::of(client.root(), "old"), .to = Loc::of(client.root(), "new")}));
      settle();
      const std::string brick = group->path(2), aside = brick + "/.glusterfs/aside";
      std::filesystem::remove(
          fmt::format("{}/.glusterfs/{}/{}/{}", brick, id.substr(0, 2), id.substr(2, 2), id));
      std::filesystem::rename(brick + "/old", aside);
      group->start(2);
      settle();
      const Loc name = Loc::of(client.root(), "new");
      Call call{.pid = pids::self_heal};
      Mknod again{.loc = name, .mode = S_IFREG | 0644};
      again.xdata.set_gfid(keys::gfid_req, Gfid::parse(id).value());
      EXPECT_TRUE(SimGroup::gate(*graph, 2).fop(call, again));
      std::filesystem::rename(aside, brick + "/old");
      run_daemon();
      EXPECT_FALSE(std::filesystem::exists(brick + "/old"));
      const auto found = client.send(Lookup{.loc = Loc::of(client.root(), "old")});
      EXPECT_TRUE(!found && found.error() == Errno::noent);
      EXPECT_EQ(client.read(open_file(client, "new")).value_or("?"), "text");
    });
}

TEST_F(IncompleteReplicaTest, TheRefusalOfTheGoodReplicaStandsIfAStaleOneRefusesDifferently) {
  for (const std::size_t stale : {0U, 1U})
    with({.bricks = 2}, [&](GroupClient& client) {
      const InodePtr directory = make_directory(client, client.root(), "d");
      without(stale, [&] { make_file(client, directory, "f", ""); });
      SimGroup::gate(*graph, stale).before = [](std::string_view fop) {
        return fop == "unlink" ? Errno::isdir : Errno::ok;
      };
      EXPECT_EQ(outcome(client, Unlink{.loc = Loc::of(directory, "missing")}), Errno::noent);
    });
}

TEST_F(IncompleteReplicaTest, AQuorumsRefusalStandsIfAnotherBrickDoesNotAnswer) {
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, SimGroup::Plan{.redundancy = 1}})
    with(plan, [&](GroupClient& client) {
      const auto made = client.mkdir(client.root(), "d");
      ASSERT_TRUE(made);
      make_file(client, client.inode(made->stat), "f", "x");
      settle();
      SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
        return fop == "rmdir" ? Errno::notconn : Errno::ok;
      };
      const auto removed = client.send(Rmdir{.loc = Loc::of(client.root(), "d")});
      ASSERT_FALSE(removed);
      EXPECT_EQ(removed.error().code, Errno::notempty) << describe(removed.error());
    });
}

class OutdatedListingTest : public IncompleteReplicaTest {
 public:
  static constexpr int file_count = 20;

  /// The client lists the first brick, and has assessed all files.
  void with_files(BodyRef<GroupClient&, Readdirp> body) {
    with({.options = {{"read-subvolume-index", "0"}}}, [&](GroupClient& client) {
      std::vector<FdPtr> files;
      for (int i = 0; i < file_count; ++i) make_file(client, fmt::format("f{}", i), "x");
      settle();
      files.reserve(file_count);
      for (int i = 0; i < file_count; ++i)
        files.push_back(open_file(client, fmt::format("f{}", i)));
      const auto opened = client.send(Opendir{.loc = Loc::of(client.root())});
      ASSERT_TRUE(opened);
      body(client, {.fd = opened->fd, .size = 1024});
    });
  }
  void change_modes_without_first_brick() const {
    in_other_client([](GroupClient& other) {
      SimGroup::gate(other.graph(), 0).before = [](std::string_view) { return Errno::notconn; };
      for (int i = 0; i < file_count; ++i) {
        const auto found = other.lookup(fmt::format("f{}", i));
        ASSERT_TRUE(found);
        ASSERT_TRUE(other.send(Setattr{.loc = Loc::of(other.inode(found->stat)),
                                       .stbuf = {.mode = 0700},
                                       .valid = setattr_valid::mode}));
      }
    });
  }
  /// Returns the number of files in the rest of the listing.
  static int expect_no_old_mode(GroupClient& client, Readdirp op) {
    int files = 0;
    for (auto page = client.send(op); page && !page->entries.empty(); page = client.send(op)) {
      op.offset = page->entries.back().d_off;
      for (const DirEntry& entry : page->entries) {
        if (!entry.name.starts_with("f")) continue;
        ++files;
        EXPECT_TRUE(!entry.stat.is_valid() || (entry.stat.mode & 07777) == 0700) << entry.name;
      }
    }
    return files;
  }
};

TEST_F(OutdatedListingTest, AnOldAssessmentDoesNotVouchForListedAttributes) {
  with_files([&](GroupClient& client, const Readdirp& op) {
    change_modes_without_first_brick();
    EXPECT_EQ(expect_no_old_mode(client, op), file_count);
  });
}

TEST_F(OutdatedListingTest, AListingThatContinuesAfterAPauseNoticesNewBlame) {
  with_files([&](GroupClient& client, Readdirp op) {
    const auto first = client.send(op);
    ASSERT_TRUE(first && !first->entries.empty());
    op.offset = first->entries.back().d_off;
    change_modes_without_first_brick();
    EXPECT_GT(expect_no_old_mode(client, op), 0);
  });
}

/// Brick 2 has missed a rename. Brick 0 has since removed the file, and heal has set it aside on
/// brick 1. Blame for attributes alone does not mean that brick 0 never had the file.
TEST_F(IncompleteReplicaTest, ARemovedFileDoesNotComeBackUnderAnEarlierName) {
  with({}, [&](GroupClient& client) {
    make_file(client, "f", "content");
    const InodePtr file = client.inode(client.lookup("f").value().stat);
    settle();
    group->stop(2);
    ASSERT_TRUE(client.send(
        Rename{.from = Loc::of(client.root(), "f", file), .to = Loc::of(client.root(), "g")}));
    settle();
    Call call{.pid = pids::self_heal};
    Unlink remove{.loc = Loc::of(client.root(), "g")};
    ASSERT_TRUE(SimGroup::gate(*graph, 0).every(call, remove));
    group->stop_all();
    set_xattr(group->path(2) + "/f", "trusted.afr." + SimGroup::child(0),
              std::string_view("\0\0\0\0\0\0\0\1\0\0\0\0", 12));
    for (std::size_t brick = 0; brick < group->size(); ++brick)
      set_xattr(group->path(brick), "trusted.afr.dirty", one_entry_change);
    std::filesystem::rename(group->path(1) + "/g", group->path(1) + "/.glusterfs/aside");
    group->start_all();
    heal_all(*group);
    for (std::size_t brick = 0; brick < group->size(); ++brick)
      EXPECT_FALSE(std::filesystem::exists(group->path(brick) + "/f")) << brick;
  });
}

/// The other client acts as a migrator that cannot reach brick 1. The mode in the reply to a write
/// tells distribute that it must repeat the write on another subvolume.
TEST_F(IncompleteReplicaTest, AWriteShowsTheModeThatItsPreferredReplicaHasMissed) {
  for (const std::size_t bricks : {2, 3})
    for (const bool is_removed : {false, true})
      with({.bricks = bricks, .options = {{"read-subvolume-index", "1"}}},
           [&](GroupClient& client) {
             make_file(client, "f", "old");
             const FdPtr fd = open_file(client, "f");
             ASSERT_TRUE(client.write(fd, 0, "one"));
             in_other_client([&](GroupClient& other) {
               const FdPtr source = open_file(other, "f");
               SimGroup::gate(other.graph(), 1).before = [](std::string_view) {
                 return Errno::notconn;
               };
               Fsetattr retire{.fd = source, .valid = setattr_valid::mode};
               retire.stbuf.mode = S_IFREG | S_ISVTX;
               ASSERT_TRUE(other.send(retire));
               ASSERT_TRUE(other.send(Fsync{.fd = source}));
               ASSERT_TRUE(!is_removed ||
                           other.send(Unlink{.loc = Loc::of(other.root(), "f", source->inode())}));
             });
             const auto written =
                 client.send(Write{.fd = fd, .data = Payload(IoBuf::copy_of("two"))});
             ASSERT_TRUE(written);
             EXPECT_EQ(written->poststat.mode, std::uint32_t{S_IFREG | S_ISVTX}) << is_removed;
           });
}

TEST_F(IncompleteReplicaTest, ABrickThatReturnsDuringALockRequestReplacesOneThatFails) {
  for (const std::size_t redundancy : {0, 1})
    with({.bricks = 3, .redundancy = redundancy}, [&](GroupClient& client) {
      make_file(client, "f", "old");
      const FdPtr fd = open_file(client, "f");
      settle();
      group->stop(2);
      settle();
      bool has_swapped = false;
      SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
        if (!fop.ends_with("inodelk") || std::exchange(has_swapped, true)) return Errno::ok;
        group->start(2);
        settle();
        group->stop(1);
        settle();
        return Errno::notconn;
      };
      EXPECT_TRUE(client.write(fd, 0, "new")) << redundancy;
      EXPECT_TRUE(has_swapped);
      SimGroup::gate(*graph, 1).before = {};
    });
}

TEST_F(IncompleteReplicaTest, ABrickThatReturnsDuringALockRequestGetsTheChange) {
  for (const std::size_t redundancy : {0, 1})
    with({.bricks = 3, .redundancy = redundancy}, [&](GroupClient& client) {
      make_file(client, "f", "old");
      const FdPtr fd = open_file(client, "f");
      settle();
      group->stop(2);
      settle();
      bool has_returned = false;
      SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
        if (!fop.ends_with("inodelk") || std::exchange(has_returned, true)) return Errno::ok;
        group->start(2);
        settle();
        return Errno::ok;
      };
      SimGroup::gate(*graph, 2).seen.clear();
      EXPECT_TRUE(client.write(fd, 0, "new")) << redundancy;
      EXPECT_EQ(std::ranges::count(SimGroup::gate(*graph, 2).seen, Write::name), 1) << redundancy;
      SimGroup::gate(*graph, 1).before = {};
    });
}

TEST_F(IncompleteReplicaTest, ANameThatOneOfTwoReplicasHasMissedExists) {
  with({.bricks = 2}, [&](GroupClient& client) {
    without(1, [&] { make_directory(client, client.root(), "d"); });
    const auto again = client.mkdir(client.root(), "d");
    ASSERT_FALSE(again);
    EXPECT_EQ(again.error().code, Errno::exist);
    EXPECT_TRUE(std::filesystem::exists(group->path(0) + "/d"));
  });
}

TEST_F(IncompleteReplicaTest, TheGoodOfTwoReplicasDecidesWhichFileWasRenamed) {
  for (const std::size_t stale : {0U, 1U})
    with({.bricks = 2}, [&](GroupClient& client) {
      const auto rename = [&](const char* from, const char* to) {
        return client.send(
            Rename{.from = Loc::of(client.root(), from), .to = Loc::of(client.root(), to)});
      };
      make_file(client, "a", "old");
      make_file(client, "b", "new");
      without(stale, [&] { EXPECT_TRUE(rename("b", "a")); });
      EXPECT_TRUE(rename("a", "c"));
      settle();
      heal_all(*group);
      EXPECT_EQ(client.content("c").value_or("error"), "new");
    });
}

TEST_F(IncompleteReplicaTest, ANameWhoseRemovalOneOfTwoReplicasHasMissedCannotBeRenamed) {
  with({.bricks = 2}, [&](GroupClient& client) {
    make_file(client, "deleted", "old");
    make_file(client, "kept", "new");
    const Loc deleted = Loc::of(client.root(), "deleted");
    without(1, [&] { EXPECT_TRUE(client.send(Unlink{.loc = deleted})); });
    const auto moved = client.send(Rename{.from = deleted, .to = Loc::of(client.root(), "kept")});
    EXPECT_TRUE(!moved && moved.error() == Errno::noent);
    settle();
    heal_all(*group);
    EXPECT_EQ(client.content("kept").value_or("error"), "new");
  });
}

}  // namespace
}  // namespace ashlar
