// The options of a FUSE mount. See docs/guide/mounting.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace ashlar {

/// The defaults are GlusterFS's, except for max_read_bytes, which is larger, and fopen_keep_cache.
struct MountOptions {
  enum class DirectIo : std::uint8_t { automatic, on, off };
  enum class KeepCache : std::uint8_t { automatic, on, off };

  std::string source = "ashlar";  ///< First column of the mount table: "host:/volume".
  std::string mount_flags;        ///< Further mount(8) options, comma separated: "noatime,nosuid".
  std::string subdir;  ///< Directory of the graph that becomes the root; empty: the graph's root.
  double attribute_timeout_s = 1;
  double entry_timeout_s = 1;
  double negative_timeout_s = 0;
  /// on: every file bypasses the page cache; off: only those opened with O_DIRECT; automatic: also
  /// most of those opened for writing only, see choose_caching().
  DirectIo direct_io = DirectIo::automatic;
  bool use_readdirp = true;
  /// The kernel checks ACLs. It does not for a mount that the previous release began without them.
  bool acl = true;
  bool selinux = false;
  bool capability = false;
  bool aux_gfid_mount = false;
  bool read_only = false;
  /// The kernel opens and locks files without asking the mount. Needs `read_only`.
  bool immutable = false;
  /// Allows ID-mapped mounts, for which only the kernel checks permissions.
  bool idmap = false;
  /// File handles last as long as their files, so that an NFS server can export the mount.
  bool nfs_export = false;
  bool enable_ino32 = false;
  /// Whether the kernel keeps its pages of a file that is opened. automatic: unless the file may
  /// have changed, see PageVersion; GlusterFS drops them each time. on: always; off: never.
  KeepCache fopen_keep_cache = KeepCache::automatic;
  bool kernel_writeback_cache = false;
  bool auto_invalidation = true;
  bool resolve_gids = false;  ///< Groups from the user database instead of the process.
  /// An interrupted close(2) ends with EINTR instead of waiting for the bricks.
  bool flush_handle_interrupt = false;
  /// Off: a crash is handled as on a kernel that cannot resend requests. For tests.
  bool uses_resend = true;
  /// Replaces the pid in every call; negative for an internal client.
  std::optional<std::int32_t> client_pid;
  std::int64_t gid_timeout_s = 300;  ///< How long groups of a process are remembered.
  std::uint32_t background_qlen = 256;
  std::uint32_t congestion_threshold = 192;
  std::uint32_t max_read_bytes = 1 << 20;
  std::uint32_t attr_times_granularity_ns = 1;
  std::size_t lru_limit = 65536;  ///< Inodes that the kernel may keep unused; 0: no limit.
  /// Eviction pauses at this many pending invalidations; 0: no limit.
  std::size_t invalidate_limit = 0;

  bool has_flag(const std::string& flag) const {
    return (',' + mount_flags + ',').contains(',' + flag + ',');
  }
};

}  // namespace ashlar
