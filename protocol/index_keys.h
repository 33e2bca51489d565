// GlusterFS's keys with which replicate and self-heal update and read the indices of
// features/index.
#pragma once

#include <array>

#include "core/keys.h"

namespace ashlar::index_keys {

/// In an XATTROP on a directory: add a name that is about to change to the index; remove a name
/// that has changed on all replicas; remove all names of the directory.
inline constexpr KeyName entry_create{"glusterfs.xattrop-entry-create"};
inline constexpr KeyName entry_delete{"glusterfs.xattrop-entry-delete"};
inline constexpr KeyName purge{"glusterfs.xattrop-purge-index"};

/// Virtual xattrs of the root. Each holds the gfid of an index directory: objects with pending
/// heal, dirty objects, and directories with changed names.
inline constexpr KeyName pending_list{"glusterfs.xattrop_index_gfid"};
inline constexpr KeyName dirty_list{"glusterfs.xattrop_dirty_gfid"};
inline constexpr KeyName changes_list{"glusterfs.xattrop_entry_changes_gfid"};
/// In the order in which heal looks at them.
inline constexpr std::array lists = {pending_list, dirty_list, changes_list};

/// In a LOOKUP of an index directory, and in its reply: the file type.
inline constexpr KeyName type_request{"glusterfs.index-ia-type-get-req"};
inline constexpr KeyName type_answer{"glusterfs.index-ia-type-get-rsp"};

}  // namespace ashlar::index_keys
