// What features/index of a brick is told and asked by cluster/replicate and by the heal tool.
// source  `spec/brick.md` §18.6, `spec/cluster.md` §3.13
#pragma once

#include <array>

#include "core/keys.h"

namespace ashlar::index_keys {

/// With an xattrop on a directory: a name that is about to change, that has changed everywhere; or:
/// all of the directory's changed names go.
inline constexpr KeyName entry_create{"glusterfs.xattrop-entry-create"};
inline constexpr KeyName entry_delete{"glusterfs.xattrop-entry-delete"};
inline constexpr KeyName purge{"glusterfs.xattrop-purge-index"};

/// Xattrs of the root: the gfids of the directories that list what is pending, what is dirty, and
/// the directories with changed names, each as a directory of these names.
inline constexpr KeyName pending_list{"glusterfs.xattrop_index_gfid"};
inline constexpr KeyName dirty_list{"glusterfs.xattrop_dirty_gfid"};
inline constexpr KeyName changes_list{"glusterfs.xattrop_entry_changes_gfid"};
/// In the order in which heal looks at them.
inline constexpr std::array lists = {pending_list, dirty_list, changes_list};

/// With a lookup of such a directory; and the answer.
inline constexpr KeyName type_request{"glusterfs.index-ia-type-get-req"};
inline constexpr KeyName type_answer{"glusterfs.index-ia-type-get-rsp"};

}  // namespace ashlar::index_keys
