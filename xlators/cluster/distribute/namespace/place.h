// The result of looking up one name on the subvolumes.
#pragma once

#include <optional>

#include "core/fops.h"
#include "xlators/cluster/distribute/child.h"

namespace ashlar::distribute {

/// What the subvolumes hold under one name.
struct Place {
  Child hashed = 0;
  std::optional<Child> cached;    ///< Where the data, or the directory, is; none: no such name.
  bool has_linkto = false;        ///< `hashed` holds the linkto file that the name needs.
  bool is_consistent = true;      ///< False: something must be mended under the namespace lock.
  bool has_stale_layout = false;  ///< The layout that led to `hashed` was out of date.
  bool is_unconfirmed = false;    ///< No such name: said by all subvolumes, one after the other,
  bool is_partial = false;        ///< but for one that did not answer.
  std::optional<Child> stray_at;  ///< What is left under the name there could not be removed.
  Iatt stat, postparent;
  Dict xdata;

  bool exists() const { return cached.has_value(); }
  bool is_dir() const { return exists() && stat.is_dir(); }
  /// Is that which `child` has under the name only one more name of another file? A rename that
  /// stopped half way leaves it.
  bool is_stray(Child child, const Iatt& found) const {
    return exists() && child != cached && child != hashed && !stat.is_dir() && !found.is_dir() &&
           found.nlink > 1 && found.gfid != stat.gfid;
  }
  /// Is it the one that the place was made from, by a mover that died before it could remove it? Files with data tell
  /// this by their modes.
  bool is_origin(Child child, const Iatt& found) const {
    return exists() && child != cached && found.gfid == stat.gfid && !stat.is_regular() &&
           !stat.is_dir() && found.nlink == 1;
  }
};

}  // namespace ashlar::distribute
