// What the cluster is to be: a value that commands change, without any I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/command_error.h"
#include "glusterd/state/commands.h"
#include "glusterd/state/key_values.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The highest op-version this release takes part in, and that of a new cluster.
inline constexpr std::uint32_t op_version_max = 100000;

/// A volume and what its files say beyond it.
struct VolumeRecord {
  Volume volume;
  /// Keys of volume.options, newest first: the order of `volume info` and of `info`.
  std::vector<std::string> option_order = {};
  /// Lines of brick files that only snapshots need, kept for the next writer; by brick_name().
  std::map<std::string, KeyValues> brick_extras = {};

  friend bool operator==(const VolumeRecord&, const VolumeRecord&) = default;
};

/// Another node of the pool, as a node's directory lists it.
struct Peer {
  Gfid uuid;
  std::uint32_t state = 0;
  std::vector<std::string> hostnames;

  friend bool operator==(const Peer&, const Peer&) = default;
};

/// What a command changed, for those who carry it out.
struct Change {
  std::vector<std::string> volumes;  // made, changed or deleted
  bool cluster_options = false;
  bool identity = false;  // uuid or op-version
  bool peers = false;
  bool is_from_pool = false;  // agreed on by all nodes: this one has to follow
  std::string message;        // a sentence for the operator besides "success"

  bool is_empty() const { return volumes.empty() && !cluster_options && !identity && !peers; }
  /// Has this one name what `other` names, too.
  void add(const Change& other);
};

/// The cluster's configuration. Copies are independent; equal states and equal commands give equal
/// states, so that it can be replicated.
struct ClusterState {
  Gfid node;
  std::uint32_t op_version = op_version_max;
  std::map<std::string, VolumeRecord> volumes;
  KeyValues options;  // of `volume set all`, newest first
  std::uint64_t options_version = 0;
  std::vector<Peer> peers;
  std::map<std::string, std::uint32_t> snapshots;  // how many, by volume

  /// Carries a command out, or changes nothing and says why in GlusterFS's words.
  Outcome<Change> apply(const Command& command);

  const VolumeRecord* find(std::string_view volume) const;
  /// errors  "Volume V does not exist"
  Outcome<const VolumeRecord*> get(std::string_view volume) const;
};

/// The checks of CreateVolume, for the proposer to make before it touches brick directories.
Outcome<Change> check_create(const ClusterState& state, const CreateVolume& command);

/// "HOST:/path".
std::string brick_name(const Brick& brick);

/// "solo:/a/b" is "solo:-a-b": the name of its file, and its word in `info`.
/// source  `spec/glusterd.md` §4
std::string brick_file_name(const Brick& brick);

/// Volume set, in the order in which it was given; the order list follows.
void set_option(VolumeRecord& record, const std::string& key, const std::string& value);
void drop_option(VolumeRecord& record, const std::string& key);

/// Works out op_version and client_op_version from the options in use.
void update_op_versions(VolumeRecord& record);

/// The brick of `volume` with that "HOST:/path", or nullptr.
const Brick* find_brick(const Volume& volume, std::string_view name);

}  // namespace ashlar::glusterd
