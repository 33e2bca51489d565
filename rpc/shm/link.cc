// Negotiates the local link and its two shared-memory extensions.
#include "rpc/shm/link.h"

#include <sys/socket.h>

#include <array>

#include "rpc/shm/memory.h"
#include "rpc/transport/other_process.h"

namespace ashlar {
namespace {

/// As much as TCP's autotuning allows, so that a large message is sent with one call.
constexpr int buffer_bytes = 4 << 20;

void enlarge(const Descriptor& socket) {
  // SO_SNDBUFFORCE needs a privilege. Without it, the system's limit applies.
  for (const int name : {SO_SNDBUF, SO_SNDBUFFORCE}) [[maybe_unused]]
    const int done =
        ::setsockopt(socket.get(), SOL_SOCKET, name, &buffer_bytes, sizeof buffer_bytes);
}

bool is_unix_stream(const Descriptor& socket) {
  int domain = 0, type = 0;
  socklen_t size = sizeof domain;
  return ::getsockopt(socket.get(), SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 &&
         ::getsockopt(socket.get(), SOL_SOCKET, SO_TYPE, &type, &size) == 0 && domain == AF_UNIX &&
         type == SOCK_STREAM;
}

/// A peer may make this process fetch descriptors from other processes only after it has proved its
/// own privilege by fetching an end of the local link from this process.
void borrow_memory(IncomingCall& call) {
  Transport& transport = call.connection().transport();
  XdrReader in(call.arguments());
  const Result<msg::ShmMemory> offer = xdr::read<msg::ShmMemory>(in);
  if (!offer || !transport.has_local_link())
    return call.refuse(onc::AcceptStatus::garbage_arguments);
  Result<std::unique_ptr<ShmBorrower>> borrower = ShmBorrower::fetch(*offer);
  if (!borrower) return call.refuse(onc::AcceptStatus::system_error);
  transport.set_borrower(*std::move(borrower));
  call.reply_message(msg::Empty{});
}

/// Replies on the old channel, then switches to the new one.
void reply_and(IncomingCall& call, void (Transport::*go_on)()) {
  Connection& connection = call.connection();
  call.reply_message(msg::Empty{});
  if (connection.outgoing().queued_bytes() > 0)
    return connection.close(Error(Errno::notconn, "rpc", "the peer does not read"));
  (connection.transport().*go_on)();
}

void take_rings(IncomingCall& call) {
  XdrReader in(call.arguments());
  const Result<msg::ShmRings> offer = xdr::read<msg::ShmRings>(in);
  if (!offer) return call.refuse(onc::AcceptStatus::garbage_arguments);
  if (!call.connection().transport().fetch_rings(*offer))
    return call.refuse(onc::AcceptStatus::system_error);
  reply_and(call, &Transport::use_rings);
}

}  // namespace

void LocalLinkProgram::serve(IncomingCall& call) {
  Connection& connection = call.connection();
  if (call.procedure() == msg::local_offer) {
    const Result<msg::LocalLink> link = connection.transport().offer_local_link();
    return call.reply_message(link.value_or(msg::LocalLink{}));
  }
  if (call.procedure() == msg::local_memory) return borrow_memory(call);
  if (call.procedure() == msg::local_rings) return take_rings(call);
  if (call.procedure() != msg::local_use)
    return call.refuse(onc::AcceptStatus::procedure_unavailable);
  reply_and(call, &Transport::use_local_link);
}

Result<Void> switch_to_local_link(Connection& connection, Nanos deadline) {
  if (!connection.transport().is_same_host())
    return fail(Errno::opnotsupp, "rpc", "the peer is on another host");
  TRY(const auto link, connection.ask<msg::LocalLink>(msg::programs::local, msg::local_offer,
                                                      msg::Empty{}, deadline));
  if (link.pid <= 0) return fail(Errno::opnotsupp, "rpc", "the peer offers no local link");
  TRY_VOID(connection.transport().fetch_local_link(link));
  Result<msg::Empty> agreed =
      connection.ask<msg::Empty>(msg::programs::local, msg::local_use, msg::Empty{}, deadline);
  if (!agreed) {
    // It is unknown on which channel the peer listens now.
    connection.close(Error(Errno::notconn, "rpc", "the switch to a local link failed"));
    return std::unexpected(std::move(agreed).error());
  }
  connection.transport().use_local_link();
  return Void{};
}

Result<Void> lend_memory(Connection& connection, Nanos deadline) {
  TRY(std::unique_ptr<ShmLender> lender,
      ShmLender::make(connection.lane().new_gfid(), connection.transport().peer_process()));
  TRY_VOID(connection.ask<msg::Empty>(msg::programs::local, msg::local_memory, lender->offer(),
                                      deadline));
  connection.transport().set_lender(std::move(lender));
  return Void{};
}

Result<Void> open_rings(Connection& connection, Nanos deadline) {
  TRY(const msg::ShmRings offer, connection.transport().offer_rings());
  Result<msg::Empty> agreed =
      connection.ask<msg::Empty>(msg::programs::local, msg::local_rings, offer, deadline);
  if (!agreed) {
    // Unless the peer has refused, it is unknown on which channel it listens now.
    if (agreed.error() != Errno::notconn)
      connection.close(Error(Errno::notconn, "rpc", "the switch to a local link failed"));
    return std::unexpected(std::move(agreed).error());
  }
  connection.transport().use_rings();
  return Void{};
}

Result<std::pair<Descriptor, Descriptor>> make_local_link(const Gfid& token) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(last_errno(), "transport");
  std::pair<Descriptor, Descriptor> pair(ends[0], ends[1]);
  enlarge(pair.first);
  enlarge(pair.second);
  if (::send(pair.first.get(), token.bytes.data(), token.bytes.size(), MSG_NOSIGNAL) !=
      static_cast<ssize_t>(token.bytes.size()))
    return fail(last_errno(), "transport");
  return pair;
}

Result<Descriptor> fetch_link_end(const msg::LocalLink& link) {
  TRY(const Descriptor process, open_process(link.pid));
  TRY(Descriptor end, take_descriptor(process, link.descriptor));
  // In another PID namespace the pid names another process, so check the token.
  Gfid token;
  const auto receive = [&](int flags) {
    return ::recv(end.get(), token.bytes.data(), token.bytes.size(), flags | MSG_DONTWAIT) ==
               static_cast<ssize_t>(token.bytes.size()) &&
           token == link.token;
  };
  if (!is_unix_stream(end) || !receive(MSG_PEEK) || !receive(0))
    return fail(Errno::badf, "transport",
                "the peer's descriptor is not the socket that it offered");
  return end;
}

}  // namespace ashlar
