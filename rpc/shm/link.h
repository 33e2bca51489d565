// The local link: two processes on one host move their TCP connection to a pair of unix sockets,
// which costs less processor time (docs/internals/local-transport.md).
//
//   1  The client asks for a link (msg::local_offer).
//   2  The server creates a socket pair and writes a token into it. It replies with its pid, the
//      descriptor of the client's end, and the token.
//   3  The client fetches the descriptor with pidfd_getfd(2), which requires ptrace access to the
//      server, and checks the token.
//   4  The client confirms (msg::local_use). After the reply both sides use the pair. The TCP
//      connection stays open and idle.
//
// No other call may be made meanwhile. If step 3 fails, the connection stays on TCP.
#pragma once

#include <utility>

#include "core/storage/files.h"
#include "rpc/connection.h"

namespace ashlar {

/// Serves steps 2 and 4, and those of lend_memory and open_rings.
class LocalLinkProgram final : public Program {
 public:
  LocalLinkProgram() : Program(msg::programs::local, "Ashlar near links") {}
  void serve(IncomingCall& call) override;
};

/// Performs steps 1, 3 and 4 with a peer that serves LocalLinkProgram. Suspends.
/// errors  opnotsupp, perm and others: the connection stays on TCP · notconn: it is closed
/// cost    2 round trips; none if the peer is on another host
Result<Void> switch_to_local_link(Connection& connection, Nanos deadline);

/// After switch_to_local_link: lets the peer read large payloads from this process's buffers
/// (rpc/shm/memory.h). Suspends.
/// errors  opnotsupp and others: payloads are sent over the link
/// cost    1 round trip
Result<Void> lend_memory(Connection& connection, Nanos deadline);

/// After switch_to_local_link: moves small messages to shared memory (rpc/shm/rings.h). No other
/// call may be made meanwhile. Suspends.
/// errors  opnotsupp and others: messages are sent over the link · notconn: the connection is lost
/// cost    1 round trip
Result<Void> open_rings(Connection& connection, Nanos deadline);

/// Returns this side's socket and the peer's, from which the token can be read.
/// errors  those of socketpair(2)
Result<std::pair<Descriptor, Descriptor>> make_local_link(const Gfid& token);
/// errors  those of pidfd_open(2) and pidfd_getfd(2) · badf: it is not the socket that was meant
Result<Descriptor> fetch_link_end(const msg::LocalLink& link);

}  // namespace ashlar
