// The interface of an RPC program, and of one call that it serves.
#pragma once

#include <string_view>

#include "core/call.h"
#include "core/iobuf.h"
#include "rpc/budget_claim.h"
#include "rpc/codec/onc.h"
#include "rpc/codec/record.h"

namespace ashlar {

class Connection;

/// One call that a peer made, while it is being served.
class IncomingCall {
 public:
  Connection& connection() const { return *connection_; }
  std::uint32_t procedure() const { return header_.procedure; }
  onc::Flavor flavor() const { return header_.flavor; }
  /// The caller's identity, decoded from the credential.
  Call& caller() { return caller_; }
  /// Valid as long as this object.
  std::span<const std::byte> arguments() const { return arguments_; }
  /// Bulk data, see Program::split; to be moved from.
  Payload& payload() { return payload_; }

  /// A reply that is to be filled with results and given to reply().
  XdrWriter begin_reply() const;
  /// Sends the answer; at most once. When the connection is gone, it is dropped. May suspend, while
  /// the peer does not read.
  void reply(XdrWriter results, Payload payload = {});
  /// Answers with a message of rpc/codec/messages.h.
  template <class M>
  void reply_message(const M& message) {
    XdrWriter out = begin_reply();
    xdr::write(out, message);
    reply(std::move(out));
  }
  /// Answers that the call could not be served.
  void refuse(onc::AcceptStatus status);
  /// Exempts this call from the limit on calls in progress. A blocking lock needs this, or the
  /// unlock that it waits for might never be read. Returns false if the server has too many calls
  /// in that state, and then the call still counts.
  bool do_not_count(CallState state);
  /// Tells the server's budget that the call now holds this much memory.
  void set_held_bytes(std::size_t bytes) { claim_.resize(bytes); }
  /// The peer does not wait for the reply, so it is sent with FlushPolicy::deferred.
  void defer_reply() { is_deferrable_ = true; }

 private:
  friend class Connection;
  Connection* connection_ = nullptr;
  IoBuf record_;
  onc::CallHeader header_;
  Call caller_;
  std::span<const std::byte> arguments_;
  Payload payload_;
  BudgetClaim claim_;
  bool is_counted_ = true;
  bool is_deferrable_ = false;
};

/// A set of procedures that a peer can call. One object serves all connections that it is
/// registered with.
class Program {
 public:
  Program(msg::ProgramId id, std::string_view name) : id_(id), name_(name) {}
  virtual ~Program() = default;
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  msg::ProgramId id() const { return id_; }
  /// As the program dump shows it; a literal.
  std::string_view name() const { return name_; }

  /// Serves one call, on a fiber of its own. May suspend; ends before the connection does.
  virtual void serve(IncomingCall& call) = 0;
  /// Where the payload of a call begins, counted from the first argument; see RecordSplitter.
  virtual Split split(std::uint32_t procedure, std::span<const std::byte> arguments) const {
    (void)procedure;
    (void)arguments;
    return Split::no_payload();
  }
  /// The size of the bulk data that the call asks for. The call waits until there is room for it.
  virtual std::size_t reply_bytes(std::uint32_t /*procedure*/,
                                  std::span<const std::byte> /*arguments*/) const {
    return 0;
  }
  /// Whether a connection's calls are served one at a time, in order of arrival. This suits
  /// notifications, of which the last must win. A suspended serve() then delays the calls behind
  /// it.
  virtual bool is_ordered() const { return false; }
  /// The connection is lost; its calls may still be in progress. May suspend.
  virtual void connection_lost(Connection&) {}
  /// The last of those calls has ended.
  virtual void connection_ended(Connection&) {}

 private:
  const msg::ProgramId id_;
  const std::string_view name_;
};

}  // namespace ashlar
