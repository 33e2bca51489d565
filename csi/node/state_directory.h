// StateDirectory: what the node plugin and the mounter of one node share. It lasts until the node
// restarts. See docs/internals/csi.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "csi/status.h"

namespace ashlar::csi {

/// A mount of a whole volume. There is one for each combination of pool, volume and options.
struct VolumeMount {
  std::string pool;
  std::string volume;
  std::string options;  ///< For mount.glusterfs.
  std::vector<std::string> servers;

  /// The name of its mount point.
  std::string key() const;
};

/// A claim that is, or is about to be, mounted for a pod.
struct Target {
  std::string path;
  std::string claim;      ///< Its identifier.
  std::string mount_key;  ///< VolumeMount::key()
  std::string arguments;  ///< A digest of the other arguments of the call.
  bool is_exclusive = false;
  bool is_only_writer = false;  ///< It is writable, and no other node may write to the claim.

  friend bool operator==(const Target&, const Target&) = default;
};

class StateDirectory {
 public:
  /// Creates the directory if it is missing.
  static Outcome<StateDirectory> open(const std::string& path);

  std::string socket_path() const { return path_ + "/mounter.sock"; }
  std::string mount_point(const std::string& key) const { return path_ + "/mounts/" + key; }
  std::string lock_path(const std::string& key) const { return path_ + "/locks/" + key; }
  /// The keys that have a mount point.
  Outcome<std::vector<std::string>> mount_keys() const;

  Outcome<std::optional<Target>> target(const std::string& path) const;
  Outcome<std::vector<Target>> targets() const;
  Outcome<Void> save(const Target& target) const;
  Outcome<Void> forget_target(const std::string& path) const;

 private:
  explicit StateDirectory(std::string path) : path_(std::move(path)) {}
  std::string record_path(const std::string& target_path) const;

  std::string path_;
};

}  // namespace ashlar::csi
