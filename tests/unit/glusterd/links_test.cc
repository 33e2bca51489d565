// Questions from node to node over real sockets: what the one that asks may conclude.
#include "glusterd/pool/links.h"

#include "core/runtime/real_lane.h"
#include "fixtures.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

std::shared_ptr<const TlsContext> identity(const TempDir& directory) {
  const Result<TlsIdentity> made = make_tls_identity("node");
  EXPECT_TRUE(made);
  const TlsFiles files{.certificate = directory.path() + "/node.pem",
                       .key = directory.path() + "/node.key",
                       .authorities = ""};
  std::ofstream(files.certificate) << made->certificate;
  std::ofstream(files.key) << made->key;
  auto context = TlsContext::load(files, {.protocol = pool_protocol});
  EXPECT_TRUE(context);
  return *context;
}

/// A peer that takes one question and does with the connection what `then` says.
class FakePeer {
 public:
  using Then = std::function<void(Transport&, Frames&)>;
  FakePeer(Lane& lane, std::shared_ptr<const TlsContext> tls, Then then)
      : lane_(lane), tls_(std::move(tls)), then_(std::move(then)) {}

  std::uint16_t listen() {
    auto listener = listen_transport(lane_, Endpoint::tcp("127.0.0.1", 0), {});
    EXPECT_TRUE(listener);
    const std::uint16_t port = (*listener)->endpoint().port;
    nursery_.spawn([this, listener = *std::move(listener)] {
      auto below = listener->accept();
      if (!below) return;
      auto transport = TlsTransport::start(TlsTransport::Side::server, *std::move(below), tls_);
      ASSERT_TRUE(transport);
      Frames frames(**transport);
      EXPECT_TRUE(frames.receive());
      then_(**transport, frames);
    });
    return port;
  }
  void close() { nursery_.close(); }

 private:
  Lane& lane_;
  const std::shared_ptr<const TlsContext> tls_;
  const Then then_;
  Nursery nursery_;
};

class LinksTest : public testing::Test {
 public:
  /// What comes of a question to a peer that does `then`. `is_there`: it listens at all.
  Result<cli_protocol::Reply> ask(const FakePeer::Then& then, bool is_there = true) {
    Result<cli_protocol::Reply> reply;
    RealLane lane;
    lane.spawn([&] {
      Links links(lane, {.receive = [](const raft::Message&) {},
                         .refused = [](const raft::Member&, const cli_protocol::Reply&) {},
                         .connection_changed = [] {}});
      links.set_identity(tls_);
      FakePeer peer(lane, tls_, then);
      const std::uint16_t port = peer.listen();
      if (!is_there) peer.close();
      const Contact contact{.hostnames = {"127.0.0.1"}, .port = port};
      reply = links.ask(contact, {.op = "x"}, milliseconds(500));
      links.close();
      peer.close();
      lane.stop();
    });
    lane.run();
    return reply;
  }

 private:
  const TempDir directory_;
  const std::shared_ptr<const TlsContext> tls_ = identity(directory_);
};

TEST_F(LinksTest, GivesTheAnswer) {
  const auto reply = ask([](Transport&, Frames& frames) {
    EXPECT_TRUE(frames.send(cli_protocol::encode(cli_protocol::Reply{.op_ret = -7})));
  });
  ASSERT_TRUE(reply) << describe(reply.error());
  EXPECT_EQ(reply->op_ret, -7);
}

TEST_F(LinksTest, TellsWhatWasNotAskedFromWhatWasNotAnswered) {
  EXPECT_EQ(ask({}, false).error().code, Errno::notconn);
  EXPECT_EQ(ask([](Transport& transport, Frames&) { transport.shut_down(); }).error().code,
            Errno::connreset);
  EXPECT_EQ(ask([](Transport&, Frames&) { this_fiber::sleep_for(seconds(5)); }).error().code,
            Errno::timedout);
}

TEST(IncomingLinks, TheOlderOneServesAfterTheNewerOneHasClosed) {
  RealLane lane;
  const auto check = [&] {
    Links links(lane, {});
    const Gfid member = Gfid::reserved(7);
    const auto listener = listen_transport(lane, Endpoint::tcp("127.0.0.1", 0), {});
    ASSERT_TRUE(listener);
    const auto serve_one = [&] {
      const auto transport = (*listener)->accept();
      ASSERT_TRUE(transport);
      Frames frames(**transport);
      links.serve(member, **transport, frames);
    };
    const Endpoint endpoint = Endpoint::tcp("127.0.0.1", (*listener)->endpoint().port);
    const auto older = connect_transport(lane, endpoint, {});
    const auto newer = connect_transport(lane, endpoint, {});
    ASSERT_TRUE(older && newer);
    Nursery serving;
    serving.spawn(serve_one);
    this_fiber::sleep_for(milliseconds(100));
    (*newer)->shut_down();
    serve_one();

    raft::Message message;
    message.to = member;
    links.send(message);
    const Deadline deadline(**older, seconds(5));
    EXPECT_TRUE(Frames(**older).receive());
    (*older)->shut_down();
    serving.join();
  };
  lane.spawn([&] {
    check();
    lane.stop();
  });
  lane.run();
}

}  // namespace
}  // namespace ashlar::glusterd
