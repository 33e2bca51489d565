// Connections over rdma messages and loans, with simulated cards.
#include "rpc/rdma/stream.h"

#include <gtest/gtest.h>

#include <numeric>

#include "core/runtime/sim_lane.h"
#include "rpc/connection.h"
#include "tests/unit/rpc/rdma/sim_card.h"

namespace ashlar::rdma {
namespace {

using namespace std::chrono_literals;

constexpr msg::ProgramId echo_id{77, 1};

/// Answers with the arguments and the payload of the call.
class Echo final : public Program {
 public:
  Echo() : Program(echo_id, "echo") {}
  void serve(IncomingCall& call) override {
    ++served;
    XdrWriter out = call.begin_reply();
    out.raw(call.arguments());
    call.reply(std::move(out), std::move(call.payload()));
  }
  Split split(std::uint32_t, std::span<const std::byte>) const override { return Split::at(4); }
  int served = 0;
};

Split split_echo(std::span<const std::byte>) { return Split::at(4); }

std::string random_text(Lane& lane, std::size_t size) {
  std::string text(size, '\0');
  for (std::size_t i = 0; i < size; i += 97) text[i] = static_cast<char>(lane.random());
  return text;
}

class StreamTest : public testing::TestWithParam<int> {
 public:
  /// Runs `body` with the two ends of a connection; what it has opened is closed after it.
  void with_streams(const std::function<void(Stream&, Stream&)>& body) {
    lane.spawn([&] {
      Nursery wire;
      auto [one, other] = SimCard::make_pair(wire);
      near_card = one->state();
      far_card = other->state();
      near = one.get();
      far = other.get();
      {
        Stream here(std::move(one), {.text = "far"}), there(std::move(other), {.text = "near"});
        body(here, there);
      }
      wire.join();
      ended = true;
    });
    lane.run();
    EXPECT_TRUE(ended) << "something waits for ever";
  }

  /// Runs `body` with a connection to an Echo.
  void with_connection(const std::function<void(Connection&)>& body) {
    lane.spawn([&] {
      Nursery wire, ends;
      auto [one, other] = SimCard::make_pair(wire);
      near_card = one->state();
      far_card = other->state();
      near = one.get();
      far = other.get();
      Program* programs[] = {&echo};
      const ConnectionPtr client(new Connection(
          lane, std::make_unique<Stream>(std::move(one), PeerAddress{}), {}, {}, "client"));
      const ConnectionPtr server(new Connection(
          lane, std::make_unique<Stream>(std::move(other), PeerAddress{}), programs, {}, "server"));
      client->trust();
      server->trust();
      ends.spawn([&] { client->run(); });
      ends.spawn([&] { server->run(); });
      body(*client);
      client->close(Errno::canceled);
      ends.join();
      wire.join();
      ended = true;
    });
    lane.run();
    EXPECT_TRUE(ended) << "something waits for ever";
  }

  Result<Connection::Reply> call(Connection& connection, Payload payload) {
    XdrWriter out = connection.begin_call(echo_id, 1, Call{});
    out.u32(4711);
    return connection.call(std::move(out), std::move(payload), {.split = split_echo});
  }

  SimLane lane{static_cast<std::uint64_t>(GetParam())};
  Echo echo;
  SimCard* near = nullptr;
  SimCard* far = nullptr;
  std::shared_ptr<SimCard::State> near_card, far_card;
  bool ended = false;
};

INSTANTIATE_TEST_SUITE_P(Seeds, StreamTest, testing::Range(1, 20));

TEST_P(StreamTest, CarriesCallsOfAllSizes) {
  with_connection([&](Connection& connection) {
    Nursery calls;
    int right = 0;
    for (int i = 0; i < 100; ++i) {
      calls.spawn([&] {
        const std::string sent =
            random_text(lane, lane.random() % (lane.random() % 2 ? 300'000 : 9'000));
        const auto reply = call(connection, Payload(IoBuf::copy_of(sent)));
        if (reply && reply->payload.to_string() == sent) ++right;
      });
    }
    calls.join();
    EXPECT_EQ(right, 100);
  });
}

TEST_P(StreamTest, CopiesNoPayload) {
  with_connection([&](Connection& connection) {
    for (int i = 0; i < 8; ++i) ASSERT_TRUE(call(connection, Payload(IoBuf::allocate(128 * 1024))));
    // 1 MiB there, and 1 MiB back.
    for (const auto& card : {near_card, far_card}) {
      EXPECT_EQ(card->counts.fetches, 8);
      EXPECT_EQ(card->counts.fetched_bytes, 1u << 20);
      EXPECT_EQ(card->counts.messages, 8);
      EXPECT_LT(card->counts.message_bytes, 8 * 256u);
    }
  });
}

TEST_P(StreamTest, PutsALentPayloadIntoTheBufferOfItsReader) {
  with_connection([&](Connection& connection) {
    const auto reply = call(connection, Payload(IoBuf::allocate(64 * 1024)));
    ASSERT_TRUE(reply);
    ASSERT_EQ(reply->payload.buffers().size(), 1u);
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(reply->payload.buffers()[0].data()) % 4096, 0u);
  });
}

TEST_P(StreamTest, SendsAnotherMessageWhenTheFirstIsOverlooked) {
  with_connection([&](Connection& connection) {
    far_card->overlooks_first = true;
    const Nanos began = lane.now();
    EXPECT_TRUE(call(connection, {}));
    EXPECT_LT(lane.now() - began, 1s);
  });
}

TEST_P(StreamTest, CopiesWhatCannotBeLent) {
  with_connection([&](Connection& connection) {
    near->lend_nothing();
    const std::string sent = random_text(lane, 1'000'000);
    const auto reply = call(connection, Payload(IoBuf::copy_of(sent)));
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->payload.to_string(), sent);
    EXPECT_EQ(far_card->counts.fetches, 0);
  });
}

// The simulated card fails the test when a message comes for which there is no slot.
TEST_P(StreamTest, NeverSendsMoreThanThePeerHasRoomFor) {
  with_streams([&](Stream& here, Stream& there) {
    constexpr std::size_t total = 3'000'000;
    Nursery ends;
    const auto send_all = [&](Stream& stream) {
      const std::string bytes(5'000, 'x');
      for (std::size_t sent = 0; sent < total;) {
        const iovec piece{const_cast<char*>(bytes.data()), std::min(bytes.size(), total - sent)};
        const auto count = stream.try_send({&piece, 1});
        ASSERT_TRUE(count);
        sent += *count;
        if (*count == 0) {
          ASSERT_EQ(stream.wait_sendable(), Wake::signaled);
        }
      }
    };
    const auto read_all = [&](Stream& stream) {
      std::string room(20'000, '\0');
      for (std::size_t read = 0; read < total;) {
        if (lane.random() % 50 == 0) this_fiber::sleep_for(5ms);
        const iovec piece{room.data(), 1 + lane.random() % room.size()};
        const auto count = stream.receive({&piece, 1});
        ASSERT_TRUE(count);
        read += *count;
      }
    };
    for (Stream* stream : {&here, &there}) {
      ends.spawn([&, stream] { send_all(*stream); });
      ends.spawn([&, stream] { read_all(*stream); });
    }
    ends.join();
  });
}

TEST_P(StreamTest, LendsNoMoreToAPeerThatFetchesNothing) {
  with_streams([&](Stream& here, Stream& there) {
    const IoBuf data = IoBuf::allocate(1 << 20);
    const iovec piece{data.data(), data.size()};
    std::size_t sent = 0;
    for (std::size_t count = 1; count > 0; sent += count) {
      if (sent > 0) this_fiber::sleep_for(1ms);
      count = here.try_lend({&piece, 1}).value_or(0);
    }
    EXPECT_EQ(sent, Stream::lent_bytes_max);
    const iovec into{data.data(), data.size()};
    for (std::size_t read = 0; read < sent;) read += there.receive({&into, 1}).value_or(sent);
    EXPECT_EQ(here.wait_sendable(), Wake::signaled);
    EXPECT_GT(here.try_lend({&piece, 1}).value_or(0), 0u);
  });
}

TEST_P(StreamTest, GivesBuffersBackWhenNothingMoreIsSent) {
  with_connection([&](Connection& connection) {
    ASSERT_TRUE(call(connection, Payload(IoBuf::allocate(64 * 1024))));
    EXPECT_EQ(near_card->loans.size(), 0u) << "the answer ends the loan";
    this_fiber::sleep_for(2 * Stream::return_after);
    EXPECT_EQ(far_card->loans.size(), 0u) << "an idle reader ends it too";
  });
}

TEST_P(StreamTest, FailsCallsWhenTheConnectionBreaksAnywhere) {
  with_connection([&](Connection& connection) {
    Nursery calls;
    int ended_calls = 0;
    for (int i = 0; i < 20; ++i) {
      calls.spawn([&] {
        const std::string sent = random_text(lane, lane.random() % 200'000);
        const auto reply = call(connection, Payload(IoBuf::copy_of(sent)));
        EXPECT_TRUE(reply ? reply->payload.to_string() == sent : reply.error() == Errno::notconn);
        ++ended_calls;
      });
    }
    this_fiber::sleep_for(Nanos(lane.random() % 400'000));
    far_card->events->lost(Error(Errno::connreset, "test"));
    calls.join();
    EXPECT_EQ(ended_calls, 20);
  });
}

TEST_P(StreamTest, EndsAfterWhatHasArrived) {
  with_streams([&](Stream& here, Stream& there) {
    std::string word = "last words";
    const iovec piece{word.data(), word.size()};
    ASSERT_TRUE(here.try_send({&piece, 1}));
    this_fiber::sleep_for(1ms);
    here.shut_down();
    this_fiber::sleep_for(1ms);
    std::string room(100, '\0');
    const iovec into{room.data(), room.size()};
    EXPECT_EQ(there.receive({&into, 1}).value_or(0), word.size());
    EXPECT_EQ(there.receive({&into, 1}).value_or(99), 0u);
    EXPECT_FALSE(there.try_send({&piece, 1}));
  });
}

TEST_P(StreamTest, EndsTheConnectionOfWhoBreaksTheFormat) {
  // Too short; more credits than there are slots; the end of a loan that was never made.
  const std::vector<std::vector<std::uint8_t>> messages = {
      {1, 2, 3}, {0, 0, 0, 1}, {0, 0, 0, 0, 0, 0, 0, 1}};
  for (std::vector<std::uint8_t> message : messages) {
    if (message.size() > 3) message.resize(32);
    with_streams([&](Stream&, Stream& there) {
      near->forge(std::as_bytes(std::span(message)));
      std::byte room[8];
      const iovec into{room, sizeof room};
      const auto got = there.receive({&into, 1});
      ASSERT_FALSE(got);
      EXPECT_EQ(got.error().code, Errno::badmsg);
    });
  }
}

}  // namespace
}  // namespace ashlar::rdma
