// Snapshots in the configuration: schedules and retention, restores, clones, and their storage.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/state/size/state_size.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/state/snapshot_options.h"
#include "glusterd/state/snapshot_retention.h"
#include "glusterd/state/state_text.h"
#include "glusterd/store/store.h"
#include "glusterd/store/volfile_set.h"
#include "protocol/json/bytes.h"
#include "tests/unit/glusterd/fixtures.h"

namespace ashlar::glusterd {
namespace {

Gfid numbered_id(std::int64_t number) {
  Gfid id;
  for (std::size_t i = 0; i < 8; ++i) id.bytes[i] = static_cast<std::uint8_t>(number >> (8 * i));
  return id;
}

BeginSnapshot begin_at(std::int64_t time_s, bool is_scheduled = false) {
  return {{.name = "s" + std::to_string(time_s),
           .id = numbered_id(time_s),
           .created_s = time_s,
           .origin = {.name = "rep3"},
           .is_scheduled = is_scheduled}};
}

void finish_capture(ClusterState& state, const BeginSnapshot& begun) {
  const std::vector<Gfid> expired = expired_snapshots(state, begun.snapshot);
  must(state, FinishSnapshot{.id = begun.snapshot.id, .expired = expired});
  for (const Gfid& id : expired) {
    const auto& bricks = state.snapshot_catalog.find(id)->pending_bricks;
    must(state, FinishSnapshotBricks{.id = id, .bricks = {bricks.begin(), bricks.end()}});
  }
}

ClusterState with_snapshot_s1() {
  ClusterState state = two_volumes();
  must(state, StartVolume{.volume = "rep3"});
  must(state, begin_at(1));
  finish_capture(state, begin_at(1));
  return state;
}

TEST(SnapshotSchedule, KeepsTheRightSnapshotsOverSixtyDays) {
  constexpr std::int64_t hour = 3600, day = 24 * hour, monday = 1767571200;  // 2026-01-05
  ClusterState state = with_snapshot_s1();
  must(state,
       ScheduleSnapshots{
           "rep3", {.interval_s = hour, .keep = {{"hourly", 24}, {"daily", 7}, {"weekly", 4}}}});
  for (std::int64_t time_s = monday; time_s < monday + 60 * day; time_s += hour) {
    must(state, begin_at(time_s, true));
    // Two more nodes try, during the capture and after it.
    ASSERT_FALSE(state.apply(begin_at(time_s + 1, true)));
    finish_capture(state, begin_at(time_s, true));
    ASSERT_FALSE(state.apply(begin_at(time_s + 2, true)));
  }
  // Day 59 is a Thursday. The Sundays before it are days 55, 48 and 41.
  std::vector<std::int64_t> expected = {1}, kept;
  for (const int number : {41, 48, 53, 54, 55, 56, 57, 58})
    expected.push_back(monday + number * day + 23 * hour);
  for (int number = 0; number < 24; ++number) expected.push_back(monday + 59 * day + number * hour);
  kept.reserve(expected.size());
  for (const Snapshot& one : state.snapshot_catalog.list) kept.push_back(one.created_s);
  EXPECT_EQ(kept, expected);
}

TEST(Snapshots, AreUnaffectedByALateEndOfTheirCapture) {
  ClusterState state = with_snapshot_s1();
  must(state, EndCapture{numbered_id(1)});
  must(state, begin_at(2));
  must(state, EndCapture{numbered_id(2)});
  EXPECT_NE(refusal(state, FinishSnapshot{numbered_id(2)}), "");
  EXPECT_EQ(snapshot_count(state, "rep3"), 1U);
  ClusterState peer = empty_state();
  ASSERT_TRUE(decode(encode(state), peer));
  EXPECT_EQ(peer.snapshot_catalog, state.snapshot_catalog);
}

TEST(Snapshots, InheritAccessRulesButNoFeaturesThatChangeFiles) {
  ClusterState state = with_snapshot_s1();
  must(state, SetOptions{"rep3", {{"auth.allow", "10.0.0.1"}, {"features.worm", "on"}}});
  const Volume served = snapshot_volume(state, *state.snapshot_catalog.find("s1"));
  EXPECT_EQ(served.options.at("auth.allow"), "10.0.0.1");
  EXPECT_FALSE(served.options.contains("features.worm"));
}

TEST(Snapshots, MayLackOnlyBricksThatTheirSetCanDoWithout) {
  ClusterState state = with_snapshot_s1();
  must(state, StartVolume{.volume = "dist"});
  BeginSnapshot begun = begin_at(2);
  begun.snapshot.missing_bricks = {"solo:/bricks/rep3/b1", "solo:/bricks/rep3/b2"};
  EXPECT_TRUE(refusal(state, begun).contains("rep3/b1 is not running"));
  begun.snapshot.missing_bricks = {"solo:/bricks/rep3/b1"};
  EXPECT_EQ(refusal(state, begun), "");
  begun.snapshot.origin.name = "dist";
  begun.snapshot.missing_bricks = {"solo:/bricks/dist/b2"};
  EXPECT_TRUE(refusal(state, begun).contains("dist/b2 is not running"));
}

TEST(Snapshots, AreRestoredOntoBricksThatHaveChangedPlaces) {
  ClusterState state = with_snapshot_s1();
  must(state, ReplaceBrick{"rep3", "solo:/bricks/rep3/b1", brick("/new"), {"solo"}});
  must(state, ReplaceBrick{"rep3", "solo:/bricks/rep3/b2", brick("/bricks/rep3/b1"), {"solo"}});
  must(state, StopVolume{.volume = "rep3"});
  // The command of an earlier release keeps its result.
  EXPECT_TRUE(refusal(state, RestoreSnapshot{"s1", numbered_id(9)}).contains("have changed"));
  must(state, RestoreSnapshot{"s1", numbered_id(9), true});
  const Snapshot& snapshot = *state.snapshot_catalog.find(numbered_id(1));
  std::vector<bool> have_copy;
  for (const Brick& one : state.find("rep3")->volume.bricks) {
    EXPECT_EQ(state.snapshot_catalog.pending_restore("rep3", one), &snapshot);
    have_copy.push_back(has_captured(snapshot, one));
  }
  EXPECT_EQ(have_copy, std::vector<bool>({false, false, true}));
  EXPECT_EQ(involved_bricks(snapshot).size(), snapshot.pending_bricks.size());
}

TEST(Snapshots, WithoutRecordedOptionsUseThoseOfTheVolume) {
  ClusterState state = with_snapshot_s1();
  must(state, SetBitrot{"rep3", "enable", ""});
  const Snapshot& old = *state.snapshot_catalog.find("s1");
  EXPECT_EQ(snapshot_volume(state, old).options.at("features.scrub"), "pause");
  EXPECT_EQ(clone_settings(state, old).options.at("features.bitrot"), "on");
}

TEST(Snapshots, RestoreAndCloneSurviveARestartOrDoNotHappen) {
  const TempDir directory;
  DiskOps disk;
  Store store(disk, directory.path());
  ASSERT_TRUE(store.load(this_node));
  ClusterState state = with_snapshot_s1();
  must(state, ActivateSnapshot{"s1", true});
  must(state, BeginSnapshot{{.name = "copy", .id = numbered_id(7), .clone_of = numbered_id(1)}});
  must(state, FinishClone{numbered_id(7), "user", "password"});
  must(state, EndCapture{numbered_id(7)});
  must(state, StopVolume{.volume = "rep3"});
  ASSERT_TRUE(store.save(state, {.volumes = {"rep3", "copy"}, .snapshots = true}));
  must(state, RestoreSnapshot{"s1", numbered_id(9)});

  ASSERT_TRUE(store.save(state, {.snapshots = true}));  // a crash before `info` is written
  ClusterState loaded = *Store(disk, directory.path()).load(this_node);
  EXPECT_NE(loaded.snapshot_catalog.find("s1"), nullptr);
  ASSERT_TRUE(store.save(state, {.volumes = {"rep3"}}));
  loaded = *Store(disk, directory.path()).load(this_node);
  EXPECT_EQ(loaded.snapshot_catalog, state.snapshot_catalog);

  const VolfileSet files = make_volfiles(loaded.find("copy")->volume, this_node, "/");
  EXPECT_TRUE(files.at("copy.tcp-fuse.vol").contains("volume rep3-replicate-0"));
  EXPECT_TRUE(files.at("copy.tcp-fuse.vol").contains("rep3-client-0,rep3-client-1"));
}

ClusterState with_quota_limits(int count) {
  ClusterState state = two_volumes();
  must(state, StartVolume{.volume = "rep3"});
  must(state, SwitchQuota{"rep3", true});
  SetQuotaLimits command{.volume = "rep3", .quota_version = 1, .limits = {}};
  for (int i = 1; i <= count; ++i)
    command.limits.push_back({.account = numbered_id(i).text(), .hard = 1 << 30, .name = "/claim"});
  must(state, command);
  return state;
}

BeginSnapshot begin_with_limits(std::int64_t number) {
  BeginSnapshot command = begin_at(number);
  command.snapshot.has_options = true;
  return command;
}

void add_snapshots(ClusterState& state, int first, int last) {
  for (int number = first; number <= last; ++number) {
    must(state, begin_with_limits(number));
    must(state, FinishSnapshot{.id = numbered_id(number)});
  }
}

/// Counts the bytes that are written, and fails all writes and renames after `steps_left` of them.
class MeteredDisk final : public FileOps {
 public:
  std::size_t bytes = 0;
  int steps_left = 1000000;

  Result<Void> make_directory(const std::string& path, mode_t mode) override {
    return disk_.make_directory(path, mode);
  }
  Result<Void> write_file(const std::string& path, std::string_view text, mode_t mode) override {
    bytes += text.size();
    if (--steps_left >= 0) return disk_.write_unsynced(path, text, mode);
    TRY_VOID(disk_.write_unsynced(path, "torn", mode));
    return fail(Errno::io);
  }
  Result<Void> write_unsynced(const std::string& path, std::string_view text,
                              mode_t mode) override {
    return write_file(path, text, mode);
  }
  Result<Void> append_file(const std::string&, std::string_view) override {
    return fail(Errno::io);
  }
  Result<Void> append_unsynced(const std::string&, std::string_view) override {
    return fail(Errno::io);
  }
  Result<Void> truncate_file(const std::string& path, std::size_t bytes) override {
    return disk_.truncate_file(path, bytes);
  }
  Result<Void> rename(const std::string& from, const std::string& to) override {
    return --steps_left >= 0 ? disk_.rename(from, to) : fail(Errno::io);
  }
  Result<Void> sync_directory(const std::string&) override { return Void{}; }
  Result<Void> remove_file(const std::string& path) override { return disk_.remove_file(path); }
  Result<Void> remove_directory(const std::string& path) override {
    return disk_.remove_directory(path);
  }
  Result<Void> sync_all(const std::string&) override { return Void{}; }

 private:
  DiskOps disk_;
};

TEST(LargeCatalog, ASnapshotWritesNoMoreThanAnEarlierOneAndSurvivesACrashAtEachStep) {
  const TempDir directory;
  MeteredDisk disk;
  Store store(disk, directory.path());
  ASSERT_TRUE(store.load(this_node));
  const auto stored = [&] { return Store(disk, directory.path()).read().value().snapshot_catalog; };
  ClusterState state = with_quota_limits(40);
  std::map<int, std::size_t> bytes;
  for (int number = 1; number <= 30; ++number) {
    add_snapshots(state, number, number);
    disk.bytes = 0;
    ASSERT_TRUE(store.save(state, {.snapshots = true}));
    bytes[number] = disk.bytes;
    if (number == 1) {  // earlier releases can read a small catalog
      EXPECT_EQ(text_of(directory.path() + "/pool/snapshots.json"), encode(state.snapshot_catalog));
    }
  }
  EXPECT_LT(bytes[30], bytes[8] * 11 / 10);

  const SnapshotCatalog before = state.snapshot_catalog;
  must(state, begin_with_limits(31));
  must(state, FinishSnapshot{.id = numbered_id(31), .expired = {numbered_id(1)}});
  for (int steps = 0; steps < 4; ++steps) {
    disk.steps_left = steps;
    ASSERT_FALSE(store.save(state, {.snapshots = true}));
    EXPECT_EQ(stored(), before);
  }
  disk.steps_left = 1000;
  ASSERT_TRUE(store.save(state, {.snapshots = true}));
  EXPECT_EQ(stored(), state.snapshot_catalog);
  EXPECT_EQ(list_directory(directory.path() + "/pool/snapshots")->size(), 31U);
}

TEST(LargeCatalog, HasEachListOnce) {
  ClusterState state = with_quota_limits(100);
  add_snapshots(state, 1, 10);
  must(state, SetQuotaLimits{"rep3", 1, {{.account = "user:7", .hard = 1}}});
  add_snapshots(state, 11, 20);
  EXPECT_EQ(state.snapshot_catalog.find("s10")->quota_limits->size(), 100U);
  const std::string shared = encode(state);
  EXPECT_LT(shared.size(), encode(state.snapshot_catalog).size() / 3);
  ClusterState decoded;
  ASSERT_TRUE(decode(shared, decoded));
  EXPECT_EQ(decoded.snapshot_catalog, state.snapshot_catalog);
}

TEST(QuotaFile, HasTheTextOfTheCommand) {
  const TempDir directory;
  MeteredDisk disk;
  Store store(disk, directory.path());
  ASSERT_TRUE(store.load(this_node));
  ClusterState state = with_quota_limits(2);
  must(state,
       SetQuotaLimits{
           "rep3", 1, {{"user:1", true, 5, 80, "a\"\\\n"}, {"user:2", false, 5, -1, "\xe9"}}});
  ASSERT_TRUE(store.save(state, {.volumes = {"rep3"}}));
  EXPECT_EQ(text_of(directory.path() + "/vols/rep3/quota.json"),
            encode(SetQuotaLimits{"rep3", 1, *state.find("rep3")->quota_limits}));
}

}  // namespace
}  // namespace ashlar::glusterd
