// Completes or undoes a rename whose record is found (docs/internals/distribution.md).
//
// The client of a rename holds the locks of both names while the record exists, and sends no step
// after it has lost them. A record that is found under these locks therefore belongs to a rename
// that has stopped, and the subvolumes show whether it has reached its commit point:
//
// a file       It has the new name on its own subvolume.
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

#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "protocol/keys.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"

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
  std::optional<Child> home;  ///< The subvolume of a renamed file, with or without the record.
  /// The subvolume on which the object to be replaced has the record or the flag of this rename.
  std::optional<Child> victim_at;
  bool is_victim_flagged = false;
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

Result<Void> RenameRecovery::store_on(const Call& caller, const RenameRecord& record,
                                      const InodePtr& inode, Child child, Dict flag) {
  Call call = as_root(caller);
  Setxattr set{.loc = Loc::of(inode), .dict = std::move(flag)};
  set.dict.set_bytes(DictKey(xattrs_.rename), record.encode());
  set.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(child, call, set));
  return Void{};
}

Result<Void> RenameRecovery::store(const Call& call, RenameRecord& record, const InodePtr& inode,
                                   const std::vector<Child>& holders, Dict flag) {
  std::optional<Error> refusal;
  for (const Result<Void>& answer :
       parallel(holders, [&](Child child) { return store_on(call, record, inode, child, flag); })) {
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

Result<Void> RenameRecovery::store_on_victim(const Call& call, RenameRecord record, Child child) {
  if (!record.is_stored) return Void{};
  return store(call, record, inodes().intern(record.victim, S_IFDIR), {child}, {});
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

Result<Void> RenameRecovery::erase_on_victim(const Call& caller, RenameRecord record, Child child,
                                             bool has_flag) {
  record.has_flag = has_flag;
  return erase(caller, record, inodes().intern(record.victim), {child});
}

Result<Void> RenameRecovery::redirect(const Call& caller, const RenameRecord& record, Child hashed,
                                      Dict xdata) {
  Call call = as_root(caller);
  Rename op{.from = loc_of(record.from), .to = loc_of(record.to), .xdata = std::move(xdata)};
  op.from.inode = inodes().intern(record.gfid);
  op.to.inode = inodes().intern(record.victim);
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(hashed, call, op));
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

/// Finds the objects that have the record. Leaves the members for the names empty.
/// errors  that of a subvolume which may have the only record. Suspends; cost 1 round trip
Result<RenameRecovery::Found> RenameRecovery::find_holders(Call& call, const RenameRecord& record) {
  // By gfid too, because an object may have neither name any more.
  std::vector asked = {Loc::of(inodes().intern(record.gfid)), loc_of(record.from),
                       loc_of(record.to)};
  if (!record.victim.is_null()) asked.push_back(Loc::of(inodes().intern(record.victim)));
  // Where the bricks of a subvolume differ in a name, this lets self-heal decide first.
  Dict wanted = with_own_keys({});
  wanted.set_int(lookup_keys::for_certain, 1);
  const std::vector<Answers<Lookup>> answers =
      parallel(asked, [&](const Loc& loc) { return ask_all(call, loc, wanted); });
  Found found;
  for (const Child child : all_)
    for (const Answers<Lookup>& some : answers) {
      const Result<Lookup::Reply>& answer = some[child];
      if (carries(answer, record) && std::ranges::count(found.holders, child) == 0) {
        found.holders.push_back(child);
        found.inode = inodes().intern(answer->stat);
      }
      if (!answer || is_linkto(answer)) continue;
      if (answer->stat.gfid == record.gfid && !answer->stat.is_dir() &&
          (!found.home || carries(answer, record)))
        found.home = child;
      if (answer->stat.gfid != record.victim) continue;
      const bool is_flagged = migration_state(*answer).replaced_by == record.gfid;
      // Ashlar 0.3.0 gives this file only the flag.
      if (const auto stored = rename_at(answer); stored ? stored->id != record.id : !is_flagged)
        continue;
      found.victim_at = child;
      found.is_victim_flagged = is_flagged;
    }
  if (found.holders.empty() && !found.home)
    for (const auto& copy : answers.front()) TRY_VOID(check_answered(copy));
  return found;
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
  TRY(Found found, find_holders(call, record));
  LockSet commit(context_, lock.call);
  if (found.home && (!found.holders.empty() || found.victim_at)) {
    TRY_VOID(
        commit.lock_inode(*found.home, inodes().intern(record.gfid), commit_domain, Flock::write));
    TRY(found, find_holders(call, record));
  }
  Call steps = commit.guard(lock.call);
  if (found.holders.empty()) {
    TRY_VOID(release_victim(steps, record, found));
    return Outcome::unknown;
  }
  const std::array asked = {loc_of(record.from), loc_of(record.to)};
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
  const Result<bool> is_committed = found.inode->is_dir() ? resolve_directory(steps, record, found)
                                                          : resolve_file(steps, record, found);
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
  TRY_VOID(release_victim(call, record, found));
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
  TRY_VOID(check_all(at_some<Rename>(moved, call, [&](Child) { return back; })));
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

/// Ashlar 0.3.0 links the new name before its commit point, and clients go on using the other file.
bool RenameRecovery::is_uncommitted_link(const RenameRecord& record, const Found& found) const {
  const Child source = found.holders.front();
  if (record.subvolume == child_name(source) || !shows_object(found.from[source], record.gfid))
    return false;
  bool has_other_file = false;
  for (const Child child : others_than(source)) {
    if (shows_object(found.to[child], record.gfid)) return false;
    has_other_file |= found.to[child] && !is_linkto(found.to[child]);
  }
  return has_other_file;
}

Result<Void> RenameRecovery::release_victim(Call& call, const RenameRecord& record,
                                            const Found& found) {
  if (!found.victim_at) return Void{};
  return erase_on_victim(call, record, *found.victim_at, found.is_victim_flagged);
}

Result<Void> RenameRecovery::remove_name(Call& call, const RenameRecord::Name& name, Child child) {
  Unlink op{.loc = loc_of(name)};
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(unless_gone(at(child, call, op)));
  return Void{};
}

/// Makes the hashed subvolume lead to the renamed file, if that takes one step, and leaves the rest
/// to the repair. An earlier attempt may have removed the replaced file without a sync. This sync
/// precedes the repair, which therefore finds the file if a power loss has brought it back.
Result<Void> RenameRecovery::replace_victim(Call& call, const RenameRecord& record,
                                            const Found& found) {
  const Child source = found.holders.front(), hashed = *found.to_hashed;
  if (found.from_hashed && shows_object(found.to[hashed], record.victim) &&
      (is_linkto(found.to[hashed]) || evaluator_.is_obsolete(found.to, hashed))) {
    const Result<Iatt> made =
        linkto_.make_linkto(call, loc_of(record.from), hashed, source, found.to[source]->stat);
    if (!made && is_transient(made.error().code)) return std::unexpected(made.error());
    if (made) TRY_VOID(redirect(call, record, hashed, {}));
  }
  const auto sync = [&](Child child) -> Result<Void> {
    if (check_answered(found.to[child]))
      TRY_VOID(unless_gone(durability_.commit_names(call, loc_of(record.to).parent, child)));
    return Void{};
  };
  for (const Result<Void>& synced : parallel(others_than(source), sync)) TRY_VOID(synced);
  return Void{};
}

/// Returns whether the rename has reached its commit point.
Result<bool> RenameRecovery::resolve_file(Call& call, const RenameRecord& record,
                                          const Found& found) {
  const Child source = found.holders.front();
  const Loc new_name = loc_of(record.to);
  TRY_VOID(check_answered(found.from[source]));
  TRY_VOID(check_answered(found.to[source]));
  const bool has_new_name = shows_object(found.to[source], record.gfid);
  const bool has_both_names = has_new_name && shows_object(found.from[source], record.gfid);
  if (has_both_names && record.subvolume != child_name(source))
    for (const auto& answer : found.to) TRY_VOID(check_answered(answer));
  const bool is_committed = has_new_name && !is_uncommitted_link(record, found);
  if (is_committed) {
    reached("distribute: an interrupted rename of a file is completed");
    TRY_VOID(durability_.sync_new_name(call, new_name, record.gfid, source));
  }
  // Heal also gives a file both names, after a rename that only some bricks have carried out.
  if (has_both_names) {
    reached("distribute: an interrupted rename of a file loses one of its two names");
    TRY_VOID(remove_name(call, is_committed ? record.from : record.to, source));
  }
  if (found.to_hashed) {
    if (is_committed && !record.victim.is_null()) TRY_VOID(replace_victim(call, record, found));
    TRY(const Place place, linkto_.repair_locked(call, new_name, *found.to_hashed, {}));
    if (is_committed) TRY_VOID(linkto_.check_no_stray(new_name, place));
    if (is_committed && place.has_linkto)
      TRY_VOID(durability_.commit_names(call, new_name.parent, place.hashed));
  }
  // This removes the linkto files of the old name that lead nowhere or are in the wrong place.
  if (found.from_hashed)
    TRY_VOID(linkto_.repair_locked(call, loc_of(record.from), *found.from_hashed, {}));
  TRY_VOID(release_victim(call, record, found));
  RenameRecord ended = record;
  // A migrator that does not know the record may have put its own xattrs in place of the flag.
  for (const Answers<Lookup>* name : {&found.from, &found.to})
    if (shows_object((*name)[source], record.gfid) &&
        migration_state(*(*name)[source]).role != MigrationState::Role::replaced)
      ended.has_flag = false;
  TRY_VOID(erase(call, ended, found.inode, found.holders));
  return is_committed;
}

}  // namespace ashlar::distribute
