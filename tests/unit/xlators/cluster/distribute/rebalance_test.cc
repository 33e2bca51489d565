// A whole volume is rebalanced while two clients work on it, in many orders.
#include "xlators/cluster/distribute/rebalance/rebalance.h"

#include <map>
#include <numeric>

#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

class RebalanceRace : public MoveTest {
 public:
  /// What an application knows of a file that only it changes.
  struct Known {
    std::string name, content;
  };
  static constexpr int files_each = 6;

  /// Changes of its own files; each is checked at once.
  void work(PathClient user, std::string prefix, const bool& is_done) {
    std::map<int, Known>& mine = known_[prefix];
    for (int round = 0; !is_done && round < 400 && !HasFailure(); ++round) {
      const int which = static_cast<int>(user.draw(files_each));
      Known& file = mine[which];
      if (file.name.empty()) {
        file = {"d" + std::to_string(user.draw(3)) + "/" + prefix + std::to_string(which) + "-" +
                    std::to_string(round),
                "made " + std::to_string(round)};
        ASSERT_TRUE(is_ok(user.make_file(file.name, file.content), "make " + file.name));
        continue;
      }
      step(user, file, prefix, round);
      if (!file.name.empty()) {
        const auto seen = read_all(user, file.name);
        ASSERT_TRUE(is_ok(seen, "read " + file.name));
        ASSERT_EQ(*seen, file.content) << file.name;
      }
      this_fiber::sleep_for(std::chrono::microseconds(user.draw(2000)));
    }
  }
  void step(PathClient& user, Known& file, const std::string& prefix, int round) {
    const std::string other =
        "d" + std::to_string(user.draw(3)) + "/" + prefix + "r" + std::to_string(round);
    switch (user.draw(6)) {
      case 0:
        ASSERT_TRUE(is_ok(user.unlink(file.name), "unlink " + file.name));
        file.name.clear();
        return;
      case 1:
        ASSERT_TRUE(is_ok(user.rename(file.name, other), "rename " + file.name));
        file.name = other;
        return;
      case 2: {
        const auto found = user.stat(file.name);
        ASSERT_TRUE(is_ok(found, "stat " + file.name));
        ASSERT_TRUE(is_ok(user.send(Truncate{.loc = Loc::of(user.inode(*found)), .offset = 3}),
                          "truncate"));
        file.content.resize(3);
        return;
      }
      default: {
        const auto found = user.stat(file.name);
        ASSERT_TRUE(is_ok(found, "stat " + file.name));
        const auto opened = user.send(Open{.loc = Loc::of(user.inode(*found)), .flags = O_RDWR});
        ASSERT_TRUE(is_ok(opened, "open " + file.name));
        const std::string bytes = "round " + std::to_string(round);
        const std::size_t at = user.draw(20);
        ASSERT_TRUE(is_ok(user.write(opened->fd, at, bytes), "write " + file.name));
        file.content.resize(std::max(file.content.size(), at + bytes.size()));
        std::ranges::copy(bytes, file.content.begin() + static_cast<std::ptrdiff_t>(at));
      }
    }
  }
  template <class R>
  static testing::AssertionResult is_ok(const R& outcome, const std::string& what) {
    if (outcome) return testing::AssertionSuccess();
    return testing::AssertionFailure() << what << ": " << describe(outcome.error());
  }

  /// Every file there once, at home, with its content, and nothing else.
  void check_all(PathClient reader) {
    std::map<std::string, std::string> expected = settled_;
    for (const auto& [prefix, files] : known_)
      for (const auto& [which, file] : files)
        if (!file.name.empty()) expected[file.name] = file.content;
    std::vector<std::string> listed;
    for (const std::string directory : {"d0", "d1", "d2"}) {
      const auto names = reader.list(directory);
      ASSERT_TRUE(is_ok(names, directory));
      for (const std::string& name : *names) listed.push_back(directory + "/" + name);
    }
    std::vector<std::string> wanted;
    for (const auto& [name, content] : expected) wanted.push_back(name);
    EXPECT_EQ(listed, wanted);
    for (const auto& [name, content] : expected) {
      const auto seen = read_all(reader, name);
      ASSERT_TRUE(is_ok(seen, name));
      EXPECT_EQ(*seen, content) << name;
      const std::string directory = name.substr(0, 2), entry = name.substr(3);
      std::size_t copies = 0;
      for (std::size_t brick = 0; brick < bricks.size(); ++brick) copies += is_data_on(brick, name);
      EXPECT_EQ(copies, 1u) << name;
      EXPECT_TRUE(is_linkto_on(hashed(directory, entry), name) ||
                  is_data_on(hashed(directory, entry), name))
          << name;
    }
  }
  std::unique_ptr<Rebalance> rebalance(Graph& graph, const char* throttle,
                                       const std::string& leaving = "") {
    auto& distribute = static_cast<Distribute&>(*graph.find(dht));
    OptionMap options = dht_options;
    options["rebal-throttle"] = throttle;
    options["rebalance-cmd"] = "5";
    options["commit-hash"] = "4242";
    if (!leaving.empty()) options["decommissioned-bricks"] = leaving;
    EXPECT_TRUE(distribute.reconfigure(options));
    return std::make_unique<Rebalance>(distribute.rebalance_parts(),
                                       Rebalance::Command::start_force);
  }

  std::map<std::string, std::map<int, Known>> known_;
  std::map<std::string, std::string> settled_;
};

using RebalanceAfterGrowth = RebalanceRace;

INSTANTIATE_TEST_SUITE_P(Seeds, RebalanceRace, testing::Range(1, 13));

TEST_P(RebalanceRace, FilesAreThereOnceWithTheirContent) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  with(
      3,
      [&] {
        PathClient small = client({0, 1});
        for (const char* directory : {"d0", "d1", "d2"}) ASSERT_TRUE(small.mkdir(directory));
        for (int i = 0; i < 30; ++i) {
          const std::string name = "d" + std::to_string(i % 3) + "/old" + std::to_string(i);
          settled_[name] = "content of " + name;
          ASSERT_TRUE(small.make_file(name, settled_[name]));
        }
        graphs.front()->stop();
        graphs.front().reset();
        PathClient first = client(), second = client(), mover = client();
        ASSERT_TRUE(mover.list(""));
        const auto task = rebalance(graph_of_last_client(), "normal");
        bool is_done = false;
        Nursery nursery;
        nursery.spawn([&] { work(first, "a", is_done); });
        nursery.spawn([&] { work(second, "b", is_done); });
        task->run();
        is_done = true;
        nursery.join();
        ASSERT_FALSE(HasFailure());
        EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
        EXPECT_EQ(task->counters().failures, 0u);
        EXPECT_GT(task->counters().files, 0u);
        for (const char* directory : {"", "d0", "d1", "d2"})
          EXPECT_TRUE(range_on(2, directory)->takes_part()) << directory;
        for (const PathClient& reader : {first, second, client()}) check_all(reader);
        // Nothing is left to do.
        const auto again = rebalance(graph_of_last_client(), "aggressive");
        again->run();
        EXPECT_EQ(again->status(), Rebalance::Status::completed);
      },
      seed);
}

/// As log rotation does it: the file takes the place of its predecessor, and a new one gets its name.
TEST_P(RebalanceRace, RotatedFilesAreThere) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  with(
      3,
      [&] {
        PathClient small = client({0, 1});
        auto file = [](int i) { return "d" + std::to_string(i % 4) + "/file" + std::to_string(i); };
        for (int i = 0; i < 4; ++i) ASSERT_TRUE(small.mkdir("d" + std::to_string(i)));
        for (int i = 0; i < 32; ++i) ASSERT_TRUE(small.make_file(file(i), "first"));
        graphs.front()->stop();
        graphs.front().reset();
        PathClient first = client(), second = client(), mover = client();
        ASSERT_TRUE(mover.list(""));
        const auto task = rebalance(graph_of_last_client(), "normal");
        bool is_done = false;
        auto rotate = [&](PathClient user, int remainder) {
          for (int round = 0; !is_done && !HasFailure(); ++round) {
            for (int i = remainder; i < 32 && !HasFailure(); i += 2) {
              const std::string text = "round " + std::to_string(round), old = file(i) + ".old";
              ASSERT_TRUE(is_ok(user.rename(file(i), old), "rename " + file(i)));
              ASSERT_TRUE(is_ok(read_all(user, old), "read " + old));
              ASSERT_TRUE(is_ok(user.make_file(file(i), text), "make " + file(i)));
              settled_[file(i)] = text;
              settled_[old] = round == 0 ? "first" : "round " + std::to_string(round - 1);
            }
          }
        };
        Nursery nursery;
        nursery.spawn([&] { rotate(first, 0); });
        nursery.spawn([&] { rotate(second, 1); });
        task->run();
        is_done = true;
        nursery.join();
        ASSERT_FALSE(HasFailure());
        EXPECT_EQ(task->counters().failures, 0u);
        PathClient reader = client();
        for (const auto& [name, content] : settled_) {
          const auto seen = read_all(reader, name);
          ASSERT_TRUE(is_ok(seen, name));
          EXPECT_EQ(*seen, content) << name;
        }
      },
      seed);
}

TEST_P(RebalanceRace, ADirectoryThatIsBeingRemovedIsNoFailure) {
  const auto body = [&] {
    PathClient user = client(), mover = client();
    ASSERT_TRUE(mover.list(""));
    constexpr int moments = 16;
    Nanos duration{0};  // The first round measures it.
    for (int moment = -1; moment < moments; ++moment) {
      ASSERT_TRUE(user.mkdir("d"));
      Graph& graph = graph_of_last_client();
      const auto task = rebalance(graph, "normal");
      const Nanos began = graph.lane().now();
      Nursery remover;
      remover.spawn([&] {
        this_fiber::sleep_for(moment < 0 ? std::chrono::minutes(1) : duration * moment / moments);
        EXPECT_TRUE(user.rmdir("d"));
      });
      task->run();
      if (moment < 0) duration = graph.lane().now() - began;
      remover.join();
      EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
      EXPECT_EQ(task->counters().failures, 0u) << "moment " << moment;
    }
  };
  with(3, body, static_cast<std::uint64_t>(GetParam()));
}

/// A directory is a name like others: with the new layout it may hash to a new brick, which has it only later.
TEST_F(RebalanceAfterGrowth, DirectoriesAreThereForClientsThatNeverSawThem) {
  constexpr int directories = 24;
  with(3, [&] {
    PathClient small = client({0, 1});
    ASSERT_TRUE(small.mkdir("p"));
    auto path = [](int i) { return "p/" + std::to_string(i); };
    for (int i = 0; i < directories; ++i) {
      ASSERT_TRUE(small.mkdir(path(i)));
      ASSERT_TRUE(small.make_file(path(i) + "/file", "x"));
    }
    std::vector<PathClient> fresh;
    for (int i = 0; i < directories; ++i) fresh.push_back(client());
    client();
    const auto task = rebalance(*graphs.back(), "lazy");
    Nursery nursery;
    nursery.spawn([&] {
      while (range_on(0, "p")->commit != 4242) this_fiber::sleep_for(std::chrono::microseconds(50));
      std::vector<int> all(directories);
      std::iota(all.begin(), all.end(), 0);
      // A name that is missing has them learn the volume's commit hash.
      for (const auto& missing : parallel(all, [&](int i) { return fresh[i].stat("none"); }))
        EXPECT_FALSE(missing);
      for (const auto& found : parallel(all, [&](int i) { return fresh[i].stat(path(i)); }))
        EXPECT_TRUE(is_ok(found, "a directory"));
    });
    task->run();
    nursery.join();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
  });
}

/// Files with several names stay; clients must find each name where it hashes to now.
TEST_F(RebalanceAfterGrowth, FilesWithSeveralNamesAreFound) {
  constexpr int files = 12;
  with(3, [&] {
    PathClient small = client({0, 1});
    ASSERT_TRUE(small.mkdir("p"));
    const auto path = [](int i, const char* end) { return "p/" + std::to_string(i) + end; };
    for (int i = 0; i < files; ++i) {
      ASSERT_TRUE(small.make_file(path(i, "a"), "x"));
      ASSERT_TRUE(small.link(path(i, "a"), path(i, "b")));
    }
    client();
    const auto task = rebalance(*graphs.back(), "normal");
    task->run();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
    EXPECT_EQ(range_on(0, "p")->commit, 4242u);
    PathClient fresh = client();
    EXPECT_FALSE(fresh.stat("p/none")) << "by this it learns the volume's commit hash";
    for (int i = 0; i < files; ++i)
      for (const char* end : {"a", "b"}) EXPECT_TRUE(is_ok(fresh.stat(path(i, end)), path(i, end)));
  });
}

/// Each name may hash to another brick: when a brick leaves, those that stay have nothing to gain from such a file.
TEST_F(RebalanceAfterGrowth, FilesWithSeveralNamesMoveNoMoreThanOnceWhenABrickLeaves) {
  constexpr int files = 12;
  with(3, [&] {
    PathClient user = client();
    for (int i = 0; i < files; ++i) {
      const std::string name = std::to_string(i);
      ASSERT_TRUE(i % 2 ? user.make_file(name, "x").has_value()
                        : user.symlink(name, "anywhere").has_value());
      ASSERT_TRUE(user.link(name, name + "b"));
    }
    for (const bool is_again : {false, true}) {
      client();
      const auto task = rebalance(*graphs.back(), "normal", "vol-client-2");
      task->run();
      EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
      EXPECT_EQ(task->counters().skipped, 0u);
      if (is_again) {
        EXPECT_EQ(task->counters().files, 0u);
      }
    }
    for (int i = 0; i < files; ++i) EXPECT_FALSE(is_on(2, std::to_string(i)));
  });
}

/// They do not move, as their mode says that they do already. Only bricks that leave are read again after that; what else was left
/// must not be forgotten, or lookups would believe that such a file is gone.
TEST_F(RebalanceAfterGrowth, ADirectoryIsNotDoneWhileFilesCannotMove) {
  constexpr int files = 60;
  with(3, [&] {
    PathClient user = client();
    std::size_t leaving = 0;  // the first one: the ranges of the others move
    while (range_on(leaving, "")->start != 0) ++leaving;
    for (int i = 0; i < files; ++i) {
      const std::string name = std::to_string(i);
      ASSERT_TRUE(user.make_file(name, "x"));
      if (is_on(leaving, name)) continue;
      Setattr change{.loc = Loc::of(user.inode(*user.stat(name))), .valid = setattr_valid::mode};
      change.stbuf.mode = 0644 | S_ISGID | S_ISVTX;
      ASSERT_TRUE(user.send(change));
    }
    dht_options["rebalance-equal-ranges"] = "on";
    client();
    const auto task = rebalance(*graphs.back(), "normal", "vol-client-" + std::to_string(leaving));
    task->run();
    EXPECT_EQ(task->counters().failures, 0u) << "nothing stays on the brick that leaves";
    EXPECT_NE(range_on(leaving, "")->commit, 4242u);
    for (int i = 0; i < files; ++i) EXPECT_TRUE(is_ok(user.stat(std::to_string(i)), "stat"));
  });
}

/// Of a directory's copies one has the attributes that count. When it leaves, a change that another copy missed must stay.
TEST_F(RebalanceAfterGrowth, AttributesStayWhenTheirSubvolumeLeaves) {
  with(3, [&] {
    PathClient user = client(), witness = client();
    ASSERT_TRUE(user.mkdir("d"));
    const auto directory = witness.stat("d");
    ASSERT_TRUE(directory);
    const InodePtr known = witness.inode(*directory);
    const std::size_t leaving = hashed("", "d");
    ASSERT_EQ(xattr_on(leaving, "d", "trusted.glusterfs.dht.mds"), std::string(4, '\0'));
    // Who made the other copies may have died before it gave them their xattrs.
    ASSERT_TRUE(user.set_xattr("d", "user.kept", "value"));
    for (const std::size_t brick : {(leaving + 1) % 3, (leaving + 2) % 3})
      ASSERT_EQ(::removexattr(on_brick(brick, "d").c_str(), "user.kept"), 0);
    client();
    const auto task = rebalance(*graphs.back(), "normal", "vol-client-" + std::to_string(leaving));
    task->run();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
    EXPECT_EQ(xattr_on(leaving, "d", "trusted.glusterfs.dht.mds"), "");
    const std::size_t heir = hashed("", "d");
    ASSERT_NE(heir, leaving);
    EXPECT_EQ(xattr_on(heir, "d", "trusted.glusterfs.dht.mds"), std::string(4, '\0'));
    EXPECT_EQ(xattr_on(heir, "d", "user.kept"), "value");
    // One that knew the old place, and does not reach the new one, cannot promise anything.
    network->refuse("host" + std::to_string(heir), true);
    network->cut("host" + std::to_string(heir));
    Setattr change{.loc = Loc::of(known), .valid = setattr_valid::mode};
    change.stbuf.mode = 0700;
    EXPECT_FALSE(witness.send(change));
    network->refuse("host" + std::to_string(heir), false);
  });
}

TEST_P(RebalanceRace, AStoppedOneIsTakenUp) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  with(
      3,
      [&] {
        PathClient small = client({0, 1});
        for (const char* directory : {"d0", "d1", "d2"}) ASSERT_TRUE(small.mkdir(directory));
        for (int i = 0; i < 30; ++i) {
          const std::string name = "d" + std::to_string(i % 3) + "/old" + std::to_string(i);
          settled_[name] = "content of " + name;
          ASSERT_TRUE(small.make_file(name, settled_[name]));
        }
        client();
        Graph& doomed = *graphs.back();
        const auto task = rebalance(doomed, "lazy");
        Nursery nursery;
        // Its connections break in the middle, as when the process is killed.
        nursery.spawn([&] {
          this_fiber::sleep_for(std::chrono::milliseconds(20 + seed * 7));
          for (int brick = 0; brick < 3; ++brick)
            network->black_hole("host" + std::to_string(brick), true);
          for (int brick = 0; brick < 3; ++brick) network->cut("host" + std::to_string(brick));
          task->stop();
          for (int brick = 0; brick < 3; ++brick)
            network->black_hole("host" + std::to_string(brick), false);
        });
        task->run();
        nursery.join();
        PathClient reader = client(), other = client();
        ASSERT_FALSE(HasFailure());
        for (const auto& [name, content] : settled_) {
          const auto seen = read_all(reader, name);
          ASSERT_TRUE(is_ok(seen, name));
          EXPECT_EQ(*seen, content) << name;
        }
        const auto again = rebalance(graph_of_last_client(), "normal");
        again->run();
        EXPECT_EQ(again->status(), Rebalance::Status::completed) << again->failure();
        EXPECT_EQ(again->counters().failures, 0u);
        check_all(other);
      },
      seed);
}

using RebalanceAfterADeath = RebalanceRace;

/// A move was killed in its last step, when the target had its mode and still its marks.
TEST_F(RebalanceAfterADeath, MarksOfAMoveGoFromTheFile) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(0, "", "at-home");
    ASSERT_TRUE(user.make_file(name, "content"));
    const std::string path = on_brick(0, name), linkto = "trusted.glusterfs.dht.linkto",
                      mark = "trusted.glusterfs.dht.move";
    for (const auto& [key, value] : {std::pair(linkto, std::string("vol-client-1\0", 13)),
                                     std::pair(mark, std::string("t 0644"))})
      ASSERT_EQ(::setxattr(path.c_str(), key.c_str(), value.data(), value.size(), 0), 0);
    const auto task = rebalance(graph_of_last_client(), "normal");
    task->run();
    EXPECT_EQ(task->status(), Rebalance::Status::completed) << task->failure();
    EXPECT_EQ(task->counters().files, 0u);
    EXPECT_EQ(xattr_on(0, name, linkto.c_str()), "");
    EXPECT_EQ(xattr_on(0, name, mark.c_str()), "");
    EXPECT_EQ(read_all(user, name).value_or(""), "content");
  });
}

}  // namespace
}  // namespace ashlar::distribute
