// The rules of the lead, on two bricks and a witness. See docs/internals/two-replicas.md.
#include "protocol/cluster/lead.h"

#include <sys/xattr.h>

#include <array>
#include <filesystem>
#include <fstream>

#include "protocol/encoding/big_endian.h"
#include "protocol/names/name_votes.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "rpc/witness/witness.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/sim/sim_brick.h"
#include "xlators/protocol/server/lead/mark_file.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// Answers for the name records and the recovery record of a brick.
class BrickRecords final : public EveryFopXlator<BrickRecords> {
 public:
  using EveryFopXlator<BrickRecords>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    typename F::Reply reply;
    if constexpr (std::same_as<F, Ipc>)
      if (op.op == name_votes::open_records_ipc) {
        reply.xdata.set_bytes(name_votes::message_key, name_votes::encode(names));
        return reply;
      }
    if constexpr (std::same_as<F, Getxattr>)
      if (op.name_ == recovery_keys::unverified_since.text && is_unverified) return reply;
    return next(call, op);
  }

  name_votes::OpenRecords names;
  bool is_unverified = false;
};

class LeadTest : public testing::Test {
 public:
  /// The body begins when both bricks are current, and the witness knows that.
  void with_pair(BodyRef<> body) {
    if (!directories_[0].exists()) GTEST_SKIP() << "needs trusted.* xattrs";
    static const XlatorModule records = {xlator_abi_hash(), "test/records",
                                         &XlatorFactory<BrickRecords>::make,
                                         &XlatorFactory<BrickRecords>::options};
    loader_.add(records);
    lane_.spawn([&] {
      start_witness();
      for (const std::size_t brick : {0, 1}) start(brick);
      EXPECT_EQ(roles(), "current current");
      body();
      for (const std::size_t brick : {0, 1}) stop(brick);
      server_->stop();
      lane_.stop();
    });
    lane_.run();
  }
  static std::string host(std::size_t brick) { return "host" + std::to_string(brick); }
  const std::string& path(std::size_t brick) const { return directories_[brick].path(); }

  void start_witness() {
    if (server_) server_->stop();
    witness_ = std::make_unique<Witness>(votes(), [](const auto&) { return "volume"; });
    server_ =
        std::make_unique<RpcServer>(lane_, "witness", ConnectionOptions{}, TransportOptions{});
    server_->add(*witness_);
    EXPECT_TRUE(server_->listen(Endpoint::sim("witness")));
  }
  std::string votes() const { return witness_disk_.path() + "/votes"; }
  void start(std::size_t brick) {
    const OptionMap index = {{"index-base", path(brick) + "/.glusterfs/indices"},
                             {"xattrop-pending-watchlist", "trusted.afr.host"}};
    const OptionMap server = {{"transport-type", "sim"},
                              {"transport.sim.name", host(brick)},
                              {"auth.addr./brick.allow", "*"},
                              {"auth.login./brick.allow", "user"},
                              {"auth.login.user.password", "secret"},
                              {"ashlar.brick-id", host(brick)},
                              {"ashlar.partner", host(1 - brick) + ":/brick"},
                              {"ashlar.partner-name", host(1 - brick)},
                              {"ashlar.pair-id", "pair"},
                              {"ashlar.witnesses", "node=witness"}};
    bricks_[brick] = start_graph(lane_, loader_,
                                 {{"storage",
                                   "storage/posix",
                                   {{"directory", path(brick)}, {"health-check-interval", "0"}},
                                   {}},
                                  {"index", "features/index", index, {"storage"}},
                                  {"/brick", "test/records", {}, {"index"}},
                                  {"server", "protocol/server", server, {"/brick"}}});
    const OptionMap leaf = {{"transport-type", "sim"},
                            {"remote-host", host(brick) + "@client"},
                            {"remote-subvolume", "/brick"}};
    clients_[brick] = start_graph(lane_, loader_, {{"leaf", "protocol/client", leaf, {}}});
  }
  void stop(std::size_t brick) {
    for (auto* graph : {&clients_[brick], &bricks_[brick]})
      if (*graph) std::exchange(*graph, nullptr)->stop();
  }
  BrickRecords& records(std::size_t brick) {
    return static_cast<BrickRecords&>(*bricks_[brick]->find("/brick"));
  }
  void set_cut(const std::string& link, bool is_cut) {
    network_.refuse(link, is_cut);
    if (is_cut) network_.cut(link);
  }
  void set_apart(bool is_cut) {
    for (const char* link : {"host0@host1", "host1@host0"}) set_cut(link, is_cut);
  }
  /// Keeps the brick from the witness too.
  void isolate(std::size_t brick) {
    set_cut("witness@" + host(brick), true);
    set_apart(true);
  }

  server::LeadMark mark(std::size_t brick) const { return server::MarkFile(path(brick)).read(); }
  /// The roles on the two disks, once the bricks have had time to react.
  std::string roles() const {
    this_fiber::sleep_for(12s);
    return fmt::format("{} {}", server::MarkFile::name_of(mark(0).role),
                       server::MarkFile::name_of(mark(1).role));
  }
  bool hold(std::size_t brick) {
    Ipc op{.op = lead::hold_ipc};
    op.xdata.set_int(lead::is_needed, 1);
    const Result<Ipc::Reply> reply = send(brick, op);
    return reply && reply->xdata.contains(lead::term);
  }
  void release(std::size_t brick) { EXPECT_TRUE(send(brick, Ipc{.op = lead::release_ipc})); }
  /// Changes the brick's blame of its partner for the metadata of the root.
  Errno blame(std::size_t brick, std::int32_t count) {
    Xattrop op{.loc = Loc::of(clients_[brick]->inodes().root())};
    op.dict.set_bytes(DictKey("trusted.afr." + host(1 - brick)),
                      to_big_endian(static_cast<std::uint32_t>(count)) + std::string(4, '\0'));
    const Result<Xattrop::Reply> reply = send(brick, op);
    return reply ? Errno::ok : reply.error().code;
  }
  bool force(std::size_t brick) {
    Call call;
    Ipc op{.op = lead::force_ipc};
    return bricks_[brick]->top().fop(call, op).has_value();
  }
  msg::Ballot ask(std::uint32_t procedure, std::uint64_t term, const std::string& brick) {
    const msg::WitnessRequest request{.series = 7, .term = term, .brick = brick};
    msg::WitnessReply reply;
    EXPECT_TRUE(with_connection(
        lane_, Endpoint::sim("witness"), {}, {}, "test", [&](Connection& witness) -> Result<Void> {
          TRY(reply,
              witness.ask<msg::WitnessReply>(msg::witness_program, procedure, request, never));
          return Void{};
        }));
    EXPECT_EQ(reply.op_errno, 0);
    return static_cast<msg::Ballot>(reply.ballot);
  }

 private:
  template <class F>
  Result<typename F::Reply> send(std::size_t brick, F op) {
    Call call;
    return clients_[brick]->top().fop(call, op);
  }

  SimLane lane_{1};
  SimNetwork network_{lane_};
  XlatorLoader loader_{places::built_xlators()};
  std::array<TemporaryBrick, 2> directories_;
  TemporaryBrick witness_disk_;
  std::unique_ptr<Witness> witness_;
  std::unique_ptr<RpcServer> server_;
  std::array<std::unique_ptr<Graph>, 2> bricks_, clients_;
};

TEST_F(LeadTest, AWitnessVotesOnceInEachTermAndNeverInAnEarlierOne) {
  with_pair([&] {
    using enum msg::Ballot;
    EXPECT_EQ(ask(msg::witness_vote, 3, "a"), unknown);
    EXPECT_EQ(ask(msg::witness_open, 3, "a"), open);
    EXPECT_EQ(ask(msg::witness_vote, 3, "b"), won);
    start_witness();
    EXPECT_EQ(ask(msg::witness_vote, 3, "a"), lost);
    EXPECT_EQ(ask(msg::witness_query, 5, "b"), open);
    EXPECT_EQ(ask(msg::witness_vote, 4, "a"), superseded);
    EXPECT_EQ(ask(msg::witness_vote, 5, "a"), won);
  });
}

TEST_F(LeadTest, ARefusedConnectionIsNoEvidence) {
  with_pair([&] {
    isolate(0);
    EXPECT_FALSE(hold(0));
    EXPECT_TRUE(hold(1));
    set_cut("witness@host0", false);
    EXPECT_EQ(roles(), "waiting leading");
    EXPECT_FALSE(hold(0));
  });
}

TEST_F(LeadTest, AReinstalledWitnessDoesNotVoteAgain) {
  with_pair([&] {
    isolate(0);
    EXPECT_TRUE(hold(1));
    stop(1);
    std::filesystem::remove_all(votes());
    set_cut("witness@host0", false);
    EXPECT_FALSE(hold(0));
  });
}

TEST_F(LeadTest, AnUnverifiedBrickDoesNotAskForTheVote) {
  with_pair([&] {
    records(0).is_unverified = true;
    isolate(1);
    EXPECT_FALSE(hold(0));
    records(0).is_unverified = false;
    EXPECT_TRUE(hold(0));
  });
}

TEST_F(LeadTest, AStopNeedsNoWitnessAndTheRolesOutlastRestarts) {
  with_pair([&] {
    for (const char* link : {"witness@host0", "witness@host1"}) set_cut(link, true);
    stop(0);
    EXPECT_EQ(roles(), "waiting leading");
    stop(1);
    set_cut("witness@host0", false);
    start(0);
    EXPECT_EQ(roles(), "waiting leading");
    EXPECT_FALSE(hold(0));
    stop(0);
    start(1);
    EXPECT_EQ(roles(), "waiting leading");
    EXPECT_TRUE(hold(1));
  });
}

TEST_F(LeadTest, ALeaderStaysUntilItHasNoHoldNoBlameAndNoPromise) {
  with_pair([&] {
    EXPECT_TRUE(hold(1));
    EXPECT_FALSE(hold(0));
    EXPECT_EQ(roles(), "waiting leading");
    EXPECT_EQ(blame(1, 1), Errno::ok);
    release(1);
    EXPECT_EQ(roles(), "waiting leading");
    records(1).names.has_promise = true;
    EXPECT_EQ(blame(1, -1), Errno::ok);
    EXPECT_EQ(roles(), "waiting leading");
    records(0).names.pending = {17};
    records(1).names.has_promise = false;
    EXPECT_EQ(roles(), "waiting current");
    records(0).names.pending = {18};
    EXPECT_EQ(roles(), "current current");
  });
}

TEST_F(LeadTest, OnlyOneBrickLeadsIfBothWait) {
  with_pair([&] {
    isolate(0);
    set_cut("witness@host1", true);
    for (const std::size_t brick : {0, 1}) {
      stop(brick);
      server::LeadMark waiting = mark(brick);
      waiting.role = server::Role::waits;
      ASSERT_EQ(server::MarkFile(path(brick)).write(waiting), Errno::ok);
      start(brick);
      records(brick).names.has_promise = true;
    }
    set_cut("host1@host0", false);  // the second brick learns first that both wait
    EXPECT_EQ(roles(), "leading waiting");
    EXPECT_FALSE(mark(1).has_led);
  });
}

TEST_F(LeadTest, ABrickWithoutTheLeadBlamesItsPartnerOnlyIfThatBlamesItself) {
  with_pair([&] {
    EXPECT_TRUE(hold(1));
    set_apart(true);
    EXPECT_EQ(blame(0, 1), Errno::notconn);
    set_apart(false);
    EXPECT_EQ(roles(), "waiting leading");
    EXPECT_EQ(blame(0, 1), Errno::ok);
    std::array<char, 12> counter{};
    EXPECT_EQ(::getxattr(path(1).c_str(), "trusted.afr.host1", counter.data(), counter.size()), 12);
    EXPECT_EQ(counter[7], 1);
  });
}

TEST_F(LeadTest, ANewDiskNeitherServesAloneNorWinsATie) {
  with_pair([&] {
    EXPECT_TRUE(hold(0));
    isolate(0);
    stop(0);
    std::filesystem::remove(server::MarkFile(path(0)).path());
    set_cut("witness@host0", false);
    start(0);
    EXPECT_EQ(roles(), "current waiting");
    EXPECT_FALSE(hold(0));
    stop(1);
    server::LeadMark outdated = mark(1);
    outdated.role = server::Role::outdated;
    ASSERT_EQ(server::MarkFile(path(1)).write(outdated), Errno::ok);
    start(1);
    for (const std::size_t brick : {0, 1}) records(brick).names.has_promise = true;
    set_apart(false);
    EXPECT_EQ(roles(), "new leading");
  });
}

TEST_F(LeadTest, ALeaderGivesWayToOneThatWasForced) {
  with_pair([&] {
    EXPECT_TRUE(hold(0));
    EXPECT_FALSE(force(1)) << "its partner is running";
    set_apart(true);
    EXPECT_EQ(roles(), "leading waiting");
    EXPECT_TRUE(force(1));
    EXPECT_TRUE(hold(1));
    set_apart(false);
    EXPECT_EQ(roles(), "outdated leading");
    EXPECT_FALSE(hold(0));
    release(1);
    EXPECT_EQ(roles(), "current current");
  });
}

TEST_F(LeadTest, TheLeaderOfThePreviousReleaseKeepsItsLead) {
  with_pair([&] {
    isolate(0);
    for (const std::size_t brick : {0, 1}) {
      stop(brick);
      std::ofstream(server::MarkFile(path(brick)).path())
          << fmt::format("{:511}\n", brick == 0 ? "paired" : "leader 12345");
      start(brick);
    }
    EXPECT_EQ(roles(), "current leading");
    EXPECT_FALSE(hold(0));
    EXPECT_TRUE(hold(1));
    set_apart(false);
    EXPECT_EQ(roles(), "waiting leading");
  });
}

}  // namespace
}  // namespace ashlar
