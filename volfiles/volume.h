// The definition of a volume: its type, bricks and options. Volfiles are generated from it.
//
// A set is a replica set or a disperse set; in a plain distributed volume it is one brick. A group
// is one subvolume of distribute: one set, or in a striped volume the sets of one stripe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"

namespace ashlar {

enum class VolumeType { distribute, replicate, disperse };
enum class VolumeStatus { created, started, stopped };
enum class VolumeTransport { tcp, rdma, tcp_rdma };

/// One directory of a volume on one host.
struct Brick {
  std::string host;
  std::string path;
  Gfid node = {};        // the node that hosts it; null when unknown
  std::uint32_t id = 0;  // N in VOLUME-client-N; never changes, as xattr names contain it
  std::string real_path = {};
  std::string mount_dir = {};  // the part of the path below the mount point
  std::uint64_t fsid = 0;      // bricks of one node with one fsid share a file system
  bool is_decommissioned = false;

  friend bool operator==(const Brick&, const Brick&) = default;
};

/// A volume as the pool stores it. Volfiles depend on nothing else.
struct Volume {
  std::string name;
  Gfid id = {};
  VolumeType type = VolumeType::distribute;
  std::uint32_t replica = 1;       // bricks per replica set, including the arbiter
  std::uint32_t arbiter = 0;       // 1: the last brick of a set stores no data
  std::uint32_t disperse = 0;      // bricks per disperse set
  std::uint32_t redundancy = 0;    // of these, how many may fail
  std::uint32_t stripe = 1;        // sets over which each file is striped
  std::vector<Brick> bricks = {};  // in group order
  /// One for each replica set. glusterd does not manage them, so they are not in `bricks`.
  std::vector<Brick> thin_arbiters = {};

  std::map<std::string, std::string> options = {};  // what the operator set, by full key

  std::string username = {};  // of trusted clients
  std::string password = {};
  VolumeTransport transport = VolumeTransport::tcp;
  VolumeStatus status = VolumeStatus::created;
  std::uint64_t version = 1;  // rises with each change
  std::uint32_t op_version = 1;
  std::uint32_t client_op_version = 1;
  std::uint32_t quota_version = 0;

  /// Set for the volume inside a snapshot: the snapshot's name, and the volume it was taken of.
  std::string snapshot = {};
  std::string parent = {};
  Gfid restored_from = {};
  std::uint32_t snapshots_max = 256;
  /// The prefix of the names of leaves, sets and stripes if it is not `name`. Xattrs contain these
  /// names, so a clone keeps those of its origin.
  std::string leaf_prefix = {};

  const std::string& subvolume_prefix() const { return leaf_prefix.empty() ? name : leaf_prefix; }
  bool is_snapshot() const { return !snapshot.empty(); }
  friend bool operator==(const Volume&, const Volume&) = default;
};

/// Bricks in one group, which distribute sees as one: 1 for plain distribute.
std::size_t group_size(const Volume& volume);
/// Bricks in one replica set or disperse set: 1 for plain distribute.
std::size_t set_size(const Volume& volume);

/// The bricks group by group, whole groups only.
std::vector<std::span<const Brick>> brick_groups(const Volume& volume);
/// The bricks set by set, whole sets only.
std::vector<std::span<const Brick>> brick_sets(const Volume& volume);

/// Whether `brick`, of this volume, is an arbiter, which stores no file data.
bool is_arbiter(const Volume& volume, const Brick& brick);

/// "Distribute", "Replicate", "Distributed-Replicate", …, as `volume info` prints it.
std::string type_text(const Volume& volume);

/// Sets the options that GlusterFS 10 gives every new volume.
void set_creation_options(Volume& volume);

}  // namespace ashlar
