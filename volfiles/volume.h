// The definition of a volume: its type, bricks and options. Volfiles are generated from it.
//
// A set is a replica set or a disperse set; in a plain distributed volume it is one brick. A group
// is one subvolume of distribute: one set, or in a striped volume the sets of one stripe. A storage
// class may have sets of another geometry than the rest of the volume.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/storage/xattr_form.h"

namespace ashlar {

enum class VolumeType { distribute, replicate, disperse };
enum class VolumeStatus { created, started, stopped };
enum class VolumeTransport { tcp, rdma, tcp_rdma };

/// How the bricks of a set store a file. The counts that the type does not use have their defaults.
struct Geometry {
  VolumeType type = VolumeType::distribute;
  std::uint32_t replica = 1, arbiter = 0, disperse = 0, redundancy = 0;  // as in Volume

  bool is_redundant() const { return type != VolumeType::distribute; }
  std::size_t set_size() const;
  /// The capacity of a set, in bricks.
  std::size_t data_bricks() const;
  /// In the words of add-brick: "replica 3", "disperse 6 redundancy 2".
  std::string text() const;

  friend bool operator==(const Geometry&, const Geometry&) = default;
};

/// The storage class of bricks without a label.
inline constexpr std::string_view default_class = "default";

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
  std::string storage_class = {};         // the label of its group; empty for default_class
  std::optional<Geometry> geometry = {};  // only if it differs from that of the first brick

  friend bool operator==(const Brick&, const Brick&) = default;
};

/// A volume as the pool stores it. Volfiles depend on nothing else.
struct Volume {
  std::string name;
  Gfid id = {};
  /// The type and the next four counts are those of the first brick; see geometry_of().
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
  /// The directories and rules of the storage classes, as classes::Policy encodes them.
  std::string class_policy = {};
  /// The form of all its bricks. It is chosen when the volume is created.
  XattrForm xattr_form = XattrForm::trusted;

  const std::string& subvolume_prefix() const { return leaf_prefix.empty() ? name : leaf_prefix; }
  bool is_snapshot() const { return !snapshot.empty(); }
  friend bool operator==(const Volume&, const Volume&) = default;
};

// The next two are for a volume with one geometry, such as one of uniform_parts().

/// Bricks in one group, which distribute sees as one: 1 for plain distribute.
std::size_t group_size(const Volume& volume);
/// Bricks in one replica set or disperse set: 1 for plain distribute.
std::size_t set_size(const Volume& volume);

/// The bricks group by group, whole groups only.
std::vector<std::span<const Brick>> brick_groups(const Volume& volume);
/// The bricks set by set, whole sets only.
std::vector<std::span<const Brick>> brick_sets(const Volume& volume);

/// The geometry of the volume's first brick, which is also that of most volumes as a whole.
Geometry first_geometry(const Volume& volume);
/// The geometry of the set that `brick`, of this volume, belongs to.
Geometry geometry_of(const Volume& volume, const Brick& brick);
/// The distinct geometries, in the order of the bricks.
std::vector<Geometry> geometries_of(const Volume& volume);
bool has_several_geometries(const Volume& volume);
/// Whether any set is of this type.
bool has_type(const Volume& volume, VolumeType type);
/// Whether any set is replicated or dispersed.
bool has_redundant_sets(const Volume& volume);

/// A copy of the volume that has only the bricks of one of its geometries.
Volume part_with(const Volume& volume, const Geometry& geometry);
/// One such copy for each geometry.
std::vector<Volume> uniform_parts(const Volume& volume);
/// A copy without the plain bricks, unless it has no others. Its sets are those of self-heal.
Volume redundant_part(const Volume& volume);
/// After bricks were added or removed: gives the volume the type and counts of its first brick, and
/// leaves Brick::geometry only where it differs.
void adopt_first_geometry(Volume& volume);

std::string_view class_of(const Brick& brick);
/// The volume's storage classes, in the order of the bricks.
std::vector<std::string> class_names(const Volume& volume);
/// Null if the volume has no such class.
const Brick* first_of_class(const Volume& volume, std::string_view name);
/// Whether any brick is outside default_class.
bool has_labels(const Volume& volume);

/// Whether `brick`, of this volume, is an arbiter, which stores no file data.
bool is_arbiter(const Volume& volume, const Brick& brick);

/// "Distribute", "Replicate", "Distributed-Replicate", …, as `volume info` prints it.
std::string type_text(const Volume& volume);

/// Sets the options that GlusterFS 10 gives every new volume.
void set_creation_options(Volume& volume);

}  // namespace ashlar
