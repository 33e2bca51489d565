#include <gtest/gtest.h>

#include <string>
#include <thread>

#include "rpc/shm/rings.h"
#include "tests/unit/rpc/local_server.h"

namespace ashlar {
namespace {

void with_rings(const std::function<void(Connection&, RpcServer&)>& body) {
  Repeat repeat;
  with_local_server(repeat, [&](Connection& connection, RpcServer& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    server.for_each([](Connection& other) { other.trust(); });  // with long messages
    const Result<Void> opened = open_rings(connection, never);
    ASSERT_TRUE(opened) << describe(opened.error());
    EXPECT_TRUE(connection.transport().has_rings());
    body(connection, server);
  });
}

iovec piece(std::string& text) { return {text.data(), text.size()}; }

std::string read_part(RingReader& reader) {
  EXPECT_TRUE(reader.advance());
  std::string text(reader.bytes_left(), ' ');
  const iovec into = piece(text);
  EXPECT_EQ(reader.read({&into, 1}), text.size());
  return text;
}

TEST(ShmRing, PartsComeWholeAndInOrderRoundAndRound) {
  const auto ring = std::make_unique<ShmRing>();
  RingWriter writer(*ring);
  RingReader reader(*ring);
  for (std::size_t i = 0; i < 1000; ++i) {
    std::string head = std::to_string(i), rest(i * 13 % 5000, static_cast<char>('a' + i % 26));
    const iovec pieces[] = {piece(head), piece(rest)};
    ASSERT_TRUE(writer.write(pieces, head.size() + rest.size()));
    ASSERT_EQ(read_part(reader), head + rest);
  }
  EXPECT_FALSE(reader.has_more());
}

TEST(ShmRing, TakesWhatFits) {
  const auto ring = std::make_unique<ShmRing>();
  RingWriter writer(*ring);
  RingReader reader(*ring);
  std::string text(RingWriter::part_bytes_max, 'x');
  const iovec whole = piece(text);
  std::size_t parts = 0;
  while (writer.write({&whole, 1}, text.size())) ++parts;
  EXPECT_EQ(parts, (ShmRing::data_bytes - 1) / text.size());
  std::size_t announced = 0;
  while (writer.announce(1'000'000)) ++announced;
  EXPECT_GT(announced, 100u);
  EXPECT_EQ(read_part(reader), text);
  const iovec shorter{text.data(), text.size() - 8};
  EXPECT_TRUE(writer.write({&shorter, 1}, shorter.iov_len));
  std::string longer = text + "x";
  const iovec too_long = piece(longer);
  while (reader.has_more()) {
    ASSERT_TRUE(reader.advance());
    if (reader.is_on_socket())
      reader.skip(reader.bytes_left());
    else
      read_part(reader);
  }
  EXPECT_FALSE(writer.write({&too_long, 1}, longer.size()));
}

TEST(ShmRing, WhoSleepsIsWokenOnce) {
  const auto ring = std::make_unique<ShmRing>();
  RingWriter writer(*ring);
  RingReader reader(*ring);
  EXPECT_FALSE(writer.has_to_ring());
  reader.set_asleep(true);
  EXPECT_TRUE(writer.has_to_ring());
  EXPECT_FALSE(writer.has_to_ring());
}

/// A ring is written to by another process, which may be broken.
TEST(ShmRing, NonsenseIsAnError) {
  const auto ring = std::make_unique<ShmRing>();
  for (const std::uint64_t written : {std::uint64_t{3}, std::uint64_t{8}, std::uint64_t{1} << 40}) {
    RingReader reader(*ring);
    ring->written = written;
    EXPECT_EQ(reader.advance().error(), Errno::badmsg) << written;
  }
  RingReader reader(*ring);
  const std::uint64_t head = 100;
  std::memcpy(ring->data.data(), &head, sizeof head);
  ring->written = 64;
  EXPECT_EQ(reader.advance().error(), Errno::badmsg) << "longer than what is there";
  ring->read = std::uint64_t{1} << 40;
  std::string text = "x";
  const iovec one = piece(text);
  EXPECT_FALSE(RingWriter(*ring).write({&one, 1}, 1)) << "who reads is ahead of who writes";
}

TEST(ShmRing, TwoThreadsAgree) {
  const auto ring = std::make_unique<ShmRing>();
  constexpr std::uint64_t count = 200'000;
  std::thread other([&] {
    RingWriter writer(*ring);
    for (std::uint64_t i = 0; i < count;) {
      std::uint64_t words[] = {i, ~i, i * i};
      const std::size_t bytes = 8 * (1 + i % 3);
      const iovec one{words, bytes};
      if (writer.write({&one, 1}, bytes))
        ++i;
      else
        std::this_thread::yield();
    }
  });
  RingReader reader(*ring);
  std::uint64_t wrong = 0;
  for (std::uint64_t i = 0; i < count;) {
    if (!reader.has_more()) {
      std::this_thread::yield();
      continue;
    }
    ASSERT_TRUE(reader.advance());
    std::uint64_t words[3] = {};
    const iovec into{words, sizeof words};
    const std::size_t got = reader.read({&into, 1});
    wrong += got != 8 * (1 + i % 3) || words[0] != i || (i % 3 > 0 && words[1] != ~i);
    ++i;
  }
  EXPECT_EQ(wrong, 0u);
  other.join();
}

TEST(ShmRings, CarryMessagesOfAllSizesInOrder) {
  with_rings([](Connection& connection, RpcServer&) {
    for (const std::size_t size : {4, 400, 32'000, 33'000, 500'000, 5'000'000, 8})
      EXPECT_TRUE(answers(connection, size)) << size;
    Nursery nursery;
    int good = 0;
    for (std::size_t i = 1; i <= 200; ++i)
      nursery.spawn([&, i] { good += answers(connection, i * i * 4) ? 1 : 0; });
    nursery.join();
    EXPECT_EQ(good, 200);
  });
}

TEST(ShmRings, WakeWhoSleeps) {
  with_rings([](Connection& connection, RpcServer&) {
    for (int i = 0; i < 20; ++i) {
      this_fiber::sleep_for(std::chrono::milliseconds(2));
      EXPECT_TRUE(answers(connection, 8));
    }
  });
}

TEST(ShmRings, EndWithTheServer) {
  with_rings([](Connection& connection, RpcServer& server) {
    EXPECT_TRUE(answers(connection, 8));
    server.for_each([](Connection& other) { other.close(Error(Errno::canceled, "test")); });
    connection.wait_lost();
    EXPECT_FALSE(answers(connection, 8));
  });
}

TEST(ShmRings, AreNotForConnectionsOverTcp) {
  Repeat repeat;
  with_local_server(repeat, [](Connection& connection, RpcServer&) {
    EXPECT_EQ(open_rings(connection, never).error(), Errno::opnotsupp);
    EXPECT_FALSE(connection.ask<msg::Empty>(msg::programs::local, msg::local_rings,
                                            msg::ShmRings{.pid = ::getpid()}, never));
    EXPECT_TRUE(answers(connection, 8));
  });
}

/// What is found must be what was meant.
TEST(ShmRings, LeaveOtherFilesAlone) {
  RealLane lane;
  const auto rings = ShmRings::make(lane);
  ASSERT_TRUE(rings) << describe(rings.error());
  msg::ShmRings offer = (*rings)->offer();
  EXPECT_TRUE(ShmRings::fetch(lane, offer));
  offer.token = {};
  EXPECT_EQ(ShmRings::fetch(lane, offer).error(), Errno::badf);
}

}  // namespace
}  // namespace ashlar
