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
    request.bridge().name_searches_.begin(request.thread(), gfid);
    TRY(gfid, find_parent(graph, call, graph.inodes().intern(gfid, S_IFDIR)));
    request.bridge().name_searches_.found_parent(request.thread(), gfid);
  }
  Lookup op{.loc = Loc::of(graph.inodes().intern(gfid))};
  TRY(const Lookup::Reply found, graph.top().fop(call, op));
  return found.stat;
}

}  // namespace

Result<Void> lookup_for_file_handle(Request& request, fuse_ino_t id, bool wants_parent) {
  // NFS-Ganesha passes every error on to the program, so the mount outwaits a rename itself.
  constexpr Nanos retry_time = std::chrono::seconds(3), pause = std::chrono::milliseconds(50);
  const Nanos deadline = request.bridge().lane_.now() + retry_time;
  Result<Iatt> found = fail(Errno::again);
  do {
    found = resolve_nodeid(request, id, wants_parent);
    if (found) return request.entry(*found, 0, {});
    // Renames can hide the parent of a directory that still exists.
    if (is_gone(found) && (!wants_parent || is_gone(resolve_nodeid(request, id, false))))
      return fail(Errno::stale);
  } while (request.bridge().lane_.now() < deadline &&
           this_fiber::sleep_for(pause) != Wake::canceled);
  request.bridge().log_.warning("cannot resolve the file handle with nodeid {:#x}: {}", id,
                                describe(found.error()));
  // The kernel turns other errors into ESTALE, after which an NFS client gives the file up. For
  // this one, its NFS server tells the client to try again.
  return fail(Errno::nomem);
}

}  // namespace ashlar::fuse
