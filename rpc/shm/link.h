#pragma once

#include <utility>

#include "rpc/connection.h"
#include "rpc/transport/socket.h"

// Two processes of one host go on with their tcp connection over a pair of unix sockets, which costs a third less.
//
//   1  who has connected asks for a link (msg::local_offer)
//   2  the other one makes a pair of sockets, and names its process, a descriptor there, and a token that waits in it
//   3  the first one fetches that descriptor from the process (pidfd_getfd), which the kernel permits only to who may look
//      into it, and finds the token
//   4  it says so (msg::local_use). After the answer neither sends over tcp any more; that connection stays open, unused
//
// Nothing else is asked over the connection meanwhile. Where the third step fails, tcp goes on, and the pair stays unused.
namespace ashlar {

/// Serves steps 2 and 4, and those of lend_memory and open_rings.
class LocalLinkProgram final : public Program {
 public:
  LocalLinkProgram() : Program(msg::programs::local, "Ashlar near links") {}
  void serve(IncomingCall& call) override;
};

/// Steps 1, 3 and 4, for a peer that serves LocalLinkProgram. Suspends. cost  2 round trips; none where the peer is elsewhere
/// errors  opnotsupp, perm and others: the connection goes on as it was · notconn: it does not
Result<Void> switch_to_local_link(Connection& connection, Nanos deadline);

/// After switch_to_local_link: large payloads stay where they are, and the peer reads them there, see rpc/shm/memory.h. Suspends.
/// cost  1 round trip. errors  opnotsupp and others: payloads go over the link
Result<Void> lend_memory(Connection& connection, Nanos deadline);

/// After switch_to_local_link: small messages go through shared memory, see rpc/shm/rings.h. Suspends; nothing else is asked over the
/// connection meanwhile.
/// cost  1 round trip. errors  opnotsupp and others: they go over the link · notconn: the connection is lost
Result<Void> open_rings(Connection& connection, Nanos deadline);

/// This side's socket and the peer's, which has the token to read. errors  what socketpair(2) gives
Result<std::pair<Socket, Socket>> make_local_link(const Gfid& token);
/// errors  what pidfd_open(2) and pidfd_getfd(2) give · badf: it is not the socket that was meant
Result<Socket> fetch_link_end(const msg::LocalLink& link);

}  // namespace ashlar
