// The settings of a client, brick or daemon process, from its command line or from libgfapi.
#pragma once

#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/log.h"
#include "core/result.h"
#include "xlators/mount/fuse/mount_options.h"

namespace ashlar {

/// `--xlator-option PATTERN.KEY=VALUE`: sets KEY in every translator whose name matches the shell
/// pattern.
struct XlatorOverride {
  std::string pattern;
  std::string key;
  std::string value;
};

/// The parsed command line of glusterfs and glusterfsd; see docs/man/glusterfs.8.
struct Arguments {
  std::vector<std::string> volfile_servers;
  std::uint16_t volfile_server_port = 24007;
  std::string volfile_server_transport = "socket";
  std::string volfile_id;
  /// The id that the volume must have; null accepts the first id seen. Not a command-line option.
  Gfid volume_id;
  std::string volfile;      ///< A file instead of a server.
  std::string volume_name;  ///< Root of the graph; empty: the last volume.
  std::string mount_point;  ///< Empty for a brick or another service.
  MountOptions mount;
  bool no_root_squash = false;
  std::string credential;  ///< The absolute path of a client's credential; empty if it has none.
  std::vector<XlatorOverride> overrides;

  std::string log_file;  ///< Empty: chosen by mount point or program.
  LogLevel log_level = LogLevel::info;
  std::string pid_file;
  std::string socket_file;  ///< The socket on which glusterd contacts this process.
  std::string brick_name;
  std::uint16_t brick_port = 0;
  std::uint16_t brick_rdma_port = 0;
  std::string process_name;
  std::string oom_score_adj;
  bool foreground = false;

  // Restarts of a mount's client (docs/internals/client-restart.md).
  bool is_supervised = false;
  std::string restart, resume;  ///< The mount to take over, by its mount point or its id.
  int device_fd = -1;           ///< /dev/fuse, for `resume`.
  int report_fd = -1;  ///< A socket on which the parent waits for the outcome of the start.
  /// See protocol/keys/connection.inc. They are not command-line options.
  std::string mount_token;
  std::int64_t mount_epoch = 0;

  /// Text to print instead of running; empty otherwise.
  std::string answer;
  /// Options that are accepted and have no effect here, with the reason; for the log.
  std::vector<std::string> without_effect;

  bool is_brick() const { return !brick_name.empty(); }
};

}  // namespace ashlar
