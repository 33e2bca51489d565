// Answers the requests on the control socket of a mount. See docs/internals/client-restart.md.
#pragma once

#include <functional>
#include <list>

#include "core/graph.h"
#include "glusterfsd/restart/state_files.h"
#include "protocol/mount/message.h"
#include "xlators/mount/fuse/fuse_bridge.h"

namespace ashlar {

/// After a suspension, the connections stay open until the object is destroyed. Their end tells the
/// holders that the graph has stopped.
class ControlServer {
 public:
  struct Process {
    std::function<const Graph&()> graph;
    /// Makes the process exit, without suspending.
    std::function<void(const char* why)> end;
    /// Why no other process can take the mount over, if that is so.
    Result<Void> restartable;
  };

  /// Begins to accept connections on the listener of `files`.
  ControlServer(FuseBridge& bridge, StateFiles files, Process process);

  /// Lets a restart in progress end. Unless the mount has then passed to another process, this
  /// tells the holders that it is ending, and removes the state directory. Suspends.
  void stop();
  bool is_handed_over() const { return state_ == State::restarted || state_ == State::suspended; }

 private:
  enum class State : std::uint8_t { serving, pausing, restarted, suspended };
  struct Peer {
    Descriptor socket;
    bool is_holder = false;
  };

  void accept_peers();
  void serve(Peer& peer);
  Result<Void> answer(Peer& peer, std::string_view verb);
  Result<Void> hold(Peer& peer);
  Result<Void> pause();
  void end_pause(const char* what, const Error& why);
  Result<Void> hand_over(int socket);
  Result<Void> await_commit(int socket);
  Result<Void> suspend(int socket);
  void leave(State state, const char* why);

  FuseBridge& bridge_;
  const Process process_;
  const Log log_{"glusterfs"};
  State state_ = State::serving;
  bool is_stopping_ = false;
  std::list<Peer> peers_;
  StateFiles files_;  ///< Its lock is released before the connections close.
  Fiber* acceptor_ = nullptr;
  Nursery nursery_;
};

}  // namespace ashlar
