// get-state: writes the daemon's state to a text file in GlusterFS's format.
#include <fmt/chrono.h>
#include <time.h>

#include "core/storage/private_file.h"
#include "glusterd/georep/status.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/handlers/peer.h"
#include "glusterd/handlers/volume_get.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/snapshots/snapshot_daemon.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"
#include "volfiles/graph_builder.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Builds `key: value` lines. Each key gets the prefix of the object that it describes.
class StateText {
 public:
  void section(std::string_view name) { text_ += fmt::format("[{}]\n", name); }
  void set_prefix(std::string prefix) { prefix_ = std::move(prefix); }
  template <class T>
  void value(std::string_view key, const T& value) {
    text_ += fmt::format("{}{}: {}\n", prefix_, key, value);
  }
  void gap() { text_ += "\n"; }
  const std::string& text() const { return text_; }

 private:
  std::string prefix_;
  std::string text_;
};

std::string_view status_text(VolumeStatus status) {
  switch (status) {
    case VolumeStatus::created:
      return "Created";
    case VolumeStatus::started:
      return "Started";
    case VolumeStatus::stopped:
      return "Stopped";
  }
  return "";
}

void add_peers(StateText& out, const Services& services, const ClusterState& state) {
  out.section("Peers");
  for (std::size_t i = 0; i < state.peers.size(); ++i) {
    const Peer& peer = state.peers[i];
    out.set_prefix(fmt::format("Peer{}.", i + 1));
    out.value("primary_hostname", peer.hostnames.empty() ? "" : peer.hostnames.front());
    out.value("uuid", peer.uuid.text());
    out.value("state", peer_state_text(peer.state));
    const std::optional<Pool::Node> node = services.pool.find(peer.uuid);
    out.value("connected", node && node->is_connected ? "Connected" : "Disconnected");
    std::string others;
    for (std::size_t name = 1; name < peer.hostnames.size(); ++name)
      others += (name > 1 ? "," : "") + peer.hostnames[name];
    out.value("othernames", others);
  }
  out.set_prefix("");
  out.gap();
}

void add_clients(StateText& out, const Json& answer) {
  const Json clients = answer.value("clients", Json::array());
  out.value("client_count", clients.size());
  for (std::size_t i = 0; i < clients.size(); ++i) {
    const std::string key = fmt::format("Client{}.", i + 1);
    out.value(key + "hostname", clients[i].value("hostname", ""));
    out.value(key + "bytesread", clients[i].value("bytes_read", std::uint64_t{0}));
    out.value(key + "byteswrite", clients[i].value("bytes_written", std::uint64_t{0}));
    out.value(key + "opversion", clients[i].value("op_version", std::int64_t{0}));
  }
}

void add_local_brick(StateText& out, Services& services, const Volume& volume, const Brick& brick,
                     bool with_clients) {
  const Bricks::Facts facts = services.bricks.facts_of(volume.name, brick);
  const FileSystemFacts space = offload([&] { return file_system_of(brick.path); });
  const bool is_registered =
      services.portmap.port_of(brick.path).has_value() || facts.rdma_port != 0;
  out.value("port", facts.is_online ? facts.port : services.cluster.port_of(volume.name, brick));
  out.value("rdma_port", facts.rdma_port);
  out.value("port_registered", is_registered ? 1 : 0);
  out.value("status", facts.is_online ? "Started" : "Stopped");
  out.value("spacefree", fmt::format("{}Bytes", space.bytes_free));
  out.value("spacetotal", fmt::format("{}Bytes", space.bytes_total));
  if (!with_clients || !facts.is_online) return;
  const auto answers =
      services.bricks.ask(volume, {brick}, msg::brick_status, {{"what", "clients"}});
  if (answers.front()) add_clients(out, *answers.front());
}

void add_bricks(StateText& out, Services& services, const Volume& volume, const std::string& prefix,
                bool with_clients) {
  const bool has_classes = has_labels(volume);
  for (std::size_t i = 0; i < volume.bricks.size(); ++i) {
    const Brick& brick = volume.bricks[i];
    out.set_prefix(fmt::format("{}Brick{}.", prefix, i + 1));
    out.value("path", brick_name(brick));
    out.value("hostname", brick.host);
    if (is_arbiter(volume, brick)) out.value("is_arbiter", 1);
    if (has_classes) out.value("class", class_of(brick));
    if (services.bricks.is_local(brick))
      add_local_brick(out, services, volume, brick, with_clients);
  }
  out.set_prefix(prefix);
}

std::string_view quorum_text(const Services& services, const Volume& volume) {
  if (!ServerQuorum::is_wanted(volume)) return "not_applicable";
  return services.quorum.is_met() ? "met" : "not_met";
}

void add_counts(StateText& out, const Services& services, const ClusterState& state,
                const Volume& volume) {
  out.value("snap_count", snapshot_count(state, volume.name));
  out.value("stripe_count", volume.stripe);
  out.value("replica_count", volume.replica);
  out.value("subvol_count", brick_groups(volume).size());
  out.value("arbiter_count", volume.arbiter);
  out.value("disperse_count", volume.disperse);
  out.value("redundancy_count", volume.redundancy);
  out.value("quorum_status", quorum_text(services, volume));
}

/// Adds this node's part of the rebalance.
void add_rebalance(StateText& out, const Services& services, const Volume& volume) {
  constexpr const char* words[] = {"not_started", "started", "stopped", "completed", "failed"};
  const RebalanceTask task =
      services.rebalances.find_job(volume.name)
          .value_or(services.rebalances.find(volume.name).value_or(RebalanceTask{}));
  const RebalanceCounts counts = task.by_node(services.cluster.state().node).back().progress.counts;
  out.value("rebalance.id", task.id.text());
  out.value("rebalance.status", words[static_cast<int>(task.status)]);
  out.value("rebalance.failures", counts.failures);
  out.value("rebalance.skipped", counts.skipped);
  out.value("rebalance.lookedup", counts.scanned);
  out.value("rebalance.files", counts.files);
  out.value("rebalance.data", fmt::format("{}Bytes", counts.bytes));
  out.value("time_left", counts.time_left_s);
}

void add_daemons(StateText& out, const Services& services, const Volume& volume) {
  const bool has_snapd = services.portmap.port_of(snapshot_daemon_name(volume.name)).has_value();
  out.value("snapd_svc.online_status", has_snapd ? "Online" : "Offline");
  out.value("snapd_svc.inited", has_snapd ? "True" : "False");
  add_rebalance(out, services, volume);
  const bool heals = services.self_heal.facts_of(volume.name).is_online;
  out.value("shd_svc.online_status", heals ? "Online" : "Offline");
  out.value("shd_svc.inited", heals ? "True" : "False");
}

/// GlusterFS has a pair for each brick of a session. Here, as in the status, a session is one pair.
void add_sessions(StateText& out, std::vector<Json> sessions, const Volume& volume) {
  constexpr std::pair<const char*, const char*> keys_and_fields[] = {
      {"session_secondary", "session"},
      {"primary_node", "node"},
      {"primary_volume", "volume"},
      {"primary_brick", "brick"},
      {"secondary_user", "user"},
      {"secondary", "secondary"},
      {"secondary_node", "secondary_node"},
      {"status", "state"},
      {"crawl_status", "crawl_status"},
      {"last_synced", "last_synced_text"},
      {"entry", "entry"},
      {"data", "data"},
      {"meta", "meta"},
      {"failures", "failures"},
      {"checkpoint_time", "checkpoint_text"},
      {"checkpoint_completed", "checkpoint_completed"},
      {"checkpoint_completion_time", "checkpoint_reached_text"}};
  std::erase_if(sessions, [&](const Json& row) { return text_in(row, "volume") != volume.name; });
  out.value("gsync_count", sessions.size());
  for (std::size_t i = 0; i < sessions.size(); ++i)
    for (const auto& [key, field] : keys_and_fields) {
      const Json value = sessions[i].value(field, Json("N/A"));
      out.value(fmt::format("pair{}.{}", i + 1, key),
                value.is_string() ? value.get<std::string>() : value.dump());
    }
}

void add_volume(StateText& out, Services& services, const ClusterState& state,
                const VolumeRecord& record, const std::vector<Json>& sessions, std::size_t number,
                bool with_clients) {
  const Volume& volume = record.volume;
  const std::string prefix = fmt::format("Volume{}.", number);
  const bool is_profiled = is_enabled(volume, "diagnostics.latency-measurement") &&
                           is_enabled(volume, "diagnostics.count-fop-hits");
  out.set_prefix(prefix);
  out.value("name", volume.name);
  out.value("id", volume.id.text());
  out.value("type", type_text(volume));
  out.value("transport_type", transport_text(volume.transport));
  out.value("status", status_text(volume.status));
  out.value("profile_enabled", is_profiled ? 1 : 0);
  out.value("brickcount", volume.bricks.size());
  add_bricks(out, services, volume, prefix, with_clients);
  add_counts(out, services, state, volume);
  add_daemons(out, services, volume);
  add_sessions(out, sessions, volume);
  for (const std::string& key : record.option_order)
    out.value("options." + key, volume.options.at(key));
  out.set_prefix("");
  out.gap();
}

/// The bricks do the work of GlusterFS's bitrot daemons, as in `volume status`.
bool runs_bitrot(Services& services, const ClusterState& state) {
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : services.bricks.local_bricks(record.volume))
      if (has_explicit_bitrot(record.volume) && services.bricks.facts_of(name, brick).is_online)
        return true;
  return false;
}

void add_services(StateText& out, bool has_bitrot) {
  out.section("Services");
  int number = 0;
  for (const std::string_view name : {"bitd", "scrub", "quotad"}) {
    out.set_prefix(fmt::format("svc{}.", ++number));
    out.value("name", name);
    out.value("online_status", has_bitrot && name != "quotad" ? "Online" : "Offline");
    out.gap();
  }
  out.set_prefix("");
  out.gap();
}

std::string whole_state(Services& services, bool with_clients) {
  const ClusterState state = services.cluster.state();
  StateText out;
  out.section("Global");
  out.value("MYUUID", state.node.text());
  out.value("op-version", state.op_version);
  out.gap();
  out.section("Global options");
  for (const auto& [key, value] : state.options) out.value(key, value);
  out.gap();
  add_peers(out, services, state);
  out.section("Volumes");
  const std::vector<Json> sessions = georep_status(services);
  std::size_t number = 0;
  for (const auto& [name, record] : state.volumes)
    add_volume(out, services, state, record, sessions, ++number, with_clients);
  out.gap();
  add_services(out, runs_bitrot(services, state));
  out.section("Misc");
  out.value("Base port", services.settings.base_port);
  return out.text();
}

std::string shown_value(const Json& option) {
  const std::string value = option["value"].is_null() ? "(null)" : option["value"];
  return option["is_default"] ? value + " (DEFAULT)" : value;
}

std::string options_state(const ClusterState& state) {
  StateText out;
  out.section("Volume Options");
  std::size_t number = 0;
  for (const auto& [name, record] : state.volumes) {
    const Json options = shown_options(state, &record.volume);
    out.set_prefix(fmt::format("Volume{}.", ++number));
    out.value("name", name);
    out.value("options.count", options.size());
    for (std::size_t left = options.size(); left > 0; --left) {
      const Json& option = options[left - 1];
      out.value(fmt::format("options.value{}", left), shown_value(option));
      out.value(fmt::format("options.key{}", left), option["name"].get<std::string>());
    }
    out.set_prefix("");
    out.gap();
  }
  return out.text();
}

std::string default_name(const Lane& lane) {
  return fmt::format("glusterd_state_{:%Y%m%d_%H%M%S}", fmt::gmtime(lane.wall_time().sec));
}

Outcome<Json> get_state(Services& services, const Fields& fields) {
  TRY(std::string directory, fields.text("odir"));
  TRY(std::string file, fields.text("file"));
  TRY(const std::string what, fields.text("what"));
  if (directory.empty()) directory = services.settings.run_directory;
  while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
  if (file.empty()) file = default_name(services.lane);
  if (file.find('/') != std::string::npos)
    return refuse(fmt::format("file {}: give a name; the directory is odir", file));
  if (!offload([&] { return is_directory(directory); }))
    return refuse(fmt::format("Output directory {} does not exist.", directory));
  const std::string text = what == "volumeoptions" ? options_state(services.cluster.state())
                                                   : whole_state(services, what == "detail");
  const std::string path = fmt::format("{}/{}", directory, file);
  if (const Result<Void> written = offload([&] { return write_private_file(path, text); });
      !written)
    return refuse(written.error());
  return Json{{"path", path}};
}

}  // namespace

std::span<const Operation> get_state_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::get_state, get_state, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
