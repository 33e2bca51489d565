// Many clients of a server whose calls do not end, in virtual time.
#include "rpc/call_budget.h"

#include <gtest/gtest.h>

#include "core/runtime/fiber_limit.h"
#include "core/runtime/sim_lane.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "rpc/transport/sim.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// The argument of each call is the size of its reply.
class StalledService final : public Program {
 public:
  enum Procedure : std::uint32_t { quick = 1, stalling, locking };
  StalledService() : Program({79, 1}, "stalled") {}

  void serve(IncomingCall& call) override {
    if (progress_pings) call.connection().enable_progress_pings();
    call.connection().trust();
    const std::size_t wanted = reply_bytes(call.procedure(), call.arguments());
    const std::size_t held = wanted + call.payload().size();
    most_calls = std::max(most_calls, ++calls);
    most_bytes = std::max(most_bytes, bytes += held);
    const bool is_refused =
        call.procedure() == locking && !call.do_not_count(CallState::blocked_lock);
    refusals += is_refused;
    if (call.procedure() != quick && !is_refused) resumed.wait_until([&] { return !is_stalled; });
    --calls;
    bytes -= held;
    call.reply(call.begin_reply(), Payload(IoBuf::copy_of(std::string(wanted, 'r'))));
  }
  Split split(std::uint32_t, std::span<const std::byte>) const override { return Split::at(4); }
  std::size_t reply_bytes(std::uint32_t, std::span<const std::byte> arguments) const override {
    return XdrReader(arguments).u32();
  }

  bool is_stalled = true, progress_pings = true;
  Condition resumed;
  std::size_t calls = 0, bytes = 0, most_calls = 0, most_bytes = 0, refusals = 0;
};

class CallBudgetTest : public testing::TestWithParam<int> {
 public:
  using enum StalledService::Procedure;
  static constexpr CallBudget::Amount limit{.calls = 32, .bytes = 1 << 20};
  static constexpr std::size_t large = 64 << 10;

  /// After `body`, the stall ends, every call must succeed, and the budget must be free again.
  void with_clients(std::size_t count, const std::function<void()>& body) {
    lane.spawn([&] {
      RpcServer server(lane, "server", {.outstanding_max = 0, .budget = budget}, {});
      server.add(service);
      ASSERT_TRUE(server.listen(Endpoint::sim("here")));
      Nursery readers;
      for (std::size_t i = 0; i < count; ++i) {
        clients.emplace_back(new Connection(lane,
                                            *connect_transport(lane, Endpoint::sim("here"), {}), {},
                                            {.ping_timeout = 5s}, "client"));
        readers.spawn([client = clients.back()] { client->run(); });
        EXPECT_TRUE(call(i, quick));
      }
      body();
      service.is_stalled = false;
      service.resumed.notify_all();
      callers.join();
      readers.close();
      server.stop();
      for (const CallState state : {CallState::working, CallState::blocked_lock})
        EXPECT_EQ(budget->used(state).calls + budget->used(state).bytes, 0u);
    });
    lane.run();
  }
  XdrWriter request(std::size_t client, std::uint32_t procedure, std::size_t reply_bytes) {
    XdrWriter out = clients[client]->begin_call(service.id(), procedure, Call{});
    out.u32(static_cast<std::uint32_t>(reply_bytes));
    return out;
  }
  bool call(std::size_t client, std::uint32_t procedure, std::size_t bytes = 0,
            std::size_t reply_bytes = 0) {
    const Payload data(IoBuf::copy_of(std::string(bytes, 'w')));
    return clients[client]->call(request(client, procedure, reply_bytes), data, {}).has_value();
  }
  /// Each of the first `count` clients makes `depth` calls at once.
  void flood(std::size_t count, std::size_t depth, std::uint32_t procedure, std::size_t bytes = 0,
             std::size_t reply_bytes = 0) {
    for (std::size_t i = 0; i < count * depth; ++i)
      callers.spawn([=, this] { EXPECT_TRUE(call(i % count, procedure, bytes, reply_bytes)); });
    this_fiber::sleep_for(1s);
  }

  SimLane lane{static_cast<std::uint64_t>(GetParam())};
  SimNetwork network{lane};
  StalledService service;
  std::shared_ptr<CallBudget> budget =
      std::make_shared<CallBudget>(CallBudget::Amounts{limit, limit, limit, limit});
  std::vector<ConnectionPtr> clients;
  Nursery callers;
};

INSTANTIATE_TEST_SUITE_P(Seeds, CallBudgetTest, testing::Range(1, 4));

TEST_P(CallBudgetTest, LimitsTheCallsOfAllClientsAndStillServesAQuietOne) {
  with_clients(41, [&] {
    flood(40, 10, stalling);
    EXPECT_TRUE(call(40, quick));
  });
  EXPECT_LE(service.most_calls, limit.calls + 41);
}

TEST_P(CallBudgetTest, LimitsTheBytesOfRequestsAndStillServesSmallOnes) {
  with_clients(41, [&] {
    flood(40, 2, stalling, large);
    EXPECT_TRUE(call(40, quick));
  });
  EXPECT_LE(service.most_bytes, limit.bytes + large);
}

TEST_P(CallBudgetTest, LimitsTheBytesThatCallsAskFor) {
  with_clients(40, [&] { flood(40, 2, stalling, 0, large); });
  EXPECT_LE(service.most_bytes, limit.bytes + large);
}

TEST_P(CallBudgetTest, KeepsAShareForEachClient) {
  with_clients(4, [&] {
    flood(3, 20, stalling, large);
    EXPECT_TRUE(call(3, quick, large));
  });
}

TEST_P(CallBudgetTest, RefusesBlockedLocksBeyondTheirBudgetAndReadsOn) {
  with_clients(2, [&] {
    flood(2, 50, locking);
    EXPECT_LE(service.calls, limit.calls);
    EXPECT_EQ(service.calls + service.refusals, 100u);
    EXPECT_TRUE(call(0, quick, large));
  });
}

TEST_P(CallBudgetTest, KeepsUnreadClientsFromTimingOut) {
  for (const bool accepts_pings : {false, true}) {
    service.progress_pings = accepts_pings;
    service.is_stalled = true;
    clients.clear();
    with_clients(3, [&] {
      flood(3, 30, stalling);
      EXPECT_EQ(budget->waiting_connections(), 3u);
      this_fiber::sleep_for(1min);
    });
  }
}

TEST_P(CallBudgetTest, StopsReadingAPeerThatDoesNotReadItsReplies) {
  with_clients(1, [&] {
    const auto deaf = *connect_transport(lane, Endpoint::sim("here"), {});
    XdrWriter out = request(0, quick, large);
    onc::finish(out, 0, 7);
    const IoBuf message = out.take();
    const iovec piece{message.data(), message.size()};
    for (int i = 0; i < 200; ++i) ASSERT_EQ(deaf->try_send({&piece, 1}).value_or(0), piece.iov_len);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(budget->waiting_connections(), 1u);
    EXPECT_LE(budget->used(CallState::working).bytes, limit.bytes);
    EXPECT_TRUE(call(0, quick, large));
  });
}

TEST(CallBudget, AllowsNoMoreConnectionsThanThereAreFibers) {
  std::size_t fibers = 4 * CallBudget().connections_max();
  for (const CallBudget::Amount& limit : CallBudget::default_limits) fibers += limit.calls;
  EXPECT_LE(fibers, fibers_max());
}

}  // namespace
}  // namespace ashlar
