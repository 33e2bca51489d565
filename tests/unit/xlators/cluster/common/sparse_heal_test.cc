// The heal of a sparse file costs what its data costs, and takes no damage for a hole.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/storage/files.h"
#include "protocol/monitoring/heal_progress.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class SparseHealTest : public GroupTest {
 protected:
  static constexpr std::uint64_t block = 4096, image_bytes = std::uint64_t{8} << 40;
  static constexpr std::size_t requests_max = 600;
  using Extents = std::map<std::uint64_t, std::string>;

  static void put(GroupClient& client, std::uint64_t offset, char letter) {
    ASSERT_TRUE(client.write(open_file(client, "image"), offset, std::string(block, letter)));
  }
  /// Has data at its beginning, and at a quarter and a half of its length.
  static void make_image(GroupClient& client, std::uint64_t bytes = image_bytes) {
    make_file(client, "image", "first");
    ASSERT_TRUE(client.send(Ftruncate{.fd = open_file(client, "image"), .offset = bytes}));
    put(client, bytes / 4, 'q');
    put(client, bytes / 2, 'h');
    this_fiber::sleep_for(3s);
  }
  /// Discards the block at a quarter, and writes a new one.
  static void change_image(GroupClient& client, std::uint64_t bytes = image_bytes) {
    const FdPtr fd = open_file(client, "image");
    ASSERT_TRUE(client.send(Discard{.fd = fd, .offset = bytes / 4, .size = block}));
    put(client, bytes / 4 * 3, 'n');
    this_fiber::sleep_for(3s);
  }
  /// The blocks of the brick's file that are not zeros, and its length.
  static Extents stored(SimGroup& group, std::size_t brick) {
    const Descriptor file(::open((group.path(brick) + "/image").c_str(), O_RDONLY));
    Extents extents{{::lseek(file.get(), 0, SEEK_END), ""}};
    std::string bytes(block, '\0');
    for (off_t at = 0; (at = ::lseek(file.get(), at, SEEK_DATA)) >= 0; at += block)
      if (::pread(file.get(), bytes.data(), block, at) == block && bytes != std::string(block, 0))
        extents[static_cast<std::uint64_t>(at)] = bytes;
    return extents;
  }
  /// Runs a daemon whose requests fail once they are too many. Its bricks cannot do `refused`.
  static void heal_within_limit(SimGroup& group, std::string_view refused = {}) {
    auto daemon =
        group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
    std::size_t requests = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*daemon, brick).before = [&](std::string_view fop) {
        if (++requests > 3 * requests_max) return Errno::notconn;
        return fop == refused ? Errno::nosys : Errno::ok;
      };
    settle();
    daemon->stop();
    EXPECT_LT(requests, refused.empty() ? requests_max : 3 * requests_max);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      EXPECT_TRUE(index_of(group.path(brick)).empty()) << brick;
  }
  /// Reads the image without the first brick, so that the second must have been healed.
  static void expect_changed_image(SimGroup& group, std::uint64_t bytes = image_bytes) {
    if (!group.is_dispersed()) {
      EXPECT_TRUE(stored(group, 1) == stored(group, 0));
    }
    group.stop(0);
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    settle();
    const FdPtr fd = open_file(client, "image");
    ASSERT_TRUE(fd);
    EXPECT_TRUE(client.read(fd, bytes / 4) == std::string(block, '\0'));
    EXPECT_TRUE(client.read(fd, bytes / 2) == std::string(block, 'h'));
    EXPECT_TRUE(client.read(fd, bytes / 4 * 3) == std::string(block, 'n'));
    EXPECT_TRUE(client.read(fd, bytes - block) == std::string(block, '\0'));
    graph->stop();
  }
  /// The second brick misses the change of the image, and unless `has_image` its creation too.
  static void miss_change(SimGroup& group, bool has_image, std::uint64_t bytes = image_bytes) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    if (!has_image) group.stop(1);
    make_image(client, bytes);
    group.stop(1);
    change_image(client, bytes);
    graph->stop();
    group.start(1);
  }
  static std::vector<SimGroup::Plan> plans() {
    return {{}, {.has_arbiter = true}, {.redundancy = 1}};
  }
};

TEST_F(SparseHealTest, SkipsTheHolesAndClearsOldData) {
  for (const SimGroup::Plan& plan : plans())
    for (const bool has_image : {true, false})
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        miss_change(group, has_image);
        heal_within_limit(group);
        expect_changed_image(group);
      }));
}

TEST_F(SparseHealTest, ComparesEverythingIfTheBricksCannotSeek) {
  constexpr std::uint64_t bytes = 2 << 20;
  const SimGroup::Plan dispersed{.redundancy = 1, .options = {{"self-heal-window-size", "1"}}};
  for (const SimGroup::Plan& plan : {SimGroup::Plan{}, dispersed})
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      miss_change(group, true, bytes);
      heal_within_limit(group, Seek::name);
      expect_changed_image(group, bytes);
    }));
}

TEST_F(SparseHealTest, TheVerificationAfterAPowerLossSkipsTheHoles) {
  for (const SimGroup::Plan& plan : plans())
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      auto graph = group.start_client();
      GroupClient client(*graph, 1);
      this_fiber::sleep_for(1s);
      make_image(client);
      change_image(client);
      graph->stop();
      group.cut_power(1);
      group.start(1);
      heal_within_limit(group);
      expect_changed_image(group);
    }));
}

TEST_F(SparseHealTest, TheEstimateCountsOnlyTheData) {
  for (const SimGroup::Plan& plan : plans())
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      miss_change(group, true);
      auto daemon = start_daemon(group);
      std::uint64_t bytes_max = 0;
      SimGroup::gate(*daemon, 1).before = [&](std::string_view fop) {
        if (fop != Ftruncate::name) return Errno::ok;
        GroupClient asker(*daemon, 1);
        const auto progress = asker.send(
            Getxattr{.loc = Loc::of(asker.root()), .name_ = std::string(HealProgress::xattr)});
        if (progress)
          bytes_max = std::max<std::uint64_t>(bytes_max, *progress->dict.get_int("bytes"));
        return Errno::ok;
      };
      settle();
      daemon->stop();
      EXPECT_GT(bytes_max, 0u);
      EXPECT_LT(bytes_max, 1u << 20);
    }));
}

/// Only the checksums of the source show that it has lost the block. There is no other good replica,
/// so heal has to report the damage.
TEST_F(SparseHealTest, AnExtentThatAllSourcesHaveLostIsNoHole) {
  REQUIRE_BRICKS(simulate(1, {.has_arbiter = true}, [&](SimGroup& group) {
    Xlator* storage = &group.server(0);
    while (!storage->children().empty()) storage = storage->children().front();
    ASSERT_TRUE(storage->reconfigure({{"directory", group.path(0)},
                                      {"health-check-interval", "0"},
                                      {"glusterd-uuid", SimGroup::node_uuid},
                                      {"ashlar.bitrot", "on"}}));
    miss_change(group, false);
    const Descriptor file(::open((group.path(0) + "/image").c_str(), O_RDWR));
    const auto lost = static_cast<off_t>(image_bytes / 2);
    ASSERT_EQ(::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, lost, block), 0);
    auto daemon = start_daemon(group);
    settle();
    daemon->stop();
    EXPECT_TRUE(stored(group, 1).contains(image_bytes / 4 * 3)) << "the rest is copied";
    EXPECT_FALSE(index_of(group.path(0)).empty()) << "the new replica stays blamed";
  }));
}

}  // namespace
}  // namespace ashlar
