// The requests `hold` and `suspend` on a mount's control socket.
#include "protocol/mount/holder.h"

#include <poll.h>

#include <algorithm>

#include "protocol/mount/message.h"

namespace ashlar::mount_control {
namespace {

constexpr int answer_timeout_ms = 10'000, reconnect_interval_ms = 100;

}  // namespace

Result<Holder> Holder::hold(std::string mount_id) {
  Holder holder(std::move(mount_id));
  TRY(holder.socket_, connect_to_client(holder.mount_id_));
  TRY_VOID(send_message(holder.socket_.get(), verbs::hold));
  TRY(Message answer, receive_message(holder.socket_.get(), answer_timeout_ms));
  if (answer.descriptors.size() != 1)
    return fail(Errno::proto, "mount", "the client did not send its descriptor of /dev/fuse");
  holder.device_ = std::move(answer.descriptors.front());
  return holder;
}

// The holder never sleeps on /dev/fuse, because every request of the mount would wake it.
Holder::State Holder::update(int timeout_ms) {
  if (!device_) return State::gone;
  if (!socket_ && (timeout_ms < 0 || timeout_ms > reconnect_interval_ms))
    timeout_ms = reconnect_interval_ms;
  pollfd readable{.fd = socket_.get(), .events = POLLIN, .revents = 0};
  ::poll(&readable, 1, timeout_ms);  // after a signal the caller gets the unchanged state
  read_messages();
  if (!device_) return State::gone;
  if (!socket_) {
    Result<Descriptor> successor = connect_to_client(mount_id_);
    // The kernel gives the id of a mount that is gone to the next mount.
    if (is_disconnected()) {
      device_ = {};
      return State::gone;
    }
    if (successor && send_message(successor->get(), verbs::hold)) socket_ = *std::move(successor);
  }
  if (socket_) return State::served;
  return was_suspended_ ? State::suspended : State::crashed;
}

void Holder::read_messages() {
  while (socket_) {
    Result<Message> message = receive_message(socket_.get(), 0);
    if (!message) {
      // If a new client refuses the request, it still serves the mount.
      if (message.error() == Errno::connreset) socket_ = {};
      return;
    }
    if (message->verb == verbs::unmounted) device_ = {};
    if (message->descriptors.size() != 1) continue;  // a message of a later release
    device_ = std::move(message->descriptors.front());
    was_suspended_ = message->verb == verbs::suspended;
  }
}

/// The kernel fails the requests that were read from an open file when that file closes.
void Holder::abandon() {
  constexpr std::size_t request_bytes_max = 2 << 20;
  std::string request(request_bytes_max, '\0');
  if (device_ && ::fcntl(device_.get(), F_SETFL, O_NONBLOCK) == 0)
    while (::read(device_.get(), request.data(), request.size()) > 0) continue;
  device_ = {};
  socket_ = {};
}

bool Holder::is_disconnected() const {
  pollfd failed{.fd = device_.get(), .events = 0, .revents = 0};
  return ::poll(&failed, 1, 0) > 0 && (failed.revents & POLLERR) != 0;
}

Result<Void> suspend(std::string_view mount_id) {
  TRY(const Descriptor socket, connect_to_client(mount_id));
  TRY_VOID(send_message(socket.get(), verbs::suspend));
  TRY_VOID(receive_message(socket.get(), -1));
  // The connection ends when the client has released its locks on the bricks.
  const Result<Message> end = receive_message(socket.get(), -1);
  if (!end && end.error() == Errno::connreset) return Void{};
  return fail(Errno::proto, "mount", "the client did not exit after it was suspended");
}

}  // namespace ashlar::mount_control
