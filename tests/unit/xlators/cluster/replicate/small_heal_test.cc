// The requests with which the self-heal daemon heals small files.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/compound_keys.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class SmallHealTest : public GroupTest {
 protected:
  /// The last brick misses the content of `files` files, and unless `has_names` their creation too.
  static void miss_files(SimGroup& group, int files, bool has_names, std::size_t bytes = 4096) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    if (!has_names) group.stop(2);
    for (int i = 0; i < files; ++i) make_file(client, std::to_string(i), "old");
    this_fiber::sleep_for(3s);
    group.stop(2);
    for (int i = 0; i < files; ++i)
      ASSERT_TRUE(client.write(open_file(client, std::to_string(i)), 0, std::string(bytes, 'n')));
    this_fiber::sleep_for(3s);
    graph->stop();
    group.start(2);
  }
  static std::unique_ptr<Graph> start_daemon(SimGroup& group) {
    return group.start_client({{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}});
  }
  static std::string requests_to(Graph& daemon, std::size_t brick) {
    std::string all;
    for (const std::string& fop : SimGroup::gate(daemon, brick).seen) all += fop + " ";
    return all;
  }
};

/// The difference between two backlogs leaves out what each sweep costs.
TEST_F(SmallHealTest, AFileTakesAtMost22Requests) {
  constexpr int few = 16, many = 48;
  for (const bool has_names : {true, false}) {
    std::vector<std::size_t> requests;
    for (const int files : {few, many})
      REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
        miss_files(group, files, has_names);
        auto daemon = start_daemon(group);
        settle();
        requests.push_back(0);
        for (std::size_t brick = 0; brick < group.size(); ++brick)
          requests.back() += SimGroup::gate(*daemon, brick).count;
        daemon->stop();
        expect_equal_and_clean(group);
      }));
    EXPECT_LE(requests[1] - requests[0], (has_names ? 17u : 22u) * (many - few)) << has_names;
  }
}

TEST_F(SmallHealTest, OnlySmallFilesAreHealed32AtATime) {
  for (const std::size_t bytes : {4096, 132 << 10})
    REQUIRE_BRICKS(simulate(1, {}, [&](SimGroup& group) {
      miss_files(group, bytes == 4096 ? 40 : 6, true, bytes);
      auto daemon = start_daemon(group);
      std::size_t syncing = 0, syncing_max = 0;
      SimGroup::gate(*daemon, 2).before = [&](std::string_view fop) {
        if (fop != Fsync::name) return Errno::ok;
        syncing_max = std::max(syncing_max, ++syncing);
        this_fiber::sleep_for(1s);
        --syncing;
        return Errno::ok;
      };
      settle();
      daemon->stop();
      EXPECT_EQ(syncing_max, bytes == 4096 ? 32u : 4u);
    }));
}

TEST_F(SmallHealTest, NoBlameIsWithdrawnBeforeTheSourceAndTheSinkAreSynced) {
  for (const std::size_t slow : {0, 2})
    REQUIRE_BRICKS(simulate(1, {.has_times = true}, [&](SimGroup& group) {
      miss_files(group, 1, true);
      auto daemon = start_daemon(group);
      bool is_synced = false;
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(*daemon, brick).before = [&, brick](std::string_view fop) {
          if (fop == Fsync::name && brick == slow) this_fiber::sleep_for(1s);
          is_synced |= fop == Fsync::name && brick == slow;
          EXPECT_TRUE(is_synced || (fop != Xattrop::name && fop != Fxattrop::name)) << slow;
          return Errno::ok;
        };
      settle();
      EXPECT_TRUE(requests_to(*daemon, 2).contains("inodelk lookup setxattr write fsync fxattrop"));
      daemon->stop();
      expect_equal_and_clean(group);
    }));
}

/// A brick of the previous release ignores the lock of a lookup.
TEST_F(SmallHealTest, ALookupCountsOnlyIfEveryBrickConfirmsItsLock) {
  REQUIRE_BRICKS(simulate(1, {}, [](SimGroup& group) {
    miss_files(group, 1, true);
    auto daemon = start_daemon(group);
    SimGroup::gate(*daemon, 1).on_xdata = [](Dict& xdata) {
      xdata.erase(compound_keys::lock_first);
    };
    settle();
    EXPECT_TRUE(requests_to(*daemon, 1).contains("inodelk lookup inodelk lookup fxattrop"))
        << requests_to(*daemon, 1);
    for (std::size_t brick = 0; brick < group.size(); ++brick) EXPECT_EQ(group.locks(brick), 0u);
    daemon->stop();
    expect_equal_and_clean(group);
  }));
}

}  // namespace
}  // namespace ashlar
