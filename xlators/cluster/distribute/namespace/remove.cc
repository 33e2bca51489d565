// Unlink and rmdir.
//
// The brick alone unlinks a file on its hashed subvolume. It refuses if another client's rename has
// put a linkto file there or holds the file lock. Such a file is removed under the file lock and
// the namespace lock, data first: the linkto file reserves the name while the data exists, and a
// client that dies leaves only a stale linkto file. A migrating file is removed in the same way,
// after its migration, and so is a file that hides another of its name.
//
// Rmdir holds the namespace lock, for which heal waits, and removes the copy on the hashed
// subvolume last: the directory exists as long as that copy does. If a copy cannot be removed
// because a client has just put something into it, the removed copies are created again.
#include "xlators/cluster/distribute/namespace/remove.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/fops/file_client.h"
#include "protocol/names/replace_condition.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/open_files.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

Result<Unlink::Reply> RemoveFops::fop(Call& call, Unlink& op) {
  if (!op.loc.parent) return raise(Errno::inval);
  bool is_done = false;
  TRY(const LayoutPtr layout, directories_.complete_layout(call, op.loc.parent));
  // Under earlier ranges, another subvolume may have got a file of this name. With this hint, the
  // lookup asks all of them.
  if (layout->commit() == Range::changed) hints_.record(op.loc, NameHints::Kind::linked);
  if (hints_.find(op.loc) == NameHints::Kind::at_hashed) {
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
  // A migrating file is removed after its migration. Until then its other end is locked.
  if (place.cached == place.hashed && phase_of(place.stat) != Phase::migrating &&
      place.hidden.empty()) {
    TRY_VOID(open_files_.keep_open(call, place.stat.gfid, place.hashed));
    Result<Unlink::Reply> reply =
        unlink_at_hashed(call, op, place.hashed, place.stat.gfid, is_done);
    if (is_done) return reply;
  }
  return unlink_locked(call, op);
}

/// wanted   the file to remove; null if the caller does not know it
/// is_done  set to false if the name is missing there, is a linkto file, or is being renamed
Result<Unlink::Reply> RemoveFops::unlink_at_hashed(Call& call, Unlink& op, Child hashed,
                                                   const Gfid& wanted, bool& is_done) {
  Unlink own = op;
  own.xdata.set_int(unlink_keys::no_linkto, static_cast<std::int64_t>(1));
  own.xdata.set_int(keys::iatt_in_xattr, static_cast<std::int64_t>(1));
  file_lock::yield_to_holder(own.xdata);
  Result<Unlink::Reply> reply = durability_.unlink_on(hashed, call, own);
  is_done = reply || !(is_absent(reply.error().code) || reply.error() == Errno::busy);
  hints_.forget(op.loc);
  if (!reply) return reply;
  if (reply->xdata.contains(unlink_keys::found_gone)) {
    // The connection was lost, and the file may have migrated before the request was resent.
    TRY_VOID(directories_.refresh_layout(call, op.loc.parent));
    TRY(const Place place, lookup_.find(call, op.loc, {}));
    if (place.exists() && wanted.is_null())
      return raise(Errno::notconn,
                   fmt::format("unlink {}: connection lost, outcome unknown", describe(op.loc)));
    if (place.exists() && place.stat.gfid == wanted) return unlink_locked(call, op);
  }
  // GlusterFS's bricks ignore the condition, and remove a linkto file or one end of a migration.
  const Iatt* removed = reply->xdata.get_iatt(keys::iatt_in_xattr);
  if (removed && phase_of(*removed) != Phase::normal)
    TRY_VOID(unless_gone(unlink_locked(call, op)));
  if (!op.xdata.contains(keys::iatt_in_xattr)) reply->xdata.erase(keys::iatt_in_xattr);
  normalise(reply->preparent);
  normalise(reply->postparent);
  return reply;
}

Result<Unlink::Reply> RemoveFops::unlink_locked(Call& call, Unlink& op) {
  return remove_locked(call, op, [&](const Place& place) {
    Unlink data = op;
    // Another client may have the file lock on a brick that has returned.
    file_lock::ignore_holder(data.xdata);
    return durability_.unlink_on(*place.cached, call, data);
  });
}

Result<Unlink::Reply> RemoveFops::unlink_unless_last(Call& call, Unlink& op) {
  if (!op.loc.parent || !op.loc.inode) return raise(Errno::inval);
  if (!is_single()) return unlink_locked(call, op);
  LockSet file(context_, call);
  TRY_VOID(file.lock_inode(0, op.loc.inode, dht_keys::migrate_domain, Flock::write));
  file_lock::ignore_holder(op.xdata);
  return durability_.unlink_on(0, call, op);
}

Result<Unlink::Reply> RemoveFops::remove_locked(Call& call, const Unlink& op,
                                                const RemoveName& remove) {
  return restart_if_locks_lost([&] { return lock_and_unlink(call, op, remove); });
}

Result<Unlink::Reply> RemoveFops::lock_and_unlink(Call& call, const Unlink& op,
                                                  const RemoveName& remove) {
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
    TRY(LockedNames locked, lock_with_files(call, {loc}, {seen}));
    const Place& place = locked.places.front();
    Call& guarded = locked.lock.call;
    if (!place.exists()) return raise(Errno::noent);
    if (place.is_dir()) return raise(Errno::isdir);
    if (replace_condition::expected_in(op.xdata).value_or(place.stat.gfid) != place.stat.gfid)
      return replace_condition::refusal(name());
    TRY_VOID(open_files_.keep_open(call, place.stat.gfid, *place.cached));
    TRY_VOID(remove_other_holders(guarded, loc, place));
    TRY_VOID(remove_hidden_files(guarded, op, place));
    TRY_VOID(check_locks(guarded));
    return unlink_file(guarded, op, place, remove);
  }
  return raise(Errno::io, fmt::format("unlink {}: the name changed during each of {} attempts",
                                      describe(loc), retry_limits::remove));
}

/// Removes the other files of the name, one of which would otherwise take it over. The bricks check
/// the caller's permission for each. Suspends; cost 1 round trip for each
Result<Void> RemoveFops::remove_hidden_files(Call& call, const Unlink& op, const Place& place) {
  for (const Child child : place.hidden) {
    Unlink hidden{.loc = Loc::of(op.loc.parent, op.loc.name), .xdata = op.xdata};
    hidden.xdata.erase(replace_condition::key);
    hidden.xdata.erase(unlink_keys::durable_unlink);
    hidden.xdata.erase(unlink_keys::keeps_last);
    hidden.xdata.set_int(salvage::repair_key, 1);  // the application has not seen this file
    file_lock::ignore_holder(hidden.xdata);
    const Result<Unlink::Reply> removed = at(child, call, hidden);
    if (!removed && !is_absent(removed.error().code)) return std::unexpected(removed.error());
    if (!removed) continue;
    reached("distribute: an unlink removes a hidden file");
    log_.warning("{}: the unlink also removed a second file of that name from {}", describe(op.loc),
                 child_name(child));
  }
  return Void{};
}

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
  // A special file with several names, whose migrator died while both ends had this name.
  Call root = as_root(call);
  Unlink duplicate{.loc = loc};
  duplicate.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(*child, root, duplicate));
  return Void{};
}

Result<Unlink::Reply> RemoveFops::unlink_file(Call& call, const Unlink& op, const Place& place,
                                              const RemoveName& remove) {
  Result<Unlink::Reply> reply = remove(place);
  if (!reply && !is_absent(reply.error().code)) return reply;
  hints_.forget(op.loc);
  // If a power loss undid only the removal of the data, no lookup would find the file. Without the
  // sync, the linkto file therefore stays for the next lookup to remove.
  if (place.cached != place.hashed) {
    reached("distribute: an unlink is synced before its linkto file is removed");
    if (const auto synced =
            unless_gone(durability_.commit_names(call, op.loc.parent, *place.cached)))
      TRY_VOID(linkto_.remove_final_linkto(call, op.loc, place.hashed));
    else
      log_.info("{}: its linkto file stays, because its removal is not synced: {}",
                describe(op.loc), describe(synced.error()));
  }
  if (!reply) return reply;
  normalise(reply->preparent);
  normalise(reply->postparent);
  return reply;
}

// --- rmdir --------------------------------------------------------------------------------------

Result<Rmdir::Reply> RemoveFops::fop(Call& call, Rmdir& op) {
  if (!op.loc.parent) return raise(Errno::inval);
  bool is_in_doubt = false;
  if (auto removed = rmdir_if_consistent(call, op, is_in_doubt)) {
    if (*removed || !removed->error().xdata.contains(lost_locks_key)) return *std::move(removed);
  } else {
    TRY(const Place place, lookup_.find(call, op.loc, {}));
    if (!place.exists()) return raise(Errno::noent);
    if (!place.is_dir()) return raise(Errno::notdir);
    op.loc.inode = inodes().intern(place.stat);
    if (op.xflags == 0) TRY_VOID(check_empty(call, op.loc.inode));
  }
  Result<Rmdir::Reply> reply =
      restart_if_locks_lost([&] { return rmdir_locked(call, op, op.loc.gfid(), is_in_doubt); });
  if (is_in_doubt && !reply && is_absent(reply.error().code)) return Rmdir::Reply{};
  return reply;
}

/// The common case: the caller knows the directory, and its copies are complete and empty. The
/// checks then run beside the lock and each other. They only read, so they wait for no lock of
/// distribute. Returns nothing, and has changed nothing, in any other case. Replicate locks the
/// directory with the lookup, or with the OPENDIR on bricks that do not support that.
std::optional<Result<Rmdir::Reply>> RemoveFops::rmdir_if_consistent(Call& call, Rmdir& op,
                                                                    bool& is_in_doubt) {
  const InodePtr inode = op.loc.inode;
  if (!inode || !inode->is_dir() || op.xflags != 0) return {};
  const std::optional<Child> mds = state_of(*inode).mds;
  if (!mds) return {};
  Result<Void> is_empty = raise(Errno::canceled);
  Nursery listing;
  listing.spawn([&] {
    const auto refuse = [&](Call&, Child, const DirEntry&) -> Result<Void> {
      return raise(Errno::notempty);
    };
    is_empty = check_entries(call, inode, has_rmdir_steps_, refuse);
    if (!is_empty && is_empty.error() != Errno::notempty) has_rmdir_steps_ = false;
  });
  const Result<NamespaceLock> lock = name_locks_.lock_names(call, {op.loc});
  listing.join();
  if (!lock || !is_empty) return {};
  Result<Dict> xattrs = raise(Errno::canceled);
  Call root = as_root(call);
  Nursery reading;
  reading.spawn([&] { xattrs = heal_.user_xattrs(root, inode, *mds); });
  Dict wanted = with_own_keys({});
  wanted.set_gfid(compound_keys::before_rmdir, inode->gfid());
  const Answers<Lookup> copies = ask_all(call, Loc::of(op.loc.parent, op.loc.name), wanted);
  has_rmdir_steps_ = std::ranges::all_of(copies, [](const Result<Lookup::Reply>& copy) {
    return copy && copy->xdata.contains(compound_keys::before_rmdir);
  });
  const DirectoryView view = directories_.merge(inode->gfid(), copies);
  reading.join();
  const bool is_complete = std::ranges::all_of(
      all_, [&](Child child) { return view.layout[child].presence == Presence::present; });
  if (!xattrs || !is_complete || view.mds != mds || heal_.needs_heal(view) ||
      !check_locks(lock->call))
    return {};
  return remove_copies(call, op, *lock, view, *xattrs, is_in_doubt);
}

Result<Rmdir::Reply> RemoveFops::rmdir_locked(Call& call, Rmdir& op, const Gfid& gfid,
                                              bool& is_in_doubt) {
  TRY(const NamespaceLock lock, name_locks_.lock_names(call, {op.loc}));
  const Loc loc = Loc::of(op.loc.parent, op.loc.name);
  const Answers<Lookup> copies = ask_all(call, loc, with_own_keys({}));
  TRY_VOID(check_no_rename(call, loc, copies));
  const DirectoryView view = directories_.merge(gfid, copies);
  TRY_VOID(directories_.check_there(view));
  if (view.layout.anomalies().forbids_heal())
    return raise(
        Errno::notconn,
        fmt::format("rmdir {} needs all subvolumes, but one is down or fails", describe(loc)));
  Call root = as_root(call);
  Dict xattrs;
  if (op.xflags == 0) {
    TRY(xattrs, heal_.user_xattrs(root, inodes().intern(view.stat), view.model()));
  }
  TRY_VOID(check_locks(lock.call));
  return remove_copies(call, op, lock, view, xattrs, is_in_doubt);
}

/// `view` and `xattrs` are needed to create the copies again after a failure. The last copy is
/// removed only while the lock is held, because another holder may have healed the removed copies.
/// is_in_doubt  set if the reply to the removal of the last copy is lost with the lock
Result<Rmdir::Reply> RemoveFops::remove_copies(Call& call, Rmdir& op, const NamespaceLock& lock,
                                               const DirectoryView& view, const Dict& xattrs,
                                               bool& is_in_doubt) {
  const Child hashed = lock.hashed[0];
  const Loc loc = Loc::of(op.loc.parent, op.loc.name);
  const Gfid gfid = op.loc.gfid();
  Call root = as_root(lock.call);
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
  if (const Result<Void> synced =
          failure ? Void{} : durability_.sync_moves(call, loc.parent, hashed);
      !synced)
    failure = synced.error();
  Result<Rmdir::Reply> reply = raise(Errno::io);
  if (failure) {
    reply = std::unexpected(*failure);
  } else {
    Rmdir last = op;
    Call own = lock.call;
    TRY_VOID(check_locks(own));
    reply = at(hashed, own, last);
    is_in_doubt |= !reply && reply.error().xdata.contains(lost_locks_key);
    if (!reply && is_absent(reply.error().code) && !gone.empty())
      reply = *std::ranges::find_if(answers, [](const auto& answer) { return bool(answer); });
  }
  if (reply) {
    hints_.forget(op.loc);
    for (const auto& answer : answers)
      if (answer) merge_copy(reply->preparent, answer->preparent);
    normalise(reply->preparent);
    normalise(reply->postparent);
    return reply;
  }
  // The last copy decides, and its fate is unknown. If the others were created again now, one could
  // come back after the name has been reused.
  if (!failure && reply.error() == Errno::notconn) {
    retry_in_background(call, all_, [this, loc, gfid](Call& own) -> Result<Void> {
      TRY_VOID(heal_.heal(own, loc, gfid));
      return Void{};
    });
    return reply;
  }
  for (const Child child : gone)
    if (Result<Void> restored = heal_.make_copy(root, loc, child, view, xattrs); !restored)
      log_.warning(
          "{}: cannot restore the directory on {} after a failed rmdir: {}; the next lookup heals "
          "it",
          describe(loc), child_name(child), describe(restored.error()));
  return reply;
}

Result<Void> RemoveFops::check_empty(Call& call, const InodePtr& inode) {
  return check_entries(call, inode, false, [&](Call& own, Child child, const DirEntry& entry) {
    return check_entry(own, inode, child, entry);
  });
}

/// Lists all copies in parallel, and stops at the first entry for which `check` fails.
/// is_anonymous  the copies are not opened, which saves two requests to each brick
Result<Void> RemoveFops::check_entries(
    Call& caller, const InodePtr& inode, bool is_anonymous,
    const std::function<Result<Void>(Call&, Child, const DirEntry&)>& check) {
  Call call = as_root(caller);
  const auto outcomes = parallel(all_, [&](Child child) -> Result<Void> {
    Call own = call;
    const FileClient files(*xlator().children()[child], call);
    const Result<Opendir::Reply> opened =
        is_anonymous ? Opendir::Reply{.fd = Fd::anonymous(inode, O_RDONLY | O_DIRECTORY)}
                     : files.send(Opendir{.loc = Loc::of(inode)});
    if (is_gone(opened)) return Void{};
    if (!opened) return std::unexpected(opened.error());
    Readdirp read{.fd = opened->fd, .size = listing_bytes};
    read.xdata.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
    xattrs_.ask_for_rename(read.xdata);
    Result<Void> checked;
    // The copy is gone if heal has finished an interrupted removal.
    TRY_VOID(unless_gone(files.read_entries(std::move(read), [&](const DirEntry& entry) {
      checked = check(own, child, entry);
      return checked.has_value();
    })));
    return checked;
  });
  return check_all(outcomes);
}

Result<Void> RemoveFops::check_entry(Call& call, const InodePtr& inode, Child child,
                                     const DirEntry& entry) {
  const Loc loc = Loc::of(inode, entry.name);
  if (rename_in(entry.dict)) {
    TRY(const Place place, linkto_.repair(call, loc, {}));
    if (place.exists()) return raise(Errno::notempty);
    return Void{};
  }
  // Stripe and disperse list names without attributes.
  const MigrationState listed = migration_state(entry.stat, entry.dict);
  const bool may_be_linkto = !entry.stat.is_valid() || listed.phase == Phase::linkto;
  if (!may_be_linkto || !listed.has_linkto_xattr) {
    // No listing shows a directory that exists only on a subvolume without a range. It may be an
    // orphaned copy.
    const LayoutPtr layout = state_of(*inode).layout;
    if (!layout || (*layout)[child].range.takes_part()) return raise(Errno::notempty);
    TRY(const Place place, linkto_.repair(call, loc, {}));
    if (place.exists()) return raise(Errno::notempty);
    return Void{};
  }
  TRY(const bool is_recovered, linkto_.recover_if_last_copy(call, loc, child));
  if (is_recovered) return raise(Errno::notempty);
  return restart_if_locks_lost([&] { return remove_if_stale(call, loc, child); });
}

/// A create, link or rename makes the linkto file before the file gets its name. Only under the
/// lock of the name is a linkto file without a file therefore stale.
/// errors  notempty: it is in use
Result<Void> RemoveFops::remove_if_stale(Call& call, const Loc& loc, Child child) {
  TRY(NamespaceLock lock, name_locks_.lock_names(call, {loc}));
  // Ask all subvolumes: they are renamed when one is removed, so the xattr may have an old name.
  for (const auto& found : ask_all(lock.call, loc, with_own_keys({}))) {
    if (!found && !is_absent(found.error().code)) return std::unexpected(found.error());
    if (found && !is_linkto(found)) return raise(Errno::notempty);
  }
  TRY_VOID(check_locks(lock.call));
  // A client may have it open since the time when it was the file, before a migration.
  Result<Void> removed = linkto_.remove_linkto(lock.call, loc, child, true);
  if (!removed && removed.error() == Errno::busy) return raise(Errno::notempty);
  return removed;
}

}  // namespace ashlar::distribute
