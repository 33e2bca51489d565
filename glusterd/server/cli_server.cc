// Authorizes, routes, executes and records CLI requests.
#include "glusterd/server/cli_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "glusterd/commands/checks/brick_names.h"
#include "glusterd/commands/forwarding.h"
#include "glusterd/commands/remote_brick_ops.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/notifications/command_events.h"
#include "glusterd/pool/frames.h"
#include "glusterd/server/exclusion_notes.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using cli_protocol::Reply;
using cli_protocol::Request;

// Limits the memory that an unauthenticated caller can occupy. Read-only requests are short.
constexpr std::size_t remote_bytes_max = 64 << 10;
// Limits the time for a remote request, because a reply that is never read would be kept forever.
constexpr Nanos remote_timeout = std::chrono::minutes(2);

Reply success(nlohmann::json data) {
  Reply reply;
  if (const auto number = data.find("op_errno"); number != data.end()) {
    reply.op_errno = number->get<int>();
    data.erase(number);
  }
  reply.data = std::move(data);
  return reply;
}

// Keeps join tokens out of cmd_history.log, even used ones.
std::string recorded_words(const Request& request) {
  const std::size_t token = request.command.find(" token ");
  if (!request.args.contains("token") || token == std::string::npos) return request.command;
  return request.command.substr(0, token);
}

// `volume profile` is the only operation that changes the configuration in some forms only.
bool only_reads(const Operation& operation, const Request& request) {
  if (operation.name != cli_protocol::op::volume_profile) return operation.access != Access::change;
  const auto action = request.args.find("action");
  return action != request.args.end() && *action == "info";
}

}  // namespace

void CliServer::serve(Transport& transport, PendingConnections::TicketPtr ticket) {
  const bool is_remote = transport.peer().port != 0 || !transport.peer().is_privileged;
  Frames frames(transport);
  for (;;) {
    const Result<std::string> message = frames.receive(is_remote ? remote_bytes_max : SIZE_MAX);
    if (!message && message.error() == Errno::fbig)
      log_.warning("command line {}: {}", transport.peer().text, message.error().detail);
    if (!message) return;
    ticket.reset();
    std::optional<Deadline> deadline;
    if (is_remote) deadline.emplace(transport, remote_timeout);
    const Result<Request> request = cli_protocol::decode_request(*message);
    const Reply reply =
        !services_.access.admit(transport)
            ? error_reply(
                  {.text = "the pool is secured; run the command as root on one of its nodes",
                   .op_errno = EACCES})
        : request ? answer(*request, is_remote ? &transport.peer() : nullptr)
                  : error_reply({.text = request.error().detail});
    Result<Void> sent = frames.send(cli_protocol::encode(reply));
    if (!sent && sent.error() == Errno::fbig)
      sent = frames.send(cli_protocol::encode(error_reply({.text = sent.error().detail})));
    if (!sent) return;
  }
}

Reply CliServer::answer(const Request& typed, const PeerAddress* remote) {
  const Request request = with_stored_brick_names(services_.cluster.state(), typed);
  const Operation* operation = services_.find_operation(request.op);
  if (operation == nullptr) {
    const Reply reply = error_reply(
        {.text = fmt::format("{} is not supported by this version of glusterd yet", request.op),
         .op_errno = cli_protocol::op_errno::not_supported});
    if (remote == nullptr) history_.record(request.command, reply);
    return reply;
  }
  const bool is_read = only_reads(*operation, request);
  if (remote != nullptr && operation->access != Access::read)
    return error_reply({.text =
                            "run this command as root on a node of the pool, without "
                            "--remote-host; others may run only 'volume list' and 'volume info'",
                        .op_errno = EACCES});
  // An operation that has begun runs to completion, even if glusterd is asked to exit.
  const Shield shield;
  Reply reply;
  if (std::optional<Reply> answered = forward(services_, request)) {
    reply = *std::move(answered);
  } else {
    reply = is_read ? run(*operation, request, remote) : execute(*operation, request);
  }
  name_rebalancing_nodes(services_, request, reply);
  post_command_event(services_.events, request, reply);
  if (operation->is_recorded) history_.record(recorded_words(request), reply);
  return reply;
}

// Rejects changes while server quorum is not met, with GlusterFS's texts.
Outcome<Void> CliServer::check_quorum(const Request& request) const {
  const ClusterState& state = services_.cluster.state();
  if (const VolumeRecord* record = state.find(text_in(request.args, "volname"));
      record != nullptr && !services_.quorum.allows(record->volume))
    return refuse("Quorum not met. Volume operation not allowed.");
  const bool changes_peers =
      request.op == cli_protocol::op::peer_probe || request.op == cli_protocol::op::peer_detach;
  const auto is_cut_off = [&](const auto& entry) {
    return !services_.quorum.allows(entry.second.volume);
  };
  if (!changes_peers || std::ranges::none_of(state.volumes, is_cut_off)) return Void{};
  return refuse("Cluster quorum is not met. Changing peers is not allowed in this state");
}

Reply CliServer::execute(const Operation& operation, const Request& request) {
  if (only_reads(operation, request)) return run(operation, request);
  if (Outcome<Void> fits = check_quorum(request); !fits) return error_reply(fits.error());
  const std::lock_guard lock(changing_);
  const std::optional<VolumeFeatures> before = features_of(services_.cluster.state(), request);
  Reply reply = run(operation, request);
  add_exclusion_notes(before, services_.cluster.state(), request, reply);
  return reply;
}

Reply CliServer::run(const Operation& operation, const Request& request,
                     const PeerAddress* remote) {
  Outcome<nlohmann::json> data = operation.handler(services_, Fields(request.args, remote));
  Reply reply = data ? success(*std::move(data)) : error_reply(data.error());
  if (reply.op_ret == 0) aggregate_peer_replies(services_, request, reply);
  return reply;
}

Reply CliServer::answer_node(const Request& request) {
  const Shield shield;
  if (request.op == pool_op::bricks) return serve_remote_brick_op(services_, request);
  if (request.op == pool_op::reach) return answer_reach(services_, request);
  if (request.op == pool_op::rebalance_job) {
    Outcome<RebalanceProgress> progress = services_.rebalances.serve_job(request.args);
    return progress ? success(progress_json(*progress)) : error_reply(progress.error());
  }
  if (request.op == pool_op::hooks) {
    const Fields fields(request.args);
    const std::string phase = text_in(request.args, "phase"),
                      event = text_in(request.args, "event");
    services_.hooks.run_local(phase, event,
                              fields.texts("arguments").value_or(std::vector<std::string>{}));
    return {};
  }
  const Request inner{.op = text_in(request.args, "op"),
                      .args = object_in(request.args, "args"),
                      .command = text_in(request.args, "command")};
  const Operation* operation = services_.find_operation(inner.op);
  if (operation == nullptr)
    return error_reply({.text = fmt::format("{} is not supported yet by this release", inner.op),
                        .op_errno = cli_protocol::op_errno::not_supported});
  if (request.op == pool_op::run) return execute(*operation, inner);
  Outcome<nlohmann::json> data = operation->handler(services_, Fields(inner.args));
  return data ? success(*std::move(data)) : error_reply(data.error());
}

}  // namespace ashlar::glusterd
