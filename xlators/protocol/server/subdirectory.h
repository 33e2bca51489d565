// The requests of a subdirectory mount that concern the root of the volume. All mounts of a sharded
// volume must share one directory of shards, and the locks on the sizes of files. All clients that
// heal must share one directory of anonymous inodes.
#pragma once

#include <optional>

#include "core/xlator.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/names/reserved_names.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

inline bool names_shard_directory(const Session& session, const Loc& loc) {
  return loc.parent == session.subdir && loc.name == shard::directory_name;
}

/// Redirects such a request from the mounted subdirectory to `root`.
template <class F>
void map_to_volume_root(const Session& session, const InodePtr& root, F& op) {
  if constexpr (AnyOf<F, Lookup, Mkdir>)
    if (op.loc.parent == session.subdir && op.loc.name.starts_with(root_names::anonymous_prefix))
      op.loc.parent = root;
  if constexpr (std::same_as<F, Entrylk>) {
    if (op.loc.inode == session.subdir && op.xdata.contains(shard::volume_root_key))
      op.loc.inode = root;
  } else if constexpr (std::same_as<F, Mkdir>) {
    if (!names_shard_directory(session, op.loc) ||
        op.xdata.get_gfid(keys::gfid_req) != shard::directory_gfid)
      return;
    op.loc.parent = root;
    op.xdata.erase(keys::preop_parent_key);  // GlusterFS sends the subdirectory's layout
  }
}

/// Answers a lookup of the shard directory. An earlier release may have created it in the
/// subdirectory; otherwise it is in `root`. Suspends.
inline Result<Lookup::Reply> lookup_shard_directory(const Session& session, const InodePtr& root,
                                                    Call& call, Lookup& op) {
  Lookup in_root = op;
  in_root.loc.parent = root;
  Result<Lookup::Reply> shared = session.brick->fop(call, in_root);
  Result<Lookup::Reply> own = session.brick->fop(call, op);
  if (own || own.error() != Errno::noent) return own;
  const bool is_absent =
      shared ? shared->stat.gfid != shard::directory_gfid : shared.error() == Errno::noent;
  return is_absent ? own : shared;
}

}  // namespace ashlar::server
