#include "rpc/transport/socket_stream.h"

#include <sys/socket.h>

#include <algorithm>

#include "rpc/shm/link.h"
#include "rpc/transport/socket_address.h"

namespace ashlar {
namespace {

constexpr std::size_t iovecs_max = 1024;  // IOV_MAX of Linux

}  // namespace

SocketStream::SocketStream(RealLane& lane, Socket socket, PeerAddress peer, Side side)
    : lane_(lane), side_(side), line_(std::make_unique<Line>(lane, std::move(socket))) {
  peer_ = std::move(peer);
}

Result<std::size_t> SocketStream::receive(std::span<const iovec> into) {
  std::size_t asked = 0;
  for (const iovec& piece : into) asked += piece.iov_len;
  // After a short read the socket has no more data, but it may hold the end of the stream or an
  // error that came with the last bytes, and epoll does not report that again. One more read finds
  // out. It comes after the messages just received have been handled, so that it delays none.
  if (std::exchange(was_read_short_, false)) this_fiber::yield();
  for (;;) {
    if (rings_) return rings_->receive(into);
    Line& line = *line_;
    line.watch.has_news();  // the read below sees all that has been reported so far
    const ssize_t got = ::readv(line.socket.fd(), into.data(), static_cast<int>(into.size()));
    if (got >= 0) {
      was_read_short_ = static_cast<std::size_t>(got) < asked;
      return static_cast<std::size_t>(got);
    }
    const int problem = errno_now();
    if (problem == EINTR) continue;
    if (problem != EAGAIN) return fail(static_cast<Errno>(problem), "transport");
    if (line.watch.wait_readable() == Wake::canceled) return fail(Errno::canceled, "transport");
  }
}

Result<std::size_t> SocketStream::try_send(std::span<const iovec> pieces) {
  if (rings_) return rings_->try_send(pieces);
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = std::min(pieces.size(), iovecs_max);
  for (;;) {
    const ssize_t sent = ::sendmsg(line_->socket.fd(), &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) return static_cast<std::size_t>(sent);
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return 0;
    return fail(last_errno(), "transport");
  }
}

Wake SocketStream::wait_sendable() {
  return rings_ ? rings_->wait_sendable() : line_->watch.wait_writable();
}

/// Who connects has had its answers when it goes. It resets the connection, as the port would be taken for a
/// minute otherwise: a process that comes and goes thousands of times runs out of them. A copy of the descriptor
/// in a forked child keeps nothing open.
void SocketStream::shut_down() {
  const Socket& first = first_ ? first_->socket : line_->socket;
  const sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
  const bool is_reset = side_ == Side::connecting && !peer_.host.empty() &&
                        ::connect(first.fd(), &nowhere, sizeof nowhere) == 0;
  if (!is_reset) ::shutdown(first.fd(), SHUT_RDWR);
  if (first_) ::shutdown(line_->socket.fd(), SHUT_RDWR);
}

// --- Near links ---------------------------------------------------------------------------------

/// From an address of this host to the same one: both ends are in one network namespace.
bool SocketStream::is_same_host() const {
  if (first_ || near_.is_open()) return false;
  SocketAddress here, there;
  if (::getsockname(line_->socket.fd(), here.get(), &here.size) != 0 ||
      ::getpeername(line_->socket.fd(), there.get(), &there.size) != 0)
    return false;
  const bool is_tcp = here.storage.ss_family == AF_INET || here.storage.ss_family == AF_INET6;
  return is_tcp && peer_address(here).host == peer_address(there).host;
}

Result<msg::LocalLink> SocketStream::offer_local_link() {
  if (!is_same_host()) return Transport::offer_local_link();
  const Gfid token = lane_.new_gfid();
  TRY(std::tie(near_, near_of_peer_), make_local_link(token));
  return msg::LocalLink{.pid = ::getpid(), .descriptor = near_of_peer_.fd(), .token = token};
}

Result<Void> SocketStream::fetch_local_link(const msg::LocalLink& link) {
  TRY(near_, fetch_link_end(link));
  peer_process_ = link.pid;
  return Void{};
}

void SocketStream::use_local_link() {
  // A link proves that the peer may look into this process, but only if the peer has really taken
  // its end. It has then read the token from it.
  if (const Socket offered = std::exchange(near_of_peer_, Socket()); offered.is_open()) {
    char byte = 0;
    if (::recv(offered.fd(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0) near_ = Socket();
  }
  if (!near_.is_open()) return;
  first_ = std::exchange(line_, std::make_unique<Line>(lane_, std::move(near_)));
  first_->watch.wake_readers();
}

Result<msg::ShmRings> SocketStream::offer_rings() {
  if (!has_local_link() || rings_) return Transport::offer_rings();
  TRY(coming_rings_, ShmRings::make(lane_));
  return coming_rings_->offer();
}

Result<Void> SocketStream::fetch_rings(const msg::ShmRings& offer) {
  if (!has_local_link() || rings_) return Transport::fetch_rings(offer);
  TRY(coming_rings_, ShmRings::fetch(lane_, offer));
  return Void{};
}

void SocketStream::use_rings() {
  if (!coming_rings_) return;
  rings_ = std::move(coming_rings_);
  rings_->begin(line_->socket, line_->watch);
}

}  // namespace ashlar
