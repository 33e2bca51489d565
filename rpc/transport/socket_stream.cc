// The transport over a connected socket, including the switch to a local link.
#include "rpc/transport/socket_stream.h"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

#include "rpc/shm/link.h"
#include "rpc/transport/socket_address.h"

namespace ashlar {
namespace {

constexpr std::size_t iovecs_max = 1024;  // IOV_MAX of Linux

Result<std::size_t> send_to_socket(int fd, std::span<const iovec> pieces) {
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = std::min(pieces.size(), iovecs_max);
  for (;;) {
    const ssize_t sent = ::sendmsg(fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) return static_cast<std::size_t>(sent);
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return 0;
    return fail(last_errno(), "transport");
  }
}

/// Sets whether the last close of a TCP socket discards its unsent data.
void set_reset_on_close(int fd, bool resets) {
  const linger value{.l_onoff = resets ? 1 : 0, .l_linger = 0};
  // This fails only if the descriptor is not a socket, which has no such data.
  (void)::setsockopt(fd, SOL_SOCKET, SO_LINGER, &value, sizeof value);
}

}  // namespace

/// If this process is killed while the network is down, the kernel must not deliver its requests
/// later, because they could overwrite the changes of its successor.
SocketStream::SocketStream(RealLane& lane, Descriptor socket, PeerAddress peer, Side side)
    : lane_(lane),
      side_(side),
      first_fd_(socket.get()),
      line_(std::make_unique<Line>(lane, std::move(socket))) {
  peer_ = std::move(peer);
  if (is_outgoing_tcp()) set_reset_on_close(first_fd_, true);
  // A read from a unix socket can also be short because the next bytes carry ancillary data.
  if (!peer_.host.empty()) line_->watch.watch_for_end();
}

/// An owner that has not called shut_down() expects its last message to be delivered.
SocketStream::~SocketStream() {
  if (is_outgoing_tcp()) set_reset_on_close(first_fd_, false);
}

Result<std::size_t> SocketStream::receive(std::span<const iovec> into) {
  std::size_t asked = 0;
  for (const iovec& piece : into) asked += piece.iov_len;
  // After a short read the socket has no more data, but it may hold the end of the stream or an
  // error that came with the last bytes, and epoll does not report that again. Unless the watch can
  // rule that out, one more read does, after the messages just received have been handled.
  if (std::exchange(was_read_short_, false)) {
    this_fiber::yield();
    if (!line_->watch.may_have_ended() && line_->watch.wait_readable() == Wake::canceled)
      return fail(Errno::canceled, "transport");
  }
  for (;;) {
    if (rings_) return rings_->receive(into);
    Line& line = *line_;
    line.watch.has_news();  // the read below sees all that has been reported so far
    const ssize_t got = ::readv(line.socket.get(), into.data(), static_cast<int>(into.size()));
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

Result<std::string> SocketStream::peek() {
  std::string bytes(4096, '\0');
  was_read_short_ = false;  // the next read must not wait for the event that this call consumes
  for (;;) {
    line_->watch.has_news();
    const ssize_t got = ::recv(first_fd_, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
    if (got >= 0) return bytes.substr(0, static_cast<std::size_t>(got));
    if (errno_now() != EAGAIN) return std::string();
    if (line_->watch.wait_readable() == Wake::canceled) return fail(Errno::canceled, "transport");
  }
}

Result<std::size_t> SocketStream::try_send(std::span<const iovec> pieces) {
  return rings_ ? rings_->try_send(pieces) : send_to_socket(line_->socket.get(), pieces);
}

Wake SocketStream::wait_sendable() {
  return rings_ ? rings_->wait_sendable() : line_->watch.wait_writable();
}

/// The connecting side has all its replies when it closes, so it resets the connection. Otherwise
/// its port would stay in TIME_WAIT for a minute, and a process that connects thousands of times
/// would run out of ports. A copy of the descriptor in a forked child keeps nothing open.
void SocketStream::shut_down() {
  const Descriptor& first = first_ ? first_->socket : line_->socket;
  const sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
  // A transfer may be using the socket, which stays open. ThreadSanitizer would take connect() for
  // the creation of another socket, and report a race.
  const bool is_reset =
      is_outgoing_tcp() && ::syscall(SYS_connect, first.get(), &nowhere, sizeof nowhere) == 0;
  if (!is_reset) ::shutdown(first.get(), SHUT_RDWR);
  if (first_) ::shutdown(line_->socket.get(), SHUT_RDWR);
}

// --- Transfers ----------------------------------------------------------------------------------

std::size_t SocketStream::receivable_bytes() const {
  int bytes = 0;
  // After an error the lane receives by itself, and learns the cause.
  return ::ioctl(first_fd_, FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

Result<std::size_t> SocketStream::send_now(std::span<const iovec> pieces) {
  return send_to_socket(first_fd_, pieces);
}

Result<std::size_t> SocketStream::receive_now(std::span<const iovec> into) {
  for (;;) {
    const ssize_t got = ::readv(first_fd_, into.data(), static_cast<int>(into.size()));
    if (got >= 0) return static_cast<std::size_t>(got);
    if (errno == EINTR) continue;
    if (errno == EAGAIN) return 0;
    return fail(last_errno(), "transport");
  }
}

// --- Local links --------------------------------------------------------------------------------

/// If both ends have the same address, they are in one network namespace.
bool SocketStream::is_same_host() const {
  if (first_ || link_end_) return false;
  SocketAddress here, there;
  if (::getsockname(line_->socket.get(), here.get(), &here.size) != 0 ||
      ::getpeername(line_->socket.get(), there.get(), &there.size) != 0)
    return false;
  const bool is_tcp = here.storage.ss_family == AF_INET || here.storage.ss_family == AF_INET6;
  return is_tcp && peer_address(here).host == peer_address(there).host;
}

Result<msg::LocalLink> SocketStream::offer_local_link() {
  if (!is_same_host()) return Transport::offer_local_link();
  const Gfid token = lane_.new_gfid();
  TRY(std::tie(link_end_, link_end_of_peer_), make_local_link(token));
  return msg::LocalLink{.pid = ::getpid(), .descriptor = link_end_of_peer_.get(), .token = token};
}

Result<Void> SocketStream::fetch_local_link(const msg::LocalLink& link) {
  TRY(link_end_, fetch_link_end(link));
  peer_process_ = link.pid;
  return Void{};
}

void SocketStream::use_local_link() {
  // A link proves that the peer has ptrace access to this process, but only if the peer has
  // really taken its end. It has then read the token from it.
  if (const Descriptor offered = std::exchange(link_end_of_peer_, Descriptor()); offered) {
    char byte = 0;
    if (::recv(offered.get(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0) link_end_ = Descriptor();
  }
  if (!link_end_) return;
  first_ = std::exchange(line_, std::make_unique<Line>(lane_, std::move(link_end_)));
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
