// The file `mount` in a mount's state directory, which says how the mount was made. See
// docs/internals/client-restart.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/arguments.h"
#include "xlators/mount/fuse/restart/inheritance.h"

namespace ashlar {

struct MountDescription {
  std::vector<std::string> command_line;  ///< Of the first client, with the program's name.
  std::string working_directory;          ///< Its relative paths begin here.
  std::string mount_point;                ///< An absolute path.
  std::string pid_namespace;              ///< In which the kernel reports process ids.
  Gfid volume_id;
  std::string token;       ///< See mount_keys::token.
  std::int64_t epoch = 0;  ///< See mount_keys::epoch.
  FuseHandshake handshake;
};

/// Returns the absolute path without symbolic links, or `path` itself if it does not exist. Blocks.
std::string resolved_path(const std::string& path);

/// Describes the mount that this process is about to make, without the volume's id and the
/// handshake. Blocks.
MountDescription describe_new_mount(std::vector<std::string> command_line,
                                    const std::string& mount_point);

/// Blocks. `directory` is the open state directory.
Result<Void> write_description(int directory, const MountDescription& description);
/// Reads the description of a mount that this process wants to take over. Blocks.
/// errors  noent: there is none · proto: it is damaged or of a later release · inval: this process
///         is in another pid namespace
Result<MountDescription> read_description(const std::string& mount_id);

/// Returns the arguments of the first client, for use in any working directory.
/// errors  inval: this release does not accept them
Result<Arguments> arguments_of(const MountDescription& description);

/// errors  opnotsupp: no other process can take over a mount with these arguments
Result<Void> check_restartable(const Arguments& arguments);

}  // namespace ashlar
