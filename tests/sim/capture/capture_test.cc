// Simulates snapshots of one brick (docs/internals/snapshots.md):
//   capture_sim [--seeds FIRST-LAST] [options of GoogleTest]
#include <dirent.h>
#include <dlfcn.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>
#include <sstream>
#include <string>

#include "glusterd/snapshots/brick_copies.h"
#include "tests/sim/capture/simulated_brick.h"
#include "tests/sim/file_system.h"
#include "tests/unit/xlators/grouped_write.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;
using Description = SimulatedBrick::Description;
namespace fs = std::filesystem;

unsigned long long first_seed = 1, last_seed = 10;
/// Runs on the fiber that lists the directory, and may suspend.
std::function<void(int directory)> before_readdir;

/// A running brick, and the path of its snapshot.
struct History {
  History(SimLane& sim_lane, std::uint64_t seed) : lane(sim_lane), random(seed) {}

  /// Takes the snapshot while `writers` fibers change the brick. Returns the brick at the pause.
  Description capture_under_load(int writers, std::uint64_t offset_max) {
    for (int i = 0; i < 100; ++i) brick->change_randomly(random, offset_max);
    bool is_over = false;
    Nursery nursery;
    for (int i = 0; i < writers; ++i)
      nursery.spawn([&] {
        while (!is_over) brick->change_randomly(random, offset_max);
      });
    EXPECT_EQ(brick->ask("prepare", copy), "prepared");
    this_fiber::sleep_for(5ms);
    EXPECT_EQ(brick->ask("pause", copy), "paused");
    Description expected = brick->describe();
    EXPECT_EQ(brick->ask("resume", copy), "copying");
    EXPECT_EQ(brick->wait_for_copy(copy), "done");
    is_over = true;
    nursery.join();
    return expected;
  }
  void begin_copy() {
    for (const char* request : {"prepare", "pause"}) brick->ask(request, copy);
    EXPECT_EQ(brick->ask("resume", copy), "copying");
  }
  void expect_content(const std::string& path, const Description& expected) {
    ASSERT_TRUE(fs::exists(path));
    Description found = SimulatedBrick(lane, path).describe();
    for (const auto& [name, text] : expected) EXPECT_EQ(found[name], text) << name;
    for (const auto& [name, text] : found) EXPECT_TRUE(expected.contains(name)) << name;
  }

  SimLane& lane;
  RandomStream random;
  TemporaryBrick directory;
  const std::string& path = directory.path();
  const Gfid id = lane.new_gfid();
  const std::string copy = capture::snapshot_path(path, id);
  std::optional<FileSystem> disk;
  std::optional<SimulatedBrick> brick;
};

void simulate(const std::function<void(History&)>& body, std::uint64_t seed = 1) {
  SimLane lane(seed);
  History history(lane, seed);
  if (!history.directory.exists()) GTEST_SKIP() << "needs root and a file system with xattrs";
  lane.spawn([&] {
    history.brick.emplace(lane, history.path);
    body(history);
    history.brick.reset();
  });
  lane.run();
}

void simulate_seeds(const std::function<void(History&)>& body) {
  for (auto seed = first_seed; seed <= last_seed && !testing::Test::HasFailure(); ++seed) {
    simulate(body, seed);
    if (testing::Test::HasFailure()) std::printf("seed %llu failed\n", seed);
  }
}

TEST(Capture, EqualsTheBrickAtThePause) {
  simulate_seeds([](History& h) {
    // Large offsets give files of several pieces.
    h.expect_content(h.copy, h.capture_under_load(4, h.random.one_in(3) ? 13'000'000 : 60'000));
  });
}

TEST(Capture, KeepsTheOldBytesOfEachRangeOfAGroupedWrite) {
  simulate([](History& h) {
    const FdPtr fd = h.brick->create(h.brick->at("f"), 1);
    const WriteParts parts = {{0, "A"}, {40'000'000, "B"}, {80'000'000, "C"}};
    for (const std::uint64_t offset : {20'000'000, 40'000'000, 60'000'000, 80'000'000, 99'000'000})
      h.brick->write(fd, offset, 1);
    const auto byte_at = [](const std::string& brick, std::uint64_t offset) {
      return std::ifstream(brick + "/f").seekg(static_cast<std::streamoff>(offset)).get();
    };
    std::map<std::uint64_t, int> expected;
    for (const auto& part : parts) expected[part.first] = byte_at(h.path, part.first);
    h.begin_copy();
    EXPECT_TRUE(h.brick->send(grouped_write(fd, parts)));
    EXPECT_EQ(h.brick->wait_for_copy(h.copy), "done");
    for (const auto& [offset, byte] : expected) EXPECT_EQ(byte_at(h.copy, offset), byte) << offset;
  });
}

/// Random histories hardly ever change a name within the crawl's reading of a batch of entries.
TEST(Capture, KeepsTheOldObjectsOfNamesThatChangeDuringTheListing) {
  for (int entries_read = 0; entries_read < 6; ++entries_read)
    simulate([&](History& h) {
      for (const char* name : {"a", "b", "c"}) h.brick->create(h.brick->at(name), 9);
      const Description expected = h.brick->describe();
      h.begin_copy();
      int calls = 0;
      before_readdir = [&](int directory) {
        if (!fs::equivalent(path_of_descriptor(directory), h.path) || calls++ != entries_read)
          return;
        for (const char* name : {"a", "c", "new"}) {
          (void)h.brick->send(Unlink{.loc = h.brick->at(name)});
          EXPECT_TRUE(h.brick->create(h.brick->at(name), 5));
        }
      };
      EXPECT_EQ(h.brick->wait_for_copy(h.copy), "done");
      before_readdir = nullptr;
      EXPECT_GT(calls, entries_read);
      h.expect_content(h.copy, expected);
    });
}

TEST(Capture, IsCompleteOrAbsentAfterAPowerLossAndSoIsARestore) {
  simulate_seeds([](History& h) {
    h.disk.emplace(h.path, h.random.fork());
    for (int i = 0; i < 40; ++i) h.brick->change_randomly(h.random, 60'000);
    const Description expected = h.brick->describe();
    const auto reboot = [&] {
      h.disk->is_brick_killed = true;
      h.brick.reset();
      h.disk->is_brick_killed = false;
      h.disk->restore_power();
    };
    h.begin_copy();
    h.disk->expect_power_loss(h.random.below(40));
    const bool is_acknowledged = !h.random.one_in(4) && h.brick->wait_for_copy(h.copy) == "done";
    if (!is_acknowledged) this_fiber::sleep_for(Nanos(h.random.below(15'000'000)));
    h.disk->cut_power();
    reboot();
    if (!is_acknowledged && !fs::exists(h.copy)) {
      EXPECT_TRUE(capture::remove_copy(h.copy));
      EXPECT_TRUE(fs::is_empty(h.path + "/.glusterfs/snaps"));
      return;
    }
    h.brick.emplace(h.lane, h.path);
    for (int i = 0; i < 20; ++i) h.brick->change_randomly(h.random, 60'000);
    h.brick.reset();
    fs::create_directory(h.path + "/.glusterfs/journal");
    // The power fails right after one of the commits of the restore. The model works on the live
    // directory, so the restore runs to its end first.
    h.disk->expect_power_loss(1 + h.random.below(540));
    std::uint64_t commits = h.random.below(6);
    std::optional<TreeImage> interrupted;
    h.disk->on_commit = [&] {
      if (commits-- != 0) return;
      interrupted = TreeImage::of(h.path);
      for (const auto& [name, ino] : interrupted->names)
        if (TreeImage::Node& node = interrupted->nodes.at(ino); S_ISREG(node.st.st_mode)) {
          node.data.resize(node.st.st_size);
          std::ifstream(h.path + name).read(node.data.data(), node.st.st_size);
        }
    };
    ASSERT_TRUE(capture::restore_brick(h.path, h.id));
    h.disk->on_commit = nullptr;
    h.disk->cut_power();
    reboot();
    if (interrupted) {
      interrupted->write_to(h.path);
      // An image does not record whether an empty handle directory exists.
      for (int i = 0; i < 256; ++i) ::rmdir(fmt::format("{}/.glusterfs/{:02x}", h.path, i).c_str());
      ASSERT_TRUE(capture::restore_brick(h.path, h.id));
    }
    EXPECT_FALSE(fs::exists(h.path + "/.glusterfs/journal"));
    EXPECT_TRUE(capture::remove_replaced(h.path));
    EXPECT_TRUE(fs::is_empty(h.path + "/.glusterfs/snaps"));
    EXPECT_TRUE(capture::restore_brick(h.path, h.id));
    h.disk.reset();
    h.expect_content(h.path, expected);
  });
}

TEST(Capture, ChangesContinueAndTheCopyGoesWhenResumeDoesNotArrive) {
  simulate([](History& h) {
    for (const char* request : {"prepare", "pause"}) h.brick->ask(request, h.copy);
    const Nanos paused_at = h.lane.now();
    EXPECT_TRUE(h.brick->create(h.brick->at("f"), 1));
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(h.lane.now() - paused_at), 5s);
    EXPECT_NE(h.brick->ask("resume", h.copy).find("paused for too long"), std::string::npos);
    this_fiber::sleep_for(1s);
    EXPECT_TRUE(fs::is_empty(h.path + "/.glusterfs/snaps"));
    EXPECT_NE(h.brick->ask("prepare", h.path + "/x").find("not the path"), std::string::npos);
    EXPECT_EQ(capture::restore_brick(h.path, h.id).error(), Errno::noent);
    EXPECT_TRUE(fs::exists(h.path + "/f"));
  });
}

TEST(Capture, FlagsLockedObjectsForHealInTheCopyOnly) {
  simulate([](History& h) {
    const ClientPtr client(new Client("client"));
    Entrylk lock{.loc = Loc::of(h.brick->root()), .volume = "v-replicate-0", .basename = "name"};
    ASSERT_TRUE(h.brick->send(lock, client));
    const Gfid blamed = h.brick->send(Mkdir{.loc = h.brick->at("d"), .mode = 0755})->stat.gfid;
    const std::string entries = std::string(11, '\0') + '\1', blame = "trusted.afr.v-client-1";
    Xattrop raise{.loc = Loc::of(h.brick->inode(blamed))};
    raise.dict.set_bytes(DictKey(blame), entries);
    ASSERT_TRUE(h.brick->send(std::move(raise)));
    h.begin_copy();
    ASSERT_EQ(h.brick->wait_for_copy(h.copy), "done");
    EXPECT_EQ(xattrs_of(h.copy)["trusted.afr.dirty"], entries);
    EXPECT_FALSE(xattrs_of(h.path).contains("trusted.afr.dirty"));
    EXPECT_EQ(xattrs_of(h.copy + "/d")[blame], std::string(entries).replace(3, 1, "\1"));
    const std::string root = Gfid::root().text();
    for (const std::string& entry :
         {"dirty/" + root, "entry-changes/" + root + "/name", "xattrop/" + blamed.text()})
      EXPECT_TRUE(fs::exists(h.copy + "/.glusterfs/indices/" += entry)) << entry;
  });
}

TEST(Capture, KeepsDamageDetectableAndObjectsWithoutAGfid) {
  simulate([](History& h) {
    const Gfid gfid = h.brick->create(h.brick->at("f"), 100'000)->gfid();
    std::fstream(h.path + "/f").seekp(90'000) << "rot";
    fs::create_directory(h.path + "/old");
    std::ofstream(h.path + "/old/file") << "never looked up";
    h.begin_copy();
    ASSERT_EQ(h.brick->wait_for_copy(h.copy), "done");
    EXPECT_EQ(fs::file_size(h.copy + "/old/file"), 15);
    EXPECT_EQ(fs::hard_link_count(h.copy + "/old/file"), 1);
    SimulatedBrick snapshot(h.lane, h.copy);
    const FdPtr fd = Fd::anonymous(snapshot.inode(gfid), O_RDONLY);
    EXPECT_TRUE(snapshot.send(Read{.fd = fd, .size = 80'000}));
    const auto damaged = snapshot.send(Read{.fd = fd, .offset = 90'000, .size = 3});
    EXPECT_TRUE(!damaged && damaged.error() == Errno::io);
  });
}

}  // namespace
}  // namespace ashlar::sim

extern "C" [[gnu::visibility("default")]] dirent64* readdir64(DIR* directory) {
  static const auto original =
      reinterpret_cast<decltype(&readdir64)>(::dlsym(RTLD_NEXT, "readdir64"));
  const int code = errno;
  if (ashlar::sim::before_readdir) ashlar::sim::before_readdir(::dirfd(directory));
  errno = code;
  return original(directory);
}

int main(int count, char** words) {
  ::umask(0);
  testing::InitGoogleTest(&count, words);
  std::istringstream seeds(count == 3 && std::string(words[1]) == "--seeds" ? words[2] : "");
  if (count != 1 && !(seeds >> ashlar::sim::first_seed && seeds.get() == '-' &&
                      seeds >> ashlar::sim::last_seed)) {
    std::fputs("usage: capture_sim [--seeds FIRST-LAST] [options of GoogleTest]\n", stderr);
    return 2;
  }
  ashlar::log_sink::set_level(ashlar::LogLevel::none);
  return RUN_ALL_TESTS();
}
