// Renames a directory on every subvolume.
//
// Both names are locked, so no healer mistakes a renamed copy for a missing one. But a brick
// creates a file on its hashed subvolume without that lock. So the hashed subvolume of the new name
// comes late: until then its brick decides whether the name is free. The hashed subvolume of the
// old name comes last: until then no other client can take the old name.
//
// That last rename is the commit point. All copies have the record of the rename before the first
// is renamed, and lose it after the last. If a copy cannot be renamed, for example because a client
// has put something into the directory that it would replace, the renamed copies are renamed back.
// After a lost connection or the client's death, the record decides (rename_recovery.cc).
//
// A directory to be replaced keeps its copy on the hashed subvolume of the old name longest. That
// copy has the record too, or a lookup could show it although the rename will be completed.
#include <fmt/format.h>

#include <array>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/namespace/rename.h"
#include "xlators/cluster/distribute/namespace/rename_recovery.h"

namespace ashlar::distribute {

/// target  what the new name led to before it was locked
/// errors  notconn: a subvolume is down · notempty. cost  about 12 round trips
Result<Rename::Reply> RenameFops::rename_directory(Call& call, const Rename& op,
                                                   const Place& target, Attempt& attempt) {
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  if (target.is_dir()) TRY_VOID(remove_.check_empty(call, inodes().intern(target.stat)));
  TRY(NamespaceLock lock, name_locks_.lock_names(call, {old_name, new_name}));
  auto views = parallel(std::array{0, 1}, [&](int i) {
    Call own = lock.call;
    return locked_directory(own, i == 0 ? old_name : new_name, lock.hashed[i]);
  });
  for (const auto& view : views) {
    // A brick that has just come back lacks a copy; the next lookup creates it.
    attempt.must_restart = !view && view.error() == Errno::again;
    if (!view) return std::unexpected(view.error());
  }
  const std::optional<DirectoryView>&source = *views[0], &victim = *views[1];
  if (!source) return raise(Errno::noent);
  attempt.must_restart = victim && victim->stat.gfid == source->stat.gfid;
  if (attempt.must_restart) return raise(Errno::again);
  Dict victim_xattrs;
  if (victim) {
    Call root = as_root(call);
    TRY(victim_xattrs, heal_.user_xattrs(root, inodes().intern(victim->stat), victim->model()));
  }
  TRY_VOID(check_locks(lock.call));
  hints_.forget(old_name);
  hints_.forget(new_name);
  const InodePtr inode = inodes().intern(source->stat);
  RenameRecord& record =
      attempt.unfinished.emplace(RenameRecord{.id = lane().new_gfid(),
                                              .gfid = source->stat.gfid,
                                              .victim = victim ? victim->stat.gfid : Gfid::null(),
                                              .from = RenameRecord::Name::of(old_name),
                                              .to = RenameRecord::Name::of(new_name),
                                              .subvolume = child_name(lock.hashed[1])});
  std::vector<Child> moved;
  const Child old_home = lock.hashed[0];
  const bool marks_victim = victim && old_home != lock.hashed[1];
  Result<Void> stored = recovery_.store(lock.call, record, inode, all_, {});
  if (stored && marks_victim) stored = recovery_.store_on_victim(lock.call, record, old_home);
  Result<Rename::Reply> reply =
      stored ? rename_copies(op, lock, *source, victim, moved) : std::unexpected(stored.error());
  // With a victim, the resolution also completes a rename that lacks its last step.
  attempt.is_committing = moved.size() + (victim ? 2 : 1) >= all_.size();
  if (!reply && is_transient(reply.error().code)) return reply;
  // The replaced directory gets its ranges and its MDS back, which only this client knows.
  const bool is_settled =
      reply || recovery_.rename_back(lock.call, record, moved, moved, victim, victim_xattrs);
  if (is_settled && sync_renamed_copies(lock.call, new_name, moved) &&
      (reply || !marks_victim || recovery_.erase_on_victim(lock.call, record, old_home, false)) &&
      recovery_.erase(lock.call, record, inode, all_))
    attempt.unfinished.reset();
  if (!is_settled && victim)
    return raise(Errno::notconn, "the rename could not be undone, and may still be completed");
  // The new parent may not exist on all subvolumes yet.
  attempt.must_restart = !reply && is_absent(reply.error().code);
  if (!reply) return reply;
  hints_.record(new_name, NameHints::Kind::directory);
  reply->stat = source->stat;
  for (Iatt* parent :
       {&reply->preoldparent, &reply->postoldparent, &reply->prenewparent, &reply->postnewparent})
    normalise(*parent);
  return reply;
}

/// Each subvolume has journals of its own. Unless the renames are durable before the record goes, a
/// power loss can leave the directory under both names, with nothing that connects them.
/// Suspends; cost 1 round trip
bool RenameFops::sync_renamed_copies(const Call& call, const Loc& name,
                                     const std::vector<Child>& moved) {
  if (all_.size() == 1) return true;
  const auto sync = [&](Child child) { return durability_.commit_names(call, name.parent, child); };
  for (const Result<Void>& synced : parallel(moved, sync)) {
    if (synced) continue;
    log_.warning("cannot sync the rename to {}: {}", describe(name), describe(synced.error()));
    return false;
  }
  return true;
}

/// The directory under a locked name that hashes to `home`; empty if the name is free.
/// errors  notdir · notconn: a subvolume is down · again: a copy is missing. Suspends
Result<std::optional<DirectoryView>> RenameFops::locked_directory(Call& call, const Loc& loc,
                                                                  Child home) {
  TRY(const Answers<Lookup> answers, heal_.ask_all_locked(call, loc, home, {}));
  Gfid gfid;
  for (const auto& answer : answers) {
    if (const std::optional<RenameRecord> record = rename_at(answer))
      return unresolved(call, *record);  // a client that does not know it has renamed the directory
    if (!answer || (is_linkto(answer) && !may_be_last_copy(answer))) continue;
    if (!answer->stat.is_dir()) return raise(Errno::notdir);
    gfid = answer->stat.gfid;
  }
  DirectoryView view = directories_.merge(gfid, answers);
  if (view.layout.anomalies().forbids_heal())
    return raise(
        Errno::notconn,
        fmt::format("{}: renaming a directory needs all subvolumes, but one is down or fails",
                    describe(loc)));
  // No subvolume has the data of a linkto file here. A lookup leaves such a file while it is open.
  for (const Child child : all_)
    if (is_linkto(answers[child])) TRY_VOID(linkto_.remove_linkto(call, loc, child, true));
  if (gfid.is_null()) return std::nullopt;
  if (view.layout.anomalies().missing > 0)
    return raise(Errno::again, fmt::format("{} is missing on a subvolume; look it up and try again",
                                           describe(loc)));
  return view;
}

/// Renames the copies in stages, and stops after the first stage with an error.
/// moved  receives the subvolumes that have the new name. Suspends; cost up to 3 round trips
Result<Rename::Reply> RenameFops::rename_copies(const Rename& op, NamespaceLock& lock,
                                                const DirectoryView& source,
                                                const std::optional<DirectoryView>& victim,
                                                std::vector<Child>& moved) {
  const Child old_home = lock.hashed[0], new_home = lock.hashed[1];
  std::vector<std::vector<Child>> stages(1);
  for (const Child child : all_)
    if (child != old_home && child != new_home) stages[0].push_back(child);
  stages.push_back({new_home});
  if (old_home != new_home) stages.push_back({old_home});
  std::optional<Error> failure;
  Result<Rename::Reply> reply = raise(Errno::noent);
  for (const std::vector<Child>& stage : stages) {
    if (failure) break;
    Answers<Rename> answers = at_some<Rename>(stage, lock.call, [&](Child) {
      Rename copy = op;
      copy.from.inode = inodes().intern(source.stat);
      if (victim) copy.to.inode = inodes().intern(victim->stat);
      return copy;
    });
    for (std::size_t i = 0; i < stage.size(); ++i) {
      if (answers[i])
        moved.push_back(stage[i]);
      else if (!failure || is_transient(answers[i].error().code))
        failure = answers[i].error();
      if (answers[i] && (stage[i] == new_home || !reply)) reply = std::move(answers[i]);
    }
  }
  if (failure) return std::unexpected(*failure);
  return reply;
}

}  // namespace ashlar::distribute
