// One directory as the sum of its copies on the subvolumes.
#pragma once

#include <algorithm>
#include <optional>

#include "core/fops.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/child.h"
#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

/// The merged lookup replies of all subvolumes for one directory.
struct DirectoryView {
  Iatt stat;
  Dict xdata;
  Layout layout;
  std::optional<Child> mds;
  std::int32_t mds_value = 0;
  bool attributes_differ = false;
  Errno failure = Errno::ok;  ///< Of a subvolume that is up, and may have a copy.
  explicit DirectoryView(std::size_t subvolumes) : layout(subvolumes) {}

  bool is_on(Child child) const {
    const Presence presence = layout[child].presence;
    return presence == Presence::present || presence == Presence::no_range;
  }
  /// The copy from which heal creates the others. At least one copy must exist.
  Child model() const {
    if (mds) return *mds;
    Child child = 0;
    while (!is_on(child)) ++child;
    return child;
  }
};

/// Gives a directory a fixed size, because its real size differs from brick to brick.
inline void normalise(Iatt& stat) {
  if (!stat.is_dir()) return;
  stat.size = 4096;
  stat.blocks = 8;
}

/// Adds one more copy of a directory to the attributes that applications see. Each copy has the
/// times of its own entries, and a new subvolume may still lack sub-directories.
inline void merge_copy(Iatt& directory, const Iatt& copy) {
  directory.atime = std::max(directory.atime, copy.atime);
  directory.mtime = std::max(directory.mtime, copy.mtime);
  directory.ctime = std::max(directory.ctime, copy.ctime);
  directory.nlink = std::max(directory.nlink, copy.nlink);
}

}  // namespace ashlar::distribute
