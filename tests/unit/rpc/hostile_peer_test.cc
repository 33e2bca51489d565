// A server and peers that do not keep to the protocol: each loses its own connection at most.
#include <gtest/gtest.h>

#include <deque>
#include <functional>

#include "core/runtime/sim_lane.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "rpc/transport/sim.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

constexpr msg::ProgramId counter_id{77, 1};

/// Answers how often it was called.
class Counter final : public Program {
 public:
  Counter() : Program(counter_id, "counter") {}
  void serve(IncomingCall& call) override {
    ++calls;
    caller = call.caller();
    XdrWriter out = call.begin_reply();
    out.u32(calls);
    call.reply(std::move(out));
  }
  std::uint32_t calls = 0;
  Call caller;
};

/// A peer that sends bytes as it likes.
class RawPeer {
 public:
  explicit RawPeer(Lane& lane)
      : transport_(*connect_transport(lane, Endpoint::sim("here"), {})), reader_(*transport_) {}

  void send(std::span<const std::byte> bytes) {
    const iovec piece{const_cast<std::byte*>(bytes.data()), bytes.size()};
    const auto sent = transport_->try_send({&piece, 1});
    ASSERT_TRUE(sent);
    ASSERT_EQ(*sent, bytes.size());
  }
  void send(const XdrWriter& message) { send(message.view()); }
  /// The next record; an error when the server has closed the connection. Suspends.
  Result<RecordReader::Record> receive() {
    class NoPayload final : public RecordSplitter {
      Split split(std::span<const std::byte>) override { return Split::no_payload(); }
    } none;
    return reader_.next(none);
  }
  /// The reply has words in this order after the xid. Suspends.
  void expect_reply(std::vector<std::uint32_t> words) {
    const auto record = receive();
    ASSERT_TRUE(record) << describe(record.error());
    XdrReader in(record->body.bytes());
    in.u32();
    for (const std::uint32_t wanted : words) EXPECT_EQ(in.u32(), wanted);
  }
  void expect_closed() { EXPECT_FALSE(receive()); }

 private:
  std::unique_ptr<Transport> transport_;
  RecordReader reader_;
};

constexpr std::uint32_t reply_type = 1, denied = 1, auth_error = 1;

class HostilePeerTest : public testing::TestWithParam<int> {
 public:
  /// Runs `body` beside a peer that behaves, and whose connection lives to the end.
  void with(ConnectionOptions options, std::function<void()> body) {
    log_sink::set_level(LogLevel::error);  // closing such connections is worth a warning
    lane.spawn([&, body, options] {
      server = std::make_unique<RpcServer>(lane, "server", options, TransportOptions{});
      server->add(counter);
      ASSERT_TRUE(server->listen(Endpoint::sim("here")));
      auto beside = [&](Connection& good) -> Result<Void> {
        this_fiber::sleep_for(1s);
        server->for_each([&](Connection& connection) { others_end = &connection; });
        body();
        EXPECT_TRUE(good.is_open());
        return Void{};
      };
      EXPECT_TRUE(with_connection(lane, Endpoint::sim("here"), {}, {}, "good", beside));
      server->stop();
    });
    lane.run();
  }
  /// A call of the counter; `change` may spoil its words.
  static XdrWriter call_of(onc::Flavor flavor, const Call& caller, std::uint32_t procedure = 1) {
    XdrWriter out;
    onc::begin_call(out, counter_id, procedure, flavor, caller);
    onc::finish(out, 0, 7);
    return out;
  }
  /// The server closes the connection over these bytes.
  void expect_closing(std::span<const std::byte> bytes) {
    RawPeer peer(lane);
    peer.send(bytes);
    peer.expect_closed();
  }

  SimLane lane{static_cast<std::uint64_t>(GetParam())};
  SimNetwork network{lane};
  Counter counter;
  std::unique_ptr<RpcServer> server;
  Connection* others_end = nullptr;  ///< The server's end of the connection that behaves.
};

INSTANTIATE_TEST_SUITE_P(Seeds, HostilePeerTest, testing::Range(1, 6));

constexpr std::size_t type_at = 8, version_at = 12, credential_at = 32;

TEST_P(HostilePeerTest, MessagesThatAreNeitherCallNorReplyCloseTheConnection) {
  with({}, [&] {
    XdrWriter message = call_of(onc::Flavor::none, {});
    message.patch_u32(type_at, 2);
    expect_closing(message.view());
  });
  EXPECT_EQ(counter.calls, 0u);
}

TEST_P(HostilePeerTest, AnotherRpcVersionClosesTheConnection) {
  with({}, [&] {
    XdrWriter message = call_of(onc::Flavor::none, {});
    message.patch_u32(version_at, 3);
    expect_closing(message.view());
  });
}

TEST_P(HostilePeerTest, ShortHeadersCloseTheConnection) {
  with({}, [&] {
    const XdrWriter whole = call_of(onc::Flavor::glusterfs_v3, {});
    for (std::size_t kept = 4; kept < whole.size(); kept += 4) {
      XdrWriter part;
      part.u32(onc::last_fragment | static_cast<std::uint32_t>(kept - 4));
      part.raw(whole.view().subspan(4, kept - 4));
      expect_closing(part.view());
    }
  });
  EXPECT_EQ(counter.calls, 0u);
}

TEST_P(HostilePeerTest, OversizeCredentialsCloseTheConnection) {
  with({}, [&] {
    XdrWriter message;
    for (std::uint32_t one : {0u, 7u, 0u, 2u, counter_id.number, counter_id.version, 1u, 0u})
      message.u32(one);
    message.bytes(std::string(onc::credential_bytes_max + 1, 'c'));
    message.u32(0);
    message.u32(0);
    onc::finish(message, 0);
    expect_closing(message.view());
    XdrWriter claim = call_of(onc::Flavor::none, {});
    claim.patch_u32(credential_at, 0xfffffffc);
    expect_closing(claim.view());
  });
}

TEST_P(HostilePeerTest, LongRecordsOfStrangersCloseTheConnection) {
  with({.untrusted_record_bytes = 1000}, [&] {
    XdrWriter message = call_of(onc::Flavor::none, {});
    message.raw(std::string(2000, 'x'));
    onc::finish(message, 0);
    expect_closing(message.view());
  });
  EXPECT_EQ(counter.calls, 0u);
}

TEST_P(HostilePeerTest, MalformedCredentialsAreAnAuthenticationError) {
  with({}, [&] {
    XdrWriter message = call_of(onc::Flavor::glusterfs_v3, Call{.groups = {1, 2}});
    constexpr std::size_t groups_at = credential_at + 4 + 3 * 4 + 2 * 4 + 8;
    message.patch_u32(groups_at, 0xffffffff);
    RawPeer peer(lane);
    peer.send(message);
    peer.expect_reply({reply_type, denied, auth_error});
    peer.send(call_of(onc::Flavor::glusterfs_v3, Call{.groups = {1, 2}}));
    peer.expect_reply({reply_type, 0, 0, 0, 0, 1});
  });
  EXPECT_EQ(counter.caller.groups, (std::vector<std::uint32_t>{1, 2}));
}

TEST_P(HostilePeerTest, RepliesThatNobodyWaitsForAreIgnored) {
  with({}, [&] {
    RawPeer peer(lane);
    XdrWriter reply;
    onc::begin_reply(reply, 4711, onc::AcceptStatus::success);
    onc::finish(reply, 0);
    peer.send(reply);
    peer.send(call_of(onc::Flavor::none, {}));
    peer.expect_reply({reply_type, 0, 0, 0, 0, 1});
  });
}

TEST_P(HostilePeerTest, HalfARecordHoldsNothingUpAndEndsWithItsConnection) {
  with({}, [&] {
    {
      RawPeer peer(lane);
      peer.send(call_of(onc::Flavor::none, {}).view().first(20));
      this_fiber::sleep_for(10s);
      EXPECT_EQ(server->connection_count(), 2u);
    }
    this_fiber::sleep_for(1s);
    EXPECT_EQ(server->connection_count(), 1u);
  });
}

TEST_P(HostilePeerTest, StrangersMakeRoomForEachOtherAndKeepNobodyOut) {
  log_sink::set_level(LogLevel::error);  // each that is sent away is worth a warning
  lane.spawn([&] {
    server = std::make_unique<RpcServer>(lane, "server", ConnectionOptions{}, TransportOptions{});
    server->add(counter);
    server->limit_pending({.count_max = 3, .timeout = 10s});
    ASSERT_TRUE(server->listen(Endpoint::sim("here")));
    RawPeer known(lane);
    this_fiber::sleep_for(100ms);
    server->for_each([](Connection& connection) { connection.trust(); });
    std::deque<RawPeer> strangers;
    for (int i = 0; i < 10; ++i) {
      strangers.emplace_back(lane);
      this_fiber::sleep_for(100ms);
      EXPECT_LE(server->connection_count(), 4u);
    }
    strangers.front().expect_closed();
    strangers.back().send(call_of(onc::Flavor::none, {}));
    strangers.back().expect_reply({reply_type, 0, 0, 0, 0, 1});
    this_fiber::sleep_for(11s);
    EXPECT_EQ(server->connection_count(), 1u);
    known.send(call_of(onc::Flavor::none, {}));
    known.expect_reply({reply_type, 0, 0, 0, 0, 2});
    server->stop();
  });
  lane.run();
}

TEST_P(HostilePeerTest, PeersThatDoNotReadWhatTheyAreToldAreCutOff) {
  with({}, [&] {
    const RawPeer peer(lane);
    this_fiber::sleep_for(1s);
    ASSERT_EQ(server->connection_count(), 2u);
    const msg::SignOutRequest long_news{.brick = std::string(64 * 1024, 'x')};
    ConnectionPtr deaf;
    server->for_each([&](Connection& connection) {
      if (&connection != others_end) deaf = ConnectionPtr(&connection);
    });
    int told = 0;
    while (deaf->is_open() && told < 10'000) {
      deaf->post_message(msg::programs::callback, msg::fetchspec, long_news);
      ++told;
    }
    EXPECT_LT(told * long_news.brick.size(), 4 * SendQueue::queued_bytes_max);
    this_fiber::sleep_for(1s);
    EXPECT_EQ(server->connection_count(), 1u);
  });
}

}  // namespace
}  // namespace ashlar
