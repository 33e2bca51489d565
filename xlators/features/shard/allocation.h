// Computes what a change of one block adds to the allocation of a sharded file. All numbers of
// blocks are in units of 512 bytes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::shard {

/// The most that `size` bytes can occupy, if each data brick of a disperse set adds a page.
inline std::int64_t blocks_max(std::uint64_t size) {
  constexpr std::uint64_t unit = 64 << 10;
  return static_cast<std::int64_t>((size + unit - 1) / unit * (unit / 512));
}

/// The blocks that the shard would take without holes.
inline std::int64_t blocks_spanned(const Iatt& shard) {
  constexpr std::uint64_t page = 4096;
  return static_cast<std::int64_t>((shard.size + page - 1) / page * (page / 512));
}

/// Leaves out the blocks beyond the end. XFS allocates those ahead of a writer, and later releases
/// them without a request that could subtract them from the sum.
inline std::int64_t blocks_in_use(const Iatt& shard) {
  return std::min(static_cast<std::int64_t>(shard.blocks), blocks_spanned(shard));
}

/// If the brick cannot tell what a change has allocated, the shard counts with its whole length.
/// counts_spare  also count blocks beyond the end of the shard
template <class Reply>
std::int64_t blocks_gained(const Reply& reply, bool counts_spare) {
  const Iatt& before = reply.prestat;
  const Iatt& after = reply.poststat;
  if (reply.xdata.contains(late_blocks::key)) return blocks_spanned(after) - blocks_spanned(before);
  return counts_spare ? static_cast<std::int64_t>(after.blocks - before.blocks)
                      : blocks_in_use(after) - blocks_in_use(before);
}

/// Whether the file's allocation includes space beyond its end, which must not count again when the
/// file grows into it.
inline bool has_reserved_space(const Iatt& file) {
  return static_cast<std::int64_t>(file.blocks) > blocks_max(file.size);
}

}  // namespace ashlar::shard
