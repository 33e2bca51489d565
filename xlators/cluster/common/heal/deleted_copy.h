// What replicate and disperse share to give a deleted open file the copies that it lacks.
#pragma once

#include <algorithm>

#include "protocol/brick/deleted_files.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Whether some children have the file and none has a name for it. The heal of that name would
/// otherwise decide where the file belongs.
inline bool is_deleted(const Answers<Lookup>& answers) {
  for (const std::size_t child : succeeded(answers))
    if (const Iatt& stat = (*answers[child])->stat; !stat.is_regular() || stat.nlink > 0)
      return false;
  return !succeeded(answers).empty();
}

/// Creates an empty copy without a name. `xattrs` must mark it as incomplete.
/// cost  1 round trip. Suspends.
inline Result<Void> make_deleted_copy(ChildGroup& group, const Call& call, std::size_t child,
                                      const Iatt& stat, Dict xattrs) {
  Ipc op{.op = deleted_files::create_ipc, .xdata = std::move(xattrs)};
  op.xdata.set_gfid(keys::gfid_req, stat.gfid);
  op.xdata.set_int(deleted_files::mode_key, stat.mode & 07777);
  Call owner = as_owner(call, stat);
  const Result<Ipc::Reply> made = group.wind(child, owner, std::move(op));
  // Another healer may have been quicker.
  if (!made && made.error() != Errno::exist) return std::unexpected(made.error());
  return Void{};
}

}  // namespace ashlar::cluster
