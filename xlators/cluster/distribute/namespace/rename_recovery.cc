// Completes or undoes a rename whose record is found (docs/internals/distribution.md).
//
// The client of a rename holds the locks of both names while the record exists, and sends no step
// after it has lost them. A record that is found under these locks therefore belongs to a rename
// that has stopped, and the subvolumes show whether it has reached its commit point:
//
// a file       The new name has a linkto file with its gfid, or the data has only the new name,
//              or the data has taken the new name from the file to be replaced.
// a directory  No copy with the record has the old name, or a copy with the new name has already
//              lost the record. A rename that has replaced the copy of another directory on the
//              hashed subvolume is first continued, because undoing it frees the name for a moment.
//
// No other step changes that answer, and the record is removed last, so this recovery can be
// interrupted too. A client that does not know the record may have changed the names since. Every
// step therefore checks the gfid, and the renamed file never loses its last name.
#include "xlators/cluster/distribute/namespace/rename_recovery.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "core/reached.h"
#include "protocol/cluster/settle_name_key.h"
#include "protocol/lookup_keys.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"

namespace ashlar::distribute {
namespace {

bool shows_object(const Result<Lookup::Reply>& answer, const Gfid& gfid) {
  return answer && answer->stat.gfid == gfid;
}

/// Fails unless the subvolume has said what it has.
Result<Void> check_answered(const Result<Lookup::Reply>& answer) {
  if (!answer && !is_absent(answer.error().code)) return std::unexpected(answer.error());
  return Void{};
}

}  // namespace

/// What the subvolumes have while both names are locked.
struct RenameRecovery::Found {
  Answers<Lookup> from, to;
  /// The hashed subvolumes of the names. Empty if the directory of a name has been removed.
  std::optional<Child> from_hashed, to_hashed;
  std::vector<Child> holders;  ///< The subvolumes that have the record.
  InodePtr inode;
};

RenameRecovery::RenameRecovery(Components& parts) : NameComponent(parts) {
  context_.resolve_rename = [this](const Call& call, const RenameRecord& record) -> Result<Void> {
    TRY_VOID(resolve(call, record));
    return Void{};
  };
}

Loc RenameRecovery::loc_of(const RenameRecord::Name& name) const {
  return Loc::of(inodes().intern(name.parent, S_IFDIR), name.name);
}

Result<Void> RenameRecovery::store(const Call& caller, RenameRecord& record, const InodePtr& inode,
                                   const std::vector<Child>& holders, Dict flag) {
  Call call = as_root(caller);
  Setxattr set{.loc = Loc::of(inode), .dict = std::move(flag)};
  set.dict.set_bytes(DictKey(xattrs_.rename), record.encode());
  set.xdata.set_text(keys::internal_fop, "yes");
  std::optional<Error> refusal;
  for (const auto& answer : at_some<Setxattr>(holders, call, [&](Child) { return set; })) {
    if (answer) continue;
    if (is_transient(answer.error().code) || is_absent(answer.error().code))
      return std::unexpected(answer.error());
    refusal = answer.error();
  }
  if (!refusal) return Void{};
  log_.info("{}: the rename goes on without its record, which cannot be stored: {}",
            describe(loc_of(record.from)), describe(*refusal));
  // A brick that refuses this too has stored nothing.
  if (Result<Void> erased = erase(call, record, inode, holders);
      !erased && is_transient(erased.error().code))
    return erased;
  record.is_stored = false;
  return Void{};
}

Result<Void> RenameRecovery::erase(const Call& caller, const RenameRecord& record,
                                   const InodePtr& inode, const std::vector<Child>& holders) {
  if (!record.is_stored) return Void{};
  Call call = as_root(caller);
  Removexattr all{.loc = Loc::of(inode)};  // without a name: those in xdata
  if (record.has_flag)
    for (const std::string* flag : {&xattrs_.move, &xattrs_.linkto})
      all.xdata.set_bytes(DictKey(*flag), "");
  all.xdata.set_bytes(DictKey(xattrs_.rename), "");
  for (const auto& answer : at_some<Removexattr>(holders, call, [&](Child) { return all; }))
    if (!answer && answer.error() != Errno::nodata && !is_absent(answer.error().code))
      return std::unexpected(answer.error());
  return Void{};
}

Result<RenameRecovery::Outcome> RenameRecovery::resolve(const Call& caller,
                                                        const RenameRecord& record) {
  Call call = as_root(caller);
  // The caller's own locks are of no concern here.
  call.locks_since = never;
  call.lk_owner = {};
  return restart_if_locks_lost([&] { return lock_and_resolve(call, record); });
}

void RenameRecovery::resolve_later(const Call& caller, const RenameRecord& record) {
  retry_in_background(caller, all_,
                      [this, record](Call& call) { return context_.resolve_rename(call, record); });
}

/// Whether the answer shows the renamed object, and this rename of it has not ended there.
bool RenameRecovery::carries(const Result<Lookup::Reply>& answer,
                             const RenameRecord& record) const {
  if (!shows_object(answer, record.gfid) || is_linkto(answer)) return false;
  return !record.is_stored || answer->xdata.get_bytes(xattrs_.rename) == record.encode();
}

Result<RenameRecovery::Outcome> RenameRecovery::lock_and_resolve(Call& call,
                                                                 const RenameRecord& record) {
  std::vector<Loc> names = {loc_of(record.from), loc_of(record.to)};
  Result<NamespaceLock> locked = name_locks_.lock_names(call, names);
  if (!locked && is_absent(locked.error().code)) {
    std::erase_if(names, [&](const Loc& loc) {
      const Result<LayoutPtr> parent = directories_.refresh_layout(call, loc.parent);
      return !parent && is_absent(parent.error().code);
    });
    locked = name_locks_.lock_names(call, names);
  }
  TRY(NamespaceLock lock, std::move(locked));
  // By gfid too, because the object may have neither name any more.
  const std::array asked = {loc_of(record.from), loc_of(record.to),
                            Loc::of(inodes().intern(record.gfid))};
  // Where the bricks of a subvolume differ in a name, this lets self-heal decide first.
  Dict wanted = with_own_keys({});
  wanted.set_int(lookup_keys::for_certain, 1);
  const std::vector<Answers<Lookup>> answers =
      parallel(asked, [&](const Loc& loc) { return ask_all(call, loc, wanted); });
  Found found;
  for (const Child child : all_) {
    const auto has_record = [&](const auto& some) { return carries(some[child], record); };
    const auto with_record = std::ranges::find_if(answers, has_record);
    if (with_record == answers.end()) continue;
    found.holders.push_back(child);
    found.inode = inodes().intern((*with_record)[child]->stat);
  }
  if (found.holders.empty()) {
    // The rename has ended, unless the record is on a subvolume that has not answered.
    const Answers<Lookup>& copies = answers.back();
    const auto is_file = [&](const auto& copy) {
      return copy && !copy->stat.is_dir() && !is_linkto(copy);
    };
    if (std::ranges::none_of(copies, is_file))
      for (const auto& copy : copies) TRY_VOID(check_answered(copy));
    return Outcome::unknown;
  }
  // A brick that is down may have taken a step. Self-heal must not complete that step after it was
  // found not to have happened.
  Dict settling = with_own_keys({});
  settling.set_int(cluster::settle_name_key, 1);
  found.to = ask_all(call, asked[1], settling);
  found.from = ask_all(call, asked[0], settling);
  for (std::size_t i = 0; i < names.size(); ++i) {
    const bool is_old = RenameRecord::Name::of(names[i]) == record.from;
    (is_old ? found.from_hashed : found.to_hashed) = lock.hashed[i];
    hints_.forget(names[i]);
  }
  const auto resolving = context_.renames_being_resolved.insert(record.encode());
  const Result<bool> is_committed = found.inode->is_dir()
                                        ? resolve_directory(lock.call, record, found)
                                        : resolve_file(lock.call, record, found);
  context_.renames_being_resolved.erase(resolving);
  if (!is_committed) return std::unexpected(is_committed.error());
  log_.info("the interrupted rename of {} to {} is {}", describe(asked[0]), describe(asked[1]),
            *is_committed ? "complete" : "undone");
  // Without the xattr, another client's rename may have left what was found.
  if (!record.is_stored) return Outcome::unknown;
  return *is_committed ? Outcome::completed : Outcome::undone;
}

// --- Directories --------------------------------------------------------------------------------

/// Returns whether the rename has reached its commit point.
Result<bool> RenameRecovery::resolve_directory(Call& call, const RenameRecord& record,
                                               const Found& found) {
  std::vector<Child> moved, lacking;
  bool has_old_name = false, has_ended = false;
  for (const Child child : all_) {
    TRY_VOID(check_answered(found.from[child]));
    TRY_VOID(check_answered(found.to[child]));
    const bool is_moved = shows_object(found.to[child], record.gfid);
    has_old_name |= carries(found.from[child], record);
    has_ended |= is_moved && !carries(found.to[child], record);
    if (is_moved) moved.push_back(child);
    if (is_moved || !found.to[child]) lacking.push_back(child);
  }
  // A copy that still has the old name after the commit point is one that the rename did not know,
  // or one that has lost power. Heal renames it.
  bool is_committed = !has_old_name || has_ended;
  if (!is_committed && !record.victim.is_null() && found.to_hashed &&
      std::ranges::count(moved, *found.to_hashed) > 0) {
    const std::size_t moved_before = moved.size();
    TRY(is_committed, rename_remaining(call, record, found, moved));
    for (const Child child : moved | std::views::drop(moved_before))
      if (std::ranges::count(lacking, child) == 0) lacking.push_back(child);
  }
  if (!is_committed) {
    reached("distribute: an interrupted rename of a directory is undone");
    std::optional<DirectoryView> victim = directories_.merge(record.victim, found.to);
    const bool is_name_free = found.to_hashed && std::ranges::count(lacking, *found.to_hashed) > 0;
    Dict xattrs;
    if (victim->stat.is_valid() && found.to_hashed &&
        (is_name_free || victim->is_on(*found.to_hashed))) {
      TRY(xattrs, heal_.user_xattrs(call, inodes().intern(victim->stat), victim->model()));
    } else {
      victim.reset();
    }
    TRY_VOID(rename_back(call, record, moved, lacking, victim, xattrs));
  }
  TRY_VOID(erase(call, record, found.inode, found.holders));
  return is_committed;
}

/// Renames the copies that still have the old name, and adds their subvolumes to `moved`. Returns
/// false if a subvolume refuses, for example because the directory to be replaced has an entry.
Result<bool> RenameRecovery::rename_remaining(Call& call, const RenameRecord& record,
                                              const Found& found, std::vector<Child>& moved) {
  std::vector<Child> remaining;
  for (const Child child : all_)
    if (carries(found.from[child], record)) remaining.push_back(child);
  // The hashed subvolume reserves the old name until the commit point.
  std::ranges::stable_partition(remaining, [&](Child child) { return child != found.from_hashed; });
  for (const Child child : remaining) {
    Rename onward{.from = loc_of(record.from), .to = loc_of(record.to)};
    onward.from.inode = found.inode;
    if (shows_object(found.to[child], record.victim))
      onward.to.inode = inodes().intern(record.victim, S_IFDIR);
    else if (found.to[child])
      return false;
    const Result<Rename::Reply> renamed = at(child, call, onward);
    if (!renamed && is_transient(renamed.error().code)) return std::unexpected(renamed.error());
    if (!renamed) return false;
    moved.push_back(child);
  }
  reached("distribute: an interrupted rename that replaces a directory is completed");
  return true;
}

Result<Void> RenameRecovery::rename_back(const Call& caller, const RenameRecord& record,
                                         const std::vector<Child>& moved,
                                         const std::vector<Child>& lacking,
                                         const std::optional<DirectoryView>& victim,
                                         const Dict& victim_xattrs) {
  Call call = as_root(caller);
  Rename back{.from = loc_of(record.to), .to = loc_of(record.from)};
  back.from.inode = inodes().intern(record.gfid, S_IFDIR);
  for (const auto& answer : at_some<Rename>(moved, call, [&](Child) { return back; }))
    if (!answer) return std::unexpected(answer.error());
  if (!victim) return Void{};
  const auto restore = [&](Child child) {
    Call own = call;
    return heal_.make_copy(own, loc_of(record.to), child, *victim, victim_xattrs);
  };
  // A subvolume that lacks the parent directory did not have the victim either.
  for (const Result<Void>& restored : parallel(lacking, restore))
    if (!restored && !is_absent(restored.error().code)) return restored;
  return Void{};
}

// --- Files --------------------------------------------------------------------------------------

/// Whether the file to be replaced has lost its name to this rename. Off the hashed subvolume, that
/// step leaves the file's linkto file behind, whereas an application's later unlink leaves nothing.
/// errors  those of a subvolume that may still have the file
Result<bool> RenameRecovery::has_replaced_victim(const RenameRecord& record,
                                                 const Found& found) const {
  if (record.victim.is_null()) return false;
  bool has_linkto = false;
  for (const Result<Lookup::Reply>& answer : found.to) {
    if (!shows_object(answer, record.victim)) continue;
    if (!is_linkto(answer)) return false;
    has_linkto = true;
  }
  for (const Child child : all_) TRY_VOID(check_answered(found.to[child]));
  return has_linkto || child_name(found.holders.front()) == record.hashed;
}

/// The subvolume on which the rename has reached its commit point, if it has.
/// errors  those of a subvolume that may be the one
Result<std::optional<Child>> RenameRecovery::commit_point(const RenameRecord& record,
                                                          const Found& found) const {
  const Child source = found.holders.front();
  TRY_VOID(check_answered(found.from[source]));
  TRY_VOID(check_answered(found.to[source]));
  if (!shows_object(found.to[source], record.gfid)) return std::nullopt;
  for (const Child child : all_)
    if (is_linkto(found.to[child]) && shows_object(found.to[child], record.gfid)) return child;
  if (!shows_object(found.from[source], record.gfid)) return source;
  // Heal gives a file both names after a rename that only some bricks have carried out. If that
  // rename has replaced a file, it cannot be undone.
  TRY(const bool has_replaced, has_replaced_victim(record, found));
  if (has_replaced) {
    reached("distribute: a rename that has left both names and replaced a file is completed");
    return source;
  }
  // After a change of the layout, any subvolume may have been the hashed one.
  const bool is_same_layout = found.to_hashed && child_name(*found.to_hashed) == record.hashed;
  for (const Child child : all_)
    if (!is_same_layout || child == found.to_hashed) TRY_VOID(check_answered(found.to[child]));
  return std::nullopt;
}

Result<Void> RenameRecovery::remove_name(Call& call, const RenameRecord::Name& name, Child child) {
  Unlink op{.loc = loc_of(name)};
  op.xdata.set_text(keys::internal_fop, "yes");
  const Result<Unlink::Reply> removed = at(child, call, op);
  if (!removed && !is_absent(removed.error().code)) return std::unexpected(removed.error());
  return Void{};
}

/// Repairs the new name after the commit point. Returns true if no other file has it any more.
Result<bool> RenameRecovery::remove_replaced(Call& call, const RenameRecord& record, Child hashed) {
  const Loc loc = loc_of(record.to);
  TRY(const Place place, linkto_.repair_locked(call, loc, hashed, {}));
  TRY_VOID(linkto_.check_no_stray(loc, place));
  if (place.stat.gfid != record.gfid) return true;
  // The repair recognizes a replaced file only by its flag, which a migrating file cannot have.
  bool is_alone = true;
  for (const Child child : place.hidden) {
    Lookup look{.loc = loc};
    TRY(const Lookup::Reply hidden, at(child, call, look));
    if (hidden.stat.gfid != record.victim) {
      is_alone = false;
      continue;
    }
    TRY_VOID(remove_name(call, record.to, child));
    TRY_VOID(durability_.commit_names(call, loc.parent, child));
  }
  return is_alone;
}

/// The client of the rename may have removed the replaced file without syncing that. This sync
/// precedes the repair, which therefore finds the file if a power loss has brought it back.
Result<Void> RenameRecovery::sync_removal(Call& call, const RenameRecord& record,
                                          const Found& found) {
  if (record.victim.is_null()) return Void{};
  const Child source = found.holders.front();
  const MigrationState flag = migration_state(*found.to[source]);
  // Only the flag of the renamed file shows which subvolume had the replaced one.
  const bool is_known = record.has_flag && flag.role == MigrationState::Role::replaced;
  const InodePtr parent = loc_of(record.to).parent;
  for (const Child child : others_than(source)) {
    if ((is_known && child != flag.peer) || !check_answered(found.to[child])) continue;
    Result<Void> synced = durability_.commit_names(call, parent, child);
    if (!synced && !is_absent(synced.error().code)) return synced;
  }
  return Void{};
}

/// Returns whether the rename has reached its commit point.
Result<bool> RenameRecovery::resolve_file(Call& call, const RenameRecord& record,
                                          const Found& found) {
  const Child source = found.holders.front();
  TRY(const std::optional<Child> committed_on, commit_point(record, found));
  if (committed_on) {
    reached("distribute: an interrupted rename of a file is completed");
    // The client may have died before it had synced the commit point.
    TRY_VOID(durability_.sync_new_name(call, loc_of(record.to), record.gfid, *committed_on));
  }
  if (shows_object(found.from[source], record.gfid) &&
      shows_object(found.to[source], record.gfid)) {
    reached("distribute: an interrupted rename of a file loses one of its two names");
    TRY_VOID(remove_name(call, committed_on ? record.from : record.to, source));
  }
  RenameRecord ended = record;
  if (committed_on && found.to_hashed) {
    TRY_VOID(sync_removal(call, record, found));
    TRY(const bool is_alone, remove_replaced(call, record, *found.to_hashed));
    ended.has_flag = record.has_flag && is_alone;
  }
  // This removes the linkto files of the old name that lead nowhere or are in the wrong place.
  if (found.from_hashed)
    TRY_VOID(linkto_.repair_locked(call, loc_of(record.from), *found.from_hashed, {}));
  for (const Child child : all_) {
    const Result<Lookup::Reply>& old = found.to[child];
    if (!shows_object(old, record.victim) || phase_of(old->stat) != Phase::normal ||
        migration_state(*old).replaced_by != record.gfid)
      continue;
    const Result<Void> unflagged =
        steps_.drop_migration_xattrs(call, inodes().intern(old->stat), child);
    if (!unflagged && !is_absent(unflagged.error().code)) return std::unexpected(unflagged.error());
  }
  // A migrator that does not know the record may have put its own xattrs in place of the flag.
  for (const Answers<Lookup>* name : {&found.from, &found.to})
    if (shows_object((*name)[source], record.gfid) &&
        migration_state(*(*name)[source]).role != MigrationState::Role::replaced)
      ended.has_flag = false;
  TRY_VOID(erase(call, ended, found.inode, found.holders));
  return committed_on.has_value();
}

}  // namespace ashlar::distribute
