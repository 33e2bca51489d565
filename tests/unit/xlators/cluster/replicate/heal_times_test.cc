// The ctime that heal leaves. Caches rely on it to recognize an unchanged object.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using HealTimesTest = GroupTest;

template <class F>
Result<typename F::Reply> send_to_brick(Graph& graph, std::size_t brick, F op) {
  Call call;
  return static_cast<Xlator&>(SimGroup::gate(graph, brick)).fop(call, op);
}

FileTime ctime_on(Graph& graph, std::size_t brick, const InodePtr& inode) {
  const auto found = send_to_brick(graph, brick, Lookup{.loc = Loc::of(inode)});
  EXPECT_TRUE(found);
  return found ? found->stat.ctime : FileTime();
}

/// Leaves the mark of a client that has died during a change. `word` is 0 for data, 2 for entries.
void mark_dirty(Graph& graph, const InodePtr& inode, std::size_t word, std::size_t bricks = 3) {
  std::string counters(12, '\0');
  counters[(word * 4) + 3] = 1;
  Xattrop mark{.loc = Loc::of(inode)};
  mark.dict.set_bytes(DictKey("trusted.afr.dirty"), counters);
  for (std::size_t brick = 0; brick < bricks; ++brick)
    EXPECT_TRUE(send_to_brick(graph, brick, mark));
}

/// A client may have cached the content of any replica, together with the times that all have.
void heal_interrupted_write(SimGroup& group, std::uint64_t size) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(1));
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  EXPECT_TRUE(client.send(Ftruncate{.fd = fd, .offset = size}));
  this_fiber::sleep_for(std::chrono::seconds(3));
  const InodePtr file = fd->inode();
  mark_dirty(*graph, file, 0);
  EXPECT_TRUE(send_to_brick(
      *graph, 0, Write{.fd = Fd::anonymous(file, O_RDWR), .data = Payload(IoBuf::copy_of("new"))}));
  const FileTime cached = ctime_on(*graph, 0, file);
  heal_all(group);
  EXPECT_TRUE(index_of(group.path(0)).empty());
  const FileTime healed = ctime_on(*graph, 0, file);
  EXPECT_TRUE(healed > cached);
  EXPECT_TRUE(ctime_on(*graph, 1, file) == healed && ctime_on(*graph, 2, file) == healed);
  graph->stop();
}

TEST_F(HealTimesTest, AFileGetsANewCtimeWhenHealResolvesAnInterruptedWrite) {
  for (const std::uint64_t size : {3U, 5U << 20U})
    REQUIRE_BRICKS(simulate(1, {.has_times = true},
                            [&](SimGroup& group) { heal_interrupted_write(group, size); }));
}

/// The first brick was killed before a post-op for the data (`word` 0) or the attributes (1).
void heal_replica_with_old_times(SimGroup& group, std::size_t word) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(1));
  make_file(client, "f", "text");
  const InodePtr file = open_file(client, "f")->inode();
  this_fiber::sleep_for(std::chrono::seconds(3));
  mark_dirty(*graph, file, word, 1);
  const FileTime time{.sec = ctime_on(*graph, 0, file).sec + 1};
  Setattr later{.loc = Loc::of(file), .valid = setattr_valid::ctime | setattr_valid::mtime};
  later.stbuf.ctime = later.stbuf.mtime = time;
  for (const std::size_t brick : {1U, 2U}) EXPECT_TRUE(send_to_brick(*graph, brick, later));
  heal_all(group);
  for (const std::size_t brick : {0U, 1U, 2U}) {
    const auto found = send_to_brick(*graph, brick, Lookup{.loc = Loc::of(file)});
    EXPECT_TRUE(found && found->stat.mtime == time && found->stat.ctime == time)
        << "word " << word << ", brick " << brick;
  }
  graph->stop();
}

TEST_F(HealTimesTest, AKilledReplicaDoesNotChangeTheTimesOfTheOthers) {
  for (const std::size_t word : {0U, 1U})
    REQUIRE_BRICKS(simulate(1, {.has_times = true},
                            [&](SimGroup& group) { heal_replica_with_old_times(group, word); }));
}

/// A change with a stamp from a slow clock advances only the ctime, and so does its rollback.
TEST_F(HealTimesTest, AllReplicasOfADirectoryGetTheCtimeOfAChangeThatWasRolledBack) {
  REQUIRE_BRICKS(simulate(1, {.has_times = true}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(std::chrono::seconds(1));
    const InodePtr directory = make_directory(client, client.root(), "d");
    this_fiber::sleep_for(std::chrono::seconds(3));
    mark_dirty(*graph, directory, 2);
    Setattr later{.loc = Loc::of(directory), .valid = setattr_valid::ctime};
    later.stbuf.ctime = {.sec = ctime_on(*graph, 1, directory).sec + 1};
    EXPECT_TRUE(send_to_brick(*graph, 1, later));
    heal_all(group);
    for (const std::size_t brick : {0U, 1U, 2U})
      EXPECT_TRUE(ctime_on(*graph, brick, directory) == later.stbuf.ctime) << brick;
    graph->stop();
  }));
}

/// Shard stores the mtime of a file through an anonymous fd.
TEST_F(HealTimesTest, TheMtimeOfAnUnlinkedFileIsSetAlthoughABrickHasDroppedTheFile) {
  REQUIRE_BRICKS(simulate(1, {.has_times = true}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(std::chrono::seconds(1));
    make_file(client, "f", "text");
    const FdPtr fd = open_file(client, "f");
    EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f", fd->inode())}));
    group.stop(2);
    group.start(2);
    settle();
    const auto set = client.send(Fsetattr{.fd = Fd::anonymous(fd->inode(), O_RDWR),
                                          .stbuf = {.mtime = {.sec = 1000}},
                                          .valid = setattr_valid::mtime});
    EXPECT_TRUE(set) << describe(set.error());
    graph->stop();
  }));
}

/// The last brick is stale for the data (`word` 0) or the attributes (1), and has the latest ctime.
void heal_sink_with_later_ctime(SimGroup& group, std::size_t word, std::uint64_t size) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(std::chrono::seconds(1));
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  EXPECT_TRUE(client.send(Ftruncate{.fd = fd, .offset = size}));
  this_fiber::sleep_for(std::chrono::seconds(3));
  const InodePtr file = fd->inode();
  std::string counters(12, '\0');
  counters[(word * 4) + 3] = 1;
  Xattrop blame{.loc = Loc::of(file)};
  blame.dict.set_bytes(DictKey("trusted.afr." + SimGroup::child(2)), counters);
  for (const std::size_t brick : {0U, 1U}) EXPECT_TRUE(send_to_brick(*graph, brick, blame));
  Setattr later{.loc = Loc::of(file), .valid = setattr_valid::ctime};
  later.stbuf.ctime = {.sec = ctime_on(*graph, 0, file).sec + 1};
  EXPECT_TRUE(send_to_brick(*graph, 2, later));
  heal_all(group);
  for (const std::size_t brick : {0U, 1U, 2U})
    EXPECT_TRUE(ctime_on(*graph, brick, file) == later.stbuf.ctime)
        << "brick " << brick << ", word " << word << ", size " << size;
  graph->stop();
}

TEST_F(HealTimesTest, AllReplicasOfAFileGetTheCtimeOfAFailedChangeThatReachedOnlyTheSink) {
  for (const std::size_t word : {0U, 1U})
    for (const std::uint64_t size : {3U, 200'000U})
      REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
        heal_sink_with_later_ctime(group, word, size);
      }));
}

/// The client's call begins when heal has read the source's times, and is about to set them.
void set_mtime_during_heal(SimGroup& group, bool is_directory) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "old");
  const InodePtr object =
      is_directory ? make_directory(client, client.root(), "d") : open_file(client, "f")->inode();
  GroupTest::settle();
  group.stop(2);
  GroupTest::settle();
  if (is_directory)
    make_directory(client, object, "inner");
  else
    EXPECT_TRUE(client.write(open_file(client, "f"), 5U << 20U, "new"));
  group.start(2);
  GroupTest::settle();
  Setattr stamp{.loc = Loc::of(object), .valid = setattr_valid::mtime};
  Nursery callers;
  const auto daemon = GroupTest::start_daemon(group);
  bool has_merged_times = false;
  SimGroup::gate(*daemon, 2).before = [&](std::string_view fop) {
    // The last of these calls falls into the heal of `object`, which is then no longer listed.
    const std::vector<std::string> listed = index_of(group.path(0));
    if (std::exchange(has_merged_times, fop == "setxattr") && fop == "setattr" &&
        std::ranges::any_of(listed,
                            [&](const auto& one) { return one.contains(object->gfid().text()); })) {
      ++stamp.stbuf.mtime.sec;
      callers.spawn([&] { EXPECT_TRUE(client.send(stamp)); });
      this_fiber::sleep_for(std::chrono::milliseconds(100));
    }
    return Errno::ok;
  };
  this_fiber::sleep_for(std::chrono::seconds(10));
  callers.join();
  daemon->stop();
  for (const std::size_t brick : {0U, 1U, 2U})
    EXPECT_EQ(send_to_brick(*graph, brick, Lookup{.loc = stamp.loc}).value().stat.mtime.sec,
              stamp.stbuf.mtime.sec)
        << "brick " << brick << (is_directory ? ", directory" : ", file");
  graph->stop();
}

TEST_F(HealTimesTest, HealDoesNotUndoAnMtimeThatAClientSetsMeanwhile) {
  for (const bool is_directory : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_times = true},
                            [&](SimGroup& group) { set_mtime_during_heal(group, is_directory); }));
}

/// The change begins when the heal of the attributes is about to set the times that it has read.
void change_content_during_heal(SimGroup& group, bool is_directory) {
  const auto graph = group.start_client();
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", "old");
  const FdPtr fd = open_file(client, "f");
  const Loc loc = Loc::of(is_directory ? make_directory(client, client.root(), "d") : fd->inode());
  GroupTest::settle();
  group.stop(2);
  GroupTest::settle();
  EXPECT_TRUE(client.send(Setattr{.loc = loc, .valid = setattr_valid::mtime}));
  group.start(2);
  GroupTest::settle();
  Nursery callers;
  const auto daemon = GroupTest::start_daemon(group);
  int setattrs = 0;
  SimGroup::gate(*daemon, 2).before = [&](std::string_view fop) {
    if (fop != "setattr" || ++setattrs != 2) return Errno::ok;
    callers.spawn([&] {
      EXPECT_TRUE(is_directory ? client.mkdir(loc.inode, "inner").has_value()
                               : client.write(fd, 0, "new").has_value());
    });
    this_fiber::sleep_for(std::chrono::milliseconds(100));
    return Errno::ok;
  };
  GroupTest::settle();
  callers.join();
  daemon->stop();
  for (const std::size_t brick : {0U, 1U, 2U})
    EXPECT_GT(send_to_brick(*graph, brick, Lookup{.loc = loc}).value().stat.mtime.sec, 0)
        << "brick " << brick << (is_directory ? ", directory" : ", file");
  graph->stop();
}

TEST_F(HealTimesTest, TheHealOfAttributesDoesNotUndoTheMtimeOfAConcurrentChange) {
  for (const bool is_directory : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
      change_content_during_heal(group, is_directory);
    }));
}

/// Heal cannot reach an unlinked file, and shard cannot count in a file that stays dirty.
TEST_F(HealTimesTest, AnOpenFileThatIsUnlinkedRightAfterAChangeByNameDoesNotStayDirty) {
  REQUIRE_BRICKS(simulate(1, {.has_times = true}, [](SimGroup& group) {
    const auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(std::chrono::seconds(1));
    make_file(client, "f", "text");
    const FdPtr fd = open_file(client, "f");
    group.stop(0);
    settle();
    const Loc name = Loc::of(client.root(), "f", fd->inode());
    EXPECT_TRUE(client.send(Setattr{.loc = name, .valid = setattr_valid::mtime}));
    for (const std::size_t brick : {1U, 2U})
      EXPECT_TRUE(send_to_brick(*graph, brick, Unlink{.loc = name}));
    settle();
    const std::string dirty = "trusted.afr.dirty";
    const auto counters = send_to_brick(*graph, 1, Fgetxattr{.fd = fd, .name_ = dirty});
    EXPECT_EQ(counters.value().dict.get_bytes(dirty), std::string(12, '\0'));
    graph->stop();
  }));
}

}  // namespace
}  // namespace ashlar
