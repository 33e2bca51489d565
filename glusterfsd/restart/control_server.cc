// Gives /dev/fuse to holders, and passes the mount to a successor or suspends it.
#include "glusterfsd/restart/control_server.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>

#include "core/graph/graph_walk.h"
#include "glusterfsd/restart/await_message.h"

namespace ashlar {
namespace {

namespace verbs = mount_control::verbs;

/// How long programs wait for a successor to reopen their files.
constexpr Nanos commit_timeout = std::chrono::seconds(20);

/// Returns the names of the translators whose bricks are connected, one in each line.
std::string connected_bricks(const Graph& graph) {
  std::string names;
  for (const Xlator* xlator : translators_of(graph)) {
    if (xlator->type() != "protocol/client") continue;
    const NoSuspend here;
    StateDump state;
    xlator->dump(state);
    if (state.text().contains("\nconnected=1\n")) names += xlator->name() + '\n';
  }
  return names;
}

void kill_peer(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid > 0)
    ::kill(peer.pid, SIGKILL);
}

std::unexpected<Error> has_no_holder() {
  return fail(Errno::inval, "glusterfs",
              "the mount has no holder, so it would end with its client; mount it with the option "
              "supervise");
}

}  // namespace

ControlServer::ControlServer(FuseBridge& bridge, StateFiles files, Process process)
    : bridge_(bridge), process_(std::move(process)), files_(std::move(files)) {
  acceptor_ = &nursery_.spawn([this] {
    accept_peers();
    acceptor_ = nullptr;
    files_.close_listener();
  });
}

void ControlServer::stop() {
  is_stopping_ = true;
  nursery_.close();
  if (is_handed_over()) return;
  offload([this] { files_.remove(); });
  // A holder that misses this finds no state from which to resume.
  for (const Peer& peer : peers_)
    if (peer.is_holder) (void)mount_control::send_message(peer.socket.get(), verbs::unmounted);
}

void ControlServer::accept_peers() {
  FdWatch watch(RealLane::current(), files_.listener(), FdWatch::Trigger::level);
  while (watch.wait_readable() != Wake::canceled && !is_handed_over()) {
    Descriptor socket(::accept4(files_.listener(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket && errno != EAGAIN) this_fiber::sleep_for(std::chrono::milliseconds(100));
    if (!socket) continue;
    const auto peer = peers_.insert(peers_.end(), Peer{.socket = std::move(socket)});
    nursery_.spawn([this, peer] {
      serve(*peer);
      const bool stays = state_ == State::suspended || (is_stopping_ && !is_handed_over());
      if (!stays) peers_.erase(peer);
    });
  }
  // A restart that is still in progress needs the listener.
  const Shield shield;
  while (state_ == State::pausing) this_fiber::sleep_for(std::chrono::milliseconds(10));
}

void ControlServer::serve(Peer& peer) {
  while (!is_handed_over() && !is_stopping_) {
    const Result<mount_control::Message> request = await_message(peer.socket.get());
    if (!request || is_handed_over() || is_stopping_) return;
    const Result<Void> answered = answer(peer, request->verb);
    if (!answered && !mount_control::send_error(peer.socket.get(), answered.error())) return;
  }
}

Result<Void> ControlServer::answer(Peer& peer, std::string_view verb) {
  const int socket = peer.socket.get();
  if (verb == verbs::drain) {
    TRY_VOID(bridge_.drain());
    return mount_control::send_message(socket, verbs::ok);
  }
  TRY_VOID(process_.restartable);
  if (verb == verbs::hold) return hold(peer);
  if (verb == verbs::describe)
    return mount_control::send_message(socket, verbs::ok, connected_bricks(process_.graph()));
  if (verb == verbs::hand_over) return hand_over(socket);
  if (verb == verbs::suspend) return suspend(socket);
  return fail(Errno::opnotsupp, "glusterfs", "the mount's client does not know this request");
}

Result<Void> ControlServer::hold(Peer& peer) {
  TRY(const Descriptor device, bridge_.hold(files_.directory()));
  peer.is_holder = true;
  return mount_control::send_message(peer.socket.get(), verbs::device, {},
                                     std::array{device.get()});
}

Result<Void> ControlServer::pause() {
  if (state_ != State::serving)
    return fail(Errno::busy, "glusterfs", "another restart of the mount is in progress");
  state_ = State::pausing;
  Result<Void> paused = bridge_.pause(files_.directory());
  if (paused) return paused;
  state_ = State::serving;
  log_.warning("this process cannot stop, and continues: {}", describe(paused.error()));
  return paused;
}

void ControlServer::end_pause(const char* what, const Error& why) {
  bridge_.end_pause();
  state_ = State::serving;
  log_.warning("the {} has failed, and this process continues: {}", what, describe(why));
}

void ControlServer::leave(State state, const char* why) {
  state_ = state;
  bridge_.hand_over();
  if (acceptor_) acceptor_->request_cancel();
  process_.end(why);
}

Result<Void> ControlServer::hand_over(int socket) {
  const Shield shield;
  TRY_VOID(pause());
  if (Result<Void> committed = await_commit(socket); !committed) {
    end_pause("restart", committed.error());
    return committed;
  }
  leave(State::restarted, "another process has taken the mount over");
  return mount_control::send_message(socket, verbs::ok);
}

/// A successor that has received the descriptors takes the end of the connection for consent. So it
/// must be stopped before this process may continue. Suspends.
Result<Void> ControlServer::await_commit(int socket) {
  TRY_VOID(mount_control::send_message(
      socket, verbs::ok, {}, std::array{bridge_.device(), files_.directory(), files_.listener()}));
  const Result<mount_control::Message> next =
      await_message(socket, Lane::current().now() + commit_timeout);
  if (next && next->verb == verbs::commit) return Void{};
  if (!next && next.error() == Errno::connreset) return std::unexpected(next.error());
  const Error late(Errno::timedout, "glusterfs",
                   "the new client did not take the mount over in time");
  (void)mount_control::send_error(socket, late);  // for one that cannot be killed
  kill_peer(socket);
  return std::unexpected(late);
}

Result<Void> ControlServer::suspend(int socket) {
  if (std::ranges::none_of(peers_, &Peer::is_holder)) return has_no_holder();
  const Shield shield;
  TRY_VOID(pause());
  bool is_held = false;
  for (const Peer& peer : peers_)
    if (peer.is_holder && mount_control::send_message(peer.socket.get(), verbs::suspended, {},
                                                      std::array{bridge_.device()}))
      is_held = true;
  if (!is_held) {
    end_pause("suspension", has_no_holder().error());
    return has_no_holder();
  }
  leave(State::suspended, "suspended");
  return mount_control::send_message(socket, verbs::ok);
}

}  // namespace ashlar
