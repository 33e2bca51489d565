// Links: connections to the other members of the pool. Each member has one persistent connection
// for Raft messages. Requests use a channel or a connection of their own. All use TLS with pinned
// keys.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/pool/contact.h"
#include "glusterd/pool/frames.h"
#include "protocol/cli_protocol.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {

/// The operations that nodes send to each other; docs/internals/consensus.md describes them. The
/// strings are part of the protocol and must not change.
namespace pool_op {
inline constexpr std::string_view link = "pool-link";
inline constexpr std::string_view channel = "pool-channel";
inline constexpr std::string_view propose = "pool-propose";
inline constexpr std::string_view invite = "pool-invite";
inline constexpr std::string_view join = "pool-join";
inline constexpr std::string_view leave = "pool-leave";
inline constexpr std::string_view state = "pool-state";
inline constexpr std::string_view run = "pool-run";
inline constexpr std::string_view run_local = "pool-here";
inline constexpr std::string_view bricks = "pool-bricks";
inline constexpr std::string_view hooks = "pool-hooks";
inline constexpr std::string_view reach = "pool-reach";
inline constexpr std::string_view rebalance_job = "pool-share";
}  // namespace pool_op

/// Makes a node run an operation for itself alone, without forwarding it.
inline cli_protocol::Request local_request(std::string_view op, nlohmann::json args) {
  return {.op = std::string(pool_op::run_local),
          .args = {{"op", op}, {"args", std::move(args)}},
          .command = ""};
}

/// The protocol name in a node's TLS ClientHello, by which the listener distinguishes it from a
/// client.
inline constexpr char pool_protocol[] = "ashlar-pool";

class Links {
 public:
  struct Hooks {
    std::function<void(raft::Message)> receive;
    /// A member rejected this node's link because it does not consider it a member. Must not
    /// suspend.
    std::function<void(const raft::Member&, const cli_protocol::Reply&)> refused;
    /// A member connected, disconnected or began to refuse connections. Must not suspend.
    std::function<void()> connection_changed;
  };
  /// `lane` must outlive this object.
  Links(Lane& lane, Hooks hooks) : lane_(lane), hooks_(std::move(hooks)) {}

  /// Sets this node's certificate. Call it before any other function.
  void set_identity(std::shared_ptr<const TlsContext> tls) { tls_ = std::move(tls); }
  const std::shared_ptr<const TlsContext>& identity() const { return tls_; }
  /// Makes all connections come from this address, under which the peers then know this node.
  void set_source_host(std::string host) { source_host_ = std::move(host); }

  /// Maintains links to all members except `self`, and closes all other links. Does not suspend.
  void follow(const raft::Members& members, const Gfid& self);
  bool is_connected(const Gfid& member) const;
  /// When the link to the member was lost. Empty if the member is connected, or if its host has
  /// refused the last attempt to connect, which proves that the member is not merely slow.
  std::optional<Nanos> silent_since(const Gfid& member) const;
  /// Drops the message when the member is not connected. Does not suspend.
  void send(const raft::Message& message);
  /// Serves a link that the member opened. Suspends until the connection ends.
  void serve(const Gfid& member, Transport& transport, Frames& frames);

  /// Connects to the first of the contact's host names that responds. Suspends.
  /// errors  as connect_transport · acces: the contact has a key, and the host presented another
  ///         one
  Result<std::unique_ptr<TlsTransport>> dial(
      const Contact& contact,
      TransportOptions::LocalPort from = TransportOptions::LocalPort::any) const;
  /// Sends one request on a new connection and waits for the reply. Suspends.
  /// errors  notconn: cannot connect, so nothing was sent · timedout, connreset: no reply, but the
  ///         peer may still execute the request
  Result<cli_protocol::Reply> ask(const Contact& contact, const cli_protocol::Request& request,
                                  Nanos wait) const;

  /// Suspends.
  void close();

 private:
  /// The queue of outgoing messages for one member.
  struct Mailbox {
    std::deque<std::string> messages;
    bool is_closed = false;
    Condition changed;
    void put(const std::string& message);
    void close();
  };
  struct Link {
    raft::Member member;
    Mailbox mailbox;
    bool is_connected = false;
    bool is_refused = false;
    Nanos lost_at{0};
    bool is_over = false;
  };

  void maintain(Link& link);
  Result<Void> connect_and_serve(Link& link);
  void exchange_messages(Transport& transport, Frames& frames, Mailbox& mailbox);

  Lane& lane_;
  const Hooks hooks_;
  const Log log_{"management"};
  std::shared_ptr<const TlsContext> tls_;
  std::string source_host_;  // empty if the kernel chooses
  Gfid self_;
  std::map<Gfid, std::shared_ptr<Link>> links_;
  /// A member that reconnects has several links for a while. Messages take the newest.
  std::multimap<Gfid, Mailbox*> incoming_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
