#include "rpc/connection.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <numeric>
#include <vector>

#include "core/runtime/real_lane.h"
#include "core/runtime/sim_lane.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "rpc/transport/sim.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

constexpr msg::ProgramId echo_id{77, 1};

/// Procedure 1 echoes its arguments and payload, 2 waits until told to go on, 3 never answers,
/// 4 answers after a while and does not count.
class Echo final : public Program {
 public:
  Echo() : Program(echo_id, "echo") {}

  void serve(IncomingCall& call) override {
    ++served;
    most = std::max(most, call.connection().calls_served());
    last_uid = call.caller().uid;
    if (call.procedure() == 2) go.wait();
    if (call.procedure() == 3) return;
    if (call.procedure() == 4) {
      call.do_not_count(CallState::blocked_lock);
      go.wait();
    }
    if (call.procedure() > 4) return call.refuse(onc::AcceptStatus::procedure_unavailable);
    XdrWriter out = call.begin_reply();
    out.raw(call.arguments());
    call.reply(std::move(out), std::move(call.payload()));
  }
  /// The first word tells how many bytes of arguments there are, itself included.
  Split split(std::uint32_t, std::span<const std::byte> arguments) const override {
    if (arguments.size() < 4) return Split::after_seeing(4);
    return Split::at(XdrReader(arguments).u32());
  }
  void connection_lost(Connection&) override { ++lost; }

  int served = 0;
  int lost = 0;
  std::size_t most = 0;
  std::uint32_t last_uid = 0;
  Condition go;
};

/// Notes the numbers that it is told, each after a while.
class News final : public Program {
 public:
  News() : Program({78, 1}, "news") {}
  bool is_ordered() const override { return true; }
  void serve(IncomingCall& call) override {
    const std::uint32_t number = call.procedure();
    this_fiber::sleep_for(1ms);
    heard.push_back(number);
  }
  std::vector<std::uint32_t> heard;
};

Split split_echo(std::span<const std::byte> results) { return Echo().split(0, results); }

/// A server and one client connection on a SimLane.
class ConnectionTest : public testing::TestWithParam<int> {
 public:
  void with(ConnectionOptions options, std::function<void(Connection&)> body) {
    lane.spawn([&, body] {
      RpcServer server(lane, "server", {.outstanding_max = 4}, {});
      server.add(echo);
      server.add(news);
      ASSERT_TRUE(server.listen(Endpoint::sim("here")));
      Result<Void> done = with_connection(lane, Endpoint::sim("here"), {}, options, "client",
                                          [&](Connection& connection) -> Result<Void> {
                                            body(connection);
                                            return Void{};
                                          });
      EXPECT_TRUE(done);
      echo.go.notify_all();
      server.stop();
    });
    lane.run();
  }
  Result<Connection::Reply> call(Connection& connection, std::uint32_t procedure,
                                 std::string_view payload = "", Nanos deadline = never) {
    XdrWriter out = connection.begin_call(echo_id, procedure, Call{.uid = 42});
    out.u32(8);
    out.u32(4711);
    return connection.call(std::move(out), Payload(IoBuf::copy_of(payload)),
                           {.deadline = deadline, .split = split_echo});
  }

  SimLane lane{static_cast<std::uint64_t>(GetParam())};
  SimNetwork network{lane};
  Echo echo;
  News news;
};

INSTANTIATE_TEST_SUITE_P(Seeds, ConnectionTest, testing::Range(1, 20));

TEST_P(ConnectionTest, AnswersACallWithItsPayload) {
  with({}, [&](Connection& connection) {
    const std::string payload(100'000, 'x');
    auto reply = call(connection, 1, payload);
    ASSERT_TRUE(reply) << describe(reply.error());
    EXPECT_EQ(reply->results.size(), 8u);
    EXPECT_EQ(reply->payload.to_string(), payload);
    EXPECT_EQ(echo.last_uid, 42u);
  });
}

TEST_P(ConnectionTest, PipelinesCallsWithinTheServersLimit) {
  with({}, [&](Connection& connection) {
    Nursery nursery;
    int answers = 0;
    for (int i = 0; i < 50; ++i) {
      nursery.spawn([&, i] {
        const std::string payload(static_cast<std::size_t>(i) * 100, 'y');
        auto reply = call(connection, 1, payload);
        if (reply && reply->payload.to_string() == payload) ++answers;
      });
    }
    nursery.join();
    EXPECT_EQ(answers, 50);
    EXPECT_LE(echo.most, 4u);
  });
}

TEST_P(ConnectionTest, FailsWaitingCallsWhenTheConnectionBreaks) {
  with({}, [&](Connection& connection) {
    Nursery nursery;
    nursery.spawn([&] {
      auto reply = call(connection, 2);
      ASSERT_FALSE(reply);
      EXPECT_EQ(reply.error().code, Errno::notconn);
    });
    while (echo.served == 0) this_fiber::sleep_for(1ms);
    network.cut("here");
    nursery.join();
    EXPECT_EQ(call(connection, 1).error().code, Errno::notconn);
    echo.go.notify_all();
  });
  EXPECT_EQ(echo.lost, 1);
}

TEST_P(ConnectionTest, ClosesWhenPingsGetNoAnswer) {
  with({.ping_timeout = 42s}, [&](Connection& connection) {
    ASSERT_TRUE(call(connection, 1));
    network.black_hole("here", true);
    const Nanos begin = lane.now();
    EXPECT_EQ(call(connection, 1).error().code, Errno::notconn);
    EXPECT_GE(lane.now() - begin, 42s);
    EXPECT_LE(lane.now() - begin, 46s);
    EXPECT_FALSE(connection.is_open());
  });
}

TEST_P(ConnectionTest, StaysOpenWhileASlowCallsPingsAreAnswered) {
  with({.ping_timeout = 5s}, [&](Connection& connection) {
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(call(connection, 2)); });
    this_fiber::sleep_for(300s);
    EXPECT_TRUE(connection.is_open());
    echo.go.notify_all();
    nursery.join();
  });
}

TEST_P(ConnectionTest, GivesUpACallAfterTheFrameTimeout) {
  with({.frame_timeout = 1800s}, [&](Connection& connection) {
    const Nanos begin = lane.now();
    EXPECT_EQ(call(connection, 3).error().code, Errno::notconn);
    EXPECT_GE(lane.now() - begin, 1800s);
    EXPECT_LE(lane.now() - begin, 1803s);
    EXPECT_TRUE(connection.is_open());
  });
}

TEST_P(ConnectionTest, KeepsACallsDeadline) {
  with({}, [&](Connection& connection) {
    EXPECT_EQ(call(connection, 3, "", lane.now() + 10s).error().code, Errno::timedout);
    EXPECT_TRUE(call(connection, 1));
  });
}

TEST_P(ConnectionTest, NamesWhatThePeerDoesNotServe) {
  with({}, [&](Connection& connection) {
    EXPECT_EQ(call(connection, 9).error().code, Errno::notconn);
    auto unknown = connection.ask<msg::CommonReply>({79, 1}, 1, msg::Empty{});
    EXPECT_NE(unknown.error().detail.find("program is unknown"), std::string::npos);
    auto version = connection.ask<msg::CommonReply>({77, 9}, 1, msg::Empty{});
    EXPECT_NE(version.error().detail.find("version is unknown"), std::string::npos);
    EXPECT_TRUE(connection.is_open());
  });
}

TEST_P(ConnectionTest, ListsItsProgramsAndAnswersPings) {
  with({}, [&](Connection& connection) {
    auto dump =
        connection.ask<msg::DumpReply>(msg::programs::dump, msg::dump_dump, msg::DumpRequest{});
    ASSERT_TRUE(dump);
    ASSERT_EQ(dump->programs.size(), 3u);
    EXPECT_EQ(dump->programs[0].progname, "echo");
    EXPECT_EQ(dump->programs[1].progname, "news");
    EXPECT_EQ(dump->programs[2].progname, "GF-DUMP");
    auto ping = connection.ask<msg::CommonReply>(msg::programs::dump, msg::dump_ping, msg::Empty{});
    ASSERT_TRUE(ping);
    EXPECT_EQ(ping->op_ret, 0);
  });
}

TEST_P(ConnectionTest, ReadsOnWhileUncountedCallsWait) {
  with({}, [&](Connection& connection) {
    Nursery nursery;
    for (int i = 0; i < 10; ++i) nursery.spawn([&] { EXPECT_TRUE(call(connection, 4)); });
    while (echo.served < 10) this_fiber::sleep_for(1ms);
    EXPECT_TRUE(call(connection, 1));
    echo.go.notify_all();
    nursery.join();
  });
}

TEST_P(ConnectionTest, ServesOrderedProgramsInTheOrderOfTheCalls) {
  std::vector<std::uint32_t> told(20);
  std::iota(told.begin(), told.end(), 1u);
  with({}, [&](Connection& connection) {
    for (const std::uint32_t number : told)
      connection.post_message(news.id(), number, msg::Empty{});
    while (news.heard.size() < told.size()) this_fiber::sleep_for(1ms);
  });
  EXPECT_EQ(news.heard, told);
}

TEST(TcpConnection, AnswersManyCallsOverARealSocket) {
  RealLane lane;
  Echo echo;
  lane.spawn([&] {
    RpcServer server(lane, "server", {}, {});
    server.add(echo);
    Result<Endpoint> at = server.listen(Endpoint::tcp("127.0.0.1", 0));
    ASSERT_TRUE(at) << describe(at.error());
    auto body = [&](Connection& connection) -> Result<Void> {
      connection.trust();
      Nursery nursery;
      int answers = 0;
      for (int i = 0; i < 200; ++i) {
        nursery.spawn([&, i] {
          const std::string payload(static_cast<std::size_t>(i) * 1000, 'z');
          XdrWriter out = connection.begin_call(echo_id, 1, Call{});
          out.u32(4);
          auto reply = connection.call(std::move(out), Payload(IoBuf::copy_of(payload)),
                                       {.split = split_echo});
          if (reply && reply->payload.to_string() == payload) ++answers;
        });
      }
      nursery.join();
      EXPECT_EQ(answers, 200);
      return Void{};
    };
    EXPECT_TRUE(with_connection(lane, *at, {}, {}, "client", body));
    server.stop();
    lane.stop();
  });
  lane.run();
}

TEST(TcpConnection, NeedsOneSystemCallEachWayForARoundTrip) {
  RealLane lane;
  Echo echo;
  lane.spawn([&] {
    RpcServer server(lane, "server", {}, {});
    server.add(echo);
    Result<Endpoint> at = server.listen(Endpoint::tcp("127.0.0.1", 0));
    ASSERT_TRUE(at);
    auto body = [&](Connection& connection) -> Result<Void> {
      for (int i = 0; i < 100; ++i) {
        XdrWriter out = connection.begin_call(echo_id, 1, Call{});
        out.u32(4);
        EXPECT_TRUE(connection.call(std::move(out), {}, {.split = split_echo}));
      }
      EXPECT_EQ(connection.outgoing().system_calls(), 100u);
      server.for_each([](Connection& other) { EXPECT_EQ(other.outgoing().system_calls(), 100u); });
      return Void{};
    };
    EXPECT_TRUE(with_connection(lane, *at, {}, {}, "client", body));
    server.stop();
    lane.stop();
  });
  lane.run();
}

/// As with a host that is switched off: nobody answers.
TEST(TcpConnection, GivesUpAHostThatDoesNotAnswerInTime) {
  const int silent = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{
      .sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(silent, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::listen(silent, 0), 0);
  ASSERT_EQ(::getsockname(silent, reinterpret_cast<sockaddr*>(&address), &size), 0);
  const int only_guest = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // there is room for one
  ASSERT_EQ(::connect(only_guest, reinterpret_cast<sockaddr*>(&address), size), 0);
  RealLane lane;
  lane.spawn([&] {
    const Endpoint endpoint = Endpoint::tcp("127.0.0.1", ntohs(address.sin_port));
    std::optional<Errno> outcome;
    Condition ended;
    Nursery nursery;
    nursery.spawn([&] {
      const auto connected =
          connect_transport(lane, endpoint, {.connect_timeout = std::chrono::milliseconds(200)});
      outcome = connected ? Errno::ok : connected.error().code;
      ended.notify_all();
    });
    // This wait is shorter than the default timeout.
    ended.wait_until([&] { return outcome.has_value(); }, lane.now() + 10s);
    EXPECT_EQ(outcome, Errno::timedout);
    nursery.close();
    lane.stop();
  });
  lane.run();
  ::close(only_guest);
  ::close(silent);
}

TEST(TcpConnection, NamesTheEndpointThatRefuses) {
  RealLane lane;
  lane.spawn([&] {
    auto none = connect_transport(lane, Endpoint::tcp("127.0.0.1", 1), {});
    ASSERT_FALSE(none);
    EXPECT_EQ(none.error().code, Errno::connrefused);
    EXPECT_NE(none.error().detail.find("127.0.0.1:1"), std::string::npos);
    lane.stop();
  });
  lane.run();
}

}  // namespace
}  // namespace ashlar
