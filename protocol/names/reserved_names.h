// The names in the root of a volume that belong to the filesystem itself
// (docs/internals/on-disk-format.md).
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "core/gfid.h"

namespace ashlar {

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
    ReservedName{.name = ".glusterfs", .is_private_to_brick = true},
    ReservedName{.name = ".landfill", .is_private_to_brick = true},
    ReservedName{.name = ".glusterfs-anonymous-inode-",
                 .is_prefix = true,
                 .is_private_to_brick = true,
                 .stays_on_primary = true},
    ReservedName{.name = ".glusterfs-", .is_prefix = true},
    ReservedName{.name = ".shard",
                 .option = "features.shard",
                 .gfid_prefix = "be318638-e8a0-4c6d-977d-7a937aa84806",
                 .is_open_to_root = true},
    ReservedName{.name = ".trashcan",
                 .option = "features.trash",
                 .gfid_prefix = "00000000-0000-0000-0000-000000000005",
                 .is_open_to_root = true,
                 .stays_on_primary = true},
    ReservedName{.name = ".recycle-bin",
                 .option = "features.recycle-days",
                 .gfid_prefix = "ffffffff-7265-6379"},
    ReservedName{.name = ".georep", .gfid_prefix = "67656f2d-7265-4070", .stays_on_primary = true},
};

/// Returns the row for an entry of the root, or null if the name is an ordinary one.
inline const ReservedName* find_reserved_name(std::string_view entry) {
  const auto* const found = std::ranges::find_if(
      reserved_names, [&](const ReservedName& row) { return row.covers(entry); });
  return found == reserved_names.end() ? nullptr : found;
}

}  // namespace ashlar
