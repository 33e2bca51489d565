// How a directory comes back from the recycle bin (docs/internals/recycle-bin.md).
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/gfid.h"
#include "core/keys.h"

namespace ashlar::recycle {

/// Virtual xattrs that gluster-recycle sets and features/recycle answers. The value is the path of
/// a directory's record within the bin: UID/HOUR.CLIENT/ENTRY.
///
/// On the parent: creates the directory with the attributes in the record.
inline constexpr KeyName make_directory_xattr{"glusterfs.recycle.make-directory"};
/// On that directory, once it has its entries: sets its times and its mode.
inline constexpr KeyName finish_directory_xattr{"glusterfs.recycle.finish-directory"};

/// The mode of a restored directory until it is finished: sticky, and private to its owner.
inline constexpr unsigned unfinished_mode = 01700;

/// A restored directory is the *successor* of the removed one. It has a new gfid, so that no brick
/// or cache can confuse the two, but that gfid begins with this many bytes of the old one.
inline constexpr std::size_t lineage_bytes = 10;

/// Whether the two are one directory, or one is a successor of the other.
inline bool is_same_lineage(const Gfid& a, const Gfid& b) {
  return std::equal(a.bytes.begin(), a.bytes.begin() + lineage_bytes, b.bytes.begin());
}

inline Gfid successor_gfid(const Gfid& removed, Gfid random) {
  std::copy_n(removed.bytes.begin(), lineage_bytes, random.bytes.begin());
  return random;
}

}  // namespace ashlar::recycle
