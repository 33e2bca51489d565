// Repairs a name under its namespace lock (docs/internals/distribution.md).
//
// Renames, migrations, mkdirs, and links and unlinks that involve a linkto file hold the same lock,
// so none of them is in progress here. A create or link on the hashed subvolume takes no lock. The
// brick refuses it with EEXIST once a linkto file exists, and refuses our mknod if the create came
// first.
#include "xlators/cluster/distribute/namespace/linkto_repair.h"

#include <fmt/format.h>
#include <limits.h>
#include <sys/xattr.h>

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/check/messages.h"
#include "protocol/lock_keys.h"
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
namespace {

/// Whether the name leads to a file, and no subvolume has the data of the linkto file on `child`
/// under that name. The linkto file is then no part of a migration, but may still be open: a client
/// keeps its descriptor on the source of a file that has migrated and was deleted since.
bool is_left_by_other_file(const Answers<Lookup>& answers, const Place& place, Child child) {
  return place.exists() && std::ranges::all_of(answers, [&](const Result<Lookup::Reply>& answer) {
           if (!answer) return is_absent(answer.error().code);
           return phase_of(answer->stat) == Phase::linkto ||
                  answer->stat.gfid != answers[child]->stat.gfid;
         });
}

}  // namespace

Result<Place> LinktoRepair::repair(Call& call, const Loc& loc, const Dict& xdata) {
  return restart_if_locks_lost([&] { return lock_and_repair(call, loc, xdata); });
}

Result<Place> LinktoRepair::lock_and_repair(Call& call, const Loc& loc, const Dict& xdata) {
  for (int attempt = 0; attempt < retry_limits::repair; ++attempt) {
    TRY(NamespaceLock lock, name_locks_.lock_names(call, {loc}));
    Result<Place> place = repair_locked(lock.call, loc, lock.hashed[0], xdata);
    lock.locks.release();
    // A directory is healed without this lock held. A rename may just have given it the name.
    if (!place || !place->is_dir()) return place;
    const Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
    if (evaluator_.is_mixed(answers)) continue;
    TRY(Place seen, evaluator_.evaluate(loc, lock.hashed[0], answers));
    if (seen.is_dir()) return directories_.directory(call, loc, lock.hashed[0], answers);
    return seen;
  }
  return raise(Errno::io,
               fmt::format("{}: the name changed during each of {} attempts to repair it",
                           describe(loc), retry_limits::repair));
}

Result<Place> LinktoRepair::repair_locked(Call& call, const Loc& loc, Child hashed,
                                          const Dict& xdata) {
  for (int attempt = 1;; ++attempt) {
    bool is_migrating = false;
    TRY(Place place, repair_once(call, loc, hashed, xdata, attempt > 1, is_migrating));
    TRY_VOID(check_locks(call));
    if (place.exists() || !is_migrating || attempt == retry_limits::repair) return place;
  }
}

/// A migrator holds the file's names, so a migration found under their lock has lost its migrator.
/// Completes such a migration, or undoes it if the source has changed since. Returns true if there
/// was one.
/// Suspends; cost 0, or 6 round trips for each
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

/// A linkto file that leads to nothing may reserve the name for a rename that has yet to commit.
/// errors  as check_no_rename · that of the subvolume with the file
/// Suspends; cost 1 round trip for each such linkto file
Result<Void> LinktoRepair::check_not_reserved(Call& call, const Loc& loc,
                                              const Answers<Lookup>& answers) {
  for (const Result<Lookup::Reply>& answer : answers) {
    const auto target = answer ? migration_state(*answer).linkto_target() : std::nullopt;
    if (!target || answers[*target] || !is_absent(answers[*target].error().code)) continue;
    Call root = as_root(call);
    Lookup look{.loc = Loc::of(inodes().intern(answer->stat.gfid)), .xdata = with_own_keys({})};
    const Result<Lookup::Reply> file = at(*target, root, look);
    if (!file && !is_absent(file.error().code)) return std::unexpected(file.error());
    TRY_VOID(check_no_rename(call, loc, {file}));
  }
  return Void{};
}

/// One attempt. A migrator that does not hold the namespace lock, such as GlusterFS's, can finish
/// between the replies, so that the file is seen nowhere.
/// is_repeated   the attempt before has not found the file either
/// is_migrating  set if a linkto file has become the data, or a migrator has it open
/// Suspends
Result<Place> LinktoRepair::repair_once(Call& call, const Loc& loc, Child hashed, const Dict& xdata,
                                        bool is_repeated, bool& is_migrating) {
  TRY(Answers<Lookup> answers, heal_.ask_all_locked(call, loc, hashed, xdata));
  TRY_VOID(check_not_reserved(call, loc, answers));
  TRY(const bool has_moved, end_orphaned_migrations(call, answers));
  TRY(const bool is_clear, remove_links_under_directory(call, loc, hashed, answers));
  if (has_moved || is_clear) answers = ask_all(call, loc, with_own_keys(xdata));
  TRY(const bool has_copy, recover_last_copy(call, loc, answers));
  if (has_copy) answers = ask_all(call, loc, with_own_keys(xdata));
  TRY(Place place, evaluator_.evaluate(loc, hashed, answers));
  if (place.is_dir()) return place;
  if (place.is_partial) {
    TRY(const Layout layout, directories_.unhealed_layout(call, loc.parent));
    TRY_VOID(lookup_.check_partial_miss(place, layout[hashed].range));
  }
  remove_strays(call, loc, place, answers);
  // A replaced file there would regain the name once the former linkto file is gone.
  if (place.stray_at == hashed && answers[hashed]) TRY_VOID(check_no_stray(loc, place));
  if (place.exists()) drop_stale_flag(call, loc, place);
  const bool needs_linkto = place.exists() && place.cached != hashed;
  for (Child child = 0; child < answers.size(); ++child) {
    if (!is_linkto(answers[child]) || (child == hashed && needs_linkto)) continue;
    // A linkto file that a migrator has open stays. The migration removes it at its end. If two
    // attempts have not found its file, it is open only in a client.
    const bool is_orphaned = is_repeated && !place.exists();
    // The removal of its file may not be synced yet.
    if (const auto target = migration_state(*answers[child]).linkto_target();
        target && child == hashed && !place.exists())
      TRY_VOID(unless_gone(durability_.commit_names(call, loc.parent, *target)));
    Result<Void> removed = remove_linkto(
        call, loc, child, is_orphaned || is_left_by_other_file(answers, place, child));
    if (!removed && removed.error() == Errno::busy) {
      is_migrating = true;
      continue;
    }
    if (!removed && child == hashed) return std::unexpected(removed.error());
    if (removed) reached("distribute: a stale linkto file is removed");
    if (removed)
      log_.info("{}: removed the stale linkto file on {}", describe(loc), child_name(child));
  }
  if (needs_linkto && !place.has_linkto) {
    if (!answers[hashed] && !is_absent(answers[hashed].error().code))
      return std::unexpected(answers[hashed].error());
    TRY_VOID(link_to_data(call, loc, place, answers[hashed]));
    place.has_linkto = true;
    log_.info("{}: its linkto file on {} now points to {}", describe(loc), child_name(hashed),
              child_name(*place.cached));
  }
  place.is_consistent = true;
  return place;
}

/// Gives the hashed subvolume a linkto file that points to the data. Lookups and creates take no
/// lock, so the name must not vanish there while a miss is final. A linkto file of the same file is
/// therefore changed in place.
/// Suspends; cost 1 round trip, up to 4 if the linkto file is that of another file
Result<Void> LinktoRepair::link_to_data(Call& call, const Loc& loc, const Place& place,
                                        const Result<Lookup::Reply>& at_hashed) {
  if (is_linkto(at_hashed)) {
    if (at_hashed->stat.gfid == place.stat.gfid) {
      Result<Void> pointed = point_to_data(call, place);
      // A linkto file that has lost its handle can only be replaced.
      if (pointed || !is_absent(pointed.error().code)) return pointed;
    }
    TRY_VOID(directories_.withdraw_commit_hash(call, loc.parent, place.hashed));
    // If it is open, it stays, and make_linkto reports that the name is taken.
    if (Result<Void> removed = remove_linkto(call, loc, place.hashed);
        !removed && removed.error() != Errno::busy)
      return removed;
  }
  TRY(const Iatt made, make_linkto(call, loc, place.hashed, *place.cached, place.stat));
  // The name became a link to the linkto file of another name. That file may point to a former
  // location of the data, or use a former name of the subvolume.
  return made.nlink > 1 && phase_of(made) == Phase::linkto ? point_to_data(call, place) : Void{};
}

/// Rewrites the xattr of the file's linkto file on the hashed subvolume.
/// Suspends; cost 1 round trip
Result<Void> LinktoRepair::point_to_data(Call& caller, const Place& place) {
  Call call = as_root(caller);
  Setxattr point{.loc = Loc::of(inodes().intern(place.stat))};
  point.dict.set_text(DictKey(xattrs_.linkto), child_name(*place.cached));
  TRY_VOID(at(place.hashed, call, point));
  return Void{};
}

/// If the name is a directory, a file under that name on another subvolume is the leftover of an
/// interrupted rename, or its subvolume has lost other changes in a power loss. Removes such links,
/// and moves the last link of a file to /lost+found. Returns true if there was one.
/// Suspends; cost 1 round trip for each, or that of move_to_lost_found
Result<bool> LinktoRepair::remove_links_under_directory(Call& caller, const Loc& loc, Child hashed,
                                                        const Answers<Lookup>& answers) {
  if (!answers[hashed] || !answers[hashed]->stat.is_dir()) return false;
  Call call = as_root(caller);
  bool has_changed = false;
  for (const Child child : all_) {
    const auto& answer = answers[child];
    if (!answer || answer->stat.is_dir() || is_linkto(answer)) continue;
    has_changed = true;
    if (answer->stat.nlink < 2) {
      const fsck::Finding finding{.kind = fsck::Kind::duplicate_name,
                                  .path = describe(Loc::of(loc.parent, loc.name)),
                                  .condition = "the name is a directory on " + child_name(hashed)};
      TRY_VOID(move_to_lost_found(call, loc, child, migration_state(*answer), finding));
      continue;
    }
    Unlink op{.loc = Loc::of(loc.parent, loc.name)};
    op.xdata.set_text(keys::internal_fop, "yes");
    TRY_VOID(at(child, call, op));
    log_.info("{}: removed a leftover link to {} on {}; the name is a directory", describe(loc),
              answer->stat.gfid.text(), child_name(child));
  }
  return has_changed;
}

Result<Void> LinktoRepair::check_no_stray(const Loc& loc, const Place& place) const {
  if (!place.stray_at) return Void{};
  return raise(
      Errno::notconn,
      fmt::format(
          "{}: cannot remove a leftover under this name from {}; check that its bricks are up",
          describe(loc), child_name(*place.stray_at)));
}

/// Takes the name from the other files that have it. Only an empty file off the hashed subvolume
/// stays, because the create that has left it may still be undone; no create puts one in the trash.
/// The caller holds the namespace lock. Suspends; cost that of remove_stray for each
void LinktoRepair::remove_strays(Call& caller, const Loc& loc, Place& place,
                                 const Answers<Lookup>& answers) {
  if (!place.exists()) return;
  Call call = as_root(caller);
  place.stray_at = evaluator_.unseen_successor(answers, *place.cached);
  for (const Child child : all_) {
    if (!answers[child] || is_linkto(answers[child])) continue;
    const Iatt& found = answers[child]->stat;
    const bool is_blank = found.size == 0 && found.nlink == 1 && child != place.hashed &&
                          migration_state(*answers[child]).is_ordinary() &&
                          !rename_at(answers[child]) && !state_of(*loc.parent).is_in_trash;
    if (!place.is_origin(child, found) &&
        (is_blank || std::ranges::count(place.hidden, child) == 0))
      continue;
    const Result<Void> removed = remove_stray(call, loc, place, answers, child);
    if (removed) {
      std::erase(place.hidden, child);
      continue;
    }
    log_.warning("{}: cannot remove the leftover link on {}: {}", describe(loc), child_name(child),
                 describe(removed.error()));
    if (!is_absent(removed.error().code)) place.stray_at = child;
  }
}

/// Appends the file's gfid to its name. No brick chooses such a name for another file.
/// Suspends; cost that of a rename on one subvolume
Result<Void> LinktoRepair::rename_in_trash(Call& call, const Loc& loc, Child child,
                                           const Iatt& file) {
  const std::string suffix = "_" + file.gfid.text();
  const std::string own_name = loc.name.substr(0, NAME_MAX - suffix.size()) + suffix;
  Rename move{.from = Loc::of(loc.parent, loc.name, inodes().intern(file)),
              .to = Loc::of(loc.parent, own_name)};
  TRY_VOID(at(child, call, move));
  reached("distribute: a file gives up a shared name in the trash");
  log_.info("{}: another file in the trash has this name, so the one on {} is now called {}",
            describe(loc), child_name(child), own_name);
  return Void{};
}

/// The last name of a file that may hold acknowledged data goes to /lost+found, unless it is in the
/// trash.
/// Suspends; cost 2 to 4 round trips, or that of move_to_lost_found
Result<Void> LinktoRepair::remove_stray(Call& call, const Loc& loc, const Place& place,
                                        const Answers<Lookup>& answers, Child child) {
  invariant(child != place.cached, "a repair leaves the name to the file that it leads to");
  const Iatt& found = answers[child]->stat;
  const bool is_origin = place.is_origin(child, found);
  if (child == place.hashed) TRY_VOID(directories_.withdraw_commit_hash(call, loc.parent, child));
  if (!is_origin && found.nlink == 1 && !evaluator_.is_obsolete(answers, child)) {
    if (state_of(*loc.parent).is_in_trash) return rename_in_trash(call, loc, child, found);
    const fsck::Finding finding{
        .kind = fsck::Kind::duplicate_name,
        .path = describe(Loc::of(loc.parent, loc.name)),
        .condition = "the name leads to a file on " + child_name(*place.cached)};
    TRY_VOID(move_to_lost_found(call, loc, child, migration_state(*answers[child]), finding));
    return Void{};
  }
  Unlink op{.loc = Loc::of(loc.parent, loc.name)};
  op.xdata.set_text(keys::internal_fop, "yes");
  // The migrator may have died before it synced the copy that stays.
  if (is_origin) TRY_VOID(durability_.sync_directory(call, loc.parent, *place.cached));
  // The caller goes on to remove the record and the linkto file that tell two files apart.
  if (!is_origin) op.xdata.set_int(unlink_keys::durable_unlink, 1);
  TRY_VOID(durability_.unlink_on(child, call, op));
  log_.info("{}: removed a leftover link to {} on {}", describe(loc), found.gfid.text(),
            child_name(child));
  if (!is_origin) return Void{};
  if (const Result<Void> dropped =
          steps_.drop_migration_xattrs(call, inodes().intern(found), *place.cached);
      !dropped)
    log_.info("{}: cannot remove the xattrs of its migration: {}", describe(loc),
              describe(dropped.error()));
  return Void{};
}

/// Removes a flag without a record, which an earlier release has set. A file with several names may
/// need it for another of them. Suspends; cost 0 or 1 round trip
void LinktoRepair::drop_stale_flag(Call& call, const Loc& loc, Place& place) {
  const MigrationState state = migration_state(place.stat, place.xdata);
  if (state.phase != Phase::normal || state.role != MigrationState::Role::replaced ||
      rename_in(place.xdata) || !place.hidden.empty() || place.stray_at || place.stat.nlink > 1)
    return;
  const Result<Void> dropped =
      steps_.drop_migration_xattrs(call, inodes().intern(place.stat), *place.cached);
  if (dropped)
    xattrs_.drop_from(place.xdata);
  else
    log_.info("{}: the file keeps its rename xattrs until the name is next repaired: {}",
              describe(loc), describe(dropped.error()));
}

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
    reached("distribute: an existing linkto file is used again");
    return present->stat;
  }
  if (!made) return std::unexpected(made.error());
  const bool is_owners = made->stat.uid == file.uid && made->stat.gid == file.gid;
  // A linkto file with another owner works too, but quota charges the wrong user.
  if (!is_owners && phase_of(made->stat) == Phase::linkto)
    if (const Result<Void> given = give_linkto(call, child, file); !given)
      log_.warning("{}: cannot set the owner of the linkto file on {}: {}", describe(loc),
                   child_name(child), describe(given.error()));
  return made->stat;
}

Result<Void> LinktoRepair::give_linkto(const Call& caller, Child child, const Iatt& file) {
  Call call = as_root(caller);
  Setattr op{.loc = Loc::of(inodes().intern(file)),
             .stbuf = file,
             .valid = setattr_valid::uid | setattr_valid::gid};
  op.xdata.set_uint(setattr_keys::only_from_mode, linkto_bits);
  TRY_VOID(at(child, call, op));
  return Void{};
}

Result<Void> LinktoRepair::remove_linkto(Call& call, const Loc& loc, Child child, bool even_open) {
  Call own = as_root(call);
  Unlink op{.loc = Loc::of(loc.parent, loc.name)};
  op.xdata.set_int(unlink_keys::only_linkto, static_cast<std::int64_t>(1));
  if (!even_open) op.xdata.set_int(dht_keys::not_while_open, static_cast<std::int64_t>(1));
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(unless_gone(at(child, own, op)));
  return Void{};
}

Result<Void> LinktoRepair::remove_final_linkto(Call& call, const Loc& loc, Child hashed) {
  const Result<Void> removed = remove_linkto(call, loc, hashed, true);
  if (removed) return Void{};
  if (removed.error() == Errno::busy || removed.error() == Errno::io)
    return raise(Errno::io, fmt::format("{}: the file was removed, but {} still has the name; "
                                        "after self-heal, check whether the name has come back",
                                        describe(loc), child_name(hashed)));
  log_.warning("{}: cannot remove its linkto file: {}; the next lookup removes it", describe(loc),
               describe(removed.error()));
  return Void{};
}

Result<Void> LinktoRepair::confirm_name(Call& call, const Loc& loc, NamespaceLock& lock,
                                        const NewName& made) {
  if (!lock.locks.is_lost()) return Void{};
  lock.locks.release();
  TRY_VOID(directories_.refresh_layout(call, loc.parent));
  const Loc named = Loc::of(loc.parent, loc.name);
  const auto withdraw = [&] { return withdraw_if_hidden(call, named, made); };
  // This comes first, because a repair would remove a hidden link without reporting it.
  TRY_VOID(restart_if_locks_lost(withdraw));
  const Result<Place> place = repair(call, named, {});
  if (place && place->exists() && place->stat.gfid == made.gfid) return Void{};
  // A create takes no lock, so it can take the name until the repair has made the linkto file.
  TRY_VOID(restart_if_locks_lost(withdraw));
  return raise(
      Errno::notconn,
      fmt::format("{}: the lock on the name was lost, and the outcome is unknown: {}",
                  describe(loc),
                  place ? "another client has changed the name" : describe(place.error())));
}

/// Undoes a create or link whose name leads to another object. The last name of a file stays,
/// unless the caller has created the file and it is still empty.
/// errors  exist: the name was removed · those of subvolumes
/// Suspends; cost 3 round trips, 5 if it removes the name
Result<Void> LinktoRepair::withdraw_if_hidden(Call& call, const Loc& loc, const NewName& made) {
  if (made.origin == NewName::Origin::rename) return Void{};
  TRY(NamespaceLock lock, name_locks_.lock_names(call, {loc}));
  const Child hashed = lock.hashed[0];
  const Answers<Lookup> answers = ask_all(lock.call, loc, with_own_keys({}));
  TRY_VOID(check_no_rename(lock.call, loc, answers));
  const Result<Lookup::Reply>& own = answers[made.child];
  if (!own || is_linkto(own) || own->stat.gfid != made.gfid) return Void{};
  const bool is_blank =
      made.origin == NewName::Origin::create && (!own->stat.is_regular() || own->stat.size == 0);
  if ((!is_blank && own->stat.nlink < 2) || phase_of(own->stat) == Phase::migrating) return Void{};
  if (!answers[hashed] || !answers[hashed]->stat.is_dir()) {
    TRY(const Place place, evaluator_.evaluate(loc, hashed, answers));
    if (!std::ranges::count(place.hidden, made.child)) return Void{};
  }
  Call root = as_root(lock.call);
  // The request is not marked as internal, so that a journal which has the name records its end.
  Unlink op{.loc = loc};
  op.xdata.set_gfid(replace_condition::key, made.gfid);
  file_lock::ignore_holder(op.xdata);
  TRY_VOID(at(made.child, root, op));
  TRY_VOID(durability_.sync_directory(root, loc.parent, made.child));
  log_.info("{}: another client took the name while its lock was lost; removed the new name on {}",
            describe(loc), child_name(made.child));
  return raise(Errno::exist);
}

}  // namespace ashlar::distribute
