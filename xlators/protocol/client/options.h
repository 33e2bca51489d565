// The options of protocol/client.
#pragma once

#include <string>
#include <tuple>

#include "core/options.h"
#include "protocol/cluster/lag.h"
#include "protocol/credentials/admission.h"

namespace ashlar::client {

struct Options {
  std::string remote_host;
  std::string other_hosts;
  std::string remote_subvolume;
  std::string brick_id;
  std::uint16_t remote_port = 0;
  std::uint16_t management_port = 24007;
  std::string connect_path;
  std::string transport_type = "tcp";
  std::string address_family = "inet";
  bool keepalive = true;
  int keepalive_time = 20;
  int keepalive_interval = 2;
  int keepalive_count = 9;
  Seconds user_timeout{42};
  Size window;
  Seconds ping_timeout{lag::default_ping_timeout_s};
  Seconds lag_timeout{lag::default_timeout_s};
  Seconds frame_timeout{1800};
  bool send_gids = true;
  bool filter_o_direct = false;
  bool strict_locks = false;
  bool bind_insecure = true;
  std::string username;
  std::string password;
  std::string credential;
  std::string subdir_mount;
  std::int64_t reconnect_wait = -1;
  bool uses_local_reads = true;
  bool uses_local_links = true;
  bool uses_checksums = true;
  std::string generation;
  bool is_switching = false;
  bool keeps_sets = false;
  bool has_left = false;

  static constexpr auto keys = std::tuple{
      key("remote-host", &Options::remote_host, "Host of the brick"),
      key("remote-subvolume", &Options::remote_subvolume, "Path of the brick on its host"),
      key("ashlar.brick-id", &Options::brick_id, "ID of the brick; any other refuses the client"),
      key("remote-port", &Options::remote_port, "Port of the brick; 0: ask glusterd"),
      key("management-port", &Options::management_port, "Port of glusterd on the brick's host"),
      key("transport.socket.connect-path", &Options::connect_path, "Path of a unix socket")
          .also("connect-path"),
      key("transport-type", &Options::transport_type, "tcp, rdma or unix"),
      key("transport.address-family", &Options::address_family, "inet, inet6 or inet/inet6"),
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
      key("tcp-window-size", &Options::window, "Size of socket buffers; 0 leaves the system's")
          .also("transport.tcp-window-size"),
      key("ping-timeout", &Options::ping_timeout,
          "Seconds of silence after which the brick counts as lost; 0: never")
          .range(0, 1013),
      key(lag::timeout_option, &Options::lag_timeout,
          "Seconds after which a set continues without a silent or stalled brick; 0: never")
          .range(0, 1013),
      key("frame-timeout", &Options::frame_timeout,
          "Seconds after which an unanswered request fails; 0: never")
          .range(0, 86400),
      key("send-gids", &Options::send_gids, "Send the supplementary groups"),
      key("filter-O_DIRECT", &Options::filter_o_direct, "Open files on the brick without O_DIRECT"),
      key("strict-locks", &Options::strict_locks,
          "Files with locks fail with EBADFD after a reconnect"),
      key("client-bind-insecure", &Options::bind_insecure, "Use local ports from 1024 on"),
      key("username", &Options::username, "Name to log in with"),
      key("password", &Options::password, "Password to log in with"),
      key(admission::credential_option, &Options::credential,
          "File of the credential to connect with"),
      key("subdir-mount", &Options::subdir_mount, "Directory of the volume to see as its root"),
      key("ashlar.reconnect-wait", &Options::reconnect_wait,
          "Seconds for which requests wait for a lost brick before they fail with ENOTCONN; -1: "
          "what remains of the ping timeout, up to 42, but 0 below replicate and disperse, which "
          "go on with the other bricks")
          .range(-1, 86400),
      key("ashlar.other-hosts", &Options::other_hosts,
          "Hosts with the same service, separated by commas, to try if remote-host lacks it"),
      key("ashlar.checksums", &Options::uses_checksums,
          "Protect the messages of new connections with checksums, if the brick can"),
      key("ashlar.near-links", &Options::uses_local_links,
          "Use unix sockets and shared memory for bricks on this host"),
      key("ashlar.near-reads", &Options::uses_local_reads,
          "Read files of a brick on the same host without asking it for each read"),
      key("ashlar.generation", &Options::generation, "The generation of the volume's bricks"),
      key("ashlar.is-switching", &Options::is_switching,
          "Set by the client: a graph with the volume's new bricks is about to replace this one"),
      key("ashlar.keeps-sets", &Options::keeps_sets,
          "Set by the client: the new volfile leaves the members of each set as they are"),
      key("ashlar.has-left", &Options::has_left,
          "Set by the client: the new volfile does not have this brick"),
  };
};

}  // namespace ashlar::client
