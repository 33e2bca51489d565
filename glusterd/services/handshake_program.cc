// Serves GETSPEC and the volume and snapshot information requests.
#include "glusterd/services/handshake_program.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <ranges>

#include "glusterd/services/witness/witnesses.h"
#include "glusterd/store/file_ops.h"
#include "glusterd/store/volfile_set.h"
#include "protocol/cli_protocol.h"
#include "protocol/keys.h"
#include "rpc/tls/tls.h"
#include "volfiles/volfile_names.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

// The op-version assumed for a client that reports none.
constexpr std::int64_t oldest_op_version = 1;
// A connection that has requested more volfiles is notified of every change.
constexpr std::size_t watched_keys_max = 4;

Outcome<Void> check_client_version(const ClusterState& state, const std::string& key,
                                   std::pair<std::int64_t, std::int64_t> op_versions) {
  const Result<VolfileId> id = parse_volfile_id(key);
  const VolumeRecord* record = id ? state.find(id->volume) : nullptr;
  if (record == nullptr) return Void{};
  const std::int64_t needed = record->volume.client_op_version;
  if (op_versions.first <= needed && needed <= op_versions.second) return Void{};
  return refuse("", ENOTSUP);
}

const Snapshot* snapshot_with_key(const ClusterState& state, std::string_view key) {
  const Result<VolfileId> id = parse_volfile_id(key);
  return id ? snapshot_of_volfile(state, *id) : nullptr;
}

// Disconnected peers are included, because they may be back when the client needs another server.
void describe_pool(const ClusterState& state, const std::string& key, Dict& xdata) {
  constexpr std::uint16_t port = 24007;
  std::string servers;
  for (const Peer& peer : state.peers)
    if (!peer.hostnames.empty()) servers += fmt::format("{}:{} ", peer.hostnames.front(), port);
  if (!servers.empty()) xdata.set_text(getspec_keys::other_servers, servers);
  const Result<VolfileId> id = parse_volfile_id(key);
  const VolumeRecord* record = id && id->snapshot.empty() ? state.find(id->volume) : nullptr;
  const Snapshot* snapshot = snapshot_with_key(state, key);
  if ((record != nullptr && record->volume.status == VolumeStatus::started) ||
      (snapshot != nullptr && is_active(state, *snapshot)))
    xdata.set_int(getspec_keys::is_started, 1);
}

/// Makes the graph ask for the ports of the pool's bricks at `port`, on which all nodes listen.
void set_management_port(Volfile& volfile, std::uint16_t port) {
  const std::set<std::string> foreign = foreign_leaves(volfile);
  for (VolumeBlock& block : volfile.volumes)
    if (block.type == "protocol/server" ||
        (block.type == "protocol/client" && !foreign.contains(block.name)))
      block.set("management-port", std::to_string(port));
}

}  // namespace

Spec HandshakeProgram::find_volfile(const std::string& key, bool is_trusted,
                                    std::pair<std::int64_t, std::int64_t> op_versions) const {
  if (const auto fits = check_client_version(cluster_.state(), key, op_versions); !fits)
    return std::unexpected(fits.error().op_errno);
  if (const Snapshot* snapshot = snapshot_with_key(cluster_.state(), key)) {
    if (!is_active(cluster_.state(), *snapshot)) return std::unexpected(ENOENT);
    const Result<std::string> text =
        snapshot_volfile(snapshot_volume(cluster_.state(), *snapshot), *parse_volfile_id(key),
                         is_trusted, cluster_.state().node, cluster_.directory());
    return text ? Spec(*text) : std::unexpected(static_cast<std::int32_t>(text.error().code));
  }
  if (const Result<VolfileId> id = parse_volfile_id(key); id && generators_.contains(id->kind))
    if (std::optional<Spec> spec =
            generators_.at(id->kind)(cluster_.state(), id->volume, is_trusted))
      return *std::move(spec);
  const std::vector<VolfilePlace> places =
      volfile_places(cluster_.state().volumes, key, is_trusted);
  const std::string directory = cluster_.directory();
  const Gfid node = cluster_.state().node;
  std::map<std::string, Volume> unwritten;  // by VolfilePlace::directory
  for (const auto& [name, record] : cluster_.state().volumes)
    if (cluster_.has_stale_volfiles(name)) unwritten.emplace("vols/" + name, record.volume);
  const auto text_at = [&](const VolfilePlace& place) -> Result<std::string> {
    if (!unwritten.contains(place.directory))
      return read_file(fmt::format("{}/{}/{}", directory, place.directory, place.file));
    const VolfileSet files = make_volfiles(unwritten.at(place.directory), node, directory);
    if (!files.contains(place.file)) return fail(Errno::noent);
    return files.at(place.file);
  };
  return offload([&]() -> Spec {
    for (const VolfilePlace& place : places) {
      Result<std::string> text = text_at(place);
      if (!text) continue;
      if (!is_trusted && !place.is_public) return std::unexpected(EACCES);
      return *std::move(text);
    }
    return std::unexpected(ENOENT);
  });
}

/// The rules are added after the last suspension, so a later reply never has older ones. Suspends.
Spec HandshakeProgram::volfile_for(Connection& connection, const std::string& key,
                                   std::pair<std::int64_t, std::int64_t> op_versions) {
  const Result<PoolAccess::Caller> caller = access_.admit(connection.transport());
  if (!caller) return std::unexpected(static_cast<std::int32_t>(caller.error().code));
  Spec spec = find_volfile(key, caller->is_root_here, op_versions);
  // Other hosts may reach this node through a translation of the usual port.
  const bool needs_port =
      caller->is_root_here && settings_.listen_port != cli_protocol::management_port;
  const bool has_credential = access_.credential() != nullptr;
  if (!spec || (!has_credential && !needs_port && !spec->contains("protocol/server"))) return spec;
  Result<Volfile> volfile = parse_volfile(*spec, key);
  if (!volfile) {
    Log("management").error("cannot serve a damaged volfile: {}", describe(volfile.error()));
    return std::unexpected(EINVAL);
  }
  if (needs_port) set_management_port(*volfile, settings_.listen_port);
  access_.equip(*volfile, access_.volume_of(key), *caller);
  hosts_.equip(*volfile, access_.volume_of(key));
  add_witnesses(*volfile, cluster_.state(), access_.volume_of(key));
  return print_volfile(*volfile);
}

std::set<std::string> HandshakeProgram::plain_snapshot_clients() const {
  std::set<std::string> clients;
  for (const auto& [connection, watched] : watching_)
    for (const auto& [key, subject] : watched)
      if (const PeerAddress& peer = connection->peer();
          !subject.snapshot.is_null() && !peer.is_privileged && !peer.certified_name)
        clients.insert(
            fmt::format("a snapshot of volume {}: a client on {}", subject.volume, peer.host));
  return clients;
}

std::set<std::string> HandshakeProgram::clients_of(const LeavingNode& node) const {
  std::set<std::string> clients;
  for (const auto& [connection, watched] : watching_) {
    const PeerAddress& peer = connection->peer();
    const std::string shown = credential_key_of(connection->transport());
    const bool is_there =
        peer.is_privileged ? node.is_this_node : std::ranges::contains(node.addresses, peer.host);
    if (shown.empty() ? !is_there : shown != node.key) continue;
    for (const auto& [key, subject] : watched) {
      const Result<VolfileId> id = parse_volfile_id(key);
      const VolumeRecord* record = cluster_.state().find(subject.volume);
      if (!id || record == nullptr || std::ranges::contains(node.kept_volumes, subject.volume) ||
          (id->kind != VolfileKind::client && id->kind != VolfileKind::brick))
        continue;
      // The snapshot daemon of every node is a client of the snapshots.
      if (!subject.snapshot.is_null() && is_enabled(record->volume, "features.uss")) continue;
      clients.insert(fmt::format("{}volume {}", subject.snapshot.is_null() ? "" : "a snapshot of ",
                                 subject.volume));
    }
  }
  return clients;
}

void HandshakeProgram::serve(IncomingCall& call) {
  switch (call.procedure()) {
    case msg::getspec:
      return getspec(call);
    case msg::handshake_ping:
      return call.reply_message(msg::CommonReply{});
    case msg::get_volume_info:
      return volume_info(call);
    case msg::get_snapshot_info:
      return snapshot_info(call);
    default:
      return call.refuse(onc::AcceptStatus::procedure_unavailable);
  }
}

void HandshakeProgram::getspec(IncomingCall& call) {
  XdrReader in(call.arguments());
  const auto request = xdr::read<msg::GetspecRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  const Dict& xdata = request->xdata.dict;
  const std::pair versions{xdata.get_int("min-op-version").value_or(oldest_op_version),
                           xdata.get_int("max-op-version").value_or(oldest_op_version)};
  Connection& connection = call.connection();
  const PeerAddress& peer = connection.peer();
  // Subscribe first, so that the client does not miss a change between the read and the reply.
  const Subject subject = subject_of(request->key);
  const std::string key = subject.volume.empty() ? "" : request->key;
  std::map<std::string, Subject>& watched = watching_[&connection];
  if (watched.size() < watched_keys_max || watched.contains(key))
    watched[key] = subject;
  else
    watched[""] = {};
  Spec spec = volfile_for(connection, request->key, versions);
  if (!spec && spec.error() == EACCES) {
    Log("management")
        .warning("{} may not have the volfile {}: it is not root on this node", peer.text,
                 request->key);
  }
  msg::GetspecReply reply;
  if (spec) {
    reply.op_ret = static_cast<std::int32_t>(spec->size());
    reply.spec = *std::move(spec);
    describe_pool(cluster_.state(), request->key, reply.xdata.dict);
  } else {
    reply.op_ret = -1;
    reply.op_errno = spec.error();
  }
  constexpr std::string_view self_heal = "shd/";
  if (spec && request->key.starts_with(self_heal)) {
    const std::string volume = request->key.substr(self_heal.size());
    reply.xdata.dict.set_text(DictKey("pidfile"), fmt::format("{0}/shd/{1}/{1}-shd.pid",
                                                              settings_.run_directory, volume));
  }
  call.reply_message(reply);
}

void HandshakeProgram::volume_info(IncomingCall& call) {
  XdrReader in(call.arguments());
  const auto request = xdr::read<msg::GetInfoRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  msg::GetInfoReply reply;
  const auto name = request->dict.dict.get_text("volname");
  const VolumeRecord* record = name ? cluster_.state().find(*name) : nullptr;
  const Snapshot* snapshot = name ? snapshot_with_key(cluster_.state(), *name) : nullptr;
  if (record == nullptr && snapshot == nullptr) {
    reply.op_ret = -1;
    reply.op_errno = EINVAL;
    reply.op_errstr = "the request names no volume of this cluster";
  } else if (request->dict.dict.get_int("flags").value_or(0) & 1) {
    const Volume& volume = record != nullptr ? record->volume : snapshot->origin;
    reply.dict.dict.set_text(DictKey("volume_id"), volume.id.text());
  }
  call.reply_message(reply);
}

// Only GlusterFS's snapshot daemon asks. Ashlar's finds the list in its volfile.
void HandshakeProgram::snapshot_info(IncomingCall& call) {
  msg::GetInfoReply reply;
  reply.dict.dict.set_int(DictKey("snap-count"), 0);
  call.reply_message(reply);
}

HandshakeProgram::Subject HandshakeProgram::subject_of(const std::string& key) const {
  const ClusterState& state = cluster_.state();
  const Result<VolfileId> id = parse_volfile_id(key);
  if (!id) return {};
  if (const Snapshot* snapshot = snapshot_of_volfile(state, *id)) {
    if (!is_active(state, *snapshot)) return {};
    return {.volume = snapshot->origin.name, .snapshot = snapshot->id};
  }
  if (!id->snapshot.empty() || state.find(id->volume) == nullptr) return {};
  return {.volume = id->volume, .is_generated = generators_.contains(id->kind)};
}

// Every change of a volume changes its volfiles, which contain its version.
bool HandshakeProgram::is_affected(const Subject& subject, const Change& change) const {
  if (subject.volume.empty() || change.cluster_options || change.identity || change.peers ||
      std::ranges::count(change.volumes, subject.volume) > 0)
    return true;
  if (subject.is_generated) return change.settings || change.snapshots;
  if (subject.snapshot.is_null() || !change.snapshots) return false;
  const Snapshot* snapshot = cluster_.state().snapshot_catalog.find(subject.snapshot);
  return snapshot == nullptr || !is_active(cluster_.state(), *snapshot);
}

void HandshakeProgram::announce_change(const Change& change) {
  const auto is_changed = [&](const auto& watched) { return is_affected(watched.second, change); };
  for (const auto& [connection, watched] : watching_)
    if (std::ranges::any_of(watched, is_changed))
      connection->post_message(msg::programs::callback, msg::fetchspec, msg::Empty{});
}

void HandshakeProgram::ask_for_statedump(const std::string& address, std::uint32_t pid) {
  for (Connection* connection : std::views::keys(watching_)) {
    if (connection->peer().host != address) continue;
    connection->post_message(msg::programs::callback, msg::statedump, msg::StatedumpBody{pid});
  }
}

}  // namespace ashlar::glusterd
