// The options of protocol/server.
#pragma once

#include <string>
#include <tuple>

#include "core/options.h"
#include "protocol/cluster/lag.h"
#include "protocol/credentials/admission.h"

namespace ashlar::server {

/// Options of protocol/server with a fixed name; those that carry a brick's name are read by
/// auth.h out of the OptionMap.
struct Options {
  std::string transport_type = "tcp";
  std::string address_family = "inet";
  std::string bind_address;
  std::string listen_path;
  std::string sim_name;
  std::uint16_t listen_port = 24007;
  std::uint16_t rdma_port = 0;
  int listen_backlog = 1024;
  bool keepalive = true;
  int keepalive_time = 20;
  int keepalive_interval = 2;
  int keepalive_count = 9;
  Seconds user_timeout{42};
  Seconds lag_timeout{lag::default_timeout_s};
  std::string checkpoints = "all";
  Size window;
  std::uint32_t outstanding_limit = 64;
  bool allow_insecure = true;
  bool strict_auth = false;
  bool dynamic_auth = true;
  bool root_squash = false;
  bool all_squash = false;
  std::uint32_t anonuid = 65534;
  std::uint32_t anongid = 65534;
  bool manage_gids = false;
  Seconds gid_timeout{300};
  std::uint32_t inode_lru_limit = 16384;
  std::string qos_rules;
  std::string relay_peers;
  std::uint16_t management_port = 24007;
  std::string partner, partner_name, pair_id, witnesses;
  std::string generation;
  std::string volume_name, nodes;
  bool is_snapshot = false;
  std::string brick_id;
  std::string place;
  std::string replicas;
  std::string credential;
  std::string admission_rules;
  bool are_grants_read_only = false;
  std::string request_log;

  static constexpr auto keys = std::tuple{
      key("transport-type", &Options::transport_type, "tcp, rdma, tcp,rdma or unix"),
      key("transport.address-family", &Options::address_family, "inet, inet6 or inet/inet6"),
      key("transport.socket.bind-address", &Options::bind_address, "Address to listen at")
          .also("bind-address"),
      key("transport.socket.listen-path", &Options::listen_path, "Path of the unix socket")
          .also("transport.listen-path"),
      key("transport.sim.name", &Options::sim_name, "Name in the simulated network, for tests"),
      key("transport.socket.listen-port", &Options::listen_port,
          "Port to listen at; 0 lets the system choose")
          .also("listen-port"),
      key("transport.rdma.listen-port", &Options::rdma_port,
          "Port to listen at over RDMA; 0: that for tcp, or, beside tcp, one that the system "
          "chooses"),
      key("transport.listen-backlog", &Options::listen_backlog, "Backlog of listen(2)")
          .range(0, 65536),
      key("transport.socket.keepalive", &Options::keepalive, "Probe idle connections"),
      key("transport.socket.keepalive-time", &Options::keepalive_time,
          "Idle seconds before the first probe"),
      key("transport.socket.keepalive-interval", &Options::keepalive_interval,
          "Seconds between probes"),
      key("transport.socket.keepalive-count", &Options::keepalive_count,
          "Unanswered probes before the connection is dropped"),
      key("transport.tcp-user-timeout", &Options::user_timeout,
          "Seconds that sent data may stay unacknowledged; 0 leaves the system's")
          .range(0, 1013),
      key(lag::timeout_option, &Options::lag_timeout,
          "Seconds after which the disk counts as stalled, and a silent daemon that blocks others "
          "is disconnected; 0: never")
          .range(0, 1013),
      key("ashlar.checkpoints", &Options::checkpoints, "For tests: which checkpoints are taken")
          .one_of("all|requested|periodic"),
      key("tcp-window-size", &Options::window, "Size of socket buffers; 0 leaves the system's")
          .also("transport.tcp-window-size"),
      key("rpc.outstanding-rpc-limit", &Options::outstanding_limit,
          "Unanswered requests accepted per client; 0: unlimited")
          .range(0, 65536),
      key("rpc-auth-allow-insecure", &Options::allow_insecure,
          "Accept clients that use ports from 1024 on"),
      key("strict-auth-accept", &Options::strict_auth, "Refuse clients without a user name"),
      key("dynamic-auth", &Options::dynamic_auth,
          "Check connected clients again when the auth options change"),
      key("root-squash", &Options::root_squash, "Map uid and gid 0 to the anonymous ids"),
      key("all-squash", &Options::all_squash, "Map every uid and gid to the anonymous ids"),
      key("anonuid", &Options::anonuid, "Uid of squashed users"),
      key("anongid", &Options::anongid, "Gid of squashed users"),
      key("manage-gids", &Options::manage_gids,
          "Look groups up on this host instead of taking the client's"),
      key("gid-timeout", &Options::gid_timeout, "Seconds for which looked up groups are kept"),
      key("inode-lru-limit", &Options::inode_lru_limit, "Unreferenced inodes that are kept")
          .range(0, 1048576),
      key("ashlar.qos-rules", &Options::qos_rules, "Limits for clients and users"),
      key("management-port", &Options::management_port, "Port of glusterd on the peers' hosts"),
      key("ashlar.relay-peers", &Options::relay_peers,
          "The other data bricks of the replica set, as POSITION=HOST:PATH with commas between"),
      key("ashlar.partner", &Options::partner, "HOST:PATH of the other brick of a replica 2 set"),
      key("ashlar.partner-name", &Options::partner_name, "The name of that brick in client graphs"),
      key("ashlar.pair-id", &Options::pair_id, "A text that only the two bricks have in common"),
      key("ashlar.witnesses", &Options::witnesses,
          "Set by glusterd: the nodes that can be the set's witness, as UUID=HOST with commas "
          "between"),
      key("ashlar.generation", &Options::generation, "The generation of the volume's bricks"),
      key(admission::credential_option, &Options::credential,
          "Set by glusterd: the file of this node's credential"),
      key(admission::rules_option, &Options::admission_rules,
          "Set by glusterd: the keys that may connect, and their rights"),
      key(admission::read_only_option, &Options::are_grants_read_only,
          "Set by glusterd: no client with a credential may write"),
      key("ashlar.replicas", &Options::replicas, "The names of the bricks in this brick's set"),
      key(admission::volume_option, &Options::volume_name,
          "Set by glusterd: the volume that the remedy of a refusal names"),
      key(admission::nodes_option, &Options::nodes, "Set by glusterd: the names of the nodes"),
      key("ashlar.is-snapshot", &Options::is_snapshot, "Only the pool's processes may write"),
      key("ashlar.brick-id", &Options::brick_id, "The ID that a connection must be meant for"),
      key("ashlar.place", &Options::place,
          "The translators that a client must have above the brick"),
      key("request-log", &Options::request_log,
          "File that keeps the outcomes of recent requests across a restart"),
  };
};

}  // namespace ashlar::server
