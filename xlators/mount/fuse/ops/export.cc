// Resolves a nodeid to its object or to that object's parent. The kernel checks the generation.
#include "xlators/mount/fuse/ops/export.h"

#include "protocol/names/short_gfid.h"
#include "xlators/mount/fuse/brick_search.h"

namespace ashlar::fuse {
namespace {

Result<Iatt> resolve_nodeid(Request& request, fuse_ino_t id, bool wants_parent) {
  Graph& graph = request.graph();
  // A file handle needs no permission to search the directories above its object.
  Call call = caller_flags::for_housekeeping(request.call());
  Gfid gfid = request.bridge().nodes_.gfid_of(id);
  if (gfid.is_null()) {
    if (!short_gfid::is_valid(id)) return fail(Errno::stale);
    TRY(gfid, complete_gfid(graph, call, id));
  }
  if (wants_parent && id != NodeTable::root_id) {
    TRY(gfid, find_parent(graph, call, graph.inodes().intern(gfid, S_IFDIR)));
  }
  Lookup op{.loc = Loc::of(graph.inodes().intern(gfid))};
  TRY(const Lookup::Reply found, graph.top().fop(call, op));
  // The bricks show a mounted subdirectory under the gfid of the root.
  if (found.stat.gfid != gfid) return fail(Errno::stale);
  return found.stat;
}

}  // namespace

Result<Void> lookup_for_file_handle(Request& request, fuse_ino_t id, bool wants_parent) {
  const Result<Iatt> found = resolve_nodeid(request, id, wants_parent);
  if (found) return request.entry(*found, 0, {});
  if (is_gone(found)) return fail(Errno::stale);
  request.bridge().log_.warning("cannot resolve the file handle with nodeid {:#x}: {}", id,
                                describe(found.error()));
  // The kernel turns other errors into ESTALE, after which an NFS client gives the file up. For
  // this one, its NFS server tells the client to try again.
  return fail(Errno::nomem);
}

}  // namespace ashlar::fuse
