// A brick whose disk has gone back in time, as after a restore from a snapshot or a backup.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"
#include "tests/unit/xlators/cluster/common/backed_up_set.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

class RevertedBrickTest : public BackedUpSetTest {};

TEST_F(RevertedBrickTest, IsAvoidedAtOnceAndHealedEachTime) {
  for (const SimGroup::Plan& plan :
       std::vector<SimGroup::Plan>{{}, {.bricks = 2}, {.has_arbiter = true}, {.redundancy = 1}})
    with(plan, [&] {
      SCOPED_TRACE(fmt::format("{} {} {}", plan.bricks, plan.has_arbiter, plan.redundancy));
      restart(0, [&] { back_up(0); });
      change();
      for (const bool reads_before_heal : {true, false}) {
        restart(0, [&] { restore(0); });
        EXPECT_EQ(reverted(), "0");
        if (reads_before_heal) expect_changes();
        run_daemon();
        EXPECT_EQ(reverted(), "");
        restart(1, [&] { expect_changes(); });
      }
    });
}

TEST_F(RevertedBrickTest, RestartsDoNotCatchUpWithAPeerThatIsDown) {
  with({}, [&] {
    group->stop(1);
    restart(0, [&] { back_up(0); });
    group->stop(2);
    restart(0, [&] { restore(0); });
    group->start(1);
    for (int i = 0; i < 3; ++i) restart(0);
    EXPECT_EQ(reverted(), "") << "brick 1 has not seen the lost period";
    restart(2);
    EXPECT_EQ(reverted(), "0");
  });
}

TEST_F(RevertedBrickTest, ABackupOfARunningBrickIsNoticedAfterARenewal) {
  with({}, [&] {
    back_up(0);
    run_daemon(70s);
    restart(0, [&] { restore(0); });
    EXPECT_EQ(reverted(), "0");
  });
}

/// A brick that is resumed from a snapshot of its memory shows the count that it showed then.
TEST_F(RevertedBrickTest, APeerSoonKnowsAHigherCountThanAnySnapshotOfTheMemoryHas) {
  with({}, [&] {
    const auto daemon = start_daemon(*group);
    const Result<std::string> first = read_file(index_file(0, "peer-counts"));
    for (int i = 0; i < 100 && read_file(index_file(0, "peer-counts")) == first.value(); ++i)
      this_fiber::sleep_for(1s);
    this_fiber::sleep_for(5s);  // the next renewal is almost a minute away
    const Result<std::string> stored = read_file(index_file(0, "peer-counts"));
    const auto count = [&](std::size_t brick, std::size_t peer, KeyName key) {
      Ipc op{.op = peer_counts::query_ipc};
      std::istringstream words(stored.value_or(""));
      std::string pair;
      words >> pair >> pair >> pair;
      op.xdata.set_text(
          peer_counts::pair,
          fmt::format("{}/leaf-{}/leaf-{}", pair.substr(0, pair.find('/')), brick, peer));
      Call call;
      return SimGroup::gate(*mounted, brick).fop(call, op).value().xdata.get_int(key).value_or(0);
    };
    for (int i = 0; i < 3; ++i) {
      const std::int64_t shown = count(0, 1, peer_counts::own);
      this_fiber::sleep_for(11s);
      EXPECT_GT(count(1, 0, peer_counts::seen), shown);
    }
    EXPECT_EQ(read_file(index_file(0, "peer-counts")), stored.value()) << "this needs no flush";
    daemon->stop();
    group->cut_power(0);
    restart(0);
    EXPECT_EQ(reverted(), "");
  });
}

TEST_F(RevertedBrickTest, ABackupFromAReleaseWithoutCountsIsNoticed) {
  with({}, [&] {
    group->stop_all();
    for (std::size_t brick = 0; brick < 3; ++brick) fs::remove(index_file(brick, "peer-counts"));
    back_up(0);
    group->start_all();
    settle();
    EXPECT_EQ(reverted(), "") << "an upgrade";
    restart(0, [&] { restore(0); });
    EXPECT_EQ(reverted(), "0");
  });
}

/// GlusterFS keeps no recovery record either, so only its heal index tells it from a new brick.
TEST_F(RevertedBrickTest, ABackupFromGlusterFsIsNoticed) {
  with({}, [&] {
    group->stop_all();
    for (std::size_t brick = 0; brick < 3; ++brick)
      for (const char* name : {"peer-counts", "recovery"}) fs::remove(index_file(brick, name));
    back_up(0);
    group->start_all();
    settle();
    EXPECT_EQ(reverted(), "") << "the move to Ashlar";
    restart(0, [&] { restore(0); });
    EXPECT_EQ(reverted(), "0");
  });
}

TEST_F(RevertedBrickTest, YieldsToBricksThatHaveLostPower) {
  with({}, [&] {
    restart(0, [&] { back_up(0); });
    change();
    for (std::size_t brick = 0; brick < 3; ++brick) group->cut_power(brick);
    restore(0);
    group->start_all();
    settle();
    run_daemon();
    expect_changes();
  });
}

/// The daemon's timer is far away, so only the changes make the bricks raise their counts.
TEST_F(RevertedBrickTest, ARecentSnapshotUndoesNothingAfterAPowerLossOfAll) {
  for (const SimGroup::Plan& plan :
       std::vector<SimGroup::Plan>{{}, {.bricks = 2}, {.has_arbiter = true}})
    for (const bool only_removes : {false, true})
      with(plan, [&] {
        SCOPED_TRACE(fmt::format("{} {} {}", plan.bricks, plan.has_arbiter, only_removes));
        const auto daemon = group->start_client(
            {{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
        this_fiber::sleep_for(65s);
        back_up(0);
        GroupClient client(*mounted, 2);
        ASSERT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "removed")}));
        if (!only_removes) rewrite("new");
        this_fiber::sleep_for(41s);
        daemon->stop();
        for (std::size_t brick = 0; brick < plan.bricks; ++brick) group->cut_power(brick);
        restore(0);
        group->start_all();
        settle();
        EXPECT_EQ(reverted(), "0");
        run_daemon();
        EXPECT_FALSE(client.lookup("removed"));
        for (const std::size_t brick : {0U, 1U})
          EXPECT_EQ(read_file(group->path(brick) + "/rewritten"),
                    only_removes ? "the old text" : "new");
      });
}

TEST_F(RevertedBrickTest, AnOldCopyOfAnotherBrickIsNoticed) {
  with({}, [&] {
    restart(1, [&] { back_up(1); });
    change();
    restart(0, [&] { copy_tree(backup_of(1), group->path(0)); });
    EXPECT_EQ(reverted(), "0");
    run_daemon();
    restart(1, [&] { expect_changes(); });
  });
}

/// Without stamps from the clients, a brick whose clock is ahead has the later ctime too.
TEST_F(RevertedBrickTest, AClockThatIsAheadDoesNotMakeALostAppendATruncation) {
  with({}, [&] {
    for (std::size_t brick = 0; brick < 3; ++brick) group->cut_power(brick);
    const std::string file = group->path(0) + "/rewritten", path = index_file(0, "recovery");
    fs::resize_file(file, 3);
    struct stat shortened{};
    ASSERT_EQ(::stat(file.c_str(), &shortened), 0);
    const BrickXattrs xattrs = BrickXattrs::of_served_brick();
    RecoveryRecord record = read_recovery_record(xattrs, AT_FDCWD, path.c_str()).value();
    record.checkpoint_s = shortened.st_ctim.tv_sec + 3600;
    ASSERT_EQ(write_recovery_record(xattrs, AT_FDCWD, path.c_str(), record, SyncPolicy::contents),
              Errno::ok);
    group->start_all();
    settle();
    run_daemon();
    EXPECT_EQ(read_file(file), "the old text");
  });
}

TEST_F(RevertedBrickTest, ItsNamesAndAttributesYieldToASingleBrickThatHasLostPower) {
  for (const SimGroup::Plan& plan : std::vector<SimGroup::Plan>{{}, {.redundancy = 1}})
    with(plan, [&] {
      SCOPED_TRACE(plan.redundancy);
      GroupClient client(*mounted, 1);
      make_directory(client, client.root(), "directory");
      this_fiber::sleep_for(1min);
      restart(0, [&] { back_up(0); });
      change();
      EXPECT_TRUE(client.send(Rmdir{.loc = Loc::of(client.root(), "directory")}));
      EXPECT_TRUE(
          client.send(Setattr{.loc = Loc::of(client.inode(client.lookup("moved").value().stat)),
                              .stbuf = {.mode = 0600},
                              .valid = setattr_valid::mode}));
      this_fiber::sleep_for(1min);
      for (std::size_t brick = 0; brick < 3; ++brick) group->cut_power(brick);
      restore(0);
      group->start(0);
      for (const std::size_t brick : {1U, 2U}) {
        group->start(brick);
        settle();
        for (const char* name : {"directory", "renamed", "removed"})
          EXPECT_FALSE(client.lookup(name)) << name;
        EXPECT_EQ(client.lookup("moved").value_or(Lookup::Reply{}).stat.mode & 0777, 0600U);
        for (const char* name : {"rewritten", "created"})
          EXPECT_EQ(client.content(name).value_or("new"), "new") << name;
        run_daemon();
      }
      expect_changes();
    });
}

TEST_F(RevertedBrickTest, ItsOldBlameOverwritesNothing) {
  for (const SimGroup::Plan& plan :
       std::vector<SimGroup::Plan>{{}, {.bricks = 2}, {.has_arbiter = true}})
    with(plan, [&] {
      SCOPED_TRACE(fmt::format("{} {}", plan.bricks, plan.has_arbiter));
      restart(1, [&] {
        rewrite("second");
        restart(0, [&] { back_up(0); });
      });
      run_daemon();
      rewrite("third");
      restart(0, [&] { restore(0); });
      run_daemon();
      EXPECT_EQ(read_file(group->path(1) + "/rewritten"), "third");
      // Two replicas cannot tell whether the blame has been healed, so they are in split-brain.
      EXPECT_EQ(GroupClient(*mounted, 2).content("rewritten").value_or("error"),
                plan.bricks == 2 ? "error" : "third");
    });
}

/// The thin arbiter backs neither brick's blame, which does not make the two replicas equally good.
TEST_F(RevertedBrickTest, ItsOldBlameOverwritesNothingBesideAThinArbiter) {
  with({.has_thin_arbiter = true}, [&] {
    restart(1, [&] {
      rewrite("the second text");
      restart(0, [&] { back_up(0); });
    });
    run_daemon();
    rewrite("third");
    restart(0, [&] { restore(0); });
    const auto daemon = start_daemon(*group);
    // The comparison takes no locks, so it ends before the heal of the file begins.
    SimGroup::gate(*daemon, 0).before = [](std::string_view fop) {
      if (fop == Inodelk::name) this_fiber::sleep_for(1s);
      if (fop == Getxattr::name) this_fiber::sleep_for(10ms);
      if (fop == Xattrop::name) this_fiber::sleep_for(100ms);
      return Errno::ok;
    };
    this_fiber::sleep_for(1min);
    daemon->stop();
    EXPECT_EQ(reverted(), "");
    for (const std::size_t brick : {0U, 1U})
      EXPECT_EQ(read_file(group->path(brick) + "/rewritten").value(), "third");
  });
}

/// After a mere power loss, the blame would be valid, and heal would copy the old data.
TEST_F(RevertedBrickTest, ASnapshotOfARunningBrickIsNoticedOnceItsBlameIsHealed) {
  for (const SimGroup::Plan& plan :
       std::vector<SimGroup::Plan>{{}, {.bricks = 2}, {.has_arbiter = true}})
    with(plan, [&] {
      SCOPED_TRACE(fmt::format("{} {}", plan.bricks, plan.has_arbiter));
      restart(1, [&] { rewrite("second"); });
      back_up(0);
      run_daemon(5s);
      rewrite("third");
      group->cut_power(0);
      restart(0, [&] { restore(0); });
      EXPECT_EQ(reverted(), "0");
      run_daemon();
      EXPECT_EQ(read_file(group->path(1) + "/rewritten"), "third");
    });
}

TEST_F(RevertedBrickTest, BricksThatGoBackTogetherStayVerified) {
  with({}, [&] {
    for (const auto copy : {&RevertedBrickTest::back_up, &RevertedBrickTest::restore}) {
      group->stop_all();
      for (std::size_t brick = 0; brick < 3; ++brick) (this->*copy)(brick);
      group->start_all();
      settle();
    }
    EXPECT_EQ(reverted(), "");
  });
}

TEST_F(RevertedBrickTest, ANewBrickContinuesTheCountsOfTheOldOne) {
  with({}, [&] {
    restart(0, [&] {
      back_up(0);
      fs::remove_all(index_file(0, ""));
    });
    restart(0);
    EXPECT_EQ(reverted(), "");
    restart(0, [&] { restore(0); });
    EXPECT_EQ(reverted(), "0") << "the old disk has been put back";
  });
}

TEST_F(RevertedBrickTest, CountsThatCannotBeWrittenOrReadRaiseNoAlarm) {
  with({}, [&] {
    const Result<std::string> before = read_file(index_file(0, "peer-counts"));
    fs::create_directories(index_file(0, "peer-counts.new/obstacle"));
    for (int i = 0; i < 2; ++i) restart(0);
    EXPECT_EQ(read_file(index_file(0, "peer-counts")), before.value());
    restart(0, [&] { fs::remove_all(index_file(0, "peer-counts.new")); });
    restart(0, [&] { std::ofstream(index_file(0, "peer-counts")) << before->substr(0, 40); });
    EXPECT_EQ(reverted(), "");
  });
}

}  // namespace
}  // namespace ashlar
