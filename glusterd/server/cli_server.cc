#include "glusterd/server/cli_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "glusterd/commands/forwarding.h"
#include "glusterd/commands/remote_brick_ops.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/server/frames.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using cli_protocol::Reply;
using cli_protocol::Request;

// Whoever reaches the port may make us keep this much; requests that only read are short.
constexpr std::size_t remote_bytes_max = 64 << 10;
// For its answer; one that is not read would be kept for ever.
constexpr Nanos remote_patience = std::chrono::minutes(2);

Reply refusal(Refusal refused) {
  return Reply{.op_ret = refused.op_ret < 0 ? refused.op_ret : -1,
               .op_errno = refused.op_errno,
               .op_errstr = std::move(refused.text)};
}

Reply success(nlohmann::json data) {
  Reply reply;
  if (const auto number = data.find("op_errno"); number != data.end()) {
    reply.op_errno = number->get<int>();
    data.erase(number);
  }
  reply.data = std::move(data);
  return reply;
}

// A token is nobody else's business, even when it is used up.
std::string recorded_words(const Request& request) {
  const std::size_t token = request.command.find(" token ");
  if (request.op != cli_protocol::op::peer_probe || token == std::string::npos)
    return request.command;
  return request.command.substr(0, token);
}

// `volume profile` alone has a form of each kind.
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
    if (is_remote) deadline.emplace(transport, remote_patience);
    const Result<Request> request = cli_protocol::decode_request(*message);
    const Reply reply =
        request ? answer(*request, is_remote) : refusal({.text = request.error().detail});
    Result<Void> sent = frames.send(cli_protocol::encode(reply));
    if (!sent && sent.error() == Errno::fbig)
      sent = frames.send(cli_protocol::encode(refusal({.text = sent.error().detail})));
    if (!sent) return;
  }
}

Reply CliServer::answer(const Request& request, bool is_remote) {
  const Operation* operation = find_operation(request.op);
  if (operation == nullptr) {
    const Reply reply = refusal(
        {.text = fmt::format("{} is not supported by this version of glusterd yet", request.op),
         .op_errno = cli_protocol::op_errno::not_supported});
    if (!is_remote) history_.record(request.command, reply);
    return reply;
  }
  const bool is_read = only_reads(*operation, request);
  if (is_remote && (!is_read || operation->access == Access::inspect)) return Reply{.op_ret = -1};
  // What was begun is finished, also when glusterd is asked to end meanwhile.
  const Shield shield;
  Reply reply;
  if (std::optional<Reply> answered = forward(services_, request)) {
    reply = *std::move(answered);
  } else {
    reply = is_read ? run(*operation, request, is_remote) : carry_out(*operation, request);
  }
  name_rebalancing_nodes(services_, request, reply);
  if (operation->is_recorded) history_.record(recorded_words(request), reply);
  return reply;
}

// In GlusterFS's words.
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

Reply CliServer::carry_out(const Operation& operation, const Request& request) {
  if (only_reads(operation, request)) return run(operation, request);
  if (Outcome<Void> fits = check_quorum(request); !fits) return refusal(std::move(fits).error());
  const std::lock_guard lock(changing_);
  return run(operation, request);
}

Reply CliServer::run(const Operation& operation, const Request& request, bool is_remote) {
  Outcome<nlohmann::json> data = operation.handler(services_, Fields(request.args, is_remote));
  Reply reply = data ? success(*std::move(data)) : refusal(std::move(data).error());
  if (reply.op_ret == 0) add_others(services_, request, reply);
  return reply;
}

Reply CliServer::answer_node(const Request& request) {
  const Shield shield;
  if (request.op == pool_op::bricks) return do_errand(services_, request);
  if (request.op == pool_op::reach) return answer_reach(services_, request);
  if (request.op == pool_op::share) {
    Outcome<RebalanceProgress> progress = services_.rebalances.attend_share(request.args);
    return progress ? success(progress_json(*progress)) : refusal(std::move(progress).error());
  }
  if (request.op == pool_op::hooks) {
    const Fields fields(request.args);
    const std::string phase = text_in(request.args, "phase"),
                      event = text_in(request.args, "event");
    services_.hooks.run_here(phase, event,
                             fields.texts("arguments").value_or(std::vector<std::string>{}));
    return {};
  }
  const Request inner{.op = text_in(request.args, "op"),
                      .args = object_in(request.args, "args"),
                      .command = text_in(request.args, "command")};
  const Operation* operation = find_operation(inner.op);
  if (operation == nullptr)
    return refusal({.text = fmt::format("{} is not supported yet by this release", inner.op),
                    .op_errno = cli_protocol::op_errno::not_supported});
  if (request.op == pool_op::run) return carry_out(*operation, inner);
  Outcome<nlohmann::json> data = operation->handler(services_, Fields(inner.args));
  return data ? success(*std::move(data)) : refusal(std::move(data).error());
}

}  // namespace ashlar::glusterd
