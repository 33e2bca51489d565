// features/accounting above storage/posix, in virtual time.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/quota.h"
#include "protocol/quota/move.h"
#include "protocol/quota_charge.h"
#include "protocol/quota_keys.h"
#include "tests/lib/places.h"
#include "tests/unit/xlators/grouped_write.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar::quota {
namespace {

namespace fs = std::filesystem;

class AccountingTest : public testing::TestWithParam<int> {
 public:
  void SetUp() override {
    if (!brick.exists()) GTEST_SKIP() << "needs root and a file system with trusted.* xattrs";
  }
  void run(int seed, const std::function<void()>& body) {
    SimLane lane(static_cast<std::uint64_t>(seed));
    lane.spawn([&] {
      start();
      body();
      stop();
    });
    lane.run();
  }
  GraphSpec spec() const {
    GraphSpec layers = {{"posix",
                         "storage/posix",
                         {{"directory", brick.path()}, {"health-check-interval", "0"}},
                         {}},
                        {"accounting",
                         "features/accounting",
                         {{"directory", brick.path()},
                          {"server-quota", "on"},
                          {"deem-statfs", "on"},
                          {"quota-version", std::to_string(version)}},
                         {"posix"}}};
    if (has_io_threads) layers.push_back({"threads", "performance/io-threads", {}, {"accounting"}});
    return layers;
  }
  /// The inode table is tiny, so that charges are often loaded again.
  void start() {
    graph = Graph::build(spec(), loader, Lane::current(), 0, 4).value();
    ASSERT_TRUE(graph->start());
  }
  void stop() {
    graph->stop();
    graph.reset();
  }
  /// Leaves the state file as it is while the brick runs.
  void crash_and_start() {
    const fs::path file = brick.path() + "/.glusterfs/quota", kept = file.string() + ".kept";
    if (fs::exists(file)) fs::copy_file(file, kept);
    stop();
    fs::remove(file);
    if (fs::exists(kept)) fs::rename(kept, file);
    start();
  }

  template <class F>
  Result<typename F::Reply> send(F op, Call call = {}) {
    return graph->top().fop(call, op);
  }
  Dict control(const char* request, Dict fields = {}) {
    fields.set_text(quota_keys::request, request);
    fields.set_text(quota_keys::version, std::to_string(version));
    return send(Ipc{.op = quota_keys::control_ipc, .xdata = std::move(fields)}).value().xdata;
  }
  void update(const LimitTable& limits, const UsageTable& elsewhere = {},
              const char* missing = "") {
    Dict fields;
    fields.set_text(quota_keys::limits, encode(limits));
    fields.set_text(quota_keys::elsewhere, encode(elsewhere));
    fields.set_text(quota_keys::missing, missing);
    control("update", fields);
  }
  std::string state() {
    return std::string(control("report").get_text(quota_keys::state).value_or(""));
  }
  void await_count() {
    while (state() != "exact") this_fiber::sleep_for(std::chrono::milliseconds(50));
  }

  InodePtr inode(const Gfid& gfid) { return graph->inodes().intern(gfid); }
  Dict new_gfid() {
    Dict xdata;
    Gfid gfid = graph->lane().new_gfid();
    gfid.bytes[0] %= 4;  // a count then often reads the group that a fop is changing
    xdata.set_gfid(keys::gfid_req, gfid);
    return xdata;
  }
  Gfid mkdir(const Gfid& parent, const char* name) {
    return send(Mkdir{.loc = Loc::of(inode(parent), name), .mode = 0777, .xdata = new_gfid()})
        .value()
        .stat.gfid;
  }
  Gfid mknod(const Gfid& parent, const char* name) {
    return send(Mknod{.loc = Loc::of(inode(parent), name), .mode = 0644, .xdata = new_gfid()})
        .value()
        .stat.gfid;
  }
  template <class F>
  Errno outcome(F op, Call call = {}) {
    const auto reply = send(std::move(op), std::move(call));
    return reply ? Errno::ok : reply.error().code;
  }
  Errno truncate(const Gfid& file, std::uint64_t size) {
    return outcome(Truncate{.loc = Loc::of(inode(file)), .offset = size});
  }
  /// Allocates the first `size` bytes.
  Errno resize(const Gfid& file, std::uint64_t size, Dict xdata = {}, Call call = {}) {
    return outcome(
        Fallocate{
            .fd = Fd::anonymous(inode(file), O_RDWR), .size = size, .xdata = std::move(xdata)},
        std::move(call));
  }
  Errno write(const Gfid& file, std::uint64_t offset, std::size_t size) {
    return outcome(Write{.fd = Fd::anonymous(inode(file), O_RDWR),
                         .offset = offset,
                         .data = Payload(IoBuf::copy_of(std::string(size, 'x')))});
  }
  Loc at(const Gfid& parent, const char* name) { return Loc::of(inode(parent), name); }
  Errno link(const Gfid& file, const Gfid& parent, const char* name) {
    return outcome(Link{.from = Loc::of(inode(file)), .to = at(parent, name)});
  }
  std::int64_t bytes_in(const Gfid& directory) {
    Dict fields;
    fields.set_text(quota_keys::accounts, encode(UsageTable{{Account::directory(directory), {}}}));
    const Dict report = control("report", fields);
    return usage_in(decode_usage(report.get_text(quota_keys::usage).value_or("")).value(),
                    Account::directory(directory))
        .bytes;
  }
  void recount() {
    control("recount");
    await_count();
  }

  /// Compares the ledger with a walk of the directory tree, which shares no code with it.
  void expect_exact() {
    await_count();
    std::multimap<Gfid, Gfid> parents;
    std::map<Gfid, struct stat> objects;
    const auto visit = [&](const fs::path& path, const Gfid& parent) {
      Gfid gfid;
      EXPECT_EQ(::lgetxattr(path.c_str(), "trusted.gfid", gfid.bytes.data(), 16), 16) << path;
      EXPECT_EQ(::lstat(path.c_str(), &objects[gfid]), 0);
      if (!parent.is_null()) parents.emplace(gfid, parent);
      return gfid;
    };
    std::vector<Gfid> ancestry = {visit(brick.path(), Gfid::null())};
    for (fs::recursive_directory_iterator entry(brick.path()), end; entry != end; ++entry) {
      ancestry.resize(static_cast<std::size_t>(entry.depth()) + 1);
      if (entry->path().filename() == ".glusterfs")
        entry.disable_recursion_pending();
      else
        ancestry.push_back(visit(entry->path(), ancestry.back()));
    }
    UsageTable expected;
    for (const Gfid& gfid : directories) expected[Account::directory(gfid)] = {};
    for (std::uint32_t id = 0; id < 3; ++id)
      expected[Account::user(id)] = expected[Account::group(id)] = {};
    for (const auto& [gfid, st] : objects) {
      const bool is_directory = S_ISDIR(st.st_mode);
      const std::int64_t bytes = std::min((st.st_size + 511) / 512, st.st_blocks) * 512;
      const Usage usage = {S_ISREG(st.st_mode) ? bytes : 0, !is_directory, is_directory};
      expected[Account::user(st.st_uid)] += usage;
      expected[Account::group(st.st_gid)] += usage;
      std::set<Gfid> payers;
      for (std::vector<Gfid> pending = {gfid}; !pending.empty();) {
        const Gfid next = pending.back();
        pending.pop_back();
        if (next != gfid || is_directory) payers.insert(next);
        for (auto [one, end] = parents.equal_range(next); one != end; ++one)
          pending.push_back(one->second);
      }
      for (const Gfid& payer : payers) expected[Account::directory(payer)] += usage;
    }
    Dict fields;
    fields.set_text(quota_keys::accounts, encode(expected));
    EXPECT_EQ(control("report", fields).get_text(quota_keys::usage), encode(expected));
  }

  /// Many of these fail, which must not affect the ledger either.
  void random_fop() {
    Lane& lane = graph->lane();
    const auto below = [&](std::size_t bound) {
      return static_cast<std::uint32_t>(lane.random() % bound);
    };
    const auto recent = [&](const std::vector<Gfid>& all) {
      return inode(
          all[below(3) == 0 ? below(all.size())
                            : all.size() - 1 - below(std::min<std::size_t>(all.size(), 2))]);
    };
    const auto place = [&] {
      return Loc::of(below(3) == 0 ? inode(Gfid::root()) : recent(directories),
                     std::string(1, static_cast<char>('a' + below(3))));
    };
    const Call call{.uid = below(3), .gid = below(3)};
    const std::uint64_t size = below(20'000);
    switch (const std::uint32_t choice = below(16)) {
      case 0:
        if (auto made = send(Mkdir{.loc = place(), .mode = 02777, .xdata = new_gfid()}, call))
          directories.push_back(made->stat.gfid);
        return;
      case 1:
      case 2:
        if (auto made = send(Create{.loc = place(),
                                    .flags = O_CREAT | O_RDWR | (choice == 1 ? O_TRUNC : 0),
                                    .mode = 0644,
                                    .xdata = new_gfid()},
                             call))
          files.push_back(made->stat.gfid);
        return;
      case 3:
        return (void)send(Unlink{.loc = place()});
      case 4:
        return (void)send(Rmdir{.loc = place()});
      case 5:
      case 6:
        return (void)send(Rename{.from = place(), .to = place()});
      case 7:
      case 13:
        return (void)send(Link{.from = Loc::of(recent(files)), .to = place()});
      case 8:
        return (void)truncate(recent(files)->gfid(), size);
      case 14:
        return (void)resize(recent(files)->gfid(), size);
      case 15:
        return (void)send(Discard{.fd = Fd::anonymous(recent(files), O_RDWR), .size = size});
      case 9:
        return (void)send(Setattr{.loc = Loc::of(recent(below(2) == 0 ? files : directories)),
                                  .stbuf = {.uid = call.uid, .gid = call.gid},
                                  .valid = setattr_valid::uid | setattr_valid::gid});
      case 10:
        return (void)send(Symlink{.loc = place(), .linkname = "target", .xdata = new_gfid()}, call);
      default:
        return (void)send(Write{.fd = Fd::anonymous(recent(files), O_RDWR),
                                .offset = size,
                                .data = Payload(IoBuf::copy_of("data"))});
    }
  }

  TemporaryBrick brick;
  bool has_io_threads = false;
  XlatorLoader loader{places::built_xlators()};
  std::unique_ptr<Graph> graph;
  int version = 1;
  std::vector<Gfid> directories = {Gfid::root()}, files;
};

TEST_P(AccountingTest, TheLedgerEqualsAWalkAfterConcurrentFopsCountsAndRestarts) {
  run(GetParam(), [&] {
    files.push_back(mknod(Gfid::root(), "first"));
    update({{Account::directory(Gfid::root()), {.bytes = 100'000}},
            {Account::user(1), {.objects = 6}}});
    for (int phase = 0; phase < 4; ++phase) {
      Nursery workers;
      for (int worker = 0; worker < 4; ++worker)
        workers.spawn([&] {
          for (int step = 0; step < 25; ++step) random_fop();
        });
      this_fiber::sleep_for(std::chrono::microseconds(graph->lane().random() % 5000));
      const std::uint64_t event = graph->lane().random() % 6;
      if (event < 2) control("recount");
      if (event == 2) {
        ++version;
        ASSERT_TRUE(graph->reconfigure(spec()));
      }
      workers.join();
      if (event == 3) crash_and_start();
      if (event == 4) {
        stop();
        start();
      }
      if (event != 3 && event != 4) expect_exact();
    }
    expect_exact();
  });
}

INSTANTIATE_TEST_SUITE_P(Seeds, AccountingTest, testing::Range(0, 500));

TEST_F(AccountingTest, OnlyACleanStopSparesTheCountAndLimitsHoldMeanwhile) {
  run(1, [&] {
    const Gfid top = mkdir(Gfid::root(), "top"), file = mknod(mkdir(top, "below"), "file");
    ASSERT_EQ(resize(file, 8192), Errno::ok);
    await_count();
    update({{Account::directory(top), {.bytes = 10'240}}});
    this_fiber::sleep_for(std::chrono::seconds(6));
    stop();
    start();
    EXPECT_EQ(state(), "exact");
    crash_and_start();
    EXPECT_EQ(resize(file, 10'241), Errno::dquot);
    EXPECT_EQ(state(), "counting");
    EXPECT_EQ(resize(file, 10'240), Errno::ok);
    expect_exact();
  });
}

TEST_F(AccountingTest, AnAtomicPutIsChargedToItsFinalOwnerOrLeavesNoFile) {
  run(1, [&] {
    const Gfid top = mkdir(Gfid::root(), "top");
    await_count();
    update({{Account::directory(top), {.bytes = 20'000}}, {Account::user(1), {.bytes = 10'000}}});
    const auto put = [&](const char* name, std::uint32_t owner) {
      Put op{.loc = at(top, name), .mode = 0644, .xdata = new_gfid()};
      op.data = Payload(IoBuf::copy_of(std::string(8192, 'x')));
      op.xdata.set_int(atomic_put::key, 1);
      compound_keys::add_setattr(op.xdata, {.uid = owner}, setattr_valid::uid);
      return outcome(std::move(op));
    };
    EXPECT_EQ(put("first", 1), Errno::ok);
    EXPECT_EQ(put("over-user", 1), Errno::dquot);
    EXPECT_EQ(put("second", 2), Errno::ok);
    EXPECT_EQ(put("over-directory", 2), Errno::dquot);
    EXPECT_EQ(put("second", 2), Errno::exist);
    EXPECT_EQ(std::distance(fs::directory_iterator(brick.path() + "/top"), {}), 2);
    EXPECT_EQ(bytes_in(top), 16'384);
    expect_exact();
  });
}

TEST_F(AccountingTest, ACountDoesNotEndWhileADirectoryOfHandlesIsUnreadable) {
  run(1, [&] {
    mknod(Gfid::root(), "file");
    const std::string damaged = brick.path() + "/.glusterfs/80/01";
    std::ofstream(damaged) << "not a directory";
    crash_and_start();
    this_fiber::sleep_for(std::chrono::seconds(5));
    EXPECT_EQ(state(), "counting");
    fs::remove(damaged);
    expect_exact();
  });
}

TEST_F(AccountingTest, AnInterruptedCountContinuesUnlessTheBrickHasChanged) {
  run(1, [&] {
    const std::string state_directory = brick.path() + "/.glusterfs/";
    const Gfid directory = mkdir(Gfid::root(), "d");
    for (int i = 0; i < 40; ++i)
      ASSERT_EQ(link(mknod(directory, std::to_string(i).c_str()), Gfid::root(),
                     std::to_string(i).c_str()),
                Errno::ok);
    await_count();
    const auto interrupt_a_count = [&] {
      control("recount");
      while (control("report").get_int(count_permille).value_or(0) < 500)
        this_fiber::sleep_for(std::chrono::microseconds(20));
      stop();
      ASSERT_TRUE(fs::exists(state_directory + "unlink/" + saved_count_name));
    };
    interrupt_a_count();
    start();
    std::int64_t lowest = 1000;
    for (; state() != "exact"; this_fiber::sleep_for(std::chrono::microseconds(20)))
      lowest = std::min(lowest, control("report").get_int(count_permille).value_or(1000));
    EXPECT_GE(lowest, 250);
    expect_exact();

    interrupt_a_count();
    start();
    for (int i = 0; i < 40; ++i) mknod(directory, fmt::format("new{}", i).c_str());
    EXPECT_FALSE(fs::exists(state_directory + "unlink/" + saved_count_name));
    crash_and_start();
    expect_exact();
  });
}

TEST_F(AccountingTest, ACountYieldsToActiveClients) {
  has_io_threads = true;
  run(1, [&] {
    await_count();
    const Call client{.client = ClientPtr(new Client("busy"))};
    // Background work may use the first quarter of each second while clients are active.
    const auto state_late_in_a_second = [&](bool is_busy) {
      const auto pass_until = [&](Nanos time) {
        while (graph->lane().now() < time) {
          if (is_busy) outcome(Stat{.loc = Loc::of(inode(Gfid::root()))}, client);
          this_fiber::sleep_for(std::chrono::milliseconds(10));
        }
      };
      const Nanos second =
          std::chrono::ceil<std::chrono::seconds>(graph->lane().now()) + std::chrono::seconds(10);
      pass_until(second + std::chrono::milliseconds(500));
      control("recount");
      pass_until(second + std::chrono::milliseconds(900));
      return state();
    };
    EXPECT_EQ(state_late_in_a_second(false), "exact");
    EXPECT_EQ(state_late_in_a_second(true), "recounting");
    expect_exact();
  });
}

TEST_F(AccountingTest, ARepairedHandleIsCounted) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    ASSERT_EQ(resize(file, 4096), Errno::ok);
    fs::remove(handle_path(brick.path(), file));
    crash_and_start();
    await_count();
    ASSERT_TRUE(send(Lookup{.loc = Loc::of(inode(Gfid::root()), "file")}));
    this_fiber::sleep_for(std::chrono::seconds(6));
    expect_exact();
  });
}

TEST_F(AccountingTest, ASetThatStopsReportingKeepsItsUsage) {
  run(1, [&] {
    const Account root = Account::directory(Gfid::root());
    const LimitTable limits = {{root, {.bytes = 10'240}}};
    const Gfid file = mknod(Gfid::root(), "file");
    update(limits, {{root, {.bytes = 8192}}});
    update(limits, {{root, {.bytes = 2048}}}, "second");
    EXPECT_EQ(resize(file, 2049), Errno::dquot);
    update(limits, {}, "second");
    EXPECT_EQ(resize(file, 4097), Errno::dquot);
    EXPECT_EQ(resize(file, 4096), Errno::ok);
    update(limits, {});
    EXPECT_EQ(resize(file, 10'240), Errno::ok);
  });
}

TEST_F(AccountingTest, HealIsNeverRefusedAndAnotherBricksAcceptanceCountsNearTheLimit) {
  run(1, [&] {
    update({{Account::user(0), {.bytes = 512}}});
    const Gfid file = mknod(Gfid::root(), "file");
    Dict accepted;
    accepted.set_int(quota_keys::accepted, 1);
    EXPECT_EQ(resize(file, 1024, {}, {.pid = pids::no_root_squash}), Errno::dquot);
    EXPECT_EQ(resize(file, 1024, accepted), Errno::ok);
    EXPECT_EQ(resize(file, 1 << 30, accepted), Errno::dquot);
    EXPECT_EQ(resize(file, UINT64_MAX), Errno::dquot);
    EXPECT_EQ(resize(file, 1 << 21, {}, {.pid = pids::self_heal}), Errno::ok);
    EXPECT_EQ(resize(file, 1 << 20), Errno::ok);
  });
}

TEST_F(AccountingTest, HolesAreFreeUntilTheyAreFilledAndOverwritesAlwaysFit) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    await_count();
    update({{Account::directory(Gfid::root()), {.bytes = 16'384}}});
    EXPECT_EQ(truncate(file, 1 << 30), Errno::ok);
    EXPECT_EQ(bytes_in(Gfid::root()), 0);
    EXPECT_EQ(write(file, 1 << 20, 16'384), Errno::ok);
    EXPECT_EQ(write(file, 0, 1), Errno::dquot);
    EXPECT_EQ(write(file, (1 << 20) + 100, 16'000), Errno::ok);
    EXPECT_EQ(write(file, (1 << 20) + 100, 16'384), Errno::dquot);
    EXPECT_EQ(
        outcome(Discard{.fd = Fd::anonymous(inode(file), O_RDWR), .offset = 1 << 20, .size = 8192}),
        Errno::ok);
    EXPECT_EQ(bytes_in(Gfid::root()), 8192);
    EXPECT_EQ(resize(file, 8193), Errno::dquot);
    EXPECT_EQ(resize(file, 8192), Errno::ok);
    expect_exact();
  });
}

TEST_F(AccountingTest, AGroupedWriteNeedsRoomForEachOfItsRanges) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    await_count();
    update({{Account::directory(Gfid::root()), {.bytes = 8192}}});
    ASSERT_EQ(truncate(file, 1 << 30), Errno::ok);
    const FdPtr fd = Fd::anonymous(inode(file), O_RDWR);
    EXPECT_EQ(outcome(grouped_write(fd, {{0, "a"}, {1 << 20, "b"}, {2 << 20, "c"}})), Errno::dquot);
    EXPECT_EQ(outcome(grouped_write(fd, {{0, "a"}, {1 << 20, "b"}})), Errno::ok);
    EXPECT_EQ(outcome(grouped_write(fd, {{0, "c"}, {1 << 20, "d"}})), Errno::ok);
    EXPECT_EQ(outcome(grouped_write(fd, {{0, "a"}, {1 << 19, "b"}})), Errno::dquot);
    expect_exact();
  });
}

TEST_F(AccountingTest, AnAllocationThatChangesWithoutAFopLeavesNoDrift) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    await_count();
    ASSERT_EQ(truncate(file, 1 << 20), Errno::ok);
    const auto allocate_on_brick = [&](std::size_t bytes) {
      std::fstream(brick.path() + "/file", std::ios::in | std::ios::out) << std::string(bytes, 'x');
    };
    allocate_on_brick(8192);
    this_fiber::sleep_for(std::chrono::seconds(11));
    EXPECT_EQ(bytes_in(Gfid::root()), 8192);
    stop();
    allocate_on_brick(65'536);
    start();
    ASSERT_EQ(outcome(Unlink{.loc = at(Gfid::root(), "file")}), Errno::ok);
    EXPECT_EQ(bytes_in(Gfid::root()), 0);
  });
}

TEST_F(AccountingTest, DataThatAFailedSyncHasDiscardedIsNoLongerCharged) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    await_count();
    const InodePtr cached = inode(file);
    ASSERT_EQ(write(file, 0, 8192), Errno::ok);
    fs::resize_file(brick.path() + "/file", 0);
    // The brick rejects a descriptor that it has not opened, which stands for a disk error here.
    EXPECT_NE(outcome(Fsync{.fd = FdPtr(new Fd(cached, O_RDWR))}), Errno::ok);
    EXPECT_EQ(bytes_in(Gfid::root()), 0);
  });
}

TEST_F(AccountingTest, ADirectoryMovesUnderALimitIfItFitsAndLinksCountOnce) {
  run(1, [&] {
    const Gfid root = Gfid::root(), site = mkdir(root, "site"), tree = mkdir(root, "tree");
    const Gfid shared = mknod(mkdir(tree, "below"), "shared"), own = mknod(tree, "own");
    ASSERT_EQ(resize(shared, 8192), Errno::ok);
    ASSERT_EQ(resize(own, 8192), Errno::ok);
    await_count();
    update({{Account::directory(site), {.bytes = 12'288}}});
    EXPECT_EQ(link(shared, site, "first"), Errno::ok);
    EXPECT_EQ(link(shared, site, "second"), Errno::ok);
    EXPECT_EQ(link(own, site, "third"), Errno::dquot);
    EXPECT_EQ(resize(shared, 16'384), Errno::dquot);
    const Rename move{.from = at(root, "tree"), .to = at(site, "tree")};
    EXPECT_EQ(outcome(move), Errno::dquot);
    ASSERT_EQ(truncate(own, 4096), Errno::ok);
    Rename unmeasured = move;
    unmeasured.xdata.set_int(quota_keys::unmeasured, 1);
    EXPECT_EQ(outcome(unmeasured), Errno::dquot);
    EXPECT_EQ(outcome(move), Errno::ok);
    EXPECT_EQ(bytes_in(site), 12'288);
    EXPECT_EQ(bytes_in(root), 12'288);
    expect_exact();
  });
}

TEST_F(AccountingTest, AFileWhoseXattrsCannotBeListedStaysInItsDirectory) {
  run(1, [&] {
    const Gfid top = mkdir(Gfid::root(), "top"), file = mknod(mkdir(top, "below"), "file");
    ASSERT_EQ(resize(file, 8192), Errno::ok);
    await_count();
    update({{Account::directory(top), {.bytes = 12'288}}});
    stop();
    const std::string path = brick.path() + "/top/below/file";
    for (int number = 0; number < 300; ++number) {
      const std::string name = "trusted." + std::to_string(number) + std::string(237, 'x');
      ASSERT_EQ(::setxattr(path.c_str(), name.c_str(), "", 0, 0), 0);
    }
    start();
    EXPECT_EQ(resize(file, 16'384), Errno::dquot);
    EXPECT_EQ(resize(file, 12'288), Errno::ok);
    expect_exact();
    crash_and_start();
    expect_exact();
    EXPECT_EQ(link(file, Gfid::root(), "link"), Errno::ok);
    EXPECT_EQ(bytes_in(top), 12'288);
    EXPECT_EQ(outcome(Rename{.from = at(top, "below"), .to = at(Gfid::root(), "out")}), Errno::ok);
    expect_exact();
  });
}

TEST_F(AccountingTest, ANameWithoutABackReferenceIsFoundByACount) {
  run(1, [&] {
    const Gfid top = mkdir(Gfid::root(), "top"), file = mknod(Gfid::root(), "file");
    ASSERT_EQ(resize(file, 8192), Errno::ok);
    fs::create_hard_link(brick.path() + "/file", brick.path() + "/top/link");
    recount();
    EXPECT_EQ(bytes_in(top), 8192);
    ASSERT_EQ(outcome(Unlink{.loc = at(Gfid::root(), "file")}), Errno::ok);
    stop();
    start();
    expect_exact();
  });
}

TEST_F(AccountingTest, DirectoriesThatOnlyLookInternalCount) {
  run(1, [&] {
    // The brick may refuse these names now, but an earlier version has accepted them.
    for (const std::string name :
         {".glusterfs-x", ".shard", ".recycle-bin",
          ".glusterfs-anonymous-inode-5a1b8e0c-7d43-4c0a-9e26-d15be25e0001"}) {
      const Gfid directory = mkdir(Gfid::root(), "plain");
      ASSERT_EQ(resize(mknod(directory, "file"), 4096), Errno::ok);
      fs::rename(brick.path() + "/plain", brick.path() + "/" + name);
      const std::string handle = handle_path(brick.path(), directory);
      fs::remove(handle);
      fs::create_symlink("../../00/00/" + Gfid::root().text() + "/" + name, handle);
    }
    crash_and_start();
    await_count();
    EXPECT_EQ(bytes_in(Gfid::root()), 4 * 4096);
  });
}

TEST_F(AccountingTest, TheStateOfAnEarlierVersionKeepsItsLimitsAndIsCountedAgain) {
  run(1, [&] {
    const Gfid file = mknod(Gfid::root(), "file");
    ASSERT_EQ(truncate(file, 1 << 20), Errno::ok);
    stop();
    const std::string root = Gfid::root().text();
    std::ofstream(brick.path() + "/.glusterfs/quota")
        << "1 exact\n-\n"
        << root << " 2097152 0 0 0\n-\n-\n"
        << root << " 1048576 1 1\n-\n"
        << root << " " << Gfid::null().text() << "\n-\n";
    start();
    EXPECT_EQ(resize(file, 3 << 20), Errno::dquot);
    expect_exact();
  });
}

TEST_F(AccountingTest, StatfsAndTheRoomInRepliesFollowTheOuterLimitToo) {
  run(1, [&] {
    const Gfid outer = mkdir(Gfid::root(), "outer"), inner = mkdir(outer, "inner");
    const Gfid file = mknod(inner, "file");
    ASSERT_EQ(resize(mknod(outer, "file"), 49'152), Errno::ok);
    ASSERT_EQ(resize(file, 4096), Errno::ok);
    await_count();
    update({{Account::directory(outer), {.bytes = 65'536}},
            {Account::directory(inner), {.bytes = 1 << 20}}});
    const Statvfs shown = send(Statfs{.loc = Loc::of(inode(inner))}).value().statfs;
    EXPECT_EQ(shown.blocks * shown.frsize, 65'536);
    EXPECT_EQ((shown.blocks - shown.bfree) * shown.frsize, 4096);
    EXPECT_EQ(shown.bavail * shown.frsize, 12'288);
    Open open{.loc = Loc::of(inode(file)), .flags = O_WRONLY};
    EXPECT_FALSE(send(open).value().xdata.contains(quota_keys::room));
    open.xdata.set_int(quota_keys::room, 1);
    EXPECT_EQ(send(open).value().xdata.get_int(quota_keys::room), 12'288);
  });
}

TEST(QuotaMove, CopiesCountOnceAndPartsAreAdded) {
  const Account site = Account::directory(Gfid::root());
  const auto report = [&](std::int64_t growth, bool is_exact = true) {
    return MoveReport{.is_exact = is_exact,
                      .limits = {{site, {.bytes = 100, .objects = 4}}},
                      .growth = {{site, {.bytes = growth, .files = 1, .directories = 1}}},
                      .own = {{site, {.bytes = 10, .directories = 1}}}}
        .encode();
  };
  EXPECT_EQ(judge_move(report(90) + "|" + report(90)).value(), MoveVerdict::fits);
  EXPECT_EQ(judge_move(report(0) + "|" + report(91)).value(), MoveVerdict::exceeds);
  EXPECT_EQ(judge_move(report(40) + "+" + report(40)).value(), MoveVerdict::fits);
  EXPECT_EQ(judge_move(report(40) + "+" + report(41)).value(), MoveVerdict::exceeds);
  EXPECT_EQ(judge_move(report(1) + "+" + report(1) + "+" + report(1)).value(),
            MoveVerdict::exceeds);
  EXPECT_EQ(judge_move(report(1, false) + "|" + report(1)).value(), MoveVerdict::fits);
  EXPECT_EQ(judge_move(report(1, false) + "+" + report(1)).value(), MoveVerdict::unknown);
  EXPECT_FALSE(judge_move("exact;;"));
}

TEST(QuotaCharge, ThePiecesOfAStripeAddUpToTheFile) {
  constexpr std::uint64_t chunk = 1024;
  constexpr std::array<std::uint64_t, 3> lengths = {4 * chunk, 4 * chunk + 512, 3 * chunk};
  Usage sum;
  for (std::uint32_t index = 0; index < lengths.size(); ++index)
    sum += Charge{.mode = S_IFREG,
                  .length = lengths[index],
                  .allocated = 8 * chunk,
                  .stripe_index = index,
                  .stripe_count = 3,
                  .stripe_chunk_bytes = chunk,
                  .is_coalesced = false}
               .usage();
  EXPECT_EQ(sum, (Usage{.bytes = 4 * chunk + 512, .files = 1}));
}

TEST(QuotaTable, RejectsMalformedLines) {
  EXPECT_EQ(encode(decode_usage("user:7 1 -2 3\n").value()), "user:7 1 -2 3\n");
  for (const char* text :
       {"user:7 1 2\n", "user:7 1 2 3 4\n", "user:-1 1 2 3\n", "x 1 2 3\n", "\n"})
    EXPECT_FALSE(decode_usage(text)) << text;
}

}  // namespace
}  // namespace ashlar::quota
