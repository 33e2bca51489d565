// A replica set with a thin arbiter continues when a brick fails in the middle of a request.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "protocol/brick/deleted_files.h"
#include "protocol/cluster/lag.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using ThinArbiterTest = GroupTest;

/// The request fails before the client learns that the connection has broken.
void lock_while_brick_fails(SimGroup& group, std::size_t failing) {
  const auto graph = group.start_client();
  GroupClient holder(*graph, 1);
  GroupClient rival(*graph, 2);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(holder, "f", "text");
  const Lk lock{
      .fd = open_file(holder, "f"), .cmd = LockCmd::setlk, .flock = {.type = Flock::write}};
  this_fiber::sleep_for(std::chrono::seconds(3));
  SimGroup::gate(*graph, failing).before = [](std::string_view fop) {
    return fop == Lk::name ? Errno::notconn : Errno::ok;
  };
  const auto granted = holder.send(lock);
  EXPECT_TRUE(granted) << describe(granted.error());
  const auto refused = rival.send(lock);
  EXPECT_TRUE(!refused && refused.error() == Errno::again);
  graph->stop();
}

TEST_F(ThinArbiterTest, ALockIsGrantedIfABrickFailsDuringTheRequest) {
  for (const std::size_t failing : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true},
                            [&](SimGroup& group) { lock_while_brick_fails(group, failing); }));
}

/// After a refusal, the client locks one brick after the other.
void lose_brick_that_has_granted(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  GroupTest::settle();
  int requests = 0;
  SimGroup::gate(*graph, 1).before = [&](std::string_view fop) {
    if (fop != Finodelk::name || ++requests > 2) return Errno::ok;
    if (requests == 1) return Errno::again;
    group.stop(0);
    this_fiber::sleep_for(std::chrono::milliseconds(10));
    return Errno::ok;
  };
  EXPECT_TRUE(client.send(Fsync{.fd = fd}) && client.write(fd, 0, "new"));
  EXPECT_FALSE(group.is_up(0));
  graph->stop();
}

TEST_F(ThinArbiterTest, AWriteSucceedsIfABrickFailsAfterItHasGrantedTheLock) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lose_brick_that_has_granted));
}

/// The holder loses the first brick while it cannot have that brick recorded as stale.
void lose_lock_on_one_brick(SimGroup& group) {
  const auto holder_graph = group.start_client();
  GroupClient holder(*holder_graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(holder, "f", "old");
  const FdPtr fd = open_file(holder, "f");
  EXPECT_TRUE(holder.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
  GroupTest::settle();
  group.stop(2);
  group.stop(0);
  GroupTest::settle();
  // Another client may have had the vote for the first brick, and the lock, in this time.
  group.start(2);
  GroupTest::settle();
  const auto doubtful = holder.write(fd, 0, "new");
  EXPECT_TRUE(!doubtful && doubtful.error() == Errno::badfd);
  group.start(0);
  GroupTest::settle();
  EXPECT_TRUE(holder.write(fd, 0, "new")) << "both bricks have confirmed the lock";
  holder_graph->stop();
}

TEST_F(ThinArbiterTest, ALockIsInDoubtIfTheLostBrickCouldHaveGrantedItToAnotherClient) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lose_lock_on_one_brick));
}

/// The holder has the vote for the second brick, and then cannot read the record for some time.
void lose_vote_for_lock(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient holder(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(holder, "f", "old");
  const FdPtr fd = open_file(holder, "f");
  EXPECT_TRUE(holder.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
  GroupTest::settle();
  group.stop(0);
  this_fiber::sleep_for(std::chrono::minutes(1));
  EXPECT_TRUE(holder.write(fd, 0, "one"));
  GroupTest::settle();
  group.stop(2);
  this_fiber::sleep_for(std::chrono::seconds(20));
  group.start(2);
  GroupTest::settle();
  const auto doubtful = holder.write(fd, 0, "two");
  EXPECT_TRUE(!doubtful && doubtful.error() == Errno::badfd);
  group.start(0);
  GroupTest::settle();
  EXPECT_TRUE(holder.write(fd, 0, "two")) << "the first brick has accepted the reclaim";
  graph->stop();
}

TEST_F(ThinArbiterTest, ALockOnOneBrickIsInDoubtIfTheVoteMayHaveChangedSides) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lose_vote_for_lock));
}

/// While the idle holder is cut off, the vote changes sides and a rival takes the lock.
void miss_change_of_vote(SimGroup& group) {
  const auto graph = group.start_client({}, "@holder"), rival_graph = group.start_client();
  GroupClient holder(*graph, 1), rival(*rival_graph, 2);
  const auto set_reachable = [&](std::size_t brick, bool is_reachable) {
    const std::string link = SimGroup::host(brick) + "@holder";
    group.network.refuse(link, !is_reachable);
    if (!is_reachable) group.network.cut(link);
  };
  const auto pause = [] { this_fiber::sleep_for(std::chrono::seconds(30)); };
  pause();
  make_file(holder, "f", "old");
  const FdPtr fd = open_file(holder, "f");
  pause();
  group.stop(0);
  pause();
  EXPECT_TRUE(holder.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
  for (const std::size_t brick : {0U, 1U, 2U}) set_reachable(brick, false);
  group.start(0);
  pause();
  heal_all(group);
  pause();
  group.stop(1);
  pause();
  const FdPtr taken = open_file(rival, "f");
  EXPECT_TRUE(rival.send(Lk{.fd = taken, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
  EXPECT_TRUE(rival.write(taken, 0, "new"));
  EXPECT_TRUE(rival.send(Flush{.fd = taken}));
  group.start(1);
  pause();
  heal_all(group);
  for (const std::size_t brick : {0U, 2U, 1U}) {
    set_reachable(brick, true);
    pause();
  }
  const auto written = holder.write(fd, 0, "bad");
  EXPECT_EQ(written ? Errno::ok : written.error().code, Errno::badfd);
  graph->stop();
  rival_graph->stop();
}

TEST_F(ThinArbiterTest, ALockOnOneBrickIsLostIfItsHolderHasMissedAChangeOfTheVote) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, miss_change_of_vote));
}

/// The holder keeps its connection to the thin arbiter, so no daemon can clear the record.
void delay_renewal_of_vote(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient holder(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(holder, "f", "old");
  const FdPtr fd = open_file(holder, "f");
  EXPECT_TRUE(holder.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
  group.stop(0);
  this_fiber::sleep_for(std::chrono::minutes(1));
  int renewals = 0;
  SimGroup::gate(*graph, 2).after = [&](std::string_view) {
    if (renewals++ == 0) this_fiber::sleep_for(std::chrono::seconds(30));
    return Errno::ok;
  };
  this_fiber::sleep_for(std::chrono::seconds(40));
  EXPECT_GT(renewals, 1);
  EXPECT_TRUE(holder.write(fd, 0, "new"));
  graph->stop();
}

TEST_F(ThinArbiterTest, ALockOnOneBrickOutlastsAPause) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, delay_renewal_of_vote));
}

/// The lease ends during the write, and the brick that has the change fails while the
/// client renews its vote.
void lose_brick_during_last_vote(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  GroupTest::settle();
  SimGroup::gate(*graph, 1).before = [](std::string_view) { return Errno::notconn; };
  bool is_writing = false;
  bool is_written = false;
  SimGroup::gate(*graph, 0).after = [&](std::string_view fop) {
    if (fop != Write::name) return Errno::ok;
    is_writing = true;
    this_fiber::sleep_for(std::chrono::seconds(5));
    is_writing = false;
    is_written = true;
    return Errno::ok;
  };
  SimGroup::gate(*graph, 2).after = [&](std::string_view) {
    while (is_writing) this_fiber::sleep_for(std::chrono::milliseconds(1));
    if (is_written && group.is_up(0)) {
      group.stop(0);
      this_fiber::sleep_for(std::chrono::milliseconds(10));
    }
    return Errno::ok;
  };
  EXPECT_FALSE(client.write(fd, 0, "new"));
  EXPECT_FALSE(group.is_up(0));
  graph->stop();
}

TEST_F(ThinArbiterTest, AWriteFailsIfItsOnlyBrickIsLostWhileTheClientWaitsForTheVote) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lose_brick_during_last_vote));
}

/// The lease ends and the other brick returns while the only reply is on its way.
void look_up_while_brick_returns(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  group.stop(1);
  GroupTest::settle();
  make_file(client, "f", "text");
  GroupTest::settle();
  SimGroup::gate(*graph, 0).after = [&](std::string_view fop) {
    if (fop != Lookup::name || group.is_up(1)) return Errno::ok;
    group.start(1);
    group.stop(2);
    group.start(2);
    GroupTest::settle();
    return Errno::ok;
  };
  const auto found = client.send(Lookup{.loc = Loc::of(client.root(), "f")});
  EXPECT_TRUE(found) << describe(found.error());
  EXPECT_TRUE(group.is_up(1));
  graph->stop();
}

TEST_F(ThinArbiterTest, ALateReplyCountsAlthoughTheOtherBrickHasReturned) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, look_up_while_brick_returns));
}

/// Shard removes the shards of a file when this lookup reports it gone.
TEST_F(ThinArbiterTest, AnUnlinkedFileIsNotReportedGoneWhileOneBrickHasItOpen) {
  for (const std::size_t restarted : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [&](SimGroup& group) {
      const auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(std::chrono::seconds(2));
      // The brick that will lose the file gets the vote.
      group.stop(1 - restarted);
      make_file(client, "missed", "");
      group.start(1 - restarted);
      settle();
      make_file(client, "f", "text");
      FdPtr fd = open_file(client, "f");
      Lookup look{.loc = Loc::of(fd->inode())};
      look.xdata.set_int(keys::unlinked_lookup, 1);
      EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f", fd->inode())}));
      settle();
      group.stop(restarted);
      group.start(restarted);
      settle();
      const auto found = client.send(look);
      EXPECT_TRUE(found && found->stat.nlink == 0);
      fd = {};
      this_fiber::sleep_for(deleted_files::keep_time + std::chrono::minutes(1));
      const auto gone = client.send(look);
      EXPECT_TRUE(!gone && (gone.error() == Errno::stale || gone.error() == Errno::noent));
      graph->stop();
    }));
}

TEST_F(ThinArbiterTest, AnUnlinkedFileOnTheOnlyCurrentBrickSurvivesAReconnection) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [&](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(std::chrono::seconds(2));
    group.stop(1);
    make_file(client, "f", "text");
    const FdPtr fd = open_file(client, "f");
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f", fd->inode())}));
    settle();
    group.start(1);
    group.stop(0);
    group.start(0);
    this_fiber::sleep_for(std::chrono::seconds(10));
    const auto read = client.read(fd);
    EXPECT_TRUE(read) << describe(read.error());
    EXPECT_TRUE(client.write(fd, 0, "more"));
    graph->stop();
  }));
}

/// The second brick was stale when the file was unlinked, and the first has lost it since.
void write_to_stale_sole_holder(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  GroupTest::settle();
  SimGroup::gate(*graph, 1).before = [](std::string_view fop) {
    return fop == Write::name ? Errno::io : Errno::ok;
  };
  EXPECT_TRUE(client.write(fd, 0, "new"));
  SimGroup::gate(*graph, 1).before = {};
  EXPECT_TRUE(client.read(fd));
  EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
  GroupTest::settle();
  group.stop(0);
  std::filesystem::remove(group.path(0) + "/.glusterfs/unlink/" + fd->gfid().text());
  group.start(0);
  this_fiber::sleep_for(std::chrono::seconds(10));
  const auto written = client.write(fd, 0, "one");
  EXPECT_EQ(written ? Errno::ok : written.error().code, Errno::stale);
  graph->stop();
}

/// Distribute looks for a migrated file on other subvolumes only after that error.
TEST_F(ThinArbiterTest, AnUnlinkedFileThatItsOnlyBrickCannotServeIsStale) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, write_to_stale_sole_holder));
}

/// The first brick has lost the unlinked file, and the thin arbiter fails during a write.
void lose_thin_arbiter_in_write_to_unlinked_file(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  GroupTest::settle();
  group.stop(0);
  EXPECT_TRUE(client.write(fd, 0, "new"));
  EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
  for (const auto& entry : std::filesystem::recursive_directory_iterator(group.path(0)))
    if (entry.path().filename() == fd->gfid().text() || entry.path().filename() == "f")
      std::filesystem::remove(entry.path());
  group.start(0);
  this_fiber::sleep_for(std::chrono::seconds(10));
  EXPECT_TRUE(client.read(fd));
  SimGroup::gate(*graph, 1).after = [&](std::string_view fop) {
    if (fop == Write::name && group.is_up(2)) group.stop(2);
    return Errno::ok;
  };
  const auto written = client.write(fd, 0, "one");
  EXPECT_TRUE(written || written.error() == Errno::notconn) << describe(written.error());
  graph->stop();
}

TEST_F(ThinArbiterTest, AnUnlinkedFileOnItsGoodBrickIsNotStaleWhenTheThinArbiterFails) {
  REQUIRE_BRICKS(
      simulate(1, {.has_thin_arbiter = true}, lose_thin_arbiter_in_write_to_unlinked_file));
}

TEST_F(ThinArbiterTest, AnIdleHolderKeepsItsLockWhenEitherBrickFails) {
  for (const std::size_t failing : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [&](SimGroup& group) {
      const auto graph = group.start_client();
      GroupClient holder(*graph, 1);
      this_fiber::sleep_for(std::chrono::seconds(2));
      make_file(holder, "f", "old");
      const FdPtr fd = open_file(holder, "f");
      EXPECT_TRUE(
          holder.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}}));
      settle();
      group.stop(failing);
      settle();
      EXPECT_TRUE(holder.write(fd, 0, "new"));
      graph->stop();
    }));
}

/// Reports to the client that the second brick lags.
bool leaves_second_brick(Graph& graph) {
  Gate& lagging = SimGroup::gate(graph, 1);
  lagging.seen.clear();
  CacheInvalidation report;
  report.xdata.set_int(lag::state, static_cast<std::int64_t>(lag::State::stalled));
  report.xdata.set_int(lag::timeout, lag::default_timeout_s);
  lagging.notify(*lagging.children().front(), report);
  this_fiber::sleep_for(std::chrono::seconds(1));
  return std::ranges::count(lagging.seen, Ipc::name) > 0;
}

/// The client has last read the record while it named the first brick, which has been healed since.
void lag_after_record_is_cleared(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(2));
  group.stop(0);
  make_file(client, "missed", "");
  SimGroup::gate(*graph, 2).before = [](std::string_view fop) {
    return fop == Xattrop::name ? Errno::io : Errno::ok;
  };
  GroupTest::settle();
  SimGroup::gate(*graph, 2).before = {};
  group.start(0);
  const auto daemon = GroupTest::start_daemon(group);
  this_fiber::sleep_for(std::chrono::seconds(30));
  daemon->stop();
  EXPECT_TRUE(leaves_second_brick(*graph)) << "the client keeps waiting";
  graph->stop();
}

TEST_F(ThinArbiterTest, AnOutdatedRecordDoesNotKeepAClientWaitingForALaggingBrick) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lag_after_record_is_cleared));
}

void lag_while_record_is_unreadable(SimGroup& group) {
  const auto graph = group.start_client();
  GroupTest::settle();
  SimGroup::gate(*graph, 2).before = [](std::string_view) { return Errno::io; };
  EXPECT_FALSE(leaves_second_brick(*graph));
  SimGroup::gate(*graph, 2).before = {};
  GroupTest::settle();
  EXPECT_TRUE(leaves_second_brick(*graph));
  graph->stop();
}

TEST_F(ThinArbiterTest, AClientLeavesALaggingBrickOnlyWithTheVoteForTheOther) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lag_while_record_is_unreadable));
}

/// The stale brick lacks the file, and the client needs the record to judge that.
void lock_while_daemon_holds_record(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  group.stop(1);
  make_file(client, "f", "text");
  const FdPtr fd = open_file(client, "f");
  group.start(1);
  const auto other = group.start_client();
  GroupTest::settle();
  Xlator& arbiter = SimGroup::gate(*other, 2);
  Call daemon{.pid = pids::self_heal, .lk_owner = LkOwner::from_number(9)};
  Lookup find{.loc = Loc::of(other->inodes().root(), "trusted.afr.vol-ta-2")};
  Inodelk whole{.loc = Loc::of(other->inodes().intern(arbiter.fop(daemon, find).value().stat)),
                .volume = "afr.ta.dom-notify",
                .cmd = LockCmd::setlkw,
                .flock = {.type = Flock::write}};
  EXPECT_TRUE(arbiter.fop(daemon, whole));
  Nursery later;
  later.spawn([&] {
    this_fiber::sleep_for(std::chrono::seconds(4));
    whole.flock.type = Flock::unlock;
    EXPECT_TRUE(arbiter.fop(daemon, whole));
  });
  const auto locked =
      client.send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}});
  EXPECT_TRUE(locked) << describe(locked.error());
  later.join();
  other->stop();
  graph->stop();
}

TEST_F(ThinArbiterTest, AClientWaitsForTheRecordWhileADaemonTriesToClearIt) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, lock_while_daemon_holds_record));
}

void restart_with_empty_directory(SimGroup& group, std::size_t brick) {
  group.stop(brick);
  for (const auto& entry : std::filesystem::directory_iterator(group.path(brick)))
    std::filesystem::remove_all(entry);
  group.start(brick);
  GroupTest::settle();
}

/// Returns what a new client finds in "d/f" while a brick is down: the content, or "unavailable".
std::string content_without_brick(SimGroup& group, std::size_t brick) {
  group.stop(brick);
  const auto graph = group.start_client();
  GroupClient client(*graph, 2);
  GroupTest::settle();
  const auto content = [&]() -> Result<std::string> {
    TRY(const Lookup::Reply directory, client.lookup("d"));
    return client.content(client.inode(directory.stat), "f");
  }();
  graph->stop();
  group.start(brick);
  if (content) return *content;
  return content.error() == Errno::notconn ? "unavailable" : describe(content.error());
}

/// Replaces the second brick as glusterd does, while the thin arbiter is down.
void replace_brick_without_thin_arbiter(SimGroup& group) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, make_directory(client, client.root(), "d"), "f", "text");
  GroupTest::settle();
  group.stop(2);
  restart_with_empty_directory(group, 1);
  Call call;
  Xlator& brick = SimGroup::gate(*graph, 1);
  Lookup look{.loc = Loc::of(client.root())};
  EXPECT_TRUE(brick.fop(call, look));
  Xattrop blame{.loc = Loc::of(client.root())};
  blame.dict.set_bytes(DictKey("trusted.afr.vol-client-1"),
                       std::string("\0\0\0\1\0\0\0\1\0\0\0\1", 12));
  EXPECT_TRUE(brick.fop(call, blame));
  graph->stop();
}

TEST_F(ThinArbiterTest, ANewBrickGetsNoVoteIfItsHealHasBegunWithoutTheThinArbiter) {
  for (const bool hides_index : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [&](SimGroup& group) {
      replace_brick_without_thin_arbiter(group);
      const auto daemon = start_daemon(group);
      SimGroup::gate(*daemon, 1).before = [](std::string_view fop) {
        const bool makes_file = fop == Mknod::name || fop == Create::name || fop == Put::name;
        return makes_file ? Errno::io : Errno::ok;
      };
      // A brick that does not list its index must not count as healed.
      for (const std::size_t brick : {0U, 1U})
        SimGroup::gate(*daemon, brick).on_reply = [&](Dict& xdata) {
          if (hides_index) xdata.erase(lag::pending);
        };
      settle();
      daemon->stop();
      EXPECT_TRUE(std::filesystem::is_empty(group.path(1) + "/d"));
      group.start(2);
      EXPECT_EQ(content_without_brick(group, 0), "unavailable");
      EXPECT_EQ(content_without_brick(group, 1), "text");
    }));
}

/// A thin arbiter that is lost can be removed from its volume only after the heal.
TEST_F(ThinArbiterTest, TheHealOfANewBrickFinishesWithoutTheThinArbiter) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [](SimGroup& group) {
    replace_brick_without_thin_arbiter(group);
    heal_all(group);
    EXPECT_TRUE(index_of(group.path(0)).empty() && index_of(group.path(1)).empty());
    group.start(2);
    EXPECT_EQ(content_without_brick(group, 0), "text");
  }));
}

TEST_F(ThinArbiterTest, AReplacedThinArbiterVotesOnlyAfterBothBricksAreHealed) {
  REQUIRE_BRICKS(simulate(1, {.has_thin_arbiter = true}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    const InodePtr directory = make_directory(client, client.root(), "d");
    const FdPtr fd = client.create(directory, "f").value().fd;
    EXPECT_TRUE(client.write(fd, 0, "old"));
    settle();
    group.stop(1);
    EXPECT_TRUE(client.write(fd, 0, "new"));
    settle();
    group.start(1);
    settle();
    restart_with_empty_directory(group, 2);
    EXPECT_EQ(client.content(directory, "f").value_or(""), "new");
    graph->stop();
    EXPECT_EQ(content_without_brick(group, 0), "unavailable");
    const auto daemon = start_daemon(group);
    settle();
    daemon->stop();
    EXPECT_EQ(content_without_brick(group, 0), "new");
  }));
}

}  // namespace
}  // namespace ashlar
