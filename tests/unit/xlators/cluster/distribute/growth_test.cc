// Which files a rebalance moves on real bricks when the volume grows or shrinks.
#include <map>

#include "protocol/cluster/shard_directory.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// The volume has been filled with four bricks, and has five now.
class Growth : public MoveTest {
 public:
  using Command = Rebalance::Command;
  using Places = std::map<std::string, std::size_t>;
  static constexpr int directories = 10, files = 200;

  static std::string directory(int i) { return "d" + std::to_string(i % directories); }
  static std::string file(int i) { return directory(i) + "/f" + std::to_string(i); }

  void with_new_brick(const std::function<void()>& body) {
    with(5, [&] {
      PathClient user = client({0, 1, 2, 3});
      for (int i = 0; i < directories; ++i) ASSERT_TRUE(user.mkdir(directory(i)));
      for (int i = 0; i < files; ++i) ASSERT_TRUE(user.make_file(file(i), file(i)));
      before = places();
      body();
      PathClient reader = client();
      for (int i = 0; i < files; ++i) EXPECT_EQ(reader.content(file(i)).value_or(""), file(i));
    });
  }
  std::unique_ptr<Rebalance> task(OptionMap options = {}, Command command = Command::start_force) {
    client();
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    options.insert({{"rebalance-cmd", "5"}, {"commit-hash", std::to_string(++commit_hash)}});
    EXPECT_TRUE(distribute.reconfigure(options));
    return std::make_unique<Rebalance>(distribute.rebalance_parts(), command);
  }
  /// Returns the number of migrations.
  static std::uint64_t run(const std::unique_ptr<Rebalance>& process) {
    process->run();
    EXPECT_EQ(process->status(), Rebalance::Status::completed) << process->failure();
    EXPECT_EQ(process->counters().failures, 0u);
    return process->counters().files;
  }
  Places places() const {
    Places found;
    for (int i = 0; i < files; ++i)
      for (std::size_t brick = 0; brick < bricks.size(); ++brick)
        if (is_data_on(brick, file(i))) found[file(i)] = brick;
    return found;
  }
  void expect_only_the_new_share_moved(std::uint64_t migrations) const {
    std::uint64_t on_new = 0;
    for (const auto& [name, brick] : places()) on_new += brick == 4;
    EXPECT_NEAR(static_cast<double>(on_new), files / 5.0, files / 25.0);
    EXPECT_GE(migrations, on_new);
    EXPECT_LE(migrations, files / 4u);
  }
  bool has_equal_ranges(const std::string& path) const {
    for (std::size_t brick = 0; brick < bricks.size(); ++brick) {
      const Range range = range_on(brick, path).value_or(Range{});
      if (std::abs((range.stop - range.start) * 5.0 / hash_values - 1) > 0.01) return false;
    }
    return true;
  }

  Places before;
  std::uint32_t commit_hash = 4242;
};

TEST_F(Growth, JobsOfSeveralNodesAgreeOnTheLayouts) {
  with_new_brick([&] {
    std::vector<std::unique_ptr<Rebalance>> jobs;
    jobs.reserve(4);
    for (int node = 0; node < 4; ++node)
      jobs.push_back(task({{"rebalance-share", node == 0 ? "first" : "other"},
                           {"node-uuid", "host" + std::to_string(node)},
                           {"commit-hash", "77"}}));
    std::uint64_t migrations = 0;
    for (const std::uint64_t count : parallel(jobs, run)) migrations += count;
    expect_only_the_new_share_moved(migrations);
    EXPECT_EQ(run(task()), 0u);
  });
}

TEST_F(Growth, AnInterruptedTaskMovesNoFileTwice) {
  with_new_brick([&] {
    const auto first = task();
    Nursery nursery;
    nursery.spawn([&] { first->run(); });
    while (first->counters().files < 15) this_fiber::sleep_for(std::chrono::milliseconds(1));
    first->stop();
    nursery.join();
    ASSERT_EQ(first->status(), Rebalance::Status::stopped);
    expect_only_the_new_share_moved(first->counters().files + run(task()));
  });
}

TEST_F(Growth, ARebalanceKeepsTheLayoutsOfFixLayout) {
  with_new_brick([&] {
    EXPECT_EQ(run(task({}, Command::fix_layout)), 0u);
    const Range fixed = range_on(4, "d3").value_or(Range{});
    EXPECT_TRUE(fixed.takes_part());
    expect_only_the_new_share_moved(run(task()));
    EXPECT_TRUE(range_on(4, "d3")->has_bounds_of(fixed));
  });
}

TEST_F(Growth, RemovalMovesOnlyTheFilesOfTheBrickThatLeaves) {
  with_new_brick([&] {
    run(task());
    before = places();
    run(task({{"decommissioned-bricks", "vol-client-1"}}));
    for (const auto& [name, brick] : places())
      EXPECT_EQ(brick == before[name], before[name] != 1) << name;
    client({0, 2, 3, 4});
    auto& remaining = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    EXPECT_EQ(run(std::make_unique<Rebalance>(remaining.rebalance_parts(), Command::start_force)),
              0u);
  });
}

TEST_F(Growth, TheOptionRestoresEqualRanges) {
  with_new_brick([&] {
    run(task());
    EXPECT_FALSE(has_equal_ranges("d0"));
    EXPECT_GT(run(task({{"rebalance-equal-ranges", "on"}})), 0u);
    for (int i = 0; i < directories; ++i) EXPECT_TRUE(has_equal_ranges(directory(i)));
    EXPECT_EQ(run(task()), 0u);
  });
}

TEST_F(Growth, ShardsAndVeryLargeDirectoriesGetEqualRanges) {
  with_new_brick([&] {
    PathClient user = client({0, 1, 2, 3});
    Mkdir shards{.loc = Loc::of(user.root(), shard::directory_name), .mode = 0755};
    shards.xdata.set_gfid(keys::gfid_req, shard::directory_gfid);
    ASSERT_TRUE(user.send(shards));
    ASSERT_TRUE(user.mkdir("large"));
    for (int i = 0; i < 3 * files; ++i) ASSERT_TRUE(user.mknod("large/" + std::to_string(i)));
    run(task({}, Command::fix_layout));
    EXPECT_TRUE(has_equal_ranges(".shard"));
    EXPECT_TRUE(has_equal_ranges("large"));
    EXPECT_FALSE(has_equal_ranges("d0"));

    const std::string paths[] = {"", ".shard", "large"};
    std::map<std::pair<std::string, std::size_t>, Range> old;
    for (const std::string& path : paths)
      for (const std::size_t brick : {0u, 2u, 3u, 4u}) old[{path, brick}] = *range_on(brick, path);
    run(task({{"decommissioned-bricks", "vol-client-1"}}));
    for (const auto& [where, range] : old) {
      const Range now = *range_on(where.second, where.first);
      EXPECT_TRUE(now.contains(range.start) && now.contains(range.stop)) << where.first;
    }
  });
}

}  // namespace
}  // namespace ashlar::distribute
