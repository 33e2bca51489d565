// The result of looking up one name on the subvolumes.
#pragma once

#include <optional>
#include <vector>

#include "core/fops.h"
#include "xlators/cluster/distribute/child.h"

namespace ashlar::distribute {

/// What the subvolumes hold under one name. The "hashed" subvolume is where the name hashes to; the
/// "cached" subvolume has the data.
struct Place {
  Child hashed = 0;
  std::optional<Child> cached;     ///< Empty if the name does not exist.
  bool has_linkto = false;         ///< `hashed` holds the linkto file that the name needs.
  bool is_consistent = true;       ///< If false, the name needs a repair under its lock.
  bool has_stale_layout = false;   ///< The layout that led to `hashed` was out of date.
  bool is_from_glusterfs = false;  ///< A brick of GlusterFS has missed the name.
  bool is_unconfirmed = false;     ///< All subvolumes missed the name, but not atomically.
  bool is_partial = false;         ///< As `is_unconfirmed`, and one did not answer.
  std::optional<Child> stray_at;   ///< A leftover there could not be removed.
  /// The subvolumes on which another file has the name. Empty unless all were asked.
  std::vector<Child> hidden = {};
  Iatt stat, postparent;
  Dict xdata;

  bool exists() const { return cached.has_value(); }
  bool is_dir() const { return exists() && stat.is_dir(); }
  /// Whether what `child` has under the name is an extra link to another file, as an interrupted
  /// rename leaves it.
  bool is_stray(Child child, const Iatt& found) const {
    return exists() && child != cached && child != hashed && !stat.is_dir() && !found.is_dir() &&
           found.nlink > 1 && found.gfid != stat.gfid;
  }
  /// Whether `child` has the source of a special file whose migrator died before removing it.
  /// Regular files show this in their mode instead.
  bool is_origin(Child child, const Iatt& found) const {
    return exists() && child != cached && found.gfid == stat.gfid && !stat.is_regular() &&
           !stat.is_dir() && found.nlink == 1;
  }
};

}  // namespace ashlar::distribute
