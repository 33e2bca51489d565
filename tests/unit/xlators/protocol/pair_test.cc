// protocol/client and protocol/server with each other.
#include "tests/unit/xlators/protocol/pair.h"

#include <fcntl.h>

#include <algorithm>
#include <map>

#include "protocol/lock_keys.h"
#include "rpc/call_budget.h"
#include "tests/unit/body_ref.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

INSTANTIATE_TEST_SUITE_P(Seeds, PairTest, testing::Range(1, 11));

TEST_P(PairTest, PassesAFopAndItsReply) {
  script = [](FakeChild& child) {
    child.on<Lookup>([](Call& call, Lookup& op) -> Result<Lookup::Reply> {
      EXPECT_EQ(call.uid, 7u);
      EXPECT_EQ(call.groups, (std::vector<std::uint32_t>{8, 9}));
      EXPECT_EQ(op.loc.name, "file");
      EXPECT_TRUE(op.loc.parent->is_root());
      Lookup::Reply reply{.stat = file(20)};
      reply.xdata.set_int(DictKey("answer"), 42);
      return reply;
    });
  };
  with([&] {
    auto reply =
        send(Lookup{.loc = Loc::of(inode(1, S_IFDIR), "file")}, Call{.uid = 7, .groups = {8, 9}});
    ASSERT_TRUE(reply) << describe(reply.error());
    EXPECT_EQ(reply->stat, file(20));
    EXPECT_EQ(reply->xdata.get_int("answer"), 42);
    EXPECT_EQ(count<ChildUp>(), 1);
  });
}

TEST_P(PairTest, ABrickThatHasLeftTheVolumeFindsObjectsButNoNames) {
  client_options = {{"ashlar.has-left", "on"}};
  script = [](FakeChild& child) {
    child.on<Lookup>(
        [](Call&, Lookup&) -> Result<Lookup::Reply> { return Lookup::Reply{.stat = file(20)}; });
  };
  with([&] {
    EXPECT_TRUE(send(Lookup{.loc = Loc::of(inode(20))}));
    const auto named = send(Lookup{.loc = Loc::of(inode(1, S_IFDIR), "file")});
    ASSERT_FALSE(named);
    EXPECT_EQ(named.error().code, Errno::notconn);
  });
}

TEST_P(PairTest, PassesErrorsWithTheirXdata) {
  script = [](FakeChild& child) {
    child.on<Stat>([](Call&, Stat&) -> Result<Stat::Reply> {
      Error error(Errno::acces, "fake");
      error.xdata.set_int(DictKey("why"), 3);
      return std::unexpected(error);
    });
  };
  with([&] {
    auto reply = send(Stat{.loc = Loc::of(inode(30))});
    ASSERT_FALSE(reply);
    EXPECT_EQ(reply.error().code, Errno::acces);
    EXPECT_EQ(reply.error().origin, "leaf");
    EXPECT_EQ(reply.error().xdata.get_int("why"), 3);
  });
}

TEST_P(PairTest, CallsAMissingGfidStale) {
  script = [](FakeChild& child) {
    child.on<Stat>([](Call&, Stat&) -> Result<Stat::Reply> { return fail(Errno::noent); });
  };
  with([&] { EXPECT_EQ(send(Stat{.loc = Loc::of(inode(30))}).error().code, Errno::stale); });
}

/// A brick with one file whose data it keeps, and locks.
struct OneFile {
  std::string data;
  int opens = 0;
  int writes = 0;
  int locks = 0;
  int releases = 0;
  bool refuses_locks = false;
  std::function<void()> before_write_reply = [] {};

  struct OpenSlot final : Slot {
    explicit OpenSlot(OneFile& file_) : file(file_) {}
    ~OpenSlot() override { ++file.releases; }
    OneFile& file;
  };

  void serve(FakeChild& child) {
    child.on<Open>([&](Call&, Open& op) -> Result<Open::Reply> {
      ++opens;
      FdPtr fd(new Fd(op.loc.inode, op.flags));
      fd->slots().put(child.index(), std::make_unique<OpenSlot>(*this));
      return Open::Reply{.fd = std::move(fd)};
    });
    child.on<Write>([&](Call&, Write& op) -> Result<Write::Reply> {
      ++writes;
      const std::string bytes = op.data.to_string();
      if (data.size() < op.offset + bytes.size()) data.resize(op.offset + bytes.size());
      data.replace(op.offset, bytes.size(), bytes);
      before_write_reply();
      return Write::Reply{.written = static_cast<std::uint32_t>(bytes.size())};
    });
    child.on<Read>([&](Call&, Read& op) -> Result<Read::Reply> {
      Read::Reply reply;
      const std::size_t from = std::min<std::size_t>(op.offset, data.size());
      reply.data = Payload(IoBuf::copy_of(data.substr(from, op.size)));
      reply.at_end = from + reply.data.size() == data.size();
      return reply;
    });
    child.on<Lk>([&](Call& call, Lk& op) -> Result<Lk::Reply> {
      EXPECT_EQ(call.lk_owner, LkOwner::from_number(5));
      if (refuses_locks) return fail(Errno::again);
      ++locks;
      return Lk::Reply{.flock = op.flock};
    });
    child.on<Flush>([](Call&, Flush&) -> Result<Flush::Reply> { return Flush::Reply{}; });
    child.on<Fsync>([](Call&, Fsync&) -> Result<Fsync::Reply> { return Fsync::Reply{}; });
  }
};

class OpenFileTest : public PairTest {
 public:
  /// Runs `body` with a file that the client has open.
  void with_open_file(std::int32_t flags, BodyRef<OneFile&, FdPtr&> body) {
    OneFile one;
    script = [&](FakeChild& child) { one.serve(child); };
    with([&] {
      auto opened = send(Open{.loc = Loc::of(inode(30)), .flags = flags});
      ASSERT_TRUE(opened) << describe(opened.error());
      body(one, opened->fd);
    });
  }
};

INSTANTIATE_TEST_SUITE_P(Seeds, OpenFileTest, testing::Range(1, 11));

Write write_of(const FdPtr& fd, std::uint64_t offset, std::string_view text) {
  return {.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(text))};
}

TEST_P(PairTest, WritesAndReadsLargePayloads) {
  OneFile one;
  script = [&](FakeChild& child) { one.serve(child); };
  with([&] {
    auto opened = send(Open{.loc = Loc::of(inode(30)), .flags = O_RDWR});
    ASSERT_TRUE(opened) << describe(opened.error());
    std::string text(1 << 20, 'a');
    for (std::size_t i = 0; i < text.size(); i += 100) text[i] = static_cast<char>('b' + i % 7);
    auto written = send(write_of(opened->fd, 0, text));
    ASSERT_TRUE(written) << describe(written.error());
    EXPECT_EQ(written->written, text.size());
    auto read = send(Read{.fd = opened->fd, .size = 2 << 20});
    ASSERT_TRUE(read);
    EXPECT_TRUE(read->at_end);
    EXPECT_EQ(read->data.to_string(), text);
  });
  EXPECT_EQ(one.releases, 1);
}

TEST_P(OpenFileTest, TellsTheBrickWhenAnFdGoes) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    fd = {};
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(one.releases, 1);
  });
}

TEST_P(OpenFileTest, LetsRequestsWaitWhileTheBrickRestarts) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    ASSERT_TRUE(send(write_of(fd, 0, "abc")));
    stop_brick();
    Nursery nursery;
    nursery.spawn([&] {
      auto written = send(write_of(fd, 3, "def"));
      EXPECT_TRUE(written) << describe(written.error());
    });
    this_fiber::sleep_for(20s);
    start_brick();
    nursery.join();
    EXPECT_EQ(one.data, "abcdef");
    EXPECT_EQ(one.opens, 2);
    EXPECT_EQ(count<ChildDown>(), 0);
    EXPECT_EQ(count<ChildConnecting>(), 1);
    EXPECT_EQ(count<ChildUp>(), 2);
  });
}

TEST_P(OpenFileTest, GivesUpAfterTheReconnectWait) {
  with_open_file(O_RDWR, [&](OneFile&, FdPtr& fd) {
    stop_brick();
    const Nanos begin = lane.now();
    EXPECT_EQ(send(write_of(fd, 0, "abc")).error().code, Errno::notconn);
    EXPECT_NEAR(static_cast<double>((lane.now() - begin).count()), 42e9, 1e9);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(count<ChildDown>(), 1);
    const Nanos again = lane.now();
    const Error error = send(Stat{.loc = Loc::of(inode(30))}).error();
    EXPECT_EQ(error.code, Errno::notconn);
    EXPECT_EQ(lane.now(), again);
    EXPECT_TRUE(error.detail.starts_with("brick brick:/b1 is not connected: nobody listens"))
        << error.detail;
  });
}

TEST_P(OpenFileTest, ThePingTimeoutBoundsTheWholeWaitForASilentBrick) {
  client_options = {{"ping-timeout", "8"}};
  with_open_file(O_RDWR, [&](OneFile&, FdPtr& fd) {
    network.refuse("brick", true);
    network.black_hole("brick", true);
    const Nanos begin = lane.now();
    EXPECT_EQ(send(write_of(fd, 0, "abc")).error().code, Errno::notconn);
    EXPECT_EQ(send(Stat{.loc = Loc::of(inode(30))}).error().code, Errno::notconn);
    EXPECT_GE(lane.now() - begin, 8s);
    EXPECT_LT(lane.now() - begin, 11s);
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(count<ChildDown>(), 1);
  });
}

TEST_P(OpenFileTest, SilenceBeforeAResetCountsTowardsTheWait) {
  with_open_file(O_RDWR, [&](OneFile&, FdPtr& fd) {
    network.refuse("brick", true);
    network.black_hole("brick", true);
    const Nanos begin = lane.now();
    Nursery reset;
    reset.spawn([&] {
      this_fiber::sleep_for(30s);
      network.cut("brick");
    });
    EXPECT_EQ(send(write_of(fd, 0, "abc")).error().code, Errno::notconn);
    EXPECT_NEAR(static_cast<double>((lane.now() - begin).count()), 43e9, 2e9);
    reset.join();
  });
}

TEST_P(PairTest, FailsAtOnceWhenTheOptionSaysSo) {
  client_options = {{"ashlar.reconnect-wait", "0"}};
  OneFile one;
  script = [&](FakeChild& child) { one.serve(child); };
  with([&] {
    this_fiber::sleep_for(10ms);
    ASSERT_TRUE(send(Open{.loc = Loc::of(inode(30)), .flags = O_RDWR}));
    stop_brick();
    this_fiber::sleep_for(10ms);
    const Nanos begin = lane.now();
    EXPECT_EQ(send(Stat{.loc = Loc::of(inode(30))}).error().code, Errno::notconn);
    EXPECT_EQ(lane.now(), begin);
    EXPECT_EQ(count<ChildDown>(), 1);
  });
}

TEST_P(OpenFileTest, SendsAWriteAgainThatTheBrickHadNotAnswered) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    one.before_write_reply = [&] {
      if (one.writes == 1) network.cut("brick");
    };
    auto written = send(write_of(fd, 0, "abc"));
    ASSERT_TRUE(written) << describe(written.error());
    EXPECT_EQ(one.writes, 2);
    EXPECT_EQ(one.data, "abc");
  });
}

TEST_P(OpenFileTest, WaitsForTheOldConnectionsCallsBeforeAWriteIsSentAgain) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    bool first_is_over = false;
    one.before_write_reply = [&] {
      if (one.writes > 1) {
        EXPECT_TRUE(first_is_over);
        return;
      }
      network.cut("brick");
      this_fiber::sleep_for(5s);
      first_is_over = true;
    };
    EXPECT_TRUE(send(write_of(fd, 0, "abc")));
    EXPECT_EQ(one.writes, 2);
  });
}

Lk lock_of(const FdPtr& fd, std::uint32_t type) {
  return {.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = type, .start = 0, .len = 10}};
}

TEST_P(PairTest, TakesLocksAgainAfterAReconnect) {
  OneFile one;
  script = [&](FakeChild& child) { one.serve(child); };
  with([&] {
    const Call owner{.lk_owner = LkOwner::from_number(5)};
    auto opened = send(Open{.loc = Loc::of(inode(30)), .flags = O_RDWR});
    ASSERT_TRUE(opened);
    ASSERT_TRUE(send(lock_of(opened->fd, Flock::write), owner));
    restart_brick();
    EXPECT_TRUE(send(write_of(opened->fd, 0, "abc")));
    EXPECT_EQ(one.locks, 2);
    ASSERT_TRUE(send(lock_of(opened->fd, Flock::unlock), owner));
    restart_brick();
    EXPECT_TRUE(send(write_of(opened->fd, 0, "abc")));
    EXPECT_EQ(one.locks, 3);
  });
}

TEST_P(OpenFileTest, ReclaimsALockWithItsLatestReceipt) {
  with_open_file(O_RDWR, [&](OneFile&, FdPtr& fd) {
    std::vector<std::int64_t> shown;
    fake->on<Lk>([&](Call&, Lk& op) {
      shown.push_back(op.xdata.get_int(lock_keys::receipt).value_or(0));
      Lk::Reply reply{.flock = op.flock};
      reply.xdata.set_int(lock_keys::receipt, static_cast<std::int64_t>(shown.size()));
      return reply;
    });
    ASSERT_TRUE(send(Lk{.fd = fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}},
                     {.lk_owner = LkOwner::from_number(5)}));
    for (int i = 0; i < 2; ++i) {
      network.cut("brick");
      this_fiber::sleep_for(std::chrono::seconds(1));
    }
    EXPECT_EQ(shown, (std::vector<std::int64_t>{0, 1, 2}));
  });
}

TEST_P(OpenFileTest, MarksAnFdBadWhoseLockIsLost) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    ASSERT_TRUE(send(lock_of(fd, Flock::write), {.lk_owner = LkOwner::from_number(5)}));
    one.refuses_locks = true;
    restart_brick();
    EXPECT_EQ(send(write_of(fd, 0, "abc")).error().code, Errno::badfd);
  });
}

TEST_P(OpenFileTest, KeepsStrictLocksByRefusingTheFd) {
  client_options = {{"strict-locks", "on"}};
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    ASSERT_TRUE(send(lock_of(fd, Flock::write), {.lk_owner = LkOwner::from_number(5)}));
    restart_brick();
    EXPECT_EQ(send(write_of(fd, 0, "abc")).error().code, Errno::badfd);
    EXPECT_EQ(one.opens, 1);
  });
}

/// A brick with one directory of names.
struct Names {
  std::map<std::string, std::uint8_t> names;
  int calls = 0;
  std::uint32_t mode = S_IFREG | 0644;  ///< Of all that have a name.
  std::function<void()> before_reply = [] {};

  template <class F>
  void serve_removal(FakeChild& child) {
    child.on<F>([&](Call&, F& op) -> Result<ParentReply> {
      ++calls;
      if (names.erase(op.loc.name) == 0) return fail(Errno::noent);
      before_reply();
      return ParentReply{};
    });
  }
  void serve(FakeChild& child) {
    child.on<Lookup>([&](Call&, Lookup& op) -> Result<Lookup::Reply> {
      const auto found = names.find(op.loc.name);
      if (found == names.end()) return fail(Errno::noent);
      return Lookup::Reply{.stat = PairTest::file(found->second, mode)};
    });
    child.on<Mkdir>([&](Call&, Mkdir& op) -> Result<Mkdir::Reply> {
      ++calls;
      const std::uint8_t number = op.xdata.get_gfid(keys::gfid_req)->bytes[15];
      if (!names.emplace(op.loc.name, number).second) return fail(Errno::exist);
      before_reply();
      return Mkdir::Reply{.stat = PairTest::file(number)};
    });
    child.on<Rename>([&](Call&, Rename& op) -> Result<Rename::Reply> {
      ++calls;
      const auto found = names.find(op.from.name);
      if (found == names.end()) return fail(Errno::noent);
      const std::uint8_t number = found->second;
      names[op.to.name] = number;
      names.erase(op.from.name);
      before_reply();
      return Rename::Reply{.stat = PairTest::file(number)};
    });
    serve_removal<Unlink>(child);
  }
};

TEST_P(PairTest, FindsOutThatANameWasMadeBeforeTheLoss) {
  Names brick_names;
  brick_names.mode = S_IFDIR | 0755;
  script = [&](FakeChild& child) { brick_names.serve(child); };
  with([&] {
    brick_names.before_reply = [&] { network.cut("brick"); };
    Mkdir mkdir{.loc = Loc::of(inode(1, S_IFDIR), "d")};
    mkdir.xdata.set_gfid(keys::gfid_req, Gfid::reserved(40));
    auto made = send(mkdir);
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_EQ(made->stat.gfid, Gfid::reserved(40));
    EXPECT_EQ(brick_names.calls, 1);
  });
}

/// As git makes its objects: to be written, with a mode that lets nobody open them so.
TEST_P(PairTest, OpensAFileThatWasMadeBeforeTheLossWhateverItsMode) {
  Names brick_names;
  brick_names.mode = S_IFREG | 0444;
  script = [&](FakeChild& child) {
    brick_names.serve(child);
    child.on<Create>([&](Call&, Create& op) -> Result<Create::Reply> {
      brick_names.names.emplace(op.loc.name, 40);
      network.cut("brick");
      return fail(Errno::notconn);
    });
    child.on<Open>([](Call& call, Open& op) -> Result<Open::Reply> {
      if (call.uid != 0 && !call.is_internal()) return fail(Errno::acces);
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags, call.pid))};
    });
  };
  with([&] {
    Create create{.loc = Loc::of(inode(1, S_IFDIR), "f"), .flags = O_RDWR | O_EXCL, .mode = 0444};
    create.xdata.set_gfid(keys::gfid_req, Gfid::reserved(40));
    const auto made = send(create, {.uid = 1000, .pid = 7});
    ASSERT_TRUE(made) << describe(made.error());
    EXPECT_TRUE(made->fd);
  });
}

TEST_P(PairTest, DoesNotTakeAFileOfTheSameGfidForTheLinkThatWasNotMade) {
  Names brick_names;
  script = [&](FakeChild& child) {
    brick_names.serve(child);
    child.on<Symlink>([&](Call&, Symlink& op) -> Result<Symlink::Reply> {
      ++brick_names.calls;
      if (brick_names.names.emplace(op.loc.name, 40).second) network.cut("brick");
      return fail(Errno::exist);
    });
  };
  with([&] {
    Symlink symlink{.loc = Loc::of(inode(1, S_IFDIR), "s"), .linkname = "target"};
    symlink.xdata.set_gfid(keys::gfid_req, Gfid::reserved(40));
    const auto made = send(symlink);
    ASSERT_FALSE(made);
    EXPECT_EQ(made.error().code, Errno::exist);
    EXPECT_EQ(brick_names.calls, 2);
  });
}

TEST_P(PairTest, FindsOutThatARenameAndAnUnlinkWereDoneBeforeTheLoss) {
  Names brick_names;
  brick_names.names = {{"a", 41}};
  script = [&](FakeChild& child) { brick_names.serve(child); };
  with([&] {
    brick_names.before_reply = [&] { network.cut("brick"); };
    auto renamed = send(Rename{.from = Loc::of(inode(1, S_IFDIR), "a", inode(41)),
                               .to = Loc::of(inode(1, S_IFDIR), "b")});
    EXPECT_TRUE(renamed) << describe(renamed.error());
    auto removed = send(Unlink{.loc = Loc::of(inode(1, S_IFDIR), "b")});
    EXPECT_TRUE(removed) << describe(removed.error());
    EXPECT_EQ(brick_names.calls, 2);
    EXPECT_TRUE(brick_names.names.empty());
  });
}

TEST_P(PairTest, DoesNotSayThatARenameFailedWhoseNamesAreBothGone) {
  Names brick_names;
  brick_names.names = {{"a", 41}};
  script = [&](FakeChild& child) { brick_names.serve(child); };
  with([&] {
    brick_names.before_reply = [&] {
      brick_names.names = {{"a", 42}};  // others were quick
      network.cut("brick");
    };
    const auto renamed = send(Rename{.from = Loc::of(inode(1, S_IFDIR), "a", inode(41)),
                                     .to = Loc::of(inode(1, S_IFDIR), "b")});
    ASSERT_FALSE(renamed);
    EXPECT_EQ(renamed.error().code, Errno::notconn);
    EXPECT_EQ(brick_names.names, (std::map<std::string, std::uint8_t>{{"a", 42}}));
  });
}

TEST_P(PairTest, StillReportsErrorsOfTheFirstTry) {
  Names brick_names;
  brick_names.names = {{"d", 43}};
  script = [&](FakeChild& child) { brick_names.serve(child); };
  with([&] {
    Mkdir mkdir{.loc = Loc::of(inode(1, S_IFDIR), "d")};
    mkdir.xdata.set_gfid(keys::gfid_req, Gfid::reserved(40));
    EXPECT_EQ(send(mkdir).error().code, Errno::exist);
    EXPECT_EQ(send(Unlink{.loc = Loc::of(inode(1, S_IFDIR), "x")}).error().code, Errno::noent);
  });
}

TEST_P(PairTest, PassesCallbacksAsEvents) {
  ClientPtr known;
  script = [&](FakeChild& child) {
    child.on<Stat>([&](Call& call, Stat&) -> Result<Stat::Reply> {
      known = call.client;
      return Stat::Reply{.stat = file(30)};
    });
  };
  with([&] {
    ASSERT_TRUE(send(Stat{.loc = Loc::of(inode(30))}));
    fake->say(CacheInvalidation{.client = known, .gfid = Gfid::reserved(30), .flags = 8});
    fake->say(InodelkContention{.client = known, .gfid = Gfid::reserved(30), .domain = "dom"});
    fake->say(ChildDown{});
    fake->say(ChildUp{});
    this_fiber::sleep_for(10ms);
    EXPECT_EQ(count<CacheInvalidation>(), 1);
    EXPECT_EQ(count<InodelkContention>(), 1);
    EXPECT_EQ(count<ChildDown>(), 1);
    EXPECT_EQ(count<ChildUp>(), 2);
    known = {};
  });
}

TEST_P(PairTest, ReportsARefusalAndDoesNotTryAgain) {
  server_options = {{"auth.addr./b1.allow", "10.0.0.1"}};
  with([&] {
    this_fiber::sleep_for(60s);
    ASSERT_EQ(count<AuthFailed>(), 1);
    EXPECT_EQ(count<ChildUp>(), 0);
    EXPECT_EQ(send(Stat{.loc = Loc::of(inode(30))}).error().code, Errno::notconn);
  });
}

TEST_P(OpenFileTest, SurvivesConnectionsThatBreakAllTheTime) {
  with_open_file(O_RDWR, [&](OneFile& one, FdPtr& fd) {
    network.faults.cut_one_in = 40;
    for (std::uint64_t i = 0; i < 200; ++i) {
      auto written = send(write_of(fd, i, "x"));
      EXPECT_TRUE(written) << i << ": " << describe(written.error());
    }
    network.faults.cut_one_in = 0;
    EXPECT_EQ(one.data, std::string(200, 'x'));
  });
}

class CrowdedPairTest : public PairTest {};
INSTANTIATE_TEST_SUITE_P(OneSeed, CrowdedPairTest, testing::Values(1));

TEST_P(CrowdedPairTest, RefusesOnlyTheLocksThatWouldWaitBeyondTheBudget) {
  with([&] {
    const std::size_t room =  // one client gets the first half
        CallBudget::default_limits[std::to_underlying(CallState::blocked_lock)].calls / 2;
    std::size_t waiting = 0;
    Semaphore released(0);
    fake->on<Inodelk>([&](Call&, Inodelk& op) -> Result<Inodelk::Reply> {
      if (op.volume == "free" || op.flock.type == Flock::unlock) return Inodelk::Reply{};
      if (op.cmd == LockCmd::setlk) return fail(Errno::again);
      ++waiting;
      released.acquire();
      return Inodelk::Reply{};
    });
    const auto lock = [&](const char* domain, auto type) {
      const auto locked = send(Inodelk{.loc = Loc::of(inode(30)),
                                       .volume = domain,
                                       .cmd = LockCmd::setlkw,
                                       .flock = {.type = type}},
                               {.lk_owner = LkOwner::from_number(5)});
      return locked ? Errno::ok : locked.error().code;
    };
    Nursery waiters;
    for (std::size_t i = 0; i < room; ++i) {
      waiters.spawn([&] { EXPECT_EQ(lock("held", Flock::write), Errno::ok); });
      this_fiber::sleep_for(1ms);
    }
    this_fiber::sleep_for(1s);
    EXPECT_EQ(lock("held", Flock::write), Errno::nolck);
    EXPECT_EQ(lock("free", Flock::write), Errno::ok);
    EXPECT_EQ(lock("held", Flock::unlock), Errno::ok);
    EXPECT_EQ(waiting, room);
    for (std::size_t i = 0; i < room; ++i) {
      released.release();
      this_fiber::sleep_for(1ms);
    }
    waiters.join();
  });
}

}  // namespace
}  // namespace ashlar
