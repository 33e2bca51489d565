// Authenticates provisioners, and checks each of their requests against the current configuration.
#include "glusterd/server/provisioner_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "glusterd/pool/frames.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_retention.h"
#include "protocol/provisioner/login.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using cli_protocol::Reply;
using cli_protocol::Request;

constexpr std::size_t provisioner_request_bytes_max = 64 << 10;
// Longer than any permitted operation, so that only an abandoned connection reaches it.
constexpr Nanos provisioner_request_timeout = std::chrono::minutes(5);

std::string token_proof(const Provisioner& holder, const char* role,
                        const TlsTransport& transport) {
  return keyed_digest(holder.token, role + transport.channel_secret());
}

std::unexpected<CommandError> unknown_token(const std::string& volume) {
  return refuse(fmt::format("the token is not that of a provisioner of volume {0}; create one with "
                            "'gluster volume provisioner {0} add'",
                            volume),
                EACCES);
}

Outcome<Void> check_quota_request(const Provisioner& holder, const Request& request) {
  if (request.op == op::volume_quota && text_in(request.args, "action") != "limit")
    return refuse("a provisioner may only set, remove and list limits", EPERM);
  const std::vector<nlohmann::json> names = list_in(request.args, "names");
  const auto is_permitted = [&](const nlohmann::json& name) {
    return name.is_string() && provisioner::is_below(name.get<std::string>(), holder.directory);
  };
  if (text_in(request.args, "kind") == "directory" && !names.empty() &&
      std::ranges::all_of(names, is_permitted))
    return Void{};
  return refuse(fmt::format("provisioner {} may only name directories below {}", holder.name,
                            holder.directory),
                EPERM);
}

Outcome<Void> check_snapshot_request(const ClusterState& state, const std::string& volume,
                                     const Provisioner& holder, const Request& request) {
  const std::string prefix = provisioner::snapshot_prefix(holder.name);
  const auto is_own = [&](const Snapshot& one) {
    return one.name.starts_with(prefix) && one.origin.name == volume && !one.is_clone();
  };
  bool is_permitted = false;
  if (request.op == op::snapshot_progress) {
    // A capture that has failed is no longer in the catalog, and the reply says why it failed.
    const Gfid id = Gfid::parse(text_in(request.args, "uuid")).value_or(Gfid::null());
    const Snapshot* found = state.snapshot_catalog.find(id);
    is_permitted = found == nullptr || is_own(*found);
  } else {
    const std::string name = text_in(request.args, "name");
    is_permitted = name.starts_with(prefix) &&
                   std::ranges::all_of(state.snapshot_catalog.list, [&](const Snapshot& one) {
                     return one.name != name || is_own(one);
                   });
  }
  if (!is_permitted)
    return refuse(fmt::format("provisioner {} may only use snapshots of volume {} whose names "
                              "begin with {}",
                              holder.name, volume, prefix),
                  EPERM);
  return request.op == op::snapshot_create ? check_room_for_snapshot(state, volume) : Void{};
}

/// errors  EACCES: the token has been removed or replaced · EPERM: it does not permit the request
Outcome<Void> authorize(const ClusterState& state, const std::string& volume,
                        const Provisioner& holder, const Request& request) {
  if (std::ranges::count(state.settings.provisioners_of(volume), holder) == 0)
    return unknown_token(volume);
  if (text_in(request.args, "volname") != volume)
    return refuse(fmt::format("the token is valid only for volume {}", volume), EPERM);
  if (request.op == op::volume_quota || request.op == op::volume_quota_list)
    return check_quota_request(holder, request);
  constexpr std::string_view snapshot_operations[] = {op::snapshot_create, op::snapshot_progress,
                                                      op::snapshot_activate, op::snapshot_delete,
                                                      op::snapshot_list};
  if (std::ranges::count(snapshot_operations, request.op) > 0)
    return check_snapshot_request(state, volume, holder, request);
  return refuse("a provisioner may only manage quota limits and its own snapshots", EPERM);
}

}  // namespace

void ProvisionerServer::serve(std::unique_ptr<Transport> below,
                              PendingConnections::TicketPtr ticket) {
  if (services_.pool.identity() == nullptr) return;
  const auto started =
      TlsTransport::start(TlsTransport::Side::server, std::move(below), services_.pool.identity());
  if (!started) return log_.debug("{}", describe(started.error()));
  TlsTransport& transport = **started;
  Frames frames(transport);
  const auto receive = [&]() -> Result<Request> {
    TRY(const std::string message, frames.receive(provisioner_request_bytes_max));
    return cli_protocol::decode_request(message);
  };

  const Result<Request> login = receive();
  if (!login) return;
  const Outcome<Caller> caller = authenticate(*login, transport);
  if (!caller)
    log_.warning("rejected a provisioner at {}: {}", transport.peer().text, caller.error().text);
  const Reply greeting = caller ? welcome(*caller, transport) : error_reply(caller.error());
  if (!frames.send(cli_protocol::encode(greeting)) || !caller) return;
  ticket.reset();

  for (;;) {
    const Deadline deadline(transport, provisioner_request_timeout);
    const Result<Request> request = receive();
    if (!request || !frames.send(cli_protocol::encode(answer(*caller, *request)))) return;
  }
}

Outcome<ProvisionerServer::Caller> ProvisionerServer::authenticate(
    const Request& request, const TlsTransport& transport) const {
  if (request.op != provisioner::login) return refuse("a provisioner must log in first", EACCES);
  // Such a node may have missed the creation or the removal of a token.
  if (!services_.pool.has_majority())
    return refuse("this node is not connected to a majority of its pool",
                  cli_protocol::op_errno::node_down);
  const std::string volume = text_in(request.args, "volname"),
                    proof = text_in(request.args, "proof");
  for (const Provisioner& one : services_.cluster.state().settings.provisioners_of(volume))
    if (is_same_secret(proof, token_proof(one, provisioner::client_role, transport)))
      return Caller{.volume = volume, .provisioner = one};
  return unknown_token(volume);
}

Reply ProvisionerServer::welcome(const Caller& caller, const TlsTransport& transport) const {
  const Outcome<const VolumeRecord*> record = services_.cluster.state().get(caller.volume);
  if (!record) return error_reply(record.error());
  return {.data = {{"proof", token_proof(caller.provisioner, provisioner::server_role, transport)},
                   {"name", caller.provisioner.name},
                   {"directory", caller.provisioner.directory},
                   {"has_quota", is_enabled((*record)->volume, "features.quota")}}};
}

Reply ProvisionerServer::answer(const Caller& caller, const Request& request) {
  // The history shows what was requested, and not the caller's own description of it.
  Request described = request;
  described.command = fmt::format("provisioner {}: {} {}", caller.provisioner.name, request.op,
                                  cli_protocol::to_text(request.args));
  const Outcome<Void> permitted =
      authorize(services_.cluster.state(), caller.volume, caller.provisioner, request);
  if (permitted) return cli_.answer(described);
  Reply refusal = error_reply(permitted.error());
  history_.record(described.command, refusal);
  return refusal;
}

}  // namespace ashlar::glusterd
