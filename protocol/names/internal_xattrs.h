// Tells the xattrs of applications from those in which a volume keeps its own state.
#pragma once

#include <algorithm>
#include <string_view>

namespace ashlar {

/// Whether the xattr describes how one volume stores an object. It has no meaning for a copy of the
/// object, such as one on a secondary volume, one in .snaps or a restored directory.
inline bool is_internal_xattr(std::string_view name) {
  constexpr std::string_view prefixes[] = {
      "trusted.afr.", "trusted.ashlar.",      "trusted.bit-rot.",   "trusted.distribute.",
      "trusted.ec.",  "trusted.gfid2path.",   "trusted.glusterfs.", "trusted.pgfid.",
      "trusted.SGI_", "trusted.io-stats-dump"};
  constexpr std::string_view stripe_suffixes[] = {".stripe-size", ".stripe-count", ".stripe-index",
                                                  ".stripe-coalesce"};
  // features/selinux stores an application's label under this name.
  if (!name.starts_with("trusted.") || name == "trusted.glusterfs.selinux") return false;
  return name == "trusted.gfid" ||
         std::ranges::any_of(prefixes, [&](auto prefix) { return name.starts_with(prefix); }) ||
         std::ranges::any_of(stripe_suffixes, [&](auto suffix) { return name.ends_with(suffix); });
}

}  // namespace ashlar
