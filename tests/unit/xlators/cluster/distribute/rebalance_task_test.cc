// What a task as a whole promises: shares of several nodes, and bricks that are empty when they leave.
#include <fmt/format.h>

#include <fstream>
#include <numeric>
#include <set>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class WholeTask : public MoveTest {
 public:
  static constexpr int files = 120;
  static constexpr std::uint32_t hash_of_shares = 4247;

  /// With a graph of its own. The node of brick N is "hostN".
  std::unique_ptr<Rebalance> process(OptionMap options) {
    client();
    auto& distribute = static_cast<Distribute&>(*graph_of_last_client().find(dht));
    options.insert({{"rebalance-cmd", "5"}, {"commit-hash", "4242"}});
    options.insert(dht_options.begin(), dht_options.end());
    EXPECT_TRUE(distribute.reconfigure(options));
    return std::make_unique<Rebalance>(distribute.rebalance_parts(),
                                       Rebalance::Command::start_force);
  }
  std::unique_ptr<Rebalance> share(int node) {
    return process({{"rebalance-share", node == 0 ? "first" : "other"},
                    {"node-uuid", "host" + std::to_string(node)},
                    {"commit-hash", std::to_string(hash_of_shares)}});
  }
  static std::string file(int i) { return "d" + std::to_string(i % 4) + "/f" + std::to_string(i); }
  void fill(PathClient user) {
    for (int i = 0; i < 4; ++i) ASSERT_TRUE(user.mkdir("d" + std::to_string(i)));
    for (int i = 0; i < files; ++i) ASSERT_TRUE(user.make_file(file(i), file(i)));
  }
  /// In "p"; sorted.
  static std::vector<std::string> make_directories(PathClient user) {
    EXPECT_TRUE(user.mkdir("p"));
    std::vector<std::string> names;
    for (int i = 10; i < 40; ++i)
      EXPECT_TRUE(user.mkdir("p/" + names.emplace_back(std::to_string(i))));
    return names;
  }
  void expect_all_files() {
    PathClient reader = client();
    for (int i = 0; i < files; ++i) EXPECT_EQ(reader.content(file(i)).value_or(""), file(i));
  }
  void expect_shares_to_move_all(const std::vector<std::size_t>& old_bricks) {
    fill(client(old_bricks));
    std::vector<std::unique_ptr<Rebalance>> shares;
    for (const std::size_t node : old_bricks) shares.push_back(share(static_cast<int>(node)));
    Nursery nursery;
    for (const auto& one : shares) nursery.spawn([&one] { one->run(); });
    nursery.join();
    for (const auto& one : shares) {
      EXPECT_EQ(one->status(), Rebalance::Status::completed) << one->failure();
      EXPECT_GT(one->counters().files, 0u);
      EXPECT_LT(one->counters().scanned, files * 3u / 4);
    }
    EXPECT_EQ(range_on(0, "d0")->commit, Range::changed) << "no share knows that all are done";
    expect_all_files();
    const auto whole = process({});
    whole->run();
    EXPECT_EQ(whole->counters().files, 0u);
    EXPECT_EQ(range_on(0, "d0")->commit, 4242u);
  }
  /// Brick 2 leaves while a client renames `from` to `to` and back all the time. True: the removal may be committed.
  bool is_drained_during_renames(PathClient user, std::string from, std::string to) {
    const auto task = process({{"decommissioned-bricks", "vol-client-2"}});
    bool is_done = false;
    Nursery nursery;
    nursery.spawn([&] {
      while (!is_done) {
        ASSERT_TRUE(user.rename(from, to));
        std::swap(from, to);
        this_fiber::sleep_for(std::chrono::microseconds(user.draw(3000)));
      }
    });
    task->run();
    is_done = true;
    nursery.join();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
    return task->counters().failures + task->counters().skipped == 0;
  }
};

TEST_F(WholeTask, EachNodeMovesTheFilesOfItsBricks) {
  with(3, [&] { expect_shares_to_move_all({0, 1}); });
}

/// A client has died while it migrated a file away from its hashed subvolume, as for a clone.
TEST_F(WholeTask, AFileReachesItsHashedSubvolumeAfterAMigrationAwayFromItIsCompleted) {
  for (const std::string leaving : {"", "vol-client-0", "vol-client-1"})
    with(3, [&] {
      SCOPED_TRACE(leaving);
      PathClient user = client();
      const File file = make(user, "content", 0, 1);
      std::ofstream(on_brick(1, file.name)) << file.content;
      mark(1, file, "s 0640", "vol-client-0");
      mark(0, file, "t 0640 7", "vol-client-1");
      const auto task = process({{"decommissioned-bricks", leaving}});
      task->run();
      EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
      EXPECT_EQ(task->counters().failures + task->counters().skipped, 0U);
      EXPECT_TRUE(is_data_on(hashed("", file.name), file.name));
      check(file, file.name, client());
    });
}

TEST_F(WholeTask, NodesOfAReplicaDivideItsFiles) {
  replicas = 3;
  with(6, [&] { expect_shares_to_move_all({0, 1, 2}); });
}

TEST_F(WholeTask, TheLastCrawlMovesTheShareOfANodeThatIsGone) {
  with(3, [&] {
    fill(client({0, 1}));
    share(0)->run();
    expect_all_files();
    const auto whole = process({});
    whole->run();
    EXPECT_GT(whole->counters().files, 0u);
    for (int i = 0; i < files; ++i)
      EXPECT_TRUE(is_data_on(hashed(file(i).substr(0, 2), file(i).substr(3)), file(i)));
  });
}

TEST_F(WholeTask, AShareOfAnEarlierTaskBringsNothingBackToABrickThatLeaves) {
  with(3, [&] {
    fill(client({0, 1}));
    const auto late = share(1);
    share(0)->run();
    process({{"decommissioned-bricks", "vol-client-2"}})->run();
    late->run();
    EXPECT_EQ(late->status(), Rebalance::Status::stopped);
    EXPECT_FALSE(range_on(2, "")->takes_part());
    for (int i = 0; i < files; ++i) EXPECT_FALSE(is_data_on(2, file(i)));
  });
}

/// As a client's heal writes it, where a replica had the last one in doubt.
TEST_F(WholeTask, ALayoutThatChangesWhileFilesMoveHidesNone) {
  with(3, [&] {
    fill(client({0, 1}));
    const auto task = process({{"rebal-throttle", "lazy"}});
    Nursery nursery;
    nursery.spawn([&] { task->run(); });
    while (task->counters().files == 0) this_fiber::sleep_for(std::chrono::microseconds(100));
    for (const char* directory : {"d0", "d1", "d2", "d3"}) {
      const std::array ranges = {range_on(1, directory), range_on(0, directory)};
      for (const std::size_t brick : {0, 1}) {
        const std::string bytes = ranges[brick]->bytes(), path = on_brick(brick, directory);
        ASSERT_EQ(::setxattr(path.c_str(), "trusted.glusterfs.dht", bytes.data(), bytes.size(), 0),
                  0);
      }
    }
    nursery.join();
    EXPECT_EQ(task->counters().failures, 4u) << "the four directories are visited together";
    expect_all_files();
  });
}

/// A connection that breaks whenever a file is to move.
class LosesMoves final : public EveryFopXlator<LosesMoves> {
 public:
  using EveryFopXlator<LosesMoves>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Inodelk, Finodelk>)
      if (op.volume == dht_keys::migrate_domain) return raise(Errno::notconn);
    return next(call, op);
  }
};

/// Its marks would name subvolumes that have other names after the commit.
TEST_F(WholeTask, AMoveThatLosesItsConnectionFailsARemovalAlsoBetweenBricksThatStay) {
  static const XlatorModule module = {xlator_abi_hash(), "test/loses-moves",
                                      &XlatorFactory<LosesMoves>::make,
                                      &XlatorFactory<LosesMoves>::options};
  const OptionMap removal = {{"decommissioned-bricks", "vol-client-2"}};
  with(3, [&] {
    PathClient user = client();
    process(removal)->run();
    const File misplaced = make(user, "data");
    above_leaves = &module;
    const auto task = process(removal);
    task->run();
    EXPECT_TRUE(is_data_on(misplaced.source, misplaced.name));
    EXPECT_EQ(task->counters().failures, 1u);
  });
}

/// Lets something happen when heal has read a directory's xattrs, and has not written them yet.
class BeforeSync final : public EveryFopXlator<BeforeSync> {
 public:
  using EveryFopXlator<BeforeSync>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (op.xdata.contains(dht_keys::sync_xattrs) && happen) std::exchange(happen, {})();
    return next(call, op);
  }
  static inline std::function<void()> happen;
};

TEST_F(WholeTask, AnXattrStaysThatIsSetWhileItsDirectoryIsHandedOver) {
  static const XlatorModule module = {xlator_abi_hash(), "test/before-sync",
                                      &XlatorFactory<BeforeSync>::make,
                                      &XlatorFactory<BeforeSync>::options};
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(1, "", "d");
    Setxattr set{.loc = Loc::of(user.inode(user.mkdir(name).value().stat))};
    set.dict.set_bytes(DictKey("user.late"), "value");
    ASSERT_TRUE(user.set_xattr(name, "user.early", "value"));
    BeforeSync::happen = [&] { EXPECT_TRUE(user.send(set)); };
    above_leaves = &module;
    process({{"decommissioned-bricks", "vol-client-1"}})->run();
    EXPECT_FALSE(std::exchange(BeforeSync::happen, {}));
    EXPECT_EQ(xattr_on(0, name, "user.late"), "value");
  });
}

/// A directory is listed by the subvolume that its name hashes to.
TEST_F(WholeTask, AllDirectoriesAreListedFromTheMomentThatANewBrickHasARange) {
  with(3, [&] {
    const std::vector<std::string> names = make_directories(client({0, 1}));
    const auto task = process({});
    Nursery nursery;
    nursery.spawn([&] { task->run(); });
    while (!range_on(2, "p").value_or(Range{}).takes_part())
      this_fiber::sleep_for(std::chrono::microseconds(50));
    task->stop();
    nursery.join();
    EXPECT_EQ(client().list("p").value(), names);
  });
}

TEST_F(WholeTask, AllDirectoriesAreListedWhenANewBrickGetsTheRangeOfOneThatWasTakenByForce) {
  with(3, [&] {
    const std::vector<std::string> names = make_directories(client({0, 1}));
    EXPECT_EQ(client({0, 2}).list("p").value(), names);
  });
}

/// Counts the requests that reach the bricks, and records the directories that they sync.
class CountsRequests final : public EveryFopXlator<CountsRequests> {
 public:
  using EveryFopXlator<CountsRequests>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    ++requests;
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (std::same_as<F, Fsyncdir>) {
      synced.insert(op.fd->inode()->gfid());
      if (after_sync && !op.fd->inode()->is_root()) std::exchange(after_sync, {})();
      if (reply && commits_whole) reply->xdata.set_int(whole_commit::key, 1);
    }
    return reply;
  }
  static inline bool commits_whole = false;  ///< As features/index, which these bricks lack.
  static inline std::size_t requests = 0;
  static inline std::multiset<Gfid> synced;
  static inline std::function<void()> after_sync;  ///< Called once, for a subdirectory.
};

class LongTask : public WholeTask {
 public:
  void count_requests() {
    static const XlatorModule module = {xlator_abi_hash(), "test/counts-requests",
                                        &XlatorFactory<CountsRequests>::make,
                                        &XlatorFactory<CountsRequests>::options};
    above_leaves = &module;
    CountsRequests::requests = 0;
    CountsRequests::synced.clear();
    CountsRequests::commits_whole = false;
  }
  static std::string leaf(int i) { return fmt::format("p{}/d{}", i % 5, i); }
  static void make_leaves(PathClient user, int count, int files_in_each = 1) {
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(user.mkdir(fmt::format("p{}", i)));
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(user.mkdir(leaf(i)));
      for (int j = 0; j < files_in_each; ++j)
        ASSERT_TRUE(user.make_file(fmt::format("{}/f{}", leaf(i), j), "data"));
    }
  }
  void expect_leaves_done(int count, std::uint32_t hash) {
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(range_on(0, leaf(i))->commit, hash) << leaf(i);
      EXPECT_TRUE(is_data_on(hashed(leaf(i), "f0"), leaf(i) + "/f0")) << leaf(i);
    }
  }
  std::unique_ptr<Rebalance> resumable(const std::string& task, const std::string& hash) {
    return process({{"rebalance-task", task},
                    {"rebalance-checkpoint", on_brick(0, ".glusterfs/checkpoint")},
                    {"rebal-throttle", "lazy"},
                    {"commit-hash", hash}});
  }
  static void run_until_scanned(Nursery& nursery, Rebalance& task, std::uint64_t count) {
    nursery.spawn([&task] { task.run(); });
    while (task.counters().scanned < count) this_fiber::sleep_for(std::chrono::microseconds(100));
  }
  /// Per directory and brick, after the last node's brick was added.
  double requests_with_nodes(std::size_t nodes, int directories, int files_in_each) {
    with(nodes, [&] {
      std::vector<std::size_t> old(nodes - 1);
      std::iota(old.begin(), old.end(), 0);
      make_leaves(client(old), directories, files_in_each);
      count_requests();
      std::vector<std::unique_ptr<Rebalance>> jobs;
      for (std::size_t node = 0; node < nodes; ++node)
        jobs.push_back(share(static_cast<int>(node)));
      parallel(jobs, [](const auto& job) {
        job->run();
        return Void{};
      });
      const auto whole = process({});
      whole->run();
      EXPECT_EQ(whole->counters().files, 0U);
      expect_leaves_done(directories, 4242);
    });
    above_leaves = nullptr;
    return static_cast<double>(CountsRequests::requests) / static_cast<double>(nodes * directories);
  }
};

/// Within one batch, the listings without files to migrate end first, so this needs many batches.
TEST_F(LongTask, TheTimeThatIsLeftGoesByTheFilesOfTheVolume) {
  with(3, [&] {
    make_leaves(client({0, 1}), files / 4, 4);
    const auto task = process({{"rebal-throttle", "lazy"}});
    Rebalance::Counters half_way;
    Nursery nursery;
    nursery.spawn([&] { task->run(); });
    while ((half_way = task->counters()).scanned < files / 2)
      this_fiber::sleep_for(std::chrono::microseconds(100));
    nursery.join();
    const Nanos took = task->counters().run_time - half_way.run_time;
    EXPECT_GT(half_way.time_left, took / 3);
    EXPECT_LT(half_way.time_left, took * 3);
  });
}

TEST_F(LongTask, ABatchSharesItsSyncsIfTheBricksConfirmThem) {
  constexpr int directories = 100;
  for (const bool confirms : {true, false})
    with(3, [&] {
      make_leaves(client({0, 1}), directories, 0);
      count_requests();
      CountsRequests::commits_whole = confirms;
      process({{"commit-hash", "77"}})->run();
      for (int i = 0; i < directories; ++i) EXPECT_EQ(range_on(2, leaf(i))->commit, 77U);
      if (confirms)
        EXPECT_LE(CountsRequests::synced.size(), 3U * directories / 2);
      else
        EXPECT_GE(CountsRequests::synced.size(), 3U * directories);
    });
}

TEST_F(LongTask, ADirectoryGetsNoCommitHashIfABrickHasReconnectedDuringItsVisit) {
  with(3, [&] {
    ASSERT_TRUE(client({0, 1}).mkdir("d"));
    count_requests();
    CountsRequests::after_sync = [&] {
      this_fiber::sleep_for(std::chrono::seconds(1));
      network->cut("host2");
      this_fiber::sleep_for(std::chrono::seconds(30));
    };
    process({{"commit-hash", "77"}})->run();
    EXPECT_FALSE(std::exchange(CountsRequests::after_sync, {}));
    EXPECT_EQ(range_on(2, "")->commit, 77U);
    EXPECT_NE(range_on(2, "d")->commit, 77U);
  });
}

TEST_F(LongTask, ABrickGetsNoMoreRequestsOnMoreNodes) {
  const double on_three = requests_with_nodes(3, 40, 1);
  EXPECT_LT(requests_with_nodes(12, 40, 1), 1.2 * on_three);
}

TEST_F(LongTask, JobsMigrateAllFilesOfDirectoriesThatAreOnAllNodes) {
  EXPECT_GT(requests_with_nodes(5, 6, 15), 0);
}

TEST_F(LongTask, ANewProcessResumesWithTheCommitHashAndTheCounters) {
  constexpr int count = 150;
  with(3, [&] {
    make_leaves(client({0, 1}), count);
    count_requests();
    const auto first = resumable("one", "4242");
    Nursery nursery;
    run_until_scanned(nursery, *first, count / 2);
    first->stop();
    nursery.join();
    const std::multiset<Gfid> before = std::exchange(CountsRequests::synced, {});
    const auto second = resumable("one", "4250");
    second->run();
    EXPECT_EQ(second->status(), Rebalance::Status::completed) << second->failure();
    const std::set<Gfid> after(CountsRequests::synced.begin(), CountsRequests::synced.end());
    EXPECT_LE(std::ranges::count_if(after, [&](const Gfid& one) { return before.contains(one); }),
              count / 10);
    EXPECT_EQ(second->counters().scanned, std::uint64_t{count});
    expect_leaves_done(count, 4242);
  });
}

TEST_F(LongTask, TheCheckpointOfAnotherOrASupersededTaskIsIgnored) {
  with(3, [&] {
    make_leaves(client({0, 1}), 10);
    resumable("one", "4242")->run();
    resumable("two", "4250")->run();
    expect_leaves_done(10, 4250);
    process({{"commit-hash", "4258"}})->run();
    resumable("two", "4266")->run();
    expect_leaves_done(10, 4266);
    std::filesystem::resize_file(on_brick(0, ".glusterfs/checkpoint"), 40);
    resumable("two", "4274")->run();
    expect_leaves_done(10, 4274);
  });
}

TEST_F(LongTask, WaitsForASubvolumeThatGoesDown) {
  with(3, [&] {
    make_leaves(client({0, 1}), 40);
    const auto task = resumable("one", "4242");
    Nursery nursery;
    run_until_scanned(nursery, *task, 20);
    network->refuse("host2", true);
    network->cut("host2");
    this_fiber::sleep_for(std::chrono::minutes(5));
    EXPECT_EQ(task->status(), Rebalance::Status::in_progress);
    EXPECT_EQ(task->awaited(), "vol-client-2");
    network->refuse("host2", false);
    nursery.join();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
    EXPECT_EQ(task->counters().failures, 0U);
    expect_leaves_done(40, 4242);
  });
}

INSTANTIATE_TEST_SUITE_P(Seeds, WholeTask, testing::Range(1, 25));

/// Its requests wait for the bricks, while another process ends the move, and a client writes.
TEST_P(WholeTask, AMoverThatWasCutOffChangesNothingWhenItIsBack) {
  with(2, [&] {
    PathClient user = client();
    const std::string old_name = name_on(0, "", "old"), name = name_on(1, "", "new");
    ASSERT_TRUE(user.make_file(old_name, "old"));
    ASSERT_TRUE(user.rename(old_name, name));
    const auto other = process({});
    leaf_options.clear();
    link_suffix = "@far";
    const auto far = process({});
    const auto part = [&](bool is_parted) {
      for (const char* link : {"host0@far", "host1@far"}) {
        network->refuse(link, is_parted);
        network->cut(link);
      }
    };
    Nursery nursery;
    nursery.spawn([&] { far->run(); });
    while (xattr_on(0, name, "trusted.glusterfs.dht.move").empty())
      this_fiber::sleep_for(std::chrono::microseconds(20));
    this_fiber::sleep_for(std::chrono::microseconds(120 * GetParam()));
    part(true);
    other->run();
    const InodePtr file = user.inode(user.stat(name).value());
    EXPECT_TRUE(user.write(Fd::anonymous(file, O_RDWR), 0, "acknowledged"));
    part(false);
    nursery.join();
    EXPECT_EQ(client().content(name).value_or(""), "acknowledged");
    EXPECT_EQ(std::filesystem::status(on_brick(1, name)).permissions(),
              std::filesystem::perms(0644));
  });
}

TEST_P(WholeTask, AFileThatIsRenamedPastTheCrawlDoesNotGoWithItsBrick) {
  const auto body = [&] {
    PathClient user = client();
    for (const char* directory : {"a", "m", "z"}) ASSERT_TRUE(user.mkdir(directory));
    const std::string name = "z/" + name_on(2, "z", "f");
    ASSERT_TRUE(user.make_file(name, "content"));
    if (!is_drained_during_renames(user, name, "a/f")) return;
    EXPECT_FALSE(is_data_on(2, name) || is_data_on(2, "a/f"));
  };
  with(3, body, static_cast<std::uint64_t>(GetParam()));
}

TEST_P(WholeTask, ATreeThatIsRenamedPastTheCrawlMovesAllTheSame) {
  const auto body = [&] {
    PathClient user = client();
    for (const char* directory : {"a", "m", "z", "z/tree"}) ASSERT_TRUE(user.mkdir(directory));
    const std::string name = "/tree/" + name_on(2, "z/tree", "f");
    ASSERT_TRUE(user.make_file("z" + name, "content"));
    EXPECT_TRUE(is_drained_during_renames(user, "z/tree", "a/tree"));
    EXPECT_FALSE(is_data_on(2, "a" + name) || is_data_on(2, "z" + name));
  };
  with(3, body, static_cast<std::uint64_t>(GetParam()));
}

TEST_F(WholeTask, ASymbolicLinkIsFoundWhileItMovesInADirectoryThatWasDone) {
  with(2, [&] {
    process({})->run();
    PathClient user = client();
    const std::string first = name_on(0, "", "old"), name = name_on(1, "", "new");
    ASSERT_TRUE(user.symlink(first, "somewhere"));
    ASSERT_TRUE(user.rename(first, name));
    PathClient other = client();
    const auto task = process({});
    Nursery nursery;
    nursery.spawn([&] { task->run(); });
    while (is_on(1, name) && task->status() != Rebalance::Status::completed)
      this_fiber::sleep_for(std::chrono::microseconds(10));
    EXPECT_TRUE(other.stat(name));
    nursery.join();
    EXPECT_EQ(task->counters().files, 1u);
    EXPECT_EQ(range_on(1, "")->commit, 4242u);
  });
}

}  // namespace
}  // namespace ashlar::distribute
