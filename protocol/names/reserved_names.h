// The names in the root of a volume that belong to the filesystem itself
// (docs/internals/on-disk-format.md).
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "core/gfid.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/recycle.h"

namespace ashlar {

namespace root_names {
inline constexpr const char* private_dir = ".glusterfs";
inline constexpr const char* landfill = ".landfill";
inline constexpr const char* trash = ".trashcan";
inline constexpr const char* georep = ".georep";
inline constexpr const char* s3_uploads = ".glusterfs-s3";
inline constexpr std::string_view anonymous_prefix = ".glusterfs-anonymous-inode-";
inline constexpr std::string_view stripe_piece_prefix = ".glusterfs-stripe-piece-";
}  // namespace root_names

/// Whether the name is one of the two that every directory has.
inline bool is_dot(std::string_view name) { return name == "." || name == ".."; }

struct ReservedName {
  std::string_view name;
  /// The row covers every name that begins with `name`.
  bool is_prefix = false;
  /// The volume option whose feature needs the name, if there is one.
  std::string_view option = {};
  /// How the text of the gfid begins if the feature has created the directory. Empty if it varies.
  std::string_view gfid_prefix = {};

  /// Root may create the name for its own data, as on GlusterFS. Other users never may.
  bool is_open_to_root = false;
  /// Each brick has its own, which self-heal leaves alone.
  bool is_private_to_brick = false;
  /// Geo-replication does not copy it to the secondary.
  bool stays_on_primary = false;
  /// glusterfind and the audit report it like any other name.
  bool is_reported = false;

  bool covers(std::string_view entry) const {
    return is_prefix ? entry.starts_with(name) : entry == name;
  }
  /// Whether the object is the feature's own directory, and not a user's with the same name.
  bool is_own(const Gfid& gfid) const {
    return !gfid_prefix.empty() && gfid.text().starts_with(gfid_prefix);
  }
};

/// The first row that covers a name applies.
inline constexpr std::array reserved_names = {
    ReservedName{.name = root_names::private_dir, .is_private_to_brick = true},
    ReservedName{.name = root_names::landfill, .is_private_to_brick = true},
    ReservedName{.name = root_names::anonymous_prefix,
                 .is_prefix = true,
                 .is_private_to_brick = true,
                 .stays_on_primary = true},
    ReservedName{
        .name = root_names::stripe_piece_prefix, .is_prefix = true, .stays_on_primary = true},
    // On a secondary, the state of an upload could list parts whose data has not arrived.
    ReservedName{.name = root_names::s3_uploads, .stays_on_primary = true},
    // No feature uses these names yet, so an existing object is a user's.
    ReservedName{.name = ".glusterfs-", .is_prefix = true, .is_reported = true},
    ReservedName{.name = shard::directory_name,
                 .option = "features.shard",
                 .gfid_prefix = "be318638-e8a0-4c6d-977d-7a937aa84806",
                 .is_open_to_root = true},
    ReservedName{.name = root_names::trash,
                 .option = "features.trash",
                 .gfid_prefix = "00000000-0000-0000-0000-000000000005",
                 .is_open_to_root = true,
                 .stays_on_primary = true},
    ReservedName{.name = recycle::root_name,
                 .option = "features.recycle-days",
                 .gfid_prefix = "ffffffff-7265-6379"},
    ReservedName{
        .name = root_names::georep, .gfid_prefix = "67656f2d-7265-4070", .stays_on_primary = true},
};

/// Returns the row for an entry of the root, or null if the name is an ordinary one.
inline const ReservedName* find_reserved_name(std::string_view entry) {
  const auto* const found = std::ranges::find_if(
      reserved_names, [&](const ReservedName& row) { return row.covers(entry); });
  return found == reserved_names.end() ? nullptr : found;
}

/// Whether an entry of the root is the directory of features/trash, which rebalance leaves alone.
inline bool is_trash_directory(std::string_view entry, const Gfid& gfid) {
  return entry == root_names::trash && find_reserved_name(entry)->is_own(gfid);
}

}  // namespace ashlar

// How clients, bricks and daemons find the directory of features/trash, whose name can change.
namespace ashlar::trash {

/// The reserved gfid of the trash directory, which is the same on all bricks.
inline constexpr Gfid folder_gfid = Gfid::reserved(5);
/// The mode with which each brick creates that directory. Its owner is root.
inline constexpr std::uint32_t folder_mode = 0755;

}  // namespace ashlar::trash
