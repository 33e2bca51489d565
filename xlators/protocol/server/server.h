// The translator protocol/server, which serves a brick's graph to clients.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/connected_client.h"
#include "core/graph.h"
#include "core/xlator.h"
#include "protocol/brick/path_heal.h"
#include "protocol/keys.h"
#include "rpc/server.h"
#include "rpc/shm/link.h"
#include "rpc/tls/options.h"
#include "xlators/protocol/server/added_replicas.h"
#include "xlators/protocol/server/auth.h"
#include "xlators/protocol/server/checkpoint_notices.h"
#include "xlators/protocol/server/identity.h"
#include "xlators/protocol/server/lead/lead.h"
#include "xlators/protocol/server/options.h"
#include "xlators/protocol/server/refusals.h"
#include "xlators/protocol/server/relay/relay.h"
#include "xlators/protocol/server/request_log.h"
#include "xlators/protocol/server/seal.h"
#include "xlators/protocol/server/session.h"
#include "xlators/protocol/server/stall_watch.h"
#include "xlators/protocol/server/throttle.h"

namespace ashlar::server {

class Server;

/// File operations v400 for clients with a Session.
class FopProgram final : public Program {
 public:
  explicit FopProgram(Server& server)
      : Program(msg::programs::glfs4, "GlusterFS 4.x v1"), server_(server) {}
  void serve(IncomingCall& call) override;
  Split split(std::uint32_t procedure, std::span<const std::byte> arguments) const override;
  std::size_t reply_bytes(std::uint32_t procedure,
                          std::span<const std::byte> arguments) const override;
  void connection_lost(Connection& connection) override;
  void connection_ended(Connection& connection) override;

 private:
  Server& server_;
};

/// The handshake program. Its SETVOLUME creates the Session.
class HandshakeProgram final : public Program {
 public:
  explicit HandshakeProgram(Server& server)
      : Program(msg::programs::handshake, "GlusterFS Handshake"), server_(server) {}
  void serve(IncomingCall& call) override;

 private:
  Server& server_;
};

/// protocol/server: serves the brick below it to clients.
///
/// Place    top of a brick graph; one child, the brick.
/// Promise  a client's fds and leases are released when its connection ends, and so are its locks,
///          except for those with lock_keys::keep.
class Server final : public Xlator,
                     public ClientSource,
                     public RefusalSource,
                     public admission::Enforcer,
                     public path_heal::Requester {
 public:
  using Options = server::Options;
  Server(Setup setup, Options options);
  ~Server() override;

  Result<Void> init() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;
  std::vector<ConnectedClient> connected_clients() const override;
  std::vector<RefusedClient> refused_clients() const override {
    return refusals_.list(lane().now());
  }
  std::vector<RefusedClient> refused_hosts() const override {
    return refused_hosts_.list(lane().now());
  }
  const admission::Rules& rules() const override { return rules_; }
  std::uint64_t volume_version() const override {
    return generation::Generation::parse(options_.generation).version;
  }
  std::vector<Visitor> visitors() const override;
  void set_path_healer(Healer healer) override { heal_path_ = std::move(healer); }
  using Xlator::fop;
  /// Answers qos::counters. The requests of clients do not pass here.
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  /// Answers lag::check_ipc with lag::silent_clients, and glusterd's requests about the lead.
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;

  const Options& options() const { return options_; }
  /// Where it listens; for tests with port 0.
  const Endpoint& endpoint() const { return endpoint_; }

  // For the programs:

  /// Serves one SETVOLUME. Suspends.
  msg::SetvolumeReply set_volume(Connection& connection, const Dict& dict);
  /// Disconnects a client whose request has shown its release, and refuses its next handshakes.
  Error expel_earlier_release(Connection& connection, const Session& session);
  /// The error for a lock request that would have to wait while too many others do.
  std::unexpected<Error> refuse_blocked_lock(const Session& session) const;
  /// Maps the caller's ids and groups as the options want. May suspend (group look-up).
  void map_identity(Session& session, Call& call);
  void lost(Connection& connection);
  void ended(Connection& connection);
  /// Makes sure that the brick notices if this client vanishes.
  void watch_client(Connection& connection, Session& session);
  /// Serves a client's lag::check_ipc. Suspends.
  Result<Ipc::Reply> serve_check(Call& call, Ipc& op);
  /// Answers late_clients::query_ipc.
  Ipc::Reply find_late_client(const Ipc& query);
  const AddedReplicas& added_replicas() const { return added_replicas_; }
  StallWatch& stall_watch() { return stall_watch_; }
  CheckpointNotices& checkpoints() { return checkpoints_; }
  Throttle& throttle() { return throttle_; }
  Seal& seal() { return seal_; }
  RequestLog& request_log() { return request_log_; }
  Relay& relay() { return relay_; }
  /// Null unless the brick has a directory.
  Lead* lead() { return lead_.get(); }
  /// Serves a request of protocol/cluster/lead.h. `client` is null for glusterd. Suspends.
  Result<Ipc::Reply> serve_lead(Connection* client, const Ipc& op);
  std::uint64_t new_call_id() { return ++last_call_id_; }
  /// Tells the clients that have the file open that it has got the mode of a linkto file.
  /// cost  a pass over all open files
  void report_retired_source(const Inode& file);
  /// Counts the files that have got that mode.
  std::uint64_t& retired_sources() { return retired_sources_; }

 private:
  struct Admitted {
    std::string_view proof;
    bool has_grant = false, is_read_only = false, squashes_root = false;
  };
  /// The one decision by the pool's rules. The auth options can restrict it further.
  /// errors  the refusals of protocol/credentials/admission.h
  Result<Admitted> admit(const Applicant& applicant, bool has_password) const;
  /// As above, and gives the session its rights.
  Result<Void> admit(Connection& connection, Session& session) const;
  bool is_node(const Applicant& applicant) const;
  /// Disconnects the clients that the rules no longer admit.
  void enforce_rules();
  void watch_expiry();

  Result<Endpoint> endpoint_from_options() const;
  Result<Void> listen(const Endpoint& wanted);
  Result<Void> greet(Connection& connection, const Dict& dict, Dict& answer);
  Result<Void> check_request(const Dict& dict, Xlator*& brick) const;
  Result<Void> check_release(const Connection& connection, const Dict& dict, Session& session);
  Error refuse(const Session& session, RefusedClient::Cause cause, Error error);
  Result<Void> open_request_log();
  void offer_request_log(Session& session, Dict& answer);
  /// errors  nxio: the peer means another brick
  Result<Void> check_brick_id(const Dict& request) const;
  Result<Void> check_place(const Session& session) const;
  void disconnect_misplaced_clients();
  Result<Void> find_subdir(Session& session);
  Result<Void> find_or_heal_subdir(Session& session);
  Result<Void> fence(const Connection& connection, const std::string& identity);
  Result<Void> fence_predecessors(const Session& successor);
  Authorization authorize(Connection& connection, Session& session, std::string_view brick) const;
  std::string refuse_host(const PeerAddress& peer, const Authorization& refused);
  Result<Void> check_access(Connection& connection, const Dict& dict, Session& session,
                            Dict& answer);
  bool may_connect(const PeerAddress& peer);
  bool is_brick_of_volume(const Applicant& applicant) const;
  PeerLink::Settings link_settings() const;
  void configure_relay(PeerBricks peers);
  // lead/requests.cc
  static Result<Void> check_partner(const Options& options);
  void start_lead();
  void configure_lead();
  Result<std::string> answer_partner(Connection& connection, std::uint32_t procedure,
                                     std::string_view message);
  void post_client_event(const char* event, const Connection& connection,
                         const Session& session) const;
  void describe_generation(Dict& notice) const;
  void announce_generation();
  Result<Void> await_new_replicas(const Dict& request);
  void follow_generation(const std::string& before);
  void record_contention(const Client* holder);
  Nanos silence_max(const Session& session) const;
  void follow_client(Connection& connection);
  void end_closed_session(std::int64_t number);
  void check_sessions_again();
  void refuse_plain_connections();
  template <class M>
  void send_callback(const Client* client, std::uint32_t procedure, const M& message);
  std::string auth_name(const Xlator& brick) const { return brick.name(); }

  Options options_;
  OptionMap raw_options_;  ///< As the volfile has them, for those that carry a brick's name.
  TlsOptions tls_;
  admission::Rules rules_;
  bool watches_expiry_ = false;
  Endpoint endpoint_;
  FopProgram fops_{*this};
  HandshakeProgram handshake_{*this};
  LocalLinkProgram local_links_;
  std::unique_ptr<RpcServer> rpc_;
  GroupCache groups_;
  Throttle throttle_{*this};
  StallWatch stall_watch_{*this, nursery_, rpc_};
  CheckpointNotices checkpoints_{*this, nursery_, rpc_};
  Relay relay_{lane(), name(), std::bind_front(&Server::is_brick_of_volume, this),
               std::bind_front(&Server::check_brick_id, this),
               std::bind_front(&Server::answer_partner, this)};
  std::unique_ptr<Lead> lead_;
  Seal seal_;
  Refusals refusals_{std::chrono::seconds(30)};    // by Session::identity
  Refusals refused_hosts_{std::chrono::hours(1)};  // by address
  Healer heal_path_;                               ///< Empty unless glusterd manages the volume.
  RequestLog request_log_;
  std::string volume_id_;
  std::string boot_id_;
  AddedReplicas added_replicas_;
  std::string overdue_generation_;  ///< See generation::overdue.
  /// The number of sessions for each Session::identity. A session counts until its last call ends.
  std::map<std::string, int> identities_;
  /// The same for each Session::mount_epoch.
  std::map<std::pair<std::string, std::int64_t>, int> mount_epochs_;
  Condition session_ended_, generation_changed_;
  std::uint64_t last_call_id_ = 0, retired_sources_ = 0;
  bool child_is_up_ = true;
  bool is_stopping_ = false;
};

}  // namespace ashlar::server
