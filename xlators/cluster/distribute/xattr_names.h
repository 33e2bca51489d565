// The names of the xattrs, xdata keys and lock domains that distribute uses.
#pragma once

#include <string>
#include <string_view>

#include "core/fops.h"
#include "core/keys.h"
#include "protocol/lock_keys.h"

namespace ashlar::distribute {

/// Keys of xdata that distribute and bricks know.
namespace dht_keys {
inline constexpr KeyName not_while_open{"dont-unlink-for-open-fd"};
inline constexpr KeyName force_replace{"force-replace"};
inline constexpr KeyName sync_xattrs{"sync_backend_xattrs"};
inline constexpr const char* layout_domain = "dht.layout.heal";
inline constexpr const char* entry_domain = "dht.entry.sync";
inline constexpr const char* migrate_domain = file_lock::domain;
/// Ashlar only: the copy lock, held while data is copied from a source to its target.
using unlink_keys::copy_domain;
/// Ashlar only: lets one rebalance process at a time check a layout or fill a target.
using rebalance_keys::turn_domain;
}  // namespace dht_keys

/// Virtual xattrs of the root, through which glusterd queries and stops a rebalance.
using rebalance_keys::rebalance_status;
using rebalance_keys::rebalance_stop;

/// The names of distribute's own xattrs (docs/internals/distribution.md).
struct XattrNames {
  std::string layout, linkto, mds, commit;
  /// Ashlar only: the file's role in a migration or rename (migration/state.h).
  std::string move;
  /// Ashlar only: the file shares extents with another, and a rebalance leaves it (clones.h).
  std::string clone;
  /// Ashlar only: a rename of the object has begun and not ended (namespace/rename_record.h).
  std::string rename;

  explicit XattrNames(const std::string& base)
      : layout(base),
        linkto(base + ".linkto"),
        mds(base + ".mds"),
        commit(base + ".commithash"),
        move(base + ".move"),
        clone(base + ".clone"),
        rename(base + ".rename") {}
  /// Applications can neither read nor change these xattrs.
  bool is_own(std::string_view name) const { return name.starts_with(layout); }
  /// Makes a lookup or a listing return the record of a rename.
  void ask_for_rename(Dict& xdata) const { xdata.set_int(DictKey(rename), std::int64_t{1024}); }
  void drop_from(Dict& dict) const {
    for (const std::string* name : {&layout, &linkto, &mds, &commit, &move, &clone, &rename})
      dict.erase(*name);
  }
};

/// Whether the MDS counts changes of this directory xattr, so that heal copies it.
bool is_counted_name(std::string_view name);

}  // namespace ashlar::distribute
