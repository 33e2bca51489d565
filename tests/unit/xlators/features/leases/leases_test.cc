#include <fcntl.h>

#include "core/fops/lease.h"
#include "protocol/local_file.h"
#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

using lease_cmd::get, lease_cmd::set, lease_cmd::unlock;
constexpr std::uint32_t none = lease_type::none, rd = lease_type::read, rw = lease_type::read_write;

/// Clients A and B, who call themselves so, of a brick whose child says yes to all.
class LeasesTest : public XlatorTest {
 public:
  void with_leases(std::function<void()> body, OptionMap options = {}) {
    options.emplace("leases", "on");
    with(built_module("features/leases"), options, [&] {
      child->on<Open>([](Call& call, Open& op) -> Result<Open::Reply> {
        return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags, call.pid))};
      });
      child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> {
        Lookup::Reply reply;
        reply.stat.gfid = Gfid::reserved(file_number);
        reply.stat.mode = S_IFREG | 0644;
        reply.xdata.set_bytes(keys::content, "text");
        return reply;
      });
      child->on<Create>([this](Call& call, Create& op) -> Result<Create::Reply> {
        return Create::Reply{.fd = FdPtr(new Fd(file(), op.flags, call.pid))};
      });
      child->on<Read>([](Call&, Read&) { return Read::Reply{}; });
      child->on<Write>([](Call&, Write&) { return Write::Reply{}; });
      child->on<Stat>([](Call&, Stat&) { return StatReply{}; });
      child->on<Setattr>([](Call&, Setattr&) { return PrePostReply{}; });
      child->on<Truncate>([](Call&, Truncate&) { return PrePostReply{}; });
      child->on<Unlink>([](Call&, Unlink&) { return ParentReply{}; });
      child->on<Rename>([](Call&, Rename&) { return Rename::Reply{}; });
      child->on<Inodelk>([](Call&, Inodelk&) { return XdataReply{}; });
      child->on<Lk>([](Call&, Lk&) { return Lk::Reply{}; });
      body();
      a = b = {};
    });
  }

  InodePtr file() { return inode(file_number); }
  static Dict id_of(char name) {
    Dict xdata;
    if (name) xdata.set_bytes(lease_id_key, std::string(16, name));
    return xdata;
  }
  ClientPtr client(char name) const { return name == 'b' ? b : a; }

  /// The answer's type, or the error.
  std::variant<std::uint32_t, Errno> lease(char who, std::uint32_t cmd, std::uint32_t type) {
    Call call{.client = client(who)};
    Lease op{.loc = Loc::of(file()), .lease = {.cmd = cmd, .lease_type = type}};
    op.lease.lease_id.fill(static_cast<std::uint8_t>(who));
    auto reply = send(call, op);
    if (!reply) return reply.error().code;
    return reply->lease.lease_type;
  }
  /// `id` 0: without one.
  Result<FdPtr> open(char who, int flags, char id) {
    Call call{.client = client(who)};
    TRY(const Open::Reply reply,
        send(call, Open{.loc = Loc::of(file()), .flags = flags, .xdata = id_of(id)}));
    return reply.fd;
  }
  Result<FdPtr> open(char who, int flags) { return open(who, flags, who); }

  template <class F>
  Errno outcome(char who, F op) {
    Call call{.client = client(who)};
    op.xdata = id_of(who);
    auto reply = send(call, op);
    return reply ? Errno::ok : reply.error().code;
  }
  /// How long it took, in lane time.
  template <class Act>
  Nanos time_of(Act act) {
    const Nanos began = lane.now();
    act();
    return lane.now() - began;
  }
  std::vector<ClientPtr> recalled() const {
    std::vector<ClientPtr> clients;
    for (const Event& event : events)
      if (const auto* one = std::get_if<RecallLease>(&event)) clients.push_back(one->client);
    return clients;
  }

  using Answer = std::variant<std::uint32_t, Errno>;
  static constexpr std::uint8_t file_number = 20;
  ClientPtr a{new Client("a")}, b{new Client("b")};
};

TEST_F(LeasesTest, SwitchedOffAnswersAsBricksWithoutLeases) {
  with_leases([&] { EXPECT_EQ(lease('a', set, rd), Answer(Errno::nosys)); }, {{"leases", "off"}});
}

TEST_F(LeasesTest, WaitsForTheReleaseOfAFileThatWasJustClosed) {
  with_leases([&] {
    FdPtr closed = *open('b', O_RDWR);
    const FdPtr fd = *open('a', O_RDWR);
    Nursery release;
    release.spawn([&] {
      this_fiber::sleep_for(20ms);
      closed = {};
    });
    EXPECT_EQ(time_of([&] { EXPECT_EQ(lease('a', set, rw), Answer(rw)); }), 20ms);
    release.join();
  });
}

TEST_F(LeasesTest, GivesAndTakesBackAsOftenAsAsked) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    EXPECT_EQ(lease('a', get, none), Answer(none));
    EXPECT_EQ(lease('a', set, rw), Answer(rw));
    EXPECT_EQ(lease('b', get, none), Answer(rw));
    EXPECT_EQ(lease('a', set, rw), Answer(rw));
    EXPECT_EQ(lease('a', set, rd), Answer(rd));
    EXPECT_EQ(lease('a', get, none), Answer(rd | rw));
    EXPECT_EQ(lease('a', unlock, rd), Answer(rd));
    EXPECT_EQ(lease('a', unlock, rd), Answer(Errno::inval));
    EXPECT_EQ(lease('a', unlock, rw), Answer(rw));
    EXPECT_EQ(lease('a', get, none), Answer(rw));
    EXPECT_EQ(lease('a', unlock, rw), Answer(rw));
    EXPECT_EQ(lease('a', get, none), Answer(none));
    EXPECT_EQ(lease('a', unlock, rw), Answer(rw));  // nobody has any: it may have been late
  });
}

TEST_F(LeasesTest, RefusesWhatMakesNoSense) {
  with_leases([&] {
    EXPECT_EQ(lease('a', set, none), Answer(Errno::inval));
    EXPECT_EQ(lease('a', set, 7), Answer(Errno::inval));
    EXPECT_EQ(lease('a', 9, rd), Answer(Errno::inval));
    EXPECT_EQ(lease('\0', set, rd), Answer(Errno::inval));
    Call call{.client = a};
    Lease op{.loc = Loc::of(inode(21, S_IFDIR)), .lease = {.cmd = set, .lease_type = rd}};
    op.lease.lease_id.fill(1);
    EXPECT_EQ(send(call, op).error().code, Errno::perm);
  });
}

TEST_F(LeasesTest, SharesReadLeasesAndNoOthers) {
  with_leases([&] {
    const FdPtr first = *open('a', O_RDONLY), second = *open('b', O_RDONLY);
    EXPECT_EQ(lease('a', set, rw), Answer(Errno::perm));  // B has it open
    EXPECT_EQ(lease('a', set, rd), Answer(rd));
    EXPECT_EQ(lease('b', set, rd), Answer(rd));
    EXPECT_TRUE(recalled().empty());
  });
}

TEST_F(LeasesTest, GivesNoReadLeaseWhileAnotherOneMayWrite) {
  with_leases([&] {
    FdPtr writer = *open('b', O_RDWR);
    const FdPtr reader = *open('a', O_RDONLY);
    EXPECT_EQ(lease('a', set, rd), Answer(Errno::perm));
    writer = {};
    EXPECT_EQ(lease('a', set, rd), Answer(rd));
  });
}

TEST_F(LeasesTest, AnOtherOneWaitsUntilTheLeaseIsGivenBack) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    Nursery nursery;
    bool is_open = false;
    nursery.spawn([&] {
      EXPECT_TRUE(open('b', O_RDONLY));
      is_open = true;
    });
    this_fiber::sleep_for(1s);
    EXPECT_FALSE(is_open);
    EXPECT_EQ(recalled(), std::vector{a});
    EXPECT_EQ(lease('a', set, rw), Answer(Errno::perm));  // no new ones meanwhile
    EXPECT_EQ(lease('a', unlock, rw), Answer(rw));
    nursery.join();
    EXPECT_TRUE(is_open);
    EXPECT_EQ(recalled().size(), 1u);
  });
}

TEST_F(LeasesTest, TakesALeaseAwayThatIsNotGivenBack) {
  with_leases(
      [&] {
        const FdPtr fd = *open('a', O_RDONLY);
        ASSERT_EQ(lease('a', set, rd), Answer(rd));
        const Nanos waited =
            time_of([&] { EXPECT_EQ(outcome('b', Setattr{.loc = Loc::of(file())}), Errno::ok); });
        EXPECT_EQ(waited, 5s);
        EXPECT_EQ(lease('a', get, none), Answer(none));
        EXPECT_EQ(lease('a', set, rd), Answer(rd));
      },
      {{"lease-lock-recall-timeout", "5"}});
}

TEST_F(LeasesTest, WhoMayNotWaitHearsAtOnce) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    const FdPtr same = *open('b', O_RDWR, 'a');  // the id counts, not the client
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    const Nanos waited = time_of([&] {
      EXPECT_EQ(open('b', O_RDONLY | O_NONBLOCK).error().code, Errno::again);
      EXPECT_EQ(outcome('b', Lk{.fd = same, .cmd = LockCmd::setlk}), Errno::again);
      EXPECT_EQ(outcome('b', Lk{.fd = same, .cmd = LockCmd::getlk}), Errno::ok);
    });
    EXPECT_EQ(waited, 0s);
    EXPECT_EQ(recalled(), std::vector{a});
  });
}

/// Which fops of others wait for a lease of each type.
TEST_F(LeasesTest, BindsWhatReadsAndWhatChanges) {
  with_leases(
      [&] {
        const InodePtr folder = inode(1, S_IFDIR);
        const FdPtr own = *open('a', O_RDWR), same = *open('b', O_RDWR, 'a');
        const Loc loc = Loc::of(file()), named = Loc::of(folder, "name");
        const auto waits = [&](std::uint32_t type, auto op) {
          EXPECT_EQ(lease('a', set, type), Answer(type));
          const Nanos waited = time_of([&] { EXPECT_EQ(outcome('b', op), Errno::ok); });
          (void)lease('a', unlock, type);
          this_fiber::sleep_for(2s);  // a recall is over
          return waited > 0s;
        };
        const Flock write{.type = Flock::write}, unlocking{.type = Flock::unlock};
        for (const std::uint32_t type : {rd, rw}) {
          EXPECT_EQ(waits(type, Read{.fd = same}), type == rw);
          EXPECT_EQ(waits(type, Open{.loc = loc}), type == rw);
          EXPECT_TRUE(waits(type, Write{.fd = same}));
          EXPECT_TRUE(waits(type, Truncate{.loc = loc}));
          EXPECT_TRUE(waits(type, Unlink{.loc = named}));
          EXPECT_TRUE(waits(type, Rename{.from = named, .to = named}));
          EXPECT_TRUE(waits(type, Create{.loc = named, .flags = O_RDWR}));
          EXPECT_TRUE(waits(type, Inodelk{.loc = loc, .flock = write}));
          EXPECT_FALSE(waits(type, Inodelk{.loc = loc, .flock = unlocking}));
          EXPECT_FALSE(waits(type, Stat{.loc = loc}));
        }
      },
      {{"lease-lock-recall-timeout", "1"}});
}

TEST_F(LeasesTest, RefusesALeaseWhileAnotherClientChangesTheName) {
  with_leases([&] {
    const FdPtr own = *open('a', O_RDWR);
    const Loc named = Loc::of(inode(1, S_IFDIR), "name");
    const auto during = [&]<class F>(const F& op) {
      child->on<F>([&](Call&, F&) {
        EXPECT_EQ(lease('a', set, rd), Answer(Errno::perm));
        return typename F::Reply{};
      });
      EXPECT_EQ(outcome('b', op), Errno::ok);
    };
    during(Unlink{.loc = named});
    during(Rename{.from = named, .to = named});
    EXPECT_EQ(lease('a', set, rd), Answer(rd));
  });
}

TEST_F(LeasesTest, TellsOthersNoContentWithALookup) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    const auto has_content = [&](char who) {
      Call call{.client = client(who)};
      return send(call, Lookup{.loc = Loc::of(file())})->xdata.contains(keys::content);
    };
    ASSERT_EQ(lease('a', set, rd), Answer(rd));
    EXPECT_TRUE(has_content('b'));
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    EXPECT_FALSE(has_content('b'));
    EXPECT_TRUE(has_content('a'));
    EXPECT_TRUE(recalled().empty());
  });
}

TEST_F(LeasesTest, FopsWithoutAnIdAreTheirClients) {
  with_leases(
      [&] {
        const FdPtr fd = *open('a', O_RDWR);
        ASSERT_EQ(lease('a', set, rw), Answer(rw));
        EXPECT_EQ(time_of([&] { EXPECT_TRUE(open('a', O_RDWR, 0)); }), 0s);
        EXPECT_EQ(time_of([&] { EXPECT_TRUE(open('b', O_RDONLY, 0)); }), 1s);
      },
      {{"lease-lock-recall-timeout", "1"}});
}

TEST_F(LeasesTest, AnApplicationOnANoRootSquashMountRecallsALease) {
  with_leases(
      [&] {
        const FdPtr fd = *open('a', O_RDWR);
        ASSERT_EQ(lease('a', set, rw), Answer(rw));
        Call user{.pid = pids::no_root_squash, .client = b};
        EXPECT_EQ(time_of([&] { EXPECT_TRUE(send(user, Truncate{.loc = Loc::of(file())})); }), 1s);
        EXPECT_FALSE(recalled().empty());
      },
      {{"lease-lock-recall-timeout", "1"}});
}

TEST_F(LeasesTest, InternalCallersDoNotWait) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    Call heal{.pid = pids::self_heal, .client = b};
    EXPECT_TRUE(send(heal, Truncate{.loc = Loc::of(file())}));
    EXPECT_TRUE(recalled().empty());
  });
}

TEST_F(LeasesTest, TheLastCloseGivesALeaseBack) {
  with_leases([&] {
    FdPtr fd = *open('a', O_RDWR), second = *open('a', O_RDONLY);
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    fd = {};
    EXPECT_EQ(lease('a', get, none), Answer(rw));
    second = {};
    EXPECT_EQ(lease('a', get, none), Answer(none));
    fd = *open('a', O_RDWR, 0);  // before the program had leases
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    fd = {};
    EXPECT_EQ(lease('a', get, none), Answer(none));
  });
}

TEST_F(LeasesTest, AClientThatIsGoneKeepsNothingAndWaitsForNothing) {
  with_leases([&] {
    FdPtr fd = *open('a', O_RDWR);
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    Nursery nursery;
    nursery.spawn([&] { EXPECT_EQ(open('b', O_RDONLY).error().code, Errno::notconn); });
    this_fiber::sleep_for(1s);
    graph->client_gone(*b);
    nursery.join();
    EXPECT_EQ(lease('a', get, none), Answer(rw));
    graph->client_gone(*a);
    EXPECT_EQ(lease('a', get, none), Answer(none));
  });
}

TEST_F(LeasesTest, SwitchingOffLetsAllGoOn) {
  with_leases([&] {
    const FdPtr fd = *open('a', O_RDWR);
    ASSERT_EQ(lease('a', set, rw), Answer(rw));
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(open('b', O_RDWR)); });
    this_fiber::sleep_for(1s);
    ASSERT_TRUE(graph->top().reconfigure({{"leases", "off"}}));
    EXPECT_EQ(time_of([&] { nursery.join(); }), 0s);
  });
}

TEST_F(LeasesTest, GivesNoneOnFilesThatWereOpenBeforeItWasSwitchedOn) {
  with_leases(
      [&] {
        FdPtr fd = *open('b', O_RDWR);
        ASSERT_TRUE(graph->top().reconfigure({{"leases", "on"}}));
        EXPECT_EQ(lease('a', set, rd), Answer(Errno::perm));
        fd = {};
        EXPECT_EQ(lease('a', set, rd), Answer(rd));
      },
      {{"leases", "off"}});
}

TEST_F(LeasesTest, ReadsDoNotGoPastIt) {
  with_leases([&] {
    child->on<Fgetxattr>([](Call&, Fgetxattr&) { return DictReply{}; });
    const FdPtr fd = *open('a', O_RDWR);
    EXPECT_EQ(outcome('a', Fgetxattr{.fd = fd, .name_ = std::string(LocalFile::key.text)}),
              Errno::opnotsupp);
    EXPECT_EQ(outcome('a', Fgetxattr{.fd = fd, .name_ = "user.x"}), Errno::ok);
  });
}

}  // namespace
}  // namespace ashlar
