// Connections to the other members of the pool: one that stays, for what the consensus core says,
// and one for each question. All speak TLS, and each side knows the other's key.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/pool/contact.h"
#include "glusterd/pool/frames.h"
#include "protocol/cli_protocol.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {

/// Operations between nodes, beside those of the command line.
namespace pool_op {
inline constexpr std::string_view link = "pool-link";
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

/// What nodes name in their first message of TLS, so that a listener knows them from clients.
inline constexpr char pool_protocol[] = "ashlar-pool";

class Links {
 public:
  struct Hooks {
    std::function<void(raft::Message)> receive;
    /// The member does not take this node for one. Does not suspend.
    std::function<void(const raft::Member&, const cli_protocol::Reply&)> refused;
    /// A member was reached, or is lost. Does not suspend.
    std::function<void()> connection_changed;
  };
  /// `lane` outlives it.
  Links(Lane& lane, Hooks hooks) : lane_(lane), hooks_(std::move(hooks)) {}

  /// This node's certificate; before anything else.
  void set_identity(std::shared_ptr<const TlsContext> tls) { tls_ = std::move(tls); }
  const std::shared_ptr<const TlsContext>& identity() const { return tls_; }

  /// Connects to all members but `self`, and to nobody else. Does not suspend.
  void follow(const raft::Members& members, const Gfid& self);
  bool is_connected(const Gfid& member) const;
  /// Drops the message when the member is not connected. Does not suspend.
  void send(const raft::Message& message);
  /// The member has connected to this node. Suspends until it ends.
  void serve(const Gfid& member, Transport& transport, Frames& frames);

  /// A connection to the first of the contact's names that answers. Suspends.
  /// errors  as connect_transport · acces: it shows another key than the contact's, if that has one
  Result<std::unique_ptr<TlsTransport>> dial(const Contact& contact) const;
  /// One question on a connection of its own. Suspends.
  /// errors  notconn: no connection, and why; nothing was asked · timedout, connreset: no answer; it may still come to
  ///         pass
  Result<cli_protocol::Reply> ask(const Contact& contact, const cli_protocol::Request& request,
                                  Nanos wait) const;

  /// Suspends.
  void close();

 private:
  /// Messages on their way to one member.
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
    bool is_over = false;
  };

  void maintain(Link& link);
  Result<Void> connect_and_serve(Link& link);
  void exchange_messages(Transport& transport, Frames& frames, Mailbox& mailbox);

  Lane& lane_;
  const Hooks hooks_;
  const Log log_{"management"};
  std::shared_ptr<const TlsContext> tls_;
  Gfid self_;
  std::map<Gfid, std::shared_ptr<Link>> links_;
  std::map<Gfid, Mailbox*> incoming_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
