// The change to another graph while the mount is in use.
#include <fcntl.h>

#include <algorithm>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/mount/front/handover.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;
using K = KernelSide;

class FuseSwitch : public FuseTest {
 public:
  /// Runs `body` with file "f2" open for reading and writing, and a second graph at hand.
  void with_open_file(std::function<void()> body) {
    with({}, [&] {
      script_opens(*child);
      child->on<Fsync>([](Call&, Fsync&) -> Result<Fsync::Reply> { return PrePostReply{}; });
      file = lookup("f2");
      handle = open(file, O_RDWR | O_APPEND);
      second = make_graph(1);
      script_lookups(*second.child);
      script_opens(*second.child);
      body();
      bridge->close();
      second.graph->stop();
      second = {};
    });
  }
  int fsync() {
    fuse_fsync_in in{};
    in.fh = handle;
    return kernel->ask(FUSE_FSYNC, file, K::bytes_of(in)).error;
  }
  void switch_now() {
    const Result<Void> switched = bridge->switch_to(*second.graph);
    EXPECT_TRUE(switched) << describe(switched.error());
  }

  OneGraph second;
  std::uint64_t file = 0;
  std::uint64_t handle = 0;
};

TEST_F(FuseSwitch, NewRequestsGoToTheNewGraph) {
  with_open_file([&] {
    switch_now();
    child->seen.clear();
    EXPECT_EQ(lookup("f2"), file);  // the kernel's number stays
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(FuseSwitch, TheKernelAsksForAttributesAnew) {
  with_open_file([&] {
    switch_now();
    std::vector<std::uint64_t> forgotten;
    for (int i = 0; i < 2; ++i) {
      const auto told = kernel->receive_notification();
      EXPECT_EQ(told.error, FUSE_NOTIFY_INVAL_INODE);
      EXPECT_EQ(told.as<fuse_notify_inval_inode_out>().off, -1) << "what is cached of data stays";
      forgotten.push_back(told.as<fuse_notify_inval_inode_out>().ino);
    }
    std::ranges::sort(forgotten);
    EXPECT_EQ(forgotten, (std::vector<std::uint64_t>{root, file}));
  });
}

TEST_F(FuseSwitch, OpenFilesAreOpenOnTheNewGraph) {
  with_open_file([&] {
    second.child->on<Open>([](Call& call, Open& op) -> Result<Open::Reply> {
      EXPECT_EQ(op.loc.inode->gfid(), Gfid::reserved(2));
      EXPECT_EQ(op.flags & (O_ACCMODE | O_APPEND), O_RDWR | O_APPEND);
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags, call.pid))};
    });
    switch_now();
    int synced = 0;
    second.child->on<Fsync>([&](Call&, Fsync&) -> Result<Fsync::Reply> {
      ++synced;
      return PrePostReply{};
    });
    EXPECT_EQ(fsync(), 0);
    EXPECT_EQ(synced, 1);
  });
}

TEST_F(FuseSwitch, WhatTheOldGraphHoldsBackIsWrittenFirst) {
  with_open_file([&] {
    bool is_last = false;
    child->on<Fsync>([&](Call&, Fsync& op) -> Result<Fsync::Reply> {
      is_last = op.xdata.get_int("last-fsync") == 1;
      EXPECT_TRUE(second.child->seen.empty() || second.child->seen.back() != "open");
      return PrePostReply{};
    });
    switch_now();
    EXPECT_TRUE(is_last);
  });
}

TEST_F(FuseSwitch, ADiskErrorOfTheLastSyncOnTheOldGraphReachesTheApplication) {
  log_sink::set_level(LogLevel::none);
  for (const Errno code : {Errno::io, Errno::notconn})
    with_open_file([&] {
      child->on<Fsync>([code](Call&, Fsync&) -> Result<Fsync::Reply> { return fail(code); });
      second.child->on<Fsync>([](Call&, Fsync&) -> Result<Fsync::Reply> { return PrePostReply{}; });
      switch_now();
      EXPECT_EQ(fsync(), code == Errno::io ? EIO : 0);
      EXPECT_EQ(fsync(), 0);
    });
  log_sink::set_level(LogLevel::info);
}

TEST_F(FuseSwitch, TheNewGraphIsNotUsedBeforeTheOldOneHasCaughtUp) {
  with_open_file([&] {
    bool has_caught_up = false;
    child->on_catch_up = [&] {
      this_fiber::sleep_for(100ms);
      EXPECT_EQ(std::ranges::count(second.child->seen, "open"), 0);
      has_caught_up = true;
    };
    switch_now();
    EXPECT_TRUE(has_caught_up);
    child->on_catch_up = {};
  });
}

TEST_F(FuseSwitch, AFileThatCannotBeOpenedAgainIsLostAlone) {
  log_sink::set_level(LogLevel::none);  // the loss is worth an error line
  with_open_file([&] {
    second.child->on<Open>([](Call&, Open&) -> Result<Open::Reply> { return fail(Errno::perm); });
    switch_now();
    EXPECT_EQ(fsync(), EBADFD);
    script_opens(*second.child);
    EXPECT_NE(open(lookup("f3"), O_RDONLY), 0u);
  });
  log_sink::set_level(LogLevel::info);
}

TEST_F(FuseSwitch, AFileWhoseBrickIsDownWorksAgainWhenTheBrickIsBack) {
  with_open_file([&] {
    second.child->on<Open>(
        [](Call&, Open&) -> Result<Open::Reply> { return fail(Errno::notconn); });
    second.child->on<Fsync>([](Call&, Fsync&) -> Result<Fsync::Reply> { return PrePostReply{}; });
    switch_now();
    EXPECT_EQ(fsync(), ENOTCONN);
    script_opens(*second.child);
    EXPECT_EQ(fsync(), 0);
  });
}

TEST_F(FuseSwitch, LocksAreHeldOnTheNewGraph) {
  with_open_file([&] {
    std::vector<std::pair<std::string, std::uint32_t>> asked;
    const auto note = [&](const char* graph) {
      return [&asked, graph](Call& call, Lk& op) -> Result<Lk::Reply> {
        EXPECT_EQ(call.lk_owner, LkOwner::from_number(7));
        EXPECT_EQ(op.flock.start, 10);
        asked.emplace_back(graph, op.flock.type);
        return Lk::Reply{.flock = op.flock};
      };
    };
    child->on<Lk>(note("old"));
    second.child->on<Lk>(note("new"));
    fuse_lk_in in{};
    in.fh = handle;
    in.owner = 7;
    in.lk = {.start = 10, .end = 19, .type = F_WRLCK, .pid = 1234};
    EXPECT_EQ(kernel->ask(FUSE_SETLK, file, K::bytes_of(in)).error, 0);
    switch_now();
    EXPECT_EQ(asked, (std::vector<std::pair<std::string, std::uint32_t>>{
                         {"old", Flock::write}, {"old", Flock::unlock}, {"new", Flock::write}}));
  });
}

TEST_F(FuseSwitch, ALockThatIsGrantedAfterTheTimeoutOfTheSwitchIsHeldOnTheNewGraph) {
  with_open_file([&] {
    child->on<Lk>([](Call&, Lk& op) -> Result<Lk::Reply> {
      if (op.flock.type == Flock::write) this_fiber::sleep_for(front::switch_timeout + 200ms);
      return Lk::Reply{.flock = op.flock};
    });
    second.child->on<Lk>([](Call&, Lk&) -> Result<Lk::Reply> { return Lk::Reply{}; });
    fuse_lk_in in{};
    in.fh = handle;
    in.lk.type = F_WRLCK;
    const std::uint64_t request = kernel->send(FUSE_SETLK, file, K::bytes_of(in));
    while (std::ranges::count(child->seen, "lk") == 0) this_fiber::sleep_for(1ms);
    switch_now();
    EXPECT_EQ(kernel->receive(request).error, 0);
    EXPECT_EQ(std::ranges::count(second.child->seen, "lk"), 1);
  });
}

TEST_F(FuseSwitch, AFileThatIsReleasedWhileItMovesIsClosedOnTheNewGraph) {
  with_open_file([&] {
    InodePtr inode;
    second.child->on<Open>([&](Call& call, Open& op) -> Result<Open::Reply> {
      inode = op.loc.inode;
      return Open::Reply{.fd = FdPtr(new Fd(inode, op.flags, call.pid))};
    });
    child->on<Lk>([&](Call&, Lk& op) -> Result<Lk::Reply> {
      while (op.flock.type == Flock::unlock && std::ranges::count(child->seen, "fsync") == 0)
        this_fiber::sleep_for(10ms);
      return Lk::Reply{.flock = op.flock};
    });
    fuse_lk_in lock{};
    lock.fh = handle;
    lock.lk.type = F_WRLCK;
    lock.lk_flags = FUSE_LK_FLOCK;
    ASSERT_EQ(kernel->ask(FUSE_SETLK, file, K::bytes_of(lock)).error, 0);
    fuse_release_in release{};
    release.fh = handle;
    release.release_flags = FUSE_RELEASE_FLOCK_UNLOCK;
    const std::uint64_t request = kernel->send(FUSE_RELEASE, file, K::bytes_of(release));
    child->on<Fsync>([&](Call&, Fsync&) -> Result<Fsync::Reply> {
      EXPECT_EQ(kernel->receive(request).error, 0);
      return PrePostReply{};
    });
    while (std::ranges::count(child->seen, "lk") < 2) this_fiber::sleep_for(1ms);
    switch_now();
    ASSERT_TRUE(inode);
    EXPECT_EQ(inode->open_fds(), 0U);
  });
}

TEST_F(FuseSwitch, AFileWhoseLockIsLostFails) {
  log_sink::set_level(LogLevel::none);  // the loss is worth an error line
  with_open_file([&] {
    child->on<Lk>([](Call&, Lk& op) -> Result<Lk::Reply> { return Lk::Reply{.flock = op.flock}; });
    second.child->on<Lk>([](Call&, Lk&) -> Result<Lk::Reply> { return fail(Errno::again); });
    second.child->on<Fsync>([](Call&, Fsync&) -> Result<Fsync::Reply> { return PrePostReply{}; });
    fuse_lk_in in{};
    in.fh = handle;
    in.owner = 7;
    in.lk = {.start = 10, .end = 19, .type = F_WRLCK, .pid = 1234};
    EXPECT_EQ(kernel->ask(FUSE_SETLK, file, K::bytes_of(in)).error, 0);
    switch_now();
    EXPECT_EQ(fsync(), EBADFD);
  });
  log_sink::set_level(LogLevel::info);
}

TEST_F(FuseSwitch, WaitsForRequestsThatAreUnderWay) {
  with_open_file([&] {
    Condition released;
    bool is_released = false;
    child->on<Stat>([&](Call&, Stat&) -> Result<Stat::Reply> {
      released.wait_until([&] { return is_released; });
      return Stat::Reply{.stat = iatt(2)};
    });
    fuse_getattr_in in{};
    const std::uint64_t stat = kernel->send(FUSE_GETATTR, file, K::bytes_of(in));
    lookup("f3");
    bool is_switched = false;
    Nursery nursery;
    nursery.spawn([&] {
      switch_now();
      is_switched = true;
    });
    this_fiber::sleep_for(20ms);
    EXPECT_FALSE(is_switched);
    lookup("f3");  // others go on
    is_released = true;
    released.notify_all();
    EXPECT_EQ(kernel->receive(stat).error, 0);
    nursery.join();
    EXPECT_TRUE(is_switched);
  });
}

TEST_F(FuseSwitch, DoesNotHappenWithoutARoot) {
  with_open_file([&] {
    second.child->on<Lookup>(
        [](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(Errno::notconn); });
    EXPECT_EQ(bridge->switch_to(*second.graph).error().code, Errno::notconn);
    EXPECT_EQ(lookup("f2"), file);
    EXPECT_EQ(fsync(), 0);
  });
}

struct Inert final : Xlator {
  using Xlator::Xlator;
};

/// Distribute over replica sets with one brick each. The sets are named by their position.
std::unique_ptr<Graph> graph_of_sets(Lane& lane, const std::vector<std::string>& bricks) {
  static const auto module_of = [](const char* type) {
    return XlatorModule{xlator_abi_hash(), type, &XlatorFactory<Inert>::make,
                        &XlatorFactory<Inert>::options};
  };
  static const XlatorModule set = module_of("cluster/replicate"), other = module_of("test/inert");
  XlatorLoader loader("");
  loader.add(set);
  loader.add(other);
  GraphSpec spec;
  std::vector<std::string> sets;
  for (const std::string& brick : bricks) {
    sets.push_back("volume-replicate-" + std::to_string(sets.size()));
    spec.push_back({brick, other.type, {}, {}});
    spec.push_back({sets.back(), set.type, {}, {brick}});
  }
  spec.push_back({"volume-dht", other.type, {}, sets});
  return Graph::build(spec, loader, lane, 0, 16).value();
}

TEST(LedgerHandover, ALossStaysWithItsSetWhenAnEarlierSetIsRemoved) {
  SimLane lane(1);
  lane.spawn([&] {
    auto old = graph_of_sets(lane, {"a", "b", "c"});
    const auto next = graph_of_sets(lane, {"b", "c"});
    const Gfid gfid = lane.new_gfid();
    const InodePtr file = next->inodes().intern(gfid, S_IFREG);
    {
      const InodePtr before = old->inodes().intern(gfid, S_IFREG);
      const Xlator& set = *old->find("volume-replicate-1");
      ledger::account_of(*before, set).owe_to_next_sync(Error(Errno::io, set.name()));
      front::take_over_ledgers(*old, *next);
    }
    old.reset();
    EXPECT_TRUE(ledger::account_of(*file, *next->find("volume-replicate-1")).report());
    const Result<Void> synced =
        ledger::account_of(*file, *next->find("volume-replicate-0")).report();
    ASSERT_FALSE(synced);
    EXPECT_EQ(synced.error().origin, "volume-replicate-1") << "it outlives its graph";
  });
  lane.run();
}

}  // namespace
}  // namespace ashlar
