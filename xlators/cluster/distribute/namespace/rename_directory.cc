// Renames a directory on every subvolume.
//
// Both names are locked, so no healer mistakes a renamed copy for a missing one. But a brick
// creates a file on its hashed subvolume without that lock. So the hashed subvolume of the new name
// comes late: until then its brick decides whether the name is free. The hashed subvolume of the
// old name comes last: until then no other client can take the old name.
//
// If a copy cannot be renamed, for example because a client has put something into the directory
// that it would replace, the renamed copies are renamed back. If the last subvolume does not
// answer, it may have renamed its copy, and heal decides when it is up again.
//
// A client that dies leaves copies under both names. The next lookup of either name finishes the
// rename towards that name (DirectoryHeal::make_copy), unless its hashed subvolume has the other
// name or is the only one with this name (DirectoryHeal::name_after).
#include <fmt/format.h>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/namespace/rename.h"

namespace ashlar::distribute {

/// errors  notconn: a subvolume is down · notempty. cost  about 10 round trips
Result<Rename::Reply> RenameFops::rename_directory(Call& call, Rename& op) {
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  TRY(const Place target, lookup_.find(call, new_name, {}));
  if (target.is_dir()) TRY_VOID(remove_.check_empty(call, inodes().intern(target.stat)));
  TRY(NamespaceLock lock, name_locks_.lock_names(call, {old_name, new_name}));
  TRY(const std::optional<DirectoryView> source,
      locked_directory(lock.call, old_name, lock.hashed[0]));
  TRY(const std::optional<DirectoryView> victim,
      locked_directory(lock.call, new_name, lock.hashed[1]));
  if (!source) return raise(Errno::noent);
  if (victim && victim->stat.gfid == source->stat.gfid) return raise(Errno::again);
  Dict victim_xattrs;
  if (victim) {
    Call root = as_root(call);
    TRY(victim_xattrs, heal_.user_xattrs(root, inodes().intern(victim->stat), victim->model()));
  }
  // Stopping halfway could leave two directories with one name, so the renames are not guarded.
  TRY_VOID(check_locks(lock.call));
  std::vector<Child> moved;
  Result<Rename::Reply> reply = rename_copies(call, op, lock, *source, victim, moved);
  hints_.forget(old_name);
  hints_.forget(new_name);
  if (!reply) {
    const bool is_unsure = may_have_happened(reply.error());
    bool is_undone = true;
    const bool goes_on = is_unsure && moved.size() + 1 == all_.size();
    if (!goes_on) is_undone = rename_back(call, op, moved, victim, victim_xattrs);
    if (is_unsure || !is_undone)
      retry_in_background(
          call, all_, [=, this, gfid = source->stat.gfid](Call& own) -> Result<Void> {
            // Clients may be using the new name by now. If another object has it, the old name
            // counts.
            if (goes_on && !victim)
              if (const Result<Void> finished = heal_.heal_if_there(own, new_name, gfid); !finished)
                log_.info("{}: cannot finish an interrupted rename: {}", describe(new_name),
                          describe(finished.error()));
            TRY_VOID(heal_.heal_if_there(own, old_name, gfid));
            return victim ? heal_.heal_if_there(own, new_name, victim->stat.gfid) : Void{};
          });
    return reply;
  }
  if (lock.locks.is_lost()) {
    // The next holder of the lock assumed that this client had died, and may have renamed copies
    // back.
    lock.locks.release();
    if (const auto healed = heal_.heal_one(call, new_name, source->stat.gfid, true); !healed)
      return raise(
          Errno::notconn,
          fmt::format("rename to {}: a connection was lost, and the rename may be undone: {}",
                      describe(new_name), describe(healed.error())));
  }
  hints_.record(new_name, NameHints::Kind::directory);
  reply->stat = source->stat;
  for (Iatt* parent :
       {&reply->preoldparent, &reply->postoldparent, &reply->prenewparent, &reply->postnewparent})
    normalise(*parent);
  return reply;
}

/// The directory under a locked name that hashes to `home`; empty if the name is free.
/// errors  notdir · notconn: a subvolume is down · again: a copy is missing. Suspends
Result<std::optional<DirectoryView>> RenameFops::locked_directory(Call& call, const Loc& loc,
                                                                  Child home) {
  TRY(const Answers<Lookup> answers, heal_.ask_all_locked(call, loc, home, {}));
  Gfid gfid;
  for (const auto& answer : answers) {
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
Result<Rename::Reply> RenameFops::rename_copies(Call& call, const Rename& op,
                                                const NamespaceLock& lock,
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
    Answers<Rename> answers = at_some<Rename>(stage, call, [&](Child) {
      Rename copy = op;
      copy.from.inode = inodes().intern(source.stat);
      if (victim) copy.to.inode = inodes().intern(victim->stat);
      return copy;
    });
    for (std::size_t i = 0; i < stage.size(); ++i) {
      // If the lock was lost, its next holder may have finished the rename. The caller checks that.
      if (answers[i] || (is_absent(answers[i].error().code) && lock.locks.is_lost()))
        moved.push_back(stage[i]);
      else
        failure = answers[i].error();
      if (answers[i] && (stage[i] == new_home || !reply)) reply = std::move(answers[i]);
    }
  }
  if (failure) return std::unexpected(*failure);
  if (!reply) return Rename::Reply{};
  return reply;
}

/// Gives the renamed copies their old name again, and recreates the empty directory that they
/// replaced. The caller holds the namespace locks. Returns false if a subvolume failed.
bool RenameFops::rename_back(Call& call, const Rename& op, const std::vector<Child>& moved,
                             const std::optional<DirectoryView>& victim,
                             const Dict& victim_xattrs) {
  Call root = as_root(call);
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  bool is_done = true;
  for (const Child child : moved) {
    Rename back{.from = new_name, .to = old_name};
    Result<Rename::Reply> undone = at(child, root, back);
    Result<Void> restored = Void{};
    if (undone && victim) restored = heal_.make_copy(root, new_name, child, *victim, victim_xattrs);
    if (undone && restored) continue;
    is_done = false;
    log_.warning(
        "{}: a failed rename cannot be undone on {}: {}; it is healed when the subvolume is up "
        "again",
        describe(old_name), child_name(child),
        describe(undone ? restored.error() : undone.error()));
  }
  return is_done;
}

}  // namespace ashlar::distribute
