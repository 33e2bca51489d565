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

/// One directory of a volume on one server.   source  `spec/glusterd.md` §4
struct Brick {
  std::string host;
  std::string path;
  Gfid node = {};        // which peer it is on; null when unknown
  std::uint32_t id = 0;  // its leaf's number: never changes, `spec/volfiles.md` §4
  std::string real_path = {};
  std::string mount_dir = {};  // the part of the path below the mount point
  std::uint64_t fsid = 0;      // bricks of one node with one fsid share a file system
  bool is_decommissioned = false;

  friend bool operator==(const Brick&, const Brick&) = default;
};

/// A volume as the cluster knows it; volfiles are made of this and nothing else.
/// Counts hold for one group of bricks, except for distribute, whose bricks stand alone.
/// source  `spec/glusterd.md` §3 (`info`)
struct Volume {
  std::string name;
  Gfid id = {};
  VolumeType type = VolumeType::distribute;
  std::uint32_t replica = 1;       // bricks a group, arbiter included, for replicate
  std::uint32_t arbiter = 0;       // 1: the last brick of a group keeps no data
  std::uint32_t disperse = 0;      // bricks a group, for disperse
  std::uint32_t redundancy = 0;    // of these, how many may fail
  std::uint32_t stripe = 1;        // bricks, or sets of copies, that share each file
  std::vector<Brick> bricks = {};  // in group order
  /// One for each group; managed by hand, hence no part of `bricks`.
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
  /// What leaves are named after when it is not `name`: snapshots keep their origin's leaf names.
  std::string leaf_prefix = {};

  bool is_snapshot() const { return !snapshot.empty(); }
  friend bool operator==(const Volume&, const Volume&) = default;
};

/// Bricks in one group, which distribute sees as one: 1 for plain distribute.
std::size_t group_size(const Volume& volume);
/// Bricks that have the same data, or parts of a dispersed file: a group, or a part of a striped one.
std::size_t set_size(const Volume& volume);

/// The bricks group by group, whole groups only.
std::vector<std::span<const Brick>> brick_groups(const Volume& volume);
/// The same by set_size.
std::vector<std::span<const Brick>> brick_sets(const Volume& volume);

/// Whether `brick`, of this volume, keeps names only.
bool is_arbiter(const Volume& volume, const Brick& brick);

/// "Distribute", "Replicate", "Distributed-Replicate", …   source  `spec/cli.md` (volume info)
std::string type_text(const Volume& volume);

/// Sets the options every new volume has.   source  `spec/glusterd.md` §3, recorded `info` files
void set_creation_options(Volume& volume);

}  // namespace ashlar
