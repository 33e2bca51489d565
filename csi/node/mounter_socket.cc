// The body of each message is a JSON object. A reply has "code" 0, or a status code and a message.
#include "csi/node/mounter_socket.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <thread>

#include "core/log.h"
#include "csi/json_fields.h"
#include "protocol/json/bytes.h"
#include "protocol/mount/message.h"

namespace ashlar::csi {
namespace {

constexpr std::string_view mount_verb = "mount", resume_verb = "resume", reply_verb = "reply";

/// Creates a socket and calls connect(2) or bind(2) on it. Sets errno if that fails.
Descriptor socket_at(const std::string& path, decltype(&::connect) attach) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return {};
  }
  path.copy(address.sun_path, path.size());
  Descriptor socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  if (socket && attach(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0)
    return socket;
  return {};
}

Outcome<Json> ask_mounter(const StateDirectory& state, std::string_view verb, const Json& body,
                          std::span<const int> descriptors) {
  const std::string path = state.socket_path();
  const Descriptor socket = socket_at(path, ::connect);
  if (!socket)
    return refuse(Code::unavailable, fmt::format("cannot reach the mounter at {}: {}; check that "
                                                 "its pod runs on this node",
                                                 path, std::strerror(errno)));
  const bool is_sent =
      mount_control::send_message(socket.get(), verb, json_bytes::encode(body), descriptors)
          .has_value();
  const auto answer = mount_control::receive_message(socket.get(), is_sent ? -1 : 0);
  if (!answer) return refuse(Code::unavailable, "the mounter has ended without a reply");
  Json reply = json_bytes::parse(answer->body);
  if (const auto code = static_cast<int>(number_in(reply, "code")); code != 0)
    return refuse(static_cast<Code>(code), text_in(reply, "message"));
  return reply;
}

Outcome<Json> answer_node_plugin(const MounterSocket::Handlers& handlers,
                                 const mount_control::Message& request) {
  const Json body = json_bytes::parse(request.body);
  if (request.verb == mount_verb) {
    TRY(const std::string mount_id, handlers.mount({.pool = text_in(body, "pool"),
                                                    .volume = text_in(body, "volume"),
                                                    .options = text_in(body, "options"),
                                                    .servers = texts_in(body, "servers")}));
    return Json{{"code", 0}, {"mount_id", mount_id}};
  }
  if (request.verb != resume_verb || request.descriptors.size() != 1)
    return refuse(Code::unavailable, "the mounter does not know this request; upgrade it");
  TRY_VOID(handlers.resume(text_in(body, "key"), text_in(body, "mount_id"),
                           request.descriptors.front().get()));
  return Json{{"code", 0}};
}

void serve_node_plugin(const MounterSocket::Handlers& handlers, int socket) {
  constexpr int request_timeout_ms = 10'000;
  const auto request = mount_control::receive_message(socket, request_timeout_ms);
  if (!request) return;  // another mounter connects only to see whether this one listens
  const Outcome<Json> answer = answer_node_plugin(handlers, *request);
  const Json reply = answer ? *answer
                            : Json{{"code", static_cast<int>(answer.error().code)},
                                   {"message", answer.error().message}};
  if (!mount_control::send_message(socket, reply_verb, json_bytes::encode(reply)))
    Log("csi").info("the node plugin has ended before it got its reply");
}

}  // namespace

Outcome<std::string> request_mount(const StateDirectory& state, const VolumeMount& mount) {
  const Json body = {{"pool", mount.pool},
                     {"volume", mount.volume},
                     {"options", mount.options},
                     {"servers", mount.servers}};
  TRY(const Json reply, ask_mounter(state, mount_verb, body, {}));
  return text_in(reply, "mount_id");
}

Outcome<Void> request_resumption(const StateDirectory& state, const std::string& key,
                                 const std::string& mount_id, int device) {
  TRY_VOID(ask_mounter(state, resume_verb, {{"key", key}, {"mount_id", mount_id}}, {&device, 1}));
  return Void{};
}

Outcome<Void> MounterSocket::take_over() {
  const std::string draft = fmt::format("{}.{}", path_, ::getpid());
  ::unlink(draft.c_str());  // bind reports a file that remains
  Descriptor listener = socket_at(draft, ::bind);
  struct stat status{};
  if (!listener || ::chmod(draft.c_str(), 0600) != 0 || ::listen(listener.get(), SOMAXCONN) != 0 ||
      ::stat(draft.c_str(), &status) != 0 || ::rename(draft.c_str(), path_.c_str()) != 0)
    return cannot("listen on", path_);
  listener_ = std::move(listener);
  inode_ = status.st_ino;
  return Void{};
}

bool MounterSocket::is_in_charge() const {
  struct stat status{};
  return ::stat(path_.c_str(), &status) == 0 && status.st_ino == inode_;
}

bool MounterSocket::is_attended() const { return static_cast<bool>(socket_at(path_, ::connect)); }

void MounterSocket::accept(int timeout_ms) {
  pollfd readable{.fd = listener_.get(), .events = POLLIN, .revents = 0};
  if (::poll(&readable, 1, timeout_ms) <= 0) return;
  Descriptor socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
  if (!socket) return;  // the node plugin gets an error and asks again
  std::thread([this, socket = std::move(socket)] {
    serve_node_plugin(handlers_, socket.get());
  }).detach();
}

}  // namespace ashlar::csi
