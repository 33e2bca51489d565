#pragma once

#include <string>
#include <string_view>

#include "core/fops.h"
#include "core/keys.h"
#include "protocol/unlink_keys.h"

namespace ashlar::distribute {

/// Keys of xdata that distribute and bricks know.
namespace dht_keys {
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
}  // namespace dht_keys

/// Asked of the root by the process that serves glusterd: how the rebalance stands.
inline constexpr const char* rebalance_status = "ashlar.rebalance.status";
inline constexpr const char* rebalance_stop = "ashlar.rebalance.stop";

/// Names of distribute's own xattrs. source  `spec/cluster.md` §2.3
struct XattrNames {
  std::string layout, linkto, mds, commit;
  /// Ashlar's own: this end of a migration, and the mode of the file, as MigrationState has them.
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

/// Xattrs of directories that the MDS subvolume counts changes of (`spec/cluster.md` §2.13).
bool is_counted_name(std::string_view name);

}  // namespace ashlar::distribute
