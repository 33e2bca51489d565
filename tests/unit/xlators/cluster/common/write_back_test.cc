// Replicas and fragments on disks whose write-back or reads fail. This program replaces those system
// calls, so the failure lies below storage/posix.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <set>

#include "protocol/cluster/lost_writes.h"
#include "protocol/recovery/record.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace {

/// The paths of the files whose next sync fails, by inode number.
std::map<ino_t, std::string> failing_files;
/// The descriptors that were open at a failure. As in Linux, each of them reports it once.
std::set<int> unreported;
/// Is called once, at the next failure.
std::function<void()> on_failure;
/// The inode number of a file that cannot be read until it has been synced, or 0.
ino_t unreadable_file = 0;
bool does_syncfs_fail = false;
int syncfs_calls = 0;
/// The inode numbers of the files whose write-back has failed in the background.
std::set<ino_t> unnoticed;

ino_t inode_number(int fd) {
  struct stat st{};
  return ::fstat(fd, &st) == 0 ? st.st_ino : 0;
}

/// A failure leaves a file that has zeros for data.
int sync_or_fail(int fd) {
  if (inode_number(fd) == unreadable_file) unreadable_file = 0;
  if (const auto file = failing_files.extract(inode_number(fd))) {
    const std::uintmax_t size = std::filesystem::file_size(file.mapped());
    std::ofstream(file.mapped()) << std::string(size, '\0');
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
      if (const int other = std::stoi(entry.path().filename()); inode_number(other) == file.key())
        unreported.insert(other);
    if (on_failure) std::exchange(on_failure, {})();
  }
  if (unreported.erase(fd) == 0) return 0;
  errno = EIO;
  return -1;
}

}  // namespace

extern "C" {
[[gnu::visibility("default")]] ssize_t pread64(int fd, void* buf, size_t nbytes, off64_t offset) {
  if (unreadable_file == 0 || inode_number(fd) != unreadable_file)
    return ::syscall(SYS_pread64, fd, buf, nbytes, offset);
  errno = EIO;
  return -1;
}
/// Nothing counts as cached, so that the brick uses pread.
[[gnu::visibility("default")]] ssize_t preadv64v2(int, const iovec*, int, off64_t, int) {
  errno = EAGAIN;
  return -1;
}
[[gnu::visibility("default")]] int fsync(int fd) { return sync_or_fail(fd); }
[[gnu::visibility("default")]] int fdatasync(int fildes) { return sync_or_fail(fildes); }
[[gnu::visibility("default")]] int sync_file_range(int fd, off64_t, off64_t, unsigned) {
  if (unnoticed.erase(inode_number(fd)) == 0) return 0;
  errno = EIO;
  return -1;
}
[[gnu::visibility("default")]] int syncfs(int /*fd*/) noexcept {
  ++syncfs_calls;
  errno = EIO;
  return does_syncfs_fail ? -1 : 0;
}
[[gnu::visibility("default")]] int close(int fd) {
  if (!unreported.empty()) unreported.erase(fd);
  return static_cast<int>(::syscall(SYS_close, fd));
}
}

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A writer with unsynced data in the file "f", and another client.
class WriteBackScene {
 public:
  explicit WriteBackScene(SimGroup& bricks)
      : group(bricks),
        writer_graph(group.start_client()),
        other_graph(group.start_client()),
        writer(*writer_graph, 1),
        other(*other_graph, 2) {
    this_fiber::sleep_for(1s);
    make_file(writer, "f", "");
    GroupTest::settle();
    fd = open_file(writer, "f");
    other_fd = open_file(other, "f");
  }
  void stop() {
    fd = other_fd = {};
    writer_graph->stop();
    other_graph->stop();
  }

  /// Replicate does not sync an append. The read ends the writer's lock.
  void append() {
    EXPECT_TRUE(writer.write(fd, 0, content));
    EXPECT_EQ(other.read(other_fd, 0, size), content);
  }
  void fail_next_sync_on(std::size_t brick) const {
    const std::string path = group.path(brick) + "/f";
    struct stat st{};
    ASSERT_EQ(::stat(path.c_str(), &st), 0);
    failing_files[st.st_ino] = path;
  }
  void restart(std::size_t brick) const {
    group.stop(brick);
    group.start(brick);
    GroupTest::settle();
  }
  /// The writer's sync of one brick, as on a volume without redundancy.
  bool syncs_on(std::size_t brick) const {
    Call call;
    Fsync sync{.fd = Fd::anonymous(fd->inode(), O_RDWR)};
    Xlator& gate = SimGroup::gate(*writer_graph, brick);
    return gate.fop(call, sync).has_value();
  }
  /// Fails a sync that only this brick sees, as when a client dies before it can blame the brick.
  void lose_writes_on(std::size_t brick, std::int32_t pid = 0) const {
    fail_next_sync_on(brick);
    Call call{.pid = pid};
    Fsync sync{.fd = Fd::anonymous(other_fd->inode(), O_RDWR)};
    Xlator& gate = SimGroup::gate(*other_graph, brick);
    EXPECT_FALSE(gate.fop(call, sync));
    EXPECT_TRUE(failing_files.empty());
  }
  void heal() const {
    const std::unique_ptr<Graph> daemon = GroupTest::start_daemon(group);
    this_fiber::sleep_for(30s);
    daemon->stop();
  }
  bool is_read_right() { return other.read(other_fd, 0, size) == content; }
  bool syncs() { return writer.send(Fsync{.fd = fd}).has_value(); }
  bool reports_loss_after_migration() {
    return lost_writes::is_loss(writer.send(lost_writes::query(fd->gfid())));
  }

  static constexpr std::uint32_t size = 8192;
  const std::string content = std::string(size / 2, 'a') + std::string(size / 2, 'b');
  SimGroup& group;
  std::unique_ptr<Graph> writer_graph, other_graph;
  GroupClient writer, other;
  FdPtr fd, other_fd;
};

class WriteBackTest : public GroupTest {
 public:
  using Body = std::function<void(WriteBackScene&)>;

  void with(const SimGroup::Plan& plan, const Body& body) {
    SCOPED_TRACE(fmt::format("{} bricks, arbiter: {}, redundancy: {}", plan.bricks,
                             plan.has_arbiter, plan.redundancy));
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      WriteBackScene scene(group);
      body(scene);
      scene.stop();
    }));
  }
  void with_each_form(const Body& body) {
    for (const SimGroup::Plan& plan :
         {SimGroup::Plan{.bricks = 2}, {.bricks = 3}, {.has_arbiter = true}, {.redundancy = 1}})
      with(plan, body);
  }
};

TEST_F(WriteBackTest, AFailedCheckpointCostsOnlyTheFragmentsWhoseWriteBackHasFailed) {
  for (const std::size_t damaged : {0U, 1U, 2U})
    with({.redundancy = 1}, [damaged](WriteBackScene& scene) {
      scene.append();
      make_file(scene.writer, "intact", scene.content);
      for (std::size_t brick = 0; brick < damaged; ++brick) scene.fail_next_sync_on(brick);
      does_syncfs_fail = true;
      this_fiber::sleep_for(70s);
      does_syncfs_fail = false;
      for (std::size_t brick = 0; brick < scene.group.size(); ++brick) scene.group.cut_power(brick);
      scene.group.start_all();
      GroupTest::settle();
      EXPECT_TRUE(scene.other.content("intact") == scene.content) << damaged;
      EXPECT_TRUE(scene.other.content("f") == (damaged < 2 ? scene.content : "")) << damaged;
    });
}

/// The set tolerates one failure fewer for as long as a brick is unverified.
TEST_F(WriteBackTest, AFailedCheckpointWakesTheDaemon) {
  for (const std::size_t redundancy : {0U, 1U})
    with({.redundancy = redundancy, .has_delegations = true}, [](WriteBackScene& scene) {
      auto daemon = scene.group.start_client({{"iam-self-heal-daemon", "on"},
                                              {"node-uuid", SimGroup::node_uuid},
                                              {"heal-timeout", "3600"}});
      const auto is_unverified = [&] {
        const std::string record = scene.group.path(0) + "/.glusterfs/indices/recovery";
        return read_recovery_record(BrickXattrs::of_served_brick(), AT_FDCWD, record.c_str())
            .value()
            .is_unverified;
      };
      settle();
      scene.append();
      does_syncfs_fail = true;
      for (int tenths = 0; tenths < 700 && !is_unverified(); ++tenths) this_fiber::sleep_for(100ms);
      does_syncfs_fail = false;
      EXPECT_TRUE(is_unverified());
      this_fiber::sleep_for(60s);
      EXPECT_FALSE(is_unverified());
      daemon->stop();
    });
}

/// The comparison includes a checkpoint, whose failure must not start the next comparison at once.
TEST_F(WriteBackTest, TheDaemonBacksOffWhileCheckpointsKeepFailing) {
  with({.has_delegations = true}, [](WriteBackScene& scene) {
    auto daemon = scene.group.start_client({{"iam-self-heal-daemon", "on"},
                                            {"node-uuid", SimGroup::node_uuid},
                                            {"heal-timeout", "3600"}});
    settle();
    does_syncfs_fail = true;
    this_fiber::sleep_for(70s);
    const int before = syncfs_calls;
    this_fiber::sleep_for(120s);
    does_syncfs_fail = false;
    EXPECT_GT(syncfs_calls - before, 0);
    EXPECT_LT(syncfs_calls - before, 60);
    daemon->stop();
  });
}

TEST_F(WriteBackTest, ADamagedCopyIsNotReadAndIsHealedThoughNoClientHasBlamedIt) {
  for (const std::size_t brick : {0U, 1U})
    with_each_form([brick](WriteBackScene& scene) {
      scene.append();
      scene.lose_writes_on(brick);
      EXPECT_TRUE(scene.is_read_right()) << "brick " << brick;
      EXPECT_TRUE(scene.syncs());
      scene.heal();
      scene.group.stop(1 - brick);
      settle();
      EXPECT_TRUE(scene.is_read_right()) << "from the healed brick " << brick;
    });
}

TEST_F(WriteBackTest, AReadDoesNotReturnWhatAnUnnoticedFailureHasLeft) {
  for (const std::size_t brick : {0U, 1U})
    with_each_form([brick](WriteBackScene& scene) {
      scene.append();
      scene.fail_next_sync_on(brick);
      const auto file = failing_files.extract(failing_files.begin());
      const std::string zeros(std::filesystem::file_size(file.mapped()), '\0');
      std::ofstream(file.mapped()) << zeros;
      unnoticed = {file.key()};
      EXPECT_TRUE(scene.is_read_right()) << brick;
      unnoticed.clear();
    });
}

TEST_F(WriteBackTest, ADamagedCopyIsHealedThoughNoClientUsesTheFileAgain) {
  for (const std::int32_t pid : {std::int32_t{0}, std::int32_t{pids::self_heal}})
    with_each_form([pid](WriteBackScene& scene) {
      scene.append();
      settle();
      scene.lose_writes_on(0, pid);
      scene.heal();
      scene.group.stop(1);
      settle();
      EXPECT_TRUE(scene.is_read_right());
    });
}

TEST_F(WriteBackTest, ABrickListsAReplicaThatItCannotRead) {
  with({.bricks = 2}, [](WriteBackScene& scene) {
    scene.append();
    settle();
    struct stat st{};
    ASSERT_EQ(::stat((scene.group.path(0) + "/f").c_str(), &st), 0);
    unreadable_file = st.st_ino;
    Call call;
    Read read{.fd = Fd::anonymous(scene.other_fd->inode(), O_RDWR), .size = 1};
    Xlator& first = SimGroup::gate(*scene.other_graph, 0);
    EXPECT_FALSE(first.fop(call, read));
    scene.heal();
    EXPECT_EQ(std::exchange(unreadable_file, 0), 0U);
    EXPECT_TRUE(index_of(scene.group.path(0)).empty());
  });
}

TEST_F(WriteBackTest, ABrickListsAReplicaWhoseSynchronousWriteHasFailed) {
  for (const bool restarts : {false, true})
    with({.bricks = 2}, [restarts](WriteBackScene& scene) {
      scene.append();
      scene.heal();
      scene.fail_next_sync_on(0);
      Call call;
      Write write{.fd = Fd::anonymous(scene.other_fd->inode(), O_RDWR | O_SYNC),
                  .data = Payload(IoBuf::copy_of("a"))};
      write.flag = O_SYNC;
      Xlator& first = SimGroup::gate(*scene.other_graph, 0);
      EXPECT_FALSE(first.fop(call, write));
      settle();
      EXPECT_FALSE(index_of(scene.group.path(0)).empty());
      if (restarts) scene.restart(0);
      Xattrop post_op{.loc = Loc::of(scene.other_fd->inode())};
      post_op.dict.set_bytes(DictKey("trusted.afr.vol-client-1"), std::string(12, '\0'));
      EXPECT_TRUE(first.fop(call, post_op));
      scene.heal();
      EXPECT_TRUE(index_of(scene.group.path(0)).empty());
      scene.group.stop(1);
      settle();
      EXPECT_TRUE(scene.is_read_right());
    });
}

TEST_F(WriteBackTest, AReplicaIsHealedIfTheHealOfItsAttributesHasDamagedIt) {
  with({.bricks = 2}, [](WriteBackScene& scene) {
    scene.append();
    settle();
    Call call;
    Xattrop interrupted{.loc = Loc::of(scene.fd->inode())};
    interrupted.dict.set_bytes(DictKey("trusted.afr.dirty"),
                               std::string("\0\0\0\0\0\0\0\1\0\0\0\0", 12));
    Xlator& first = SimGroup::gate(*scene.other_graph, 0);
    EXPECT_TRUE(first.fop(call, interrupted));
    scene.fail_next_sync_on(1);
    scene.heal();
    EXPECT_TRUE(failing_files.empty());
    scene.group.stop(0);
    settle();
    EXPECT_TRUE(scene.is_read_right());
  });
}

TEST_F(WriteBackTest, ASetConfirmsAWholeCommitOnlyIfAllBricksAreUpAndVerified) {
  with_each_form([](WriteBackScene& scene) {
    const auto is_confirmed = [&] {
      Fsyncdir sync{.fd = Fd::anonymous(scene.writer.root(), O_RDONLY)};
      sync.xdata.set_int(whole_commit::key, 1);
      const auto reply = scene.writer.send(sync);
      return reply && reply->xdata.contains(whole_commit::key);
    };
    EXPECT_TRUE(is_confirmed());
    scene.group.cut_power(1);
    settle();
    EXPECT_FALSE(is_confirmed());
    scene.group.start(1);
    settle();
    EXPECT_FALSE(is_confirmed());
    EXPECT_FALSE(is_confirmed());
  });
}

TEST_F(WriteBackTest, ASyncWithoutADamagedFragmentHasItHealed) {
  with({.redundancy = 1}, [](WriteBackScene& scene) {
    scene.append();
    scene.lose_writes_on(0);
    settle();
    EXPECT_TRUE(scene.syncs());
    scene.heal();
    scene.group.stop(1);
    settle();
    EXPECT_TRUE(scene.is_read_right());
  });
}

TEST_F(WriteBackTest, TheErrorEndsWhenHealHasRewrittenTheCopy) {
  with_each_form([](WriteBackScene& scene) {
    scene.append();
    scene.lose_writes_on(0);
    // Its descriptor was open at the failure, so this client blames the brick.
    EXPECT_TRUE(scene.other.send(Fsync{.fd = scene.other_fd}));
    scene.heal();
    scene.group.stop(1);
    settle();
    EXPECT_TRUE(scene.syncs());
    EXPECT_TRUE(scene.is_read_right());
  });
}

TEST_F(WriteBackTest, HealDoesNotCancelTheErrorIfNoCopyHasTheWrites) {
  with_each_form([](WriteBackScene& scene) {
    scene.append();
    for (std::size_t brick = 0; brick < scene.group.size(); ++brick)
      if (scene.group.has_data(brick)) scene.lose_writes_on(brick);
    EXPECT_FALSE(scene.other.send(Fsync{.fd = scene.other_fd}));
    scene.heal();
    EXPECT_FALSE(scene.syncs());
    scene.heal();
    EXPECT_TRUE(scene.syncs()) << "the loss is reported once";
    scene.append();
    EXPECT_TRUE(scene.syncs());
  });
}

TEST_F(WriteBackTest, AReplicaThatWasHealedFromADamagedOneDoesNotHideTheLoss) {
  with({.bricks = 2}, [](WriteBackScene& scene) {
    scene.group.stop(1);
    settle();
    scene.append();
    scene.lose_writes_on(0);
    scene.group.start(1);
    settle();
    scene.heal();
    EXPECT_FALSE(scene.syncs());
    EXPECT_TRUE(scene.syncs());
  });
}

TEST_F(WriteBackTest, AnErrorWhoseReplyIsLostIsRepeated) {
  for (const bool restarts : {false, true})
    with({.bricks = 2}, [restarts](WriteBackScene& scene) {
      scene.append();
      scene.fail_next_sync_on(0);
      on_failure = [&] { scene.group.network.cut(SimGroup::host(0)); };
      EXPECT_FALSE(scene.syncs_on(0));
      ASSERT_FALSE(on_failure);
      if (restarts) scene.restart(0);
      settle();
      EXPECT_FALSE(scene.syncs_on(0)) << "restarts: " << restarts;
      EXPECT_TRUE(scene.syncs_on(0));
      scene.restart(0);
      EXPECT_TRUE(scene.syncs_on(0)) << "the error has arrived";
    });
}

TEST_F(WriteBackTest, EachDescriptorReportsTheErrorAlthoughItIsReopened) {
  for (const bool restarts_first : {false, true})
    with({.bricks = 2}, [restarts_first](WriteBackScene& scene) {
      Call call;
      Xlator& brick = SimGroup::gate(*scene.writer_graph, 0);
      Open open{.loc = Loc::of(scene.fd->inode()), .flags = O_RDWR};
      const FdPtr first = brick.fop(call, open).value().fd,
                  second = brick.fop(call, open).value().fd;
      const auto syncs = [&](const FdPtr& fd) {
        Fsync sync{.fd = fd};
        return brick.fop(call, sync).has_value();
      };
      scene.append();
      scene.lose_writes_on(0);
      if (restarts_first) scene.restart(0);
      EXPECT_FALSE(syncs(first));
      if (!restarts_first) scene.restart(0);
      EXPECT_FALSE(syncs(second));
      EXPECT_TRUE(syncs(first) && syncs(second));
    });
}

TEST_F(WriteBackTest, ACopyStaysDamagedWhenItsBrickRestarts) {
  for (const std::size_t brick : {0U, 1U})
    with_each_form([brick](WriteBackScene& scene) {
      const std::string records = scene.group.path(brick) + "/.glusterfs/lost-writes";
      scene.append();
      scene.lose_writes_on(brick);
      scene.restart(brick);
      EXPECT_TRUE(scene.is_read_right()) << "brick " << brick;
      EXPECT_TRUE(scene.syncs());
      scene.heal();
      scene.group.stop(1 - brick);
      settle();
      EXPECT_TRUE(scene.is_read_right()) << "from the healed brick " << brick;
      EXPECT_TRUE(std::filesystem::exists(records) && std::filesystem::is_empty(records));
    });
}

TEST_F(WriteBackTest, AWriterLearnsOfALossAfterTheBricksHaveRestarted) {
  for (const bool is_healed_first : {false, true})
    with_each_form([is_healed_first](WriteBackScene& scene) {
      scene.append();
      for (std::size_t brick = 0; brick < scene.group.size(); ++brick)
        if (scene.group.has_data(brick)) scene.lose_writes_on(brick);
      if (is_healed_first) {
        EXPECT_FALSE(scene.other.send(Fsync{.fd = scene.other_fd}));
        scene.heal();
      }
      for (std::size_t brick = 0; brick < scene.group.size(); ++brick) scene.restart(brick);
      EXPECT_FALSE(scene.syncs());
      scene.heal();
      EXPECT_TRUE(scene.syncs());
    });
}

TEST_F(WriteBackTest, AfterAMigrationABrickThatMissedTheWritesDoesNotCountAsIntact) {
  for (const SimGroup::Plan& plan :
       {SimGroup::Plan{.bricks = 2}, {.has_arbiter = true}, {.redundancy = 1}})
    with(plan, [](WriteBackScene& scene) {
      scene.group.stop(1);
      settle();
      scene.append();
      scene.lose_writes_on(0);
      scene.group.start(1);
      settle();
      EXPECT_TRUE(scene.reports_loss_after_migration());
    });
}

TEST_F(WriteBackTest, AfterAMigrationTheLossOfARedundantCopyIsNoError) {
  with_each_form([](WriteBackScene& scene) {
    scene.append();
    scene.lose_writes_on(0);
    EXPECT_FALSE(scene.reports_loss_after_migration());
  });
}

TEST_F(WriteBackTest, AfterAMigrationTheLossOfTooManyCopiesIsAnError) {
  with_each_form([](WriteBackScene& scene) {
    scene.append();
    for (std::size_t brick = 0; brick < scene.group.size(); ++brick)
      if (scene.group.has_data(brick)) scene.lose_writes_on(brick);
    EXPECT_TRUE(scene.reports_loss_after_migration());
    EXPECT_FALSE(scene.reports_loss_after_migration());
  });
}

TEST_F(WriteBackTest, AfterAMigrationTheLossOfACopyThatWasReadIsAnError) {
  with({.bricks = 2}, [](WriteBackScene& scene) {
    scene.append();
    scene.group.stop(1);
    settle();
    scene.lose_writes_on(0);
    EXPECT_EQ(scene.other.read(scene.other_fd, 0, WriteBackScene::size),
              std::string(WriteBackScene::size, '\0'));
    scene.group.start(1);
    settle();
    EXPECT_TRUE(scene.reports_loss_after_migration());
  });
}

TEST_F(WriteBackTest, AfterAMigrationAnyLossOnABrickOfAnEarlierReleaseIsAnError) {
  with_each_form([](WriteBackScene& scene) {
    scene.append();
    scene.lose_writes_on(0);
    SimGroup::gate(*scene.writer_graph, 0).on_reply = [](Dict& xdata) {
      xdata.erase("ashlar.lost-writes.local");
    };
    EXPECT_TRUE(scene.reports_loss_after_migration());
  });
}

/// The brick's new process does not know who has written to the file.
TEST_F(WriteBackTest, AWriterLearnsOfALossThatFollowsARestartOfTheBrick) {
  for (const bool has_migrated : {false, true})
    with({}, [has_migrated](WriteBackScene& scene) {
      scene.append();
      scene.restart(0);
      scene.lose_writes_on(0);
      const auto is_told = [&] {
        Call call;
        Ipc query = lost_writes::query(scene.fd->gfid());
        Xlator& gate = SimGroup::gate(*scene.writer_graph, 0);
        return has_migrated ? lost_writes::is_loss(gate.fop(call, query)) : !scene.syncs_on(0);
      };
      if (has_migrated) {
        EXPECT_TRUE(scene.other.send(Unlink{.loc = Loc::of(scene.other.root(), "f")}));
      }
      EXPECT_TRUE(is_told()) << has_migrated;
      EXPECT_FALSE(is_told()) << "the loss is reported once";
    });
}

TEST_F(WriteBackTest, HealAcceptsNoDamageWhileAnIntactReplicaIsDown) {
  for (const bool is_sink_dirty : {false, true})
    with({.bricks = 3}, [&](WriteBackScene& scene) {
      if (is_sink_dirty) {
        EXPECT_TRUE(scene.writer.write(scene.fd, 0, "x"));
      }
      scene.group.stop(0);
      settle();
      scene.append();
      settle();
      scene.group.stop(2);
      scene.group.start(0);
      settle();
      scene.lose_writes_on(1);
      scene.heal();
      scene.group.start(2);
      settle();
      scene.heal();
      EXPECT_TRUE(scene.is_read_right());
      expect_equal_and_clean(scene.group);
    });
}

TEST_F(WriteBackTest, HealOfADirtyFileDoesNotBlameTheAbsentIntactReplica) {
  with({.bricks = 3, .has_arbiter = true}, [](WriteBackScene& scene) {
    scene.append();
    settle();
    for (const std::size_t brick : {0U, 1U, 2U}) {
      Call call;
      Xattrop mark{.loc = Loc::of(scene.fd->inode())};
      mark.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(12, '\0').replace(3, 1, "\1"));
      Xlator& gate = SimGroup::gate(*scene.writer_graph, brick);
      ASSERT_TRUE(gate.fop(call, mark));
    }
    scene.group.stop(1);
    scene.lose_writes_on(0);
    for (int pass = 0; pass < 2; ++pass) scene.heal();
    scene.group.start(1);
    settle();
    scene.heal();
    EXPECT_TRUE(scene.is_read_right());
  });
}

}  // namespace
}  // namespace ashlar
