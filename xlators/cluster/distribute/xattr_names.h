#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "core/fops.h"
#include "core/keys.h"
#include "protocol/unlink_keys.h"

namespace ashlar::distribute {

/// Keys of xdata that distribute and bricks know.
namespace words {
inline constexpr KeyName only_if_linkto{"unlink-only-if-dht-linkto-file"};
inline constexpr KeyName not_while_open{"dont-unlink-for-open-fd"};
inline constexpr KeyName force_replace{"force-replace"};
inline constexpr KeyName sync_xattrs{"sync_backend_xattrs"};
inline constexpr KeyName protect_writes{"trusted.glusterfs.protect.writes"};
inline constexpr KeyName ignore_quota{"ignore-deem-statfs"};
inline constexpr KeyName rename_log{"changelog.rename-op"};
inline constexpr KeyName gfid_changed{"gfid-changed"};
inline constexpr const char* layout_domain = "dht.layout.heal";
inline constexpr const char* entry_domain = "dht.entry.sync";
inline constexpr const char* migrate_domain = "dht.file.migrate";
/// Ashlar's own: who copies from the source of a migration to its target (docs/internals/migration.md).
using unlink_keys::copy_domain;
/// Ashlar's own: which of the processes of a rebalance looks at a directory's layout, or fills a target.
inline constexpr const char* turn_domain = "ashlar.rebalance.turn";
inline constexpr KeyName avoid_overwrite{"glusterfs.avoid.overwrite"};
}  // namespace words

/// Asked of the root by the process that serves glusterd: how the rebalance stands.
inline constexpr const char* rebalance_status = "ashlar.rebalance.status";
inline constexpr const char* rebalance_stop = "ashlar.rebalance.stop";

/// Names of distribute's own xattrs. source  `spec/cluster.md` §2.3
struct XattrNames {
  std::string layout, linkto, mds, commit;
  /// Ashlar's own: this end of a migration, and the mode of the file, as Moving has them.
  std::string move;

  explicit XattrNames(const std::string& base)
      : layout(base),
        linkto(base + ".linkto"),
        mds(base + ".mds"),
        commit(base + ".commithash"),
        move(base + ".move") {}
  /// Applications see nothing of them, nor can they change them.
  bool is_own(std::string_view name) const { return name.starts_with(layout); }
  void drop_from(Dict& dict) const {
    for (const std::string* name : {&layout, &linkto, &mds, &commit, &move}) dict.erase(*name);
  }
};

/// Regular, empty of permissions but the sticky bit: a linkto file if it also has the xattr.
inline bool looks_like_linkto(const Iatt& stat) {
  return stat.is_regular() && (stat.mode & 07777) == S_ISVTX;
}
/// Of the mode of a file that is being migrated.
inline constexpr std::uint32_t both_bits = S_ISVTX | S_ISGID;
/// The file is being migrated: what changes it must be done at the target too ("phase 1").
inline bool is_migrating(const Iatt& stat) {
  return stat.is_regular() && (stat.mode & both_bits) == both_bits;
}
/// What applications see of a file that is being migrated.
inline void hide_migration(Iatt& stat) {
  if (is_migrating(stat)) stat.mode &= ~both_bits;
}
/// Directories differ in size from brick to brick, so they all show one.
inline void normalise(Iatt& stat) {
  if (!stat.is_dir()) return;
  stat.size = 4096;
  stat.blocks = 8;
}

/// Adds one more copy of a directory to the attributes that applications see. Each copy has the times
/// of its own entries, and a new subvolume may still lack sub-directories.
inline void merge_copy(Iatt& directory, const Iatt& copy) {
  directory.atime = std::max(directory.atime, copy.atime);
  directory.mtime = std::max(directory.mtime, copy.mtime);
  directory.ctime = std::max(directory.ctime, copy.ctime);
  directory.nlink = std::max(directory.nlink, copy.nlink);
}

/// Xattrs of directories that the MDS subvolume counts changes of (`spec/cluster.md` §2.13).
bool is_counted_name(std::string_view name);

/// A brick refused a new name, as the directory's layout is another one by now.
inline bool is_stale_layout(const Error& error) {
  return error.xdata.contains(keys::preop_check_failed);
}
/// A brick that comes back, or heal, may end it.
inline bool may_pass(Errno code) { return code == Errno::notconn || code == Errno::io; }
/// True for what a subvolume answers that does not have the object.
inline bool is_absent(Errno code) { return code == Errno::noent || code == Errno::stale; }

}  // namespace ashlar::distribute
