// Tells the xattrs of applications from those in which a volume keeps its own state.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "protocol/inode_keys.h"

namespace ashlar {
namespace xattr_prefixes {

/// The ways in which the xattrs with a prefix differ from those of applications.
inline constexpr unsigned hidden = 1,  ///< A mount and libgfapi do not list them.
    internal = 2,                      ///< See is_internal_xattr().
    local = 4,                         ///< A migration does not copy them.
    unchecked = 8,                     ///< Access to them does not need CAP_SYS_ADMIN.
    required = 16,                     ///< A brick keeps room for them.
    unjournaled = 32;                  ///< The change journal does not record their changes.

struct Row {
  std::string_view prefix;
  unsigned traits;
};

/// A name has the traits of all rows that it begins with.
inline constexpr auto table = std::to_array<Row>({
    {"glusterfs.", hidden | local},
    {"trusted.afr.", hidden | internal | local | unchecked | required | unjournaled},
    {"trusted.ashlar.", internal | unchecked | required},
    {"trusted.bit-rot.", hidden | internal | local | unchecked},
    {"trusted.distribute.", hidden | internal | unchecked},
    {"trusted.ec.", hidden | internal | local | unchecked | required | unjournaled},
    {"trusted.gfid", local | unchecked | required},
    {"trusted.gfid2path.", hidden | internal},
    {"trusted.glusterfs.", hidden | internal | local | unchecked | required},
    {"trusted.glusterfs.dht", unjournaled},
    {"trusted.io-stats-dump", internal},
    {"trusted.pgfid.", hidden | internal | local | unchecked},
    {"trusted.SGI_", internal},
    {"trusted.SGI_ACL_", local},
});

constexpr bool has_trait(std::string_view name, unsigned trait) {
  return std::ranges::any_of(table, [=](const Row& row) {
    return (row.traits & trait) != 0 && name.starts_with(row.prefix);
  });
}

}  // namespace xattr_prefixes

/// Whether the xattr describes how one volume stores an object. It has no meaning for a copy of the
/// object, such as one on a secondary volume, one in .snaps or a restored directory.
inline bool is_internal_xattr(std::string_view name) {
  constexpr std::string_view stripe_suffixes[] = {".stripe-size", ".stripe-count", ".stripe-index",
                                                  ".stripe-coalesce"};
  // features/selinux stores an application's label under this name.
  if (!name.starts_with("trusted.") || name == "trusted.glusterfs.selinux") return false;
  return name == "trusted.gfid" || xattr_prefixes::has_trait(name, xattr_prefixes::internal) ||
         std::ranges::any_of(stripe_suffixes, [&](auto suffix) { return name.ends_with(suffix); });
}

/// Whether the xattr holds an object's POSIX ACL, or a directory's default ACL.
inline bool is_acl_xattr(std::string_view name) {
  return name == keys::acl_access.text || name == keys::acl_default.text;
}

// The xattrs of a brick's root that describe the brick, and not the volume's root directory.

/// Heal neither copies nor removes these. Bricks omit them from listings, so that the heal of
/// GlusterFS and of earlier releases does not either.
inline bool is_state_of_brick(std::string_view name) {
  return name == lock_keys::posix_locks_xattr.text || name == late_clients::replicas_xattr.text;
}

}  // namespace ashlar

// The xattrs that applications do not see, and what a brick reports about those that they do.
namespace ashlar::xattr_listing {

/// True for the xattrs of bricks and cluster translators that a mount and libgfapi remove from the
/// list that a brick returns.
inline bool is_hidden(std::string_view name) {
  constexpr std::array<std::string_view, 4> names = {keys::trusted_gfid.text, "trusted.start_time",
                                                     "trusted.worm_file", "trusted.reten_state"};
  return std::ranges::count(names, name) > 0 ||
         xattr_prefixes::has_trait(name, xattr_prefixes::hidden);
}

/// The xattrs that an object has besides the hidden ones and those that clients cache. This is the
/// value of delegation::xattrs_key in a reply. Bricks of earlier releases always report `any`.
enum class Uncached : std::uint8_t { any = 1, only_trusted = 2, none = 3 };

}  // namespace ashlar::xattr_listing
