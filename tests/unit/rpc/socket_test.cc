// Real sockets: who is at the other end, the mode of unix sockets, and the end of a stream.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/fsuid.h>
#include <sys/stat.h>

#include <array>
#include <csignal>

#include "core/runtime/real_lane.h"
#include "core/sync.h"
#include "rpc/transport/peer_user.h"

namespace ashlar {
namespace {

constexpr uid_t other_user = 65534;

class SocketTest : public testing::Test {
 public:
  /// Runs `body` on a fiber, with `listener` listening at the endpoint.
  void with_listener(const Endpoint& endpoint, const std::function<void()>& body) {
    RealLane lane;
    lane.spawn([&] {
      const TransportOptions options{.family = family, .identifies_tcp_peers = true};
      if (auto listening = listen_transport(lane, endpoint, options)) {
        listener = *std::move(listening);
        body();
        listener.reset();
      } else {
        ADD_FAILURE() << describe(listening.error());
      }
      lane.stop();
    });
    lane.run();
  }
  /// A connection to the listener, whose socket belongs to the user.
  Descriptor dial(uid_t user = ::geteuid()) const {
    Endpoint at = listener->endpoint();
    if (at.host.empty()) at.host = "127.0.0.1";
    const SocketAddress address = resolve(at, AddressFamily::any, false)->front();
    ::setfsuid(user);
    Descriptor socket(::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    ::setfsuid(::geteuid());
    EXPECT_EQ(::connect(socket.get(), address.get(), address.size), 0);
    return socket;
  }
  bool accepts_as_privileged() const { return (*listener->accept())->peer().is_privileged; }

  /// The peer sends three bytes and closes while a fiber waits. Gives what the next receive gives.
  Result<std::size_t> receive_after_last_bytes(bool resets) const {
    Descriptor peer = dial();
    const std::unique_ptr<Transport> stream = *listener->accept();
    std::array<char, 100> bytes{};
    const iovec into{.iov_base = bytes.data(), .iov_len = bytes.size()};
    Result<std::size_t> last = fail(Errno::timedout);
    bool has_ended = false;
    Condition ended;
    Nursery reader;
    reader.spawn([&] {
      EXPECT_EQ(stream->receive({&into, 1}).value_or(0), 3u);
      last = stream->receive({&into, 1});
      has_ended = true;
      ended.notify_all();
    });
    this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_EQ(::send(peer.get(), "bye", 3, 0), 3);
    const linger abort{.l_onoff = 1, .l_linger = 0};
    if (resets) ::setsockopt(peer.get(), SOL_SOCKET, SO_LINGER, &abort, sizeof abort);
    peer = Descriptor();
    ended.wait_until([&] { return has_ended; }, Lane::current().now() + std::chrono::seconds(10));
    reader.close();
    return last;
  }

  AddressFamily family = AddressFamily::any;
  std::unique_ptr<Listener> listener;
  const Endpoint tcp = Endpoint::tcp("127.0.0.1", 0);
  const Endpoint local =
      Endpoint::unix_socket(testing::TempDir() + "/ashlar-socket-" + std::to_string(::getpid()));
};

TEST_F(SocketTest, AUnixSocketIsPrivateWhateverTheUmask) {
  const mode_t before = ::umask(0);
  with_listener(local, [&] {
    struct stat status{};
    ASSERT_EQ(::stat(local.path.c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0600u);
  });
  ::umask(before);
}

TEST_F(SocketTest, TheListenersOwnUserIsPrivileged) {
  for (const Endpoint& endpoint : {tcp, local}) {
    with_listener(endpoint, [&] {
      const Descriptor peer = dial();
      EXPECT_TRUE(accepts_as_privileged()) << describe(endpoint);
    });
  }
}

TEST_F(SocketTest, AnIpv6ListenerIdentifiesPeersOfBothFamilies) {
  if (::access("/proc/net/if_inet6", F_OK) != 0) GTEST_SKIP() << "this host has no IPv6";
  family = AddressFamily::inet6;
  for (const char* host : {"", "::1"}) {
    with_listener(Endpoint::tcp(host, 0), [&] {
      const Descriptor peer = dial();
      EXPECT_TRUE(accepts_as_privileged()) << host;
    });
  }
}

TEST_F(SocketTest, AnotherUserIsNotPrivileged) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can make a socket for another user";
  with_listener(tcp, [&] {
    const Descriptor peer = dial(other_user);
    EXPECT_FALSE(accepts_as_privileged());
  });
}

/// The kernel shows a socket that its process has closed as root's.
TEST_F(SocketTest, APeerThatHasClosedItsSocketIsNotPrivileged) {
  with_listener(tcp, [&] {
    dial(other_user);
    EXPECT_FALSE(accepts_as_privileged());
  });
}

TEST_F(SocketTest, ProcNamesTheOwnerOfAnOpenSocket) {
  with_listener(tcp, [&] {
    const uid_t user = ::geteuid() == 0 ? other_user : ::geteuid();
    Descriptor peer = dial(user);
    SocketAddress from, to;
    ASSERT_EQ(::getsockname(peer.get(), from.get(), &from.size), 0);
    ASSERT_EQ(::getpeername(peer.get(), to.get(), &to.size), 0);
    EXPECT_EQ(tcp_owner_in_proc(from, to), user);
    peer = Descriptor();
    EXPECT_EQ(tcp_owner_in_proc(from, to), std::nullopt);
  });
}

TEST_F(SocketTest, AnEndThatComesWithTheLastBytesIsSeen) {
  for (const Endpoint& endpoint : {tcp, local}) {
    with_listener(endpoint, [&] {
      EXPECT_EQ(receive_after_last_bytes(false).value_or(1), 0u) << describe(endpoint);
    });
  }
}

TEST_F(SocketTest, AResetThatComesWithTheLastBytesIsSeen) {
  with_listener(tcp, [&] {
    const Result<std::size_t> last = receive_after_last_bytes(true);
    ASSERT_FALSE(last);
    EXPECT_EQ(last.error(), Errno::connreset);
  });
}

/// Sends until the socket is full, and then kills this process.
void die_with_unsent_data(const Endpoint& endpoint) {
  RealLane lane;
  lane.spawn([&] {
    const auto transport = connect_transport(lane, endpoint, {}).value();
    std::string data(1 << 20, 'x');
    const iovec piece{.iov_base = data.data(), .iov_len = data.size()};
    while (transport->try_send({&piece, 1}).value() > 0) continue;
    std::raise(SIGKILL);
  });
  lane.run();
}

/// The data could be a write, which would arrive after the writes of the process's successor.
TEST_F(SocketTest, TheKernelDiscardsTheUnsentDataOfAKilledProcess) {
  const Descriptor listening(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(listening.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::listen(listening.get(), 1), 0);
  ASSERT_EQ(::getsockname(listening.get(), reinterpret_cast<sockaddr*>(&address), &size), 0);
  ASSERT_EXIT(die_with_unsent_data(Endpoint::tcp("127.0.0.1", ntohs(address.sin_port))),
              testing::KilledBySignal(SIGKILL), "");
  const Descriptor accepted(::accept(listening.get(), nullptr, nullptr));
  std::string data(1 << 20, 0);
  ssize_t count = 1;
  while (count > 0) count = ::read(accepted.get(), data.data(), data.size());
  EXPECT_EQ(count < 0 ? errno : 0, ECONNRESET);
}

}  // namespace
}  // namespace ashlar
