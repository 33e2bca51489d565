// The trusted storage pool: which nodes belong together, how a node comes in and goes, and questions
// from node to node. Alone, a node has none of this.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "glusterd/pool/consent.h"
#include "glusterd/pool/links.h"
#include "glusterd/pool/replication.h"
#include "glusterd/settings.h"
#include "glusterd/this_node.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar::glusterd {

class Pool {
 public:
  /// Answers what other members ask, beside the pool's own business. Suspends.
  using Answer = std::function<cli_protocol::Reply(const cli_protocol::Request&)>;

  /// All of them outlive it.
  Pool(Lane& lane, const Settings& settings, Cluster& cluster, FileOps& ops, const ThisNode& node);

  /// Takes up membership, and the configuration as this node knew it last. Suspends.
  /// errors  as Replication::load, TlsContext::load
  Result<Void> load();
  /// Works until close(). Suspends.
  void run(Answer answer);
  void close();

  // --- Who belongs to it

  struct Node {
    Contact contact;
    bool is_connected = false;
    std::string name() const;
  };
  /// The other members; none when this node is alone.
  std::vector<Node> others() const;
  std::optional<Node> find(const Gfid& uuid) const;
  /// The member that the name or address means. Suspends.
  std::optional<Node> find_host(const std::string& host) const;
  /// Whether the configuration can be changed: enough members that decide can be reached.
  bool has_majority() const {
    return !replication_.is_member() || !replication_.leader().is_null();
  }
  /// Members that can be reached, this one included; empty when it is alone.
  std::vector<Gfid> reachable() const;

  /// Calls `listener` when a member was reached, is lost, comes or goes. It does not suspend.
  void on_move(std::function<void()> listener) { moved_ = std::move(listener); }

  /// Takes the host into the pool; `token`: its consent, see Consent. Suspends.
  /// errors  in GlusterFS's words, and what to do
  Outcome<std::string> probe(const std::string& host, const std::string& token);
  /// Suspends. errors  as probe
  Outcome<Void> detach(const Node& node, bool is_forced);
  /// Lets this node be probed for a while; gives what the prober needs.
  Outcome<std::string> consent();

  /// Goes on without the members named, when a majority is gone for good. Suspends.
  Outcome<Void> recover(const std::vector<std::string>& lost);
  /// Forgets the pool: this node is alone again, without volumes. Suspends.
  Outcome<Void> forget();

  // --- Questions from node to node

  /// Suspends. errors  as Links::ask
  Result<cli_protocol::Reply> ask(const Node& node, const cli_protocol::Request& request,
                                  Nanos wait = std::chrono::seconds(60)) const;
  /// Serves a connection that begins with TLS. `ticket` is given up when the peer is a member. Suspends.
  void serve(std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket);

 private:
  struct Visitor;  // one that has connected
  cli_protocol::Reply answer(const cli_protocol::Request& request, Visitor& visitor);
  cli_protocol::Reply answer_member(const cli_protocol::Request& request);
  cli_protocol::Reply invited(const cli_protocol::Request& request, Visitor& visitor);
  cli_protocol::Reply joined(const cli_protocol::Request& request, Visitor& visitor);
  void greet(const cli_protocol::Request& request, Visitor& visitor,
             PendingConnections::TicketPtr ticket);
  const raft::Member* member_of(const std::string& key) const;

  void tell_move() const;
  Outcome<Void> take_in(const std::string& host, const std::string& token);
  Outcome<Void> wait_for(const Contact& contact, const Gfid& id);
  Outcome<Void> check_joinable(const nlohmann::json& args) const;
  void refused(const raft::Member& by, const cli_protocol::Reply& reply);
  void dissolve();
  ClusterState state_alone(bool keeps_volumes) const;
  Contact own_contact() const;

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  FileOps& ops_;
  const ThisNode& node_;
  const std::string directory_;
  const Log log_{"management"};
  std::function<void()> moved_;
  Consent consent_;
  Links links_;
  Replication replication_;
  Answer answer_;
  Mutex changing_;  // membership of this node
  bool is_closing_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
