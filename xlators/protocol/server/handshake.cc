// The brick's side of the handshake: SETVOLUME, authorization and fencing
// (docs/internals/wire-protocol.md).
#include <algorithm>
#include <climits>

#include "core/process.h"
#include "core/reports/report.h"
#include "core/runtime/reached.h"
#include "protocol/access/refusals.h"
#include "protocol/brick/brick_id.h"
#include "protocol/fops/server_clock.h"
#include "protocol/peer_level.h"
#include "xlators/protocol/server/server.h"
#include "xlators/protocol/server/session_link.h"

namespace ashlar::server {
namespace {

constexpr std::int64_t fops_program = msg::programs::glfs4.number;

std::string text(const Dict& dict, std::string_view key) {
  return std::string(dict.get_text(key).value_or(""));
}

/// Less than the time that clients give a handshake.
constexpr Nanos fence_time = std::chrono::seconds(20);

/// Returns the client's uid without its reconnect count; empty if the uid has no such count.
std::string identity_of(std::string_view uid) {
  const std::size_t end = uid.find("-RECON_NO:");
  return end == std::string_view::npos ? "" : std::string(uid.substr(0, end));
}

void read_lag_keys(const Dict& request, Connection& connection, Session& session) {
  constexpr std::int64_t timeout_s_max = 86'400;
  const std::optional<std::int64_t> timeout_s = request.get_int(lag::ping_timeout);
  session.accepts_lag_notices = request.get_int(lag::notices) == 1;
  session.lag_number = request.get_int(lag::session);
  session.repeats_its_work = request.get_int(lag::answers_pings) == 1;
  session.ping_timeout_s = std::clamp<std::int64_t>(timeout_s.value_or(0), 0, timeout_s_max);
  if (timeout_s) connection.enable_progress_pings();
}

/// Copies what a client says about itself.
void read_description(const Dict& dict, Session& session) {
  session.subdir_path = address_list::normal_path(text(dict, "subdir-mount"));
  session.username = text(dict, "username");
  session.password = text(dict, "password");
  session.process_name = text(dict, "process-name");
  session.version = text(dict, "client-version");
  session.op_version = dict.get_int("opversion").value_or(0);
  session.place = text(dict, handshake_keys::place.text);
  session.generation = text(dict, generation::key.text);
  session.graph_bricks = text(dict, late_clients::graph_bricks.text);
  session.identity = identity_of(session.client->uid());
}

/// A receiver of geo-replication admits only the accepted primary, which has no password.
bool is_exempt_from_object_lock(const Session& session, const Dict& dict) {
  return session.brick->type() == "features/georep-receiver" ||
         (session.is_trusted && dict.contains(locked_objects::key));
}

Error earlier_release(const Connection& connection) {
  const std::string& host = connection.peer().host;
  return {Errno::proto, "server",
          fmt::format("the client on {} {}", host.empty() ? "this host" : host,
                      previous_release::refusal)};
}

}  // namespace

void HandshakeProgram::serve(IncomingCall& call) {
  XdrReader in(call.arguments());
  switch (call.procedure()) {
    case 0:
      return call.reply_message(msg::Empty{});
    case msg::setvolume: {
      const auto request = xdr::read<msg::SetvolumeRequest>(in);
      if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
      return call.reply_message(server_.set_volume(call.connection(), request->dict.dict));
    }
    case msg::getspec:
      return call.reply_message(msg::GetspecReply{.op_ret = -1, .op_errno = ENOSYS});
    case msg::handshake_ping:
      return call.reply_message(msg::CommonReply{});
    case msg::set_lk_ver: {
      const auto request = xdr::read<msg::SetLkVerRequest>(in);
      if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
      if (auto* session = call.connection().state<Session>()) session->is_reopening = false;
      return call.reply_message(msg::SetLkVerReply{.lk_ver = request->lk_ver});
    }
    default:
      return call.refuse(onc::AcceptStatus::procedure_unavailable);
  }
}

msg::SetvolumeReply Server::set_volume(Connection& connection, const Dict& dict) {
  msg::SetvolumeReply reply;
  Dict& answer = reply.dict.dict;
  if (Result<Void> greeted = greet(connection, dict, answer); !greeted) {
    const Error& error = greeted.error();
    // These have been logged, and every client retries until their cause is gone.
    if (!answer.contains(lag::is_stalled) && !answer.contains(handshake_keys::refusal) &&
        !refusals_.has(identity_of(text(dict, "process-uuid")), error))
      log_.warning("client {} from {} is not accepted: {}", text(dict, "process-uuid"),
                   connection.peer().text, describe(error));
    reply.op_ret = -1;
    reply.op_errno = static_cast<std::int32_t>(error.code);
    answer.set_text(DictKey("ERROR"), error.detail);
    return reply;
  }
  answer.set_text(DictKey("ERROR"), "Success");
  return reply;
}

/// The checks that do not need the network, in GlusterFS's order.
Result<Void> Server::check_request(const Dict& dict, Xlator*& brick) const {
  const std::string wanted = text(dict, "remote-subvolume");
  if (wanted.empty()) return raise(Errno::inval, "No remote-subvolume option specified");
  if (is_stopping_) return raise(Errno::noent, "remote-subvolume \"" + wanted + "\" is not found");
  if (!child_is_up_)
    return raise(Errno::again, "The brick " + wanted + " is not ready yet: try again later");
  if (text(dict, "process-uuid").empty()) return raise(Errno::inval, "UUID not specified");
  const std::string volume_id = text(dict, "volume-id");
  if (!volume_id.empty() && !volume_id_.empty() && volume_id != volume_id_)
    return raise(Errno::inval,
                 "Volume-ID different, possible case of same brick re-used in "
                 "another volume");
  if (dict.get_int("fops-version") != fops_program)
    return raise(Errno::inval, "version mismatch: the client has no file operations 4.x");
  const auto found =
      std::ranges::find(children(), wanted, [](auto* child) { return child->name(); });
  if (found == children().end()) return raise(Errno::noent, "Brick not found");
  brick = *found;
  return Void{};
}

void Server::post_client_event(const char* event, const Connection& connection,
                               const Session& session) const {
  post_event(lane(), event,
             {{"client_uid", session.client->uid()},
              {"client_identifier", connection.peer().text},
              {"brick_path", session.brick->name()},
              {"subdir_mount", session.subdir_path == "/" ? "(null)" : session.subdir_path}});
}

/// Suspends.
Result<Void> Server::check_access(Connection& connection, const Dict& dict, Session& session,
                                  Dict& answer) {
  const Authorization authorization = authorize(connection, session, auth_name(*session.brick));
  session.may_change_locked_objects = is_exempt_from_object_lock(session, dict);
  if (const Result<Void> admitted = admit(connection, session);
      !admitted || !authorization.is_allowed) {
    post_client_event("CLIENT_AUTH_REJECT", connection, session);
    if (!admitted) return admitted;
    if (const std::string reason = refuse_host(connection.peer(), authorization); !reason.empty())
      answer.set_text(handshake_keys::refusal, reason);
    return raise(Errno::acces, "Authentication failed");
  }
  return Void{};
}

Result<Void> Server::greet(Connection& connection, const Dict& dict, Dict& answer) {
  Xlator* brick = nullptr;
  TRY_VOID(check_request(dict, brick));
  if (connection.state<Session>())
    return raise(Errno::inval, "the connection has been set up already");
  auto session = std::make_unique<Session>();
  session->brick = brick;
  session->client = ClientPtr(new Client(text(dict, "process-uuid")));
  SessionLink::attach(connection, *session);
  throttle_.peer_of(*session->client).host = connection.peer().host;
  read_description(dict, *session);
  read_lag_keys(dict, connection, *session);
  const OptionMap judged_by = raw_options_;
  TRY_VOID(check_access(connection, dict, *session, answer));
  TRY_VOID(check_release(connection, dict, *session));
  TRY_VOID(await_new_replicas(dict));
  if (Result<Void> placed = check_place(*session); !placed) {
    answer.set_int(handshake_keys::is_misplaced, 1);
    return placed;
  }
  if (const Result<Void> meant = check_brick_id(dict); !meant)
    return std::unexpected(refuse(*session, RefusedClient::Cause::wrong_brick, meant.error()));
  if (dict.contains(lag::may_refuse) && dict.contains(lag::heal_due)) stall_watch_.await_recovery();
  if (stall_watch_.is_stalled() && dict.get_int(lag::may_refuse) == 1) {
    answer.set_int(lag::is_stalled, 1);
    return raise(Errno::again, "the brick's disk is stalled");
  }
  if (has_unknown_graph(*session)) added_replicas_.load_and_store(*brick);
  TRY_VOID(find_or_heal_subdir(*session));
  // A handshake that the client has abandoned must not fence its next one.
  if (!connection.is_open()) return raise(Errno::notconn, "the connection was lost meanwhile");
  TRY_VOID(fence(connection, session->identity));
  session->mount_epoch = {text(dict, mount_keys::token.text),
                          dict.get_int(mount_keys::epoch).value_or(0)};
  TRY_VOID(fence_predecessors(*session));
  if (!connection.is_open() || connection.state<Session>())
    return raise(Errno::notconn, "the connection was lost or set up twice meanwhile");
  TRY_VOID(admit(connection, *session));  // the rules may have changed meanwhile
  if (raw_options_ != judged_by && options_.dynamic_auth)
    nursery_.spawn([this] { check_sessions_again(); });
  answer.set_text(DictKey("process-uuid"), fmt::format("{}-{}", name(), process_number(lane())));
  if (!volume_id_.empty()) answer.set_text(DictKey("volume-id"), volume_id_);
  answer.set_int(DictKey("child_up"), 1);
  answer.set_uint(DictKey("clnt-lk-version"), 0);
  log_.info("accepted client {} from {} (version: {}) with subvol {}", session->client->uid(),
            connection.peer().text, session->version, brick->name());
  post_client_event("CLIENT_CONNECT", connection, *session);
  if (!session->identity.empty()) answer.set_int(handshake_keys::fenced, 1);
  peer_level::add_to_reply(dict, answer);
  if (is_ashlar(session->kind))
    answer.set_int(handshake_keys::server_time,
                   ServerClock::since_epoch(lane().wall_time()).count());
  refusals_.forget(session->identity);
  session->is_reopening = dict.get_int(handshake_keys::reopens) == 1;
  describe_generation(answer);
  if (dict.get_int(request_log::token) == 1) offer_request_log(*session, answer);
  if (!boot_id_.empty()) answer.set_text(handshake_keys::boot_id, boot_id_);
  if (dict.get_int(handshake_keys::record_checksums) == 1 && connection.benefits_from_checksums())
    connection.start_checksums();
  ++identities_[session->identity];
  ++mount_epochs_[session->mount_epoch];
  connection.trust();
  connection.set_state(std::move(session));
  stall_watch_.greet(connection);
  if (dict.contains(lag::heal_due)) stall_watch_.wake_heal_daemons();
  return Void{};
}

/// Sets the session's kind.
Result<Void> Server::check_release(const Connection& connection, const Dict& dict,
                                   Session& session) {
  const std::optional<PeerKind> kind = peer_level::kind_of_client(dict);
  const Error refusal = earlier_release(connection);
  if (!kind || refusals_.has(session.identity, refusal))
    return std::unexpected(refuse(session, RefusedClient::Cause::old_release, refusal));
  session.kind = *kind;
  if (is_ashlar(session.kind)) session.write_count = 0;
  return Void{};
}

Error Server::expel_earlier_release(Connection& connection, const Session& session) {
  Error error = refuse(session, RefusedClient::Cause::old_release, earlier_release(connection));
  connection.close(error);
  return error;
}

/// Logs and remembers the refusal, and returns it.
Error Server::refuse(const Session& session, RefusedClient::Cause cause, Error error) {
  RefusedClient client{.cause = cause,
                       .uid = std::string(session.client->uid()),
                       .process = session.process_name,
                       .reason = error.detail};
  if (refusals_.record(session.identity, std::move(client), lane().now()))
    log_.error("client {} is refused: {}", session.client->uid(), error.detail);
  return error;
}

void Server::offer_request_log(Session& session, Dict& answer) {
  if (session.identity.empty()) return;
  const Result<std::size_t> row =
      request_log_.attach(session.identity, static_cast<std::int64_t>(lane().random() >> 1));
  if (!row) {
    log_.warning("the requests of client {} are not logged: {}", session.client->uid(),
                 describe(row.error()));
    return;
  }
  session.log_row = *row;
  answer.set_int(request_log::token, request_log_.token(*row));
}

/// A client that reconnects has lost its old connection, even if the brick has not noticed. This
/// closes the old connection and waits for its requests to end, before the client may resend
/// anything (docs/internals/reconnect.md). Suspends.
/// errors  again: the old requests did not end within fence_time
Result<Void> Server::fence(const Connection& connection, const std::string& identity) {
  if (identity.empty() || !identities_.contains(identity)) return Void{};
  rpc_->for_each([&](Connection& other) {
    const auto* session = other.state<Session>();
    if (session && &other != &connection && session->identity == identity)
      other.close(Error(Errno::connreset, name(), "the client has connected again"));
  });
  const Wake wake = session_ended_.wait_until([&] { return !identities_.contains(identity); },
                                              lane().now() + fence_time);
  if (wake == Wake::signaled) return Void{};
  return raise(Errno::again, "requests of the client's last connection are still at work");
}

/// A client that resumes a mount repeats requests of the process before it, and reclaims its locks.
/// This ends the sessions of that process in the same way as fence(). Suspends.
Result<Void> Server::fence_predecessors(const Session& successor) {
  const auto precedes = [&own = successor.mount_epoch](const auto& other) {
    return !own.first.empty() && other.first == own.first && other.second < own.second;
  };
  const auto are_gone = [&] {
    return std::ranges::none_of(mount_epochs_,
                                [&](const auto& one) { return precedes(one.first); });
  };
  if (are_gone()) return Void{};
  rpc_->for_each([&](Connection& other) {
    if (const auto* session = other.state<Session>(); session && precedes(session->mount_epoch))
      other.close(Error(Errno::connreset, name(), "another process has resumed the mount"));
  });
  if (session_ended_.wait_until(are_gone, lane().now() + fence_time) == Wake::signaled)
    return Void{};
  return raise(Errno::again, "requests of the mount's previous client are still at work");
}

Authorization Server::authorize(Connection& connection, Session& session,
                                std::string_view brick) const {
  Applicant applicant = applicant_on(connection);
  applicant.subdir = session.subdir_path;
  // The volume's password adds nothing to a grant.
  if (applicant.key.empty() || is_node(applicant)) {
    applicant.username = session.username;
    applicant.password = session.password;
  }
  if (is_node(applicant)) applicant.certified_name.reset();  // auth.ssl-allow does not name it
  const Verdict login = judge_login(raw_options_, brick, applicant, options_.strict_auth);
  const Verdict certificate = judge_certificate(raw_options_, brick, applicant);
  session.is_trusted = login == Verdict::accept;
  const auto users = raw_options_.find("auth.login." + std::string(brick) + ".allow");
  session.can_be_trusted = users != raw_options_.end() && !users->second.empty();
  // This comes last, because the session can end while a name is resolved.
  if (login == Verdict::reject || certificate == Verdict::reject) return {};
  const Verdict address =
      !is_let_in({login, certificate})
          ? judge_address(raw_options_, brick, applicant, options_.allow_insecure, resolves_to)
      : is_rejected(raw_options_, brick, applicant, resolves_to) ? Verdict::reject
                                                                 : Verdict::dont_care;
  return {.is_allowed = is_let_in({address, login, certificate}), .address = address};
}

/// Logs and remembers why the address does not admit the client, and returns that reason. It is
/// empty if something else has refused the client.
std::string Server::refuse_host(const PeerAddress& peer, const Authorization& refused) {
  using Cause = RefusedClient::Cause;
  const std::string &host = peer.host, &volume = options_.volume_name;
  if (!refused.address) return "";
  RefusedClient client{.cause = Cause::unlisted_host,
                       .reason = refusals::of_unlisted_host(volume, host),
                       .host = host};
  if (refused.address == Verdict::reject) {
    client.cause = Cause::rejected_host;
    client.reason = refusals::of_rejected_host(volume, host);
  } else if (refused.address == Verdict::needs_privileged_port) {
    client.cause = Cause::unprivileged_port;
    client.reason = refusals::of_unprivileged_port(volume, host);
  }
  if (volume.empty())  // glusterd has not written this volfile
    client.reason = fmt::format(
        "the server does not admit the host {}; see the options auth.addr.{}.allow, .reject and "
        "rpc-auth-allow-insecure in its volfile",
        host, auth_name(*children().front()));
  if (refused_hosts_.record(host, client, lane().now())) log_.warning("{}", client.reason);
  return client.reason;
}

/// RDMA lends memory to a peer before its handshake, so the address must decide alone. It admits
/// whoever the handshake could admit without a certificate. Suspends.
bool Server::may_connect(const PeerAddress& peer) {
  const std::string brick = auth_name(*children().front());
  // The processes with the password run on the nodes, which only glusterd can name.
  const bool knows_nodes = !options_.volume_name.empty();
  if (knows_nodes ? address_list::matches(auto(options_.nodes), {peer.host}, resolves_to)
                  : raw_options_.contains("auth.login." + brick + ".allow"))
    return true;
  const Applicant applicant{.host = peer.host, .port = peer.port};
  const Verdict verdict =
      judge_address(raw_options_, brick, applicant, options_.allow_insecure, resolves_to);
  if (verdict != Verdict::accept) refuse_host(peer, {.address = verdict});
  return verdict == Verdict::accept;
}

/// Unlike a client, a brick must have the volume's credentials. May suspend.
bool Server::is_brick_of_volume(const Applicant& applicant) const {
  const std::string brick = auth_name(*children().front());
  const Result<Admitted> admitted = admit(applicant, true);
  return admitted && !admitted->has_grant &&
         judge_login(raw_options_, brick, applicant, true) == Verdict::accept &&
         (is_node(applicant) ||
          judge_certificate(raw_options_, brick, applicant) != Verdict::reject) &&
         !is_rejected(raw_options_, brick, applicant, resolves_to);
}

/// The bricks of a volume often have one path, so an address that leads to the wrong server would
/// make a client read and write the data of another brick. The brick checks this, because the
/// clients of GlusterFS also send it the options of their volfile.
Result<Void> Server::check_brick_id(const Dict& request) const {
  const std::string meant = text(request, handshake_keys::brick_id.text);
  const bool is_thin_arbiter =
      std::ranges::contains(graph().spec(), "features/thin-arbiter", &XlatorSpec::type);
  const std::string_view own = is_thin_arbiter ? brick_id::thin_arbiter : options_.brick_id;
  if (brick_id::may_be_same(meant, own)) return Void{};
  reached("a brick refuses a connection that is meant for another");
  return raise(Errno::nxio,
               fmt::format("the address of brick {} leads to brick {}; check whether the servers "
                           "have their usual addresses, and how their names are resolved",
                           meant, own));
}

/// A client with another view of the volume would take other locks, record blame where heal does
/// not look, or store data where no other client finds it.
Result<Void> Server::check_place(const Session& session) const {
  if (session.place.empty() || options_.place.empty() || session.place == options_.place)
    return Void{};
  return raise(
      Errno::inval,
      fmt::format("the client's volfile does not match the volume: it has brick {} as \"{}\", "
                  "but the volume has it as \"{}\"; mount SERVER:/VOLNAME, or correct the volfile",
                  session.brick->name(), session.place, options_.place));
}

void Server::disconnect_misplaced_clients() {
  rpc_->for_each([&](Connection& connection) {
    if (const auto* session = connection.state<Session>())
      if (const Result<Void> placed = check_place(*session); !placed)
        connection.close(placed.error());
  });
}

/// Walks down to the directory that the client wants as its root. Suspends.
Result<Void> Server::find_subdir(Session& session) {
  std::string_view rest = session.subdir_path;
  InodePtr at = inodes().root();
  while (rest.starts_with('/')) {
    rest.remove_prefix(1);
    const std::string_view part = rest.substr(0, rest.find('/'));
    if (part.empty()) break;
    Call call{.client = session.client};
    Lookup lookup{.loc = Loc::of(at, part)};
    lookup.xdata.set_int(name_votes::undecided_key, 1);  // the client cannot decide a change yet
    auto found = session.brick->fop(call, lookup);
    if (!found || !found->stat.is_dir())
      return raise(Errno::noent, "subdirectory " + session.subdir_path +
                                     " for mount does not exist in the volume");
    at = inodes().intern(found->stat);
    rest.remove_prefix(part.size());
  }
  if (!at->is_root()) session.subdir = at;
  return Void{};
}

/// A brick that is new or has been down can lack a directory of the volume. Suspends.
/// errors  noent: the volume lacks it too · again: the client should treat the brick as down
Result<Void> Server::find_or_heal_subdir(Session& session) {
  const std::string& path = session.subdir_path;
  if ((path + '/').contains("/./") || (path + '/').contains("/../"))
    return raise(Errno::inval, "subdir-mount must not contain . or ..");
  Result<Void> found = find_subdir(session);
  if (found || !heal_path_ || path.size() >= PATH_MAX || !heal_path_(path)) return found;
  if (find_subdir(session)) return Void{};
  return raise(Errno::again,
               "subdirectory " + path + " is not on this brick yet; see heal-path.log on its node");
}

}  // namespace ashlar::server
