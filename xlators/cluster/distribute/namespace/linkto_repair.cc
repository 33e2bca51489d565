// Linkto files: made, removed, and put right under the namespace lock (spec/cluster.md §2.7).
//
// What can be in the way: a rename, a link, an unlink or a mkdir of the name by another client,
// which hold the same lock, so none is in the middle of its steps here. A create or a link to where
// the name hashes to takes no lock: its brick answers EEXIST to it once a linkto file is there, and
// our mknod gets EEXIST when it came first. A migration holds the entry lock too.
#include "xlators/cluster/distribute/namespace/linkto_repair.h"

#include "protocol/setattr_keys.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// Mends what `find` saw. Suspends; cost 3 round trips and those of the repair
Result<Place> LinktoRepair::repair(Call& call, const Loc& loc, const Dict& xdata) {
  for (int attempt = 0; attempt < retry_limits::repair; ++attempt) {
    TRY(NamespaceLock lock, name_locks_.lock_names(call, {loc}));
    Result<Place> place = repair_locked(call, loc, lock.hashed[0], xdata);
    // A file may have moved while its subvolumes were asked one after the other.
    if (place && !place->exists() && lock.locks.is_lost()) continue;
    lock.locks.release();
    // A directory that came here by a rename is healed without this lock held.
    if (!place || !place->is_dir()) return place;
    const Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
    if (evaluator_.is_mixed(answers)) continue;
    TRY(Place seen, evaluator_.evaluate(loc, lock.hashed[0], answers));
    if (seen.is_dir()) return directories_.directory(call, loc, lock.hashed[0], answers);
    return seen;
  }
  return raise(Errno::io, "the name changes again and again");
}

/// The namespace lock is held: looks everywhere, removes linkto files that lead nowhere, and makes
/// the one that is missing. A directory is returned as it is. Suspends
Result<Place> LinktoRepair::repair_locked(Call& call, const Loc& loc, Child hashed,
                                          const Dict& xdata) {
  for (int attempt = 1;; ++attempt) {
    bool is_migrating = false;
    TRY(Place place, repair_once(call, loc, hashed, xdata, is_migrating));
    if (place.exists() || !is_migrating || attempt == retry_limits::repair) return place;
  }
}

/// Who moves a file holds its names: a move that is found half done under their lock has lost its mover. It is ended,
/// or undone if the source went on alone. True: there was one. Suspends; cost 0, or 6 round trips for each
Result<bool> LinktoRepair::end_orphaned_migrations(Call& call, const Answers<Lookup>& answers) {
  bool has_changed = false;
  for (const Child child : all_) {
    const auto source = evaluator_.source_of(answers, child);
    if (!source) continue;
    TRY_VOID(steps_.await_switch(call, inodes().intern(answers[child]->stat), child, *source));
    has_changed = true;
  }
  return has_changed;
}

/// `is_migrating`: what was a linkto file is the data by now, or a move has it open. One that does not
/// hold the namespace lock, as GlusterFS's, can be at its end while the subvolumes are asked one by
/// one: seen on none. Suspends
Result<Place> LinktoRepair::repair_once(Call& call, const Loc& loc, Child hashed, const Dict& xdata,
                                        bool& is_migrating) {
  TRY(Answers<Lookup> answers, heal_.ask_all_locked(call, loc, hashed, xdata));
  TRY(const bool has_moved, end_orphaned_migrations(call, answers));
  TRY(const bool is_clear, remove_links_under_directory(call, loc, hashed, answers));
  if (has_moved || is_clear) answers = ask_all(call, loc, with_own_keys(xdata));
  TRY(const bool is_recovered, recover_last_copy(call, loc, answers));
  if (is_recovered) answers = ask_all(call, loc, with_own_keys(xdata));
  TRY(Place place, evaluator_.evaluate(loc, hashed, answers));
  if (place.is_dir()) return place;
  if (place.is_partial) {
    TRY(const Layout layout, directories_.unhealed_layout(call, loc.parent));
    TRY_VOID(lookup_.check_partial_miss(place, layout[hashed].range));
  }
  remove_strays(call, loc, place, answers);
  for (Child child = 0; child < answers.size(); ++child) {
    if (!is_linkto(answers[child])) continue;
    if (child == hashed && place.has_linkto) continue;
    // One that a migration has open stays; its end removes it.
    Result<Void> removed = remove_linkto(call, loc, child);
    if (!removed && removed.error() == Errno::busy) {
      is_migrating = true;
      continue;
    }
    if (!removed && child == hashed) return std::unexpected(removed.error());
    if (removed)
      log_.info("{}: removed the linkto file on {}, which led nowhere", describe(loc),
                child_name(child));
  }
  if (place.exists() && place.cached != hashed && !place.has_linkto &&
      (answers[hashed] || is_absent(answers[hashed].error().code))) {
    TRY(const Iatt made, make_linkto(call, loc, hashed, *place.cached, place.stat));
    // It has joined the linkto file of another name, which may point to where the data was, or by a name that the subvolume had.
    if (made.nlink > 1 && phase_of(made) == Phase::linkto) {
      Call own = as_root(call);
      Setxattr point{.loc = Loc::of(inodes().intern(made))};
      point.dict.set_text(DictKey(xattrs_.linkto), child_name(*place.cached));
      TRY_VOID(at(hashed, own, point));
    }
    place.has_linkto = true;
    log_.info("{}: made the linkto file on {} to {}", describe(loc), child_name(hashed),
              child_name(*place.cached));
  }
  place.is_consistent = true;
  return place;
}

/// Where the name is a directory, links elsewhere are what a rename left that stopped half way, while their subvolume was
/// out of sight of who made the directory. Not the last one of a file: somebody may want it. True: there was one. Suspends;
/// cost 1 round trip for each
Result<bool> LinktoRepair::remove_links_under_directory(Call& caller, const Loc& loc, Child hashed,
                                                        const Answers<Lookup>& answers) {
  if (!answers[hashed] || !answers[hashed]->stat.is_dir()) return false;
  Call call = as_root(caller);
  bool has_changed = false;
  for (const Child child : all_) {
    const auto& answer = answers[child];
    if (!answer || answer->stat.is_dir() || is_linkto(answer) || answer->stat.nlink < 2) continue;
    Unlink op{.loc = Loc::of(loc.parent, loc.name)};
    op.xdata.set_text(keys::internal_fop, "yes");
    TRY_VOID(at(child, call, op));
    log_.info("{}: removed the link to {} on {}; it is a directory", describe(loc),
              answer->stat.gfid.text(), child_name(child));
    has_changed = true;
  }
  return has_changed;
}

/// errors  notconn: `repair_locked` could not remove all else that has the name. Does not suspend
Result<Void> LinktoRepair::check_no_stray(const Loc& loc, const Place& place) const {
  if (!place.stray_at) return Void{};
  return raise(Errno::notconn,
               fmt::format("{}: {} may have the name, too, and cannot remove it; is a brick down?",
                           describe(loc), child_name(*place.stray_at)));
}

/// Removes what renames and moves that stopped half way left under a name that leads to another file. Data
/// that has no other name stays: somebody may want it. The namespace lock is held. Suspends; cost 1
/// round trip for each
void LinktoRepair::remove_strays(Call& caller, const Loc& loc, Place& place,
                                 const Answers<Lookup>& answers) {
  Call call = as_root(caller);
  if (place.exists()) place.stray_at = evaluator_.unseen_successor(answers, *place.cached);
  for (Child child = 0; child < answers.size(); ++child) {
    if (!answers[child] || is_linkto(answers[child])) continue;
    const Iatt& found = answers[child]->stat;
    if (!place.is_stray(child, found) && !place.is_origin(child, found) &&
        !evaluator_.is_left_by_rename(answers, place, child))
      continue;
    Unlink op{.loc = Loc::of(loc.parent, loc.name)};
    op.xdata.set_text(keys::internal_fop, "yes");
    // The migrator may have died before it synced the copy that stays.
    Result<Void> removed = place.is_origin(child, found)
                               ? durability_.sync_directory(call, loc.parent, *place.cached)
                               : Void{};
    if (removed)
      if (const Result<Unlink::Reply> gone = at(child, call, op); !gone)
        removed = std::unexpected(gone.error());
    if (!removed) {
      log_.warning("{}: cannot remove the link on {}, which was left: {}", describe(loc),
                   child_name(child), describe(removed.error()));
      if (!is_absent(removed.error().code)) place.stray_at = child;
      continue;
    }
    log_.info("{}: removed the link to {} on {}, which was left", describe(loc),
              answers[child]->stat.gfid.text(), child_name(child));
    if (!place.is_origin(child, found)) continue;
    if (const Result<Void> dropped =
            steps_.drop_migration_xattrs(call, inodes().intern(found), *place.cached);
        !dropped)
      log_.info("{}: keeps the marks of its move: {}", describe(loc), describe(dropped.error()));
  }
}

/// Makes the file that says on subvolume `child` that the data of the name is on `target`.
/// errors  exist: something else has the name · those of the subvolume. Suspends; cost 1 round
///         trip, 2 where it does not come with the file's owner and group
Result<Iatt> LinktoRepair::make_linkto(Call& call, const Loc& loc, Child child, Child target,
                                       const Iatt& file) {
  Call own = as_root(call);
  Mknod op{.loc = Loc::of(loc.parent, loc.name), .mode = S_IFREG | linkto_bits};
  op.xdata.set_gfid(keys::gfid_req, file.gfid);
  op.xdata.set_text(DictKey(xattrs_.linkto), child_name(target));
  op.xdata.set_text(keys::internal_fop, "yes");
  Call owner = cluster::as_owner(own, file);
  Result<Mknod::Reply> made = at(child, owner, op);
  if (!made && made.error() == Errno::exist) {
    Lookup look{.loc = op.loc, .xdata = with_own_keys({})};
    Result<Lookup::Reply> present = at(child, own, look);
    if (!present && !is_absent(present.error().code)) return std::unexpected(present.error());
    if (!is_linkto(present) || present->stat.gfid != file.gfid ||
        migration_state(*present).linkto_target() != target)
      return std::unexpected(made.error());
    return present->stat;
  }
  if (!made) return std::unexpected(made.error());
  const bool is_owners = made->stat.uid == file.uid && made->stat.gid == file.gid;
  // Another one's does as well; quota counts it for the wrong user until the next lookup.
  if (!is_owners && phase_of(made->stat) == Phase::linkto)
    if (const Result<Void> given = give_linkto(call, child, file); !given)
      log_.warning("{}: cannot give the linkto file on {} to its owner: {}", describe(loc),
                   child_name(child), describe(given.error()));
  return made->stat;
}

/// Gives the linkto file on `child` the owner of `file`, unless a mover is making it the file itself: a new owner would take
/// set-group-id and capabilities from that. Suspends; cost 1 round trip
Result<Void> LinktoRepair::give_linkto(const Call& caller, Child child, const Iatt& file) {
  Call call = as_root(caller);
  Setattr op{.loc = Loc::of(inodes().intern(file)),
             .stbuf = file,
             .valid = setattr_valid::uid | setattr_valid::gid};
  op.xdata.set_uint(setattr_keys::only_from_mode, linkto_bits);
  TRY_VOID(at(child, call, op));
  return Void{};
}

/// Removes a linkto file, and nothing but a linkto file; none there is fine, too.
/// even_open  also when a migration fills it; its name is to go with the source's
/// errors  busy: it is none, or open. Suspends; cost 1 round trip
Result<Void> LinktoRepair::remove_linkto(Call& call, const Loc& loc, Child child, bool even_open) {
  Call own = as_root(call);
  Unlink op{.loc = Loc::of(loc.parent, loc.name)};
  op.xdata.set_int(dht_keys::only_if_linkto, static_cast<std::int64_t>(1));
  if (!even_open) op.xdata.set_int(dht_keys::not_while_open, static_cast<std::int64_t>(1));
  op.xdata.set_text(keys::internal_fop, "yes");
  Result<Unlink::Reply> removed = at(child, own, op);
  if (!removed && !is_absent(removed.error().code)) return std::unexpected(removed.error());
  return Void{};
}

/// Removes the linkto file of a name whose data has gone. One that stays is no name; but replicas that disagree about it may
/// have a file there, which a rename in doubt was to replace. errors  io: so the name may come back. Suspends; cost 1 round trip
Result<Void> LinktoRepair::remove_final_linkto(Call& call, const Loc& loc, Child hashed) {
  const Result<Void> removed = remove_linkto(call, loc, hashed, true);
  if (removed) return Void{};
  if (removed.error() == Errno::busy || removed.error() == Errno::io)
    return raise(
        Errno::io,
        fmt::format(
            "{}: its file has gone, but {} keeps the name; see after heal whether it is back",
            describe(loc), child_name(hashed)));
  log_.warning("{}: cannot remove its linkto file: {}; the next lookup does", describe(loc),
               describe(removed.error()));
  return Void{};
}

/// Removes a linkto file from where the name does not hash to, now or when the subvolume lets go of it: no lookup would find it,
/// and who makes the name again would have two files of it. The namespace lock is held. Suspends; cost 1 round trip
void LinktoRepair::drop_linkto(Call& call, const Loc& loc, Child child) {
  const Result<Void> removed = remove_linkto(call, loc, child, true);
  if (removed) return;
  log_.warning("{}: cannot remove a linkto file on {} yet: {}", describe(loc), child_name(child),
               describe(removed.error()));
  retry_in_background(call, {child},
                      [this, name = Loc::of(loc.parent, loc.name), child](Call& own) {
                        return drop_linkto_unless_needed(own, name, child);
                      });
}

Result<Void> LinktoRepair::drop_linkto_unless_needed(Call& call, const Loc& loc, Child child) {
  TRY(const NamespaceLock lock, name_locks_.lock_names(call, {loc}));
  if (lock.hashed[0] == child) return Void{};  // the next lookup sees whether it leads anywhere
  return remove_linkto(call, loc, child);
}

/// A name was made elsewhere than where it hashes to. If the lock was lost with a connection, a rebalance may have written
/// another layout by then, by which the name has no linkto file yet. Suspends; cost 0, or that of settle
Result<Void> LinktoRepair::confirm_name(Call& call, const Loc& loc, NamespaceLock& lock) {
  if (!lock.locks.is_lost()) return Void{};
  lock.locks.release();
  TRY_VOID(directories_.refresh_layout(call, loc.parent));
  TRY_VOID(repair(call, Loc::of(loc.parent, loc.name), {}));
  return Void{};
}

}  // namespace ashlar::distribute
