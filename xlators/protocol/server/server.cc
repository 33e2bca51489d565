// protocol/server: start and stop, options, cleanup after a disconnect, and callbacks.
#include "xlators/protocol/server/server.h"

#include <algorithm>

#include "core/process.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "rpc/call_budget.h"

namespace ashlar::server {
namespace {

TransportOptions transport_options(const Options& options) {
  TransportOptions out;
  if (auto family = parse_address_family(options.address_family)) out.family = *family;
  out.keepalive = options.keepalive;
  out.keepalive_idle_s = options.keepalive_time;
  out.keepalive_interval_s = options.keepalive_interval;
  out.keepalive_count = options.keepalive_count;
  out.outage_s = out.user_timeout_s = static_cast<int>(options.user_timeout.count);
  out.window_bytes = static_cast<int>(std::min<std::uint64_t>(options.window.bytes, 1 << 30));
  out.listen_backlog = options.listen_backlog;
  out.socket_mode = 0666;  // as with TCP, the auth options decide which clients are admitted
  return out;
}

std::shared_ptr<TlsCredentials> certificates_for(const Options& options, const TlsOptions& tls) {
  if (options.credential.empty()) return credentials_of(tls);
  std::shared_ptr<TlsCredentials> own = TlsCredentials::of_file(options.credential);
  own->for_others = credentials_of(tls);
  return own;
}

/// The volume's id is an option of the io-stats or posix translator below.
std::string find_volume_id(const GraphSpec& spec) {
  for (const XlatorSpec& one : spec)
    if (auto id = one.options.find("volume-id"); id != one.options.end()) return id->second;
  return {};
}

}  // namespace

Server::Server(Setup setup, Options options)
    : Xlator(std::move(setup)), options_(std::move(options)) {}

Server::~Server() = default;

Result<Endpoint> Server::endpoint_from_options() const {
  TRY_VOID(check_transport_type(options_.transport_type));
  TRY_VOID(parse_address_family(options_.address_family));
  if (options_.transport_type == "sim") return Endpoint::sim(options_.sim_name);
  if (!options_.listen_path.empty() || options_.transport_type == "unix")
    return Endpoint::unix_socket(options_.listen_path);
  if (options_.transport_type == "rdma")
    return Endpoint::rdma(options_.bind_address,
                          options_.rdma_port ? options_.rdma_port : options_.listen_port);
  return Endpoint::tcp(options_.bind_address, options_.listen_port);
}

/// With transport "tcp,rdma" a failure of RDMA is not fatal. A client that wants RDMA gets the
/// error when it asks for the brick's port.
Result<Void> Server::listen(const Endpoint& wanted) {
  // Volfiles name an address family for tcp only.
  const bool has_family = raw_options_.contains("transport.address-family");
  if (wanted.kind == Endpoint::Kind::rdma && !has_family)
    rpc_->transport_options().family = AddressFamily::any;
  TRY(endpoint_, rpc_->listen(wanted));
  log_.info("listening at {}", describe(endpoint_));
  if (!options_.transport_type.contains(',')) return Void{};
  const Result<Endpoint> second =
      rpc_->listen(Endpoint::rdma(options_.bind_address, options_.rdma_port));
  if (second)
    log_.info("listening at {}", describe(*second));
  else
    log_.error("clients reach this brick over tcp only: {}", describe(second.error()));
  return Void{};
}

Result<Void> Server::open_request_log() {
  const Result<Void> opened = request_log_.open(options_.request_log, boot_id_);
  if (opened) return opened;
  log_.warning(
      "cannot use {}, so clients cannot learn the outcome of their last requests if this process "
      "crashes: {}",
      options_.request_log, describe(opened.error()));
  return request_log_.open("", boot_id_);
}

Result<Void> Server::init() {
  if (children().empty()) return raise(Errno::inval, "protocol/server needs a subvolume");
  for (const XlatorSpec& one : graph().spec())
    if (one.name == name()) raw_options_ = one.options;
  volume_id_ = find_volume_id(graph().spec());
  boot_id_ = boot_id(lane());
  TRY_VOID(open_request_log());
  overdue_generation_ = options_.generation;
  added_replicas_.follow(options_.replicas, options_.generation);
  inodes().set_lru_max(options_.inode_lru_limit);
  TRY(const std::vector<qos::Rule> rules, qos::decode_rules(options_.qos_rules));
  throttle_.configure(rules);
  TRY(PeerBricks peers, parse_peer_bricks(options_.relay_peers, options_.replicas));
  TRY_VOID(check_partner(options_));
  TRY(const Endpoint wanted, endpoint_from_options());
  const ConnectionOptions connection_options{.outstanding_max = options_.outstanding_limit};
  TRY(tls_, load_options<TlsOptions>(raw_options_, name()));
  TransportOptions to_clients = transport_options(options_);
  to_clients.tls = certificates_for(options_, tls_);
  to_clients.may_connect = [this](const PeerAddress& peer) { return may_connect(peer); };
  TRY(rules_, admission::Rules::decode(options_.admission_rules));
  watch_expiry();
  rpc_ = std::make_unique<RpcServer>(lane(), name(), connection_options, to_clients);
  rpc_->add(fops_);
  rpc_->add(handshake_);
  rpc_->add(local_links_);
  rpc_->add(relay_);
  configure_relay(std::move(peers));
  start_lead();
  stall_watch_.set_timeout(std::chrono::seconds(options_.lag_timeout.count));
  stall_watch_.start();
  checkpoints_.restrict_to(options_.checkpoints);
  checkpoints_.start();
  if (wanted.kind == Endpoint::Kind::tcp || wanted.kind == Endpoint::Kind::rdma)
    rpc_->limit_pending({.count_max = 2048, .timeout = std::chrono::minutes(1)});
  return listen(wanted);
}

void Server::fini() {
  is_stopping_ = true;
  if (lead_) lead_->begin_stop();
  if (rpc_) rpc_->stop();
  if (lead_) lead_->stop();
  rpc_.reset();
  checkpoints_.stop();
  relay_.stop();
}

/// The brick logs in to its peers with the credentials that it expects from them.
PeerLink::Settings Server::link_settings() const {
  const auto option = [&](const std::string& key) {
    const auto found = raw_options_.find(key);
    return found == raw_options_.end() ? std::string() : found->second;
  };
  PeerLink::Settings links;
  links.username = option("auth.login." + auth_name(*children().front()) + ".allow");
  links.password = option("auth.login." + links.username + ".password");
  links.transport = transport_options(options_);
  links.transport.connect_timeout = std::chrono::seconds(5);
  links.transport.tls = rpc_->transport_options().tls;
  if (!options_.credential.empty() && rules_.mode == admission::Mode::open)
    links.transport.tls = rpc_->transport_options().tls->for_others;
  if (!options_.allow_insecure)
    links.transport.local_port = TransportOptions::LocalPort::privileged;
  if (options_.transport_type == "sim") links.sim_name = options_.sim_name;
  links.is_rdma = options_.transport_type == "rdma";
  links.management_port = options_.management_port;
  return links;
}

void Server::configure_relay(PeerBricks peers) {
  const bool is_arbiter = std::ranges::count(graph().spec(), "features/arbiter", &XlatorSpec::type);
  relay_.configure({std::move(peers), link_settings(), is_arbiter});
}

Result<Void> Server::reconfigure(const OptionMap& options) {
  TRY(Options changed, load_options<Options>(options, name()));
  TRY(const TlsOptions tls, load_options<TlsOptions>(options, name()));
  TRY(const std::vector<qos::Rule> rules, qos::decode_rules(changed.qos_rules));
  TRY(PeerBricks peers, parse_peer_bricks(changed.relay_peers, changed.replicas));
  TRY_VOID(check_partner(changed));
  // A node that has left its pool serves no rules any more, and that must not open the brick.
  if (!changed.admission_rules.empty()) {
    TRY(rules_, admission::Rules::decode(changed.admission_rules));
  }
  throttle_.configure(rules);
  if (tls != tls_ || changed.credential != options_.credential)
    rpc_->transport_options().tls = certificates_for(changed, tls);
  if (tls.is_enabled && !tls_.is_enabled) refuse_plain_connections();
  tls_ = tls;
  const Options before = std::exchange(options_, std::move(changed));
  // A name service that fails during a change of other options must not disconnect anybody.
  const bool has_other_rules = options_.admission_rules != before.admission_rules;
  const bool has_other_auth = has_other_rules || !have_same_auth(raw_options_, options);
  raw_options_ = options;
  added_replicas_.follow(options_.replicas, options_.generation);
  if (options_.replicas != before.replicas)
    nursery_.spawn([this] { added_replicas_.load_and_store(*children().front()); });
  follow_generation(before.generation);
  disconnect_misplaced_clients();
  enforce_rules();
  watch_expiry();
  inodes().set_lru_max(options_.inode_lru_limit);
  groups_.clear();
  stall_watch_.set_timeout(std::chrono::seconds(options_.lag_timeout.count));
  checkpoints_.restrict_to(options_.checkpoints);
  configure_relay(std::move(peers));
  configure_lead();
  rpc_->connection_options().outstanding_max = options_.outstanding_limit;
  rpc_->for_each(
      [&](Connection& connection) { connection.set_outstanding_max(options_.outstanding_limit); });
  if (options_.dynamic_auth && has_other_auth)
    nursery_.spawn([this] { check_sessions_again(); });
  else if (has_other_rules)
    nursery_.spawn([this] { relay_.check_bricks_again(); });
  return Void{};
}

/// The clients reconnect at once, with TLS if client.ssl was changed as well.
void Server::refuse_plain_connections() {
  rpc_->for_each([&](Connection& connection) {
    if (!connection.peer().host.empty() && !connection.peer().certified_name)
      connection.close(Error(Errno::acces, name(), "server.ssl was switched on"));
  });
}

/// Disconnects the clients that the current auth options no longer admit.
void Server::check_sessions_again() {
  if (!rpc_) return;  // the brick has ended meanwhile
  std::vector<ConnectionPtr> all;
  rpc_->for_each([&](Connection& connection) { all.emplace_back(&connection); });
  for (const ConnectionPtr& connection : all) {
    auto* session = connection->state<Session>();
    if (!session || session->is_lost) continue;
    const Authorization authorization =
        authorize(*connection, *session, auth_name(*session->brick));
    // The session may have ended meanwhile.
    if (authorization.is_allowed || !connection->is_open()) continue;
    refuse_host(connection->peer(), authorization);
    log_.warning("client {} from {} is not allowed any more, disconnecting", session->client->uid(),
                 connection->peer().text);
    post_client_event("CLIENT_AUTH_REJECT", *connection, *session);
    connection->close(Error(Errno::acces, name(), "the auth options changed"));
  }
  relay_.check_bricks_again();
}

void Server::map_identity(Session& session, Call& call) {
  if (options_.manage_gids) groups_.set_groups(call, options_.gid_timeout);
  const bool is_squashed =
      session.link->squashes_root || must_squash(options_, session.is_trusted, call.pid);
  if (is_squashed) squash(options_, call);
  // The client's kernel has checked another identity than the one that counts here.
  if (is_squashed || options_.manage_gids) call.time_flags &= ~caller_flags::privileges;
}

std::unexpected<Error> Server::refuse_blocked_lock(const Session& session) const {
  log_.warning("refused a lock request of client {}: too many lock requests are waiting",
               session.client->uid());
  return raise(Errno::nolck, "too many lock requests are waiting on the brick");
}

// --- Losing a client ----------------------------------------------------------------------------

/// Releases what a disconnected client held: first its locks, so that other clients can proceed,
/// then its open files, each with the flush that the client can no longer send.
/// The client's requests must end first. On a slow disk a change could otherwise still be in
/// progress after the next lock holder has read the file.
void Server::lost(Connection& connection) {
  constexpr Nanos drain_timeout = std::chrono::seconds(90),
                  pause_max = std::chrono::milliseconds(50);
  auto* session = connection.state<Session>();
  if (!session) return;
  session->is_lost = true;
  // Nobody awaits the replies, so a change that is still waiting for another client must not begin.
  for (const CallInProgress* at = session->calls; at; at = at->next())
    at->call().deadline = lane().now();
  throttle_.wake();
  Nanos end = lane().now() + drain_timeout;
  const auto unfinished = [&] {
    return connection.calls_in_progress() + session->throttled + session->exempted;
  };
  for (Nanos pause = std::chrono::milliseconds(1);
       unfinished() > 0 && !is_stopping_ && lane().now() < end;
       pause = std::min(2 * pause, pause_max)) {
    const std::size_t before = unfinished();
    this_fiber::sleep_for(pause);
    // Heal begins when a stall ends, and a request that it has held up must not follow that heal.
    if (unfinished() < before || stall_watch_.is_stalled()) end = lane().now() + drain_timeout;
  }
  log_.info("disconnecting client {} from {}", session->client->uid(), connection.peer().text);
  post_client_event("CLIENT_DISCONNECT", connection, *session);
  graph().client_gone(*session->client);
  for (FdPtr& fd : session->fds.take_all()) {
    if (!fd->inode()->is_dir()) {
      Call call{.client = session->client};
      Flush flush{.fd = fd};
      // Best effort: the client is gone, so a failure can only be logged.
      if (auto flushed = session->brick->fop(call, flush);
          !flushed && flushed.error() != Errno::nosys)
        log_.debug("flush of {}: {}", fd->gfid().text(), describe(flushed.error()));
    }
  }
}

/// Calls that were in progress when the connection broke may have taken locks since.
void Server::ended(Connection& connection) {
  if (lead_) lead_->release(connection);
  if (auto* session = connection.state<Session>()) {
    session->fds.take_all();
    graph().client_gone(*session->client);
    if (session->log_row) request_log_.detach(*session->log_row);
    if (auto found = identities_.find(session->identity); --found->second == 0)
      identities_.erase(found);
    if (auto found = mount_epochs_.find(session->mount_epoch); --found->second == 0)
      mount_epochs_.erase(found);
    session_ended_.notify_all();
  }
}

// --- Callbacks ----------------------------------------------------------------------------------

template <class M>
void Server::send_callback(const Client* client, std::uint32_t procedure, const M& message) {
  if (!rpc_) return;
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    if (!session || session->is_lost || (client && session->client.get() != client)) return;
    // A subdirectory mount has locked its directory under the gfid of the root.
    if constexpr (AnyOf<M, msg::InodelkContentionBody, msg::EntrylkContentionBody>)
      if (session->subdir && message.gfid == session->subdir->gfid()) {
        M for_root = message;
        for_root.gfid = Gfid::root();
        connection.post_message(msg::programs::callback, procedure, for_root);
        return;
      }
    connection.post_message(msg::programs::callback, procedure, message);
  });
}

namespace {

msg::CacheInvalidationBody body_of(const CacheInvalidation& event) {
  return {.gfid = event.gfid.text(),
          .flags = event.flags,
          .expire_time_attr = event.expire_time_s,
          .stat = event.stat,
          .parent_stat = event.parent_stat,
          .oldparent_stat = event.oldparent_stat,
          .xdata = {event.xdata}};
}
msg::RecallLeaseBody body_of(const RecallLease& event) {
  return {.gfid = event.gfid, .lease_type = event.lease_type};
}
msg::InodelkContentionBody body_of(const InodelkContention& event) {
  return {.gfid = event.gfid, .flock = event.flock, .pid = event.pid, .domain = event.domain};
}
msg::EntrylkContentionBody body_of(const EntrylkContention& event) {
  return {.gfid = event.gfid,
          .type = event.type,
          .pid = event.pid,
          .name = event.name,
          .domain = event.domain};
}

}  // namespace

void Server::report_retired_source(const Inode& file) {
  if (!rpc_) return;
  CacheInvalidation event{.gfid = file.gfid()};
  event.xdata.set_int(retired_source::key, 1);
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    if (session && is_ashlar(session->kind) && !session->is_lost && session->fds.has_open(file))
      connection.post_message(msg::programs::callback, msg::cache_invalidation, body_of(event));
  });
}

void Server::notify(Xlator&, const Event& event) {
  std::visit(
      [&]<class E>(const E& one) {
        if constexpr (AnyOf<E, RecallLease, InodelkContention>) throttle_.exempt(one);
        if constexpr (AnyOf<E, InodelkContention, EntrylkContention>)
          record_contention(one.client.get());
        if constexpr (std::same_as<E, ChildUp> || std::same_as<E, ChildDown>) {
          const bool is_up = std::same_as<E, ChildUp>;
          if (std::exchange(child_is_up_, is_up) != is_up)
            send_callback(nullptr, is_up ? msg::child_up : msg::child_down, msg::Empty{});
          notify_parents(event);
        } else if constexpr (std::same_as<E, CacheInvalidation>) {
          if (one.xdata.contains(name_votes::decision_due_key))
            return stall_watch_.request_decision();
          if (one.xdata.contains(lag::heal_due)) return stall_watch_.wake_heal_daemons();
          send_callback(one.client.get(), msg::cache_invalidation, body_of(one));
        } else if constexpr (std::same_as<E, RecallLease>) {
          send_callback(one.client.get(), msg::recall_lease, body_of(one));
        } else if constexpr (std::same_as<E, InodelkContention>) {
          send_callback(one.client.get(), msg::inodelk_contention, body_of(one));
        } else if constexpr (std::same_as<E, EntrylkContention>) {
          send_callback(one.client.get(), msg::entrylk_contention, body_of(one));
        } else {
          notify_parents(event);
        }
      },
      event);
}

Result<Getxattr::Reply> Server::fop(Call& call, Getxattr& op) {
  if (op.name_ == seal::is_set.text) {
    Getxattr::Reply reply;
    reply.dict.set_int(seal::is_set, seal_.is_set() ? 1 : 0);
    return reply;
  }
  if (op.name_ != qos::counters.text) return next(call, op);
  return Getxattr::Reply{.dict = throttle_.counters()};
}

void Server::dump(StateDump& out) const {
  out.section("xlator.protocol.server." + name());
  out.value("listening-at", describe(endpoint_));
  out.value("disk-stalled", stall_watch_.is_stalled() ? 1 : 0);
  relay_.dump(out);
  if (lead_) lead_->dump(out);
  if (!rpc_) return;
  out.value("connections", rpc_->connection_count());
  const CallBudget& budget = *rpc_->connection_options().budget;
  out.value("connections-waiting-for-budget", budget.waiting_connections());
  out.value("working-calls", budget.used(CallState::working).calls);
  out.value("working-bytes", budget.used(CallState::working).bytes);
  out.value("blocked-locks", budget.used(CallState::blocked_lock).calls);
  int number = 0;
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    const std::string key = fmt::format("client.{}.", number++);
    out.value(key + "peer", connection.peer().text);
    out.value(key + "calls-at-work", connection.calls_served());
    if (!session) return;
    out.value(key + "uid", session->client->uid());
    out.value(key + "open-fds", session->fds.size());
    out.value(key + "op-version", session->op_version);
    out.value(key + "subdir", session->subdir_path);
    out.value(key + "admitted-by", std::string(session->proof));
  });
}

std::vector<ConnectedClient> Server::connected_clients() const {
  std::vector<ConnectedClient> clients;
  if (!rpc_) return clients;
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    if (!session || session->is_lost) return;
    ConnectedClient& client = clients.emplace_back();
    client.address = connection.peer().text;
    client.uid = session->client->uid();
    client.process = session->process_name;
    client.op_version = session->op_version;
    client.bytes_received = connection.bytes_received();
    client.bytes_sent = connection.outgoing().bytes_sent();
    client.fd_numbers = session->fds.capacity();
    client.first_free_fd = session->fds.lowest_free();
    for (std::size_t number = 0; number < session->fds.capacity(); ++number) {
      const auto signed_number = static_cast<std::int64_t>(number);
      if (const FdPtr fd = session->fds.find(signed_number))
        client.fds.push_back({.number = signed_number, .pid = fd->pid(), .flags = fd->flags()});
    }
    if (session->is_reopening) client.calls.push_back({.fop = reopening_call});
    if (session->lacks_thin_arbiter)
      client.calls.push_back({.fop = thin_arbiter_report::connecting_call});
    for (const CallInProgress* at = session->calls; at; at = at->next()) {
      const Call& call = at->call();
      client.calls.push_back(
          {.uid = call.uid, .gid = call.gid, .pid = call.pid, .id = call.id, .fop = at->fop()});
    }
  });
  return clients;
}

}  // namespace ashlar::server
