// Names that go: unlink and rmdir (spec/cluster.md §2.11, §2.12).
//
// unlink    of a file where it hashes to: the brick does it alone, unless it has a linkto file by
//           now, since another client renamed something there. Such a file goes under the namespace
//           lock, data first: while there is data, the linkto file keeps others from taking the
//           name, and what a client that dies leaves is a linkto file to nothing. A file that moves
//           goes so, too, once it has moved.
// rmdir     the copies elsewhere go first, that of the hashed subvolume last, under the namespace
//           lock: as long as it is there the directory is there, and heal waits for the lock. When
//           one cannot go, for a client put something in just now, those that went are made again.
#include "xlators/cluster/distribute/namespace/remove.h"

#include <algorithm>

#include "protocol/lookup_keys.h"
#include "protocol/unlink_keys.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// cost  where the name hashes to, and known: 1 round trip; unknown: 2; elsewhere: 6
Result<Unlink::Reply> RemoveFops::fop(Call& call, Unlink& op) {
  if (!op.loc.parent) return raise(Errno::inval);
  bool is_done = false;
  if (hints_.find(op.loc) == NameHints::Kind::at_hashed) {
    TRY(const LayoutPtr layout, directories_.complete_layout(call, op.loc.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, op.loc.name));
    const Gfid wanted = op.loc.inode ? op.loc.gfid() : Gfid::null();
    Result<Unlink::Reply> reply = unlink_at_hashed(call, op, hashed, wanted, is_done);
    if (is_done) return reply;
  }
  Dict how;
  if (op.xdata.contains(lookup_keys::for_certain)) how.set_int(lookup_keys::for_certain, 1);
  TRY(Place place, lookup_.find(call, op.loc, how));
  if (!place.exists()) {
    // A layout that is out of date would not lead to it.
    TRY_VOID(directories_.refresh_layout(call, op.loc.parent));
    TRY(place, lookup_.find(call, op.loc, how));
  }
  if (!place.exists()) return raise(Errno::noent);
  if (place.is_dir()) return raise(Errno::isdir);
  // A file that moves is removed when it has moved: until then a locked part of it is elsewhere.
  if (place.cached == place.hashed && phase_of(place.stat) != Phase::migrating) {
    Result<Unlink::Reply> reply =
        unlink_at_hashed(call, op, place.hashed, place.stat.gfid, is_done);
    if (is_done) return reply;
  }
  return unlink_locked(call, op);
}

/// wanted   which file; null when the caller does not know
/// is_done  false: the name is not there, or as a linkto file, and may be elsewhere
Result<Unlink::Reply> RemoveFops::unlink_at_hashed(Call& call, Unlink& op, Child hashed,
                                                   const Gfid& wanted, bool& is_done) {
  Unlink own = op;
  own.xdata.set_int(unlink_keys::no_linkto, static_cast<std::int64_t>(1));
  own.xdata.set_int(keys::iatt_in_xattr, static_cast<std::int64_t>(1));
  Result<Unlink::Reply> reply = durability_.unlink_on(hashed, call, own);
  is_done = reply || !(is_absent(reply.error().code) || reply.error() == Errno::busy);
  hints_.forget(op.loc);
  if (!reply) return reply;
  if (reply->xdata.contains(unlink_keys::found_gone)) {
    // The connection was lost; before the request came again, the file may have moved away.
    TRY_VOID(directories_.refresh_layout(call, op.loc.parent));
    TRY(const Place place, lookup_.find(call, op.loc, {}));
    if (place.exists() && wanted.is_null())
      return raise(Errno::notconn, "whether the file was removed, nobody knows");
    if (place.exists() && place.stat.gfid == wanted) return unlink_locked(call, op);
  }
  // GlusterFS's bricks remove linkto files all the same, and one of the two copies of a file that moves.
  const Iatt* removed = reply->xdata.get_iatt(keys::iatt_in_xattr);
  if (removed && phase_of(*removed) != Phase::normal) {
    Result<Unlink::Reply> rest = unlink_locked(call, op);
    if (!rest && !is_absent(rest.error().code)) return rest;
  }
  if (!op.xdata.contains(keys::iatt_in_xattr)) reply->xdata.erase(keys::iatt_in_xattr);
  normalise(reply->preparent);
  normalise(reply->postparent);
  return reply;
}

/// The lock on the file comes before that on the name, as in a rename: a brick that removes a file
/// awaits those who have locked it.
Result<Unlink::Reply> RemoveFops::unlink_locked(Call& call, Unlink& op) {
  const Loc loc = Loc::of(op.loc.parent, op.loc.name);
  for (int attempt = 0; attempt < retry_limits::remove; ++attempt) {
    TRY(const LayoutPtr layout, directories_.layout_of(call, loc.parent));
    const Answers<Lookup> answers = ask_all(call, loc, with_own_keys({}));
    if (evaluator_.is_mixed(answers)) {
      TRY_VOID(linkto_.repair(call, loc, {}));
      continue;
    }
    TRY(const Place seen,
        evaluator_.evaluate(loc, layout->child_at(rules_.hash(loc.name)), answers));
    if (seen.is_dir()) return raise(Errno::isdir);
    LockSet files(context_, call);
    if (seen.exists())
      TRY_VOID(files.lock_inode(*seen.cached, inodes().intern(seen.stat), dht_keys::migrate_domain,
                                Flock::write));
    TRY(const NamespaceLock lock, name_locks_.lock_names(call, {loc}));
    TRY(const Place place, linkto_.repair_locked(call, loc, lock.hashed[0], {}));
    // Without the lock on the file a mover may be at work on it.
    if (files.is_lost() || (!place.exists() && lock.locks.is_lost())) continue;
    if (!place.exists()) return raise(Errno::noent);
    if (place.is_dir()) return raise(Errno::isdir);
    if (seen.cached == place.cached && seen.stat.gfid == place.stat.gfid) {
      TRY_VOID(remove_other_holders(call, loc, place));
      return unlink_file(call, op, place);
    }
  }
  return raise(Errno::io, "the name changes again and again");
}

/// Before a name goes: what else has it would bring it back. That is what `repair_locked` could not remove, or a copy that is out of
/// sight, of a file that was about to move when its mover died or gave up.
/// errors  notconn · those of the subvolume. Suspends; cost 0, or 1 to 2 round trips
Result<Void> RemoveFops::remove_other_holders(Call& call, const Loc& loc, const Place& place) {
  TRY_VOID(linkto_.check_no_stray(loc, place));
  const std::optional<Child> child = migration_state(place.stat, place.xdata).peer;
  if (!child || child == place.cached) return Void{};
  Lookup look{.loc = loc, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> copy = at(*child, call, look);
  if (!copy && !is_absent(copy.error().code)) return std::unexpected(copy.error());
  if (may_be_last_copy(copy) && copy->stat.gfid == place.stat.gfid)
    return steps_.set_disposable(call, inodes().intern(copy->stat), *child);
  if (!copy || copy->stat.is_regular() || copy->stat.gfid != place.stat.gfid) return Void{};
  // A link or device with several names, whose mover died when both ends had this one.
  Call root = as_root(call);
  Unlink duplicate{.loc = loc};
  duplicate.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(*child, root, duplicate));
  return Void{};
}

Result<Unlink::Reply> RemoveFops::unlink_file(Call& call, Unlink& op, const Place& place) {
  Unlink data = op;
  Result<Unlink::Reply> reply = durability_.unlink_on(*place.cached, call, data);
  if (!reply && !is_absent(reply.error().code)) return reply;
  hints_.forget(op.loc);
  if (place.cached != place.hashed)
    TRY_VOID(linkto_.remove_final_linkto(call, op.loc, place.hashed));
  if (!reply) return reply;
  normalise(reply->preparent);
  normalise(reply->postparent);
  return reply;
}

// --- rmdir --------------------------------------------------------------------------------------

/// errors  notconn: a subvolume is down · notempty. cost  one child: 1 round trip; several: 8
Result<Rmdir::Reply> RemoveFops::fop(Call& call, Rmdir& op) {
  if (!op.loc.parent) return raise(Errno::inval);
  TRY(const Place place, lookup_.find(call, op.loc, {}));
  if (!place.exists()) return raise(Errno::noent);
  if (!place.is_dir()) return raise(Errno::notdir);
  const InodePtr inode = inodes().intern(place.stat);
  op.loc.inode = inode;
  if (op.xflags == 0) TRY_VOID(check_empty(call, inode));
  Result<Rmdir::Reply> reply = raise(Errno::noent);
  for (int attempt = 0; attempt < retry_limits::remove; ++attempt) {
    bool is_lost = false;
    Result<Rmdir::Reply> removed = rmdir_locked(call, op, inode->gfid(), is_lost);
    if (reply && !removed && is_absent(removed.error().code)) return reply;
    if (!removed || !is_lost) return removed;
    reply = std::move(removed);
  }
  return reply;
}

/// `is_lost`: the lock was, and who had it meanwhile may have made copies again of a directory that lacked some.
Result<Rmdir::Reply> RemoveFops::rmdir_locked(Call& call, Rmdir& op, const Gfid& gfid,
                                              bool& is_lost) {
  TRY(const NamespaceLock lock, name_locks_.lock_names(call, {op.loc}));
  const Child hashed = lock.hashed[0];
  const Loc loc = Loc::of(op.loc.parent, op.loc.name);
  const DirectoryView view = directories_.merge(gfid, ask_all(call, loc, with_own_keys({})));
  TRY_VOID(directories_.check_there(view));
  if (view.layout.anomalies().forbids_heal())
    return raise(Errno::notconn, "a directory can be removed when all bricks are up");
  Call root = as_root(call);
  Dict xattrs;
  if (op.xflags == 0) {
    TRY(xattrs, heal_.user_xattrs(root, inodes().intern(view.stat), view.model()));
  }
  const std::vector<Child> others = others_than(hashed);
  const Answers<Rmdir> answers = at_some<Rmdir>(others, call, [&](Child) { return op; });
  std::optional<Error> failure;
  std::vector<Child> gone;
  for (std::size_t i = 0; i < others.size(); ++i) {
    if (answers[i])
      gone.push_back(others[i]);
    else if (!is_absent(answers[i].error().code))
      failure = answers[i].error();
  }
  Result<Rmdir::Reply> reply = raise(Errno::io);
  if (failure) {
    reply = std::unexpected(*failure);
  } else {
    Rmdir last = op;
    Call own = call;
    reply = at(hashed, own, last);
    if (!reply && is_absent(reply.error().code) && !gone.empty())
      reply = *std::ranges::find_if(answers, [](const auto& answer) { return bool(answer); });
  }
  is_lost = lock.locks.is_lost();
  if (reply) {
    hints_.forget(op.loc);
    normalise(reply->preparent);
    normalise(reply->postparent);
    return reply;
  }
  // Whether the last one has gone nobody knows. It decides: were the others made again, one could come back when the name
  // belongs to something else.
  if (!failure && reply.error() == Errno::notconn) {
    retry_in_background(call, all_, [this, loc, gfid](Call& own) -> Result<Void> {
      TRY_VOID(heal_.heal(own, loc, gfid));
      return Void{};
    });
    return reply;
  }
  for (const Child child : gone)
    if (Result<Void> restored = heal_.make_copy(root, loc, child, view, xattrs); !restored)
      log_.warning("{}: cannot make it again on {}: {}; the next lookup does", describe(loc),
                   child_name(child), describe(restored.error()));
  return reply;
}

/// Is there nothing on any subvolume but linkto files to nothing, and outlived copies? Those are removed.
/// errors  notempty · those of subvolumes, all of which must answer. Suspends; cost 2 round trips
Result<Void> RemoveFops::check_empty(Call& caller, const InodePtr& inode) {
  Call call = as_root(caller);
  const auto outcomes = parallel(all_, [&](Child child) -> Result<Void> {
    Call own = call;
    Opendir open{.loc = Loc::of(inode)};
    Result<Opendir::Reply> opened = at(child, own, open);
    if (!opened && is_absent(opened.error().code)) return Void{};
    if (!opened) return std::unexpected(opened.error());
    std::uint64_t offset = 0;
    for (bool at_end = false; !at_end;) {
      Readdirp read{.fd = opened->fd, .offset = offset, .size = 128 * 1024};
      read.xdata.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
      const Result<Readdirp::Reply> batch = at(child, own, read);
      if (!batch && is_absent(batch.error().code))
        return Void{};  // heal finished a removal that was cut short
      if (!batch) return std::unexpected(batch.error());
      for (const DirEntry& entry : batch->entries) TRY_VOID(check_entry(own, inode, child, entry));
      at_end = batch->at_end || batch->entries.empty();
      if (!batch->entries.empty()) offset = batch->entries.back().d_off;
    }
    return Void{};
  });
  for (const auto& outcome : outcomes)
    if (!outcome) return std::unexpected(outcome.error());
  return Void{};
}

Result<Void> RemoveFops::check_entry(Call& call, const InodePtr& inode, Child child,
                                     const DirEntry& entry) {
  if (entry.name == "." || entry.name == "..") return Void{};
  const Loc loc = Loc::of(inode, entry.name);
  // Stripe and disperse list names without attributes.
  const MigrationState listed = migration_state(entry.stat, entry.dict);
  const bool may_be_linkto = !entry.stat.is_valid() || listed.phase == Phase::linkto;
  if (!may_be_linkto || !listed.has_linkto_xattr) {
    // No listing shows a directory that only a subvolume without a range has: it may have outlived its rmdir.
    const LayoutPtr layout = state_of(*inode).layout;
    if (!layout || (*layout)[child].range.takes_part()) return raise(Errno::notempty);
    TRY(const Place place, linkto_.repair(call, loc, {}));
    if (place.exists()) return raise(Errno::notempty);
    return Void{};
  }
  TRY(const bool is_recovered, linkto_.recover_if_last_copy(call, loc, child));
  if (is_recovered) return raise(Errno::notempty);
  // All are asked: subvolumes get other names when one leaves the volume, and the xattr may have an old one.
  for (const auto& found : ask_all(call, loc, with_own_keys({}))) {
    if (!found && !is_absent(found.error().code)) return std::unexpected(found.error());
    if (found && !is_linkto(found)) return raise(Errno::notempty);
  }
  Result<Void> removed = linkto_.remove_linkto(call, loc, child);
  if (!removed && removed.error() == Errno::busy) return raise(Errno::notempty);
  return removed;
}

}  // namespace ashlar::distribute
