// How a claim is to be accessed: CSI's volume capability, and the mount options in it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "csi/status.h"

namespace ashlar::csi {

/// The values are those of CSI.
enum class AccessMode {
  unknown = 0,
  single_node_writer = 1,
  single_node_reader = 2,
  multi_node_reader = 3,
  multi_node_single_writer = 4,
  multi_node_multi_writer = 5,
  single_node_single_writer = 6,
  single_node_multi_writer = 7,
};

struct MountFlags {
  std::uint64_t attributes = 0;  ///< The MOUNT_ATTR_ flags of the bind mount.
  std::string client_options;    ///< For mount.glusterfs, separated by commas.
};

struct Capability {
  bool is_block = false;
  bool is_mount = false;
  AccessMode mode = AccessMode::unknown;
  std::vector<std::string> mount_flags;
  std::string mount_group;

  /// errors  invalid_argument: the access type or the access mode is missing
  Outcome<Void> check_complete() const;
  /// Divides the mount options between the bind mount and the client. It leaves the check of the
  /// client's options to mount.glusterfs.
  /// errors  invalid_argument: the capability is incomplete or not supported
  Outcome<MountFlags> parse() const;
  /// Whether the mode forbids a second target on the node.
  bool is_exclusive() const;
  /// Whether the mode lets several nodes write.
  bool has_several_writers() const { return mode == AccessMode::multi_node_multi_writer; }
};

}  // namespace ashlar::csi
