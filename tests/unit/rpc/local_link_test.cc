#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>

#include "rpc/shm/link.h"
#include "tests/unit/rpc/local_server.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

void with_server(const std::function<void(Connection&, RpcServer&)>& body) {
  Repeat repeat;
  with_local_server(repeat, body);
}

TEST(LocalLink, CarriesTheConnectionOn) {
  with_server([](Connection& connection, RpcServer&) {
    EXPECT_TRUE(answers(connection, 8));
    const PeerAddress before = connection.peer();
    const Result<Void> local = switch_to_local_link(connection, never);
    ASSERT_TRUE(local) << describe(local.error());
    Nursery nursery;
    int good = 0;
    for (std::size_t i = 1; i <= 100; ++i)
      nursery.spawn([&, i] { good += answers(connection, i * 4000) ? 1 : 0; });
    nursery.join();
    EXPECT_EQ(good, 100);
    EXPECT_EQ(connection.peer().text, before.text);
    EXPECT_EQ(switch_to_local_link(connection, never).error(), Errno::opnotsupp)
        << "it is near already";
    EXPECT_TRUE(answers(connection, 8));
  });
}

TEST(LocalLink, EndsWithTheServer) {
  with_server([](Connection& connection, RpcServer& server) {
    ASSERT_TRUE(switch_to_local_link(connection, never));
    server.for_each([](Connection& other) { other.close(Error(Errno::canceled, "test")); });
    connection.wait_lost();
    EXPECT_FALSE(answers(connection, 8));
  });
}

/// The connection goes on over tcp: what was offered is not what is found.
TEST(LocalLink, LeavesOtherSocketsAlone) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  const Descriptor one(ends[0]), other(ends[1]);
  const std::string letter = "a letter to somebody else";
  ASSERT_EQ(::send(one.get(), letter.data(), letter.size(), 0), std::ssize(letter));
  const msg::LocalLink link{.pid = ::getpid(), .descriptor = other.get(), .token = Gfid::root()};
  const Result<Descriptor> taken = fetch_link_end(link);
  ASSERT_FALSE(taken);
  EXPECT_EQ(taken.error(), Errno::badf);
  std::array<char, 100> text{};
  EXPECT_EQ(::recv(other.get(), text.data(), text.size(), MSG_DONTWAIT), std::ssize(letter));

  EXPECT_EQ(fetch_link_end({.pid = ::getpid(), .descriptor = 12345, .token = {}}).error(),
            Errno::badf);
}

/// Only a peer that can take a descriptor out of the server may make it look into processes.
TEST(LocalLink, IsNotUsedOnThePeersWordAlone) {
  with_server([](Connection& connection, RpcServer& server) {
    ASSERT_TRUE(connection.ask<msg::LocalLink>(msg::programs::local, msg::local_offer, msg::Empty{},
                                               never));
    ASSERT_TRUE(
        connection.ask<msg::Empty>(msg::programs::local, msg::local_use, msg::Empty{}, never));
    server.for_each([](Connection& other) { EXPECT_FALSE(other.transport().has_local_link()); });
    EXPECT_TRUE(answers(connection, 8));
  });
}

}  // namespace
}  // namespace ashlar
