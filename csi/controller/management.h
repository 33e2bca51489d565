// Management: the quota and snapshot commands that the controller sends to glusterd with its token.
// Every function blocks. See docs/internals/cli-protocol.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "csi/config.h"
#include "csi/json_fields.h"

namespace ashlar::csi {

/// Stays with one server, because only the node that takes a snapshot knows its progress.
class Management {
 public:
  struct VolumeSnapshot {
    std::string uuid;
    std::int64_t created_s = 0;
  };

  /// Tries the servers in turn.
  /// errors  unauthenticated: the pool does not know the token · permission_denied: the token is
  ///         for another directory · unavailable: no server answers
  static Outcome<Management> log_in(const ProvisionedVolume& place);

  const std::string& server() const { return server_; }
  /// errors  failed_precondition: the volume has no quota
  Outcome<Void> check_quota() const;

  Outcome<Void> set_limit(const std::string& path, std::int64_t bytes) const;
  /// Also succeeds if the directory has no limit or does not exist.
  Outcome<Void> remove_limit(const std::string& path) const;

  /// The controller's snapshot of the volume always has this name, so it can find the one that an
  /// earlier process has left.
  std::string snapshot_name() const;
  Outcome<std::optional<VolumeSnapshot>> find_snapshot() const;
  /// Returns when the snapshot is complete.
  Outcome<VolumeSnapshot> take_snapshot() const;
  Outcome<Void> activate_snapshot() const;
  /// Also cancels a snapshot that is being taken, and succeeds if there is none.
  Outcome<Void> delete_snapshot() const;

 private:
  Management(ProvisionedVolume place, std::string server, const Json& greeting);
  Outcome<Json> call(std::string_view operation, Json arguments) const;
  Outcome<Json> change_limit(const std::string& path, std::int64_t bytes) const;

  ProvisionedVolume place_;
  std::string server_;
  std::string provisioner_;
  bool has_quota_;
};

}  // namespace ashlar::csi
