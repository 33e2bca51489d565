// A message is its verb, a newline and its body. Descriptors travel as SCM_RIGHTS.
#include "protocol/mount/message.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <charconv>
#include <cstring>

#include "core/check.h"
#include "protocol/mount/state_directory.h"

namespace ashlar::mount_control {
namespace {

constexpr std::size_t message_bytes_max = 64 << 10, descriptors_max = 4;

struct alignas(cmsghdr) Ancillary {
  char bytes[CMSG_SPACE(descriptors_max * sizeof(int))] = {};
};

std::vector<Descriptor> take_descriptors(msghdr& header) {
  std::vector<Descriptor> taken;
  for (cmsghdr* part = CMSG_FIRSTHDR(&header); part; part = CMSG_NXTHDR(&header, part)) {
    if (part->cmsg_level != SOL_SOCKET || part->cmsg_type != SCM_RIGHTS) continue;
    for (std::size_t at = 0; CMSG_LEN(at + sizeof(int)) <= part->cmsg_len; at += sizeof(int)) {
      int fd = -1;
      std::memcpy(&fd, CMSG_DATA(part) + at, sizeof fd);
      taken.emplace_back(fd);
    }
  }
  return taken;
}

std::unexpected<Error> error_in(std::string_view body) {
  int code = 0;
  const char* end = std::from_chars(body.data(), body.data() + body.size(), code).ptr;
  body.remove_prefix(std::min(body.size(), static_cast<std::size_t>(end - body.data()) + 1));
  // These two describe the state of the connection to the caller.
  if (code == 0 || code == EAGAIN || code == ECONNRESET) code = EIO;
  return fail(static_cast<Errno>(code), "mount", std::string(body));
}

}  // namespace

Result<Descriptor> connect_to_client(std::string_view mount_id) {
  const std::string path = fmt::format("{}/{}", state_directory(mount_id), socket_file);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (!is_mount_id(mount_id) || path.size() >= sizeof address.sun_path)
    return fail(Errno::inval, "mount", fmt::format("{} is not of the form MAJOR:MINOR", mount_id));
  path.copy(address.sun_path, path.size());
  Descriptor socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (socket && ::connect(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0)
    return socket;
  const Errno code = last_errno();
  if (code != Errno::noent) return fail(code, "mount", fmt::format("cannot connect to {}", path));
  return fail(code, "mount",
              fmt::format("the mount has no control socket {}: its client is of an earlier release "
                          "or could not create the socket; unmount it and mount it again",
                          path));
}

Result<Void> send_message(int socket, std::string_view verb, std::string_view body,
                          std::span<const int> descriptors) {
  check(descriptors.size() <= descriptors_max, "a message carries few descriptors");
  std::string text = fmt::format("{}\n{}", verb, body);
  if (text.size() > message_bytes_max)
    return fail(Errno::toobig, "mount", "a message on the control socket exceeds 64 KiB");
  iovec segment{.iov_base = text.data(), .iov_len = text.size()};
  Ancillary ancillary;
  msghdr header{};
  header.msg_iov = &segment;
  header.msg_iovlen = 1;
  if (!descriptors.empty()) {
    header.msg_control = ancillary.bytes;
    header.msg_controllen = CMSG_SPACE(descriptors.size_bytes());
    auto* part = reinterpret_cast<cmsghdr*>(ancillary.bytes);
    part->cmsg_level = SOL_SOCKET;
    part->cmsg_type = SCM_RIGHTS;
    part->cmsg_len = CMSG_LEN(descriptors.size_bytes());
    std::memcpy(CMSG_DATA(part), descriptors.data(), descriptors.size_bytes());
  }
  if (::sendmsg(socket, &header, MSG_NOSIGNAL | MSG_DONTWAIT) >= 0) return Void{};
  const Errno code = last_errno();
  return fail(code, "mount", "cannot write to the control socket");
}

Result<Void> send_error(int socket, const Error& error) {
  const std::string text = error.detail.empty() ? describe(error) : error.detail;
  return send_message(socket, verbs::error,
                      fmt::format("{} {}", static_cast<int>(error.code), text));
}

Result<Message> receive_message(int socket, int timeout_ms) {
  pollfd readable{.fd = socket, .events = POLLIN, .revents = 0};
  while (::poll(&readable, 1, timeout_ms) < 0 && errno == EINTR) continue;
  std::string text(message_bytes_max, '\0');
  iovec segment{.iov_base = text.data(), .iov_len = text.size()};
  Ancillary ancillary;
  msghdr header{};
  header.msg_iov = &segment;
  header.msg_iovlen = 1;
  header.msg_control = ancillary.bytes;
  header.msg_controllen = sizeof ancillary.bytes;
  const ssize_t got = ::recvmsg(socket, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  const Errno code = got < 0 ? last_errno() : got == 0 ? Errno::connreset : Errno::ok;
  if (code == Errno::again) return fail(code, "mount", "the other process does not answer");
  if (code != Errno::ok) return fail(code, "mount", "the other process has ended");
  Message message;
  message.descriptors = take_descriptors(header);
  text.resize(static_cast<std::size_t>(got));
  const std::size_t end = text.find('\n');
  if (end == std::string::npos || (header.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0)
    return fail(Errno::proto, "mount", "a message on the control socket is malformed");
  message.verb = text.substr(0, end);
  message.body = text.substr(end + 1);
  if (message.verb == verbs::error) return error_in(message.body);
  return message;
}

}  // namespace ashlar::mount_control
