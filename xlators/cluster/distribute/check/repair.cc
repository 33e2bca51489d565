// Examines a name under the locks that a rename would take, and repairs it.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "protocol/check/lost_found.h"
#include "xlators/cluster/distribute/check/name_check.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

/// A name may need several steps. Each begins with new locks and a new diagnosis.
Result<fsck::Verdict> NameCheck::examine(const fsck::Examination& request) {
  fsck::Verdict first;
  std::string actions;
  for (std::size_t step = 0; step < all_.size() + 3; ++step) {
    Result<LockedName> locked = lock(request.suspect);
    if (!locked && is_absent(locked.error().code)) return fsck::Verdict();  // the parent is gone
    if (!locked) return std::unexpected(locked.error());
    TRY(std::optional<Diagnosis> diagnosis, diagnose(locked->name));
    if (!diagnosis) return first ? fsck::Verdict(first->repaired(actions)) : first;
    fsck::Finding& finding = diagnosis->finding;
    finding.action = actions;
    const Result<Void> no_rename =
        is_single() ? Void{} : check_no_rename(call_, locked->name.loc, locked->name.answers);
    if (request.mode == fsck::Mode::report || (no_rename && finding.remedy == fsck::Remedy::manual))
      return finding;
    if (!first) first = finding;
    Result<std::string> action;
    if (!no_rename) {
      action = std::unexpected(no_rename.error());
    } else if (diagnosis->action == Action::relink) {
      action = relink(locked->name, *diagnosis);
    } else if (diagnosis->action == Action::empty_linkto) {
      action = empty_linkto(*locked, *diagnosis);
    } else if (diagnosis->action == Action::move_aside) {
      action = move_aside(locked->name, *diagnosis);
    } else {
      // Requests for /lost+found take locks of their own.
      locked->names.reset();
      locked->files.release();
      action = drop_copy(request, *diagnosis);
    }
    if (!action) {
      // A repair can also find the record of a rename, behind a linkto file that reserves the name.
      locked->names.reset();
      TRY(const bool has_resolved, resolve_rename_of(action.error()));
      if (!has_resolved) return std::unexpected(action.error());
      action = "resolved an interrupted rename";
    }
    if (!actions.contains(*action)) actions += (actions.empty() ? "" : ", ") + *action;
    finding.action = actions;
    if (diagnosis->action == Action::drop_copy && request.mode != fsck::Mode::purge) return finding;
  }
  return raise(Errno::busy, "the name is in use and was not repaired; repeat the check later");
}

/// Takes the file lock of every file that has the name, and then the namespace lock.
Result<NameCheck::LockedName> NameCheck::lock(const fsck::Suspect& suspect) {
  constexpr int attempts_max = 8;
  const Loc loc = Loc::of(inodes().intern(suspect.parent, S_IFDIR), suspect.name);
  const auto files_of = [&](const Name& name) {
    std::vector<std::tuple<std::string, Gfid, Child>> files;
    for (const Child child : all_)
      if (const auto& answer = name.answers[child];
          answer && !answer->stat.is_dir() && !is_linkto(answer))
        files.emplace_back(child_name(child), answer->stat.gfid, child);
    std::ranges::sort(files);
    return files;
  };
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    LockedName locked{{.loc = loc, .path = suspect.path}, LockSet(context_, call_), {}};
    TRY_VOID(look_up(locked.name));
    // With one subvolume, clients take none of these locks, and nothing migrates.
    if (is_single()) return locked;
    const auto files = files_of(locked.name);
    for (const auto& [subvolume_name, gfid, child] : files)
      if (const Result<Void> taken = locked.files.lock_inode(
              child, inodes().intern(gfid), dht_keys::migrate_domain, Flock::write);
          !taken && !is_absent(taken.error().code))
        return std::unexpected(taken.error());
    Call call = call_;
    TRY(NamespaceLock names, parts_.name_locks.lock_names(call, {loc}));
    TRY(const Layout layout, parts_.directories.unhealed_layout(call, loc.parent));
    locked.name.hashed = names.hashed.front();
    locked.name.is_miss_final = !parts_.lookup.must_look_everywhere(layout);
    TRY_VOID(look_up(locked.name));
    if (files_of(locked.name) != files || locked.files.is_lost() || names.locks.is_lost()) continue;
    locked.names = std::move(names);
    return locked;
  }
  return raise(Errno::busy, "clients keep changing the name; repeat the check later");
}

/// errors  busy: the diagnosis or its object has changed
Result<NameCheck::LockedName> NameCheck::lock_unchanged(const fsck::Suspect& suspect,
                                                        const Diagnosis& seen) {
  TRY(LockedName locked, lock(suspect));
  TRY(const std::optional<Diagnosis> now, diagnose(locked.name));
  const auto state = [](const Diagnosis& one) {
    return std::tuple(one.action, one.child, one.stat.gfid, one.stat.size, one.stat.mtime,
                      one.place.stat.gfid);
  };
  if (!now || state(*now) != state(seen))
    return raise(Errno::busy, "a client has changed the file meanwhile; repeat the check later");
  return locked;
}

Result<std::string> NameCheck::relink(const Name& name, const Diagnosis& diagnosis) {
  Call call = call_;
  if (is_single()) {
    TRY(const bool is_alone, parts_.linkto.has_all_names(call, name.loc.parent));
    if (!is_alone) return raise(Errno::again, "the directory's layout includes other subvolumes");
  }
  const bool has_content = diagnosis.stat.size > 0 && !diagnosis.place.is_dir();
  // The copy that stays must be durable before another one goes.
  if (has_content && diagnosis.place.cached && diagnosis.place.stat.is_regular())
    TRY_VOID(parts_.durability.sync_file(call, inodes().intern(diagnosis.place.stat),
                                         *diagnosis.place.cached));
  TRY(const bool is_recovered, parts_.linkto.recover_last_copy(call, name.loc, name.answers));
  if (is_recovered) {
    Name after = name;
    TRY_VOID(look_up(after));
    const bool is_back = std::ranges::any_of(after.answers, [&](const auto& answer) {
      return answer && !is_linkto(answer) && answer->stat.gfid == diagnosis.stat.gfid;
    });
    return is_back ? "turned it back into the file" : "kept its data in /lost+found";
  }
  if (is_single() || diagnosis.place.is_dir())
    TRY_VOID(parts_.linkto.remove_linkto(call, name.loc, diagnosis.child));
  else
    TRY_VOID(parts_.linkto.repair_locked(call, name.loc, name.hashed, {}));
  return diagnosis.finding.kind == fsck::Kind::missing_linkto ? "created the linkto file"
                                                              : "repaired the name";
}

Result<Void> Migrator::undo_interrupted(const Loc& name, const Place& place, LockSet& file_lock) {
  Job job{.name = name,
          .names = {name},
          .hashed = {place.hashed},
          .source = place.cached.value_or(place.hashed),
          .inode = inodes().intern(place.stat),
          .stat = place.stat,
          .copy_lock = LockSet(context_, call_),
          .file_lock = &file_lock,
          .lock_call = call_};
  return end_orphaned_migration(job);
}

/// The linkto file is on the subvolume that has the namespace lock. If that lock is lost, and a
/// migrator could fill the file again, Call::locks_since makes the requests fail.
Result<std::string> NameCheck::empty_linkto(LockedName& locked, const Diagnosis& diagnosis) {
  Call call = call_;
  const InodePtr file = inodes().intern(diagnosis.stat);
  const Child cached = diagnosis.place.cached.value_or(diagnosis.child);
  TRY_VOID(
      Migrator(parts_, call, {}).undo_interrupted(locked.name.loc, diagnosis.place, locked.files));
  TRY_VOID(locked.files.lock_inode(cached, file, dht_keys::copy_domain, Flock::write));
  TRY(const MigrationState data, parts_.steps.read_state(call, file, cached));
  TRY(const MigrationState linkto, parts_.steps.read_state(call, file, diagnosis.child));
  if (data.phase == Phase::linkto || !linkto.is_linkto())
    return raise(Errno::busy, "the file has migrated meanwhile; repeat the check later");
  TRY_VOID(parts_.durability.sync_file(call, file, cached));
  TRY_VOID(parts_.steps.discard_copy(call, file, diagnosis.child));
  TRY_VOID(
      fsck::send(subvolume(diagnosis.child), call, Ftruncate{.fd = Fd::anonymous(file, O_RDWR)}));
  return "emptied the linkto file";
}

Result<std::string> NameCheck::move_aside(const Name& name, const Diagnosis& diagnosis) {
  const MigrationState file = migration_state(*name.answers[diagnosis.child]);
  TRY(const std::string path,
      parts_.linkto.move_to_lost_found(call_, name.loc, diagnosis.child, file, diagnosis.finding));
  return "moved to " + path;
}

/// Clients that found the file by its gfid may write to the hidden copy, and they take no lock for
/// that. So only `purge` removes it.
Result<std::string> NameCheck::drop_copy(const fsck::Examination& request,
                                         const Diagnosis& diagnosis) {
  const InodePtr file = inodes().intern(diagnosis.stat);
  const Child visible = diagnosis.place.cached.value_or(diagnosis.child);
  const fsck::FileRange hidden{subvolume(diagnosis.child), file, 0, diagnosis.stat.size};
  TRY(const bool is_identical,
      fsck::is_copy_of(call_, hidden, subvolume(visible), diagnosis.place.stat));
  std::string action = "both have the same data";
  if (!is_identical) {
    TRY(const fsck::LostFound lost_found, fsck::LostFound::open(xlator(), call_));
    TRY(const std::string path, lost_found.save(hidden, file->gfid().text(), diagnosis.finding));
    action = "copied to " + path;
  }
  if (request.mode != fsck::Mode::purge) return action;
  TRY(const LockedName locked, lock_unchanged(request.suspect, diagnosis));
  TRY_VOID(parts_.durability.sync_file(call_, file, visible));
  TRY_VOID(parts_.durability.sync_directory(call_, locked.name.loc.parent, visible));
  Unlink remove{.loc = locked.name.loc};
  remove.xdata.set_text(keys::internal_fop, "yes");
  remove.xdata.set_int(dht_keys::not_while_open, std::int64_t{1});
  const Result<Unlink::Reply> removed = fsck::send(hidden.xlator, call_, std::move(remove));
  if (!removed && removed.error() == Errno::busy)
    return raise(Errno::busy, "a client has the hidden copy open; repeat the check later");
  TRY_VOID(removed);
  return action + ", removed the hidden copy";
}

}  // namespace ashlar::distribute
