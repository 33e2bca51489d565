// Each command uses a connection and a lane of its own, and begins with a login.
#include "csi/controller/management.h"

#include <fmt/format.h>
#include <sys/mman.h>

#include <array>
#include <cerrno>
#include <memory>
#include <utility>

#include "core/runtime/real_lane.h"
#include "core/storage/files.h"
#include "csi/names.h"
#include "protocol/cli_protocol.h"
#include "protocol/provisioner/login.h"
#include "rpc/tls/tls.h"

namespace ashlar::csi {
namespace {

namespace op = cli_protocol::op;
using cli_protocol::Reply;
using cli_protocol::Request;

constexpr Nanos login_timeout = std::chrono::seconds(10);
constexpr Nanos command_timeout = std::chrono::minutes(3);

/// glusterd wants a certificate, but any will do, because the token authenticates both sides.
Result<std::shared_ptr<const TlsContext>> make_tls_context() {
  TRY(const TlsIdentity identity, make_tls_identity(driver_name));
  const Descriptor file(::memfd_create("certificate", MFD_CLOEXEC));
  if (!file || write_all(file.get(), identity.certificate + identity.key) != Errno::ok)
    return fail(last_errno(), "csi", "cannot store a certificate");
  const std::string path = fmt::format("/proc/self/fd/{}", file.get());
  return TlsContext::load({.certificate = path, .key = path, .authorities = ""},
                          {.protocol = provisioner::tls_protocol});
}

/// Suspends.
Result<Reply> send_and_receive(Transport& transport, const Request& request) {
  TRY(std::string unsent, cli_protocol::encode_frame(cli_protocol::encode(request)));
  while (!unsent.empty()) {
    const iovec piece{.iov_base = unsent.data(), .iov_len = unsent.size()};
    TRY(const std::size_t count, transport.try_send({&piece, 1}));
    unsent.erase(0, count);
    if (count == 0 && transport.wait_sendable() == Wake::canceled) return fail(Errno::canceled);
  }
  for (std::string received;;) {
    TRY(const std::optional<std::string> message, cli_protocol::take_frame(received));
    if (message) return cli_protocol::decode_reply(*message);
    std::array<char, 4096> chunk;
    const iovec piece{.iov_base = chunk.data(), .iov_len = chunk.size()};
    TRY(const std::size_t count, transport.receive({&piece, 1}));
    if (count == 0) return fail(Errno::notconn, "csi", "the connection ended without a reply");
    received.append(chunk.data(), count);
  }
}

/// Suspends.
Result<Reply> exchange_within(Nanos timeout, Transport& transport, const Request& request) {
  Nursery timer;
  timer.spawn([&] {
    if (this_fiber::sleep_for(timeout) == Wake::timed_out) transport.shut_down();
  });
  Result<Reply> reply = send_and_receive(transport, request);
  timer.close();
  return reply;
}

/// Returns the reply to `request`, or to the login if that fails or `request` is null. Suspends.
Result<Reply> converse(Lane& lane, const ProvisionedVolume& place, const std::string& server,
                       std::shared_ptr<const TlsContext> context, const Request* request) {
  TransportOptions options;
  options.local_port = TransportOptions::LocalPort::any;
  options.connect_timeout = std::chrono::seconds(3);
  TRY(std::unique_ptr<Transport> below,
      connect_transport(lane, Endpoint::tcp(server, cli_protocol::management_port), options));
  TRY(const std::unique_ptr<TlsTransport> transport,
      TlsTransport::start(TlsTransport::Side::client, std::move(below), std::move(context)));
  const auto proof_of = [&](const char* role) {
    return keyed_digest(place.token, role + transport->channel_secret());
  };
  const Request login{
      .op = std::string(provisioner::login),
      .args = {{"volname", place.volume}, {"proof", proof_of(provisioner::client_role)}}};
  TRY(Reply greeting, exchange_within(login_timeout, *transport, login));
  if (greeting.op_ret != 0) return greeting;
  if (!is_same_secret(text_in(greeting.data, "proof"), proof_of(provisioner::server_role)))
    return Reply{.op_ret = -1, .op_errno = EACCES, .op_errstr = "it cannot prove the token"};
  if (request == nullptr) return greeting;
  return exchange_within(command_timeout, *transport, *request);
}

Code code_of_refusal(const Reply& reply) {
  switch (reply.op_errno) {
    case EACCES:
      return Code::unauthenticated;
    case EPERM:
      return Code::permission_denied;
    case cli_protocol::op_errno::no_such_snapshot:
      return Code::not_found;
    case cli_protocol::op_errno::snapshot_limit:
      return Code::resource_exhausted;
    default:  // most failures have no code, and concern nodes or bricks that are down
      return Code::unavailable;
  }
}

Outcome<Json> ask_glusterd(const ProvisionedVolume& place, const std::string& server,
                           const Request* request) {
  static const Result<std::shared_ptr<const TlsContext>> context = make_tls_context();
  if (!context) return refuse(Code::internal, describe(context.error()));
  Result<Reply> reply;
  RealLane lane;
  lane.spawn([&] {
    reply = converse(lane, place, server, *context, request);
    lane.stop();
  });
  lane.run();
  if (!reply)
    return refuse(Code::unavailable,
                  fmt::format("cannot reach glusterd on {}: {}", server, describe(reply.error())));
  if (reply->op_ret == 0) return std::move(reply->data);
  return refuse(code_of_refusal(*reply),
                fmt::format("glusterd on {} refuses {}: {}", server,
                            request != nullptr ? request->op : "the login", reply->op_errstr));
}

}  // namespace

Management::Management(ProvisionedVolume place, std::string server, const Json& greeting)
    : place_(std::move(place)),
      server_(std::move(server)),
      provisioner_(text_in(greeting, "name")),
      has_quota_(flag_in(greeting, "has_quota")) {}

Outcome<Management> Management::log_in(const ProvisionedVolume& place) {
  Status failure{.code = Code::unavailable, .message = ""};
  // A server that refuses a new token may merely lag behind the others.
  for (const std::string& server : place.servers) {
    const Outcome<Json> greeting = ask_glusterd(place, server, nullptr);
    if (!greeting) {
      if (failure.is_temporary()) failure = greeting.error();
      continue;
    }
    const std::string permitted = text_in(*greeting, "directory");
    if (place.directory != permitted && !provisioner::is_below(place.directory, permitted))
      return refuse(Code::permission_denied,
                    fmt::format("the token of volume {} is for the directory {}, but the driver's "
                                "configuration names {}",
                                place.volume, permitted, place.directory));
    return Management(place, server, *greeting);
  }
  return std::unexpected(failure);
}

Outcome<Json> Management::call(std::string_view operation, Json arguments) const {
  arguments["volname"] = place_.volume;
  const Request request{.op = std::string(operation), .args = std::move(arguments)};
  return ask_glusterd(place_, server_, &request);
}

Outcome<Void> Management::check_quota() const {
  if (has_quota_) return Void{};
  return refuse(Code::failed_precondition,
                fmt::format("volume {0} has no quota, which enforces the size of a claim; run "
                            "'gluster volume quota {0} enable'",
                            place_.volume));
}

Outcome<Json> Management::change_limit(const std::string& path, std::int64_t bytes) const {
  return call(op::volume_quota, {{"action", "limit"},
                                 {"kind", "directory"},
                                 {"names", Json::array({path})},
                                 {"objects", false},
                                 {"hard", bytes},
                                 {"soft_percent", -1}});
}

Outcome<Void> Management::set_limit(const std::string& path, std::int64_t bytes) const {
  TRY_VOID(check_quota());
  TRY_VOID(change_limit(path, bytes));
  return Void{};
}

Outcome<Void> Management::remove_limit(const std::string& path) const {
  if (!has_quota_) return Void{};
  const Outcome<Json> removed = change_limit(path, 0);
  if (removed) return Void{};
  // The absence of a limit has no error code of its own.
  TRY(const Json listed,
      call(op::volume_quota_list,
           {{"kind", "directory"}, {"names", Json::array({path})}, {"objects", false}}));
  for (const Json& row : field_in(listed, "rows"))
    if (number_in(row, "hard") > 0) return std::unexpected(removed.error());
  return Void{};
}

// Snapshots of all volumes share one name space.
std::string Management::snapshot_name() const {
  const std::string digest = short_digest(place_.volume + place_.directory).substr(0, 8);
  return provisioner::snapshot_prefix(provisioner_) +
         std::to_string(parse_number(digest, UINT32_MAX, 16).value_or(0));
}

Outcome<std::optional<Management::VolumeSnapshot>> Management::find_snapshot() const {
  const Outcome<Json> listed = call(op::snapshot_list, {{"name", snapshot_name()}});
  if (!listed && listed.error() != Code::not_found) return std::unexpected(listed.error());
  if (!listed || field_in(*listed, "snapshots").empty()) return std::nullopt;
  const Json& found = field_in(*listed, "snapshots").front();
  return VolumeSnapshot{.uuid = text_in(found, "uuid"), .created_s = number_in(found, "created")};
}

Outcome<Management::VolumeSnapshot> Management::take_snapshot() const {
  const Json arguments = {{"name", snapshot_name()},
                          {"description", "temporary snapshot of the CSI driver"},
                          {"timestamp", false}};
  Outcome<Json> begun = call(op::snapshot_create, arguments);
  if (!begun && begun.error().is_temporary()) {
    // An earlier process may have begun a snapshot, which is not listed before it is complete.
    TRY_VOID(delete_snapshot());
    begun = call(op::snapshot_create, arguments);
  }
  if (!begun) return std::unexpected(begun.error());
  const std::string uuid = text_in(*begun, "uuid");
  for (bool is_done = false; !is_done;) {
    const Outcome<Json> progress = call(op::snapshot_progress, {{"uuid", uuid}});
    if (!progress) return refuse(Code::unavailable, progress.error().message);
    is_done = flag_in(*progress, "is_done");
  }
  TRY(const std::optional<VolumeSnapshot> taken, find_snapshot());
  if (taken && taken->uuid == uuid) return *taken;
  return refuse(Code::unavailable, "somebody has deleted snapshot " + snapshot_name());
}

Outcome<Void> Management::activate_snapshot() const {
  const Json arguments = {{"name", snapshot_name()}, {"is_on", true}, {"force", true}};
  // With `force` the snapshot may already be active. If too few of its bricks start, reads fail.
  const Outcome<Json> activated = call(op::snapshot_activate, arguments);
  if (!activated) return refuse(Code::unavailable, activated.error().message);
  return Void{};
}

Outcome<Void> Management::delete_snapshot() const {
  const Outcome<Json> deleted = call(op::snapshot_delete, {{"name", snapshot_name()}});
  if (!deleted && deleted.error() != Code::not_found) return std::unexpected(deleted.error());
  return Void{};
}

}  // namespace ashlar::csi
