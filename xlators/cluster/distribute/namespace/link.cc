// Hard links.
//
// If the new name hashes to the subvolume with the data, the brick creates the link alone.
// Otherwise the client takes the namespace lock, creates and syncs the linkto file, and then makes
// the link. A client that dies in between leaves a stale linkto file.
#include "core/runtime/reached.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/namespace/create.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

Result<Link::Reply> CreateFops::fop(Call& call, Link& op) {
  if (!op.from.inode || !op.to.parent) return raise(Errno::inval);
  TRY_VOID(durability_.sync_destination(call, op.to.parent));
  Result<Link::Reply> reply = raise(Errno::io);
  for (int attempt = 0; attempt < retry_limits::link; ++attempt) {
    TRY(const Child cached, lookup_.cached_of(call, op.from.inode));
    TRY(const LayoutPtr layout, directories_.complete_layout(call, op.to.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, op.to.name));
    Link copy = op;
    reply = cached == hashed
                ? at_checked(hashed, call, copy, op.to, (*layout)[hashed].range)
                : restart_if_locks_lost([&] { return link_elsewhere(call, copy, cached); });
    durability_.note_move(cached);
    if (reply) {
      using Kind = NameHints::Kind;
      hints_.record(op.to, cached == hashed ? Kind::at_hashed : Kind::linked, op.from.gfid());
      if (phase_of(reply->stat) == Phase::migrating)
        TRY_VOID(migration_.link_at_target(call, op, cached));
      TRY(const bool is_late, phase_of(reply->stat) != Phase::normal
                                  ? migration_.has_left(call, op.from.inode, cached)
                                  : false);
      if (is_late) {
        // The file has migrated or its target was discarded, so the name is a linkto file's.
        // If the migrator has meanwhile rolled the source back, the next attempt finds the name.
        TRY_VOID(ignore_error(Errno::busy, linkto_.remove_linkto(call, op.to, cached, true)));
        TRY_VOID(lookup_.relocate(call, op.from.inode));
        continue;
      }
      hide_migration(reply->stat);
      normalise(reply->preparent);
      normalise(reply->postparent);
      return reply;
    }
    if (is_stale_layout(reply.error())) {
      TRY_VOID(directories_.refresh_layout(call, op.to.parent));
    } else if (is_absent(reply.error().code)) {
      TRY_VOID(lookup_.relocate(call, op.from.inode));
      TRY(const Child holder, lookup_.cached_of(call, op.from.inode));
      if (holder != cached) continue;
      // The file's subvolume lacks the new parent if it was full or down during the mkdir.
      Call root = as_root(call);
      TRY_VOID(unless_gone(heal_.heal_path(root, op.to.parent)));
    } else if (reply.error() == Errno::exist) {
      TRY(const Place place, lookup_.find(call, op.to, {}));
      // The file migrated onto the linkto file that an earlier attempt created.
      if (attempt > 0 && place.exists() && place.stat.gfid == op.from.gfid())
        return Link::Reply{
            .stat = place.stat, .preparent = place.postparent, .postparent = place.postparent};
      if (place.exists()) return reply;
    } else {
      TRY(const bool is_suspect, reply.error() == Errno::acces
                                     ? migration_.is_suspect_refusal(call, op.from.inode, cached)
                                     : false);
      if (!is_suspect) return reply;
      TRY_VOID(lookup_.relocate(call, op.from.inode));
    }
  }
  return reply;
}

Result<Link::Reply> CreateFops::link_elsewhere(Call& call, Link& op, Child cached) {
  Call root = as_root(call);
  Stat ask{.loc = Loc::of(op.from.inode)};
  Result<Stat::Reply> found = raise(Errno::canceled);
  Nursery beside;
  beside.spawn([&] { found = at(cached, root, ask); });
  const Loc to = Loc::of(op.to.parent, op.to.name);
  Result<NamespaceLock> locked = lock_free_name(call, to);
  beside.join();
  TRY(const Stat::Reply file, std::move(found));
  TRY(NamespaceLock lock, std::move(locked));
  const Child hashed = lock.hashed[0];
  Result<Void> synced;
  if (hashed != cached) {
    TRY_VOID(linkto_.make_linkto(lock.call, to, hashed, cached, file.stat));
    // The old name may be removed next, and a lookup misses a link that has lost its linkto file.
    reached("distribute: a linkto file is synced before its link");
    synced = durability_.sync_new_name(call, to, file.stat.gfid, hashed);
  }
  Result<Link::Reply> linked = synced ? at(cached, call, op) : std::unexpected(synced.error());
  // If the link may exist, the linkto file keeps its name from being created a second time.
  if (!linked && hashed != cached && (!synced || !may_have_happened(linked.error())))
    if (Result<Void> undone = linkto_.remove_linkto(lock.call, to, hashed, true); !undone)
      log_.warning(
          "{}: cannot remove the linkto file of a failed link: {}; the next lookup removes it",
          describe(to), describe(undone.error()));
  if (linked)
    TRY_VOID(linkto_.confirm_name(call, to, lock,
                                  {LinktoRepair::NewName::Origin::link, cached, file.stat.gfid}));
  return linked;
}

}  // namespace ashlar::distribute
