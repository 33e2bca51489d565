#include <fcntl.h>

#include <algorithm>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/features/upcall/xattr_interest.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t nlink = 0x1, size = 0x8, times = 0x10, rename_ = 0x80, forget = 0x100,
                        parent_times = 0x200, xattr = 0x400, xattr_rm = 0x800, inval_attr = 0x2000;

Iatt file(std::uint8_t number, std::uint32_t mode = S_IFREG | 0644) {
  Iatt iatt;
  iatt.gfid = Gfid::reserved(number);
  iatt.mode = mode;
  return iatt;
}

/// Two clients, A and B, of a brick whose child says yes to all.
class UpcallTest : public XlatorTest {
 public:
  void with_upcall(BodyRef<> body, OptionMap options = {}) {
    options.emplace("cache-invalidation", "on");
    with(built_module("features/upcall"), options, [&] {
      child->on<Stat>([](Call&, Stat& op) -> Result<Stat::Reply> {
        return Stat::Reply{.stat = file(op.loc.gfid().bytes[15])};
      });
      child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
        if (!op.loc.is_named()) return Lookup::Reply{.stat = file(op.loc.gfid().bytes[15])};
        const auto found = names.find(op.loc.name);
        if (found == names.end()) return fail(Errno::noent);
        return Lookup::Reply{.stat = file(found->second)};
      });
      child->on<Truncate>([](Call&, Truncate& op) -> Result<Truncate::Reply> {
        Iatt after = file(op.loc.gfid().bytes[15]);
        after.size = op.offset;
        return Truncate::Reply{.poststat = after};
      });
      child->on<Setxattr>([](Call&, Setxattr&) -> Result<Setxattr::Reply> {
        Setxattr::Reply reply;
        reply.xdata.set_iatt(keys::poststat, file(20));
        return reply;
      });
      child->on<Removexattr>([](Call&, Removexattr&) { return Removexattr::Reply{}; });
      body();
      a = b = {};
    });
  }

  InodePtr node(int number) { return inode(static_cast<std::uint8_t>(number)); }
  void look(const ClientPtr& client, int number) {
    Call call{.client = client};
    ASSERT_TRUE(send(call, Stat{.loc = Loc::of(node(number))}));
  }
  void truncate(const ClientPtr& client, int number, std::uint64_t to = 7) {
    Call call{.client = client};
    ASSERT_TRUE(send(call, Truncate{.loc = Loc::of(node(number)), .offset = to}));
  }
  /// All that the client was told about the object, in order.
  std::vector<std::uint32_t> told(const ClientPtr& client, std::uint8_t number) const {
    std::vector<std::uint32_t> flags;
    for (const CacheInvalidation& one : invalidations())
      if (one.client == client && one.gfid == Gfid::reserved(number)) flags.push_back(one.flags);
    return flags;
  }
  std::vector<CacheInvalidation> invalidations() const {
    std::vector<CacheInvalidation> all;
    for (const Event& event : events)
      if (const auto* one = std::get_if<CacheInvalidation>(&event)) all.push_back(*one);
    return all;
  }
  void want_xattr(const char* pattern) {
    Call call{.client = b};
    Ipc ipc{.op = 2};
    ipc.xdata.set_int(DictKey(std::string_view(pattern)), 0);
    ASSERT_TRUE(send(call, ipc));
  }

  using Flags = std::vector<std::uint32_t>;
  std::map<std::string, std::uint8_t> names;
  ClientPtr a{new Client("a")}, b{new Client("b")};
};

TEST_F(UpcallTest, TellsOthersOfAWriteWithTheNewAttributes) {
  with_upcall([&] {
    look(a, 20);
    look(b, 20);
    truncate(a, 20, 99);
    ASSERT_EQ(invalidations().size(), 1u);
    const CacheInvalidation told = invalidations()[0];
    EXPECT_EQ(told.client, b);
    EXPECT_EQ(told.gfid, Gfid::reserved(20));
    EXPECT_EQ(told.flags, size | times);
    EXPECT_EQ(told.stat.size, 99u);
    EXPECT_EQ(told.expire_time_s, 60u);
  });
}

TEST_F(UpcallTest, IsSilentWhileSwitchedOff) {
  with_upcall(
      [&] {
        look(b, 20);
        truncate(a, 20);
        EXPECT_TRUE(events.empty());
        EXPECT_EQ(child->seen, (std::vector<std::string>{"stat", "truncate"}));
        ASSERT_TRUE(graph->top().reconfigure({{"cache-invalidation", "on"}}));
        look(b, 20);
        truncate(a, 20);
        EXPECT_EQ(told(b, 20), Flags{size | times});
        ASSERT_TRUE(graph->top().reconfigure({{"cache-invalidation", "off"}}));
        truncate(a, 20);
        EXPECT_EQ(invalidations().size(), 1u);
      },
      {{"cache-invalidation", "off"}});
}

TEST_F(UpcallTest, TellsNobodyWhoHasNotLooked) {
  with_upcall([&] {
    look(b, 21);
    truncate(a, 20);
    EXPECT_TRUE(events.empty());
  });
}

TEST_F(UpcallTest, TellsNobodyWhoLookedLongAgo) {
  with_upcall(
      [&] {
        look(b, 20);
        this_fiber::sleep_for(6s);
        truncate(a, 20);
        EXPECT_TRUE(events.empty());
        look(b, 20);
        this_fiber::sleep_for(4s);
        truncate(a, 20);
        EXPECT_EQ(told(b, 20), Flags{size | times});
      },
      {{"cache-invalidation-timeout", "5"}});
}

TEST_F(UpcallTest, TellsOfTheBricksOwnChangesToo) {
  with_upcall([&] {
    look(b, 20);
    truncate({}, 20);
    EXPECT_EQ(told(b, 20), Flags{size | times});
  });
}

TEST_F(UpcallTest, TellsNothingOfAFailedFop) {
  with_upcall([&] {
    child->on<Truncate>(
        [](Call&, Truncate&) -> Result<Truncate::Reply> { return fail(Errno::nospc); });
    look(b, 20);
    Call call{.client = a};
    ASSERT_FALSE(send(call, Truncate{.loc = Loc::of(inode(20))}));
    EXPECT_TRUE(events.empty());
  });
}

TEST_F(UpcallTest, ForgetsAClientThatIsGone) {
  with_upcall([&] {
    look(b, 20);
    graph->client_gone(*b);
    truncate(a, 20);
    EXPECT_TRUE(told(b, 20).empty());
  });
}

TEST_F(UpcallTest, ReapsWatchesAfterTwiceTheTimeout) {
  with_upcall(
      [&] {
        for (int number = 20; number < 40; ++number) look(b, number);
        auto watches = [&] {
          StateDump dump;
          graph->dump(dump);
          const std::size_t at = dump.text().find("watches=");
          return std::stoi(dump.text().substr(at + 8));
        };
        EXPECT_EQ(watches(), 20);
        this_fiber::sleep_for(16s);
        EXPECT_EQ(watches(), 0);
        EXPECT_TRUE(events.empty());
      },
      {{"cache-invalidation-timeout", "5"}});
}

TEST_F(UpcallTest, TellsToForgetWhenTheInodeLeavesTheTable) {
  with_upcall([&] {
    look(b, 20);
    graph->inodes().forget(Gfid::reserved(20));
    this_fiber::sleep_for(1ms);
    EXPECT_EQ(told(b, 20), Flags{forget});
  });
}

TEST_F(UpcallTest, TellsNobodyToForgetWhenTheBrickStops) {
  with_upcall([&] { look(b, 20); });
  EXPECT_TRUE(events.empty());
}

/// A reply that was under way while another client changed the object.
TEST_F(UpcallTest, TellsAClientWhoseAnswerMayBeStale) {
  with_upcall([&] {
    child->on<Stat>([](Call&, Stat& op) -> Result<Stat::Reply> {
      const Iatt before = file(op.loc.gfid().bytes[15]);
      this_fiber::sleep_for(1s);
      return Stat::Reply{.stat = before};
    });
    Nursery nursery;
    nursery.spawn([&] {
      look(b, 20);
      EXPECT_TRUE(events.empty());  // the answer goes first
    });
    this_fiber::sleep_for(500ms);
    truncate(a, 20);
    nursery.join();
    this_fiber::sleep_for(1ms);
    EXPECT_EQ(told(b, 20), Flags{inval_attr | size | times});
    EXPECT_TRUE(told(a, 20).empty());
  });
}

TEST_F(UpcallTest, DoesNotCallAClientsOwnParallelChangesStale) {
  with_upcall([&] {
    child->on<Stat>([](Call&, Stat&) -> Result<Stat::Reply> {
      this_fiber::sleep_for(1s);
      return Stat::Reply{.stat = file(20)};
    });
    Nursery nursery;
    nursery.spawn([&] { look(a, 20); });
    this_fiber::sleep_for(500ms);
    truncate(a, 20);
    nursery.join();
    this_fiber::sleep_for(1ms);
    EXPECT_TRUE(events.empty());
  });
}

// --- Names --------------------------------------------------------------------------------------

TEST_F(UpcallTest, TellsWhoMissedANameThatItIsThereNow) {
  with_upcall([&] {
    child->on<Mkdir>([](Call&, Mkdir&) -> Result<Mkdir::Reply> {
      return Mkdir::Reply{.stat = file(30, S_IFDIR), .postparent = file(10, S_IFDIR)};
    });
    Call by_b{.client = b}, by_a{.client = a};
    EXPECT_EQ(send(by_b, Lookup{.loc = Loc::of(inode(10, S_IFDIR), "new")}).error().code,
              Errno::noent);
    ASSERT_TRUE(send(by_a, Mkdir{.loc = Loc::of(inode(10, S_IFDIR), "new")}));
    EXPECT_EQ(told(b, 10), Flags{times});
    EXPECT_EQ(invalidations()[0].stat.gfid, Gfid::reserved(10));
    // The maker has seen the new directory, too.
    truncate(b, 30);
    EXPECT_EQ(told(a, 30), Flags{size | times});
  });
}

TEST_F(UpcallTest, TellsOfAnUnlinkAtObjectAndParent) {
  names["gone"] = 20;
  with_upcall([&] {
    child->on<Unlink>([](Call&, Unlink&) -> Result<Unlink::Reply> {
      return Unlink::Reply{.postparent = file(10, S_IFDIR)};
    });
    look(b, 20);
    look(b, 10);
    Call call{.client = a};
    ASSERT_TRUE(send(call, Unlink{.loc = Loc::of(inode(10, S_IFDIR), "gone")}));
    EXPECT_EQ(told(b, 20), Flags{nlink | times | parent_times});
    EXPECT_EQ(told(b, 10), Flags{times});
    EXPECT_EQ(invalidations()[0].parent_stat.gfid, Gfid::reserved(10));
  });
}

TEST_F(UpcallTest, TellsOfARenameAtObjectVictimAndBothParents) {
  names["to"] = 21;
  with_upcall([&] {
    child->on<Rename>([](Call&, Rename&) -> Result<Rename::Reply> {
      return Rename::Reply{
          .stat = file(20), .postoldparent = file(10, S_IFDIR), .postnewparent = file(11, S_IFDIR)};
    });
    for (const int number : {10, 11, 20, 21}) look(b, number);
    Call call{.client = a};
    ASSERT_TRUE(send(call, Rename{.from = Loc::of(inode(10, S_IFDIR), "from"),
                                  .to = Loc::of(inode(11, S_IFDIR), "to")}));
    EXPECT_EQ(told(b, 20), Flags{rename_ | parent_times});
    EXPECT_EQ(told(b, 21), Flags{nlink | times | parent_times});
    EXPECT_EQ(told(b, 10), Flags{times});
    EXPECT_EQ(told(b, 11), Flags{times});
    const auto all = invalidations();
    const auto moved = std::ranges::find(all, Gfid::reserved(20), &CacheInvalidation::gfid);
    EXPECT_EQ(moved->oldparent_stat.gfid, Gfid::reserved(10));
    EXPECT_EQ(moved->parent_stat.gfid, Gfid::reserved(11));
  });
}

TEST_F(UpcallTest, NotesWhatAListingShows) {
  with_upcall([&] {
    child->on<Readdirp>([](Call&, Readdirp&) -> Result<Readdirp::Reply> {
      Readdirp::Reply reply;
      reply.entries.push_back({.name = "."});
      reply.entries.push_back({.name = "f", .stat = file(20)});
      return reply;
    });
    Call call{.client = b};
    ASSERT_TRUE(send(call, Readdirp{.fd = Fd::anonymous(inode(10, S_IFDIR), O_RDONLY)}));
    truncate(a, 20);
    EXPECT_EQ(told(b, 20), Flags{size | times});
  });
}

TEST_F(UpcallTest, TellsOfAnOpenThatTruncates) {
  with_upcall([&] {
    child->on<Open>([](Call&, Open& op) -> Result<Open::Reply> {
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))};
    });
    look(b, 20);
    Call call{.client = a};
    ASSERT_TRUE(send(call, Open{.loc = Loc::of(inode(20)), .flags = O_RDWR}));
    EXPECT_TRUE(events.empty());
    ASSERT_TRUE(send(call, Open{.loc = Loc::of(inode(20)), .flags = O_RDWR | O_TRUNC}));
    EXPECT_EQ(told(b, 20), Flags{size | times});
  });
}

TEST_F(UpcallTest, TellsOfACopyAtItsDestination) {
  with_upcall([&] {
    child->on<CopyFileRange>([](Call&, CopyFileRange&) { return CopyFileRange::Reply{}; });
    look(b, 20);
    look(b, 21);
    Call call{.client = a};
    ASSERT_TRUE(send(call, CopyFileRange{.from = Fd::anonymous(inode(20), O_RDONLY),
                                         .to = Fd::anonymous(inode(21), O_WRONLY)}));
    EXPECT_TRUE(told(b, 20).empty());
    EXPECT_EQ(told(b, 21), Flags{size | times});
  });
}

// --- Extended attributes ------------------------------------------------------------------------

Setxattr set_of(InodePtr inode, std::initializer_list<const char*> names) {
  Setxattr op{.loc = Loc::of(std::move(inode))};
  for (const char* name : names) op.dict.set_bytes(DictKey(std::string_view(name)), "value");
  return op;
}

TEST_F(UpcallTest, TellsOfThoseXattrsOnlyThatSomebodyKeeps) {
  with_upcall([&] {
    look(b, 20);
    Call call{.client = a};
    ASSERT_TRUE(send(call, set_of(inode(20), {"user.x"})));
    EXPECT_TRUE(events.empty());
    want_xattr("user.x");
    want_xattr("trusted.afr.*");
    EXPECT_EQ(std::ranges::count(child->seen, "ipc"), 0);
    ASSERT_TRUE(send(call, set_of(inode(20), {"user.x", "user.y"})));
    ASSERT_EQ(told(b, 20), Flags{xattr | times});
    EXPECT_EQ(invalidations()[0].xdata.get_bytes("user.x"), "value");
    EXPECT_EQ(invalidations()[0].xdata.size(), 1u);
    ASSERT_TRUE(send(call, Removexattr{.loc = Loc::of(inode(20)), .name_ = "user.x"}));
    EXPECT_EQ(told(b, 20).back(), xattr_rm);
    EXPECT_TRUE(invalidations()[1].xdata.contains("user.x"));
  });
}

TEST_F(UpcallTest, TellsOfAnAclSinceItShowsInTheMode) {
  with_upcall([&] {
    look(b, 20);
    Call call{.client = a};
    ASSERT_TRUE(send(call, set_of(inode(20), {"system.posix_acl_access"})));
    constexpr std::uint32_t mode = 0x2, perm = 0x40;
    EXPECT_EQ(told(b, 20), Flags{xattr | times | mode | perm});
    EXPECT_TRUE(invalidations()[0].xdata.empty());
  });
}

TEST_F(UpcallTest, TellsOfAModeThatChangesTheAcl) {
  with_upcall([&] {
    child->on<Setattr>([](Call&, Setattr& op) -> Result<Setattr::Reply> {
      return Setattr::Reply{.prestat = file(20), .poststat = op.stbuf};
    });
    look(b, 20);
    Call call{.client = a};
    const Setattr chmod{
        .loc = Loc::of(inode(20)), .stbuf = file(20, S_IFREG | 0600), .valid = setattr_valid::mode};
    ASSERT_TRUE(send(call, chmod));
    want_xattr("system.posix_acl_access");
    ASSERT_TRUE(send(call, chmod));
    constexpr std::uint32_t attributes = 0x2 | 0x4 | 0x8 | 0x10 | 0x40;
    EXPECT_EQ(told(b, 20), (Flags{attributes, attributes | xattr}));
  });
}

TEST_F(UpcallTest, TellsOfCountersThatChange) {
  with_upcall([&] {
    child->on<Xattrop>([](Call&, Xattrop& op) { return Xattrop::Reply{.dict = op.dict}; });
    want_xattr("trusted.afr.v-client-1");
    look(b, 20);
    Call call{.client = a};
    Xattrop op{.loc = Loc::of(inode(20))};
    op.dict.set_bytes(DictKey("trusted.afr.v-client-1"), std::string(12, '\0'));
    ASSERT_TRUE(send(call, op));
    EXPECT_TRUE(events.empty());
    op.dict.set_bytes(DictKey("trusted.afr.v-client-1"), std::string(11, '\0') + '\1');
    ASSERT_TRUE(send(call, op));
    EXPECT_EQ(told(b, 20), Flags{xattr});
  });
}

TEST_F(UpcallTest, TellsOfCountersThatAreSetToZero) {
  with_upcall([&] {
    const DictKey counter("trusted.afr.v-client-1");
    const std::string zeros(12, '\0');
    child->on<Xattrop>([&](Call&, Xattrop&) {
      Xattrop::Reply reply;
      reply.dict.set_bytes(counter, std::string(12, '\1'));  // the former value
      return reply;
    });
    want_xattr("trusted.afr.v-client-1");
    look(b, 20);
    Call call{.client = a};
    Xattrop op{.loc = Loc::of(inode(20)), .flags = XattropFlags::get_and_set};
    op.dict.set_bytes(counter, zeros);
    ASSERT_TRUE(send(call, op));
    ASSERT_EQ(told(b, 20), Flags{xattr});
    EXPECT_EQ(invalidations().front().xdata.get_bytes(counter.text()), zeros);
  });
}

TEST_F(UpcallTest, PassesIpcsForOthers) {
  with_upcall([&] {
    Call call{.client = b};
    EXPECT_EQ(send(call, Ipc{.op = 0}).error().code, Errno::nosys);
    EXPECT_EQ(child->seen, std::vector<std::string>{"ipc"});
  });
}

TEST(XattrInterestTest, IsBoundedByTakingEverything) {
  XattrInterest interest;
  Dict wanted;
  wanted.set_int(DictKey("user.*"), 0);
  interest.add(wanted);
  EXPECT_TRUE(interest.includes("user.a"));
  EXPECT_FALSE(interest.includes("trusted.a"));
  for (std::size_t i = 0; i <= XattrInterest::patterns_max; ++i) {
    Dict one;
    one.set_int(DictKey(std::string_view("k" + std::to_string(i))), 0);
    interest.add(one);
  }
  EXPECT_TRUE(interest.is_everything());
  EXPECT_TRUE(interest.includes("trusted.a"));
  EXPECT_TRUE(interest.patterns().empty());
}

}  // namespace
}  // namespace ashlar
