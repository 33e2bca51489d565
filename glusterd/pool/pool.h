// Pool: the trusted storage pool. It manages membership (probe, detach, replace, recover) and
// requests between nodes. A node that is not in a pool is called standalone. See
// docs/internals/consensus.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "glusterd/pool/channels.h"
#include "glusterd/pool/consensus.h"
#include "glusterd/pool/join_token.h"
#include "glusterd/pool/links.h"
#include "glusterd/settings.h"
#include "glusterd/this_node.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar::glusterd {

/// The sentence that tells an administrator how a reinstalled host returns to the pool.
std::string replace_advice(const std::string& host);

class Pool {
 public:
  /// Handles the requests of other members that the pool does not handle itself. Suspends.
  using Answer = std::function<cli_protocol::Reply(const cli_protocol::Request&)>;

  /// The arguments must outlive this object.
  Pool(Lane& lane, const Settings& settings, Cluster& cluster, FileOps& ops, const ThisNode& node);

  /// Loads this node's certificate, its membership and its last known configuration. Suspends.
  /// errors  as Consensus::load, TlsContext::load
  Result<Void> load();
  /// Runs until close(). Suspends.
  void run(Answer answer);
  void close();
  /// Follows close() when no request to a member is in progress any more. Suspends.
  void close_channels() { channels_.close(); }

  // --- Membership --------------------------------------------------------------------------------

  struct Node {
    Contact contact;
    bool is_connected = false;
    /// See Links::silent_since().
    std::optional<Nanos> silent_since = {};
    std::string name() const;
  };
  /// The other members. Empty on a standalone node.
  std::vector<Node> others() const;
  /// How the other members reach this node. A standalone node has no host names.
  Contact own_contact() const;
  std::optional<Node> find(const Gfid& uuid) const;
  /// Finds a member by host name or address. Suspends.
  std::optional<Node> find_host(const std::string& host) const;
  /// Whether the configuration can be changed: the node is standalone or knows a leader.
  bool has_majority() const { return !consensus_.is_member() || !consensus_.leader().is_null(); }
  /// This node's certificate. It is null until the pool has been opened.
  const std::shared_ptr<const TlsContext>& identity() const { return links_.identity(); }
  /// The UUID of the leader, which a standalone node is itself. Null if no leader is known.
  Gfid leader() const;
  bool is_leader() const { return leader() == cluster_.state().node; }
  /// The UUIDs of the connected members and of this node. Empty on a standalone node.
  std::vector<Gfid> reachable() const;

  /// Calls `listener` when a member connects, disconnects, joins or leaves. It must not suspend.
  void on_peer_change(std::function<void()> listener) { peer_changed_ = std::move(listener); }

  /// Adds the host to the pool. `token` is the host's join token; see JoinToken. Suspends.
  /// errors  GlusterFS's texts, or an explanation with a remedy
  Outcome<std::string> probe(const std::string& host, const std::string& token);
  /// Suspends. errors  as probe
  Outcome<Void> detach(const Node& node, bool is_forced);
  /// Creates a token with which this node can be probed for a limited time.
  Outcome<std::string> issue_join_token();
  /// Lets root on `host` probe this node without a token, once and for a limited time. Suspends.
  Outcome<Void> accept_probe_from(const std::string& host);

  /// Whether a glusterd replies at the node's address that is not this member. Suspends.
  bool is_reinstalled(const Node& node) const;
  /// Adds the host in place of the lost node of that name, and returns the UUID that it takes over.
  /// Suspends. errors  as probe
  Outcome<Gfid> replace(const std::string& host, const std::string& token);

  /// Makes `to` the first host name of the node, which may be this one, and drops `from`. Suspends.
  Outcome<Void> rename(const Gfid& uuid, const std::string& from, const std::string& to);
  /// Whether the node itself answers under that host name. Suspends.
  bool answers_at(const Node& node, const std::string& host) const;

  /// Removes the named members by force after the permanent loss of a majority. Suspends.
  Outcome<Void> recover(const std::vector<std::string>& lost);
  /// Leaves the pool. The node becomes standalone and sets the pool's volumes aside. Suspends.
  Outcome<Void> forget();

  // --- Requests between nodes --------------------------------------------------------------------

  /// Sends a question on the node's channel. Suspends. errors  as Channels::ask
  Result<cli_protocol::Reply> ask(const Node& node, const cli_protocol::Request& request,
                                  Nanos wait = std::chrono::seconds(60)) const;
  /// As ask(), for a step of a command. It uses a new connection, so that a node that already hangs
  /// does not find the request when it recovers. Suspends. errors  as Links::ask
  Result<cli_protocol::Reply> instruct(const Node& node, const cli_protocol::Request& request,
                                       Nanos wait = std::chrono::seconds(60)) const;
  /// Serves a TLS connection from another node. `ticket` is released once the peer proves to be a
  /// member. Suspends.
  void serve(std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket);

 private:
  struct InboundConnection;
  cli_protocol::Reply answer(const cli_protocol::Request& request, InboundConnection& inbound);
  cli_protocol::Reply answer_member(const cli_protocol::Request& request);
  cli_protocol::Reply on_invite(const cli_protocol::Request& request, InboundConnection& inbound);
  cli_protocol::Reply on_join(const cli_protocol::Request& request, InboundConnection& inbound);
  void accept_link(const cli_protocol::Request& request, InboundConnection& inbound,
                   PendingConnections::TicketPtr ticket);
  void accept_channel(InboundConnection& inbound);
  const Contact& cached_contact(const raft::Member& member) const;
  const raft::Member* member_of(const std::string& key) const;

  void notify_peer_change() const;
  void publish_version();
  /// `replaces` is the UUID of the node that the new member replaces, or null.
  Outcome<Void> add_member(const std::string& host, const std::string& token, const Gfid& replaces);
  struct Invitation;
  Outcome<nlohmann::json> invite(const Invitation& invitation, TlsTransport& transport,
                                 Frames& frames) const;
  Outcome<Void> check_consent(const nlohmann::json& args, const TlsTransport& transport) const;
  Outcome<std::string> name_of_prober(const nlohmann::json& args,
                                      const TlsTransport& transport) const;
  Outcome<Void> admit(const Contact& contact, TlsTransport& transport, Frames& frames);
  cli_protocol::Reply on_failed_probe();
  Outcome<Gfid> uuid_to_replace(const std::string& host) const;
  Outcome<Void> remove_replaced(Contact& successor);
  Outcome<Void> take_uuid(const Gfid& uuid);
  Outcome<Void> wait_for(const Contact& contact, const Gfid& id);
  Outcome<Void> check_joinable(const nlohmann::json& args) const;
  void refused(const raft::Member& by, const cli_protocol::Reply& reply);
  void roll_back();
  ClusterState state_alone(bool keeps_volumes) const;

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  FileOps& ops_;
  const ThisNode& node_;
  const std::string directory_;
  const Log log_{"management"};
  std::function<void()> peer_changed_;
  JoinToken join_token_;
  Links links_;
  mutable Channels channels_{lane_, links_};
  /// By member id: the text in raft::Member::about, and what it decodes to.
  mutable std::map<Gfid, std::pair<std::string, Contact>> contacts_;
  Consensus consensus_;
  Answer answer_;
  Mutex changing_;  // serializes changes of this node's membership
  Condition members_changed_;
  bool is_closing_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
