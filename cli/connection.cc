// Sends one request to glusterd and reads the reply, all within one deadline.
#include "cli/connection.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <memory>

#include "core/storage/files.h"

namespace ashlar::cli {
namespace {

using Clock = std::chrono::steady_clock;
constexpr std::string_view error_origin = "gluster";

std::unexpected<Error> not_connected(std::string_view where, int error) {
  return fail(
      Errno::notconn, error_origin,
      fmt::format("cannot reach glusterd at {}: {}; is it running?", where, std::strerror(error)));
}

/// Waits until `fd` is ready for `events`.
Result<Void> wait_for(int fd, short events, Clock::time_point deadline) {
  while (true) {
    const auto left =
        std::chrono::duration_cast<std::chrono::milliseconds>(deadline - Clock::now()).count();
    if (left <= 0)
      return fail(Errno::timedout, error_origin, "glusterd did not reply in time; raise --timeout");
    pollfd waiting{.fd = fd, .events = events, .revents = 0};
    const int ready = poll(&waiting, 1, static_cast<int>(std::min<std::int64_t>(left, 1 << 30)));
    if (ready > 0) return Void{};
    if (ready < 0 && errno != EINTR) return fail(Errno::io, error_origin, std::strerror(errno));
  }
}

/// A non-blocking connect that respects the deadline; `EINPROGRESS` is the normal case.
Result<Void> finish_connect(const Descriptor& socket, const sockaddr* address, socklen_t length,
                            std::string_view where, Clock::time_point deadline) {
  if (connect(socket.get(), address, length) == 0) return Void{};
  if (errno == EACCES && address->sa_family == AF_UNIX)
    return fail(Errno::acces, error_origin,
                fmt::format("you have no permission to use glusterd's socket {}; run gluster as "
                            "root, for example with sudo",
                            where));
  if (errno != EINPROGRESS && errno != EAGAIN) return not_connected(where, errno);
  TRY_VOID(wait_for(socket.get(), POLLOUT, deadline));
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return not_connected(where, error);
  return Void{};
}

Result<Descriptor> connect_unix(const std::string& path, Clock::time_point deadline) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return fail(
        Errno::notconn, error_origin,
        fmt::format("socket path {} is longer than {} bytes; give a shorter --glusterd-sock", path,
                    sizeof address.sun_path - 1));
  std::copy(path.begin(), path.end(), address.sun_path);
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket) return not_connected(path, errno);
  TRY_VOID(finish_connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address, path,
                          deadline));
  return socket;
}

Result<Descriptor> connect_tcp(const std::string& host, Connection::Family family,
                               Clock::time_point deadline) {
  addrinfo hints{};
  hints.ai_family = family == Connection::Family::inet6 ? AF_INET6 : AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(cli_protocol::management_port);
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0)
    return fail(
        Errno::notconn, error_origin,
        fmt::format("cannot resolve {}: {}; check --remote-host", host, gai_strerror(error)));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(found, &freeaddrinfo);
  Error last(Errno::notconn, error_origin);
  for (const addrinfo* at = addresses.get(); at != nullptr; at = at->ai_next) {
    Descriptor socket(::socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (!socket) continue;
    Result<Void> connected = finish_connect(socket, at->ai_addr, at->ai_addrlen, host, deadline);
    if (connected) return socket;
    last = std::move(connected).error();
  }
  return std::unexpected(std::move(last));
}

Result<Void> send_all(const Descriptor& socket, std::string_view bytes,
                      Clock::time_point deadline) {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      TRY_VOID(wait_for(socket.get(), POLLOUT, deadline));
    } else if (errno != EINTR) {
      return not_connected("its socket", errno);
    }
  }
  return Void{};
}

Result<std::string> receive_message(const Descriptor& socket, Clock::time_point deadline) {
  std::string received;
  std::array<char, 4096> chunk;
  while (true) {
    TRY(std::optional<std::string> message, cli_protocol::take_frame(received));
    if (message) return *std::move(message);
    TRY_VOID(wait_for(socket.get(), POLLIN, deadline));
    const ssize_t count = recv(socket.get(), chunk.data(), chunk.size(), 0);
    if (count > 0) {
      received.append(chunk.data(), static_cast<std::size_t>(count));
    } else if (count == 0) {
      return fail(Errno::notconn, error_origin, "glusterd closed the connection without an answer");
    } else if (errno != EAGAIN && errno != EINTR) {
      return not_connected("its socket", errno);
    }
  }
}

}  // namespace

Result<Reply> Connection::call(const Request& request, std::chrono::seconds timeout) {
  const Clock::time_point deadline = Clock::now() + timeout;
  TRY(const std::string frame, cli_protocol::encode_frame(cli_protocol::encode(request)));
  TRY(const Descriptor socket, remote_host_.empty() ? connect_unix(socket_path_, deadline)
                                                    : connect_tcp(remote_host_, family_, deadline));
  TRY_VOID(send_all(socket, frame, deadline));
  TRY(const std::string message, receive_message(socket, deadline));
  return cli_protocol::decode_reply(message);
}

}  // namespace ashlar::cli
