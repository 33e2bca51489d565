// Finds the brick, performs the handshake, and reports the connection's state to the parents.
#include <algorithm>
#include <ranges>

#include "core/graph/graph_walk.h"
#include "core/process.h"
#include "core/text/name_text.h"
#include "protocol/brick/brick_id.h"
#include "protocol/cluster/generation.h"
#include "protocol/fops/server_clock.h"
#include "protocol/peer_level.h"
#include "rpc/shm/link.h"
#include "rpc/tls/secure_access.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

constexpr std::int64_t op_version = 100000;  // of GlusterFS 10
constexpr std::string_view client_version = "10.3";
/// The origin of the error for a brick that answers, but must not be used.
constexpr std::string_view unfit_brick = "handshake";
/// The origin of a refusal whose text has the remedy.
constexpr std::string_view refusing_volume = "brick";
constexpr Nanos handshake_time = std::chrono::seconds(lag::default_ping_timeout_s);
constexpr Nanos default_reconnect_wait = std::chrono::seconds(42);

/// Asks the peer for the list of RPC programs that it serves.
Result<msg::DumpReply> ask_programs(Connection& connection) {
  return connection.ask<msg::DumpReply>(msg::programs::dump, msg::dump_dump, msg::DumpRequest{},
                                        connection.lane().now() + handshake_time);
}

bool serves(const msg::DumpReply& dump, msg::ProgramId id) {
  return std::ranges::any_of(dump.programs, [&](const msg::DumpProgram& one) {
    return one.prognum == id.number && one.progver == id.version;
  });
}

bool is_redundant_type(std::string_view type) {
  return type == "cluster/replicate" || type == "cluster/afr" || type == "cluster/disperse" ||
         type == "cluster/ec";
}

const Xlator* redundant_ancestor(const Xlator& xlator) {
  for (const Xlator* parent : xlator.parents()) {
    if (is_redundant_type(parent->type())) return parent;
    if (const Xlator* above = redundant_ancestor(*parent)) return above;
  }
  return nullptr;
}

}  // namespace

// --- Life ---------------------------------------------------------------------------------------

Result<Void> ProtocolClient::init() {
  for (const XlatorSpec& one : graph().spec())
    if (one.name == name()) raw_options_ = one.options;
  TRY_VOID(check_transport_type(options_.transport_type));
  TRY(tls_, load_options<TlsOptions>(raw_options_, name()));
  TRY_VOID(parse_address_family(options_.address_family));
  if (options_.remote_host.empty() && options_.connect_path.empty())
    return raise(Errno::inval, "option remote-host is missing: name the brick's host");
  if (options_.remote_subvolume.empty())
    return raise(Errno::inval, "option remote-subvolume is missing: name the brick's path");
  context_id_ = lane().new_gfid();
  const auto leaves = leaves_below(graph().top());
  const auto own = std::ranges::find(leaves, this);
  offsets_ = {static_cast<std::uint64_t>(own - leaves.begin()), leaves.size()};
  set_ = redundant_ancestor(*this);
  is_redundant_ = set_ != nullptr;
  lost_at_ = lane().now();
  rpc_ = std::make_unique<RpcClient>(
      lane(), name(),
      RpcClient::Hooks{
          .find = [this] { return find_brick(); },
          .greet = [this](Connection& connection) { return greet(connection); },
          .up = [this](Connection& connection) { went_up(connection); },
          .down = [this](const Error& reason) { went_down(reason); },
          .failed = [this](const Error& error) { return attempt_failed(error); },
      });
  rpc_->add(callbacks_);
  TransportOptions to_brick = transport_options();
  to_brick.tls = choose_certificates();
  rpc_->start(connection_options(), to_brick);
  return Void{};
}

void ProtocolClient::fini() {
  is_stopping_ = true;
  if (rpc_) rpc_->stop();
  session_ = {};
  counts_.disconnected();
  checkpoints_.release_all();
  unsynced_.stop();
}

Result<Void> ProtocolClient::reconfigure(const OptionMap& options) {
  TRY(Options changed, load_options<Options>(options, name()));
  TRY_VOID(check_transport_type(changed.transport_type));
  TRY(const TlsOptions tls, load_options<TlsOptions>(options, name()));
  if (changed.credential.empty()) changed.credential = options_.credential;
  const bool has_tls_changed = tls.is_enabled != tls_.is_enabled;
  const bool has_other_files = tls != tls_ || changed.credential != options_.credential;
  tls_ = tls;
  const bool elsewhere = changed.remote_host != options_.remote_host ||
                         changed.remote_subvolume != options_.remote_subvolume ||
                         !brick_id::may_be_same(changed.brick_id, options_.brick_id) ||
                         changed.remote_port != options_.remote_port ||
                         changed.transport_type != options_.transport_type;
  if (options_.is_switching) volfile_due_ = lane().now() + generation::grace;
  options_ = std::move(changed);
  raw_options_ = options;
  if (has_other_files) rpc_->transport_options().tls = choose_certificates();
  rpc_->connection_options() = connection_options();
  rpc_->transport_options().outage_s = transport_options().outage_s;
  if (const ConnectionPtr& connection = rpc_->connection()) {
    connection->set_timeouts(connection_options().ping_timeout, connection_options().frame_timeout);
    lag_.watch(*connection);
    if (elsewhere) connection->close(Error(Errno::notconn, name(), "the brick has moved"));
    if (has_tls_changed) connection->close(Error(Errno::notconn, name(), "client.ssl has changed"));
  }
  enforce_generation(true);
  return Void{};
}

std::vector<ProtocolClient*> ProtocolClient::all_bricks() const {
  std::vector<ProtocolClient*> bricks;
  for (Xlator* xlator : translators_of(graph()))
    // NOLINTNEXTLINE(*-static-cast-downcast): the type name identifies the class
    if (xlator->type() == type()) bricks.push_back(static_cast<ProtocolClient*>(xlator));
  return bricks;
}

/// Sets credential_, and returns the certificates for the connections to the brick.
std::shared_ptr<TlsCredentials> ProtocolClient::choose_certificates() {
  if (options_.credential.empty()) return credentials_of(tls_);
  credential_ = TlsCredentials::of_file(options_.credential);
  if (options_.password.empty() || tls_.is_enabled) return credential_;
  std::shared_ptr<TlsCredentials> of_node = TlsCredentials::of_file(options_.credential);
  of_node->spares_own_host = true;
  return of_node;
}

/// A process of a node may not have followed its volfile when the pool was secured. It then uses
/// the node's credential from the next attempt on. Suspends.
Error ProtocolClient::refused(Errno refusal) {
  if (refusal != admission::missing || credential_ || options_.password.empty() ||
      !offload_brief(admission::has_node_credential))
    return admission::explain(refusal, options_.credential);
  options_.credential = admission::node_credential;
  rpc_->transport_options().tls = choose_certificates();
  return {Errno::again, name(), "the pool has been secured"};
}

TransportOptions ProtocolClient::transport_options() const {
  TransportOptions out;
  if (auto family = parse_address_family(options_.address_family)) out.family = *family;
  out.keepalive = options_.keepalive;
  out.keepalive_idle_s = options_.keepalive_time;
  out.keepalive_interval_s = options_.keepalive_interval;
  out.keepalive_count = options_.keepalive_count;
  out.user_timeout_s = static_cast<int>(options_.user_timeout.count);
  out.outage_s = static_cast<int>(options_.ping_timeout.count);
  out.window_bytes = static_cast<int>(std::min<std::uint64_t>(options_.window.bytes, 1 << 30));
  out.local_port = options_.bind_insecure ? TransportOptions::LocalPort::unprivileged
                                          : TransportOptions::LocalPort::privileged;
  return out;
}

ConnectionOptions ProtocolClient::connection_options() const {
  return {.outstanding_max = 0,
          .ping_timeout = std::chrono::seconds(options_.ping_timeout.count),
          .frame_timeout = std::chrono::seconds(options_.frame_timeout.count)};
}

Nanos ProtocolClient::reconnect_wait() const {
  if (options_.reconnect_wait >= 0) return std::chrono::seconds(options_.reconnect_wait);
  return is_redundant_ ? Nanos(0) : default_reconnect_wait;
}

/// How long requests wait after the loss of a connection on which the brick had been silent for
/// `silence`. By default, the ping timeout bounds the sum of both.
Nanos ProtocolClient::wait_after(Nanos silence) const {
  const Nanos ping_timeout = connection_options().ping_timeout;
  if (options_.reconnect_wait >= 0 || ping_timeout == Nanos(0)) return reconnect_wait();
  return std::clamp(ping_timeout - silence, Nanos(0), reconnect_wait());
}

/// Returns the connection for a request. During a reconnect it waits for up to wait_after().
Result<ConnectionPtr> ProtocolClient::usable(const Call& call) {
  if (rpc_ && rpc_->connection() && rpc_->connection()->is_open()) return rpc_->connection();
  // The connection may have been lost just now, before went_down() has ended the session.
  const Nanos lost_at = session_ ? lane().now() : lost_at_;
  const Nanos silence = session_ ? session_->silence() : silence_at_loss_;
  const bool never_was_there = !was_ever_up_ && reported_down_;
  if (!rpc_ || never_was_there) return not_connected();
  // A graph switch waits for this request, and can show meanwhile that the brick will not return.
  constexpr Nanos recheck_interval = std::chrono::seconds(1);
  for (;;) {
    const Nanos until = std::min(lost_at + wait_after(silence), call.deadline);
    const bool stays_away = options_.is_switching && !check_may_connect();
    if (rpc_->gave_up() || stays_away || until <= lane().now()) return not_connected();
    Result<ConnectionPtr> connection =
        rpc_->wait_usable(std::min(until, lane().now() + recheck_interval));
    if (connection) return connection;
    if (connection.error() != Errno::notconn) return raise(connection.error().code);
  }
}

std::unexpected<Error> ProtocolClient::not_connected() const {
  const std::string trying = why_lost_.contains(dialed_) ? "" : "; trying " + dialed_;
  return raise(Errno::notconn,
               fmt::format("brick {}:{} is not connected: {}{}", options_.remote_host,
                           options_.remote_subvolume, why_lost_, trying));
}

std::unexpected<Error> ProtocolClient::too_many_attempts(std::string_view fop,
                                                         const Inode* inode) const {
  return raise(
      Errno::notconn,
      fmt::format("{} of <gfid:{}>: the connection to brick {}:{} was lost in each of {} attempts",
                  fop, (inode ? inode->gfid() : Gfid::null()).text(), options_.remote_host,
                  options_.remote_subvolume, attempts_max));
}

// --- Finding the brick --------------------------------------------------------------------------

Result<Endpoint> ProtocolClient::find_brick() {
  TRY_VOID(check_may_connect());
  if (!options_.connect_path.empty()) return Endpoint::unix_socket(options_.connect_path);
  if (options_.transport_type == "sim") return Endpoint::sim(options_.remote_host);
  Endpoint brick = Endpoint::tcp(options_.remote_host, options_.remote_port);
  if (options_.remote_port == 0) {
    TRY(brick, ask_any_glusterd());
  }
  if (options_.transport_type == "rdma") brick.kind = Endpoint::Kind::rdma;
  dialed_ = describe(brick);
  return brick;
}

/// Asks the hosts in turn. Each further search begins with another host, in case the process that
/// was found last does not answer.
Result<Endpoint> ProtocolClient::ask_any_glusterd() {
  std::vector<std::string> hosts = {options_.remote_host};
  for (const auto host : std::views::split(options_.other_hosts, ','))
    hosts.emplace_back(host.begin(), host.end());
  const std::size_t first = searches_++;
  for (std::size_t tried = 1;; ++tried) {
    Result<Endpoint> found = ask_glusterd(
        Endpoint::tcp(hosts[(first + tried - 1) % hosts.size()], options_.management_port));
    if (found || tried == hosts.size() || this_fiber::stopping()) return found;
  }
}

/// Asks glusterd's portmapper for the brick's port, always over TCP. If the peer serves no
/// portmapper, it is taken to be the brick itself. The RDMA port is registered under the brick's
/// name with the suffix ".rdma".
Result<Endpoint> ProtocolClient::ask_glusterd(const Endpoint& glusterd) {
  Endpoint brick = glusterd;
  dialed_ = describe(glusterd);
  const bool is_rdma = options_.transport_type == "rdma";
  const std::string name_there = options_.remote_subvolume + (is_rdma ? ".rdma" : "");
  auto ask = [&](Connection& connection) -> Result<Void> {
    TRY(const msg::DumpReply dump, ask_programs(connection));
    if (!serves(dump, msg::programs::portmap)) return Void{};
    TRY(const auto reply, connection.ask<msg::PortByBrickReply>(
                              msg::programs::portmap, msg::port_by_brick,
                              msg::PortByBrickRequest{name_there}, lane().now() + handshake_time));
    if (const auto code = static_cast<Errno>(reply.op_errno);
        reply.op_ret < 0 && admission::is_refusal(code))
      return std::unexpected(refused(code));
    if (reply.op_ret < 0 || reply.port <= 0 || reply.port > 65535)
      return raise(Errno::notconn,
                   fmt::format("glusterd at {} knows no port of {}: the brick process is probably "
                               "not running{} (gluster volume status)",
                               describe(glusterd), name_there,
                               is_rdma ? ", or its host has no RDMA device" : ""));
    brick.port = static_cast<std::uint16_t>(reply.port);
    return Void{};
  };
  TransportOptions options = transport_options();
  options.tls = credential_
                    ? credential_
                    : management_credentials(secure_access_directory,
                                             {tls_.certificate, tls_.key, tls_.authorities});
  if (!options_.other_hosts.empty()) options.connect_timeout = std::chrono::seconds(5);
  TRY_VOID(with_connection(lane(), glusterd, options, {}, name() + "-portmap", ask));
  return brick;
}

// --- Handshake ----------------------------------------------------------------------------------

Result<Void> ProtocolClient::greet(Connection& connection) {
  TRY(const msg::DumpReply dump, ask_programs(connection));
  if (!serves(dump, msg::programs::glfs4))
    return raise(Errno::proto,
                 connection.peer().text +
                     " serves no file operations 4.x: upgrade the brick to GlusterFS 4.0 or later");
  has_local_link_ = false;
  if (options_.uses_local_links && serves(dump, msg::programs::local)) {
    const Result<Void> linked = switch_to_local_link(connection, lane().now() + handshake_time);
    if (!linked)
      log_.debug("no local link to the brick, staying on TCP: {}", describe(linked.error()));
    has_local_link_ = linked.has_value();
    const Result<Void> lent =
        linked ? lend_memory(connection, lane().now() + handshake_time) : Void{};
    if (!lent)
      log_.debug("no shared buffers, payloads are sent over the local link: {}",
                 describe(lent.error()));
    const Result<Void> opened =
        linked ? open_rings(connection, lane().now() + handshake_time) : Void{};
    if (!opened)
      log_.debug("no shared rings, small messages are sent over the local link: {}",
                 describe(opened.error()));
  }
  connection.set_flavor(onc::Flavor::glusterfs_v3);
  const bool reopens = !remote_fds_.empty();
  TRY_VOID(set_volume(connection, reopens));
  connection.enable_progress_pings();
  TRY_VOID(check_may_connect());
  TRY_VOID(unsynced_.check_cache_epoch(ConnectionPtr(&connection), lane().now() + handshake_time));
  TRY_VOID(counts_.greet(connection));
  ++connection_count_;
  session_ = ConnectionPtr(&connection);
  connected_at_ = lane().now();
  checkpoints_.connected();
  hold_writes_for_locks();
  reopen_all(session_);
  lock_delegations_.return_lost(connection);
  if (reopens && is_ashlar(peer_))
    connection.post_message(msg::programs::handshake, msg::set_lk_ver, msg::SetLkVerRequest{});
  return check_may_connect();
}

Dict ProtocolClient::handshake_dict() {
  Dict dict;
  for (const auto& [key, value] : raw_options_) dict.set_text(DictKey(key), value);
  if (options_.transport_type == "tcp") dict.set_text(DictKey("transport-type"), "socket");
  dict.set_text(DictKey("process-uuid"),
                fmt::format("CTX_ID:{}-GRAPH_ID:{}-PID:{}-HOST:{}-PC_NAME:{}-RECON_NO:-{}",
                            context_id_.text(), graph().id(), process_number(lane()),
                            host_name(lane()), name(), setvolume_count_++));
  dict.set_int(DictKey("fops-version"), msg::programs::glfs4.number);
  dict.set_int(DictKey("opversion"), op_version);
  dict.set_text(DictKey("client-version"), std::string(client_version));
  dict.set_uint(DictKey("clnt-lk-version"), 1);
  dict.set_uint(DictKey("volfile-checksum"), 0);
  peer_level::add_to_request(dict);
  std::string bricks;
  for (const ProtocolClient* leaf : all_bricks())
    if (!leaf->options_.generation.empty()) bricks.append(leaf->name()).append(" ");
  if (!bricks.empty()) dict.set_text(late_clients::graph_bricks, bricks);
  for (const Xlator* parent : parents_of(*this))
    if (const XlatorSpec& set = graph().spec()[parent->index()]; set.type == "cluster/replicate")
      dict.set_int(late_clients::replica_count,
                   std::ssize(set.children) - (set.options.contains("thin-arbiter") ? 1 : 0));
  lag_.offer_keys(dict);
  // A client that does not wait for a reconnect never asks what became of a request.
  if (reconnect_wait() > Nanos(0)) dict.set_int(request_log::token, 1);
  if (!volume_id_.empty() && !options_.remote_subvolume.starts_with("snapd"))
    dict.set_text(DictKey("volume-id"), volume_id_);
  return dict;
}

Result<Void> ProtocolClient::set_volume(Connection& connection, bool reopens) {
  Dict request = handshake_dict();
  if (reopens) request.set_int(handshake_keys::reopens, 1);
  if (options_.uses_checksums && connection.benefits_from_checksums()) {
    request.set_int(handshake_keys::record_checksums, 1);
    connection.accept_checksums();
  }
  const Nanos asked_at = lane().now();
  TRY(const auto reply,
      connection.ask<msg::SetvolumeReply>(msg::programs::handshake, msg::setvolume,
                                          msg::SetvolumeRequest{.dict = {std::move(request)}},
                                          lane().now() + handshake_time));
  TRY_VOID(accept_answer(reply));
  time_reported_at_.reset();
  record_time(reply.dict.dict, asked_at);
  return Void{};
}

/// A report also ages while the host is suspended, which only its wall clock shows.
bool ProtocolClient::needs_time() const {
  return time_reported_at_ && std::chrono::abs(ServerClock::since_epoch(lane().wall_time()) -
                                               *time_reported_at_) > ServerClock::report_lifetime;
}

void ProtocolClient::record_time(const Dict& reply, Nanos asked_at) {
  const std::optional<std::int64_t> time = reply.get_int(handshake_keys::server_time);
  if (!time) return;
  time_reported_at_ = ServerClock::since_epoch(lane().wall_time());
  ServerClock::of(inodes()).record(lane(), index(), Nanos(*time), asked_at);
}

Result<Void> ProtocolClient::accept_answer(const msg::SetvolumeReply& reply) {
  const Dict& dict = reply.dict.dict;
  const std::string text(dict.get_text("ERROR").value_or("no reason given"));
  if (reply.op_ret < 0) {
    lag_.handshake_refused(dict);
    if (dict.contains(handshake_keys::is_misplaced)) return fail(Errno::inval, "volfile", text);
    const auto code = static_cast<Errno>(reply.op_errno);
    if (admission::is_refusal(code)) return std::unexpected(refused(code));
    if (const auto reason = dict.get_text(handshake_keys::refusal))
      return fail(Errno::acces, refusing_volume, name_text::for_terminal(*reason));
    if (code == Errno::nxio) return fail(code, unfit_brick, text);
    return raise(code == Errno::ok ? Errno::proto : code, "SETVOLUME was refused: " + text);
  }
  const std::string volume_id(dict.get_text("volume-id").value_or(""));
  if (!volume_id_.empty() && !volume_id.empty() && volume_id != volume_id_)
    return raise(Errno::inval,
                 fmt::format("the brick belongs to volume {}, not to {}", volume_id, volume_id_));
  const std::optional<PeerKind> kind = peer_level::kind_of_brick(dict);
  if (!kind)
    return fail(Errno::proto, unfit_brick, fmt::format("it {}", previous_release::refusal));
  peer_ = *kind;
  if (!volume_id.empty()) volume_id_ = volume_id;
  is_fenced_ = dict.get_int(handshake_keys::fenced).value_or(0) == 1;
  request_slots_.connected(dict.get_int(request_log::token));
  const std::string boot_id(dict.get_text(handshake_keys::boot_id).value_or(""));
  boot_id_ = boot_id;
  is_same_host_ =
      options_.transport_type != "sim" && !boot_id.empty() && boot_id == ashlar::boot_id(lane());
  child_is_up_ = dict.get_int("child_up").value_or(1) != 0;
  learn_generation(dict, true);
  return Void{};
}

// --- Connection state ---------------------------------------------------------------------------

void ProtocolClient::went_up(Connection& connection) {
  log_.info("connected to {}, brick {}", connection.peer().text, options_.remote_subvolume);
  lag_.watch(connection);
  lag_.record_return();
  was_ever_up_ = true;
  searches_ = 0;
  reported_down_ = false;
  if (child_is_up_) notify_parents(ChildUp{});
}

void ProtocolClient::end_session() {
  session_ = {};
  counts_.disconnected();
  lock_delegations_.recall_all();
  forget_numbers();
}

/// While requests wait for a reconnect, the parents see the brick as slow rather than down.
void ProtocolClient::went_down(const Error& reason) {
  lost_at_ = lane().now();
  // If TCP has given up an idle connection, no ping was under way.
  silence_at_loss_ =
      reason == Errno::timedout ? lost_at_ - session_->last_heard() : session_->silence();
  why_lost_ = describe(reason);
  lag_.record_disconnect();
  end_session();
  if (is_stopping_) return;
  ServerClock::of(inodes()).forget(index());
  log_.warning("disconnected from {}: {}", options_.remote_subvolume, describe(reason));
  const Nanos wait = wait_after(silence_at_loss_);
  if (wait == Nanos(0)) {
    reported_down_ = true;
    return notify_parents(ChildDown{});
  }
  notify_parents(ChildConnecting{});
  nursery_.spawn([this, wait, count = connection_count_] {
    if (this_fiber::sleep_for(wait) == Wake::canceled) return;
    if (count != connection_count_ || std::exchange(reported_down_, true)) return;
    notify_parents(ChildDown{});
  });
}

bool ProtocolClient::attempt_failed(const Error& error) {
  const std::string before = std::exchange(why_lost_, describe(error));
  lag_.record_disconnect();
  // The connection may have failed while files were being reopened. The next one assigns new fd
  // numbers.
  end_session();
  // Keep retrying: the certificate may be renewed on either host.
  if (error == Errno::acces && error.origin == "tls") {
    if (why_lost_ != before)
      log_.error("cannot use brick {}: {}", options_.remote_subvolume, error.detail);
    if (!was_ever_up_ && !std::exchange(reported_down_, true))
      notify_parents(AuthFailed{.reason = error.detail});
    return true;
  }
  if (error.origin == "volfile") {
    if (why_lost_ != before) log_.error("{}", error.detail);
    // The mount must fail even if the other bricks of the set accept the client.
    if (!was_ever_up_ && !std::exchange(reported_down_, true))
      graph().notify_top(*this, AuthFailed{.reason = error.detail});
    return true;
  }
  const bool is_refusal =
      error == Errno::acces || (error == Errno::noent && !options_.subdir_mount.empty());
  if (is_refusal && !was_ever_up_) {
    if (why_lost_ == before) return true;
    reported_down_ = true;
    log_.error("{}", describe(error));
    const char* remedy =
        error.origin == refusing_volume ? ""
        : error == Errno::acces
            ? "; see auth.allow and auth.reject of the volume, and with TLS auth.ssl-allow"
            : "; mount the whole volume and make that directory first";
    notify_parents(AuthFailed{.reason = error.detail + remedy});
    return error == Errno::noent;  // self-heal may still create the directory
  }
  if (error.origin == unfit_brick && why_lost_ != before)
    log_.error("cannot use brick {}:{}: {}", options_.remote_host, options_.remote_subvolume,
               error.detail);
  if (!was_ever_up_ && !std::exchange(reported_down_, true)) {
    log_.warning("cannot reach brick {}: {}", options_.remote_subvolume, describe(error));
    notify_parents(ChildDown{});
  } else {
    log_.debug("cannot reach brick {}: {}", options_.remote_subvolume, describe(error));
  }
  return true;
}

void ProtocolClient::set_child_up(bool is_up) {
  if (std::exchange(child_is_up_, is_up) == is_up) return;
  if (is_up)
    notify_parents(ChildUp{});
  else
    notify_parents(ChildDown{});
}

void ProtocolClient::dump(StateDump& out) const {
  out.section("xlator.protocol.client." + name() + ".priv");
  const bool is_connected = rpc_ && rpc_->connection();
  out.value("connected", is_connected ? 1 : 0);
  out.value("connections-made", connection_count_);
  const auto open = std::ranges::count_if(
      remote_fds_.all(), [](const RemoteFdPtr& fd) { return fd->number != glfs4::no_fd; });
  out.value("open-fds", open);
  out.value("fds-visited", remote_fds_.visits());
  out.value("requests-sent", request_count_);
  out.value("left-behind", lag_.is_left() ? 1 : 0);
  out.value("lock-delegations", lock_delegations_.size());
  out.value("locks-granted-locally", lock_delegations_.granted_count());
  out.value("near-reads", local_read_count_);
  if (!is_connected) return;
  const Connection& connection = *rpc_->connection();
  out.value("peer", connection.peer().text);
  out.value("near-link", has_local_link_ ? 1 : 0);
  out.value("near-memory", connection.has_lender() ? 1 : 0);
  out.value("near-rings", connection.has_rings() ? 1 : 0);
  out.value("checksums", connection.has_checksums() ? 1 : 0);
  out.value("calls-waiting", connection.calls_waiting());
  out.value("total-bytes-read", connection.bytes_received());
  out.value("total-bytes-written", connection.outgoing().bytes_sent());
}

}  // namespace ashlar::client
