// The replies to OPEN and CREATE, with a flag that older versions of libfuse cannot set.
#pragma once

#include <fcntl.h>
#include <linux/fuse.h>

#include <array>
#include <cstdint>
#include <cstring>

#include "xlators/mount/fuse/fuse_api.h"

namespace ashlar::fuse {

/// Whether the kernel may send several writes to the file at once. A program that uses O_DIRECT
/// orders its overlapping writes itself.
inline bool allows_parallel_writes(const fuse_file_info& info) {
  return info.direct_io != 0 && (info.flags & O_DIRECT) != 0;
}

/// Linux ignores the flag for parallel writes before 6.2.
inline fuse_open_out with_parallel_writes(const fuse_file_info& info) {
  constexpr std::uint32_t parallel_direct_writes = 1U << 6U;
  fuse_open_out out{};
  out.fh = info.fh;
  out.open_flags = FOPEN_DIRECT_IO | parallel_direct_writes;
  if (info.keep_cache != 0) out.open_flags |= FOPEN_KEEP_CACHE;
  return out;
}

/// As fuse_reply_open().
inline int reply_to_open(fuse_req_t request, const fuse_file_info& info) {
  if (!allows_parallel_writes(info)) return fuse_reply_open(request, &info);
  const fuse_open_out out = with_parallel_writes(info);
  return fuse_reply_buf(request, reinterpret_cast<const char*>(&out), sizeof out);
}

/// As fuse_reply_create().
inline int reply_to_create(fuse_req_t request, const fuse_entry_param& entry,
                           const fuse_file_info& info) {
  if (!allows_parallel_writes(info)) return fuse_reply_create(request, &entry, &info);
  // The reply begins with a fuse_entry_out, like an entry of READDIRPLUS, which libfuse can encode.
  const fuse_open_out out = with_parallel_writes(info);
  alignas(fuse_entry_out) std::array<char, 2 * sizeof(fuse_entry_out)> reply{};
  fuse_add_direntry_plus(request, reply.data(), reply.size(), ".", &entry, 0);
  std::memcpy(&reply[sizeof(fuse_entry_out)], &out, sizeof out);
  return fuse_reply_buf(request, reply.data(), sizeof(fuse_entry_out) + sizeof out);
}

}  // namespace ashlar::fuse
