// Large files hold up neither the heal of small ones nor the end of the self-heal daemon.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/monitoring/heal_progress.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class LargeHealTest : public GroupTest {
 protected:
  static constexpr std::uint64_t large_bytes = 17 << 20;

  /// A daemon without periodic sweeps. Each step in the heal of a large file takes `delay`.
  struct SlowDaemon {
    SlowDaemon(SimGroup& group, Nanos first_delay)
        : graph(group.start_client(
              {{"iam-self-heal-daemon", "on"}, {"node-uuid", SimGroup::node_uuid}})),
          delay(first_delay) {
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(*graph, brick).on_bytes = [this](auto, auto, std::uint64_t size) {
          if (size < 64 << 10) return Errno::ok;
          ++large_requests;
          this_fiber::sleep_for(delay);
          return Errno::ok;
        };
    }
    Result<DictReply> ask(std::string_view name) const {
      GroupClient client(*graph, 1);
      return client.send(Getxattr{.loc = Loc::of(client.root()), .name_ = std::string(name)});
    }

    std::unique_ptr<Graph> graph;
    Nanos delay;
    std::size_t large_requests = 0;
  };

  /// The last brick misses `large` files in the root, and a small one in a subdirectory.
  static void miss_files(SimGroup& group, int large, const std::string& directory) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(2);
    for (int i = 0; i < large; ++i) {
      const std::string name = "large" + std::to_string(i);
      make_file(client, name, "data");
      ASSERT_TRUE(client.send(Fallocate{.fd = open_file(client, name), .size = large_bytes}));
    }
    make_file(client, make_directory(client, client.root(), directory), "small", "data");
    this_fiber::sleep_for(3s);
    graph->stop();
    group.start(2);
  }
  static bool is_small_file_healed(SimGroup& group, const std::string& directory) {
    std::error_code error;
    const auto size = std::filesystem::file_size(group.path(2) + "/" + directory + "/small", error);
    return !error && size > 0;
  }
  static std::vector<SimGroup::Plan> plans() {
    return {{}, {.redundancy = 1, .options = {{"self-heal-window-size", "2"}}}};
  }
};

TEST_F(LargeHealTest, SmallFilesAndTheEndOfTheDaemonDoNotWait) {
  for (const SimGroup::Plan& plan : plans())
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      miss_files(group, 5, "a");
      SlowDaemon daemon(group, 20s);
      settle();
      EXPECT_TRUE(is_small_file_healed(group, "a"));
      const auto progress = daemon.ask(HealProgress::xattr);
      ASSERT_TRUE(progress);
      EXPECT_EQ(progress->dict.get_int("is_healing"), 1);
      EXPECT_GT(progress->dict.get_int("bytes"), 4 * large_bytes);
      EXPECT_LE(progress->dict.get_int("bytes"), 5 * large_bytes);
      const std::size_t before = daemon.large_requests;
      daemon.graph->stop();
      EXPECT_LE(daemon.large_requests, 2 * before) << "only the steps that had begun are finished";
      for (std::size_t brick = 0; brick < group.size(); ++brick) EXPECT_EQ(group.locks(brick), 0u);
      EXPECT_EQ(index_of(group.path(0)).size(), 5u);
    }));
}

/// The second outage also makes the running heal fail, and no periodic sweep repeats it.
TEST_F(LargeHealTest, ALaterSweepDoesNotWaitAndTheLargeFileIsHealedInTheEnd) {
  for (const SimGroup::Plan& plan : plans())
    REQUIRE_BRICKS(simulate(1, plan, [](SimGroup& group) {
      miss_files(group, 1, "a");
      SlowDaemon daemon(group, 30s);
      settle();
      miss_files(group, 0, "b");
      settle();
      EXPECT_TRUE(is_small_file_healed(group, "b"));
      daemon.delay = 0s;
      this_fiber::sleep_for(100s);
      EXPECT_TRUE(index_of(group.path(0)).empty());
      daemon.graph->stop();
    }));
}

}  // namespace
}  // namespace ashlar
