// The part of a file system's free space that a brick can fill.
#pragma once

#include <sys/statvfs.h>

#include <algorithm>
#include <cstdint>

namespace ashlar {

/// The number of blocks in `f_bfree` that not even root can allocate.
///
/// `f_bavail` excludes both these blocks and those reserved for root, which a brick may use. ext4
/// keeps 2% of the device for itself, up to 4096 blocks. That is up to 2.5% of `f_blocks`, which
/// excludes the journal and the inode tables. The result is 0 if all free blocks are available, as
/// on XFS.
inline std::uint64_t unusable_blocks(const struct statvfs& st) {
  constexpr std::uint64_t blocks_max = 4096;
  const std::uint64_t unavailable = st.f_bfree - std::min(st.f_bavail, st.f_bfree);
  return std::min<std::uint64_t>({unavailable, st.f_blocks / 40, blocks_max});
}

}  // namespace ashlar
