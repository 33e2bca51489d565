// Sets with a silent or stalled brick, and bricks with a client that has vanished.
#include <fcntl.h>
#include <gmock/gmock.h>

#include <deque>

#include "core/reports/report.h"
#include "protocol/cluster/lag.h"
#include "tests/unit/sim/sim_brick.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A disk whose changes hang, or whose syncs or reads take long.
class FailingDisk final : public EveryFopXlator<FailingDisk> {
 public:
  using EveryFopXlator<FailingDisk>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (InodeWrite<F> || EntryWrite<F> || AnyOf<F, Put, Fsync, Ipc>)
      while (is_hung)
        if (this_fiber::sleep_for(10ms) == Wake::canceled) return raise(Errno::canceled);
    if constexpr (std::same_as<F, Fsync>) this_fiber::sleep_for(sync_time);
    if constexpr (std::same_as<F, Lookup>)
      if (op.xdata.contains(keys::content)) this_fiber::sleep_for(content_time);
    return next(call, op);
  }

  bool is_hung = false;
  Nanos sync_time{0}, content_time{0};
};

struct SetType {
  const char* type;
  std::size_t bricks;
  OptionMap options;
};
const SetType replica3{"cluster/replicate", 3, {}};
const SetType arbiter{"cluster/replicate", 3, {{"arbiter-count", "1"}}};
const SetType disperse3{"cluster/disperse", 3, {{"redundancy", "1"}}};
const SetType disperse6{"cluster/disperse", 6, {{"redundancy", "2"}}};

/// Bricks and clients on a simulated network. A client has one translator for each set.
class LagSite {
 public:
  LagSite(SimLane& lane, SetType type, std::size_t sets)
      : lane_(lane), type_(std::move(type)), network_(lane), directories_(type_.bricks * sets) {
    static const XlatorModule disk = {xlator_abi_hash(), "test/disk",
                                      &XlatorFactory<FailingDisk>::make,
                                      &XlatorFactory<FailingDisk>::options};
    loader_.add(disk);
  }
  bool can_run() const { return directories_.front().exists(); }

  void start() {
    for (std::size_t brick = 0; brick < directories_.size(); ++brick) {
      const std::string& path = directories_[brick].path();
      const OptionMap index = {{"index-base", path + "/.glusterfs/indices"},
                               {"xattrop-dirty-watchlist", "trusted.afr.dirty"},
                               {"xattrop-pending-watchlist", "trusted.afr.leaf"}};
      const OptionMap server = {{"transport-type", "sim"},
                                {"transport.sim.name", host(brick)},
                                {"auth.addr./brick.allow", "*"}};
      graphs_.push_back(start_graph(
          lane_, loader_,
          {{"storage", "storage/posix", {{"directory", path}, {"health-check-interval", "0"}}, {}},
           {"disk", "test/disk", {}, {"storage"}},
           {"locks", "features/locks", {}, {"disk"}},
           {"/brick", "features/index", index, {"locks"}},
           {"server", "protocol/server", server, {"/brick"}}}));
    }
  }
  void stop() {
    for (std::size_t brick = 0; brick < directories_.size(); ++brick) disk(brick).is_hung = false;
    for (; !graphs_.empty(); graphs_.pop_back()) graphs_.back()->stop();
  }

  Graph& connect(const std::string& name, const OptionMap& leaf_options = {}) {
    GraphSpec spec;
    XlatorSpec top{"top", "cluster/distribute", {}, {}};
    for (std::size_t first = 0; first < directories_.size(); first += type_.bricks) {
      XlatorSpec set{"vol-replicate-" + std::to_string(first), type_.type, type_.options, {}};
      for (std::size_t brick = first; brick < first + type_.bricks; ++brick) {
        OptionMap options = leaf_options;
        options["transport-type"] = "sim";
        options["remote-host"] = host(brick) + "@" + name;
        options["remote-subvolume"] = "/brick";
        set.children.push_back("leaf" + std::to_string(brick));
        spec.push_back({set.children.back(), "protocol/client", options, {}});
      }
      top.children.push_back(set.name);
      spec.push_back(set);
    }
    if (top.children.size() > 1) spec.push_back(top);
    Graph& graph = *graphs_.emplace_back(start_graph(lane_, loader_, spec));
    this_fiber::sleep_for(1s);
    EXPECT_TRUE(SimClient(graph, 1).send(Lookup{.loc = Loc::of(graph.inodes().root())}));
    return graph;
  }

  FailingDisk& disk(std::size_t brick) {
    return static_cast<FailingDisk&>(*graphs_[brick]->find("disk"));
  }
  /// `client` is the name of a client, or empty for all.
  void silence(std::size_t brick, const std::string& client = "") {
    network_.refuse(link(brick, client), true);
    network_.black_hole(link(brick, client), true);
  }
  void cut(std::size_t brick, const std::string& client = "") {
    network_.refuse(link(brick, client), true);
    network_.cut(link(brick, client));
  }
  void restore(std::size_t brick, const std::string& client = "") {
    network_.refuse(link(brick, client), false);
  }
  void limit_rate(std::size_t brick, const std::string& client, std::optional<std::size_t> rate) {
    network_.limit_rate(link(brick, client), rate);
  }
  void limit_client(const std::string& client, std::optional<std::size_t> rate) {
    for (std::size_t brick = 0; brick < directories_.size(); ++brick)
      limit_rate(brick, client, rate);
  }
  /// Runs `work` while the brick's process or only its disk pauses for 20 s, and returns after both.
  void during_pause(std::size_t brick, bool is_disk, const std::function<void()>& work) {
    is_disk ? void(disk(brick).is_hung = true) : limit_rate(brick, "", 0);
    Nursery nursery;
    nursery.spawn(work);
    this_fiber::sleep_for(20s);
    is_disk ? void(disk(brick).is_hung = false) : limit_rate(brick, "", std::nullopt);
    nursery.join();
  }
  static bool is_connected(Graph& client, std::size_t brick) {
    StateDump dump;
    client.find("leaf" + std::to_string(brick))->dump(dump);
    return dump.text().contains("\nconnected=1");
  }
  /// The time that `work` takes.
  Nanos time(const std::function<void()>& work) {
    const Nanos began = lane_.now();
    work();
    return lane_.now() - began;
  }
  FdPtr create(Graph& client, const std::string& name) {
    const auto created = SimClient(client, 1).create(name, O_RDWR, lane_.new_gfid());
    EXPECT_TRUE(created) << name << ": " << describe(created.error());
    return created ? created->fd : FdPtr();
  }
  FdPtr open(Graph& client, const std::string& name) {
    SimClient user(client, 2);
    const Loc file = Loc::of(user.inode(user.lookup(name).value().stat));
    return user.send(Open{.loc = file, .flags = O_RDWR}).value().fd;
  }
  /// Writes, syncs and reads back.
  Nanos time_write(Graph& client, const FdPtr& fd) {
    return time([&] {
      SimClient user(client, 1);
      const std::string data = std::to_string(1'000'000 + user.draw(1'000'000));
      EXPECT_TRUE(user.write(fd, 0, data));
      EXPECT_TRUE(user.send(Fsync{.fd = fd}));
      EXPECT_EQ(user.read(fd, 0, 100).value_or("failed"), data);
    });
  }

  std::vector<std::string> events;

 private:
  static std::string host(std::size_t brick) { return "server" + std::to_string(brick); }
  static std::string link(std::size_t brick, const std::string& client) {
    return host(brick) + (client.empty() ? "" : "@" + client);
  }

  SimLane& lane_;
  const SetType type_;
  SimNetwork network_;
  XlatorLoader loader_{places::built_xlators()};
  std::deque<TemporaryBrick> directories_;
  std::vector<std::unique_ptr<Graph>> graphs_;  ///< The bricks, and then the clients.
  ReportSink sink_{lane_, [this](const Report& report) {
                     if (report.name.starts_with("BRICK_")) events.push_back(report.name);
                   }};
};

void on_site(const SetType& type, const std::function<void(LagSite&)>& body, std::size_t sets = 1) {
  SCOPED_TRACE(fmt::format("{} of {} bricks", type.type, type.bricks));
  SimLane lane(1);
  LagSite site(lane, type, sets);
  if (!site.can_run()) GTEST_SKIP() << "needs root";
  lane.spawn([&] {
    site.start();
    body(site);
    site.stop();
    lane.stop();
  });
  lane.run();
}

auto takes_the_lag_timeout() { return testing::AllOf(testing::Ge(4s), testing::Lt(7s)); }

TEST(LaggingBrick, ASilentBrickIsLeftBehindAndUsedAgainAfterItsReturn) {
  for (const SetType& type : {replica3, arbiter, disperse3, disperse6})
    on_site(type, [](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr fd = site.create(client, "f");
      site.silence(0);
      EXPECT_THAT(site.time_write(client, fd), takes_the_lag_timeout());
      EXPECT_LT(site.time_write(client, fd), 1s);
      site.restore(0);
      this_fiber::sleep_for(10s);
      EXPECT_TRUE(site.is_connected(client, 0));
      EXPECT_THAT(site.events, testing::ElementsAre("BRICK_LAGGING", "BRICK_REJOINED"));
    });
}

TEST(LaggingBrick, AStalledBrickIsLeftBehindAndRefusesClientsUntilItsDiskWorks) {
  for (const SetType& type : {replica3, arbiter, disperse3, disperse6})
    on_site(type, [](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr fd = site.create(client, "f");
      site.disk(1).is_hung = true;
      EXPECT_THAT(site.time_write(client, fd), takes_the_lag_timeout());
      Graph& later = site.connect("b");
      EXPECT_LT(site.time_write(later, site.create(later, "g")), 1s);
      this_fiber::sleep_for(30s);
      EXPECT_FALSE(site.is_connected(client, 1) || site.is_connected(later, 1));
      site.disk(1).is_hung = false;
      this_fiber::sleep_for(5s);
      EXPECT_TRUE(site.is_connected(client, 1) && site.is_connected(later, 1));
    });
}

TEST(LaggingBrick, TwoBricksOfOneSetAreLeftTogether) {
  on_site(disperse6, [](LagSite& site) {
    Graph& client = site.connect("a");
    const FdPtr fd = site.create(client, "f");
    site.silence(0);
    site.disk(3).is_hung = true;
    EXPECT_THAT(site.time_write(client, fd), takes_the_lag_timeout());
  });
}

TEST(LaggingBrick, OtherSetsAndOtherClientsDoNotWaitInTurn) {
  for (const bool is_silent : {true, false})
    on_site(
        replica3,
        [&](LagSite& site) {
          Graph &client = site.connect("a"), &idle = site.connect("b");
          const FdPtr fd = site.create(client, "f");
          this_fiber::sleep_for(10s);
          for (const std::size_t brick : {0U, 3U})
            is_silent ? site.silence(brick) : void(site.disk(brick).is_hung = true);
          this_fiber::sleep_for(7s - site.time_write(client, fd));
          for (const std::size_t brick : {0U, 3U})
            EXPECT_FALSE(site.is_connected(client, brick) || site.is_connected(idle, brick));
        },
        2);
}

TEST(LaggingBrick, AStallOfAllOrOfAQuorumClosesNoConnection) {
  for (const SetType& type : {replica3, disperse3})
    for (const std::size_t stalled : {2U, 3U})
      on_site(type, [&](LagSite& site) {
        Graph& client = site.connect("a");
        const FdPtr fd = site.create(client, "f");
        for (std::size_t brick = 0; brick < stalled; ++brick) site.disk(brick).is_hung = true;
        Nursery thaw;
        thaw.spawn([&] {
          this_fiber::sleep_for(20s);
          for (std::size_t brick = 0; brick < stalled; ++brick, this_fiber::sleep_for(2s))
            site.disk(brick).is_hung = false;
        });
        EXPECT_GT(site.time_write(client, fd), 20s);
        thaw.join();
        EXPECT_THAT(site.events, testing::IsEmpty());
      });
}

TEST(LaggingBrick, SlowSyncsCloseNoConnectionEvenIfTheBrickStopsReading) {
  on_site(replica3, [](LagSite& site) {
    Graph& client = site.connect("a");
    std::vector<FdPtr> files(80);
    for (std::size_t i = 0; i < files.size(); ++i)
      files[i] = site.create(client, std::to_string(i));
    site.disk(2).sync_time = 20s;
    for (const Nanos took : parallel(files, [&](auto& fd) { return site.time_write(client, fd); }))
      EXPECT_GE(took, 20s);
    EXPECT_THAT(site.events, testing::IsEmpty());
  });
}

TEST(LaggingBrick, TheOnlySourceOfAPendingHealIsAwaited) {
  for (const SetType& type : {arbiter, disperse3})
    on_site(type, [](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr stale = site.create(client, "stale"), fd = site.create(client, "f");
      site.cut(1);
      this_fiber::sleep_for(1s);
      site.time_write(client, stale);
      site.restore(1);
      this_fiber::sleep_for(10s);
      site.silence(0);
      EXPECT_GE(site.time_write(client, fd), 42s);
      EXPECT_THAT(site.events, testing::IsEmpty());
    });
}

TEST(LaggingBrick, AFileWhoseCreationAnotherBrickHasMissedNeedsIt) {
  for (const SetType& type : {replica3, arbiter, disperse3})
    on_site(type, [](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr fd = site.create(client, "f");
      site.cut(2);
      this_fiber::sleep_for(1s);
      const FdPtr missed = site.create(client, "missed");
      site.restore(2);
      this_fiber::sleep_for(10s);
      site.during_pause(0, false, [&] {
        site.time_write(client, fd);
        site.time_write(client, missed);
      });
      EXPECT_THAT(site.events, testing::IsEmpty());
    });
}

TEST(LaggingBrick, AHealThatAnotherBrickCanServeIsNoObstacle) {
  for (const SetType& type : {replica3, disperse6})
    on_site(type, [](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr stale = site.create(client, "stale"), fd = site.create(client, "f");
      site.cut(1);
      this_fiber::sleep_for(1s);
      site.time_write(client, stale);
      site.restore(1);
      this_fiber::sleep_for(10s);
      site.silence(0);
      EXPECT_THAT(site.time_write(client, fd), takes_the_lag_timeout());
    });
}

TEST(LaggingBrick, TheOptionsAndTheQuorumTypeDecideAboutASilentBrick) {
  const auto expect_wait = [](const SetType& type, const OptionMap& options, Nanos expected) {
    on_site(type, [&](LagSite& site) {
      Graph& client = site.connect("a", options);
      const FdPtr fd = site.create(client, "f");
      site.silence(1);
      EXPECT_THAT(site.time_write(client, fd) - expected,
                  testing::AllOf(testing::Ge(0s), testing::Lt(3s)));
    });
  };
  expect_wait(replica3, {{"ping-timeout", "20"}}, 20s);
  expect_wait(replica3, {{"ping-timeout", "20"}, {lag::timeout_option, "5"}}, 5s);
  expect_wait(replica3, {{lag::timeout_option, "0"}}, 42s);
  expect_wait({"cluster/replicate", 2, {{"quorum-type", "none"}}}, {}, 42s);
  expect_wait({"cluster/replicate", 2, {{"quorum-type", "auto"}}}, {}, 5s);
}

TEST(LaggingBrick, ABrickThatHasLaggedOftenIsUsedAgainAtOnce) {
  for (const bool is_disk : {false, true})
    on_site(replica3, [&](LagSite& site) {
      Graph& client = site.connect("a");
      const FdPtr fd = site.create(client, "f");
      for (int round = 0; round < 6; ++round) {
        site.during_pause(0, is_disk, [&] { site.time_write(client, fd); });
        this_fiber::sleep_for(200ms);
        EXPECT_TRUE(site.is_connected(client, 0));
      }
      site.disk(1).is_hung = true;
      site.silence(1);
      EXPECT_THAT(site.time_write(client, fd), takes_the_lag_timeout());
    });
}

TEST(LaggingBrick, AClientReturnsToAStalledBrickThatItsQuorumNeeds) {
  on_site(replica3, [](LagSite& site) {
    Graph &writer = site.connect("a"), &client = site.connect("b");
    const FdPtr fd = site.create(writer, "f");
    site.disk(0).is_hung = true;
    site.time_write(writer, fd);
    this_fiber::sleep_for(10s);
    EXPECT_FALSE(site.is_connected(client, 0));
    site.cut(1);
    this_fiber::sleep_for(5s);
    EXPECT_TRUE(site.is_connected(client, 0));
  });
}

/// Nothing heals between the pauses. Without a gap, a write begins before the client has returned.
void pause_in_turn(LagSite& site, std::size_t bricks, bool is_disk, Nanos gap, bool is_deleted) {
  Graph& client = site.connect("a");
  SimClient user(client, 1);
  const FdPtr fd = site.create(client, "f"), idle = site.create(client, "idle");
  site.time_write(client, idle);
  if (is_deleted) {
    EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "idle")}));
  }
  this_fiber::sleep_for(5s);
  for (std::size_t brick = 0; brick < bricks; ++brick) {
    site.during_pause(brick, is_disk, [&] { site.time_write(client, is_deleted ? idle : fd); });
    this_fiber::sleep_for(gap);
  }
  site.time_write(client, fd);
  site.time_write(client, idle);
}

TEST(LaggingBrick, PausesOfOneBrickAfterAnotherCostNoErrorAndNoFile) {
  const SetType replica2{"cluster/replicate", 2, {{"quorum-type", "none"}}};
  for (const SetType& type : {replica2, replica3, arbiter, disperse3, disperse6})
    for (const bool is_disk : {false, true})
      for (const Nanos gap : {0s, 5s})
        on_site(type,
                [&](LagSite& site) { pause_in_turn(site, type.bricks, is_disk, gap, false); });
}

TEST(LaggingBrick, ADeletedFileThatIsOpenKeepsEnoughCopies) {
  for (const SetType& type : {replica3, arbiter, disperse3, disperse6})
    on_site(type, [&](LagSite& site) { pause_in_turn(site, type.bricks, false, 5s, true); });
}

TEST(LaggingBrick, OneFileThatNeedsTheBrickIsFoundAmongManyThatDoNot) {
  on_site(replica3, [](LagSite& site) {
    constexpr int others = 160;
    Graph &client = site.connect("a"), &idle = site.connect("b");
    std::vector<FdPtr> files(others + 1);
    for (int i = 0; i <= others; ++i) files[i] = site.create(client, std::to_string(i));
    const FdPtr own = site.create(idle, "own");
    for (const int brick : {0, 1}) {
      site.cut(brick);
      this_fiber::sleep_for(1s);
      for (int i = 0; i <= others; ++i)
        if (i % 2 == brick || i == others / 2) site.time_write(client, files[i]);
      site.restore(brick);
      this_fiber::sleep_for(10s);
    }
    site.during_pause(2, false, [&] { site.time_write(idle, own); });
    EXPECT_THAT(site.events, testing::IsEmpty());
  });
}

TEST(SlowLink, AMessageMayTakeLongerThanAnyTimeoutInBothDirections) {
  for (const SetType& type : {replica3, disperse3})
    on_site(type, [](LagSite& site) {
      Graph &slow = site.connect("a"), &other = site.connect("b");
      const FdPtr held = site.create(slow, "f"), fd = site.open(other, "f");
      const std::string data(128 << 10, 'x');
      SimClient user(slow, 1);
      site.limit_client("a", 1000);
      Nursery rival;
      rival.spawn([&] {
        this_fiber::sleep_for(10s);
        EXPECT_TRUE(SimClient(other, 2).write(fd, 0, "x"));
      });
      EXPECT_GT(site.time([&] { EXPECT_TRUE(user.write(held, 0, data)); }), 60s);
      rival.join();
      EXPECT_GT(site.time([&] { EXPECT_TRUE(user.read(held, 0, 128 << 10).value_or("") == data); }),
                60s);
      EXPECT_THAT(site.events, testing::IsEmpty());
    });
}

TEST(PausedClient, KeepsItsConnectionsAndItsDeletedFileWhileOthersWait) {
  for (const SetType& type : {replica3, disperse3})
    on_site(type, [](LagSite& site) {
      Graph &paused = site.connect("a"), &other = site.connect("b");
      SimClient user(paused, 1);
      const FdPtr held = site.create(paused, "f"), deleted = site.create(paused, "g");
      const FdPtr fd = site.open(other, "f");
      EXPECT_TRUE(user.send(Unlink{.loc = Loc::of(user.root(), "g")}));
      EXPECT_TRUE(user.write(held, 0, "x"));
      site.limit_client("a", 0);
      Nursery calls;
      calls.spawn([&] { EXPECT_GE(site.time_write(other, fd), 40s); });
      calls.spawn([&] { site.time_write(paused, deleted); });
      this_fiber::sleep_for(40s);
      site.limit_client("a", std::nullopt);
      calls.join();
    });
}

TEST(LaggingBrick, LookupsAvoidABrickThatIsSlowToReturnContent) {
  for (const SetType& type : {replica3, disperse6})
    on_site(type, [](LagSite& site) {
      constexpr int lookups = 100;
      Graph& client = site.connect("a");
      SimClient user(client, 1);
      for (int i = 0; i < 8; ++i) site.time_write(client, site.create(client, std::to_string(i)));
      this_fiber::sleep_for(5s);
      site.disk(1).content_time = 100ms;
      int slow = 0;
      for (int i = 0; i < lookups; ++i) {
        Lookup look{.loc = Loc::of(user.root(), std::to_string(i % 8))};
        look.xdata.set_uint(keys::content, 4096);
        slow += site.time([&] {
          EXPECT_TRUE(user.send(look).value().xdata.contains(keys::content));
        }) >= 100ms;
      }
      EXPECT_THAT(slow, testing::AllOf(testing::Gt(0), testing::Le(lookups / 10)));
    });
}

TEST(VanishedClient, ADaemonLosesItsLocksEarlyUnlessItHasAPosixLock) {
  for (const SetType& type : {replica3, disperse3})
    for (const bool has_posix_lock : {false, true})
      on_site(type, [&](LagSite& site) {
        Graph &holder = site.connect("a", {{"process-name", "glustershd"}}),
              &other = site.connect("b");
        const FdPtr held = site.create(holder, "f"), locked = site.create(holder, "g");
        const FdPtr fd = site.open(other, "f");
        if (has_posix_lock) {
          ASSERT_TRUE(SimClient(holder, 1).lock(locked, Flock::write));
        }
        ASSERT_TRUE(SimClient(holder, 1).write(held, 0, "x"));
        for (std::size_t brick = 0; brick < 3; ++brick) site.silence(brick, "a");
        const Nanos took = site.time_write(other, fd);
        if (has_posix_lock)
          EXPECT_GT(took, 40s);
        else
          EXPECT_THAT(took, takes_the_lag_timeout());
      });
}

TEST(VanishedClient, OthersEndItsSessionOnABrickThatItHasLeft) {
  for (const SetType& type : {replica3, disperse3})
    on_site(type, [](LagSite& site) {
      Graph &holder = site.connect("a"), &other = site.connect("b");
      const FdPtr held = site.create(holder, "f"), locked = site.create(holder, "g");
      const FdPtr fd = site.open(other, "f");
      ASSERT_TRUE(SimClient(holder, 1).lock(locked, Flock::write));
      ASSERT_TRUE(SimClient(holder, 1).write(held, 0, "x"));
      site.silence(0, "a");
      EXPECT_LT(site.time_write(other, fd), 8s);
      EXPECT_TRUE(site.is_connected(other, 0));
      EXPECT_FALSE(SimClient(other, 2).lock(site.open(other, "g"), Flock::write, LockCmd::setlk));
    });
}

TEST(VanishedClient, AClientThatAnswersKeepsALockForWhichOthersWait) {
  on_site(replica3, [](LagSite& site) {
    Graph& holder = site.connect("a");
    Graph& other = site.connect("b", {{"frame-timeout", "10"}});
    const auto lock = [](Graph& client, std::uint32_t type) {
      return SimClient(client, 1).send(Inodelk{.loc = Loc::of(client.inodes().root()),
                                               .volume = "test",
                                               .cmd = LockCmd::setlkw,
                                               .flock = {.type = type}});
    };
    ASSERT_TRUE(lock(holder, Flock::write));
    Nursery later;
    later.spawn([&] {
      this_fiber::sleep_for(30s);
      for (std::size_t brick = 0; brick < 3; ++brick) site.silence(brick, "a");
    });
    EXPECT_THAT(site.time([&] { EXPECT_TRUE(lock(other, Flock::write)); }) - 30s,
                testing::AllOf(testing::Ge(41s), testing::Lt(44s)));
    later.join();
  });
}

/// The holder has locked bricks 0 and 1 and is then cut off. The rival locks bricks 0 and 2.
void return_with_partial_lock(LagSite& site, bool has_rival) {
  Graph &holder = site.connect("a"), &other = site.connect("b");
  const FdPtr held = site.create(holder, "f"), fd = site.open(other, "f");
  this_fiber::sleep_for(3s);
  site.cut(2, "a");
  site.cut(1, "b");
  this_fiber::sleep_for(1s);
  EXPECT_TRUE(SimClient(holder, 1).lock(held, Flock::write));
  site.cut(0, "a");
  site.cut(1, "a");
  this_fiber::sleep_for(10s);
  EXPECT_TRUE(!has_rival || SimClient(other, 2).lock(fd, Flock::write));
  for (std::size_t brick = 0; brick < 3; ++brick) site.restore(brick, "a");
  this_fiber::sleep_for(10s);
  const auto written = SimClient(holder, 1).write(held, 0, "x");
  EXPECT_EQ(written ? Errno::ok : written.error().code, has_rival ? Errno::badfd : Errno::ok);
}

TEST(VanishedClient, ABrickThatNeverHadItsLockDoesNotStandInForOneThatHasGivenItAway) {
  for (const SetType& type : {replica3, arbiter, disperse3})
    for (const bool has_rival : {false, true})
      on_site(type, [&](LagSite& site) { return_with_partial_lock(site, has_rival); });
}

}  // namespace
}  // namespace ashlar
