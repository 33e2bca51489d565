// Renames files across subvolumes (docs/internals/distribution.md).
//
// Four subvolumes can take part: SC has the source's data and SH is the hashed subvolume of its
// name; DC and DH are the same for the destination. The data does not move. One rename on one brick
// is the commit point. It is on DH whenever possible, because every lookup starts there:
//
// SC == DH        Rename the data on SC, replacing what DH has under the new name.
// SC != DH, DC    Link the data to the new name on SC, where no lookup goes yet. Then rename the
//                 linkto file of the old name on DH, creating it first if necessary.
// SC == DC != DH  Rename the data on SC over the destination. Then rename the linkto file on DH.
//
// If a replaced file is on another subvolume, both files are flagged first (reply_evaluator.cc).
// After the commit point the old names are removed, data before linkto file. Each step is synced
// before another subvolume takes the next one. Otherwise a power loss could undo only the new name,
// and leave neither the replaced file nor a name that leads to the renamed one.
//
// Other clients: changes of either name and heals wait for the namespace locks, and a migration
// waits for the file lock. A lookup of the new name finds the old destination before the commit
// point and the file after it, never nothing. (If SC == DC, the linkto file and the data have
// different gfids between the two renames, so the lookup waits for the lock.) A lookup of the old
// name finds the file until shortly after the commit point.
//
// If the client dies before the commit point, both names lead where they did. The file may have an
// extra link, which becomes a real name if nothing else has that name, and is otherwise removed by
// the first lookup after a listing. If the client dies after the commit point, the new name leads
// to the file, and the old name may too. Nothing is lost. If DH goes down at the commit point, the
// client does the same repair itself.
#include "xlators/cluster/distribute/namespace/rename.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/entry_keys.h"
#include "protocol/names/replace_condition.h"
#include "protocol/s3/keys.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// One rename under its locks.
struct RenameFops::FileRename {
  const Rename& op;
  const Place& from;
  const Place& to;
  Child source_hashed, source, hashed;  ///< SH, SC, DH.
  Loc old_name, new_name;
  InodePtr inode, victim_inode;
  const NamespaceLock& lock;

  bool replaces() const { return to.exists(); }
  /// The request for the subvolume with the data. protocol/client resends a rename only if it knows
  /// which inodes are involved.
  Rename data() const {
    Rename request{.from = old_name, .to = new_name, .xdata = op.xdata};
    request.from.inode = inode;
    request.to.inode = victim_inode;
    request.xdata.erase(s3_keys::durable_name);
    if (replaces_elsewhere()) request.xdata.set_uint(rename_keys::replaced_uid, to.stat.uid);
    return request;
  }
  Child victim() const { return *to.cached; }  ///< DC.
  bool replaces_elsewhere() const { return replaces() && victim() != source; }
  /// A subvolume on which another file has the new name after the commit point.
  std::optional<Child> rival() const {
    if (!to.hidden.empty()) return to.hidden.front();
    return replaces_elsewhere() && victim() != hashed ? to.cached : std::nullopt;
  }
  bool needs_linkto() const { return source != hashed && source_hashed != hashed; }
};

namespace {

/// A rename that has nothing to do.
Rename::Reply unchanged(const Place& from, const Place& to) {
  return {.stat = from.stat,
          .preoldparent = from.postparent,
          .postoldparent = from.postparent,
          .prenewparent = to.postparent,
          .postnewparent = to.postparent};
}

/// Whether the name leads to another file or subvolume than before it was locked.
bool has_changed(const Place& seen, const Place& now) {
  return now.exists() != seen.exists() ||
         (now.exists() && (now.stat.gfid != seen.stat.gfid || now.cached != seen.cached));
}

/// Evaluates the condition of a rename, if it has one. rename_file() restarts the rename unless it
/// finds the same files under its locks.
Result<Void> check_condition(const Rename& op, const Place& from, const Place& to,
                             std::string_view origin) {
  const std::optional<Gfid> expected = replace_condition::expected_in(op.xdata);
  if (!expected) return Void{};
  if (from.is_dir()) return fail(Errno::isdir, origin);
  std::optional<replace_condition::Holder> holder;
  if (to.exists()) holder = {.gfid = to.stat.gfid, .is_dir = to.is_dir()};
  return replace_condition::check(*expected, holder, origin);
}

}  // namespace

Result<Rename::Reply> RenameFops::fop(Call& call, Rename& op) {
  if (!op.from.parent || !op.to.parent) return raise(Errno::inval);
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  bool is_parent_healed = false;
  for (int attempt = 0; attempt < retry_limits::rename; ++attempt) {
    Result<Place> from = raise(Errno::io), to = raise(Errno::io);
    Nursery nursery;
    nursery.spawn([&] {
      Call own = call;
      from = lookup_.find(own, old_name, {});
    });
    to = lookup_.find(call, new_name, {});
    nursery.join();
    if (!from) return std::unexpected(std::move(from).error());
    if (!to) return std::unexpected(std::move(to).error());
    if (!from->exists()) return raise(Errno::noent);
    TRY_VOID(check_condition(op, *from, *to, name()));
    if (old_name.parent == new_name.parent && old_name.name == new_name.name)
      return unchanged(*from, *to);
    if (from->is_dir()) {
      if (to->exists() && !to->is_dir()) return raise(Errno::notdir);
      Result<Rename::Reply> reply =
          restart_if_locks_lost([&] { return rename_directory(call, op); });
      // The new parent may not exist on all subvolumes yet.
      if (!reply && is_absent(reply.error().code) && old_name.parent != new_name.parent &&
          !std::exchange(is_parent_healed, true)) {
        TRY_VOID(heal_.heal_path(call, new_name.parent));
        continue;
      }
      if (reply || reply.error() != Errno::again) return reply;
      continue;  // a brick that has just come back lacks a copy; the next lookup creates it
    }
    if (to->is_dir()) return raise(Errno::isdir);
    bool must_restart = false;
    Result<Rename::Reply> reply =
        restart_if_locks_lost([&] { return rename_file(call, op, *from, *to, must_restart); });
    if (!must_restart) return reply;
    // A subvolume of one name does not have the parent directory of the other name yet.
    if (is_absent(reply.error().code))
      for (const InodePtr& parent : {old_name.parent, new_name.parent})
        TRY_VOID(heal_.heal_path(call, parent));
  }
  return raise(Errno::io,
               fmt::format("rename {} to {}: the names changed during each of {} attempts",
                           describe(old_name), describe(new_name), retry_limits::rename));
}

/// must_restart  set if the names changed before they were locked
Result<Rename::Reply> RenameFops::rename_file(Call& call, Rename& op, const Place& seen_from,
                                              const Place& seen_to, bool& must_restart) {
  const InodePtr inode = inodes().intern(seen_from.stat);
  LockSet files(context_, call);
  std::vector<std::pair<Child, InodePtr>> files_to_lock = {{*seen_from.cached, inode}};
  if (seen_to.exists() && seen_to.stat.gfid != seen_from.stat.gfid)
    files_to_lock.emplace_back(*seen_to.cached, inodes().intern(seen_to.stat));
  std::ranges::sort(files_to_lock, {}, [&](const auto& one) {
    return std::pair(child_name(one.first), one.second->gfid());
  });
  for (const auto& [child, file] : files_to_lock) {
    Result<Void> locked = files.lock_inode(child, file, dht_keys::migrate_domain, Flock::write);
    if (!locked && file == inode) return std::unexpected(locked.error());
    if (!locked)
      log_.debug("{}: cannot lock the file to be replaced: {}", describe(op.to),
                 describe(locked.error()));  // it is replaced
  }
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  Call with_files = files.guard(call);
  TRY(NamespaceLock lock, name_locks_.lock_names(with_files, {old_name, new_name}));
  TRY(const Place from, linkto_.repair_locked(lock.call, old_name, lock.hashed[0], {}));
  TRY(const Place to, linkto_.repair_locked(lock.call, new_name, lock.hashed[1], {}));
  if (!from.exists()) return raise(Errno::noent);
  must_restart = has_changed(seen_from, from) || has_changed(seen_to, to);
  if (must_restart) return raise(Errno::again);
  TRY_VOID(remove_.remove_other_holders(lock.call, old_name, from));
  if (to.exists()) TRY_VOID(remove_.remove_other_holders(lock.call, new_name, to));
  // Two names of one file: POSIX leaves both.
  if (to.exists() && to.stat.gfid == from.stat.gfid) return unchanged(from, to);
  const FileRename job{.op = op,
                       .from = from,
                       .to = to,
                       .source_hashed = lock.hashed[0],
                       .source = *from.cached,
                       .hashed = lock.hashed[1],
                       .old_name = old_name,
                       .new_name = new_name,
                       .inode = inode,
                       .victim_inode = to.exists() ? inodes().intern(to.stat) : InodePtr(),
                       .lock = lock};
  hints_.forget(old_name);
  hints_.forget(new_name);
  if (const Result<Void> prepared = prepare_names(lock.call, job); !prepared) {
    must_restart = is_absent(prepared.error().code) ||
                   (prepared.error() == Errno::notconn && is_up_[job.hashed] &&
                    (!job.replaces() || is_up_[job.victim()]));
    return std::unexpected(prepared.error());
  }
  // A rename cannot start again after its commit point, so the later steps are not guarded.
  TRY_VOID(check_locks(lock.call));
  Result<Rename::Reply> carried = commit_rename(call, job);
  if (!carried && !may_have_happened(carried.error())) unflag_renamed(lock.call, job);
  // A brick sees only its own part of the name, so the next lookup confirms its refusal.
  must_restart = !carried && (is_absent(carried.error().code) ||
                              replace_condition::is_refusal(carried.error()));
  TRY(Rename::Reply reply, std::move(carried));
  TRY_VOID(clean_up(call, job));
  TRY_VOID(linkto_.confirm_name(call, new_name, lock));
  reply.stat = from.stat;
  hide_migration(reply.stat);
  for (Iatt* parent :
       {&reply.preoldparent, &reply.postoldparent, &reply.prenewparent, &reply.postnewparent})
    normalise(*parent);
  using Kind = NameHints::Kind;
  hints_.record(new_name, job.source == job.hashed ? Kind::at_hashed : Kind::linked);
  return reply;
}

/// Renames on one subvolume, and syncs that if others take part or the request asks for it. After a
/// failed sync the outcome is unknown, as after a lost reply. Suspends; cost 1 or 2 round trips
Result<Rename::Reply> RenameFops::rename_and_sync(Call& call, const FileRename& job, Rename& op,
                                                  Child child) {
  TRY(Rename::Reply reply, at(child, call, op));
  const bool is_alone =
      job.source == job.hashed && job.source_hashed == job.hashed && !job.replaces_elsewhere();
  if (!is_alone || job.op.xdata.contains(s3_keys::durable_name))
    TRY_VOID(durability_.sync_new_name(call, job.new_name, job.from.stat.gfid, child));
  return reply;
}

/// Makes the new name lead to the file. On an error nothing has changed.
Result<Rename::Reply> RenameFops::commit_rename(Call& call, const FileRename& job) {
  if (job.source != job.hashed) return rename_across(call, job);
  Rename data = job.data();
  Result<Rename::Reply> reply = rename_and_sync(call, job, data, job.source);
  if (!reply && reply.error() == Errno::acces && job.replaces_elsewhere()) {
    // In a sticky directory a GlusterFS brick checks the owner of the linkto file, which can be a
    // migrator or the file's former owner.
    TRY_VOID(linkto_.give_linkto(call, job.source, job.to.stat));
    data = job.data();
    reply = rename_and_sync(call, job, data, job.source);
  }
  if (!reply && job.replaces_elsewhere() && may_have_happened(reply.error()))
    drop_later(call, job, job.victim(), job.to.stat.gfid);
  return reply;
}

/// If the data stays off DH, gives DH a linkto file of the old name. Flags the files that
/// are going to share the new name. On an error no name has changed.
/// Suspends; cost 0 to 1 round trip
Result<Void> RenameFops::prepare_names(Call& call, const FileRename& job) {
  Result<Void> flagged, renamed_flagged, made;
  Nursery nursery;
  if (job.replaces_elsewhere())
    nursery.spawn(
        [&] { flagged = linkto_.flag_rival(call, job.to, job.source, job.from.stat.gfid); });
  if (const std::optional<Child> rival = job.rival())
    nursery.spawn(
        [&, rival] { renamed_flagged = linkto_.flag_rival(call, job.from, *rival, Gfid::null()); });
  if (job.needs_linkto())
    if (const Result<Iatt> linkto =
            linkto_.make_linkto(call, job.old_name, job.hashed, job.source, job.from.stat);
        !linkto)
      made = std::unexpected(linkto.error());
  nursery.join();
  if (flagged) flagged = renamed_flagged;
  if (!made || !flagged) unflag_renamed(call, job);
  // Some replicas may have made it.
  if (job.needs_linkto() && (!made || !flagged))
    linkto_.drop_linkto(call, job.old_name, job.hashed);
  return made ? flagged : made;
}

/// Takes back the flag that prepare_names() gave the renamed file. Xattrs that the file had before
/// may concern a migration or another of its names, and stay. Suspends; cost 0 or 1 round trip
void RenameFops::unflag_renamed(Call& call, const FileRename& job) {
  if (job.rival() && !migration_state(job.from.stat, job.from.xdata).has_linkto_xattr)
    linkto_.unflag(call, job.new_name, job.from);
}

/// The cases in which SC is not DH.
Result<Rename::Reply> RenameFops::rename_across(Call& call, const FileRename& job) {
  Call root = as_root(call);
  auto undo_linkto = [&] {
    if (job.needs_linkto()) linkto_.drop_linkto(call, job.old_name, job.hashed);
  };
  Rename data = job.data();
  Rename linkto = job.data();
  linkto.xdata.clear();
  linkto.xdata.set_text(keys::internal_fop, "yes");
  if (job.replaces() && !job.replaces_elsewhere()) {
    Result<Rename::Reply> reply = rename_and_sync(call, job, data, job.source);
    if (!reply) {
      undo_linkto();
      return reply;
    }
    // The rename is committed. If this step fails, the next lookup creates the linkto file.
    if (Result<Rename::Reply> followed = at(job.hashed, root, linkto); !followed) {
      log_.warning("{}: cannot rename its linkto file: {}; the next lookup creates it",
                   describe(job.new_name), describe(followed.error()));
      undo_linkto();
    }
    return reply;
  }
  Link second{.from = Loc::of(job.inode), .to = job.new_name, .xdata = data.xdata};
  second.to.inode = job.inode;
  // The condition travels with the commit point. A linkto file has the gfid of its file.
  if (const auto expected = replace_condition::expected_in(data.xdata)) {
    linkto.xdata.set_gfid(replace_condition::key, *expected);
    second.xdata.erase(replace_condition::key);
  }
  // The other steps are housekeeping, so the brick checks the whole rename with this one.
  second.xdata.set_gfid(rename_keys::old_parent, job.old_name.pargfid());
  second.xdata.set_text(keys::internal_fop, "yes");
  second.xdata.set_text(dht_keys::force_replace, "yes");
  Result<Link::Reply> linked = at(job.source, call, second);
  if (!linked && linked.error() == Errno::exist) {
    // An interrupted rename left the link. A link to another file must not be touched.
    Lookup look{.loc = job.new_name};
    Result<Lookup::Reply> present = at(job.source, root, look);
    if (present && present->stat.gfid == job.from.stat.gfid) linked = Link::Reply{};
    if (!present && !is_absent(present.error().code)) linked = std::unexpected(present.error());
  }
  if (linked)
    if (auto synced = durability_.sync_new_name(call, job.new_name, job.from.stat.gfid, job.source);
        !synced)
      linked = std::unexpected(std::move(synced).error());
  if (!linked) {
    undo_linkto();
    // Some replicas may have the link nevertheless.
    if (linked.error() == Errno::notconn || linked.error() == Errno::io)
      drop_later(call, job, job.source, job.from.stat.gfid);
    return std::unexpected(linked.error());
  }
  Result<Rename::Reply> reply = rename_and_sync(root, job, linkto, job.hashed);
  if (reply) return reply;
  // The link must stay until DH answers, because the old destination may be gone.
  if (may_have_happened(reply.error())) {
    drop_later(call, job, job.source, job.from.stat.gfid);
  } else if (const Result<Void> undone =
                 drop_name(root, job, job.new_name, job.source, job.from.stat.gfid);
             !undone) {
    log_.warning(
        "{}: cannot undo the link of a failed rename on {}: {}; retrying in the background",
        describe(job.new_name), child_name(job.source), describe(undone.error()));
    drop_later(call, job, job.source, job.from.stat.gfid);
  }
  undo_linkto();
  return reply;
}

/// Removes an obsolete name from one subvolume. After a transient error it retries for a while and
/// keeps the application waiting, because a leftover would take over the name once its holder is
/// removed. It stops if the namespace lock is lost. Suspends
Result<Void> RenameFops::drop_name(Call& call, const FileRename& job, const Loc& name, Child child,
                                   const Gfid& gfid) {
  constexpr Nanos pause_max = std::chrono::seconds(1);
  const Nanos end = lane().now() + retry_limits::rename_cleanup_timeout;
  Unlink op{.loc = name};
  op.xdata.set_text(keys::internal_fop, "yes");
  // Without the lock, another client may have given the name to another file.
  if (!check_locks(job.lock.call)) op.xdata.set_gfid(replace_condition::key, gfid);
  for (Nanos pause = std::chrono::milliseconds(1);; pause = std::min(2 * pause, pause_max)) {
    const Result<Unlink::Reply> removed = at(child, call, op);
    if (removed || is_absent(removed.error().code) ||
        replace_condition::is_refusal(removed.error()))
      return Void{};
    if (!is_transient(removed.error().code) || lane().now() >= end ||
        this_fiber::sleep_for(pause) == Wake::canceled || !check_locks(job.lock.call))
      return std::unexpected(removed.error());
  }
}

/// `child` has, or may have, a file under the new name that the name does not lead to. Removes it
/// in the background. Until then, that file would take over the name if its holder were removed.
void RenameFops::drop_later(const Call& caller, const FileRename& job, Child child,
                            const Gfid& gfid) {
  const auto recorded = context_.pending_links.emplace(job.new_name.pargfid(), job.new_name.name);
  retry_in_background(caller, {job.hashed, child},
                      [this, name = job.new_name, child, gfid, recorded](Call& call) {
                        const Result<Void> dropped = drop_link(call, name, child, gfid);
                        if (dropped || !is_transient(dropped.error().code))
                          context_.pending_links.erase(recorded);
                        return dropped;
                      });
}

/// Removes the file that `child` has under the name if the name leads to another file. It is the
/// link of a failed rename, or a replaced file. The link may be its file's last name by now, if the
/// old name was removed since.
Result<Void> RenameFops::drop_link(Call& caller, const Loc& name, Child child, const Gfid& gfid) {
  TRY(NamespaceLock lock, name_locks_.lock_names(caller, {name}));
  Call& call = lock.call;
  Lookup look{.loc = name};
  const Result<Lookup::Reply> left = at(child, call, look);
  if (!left && !is_absent(left.error().code)) return std::unexpected(left.error());
  if (!left || left->stat.gfid != gfid) return Void{};
  Lookup ask{.loc = name};
  const Result<Lookup::Reply> holder = at(lock.hashed[0], call, ask);
  // A client may have created a directory of this name while the subvolume was down.
  if (!holder || !holder->stat.is_dir()) {
    TRY(const Place place, linkto_.repair_locked(call, name, lock.hashed[0], {}));
    if (!place.exists() || place.stat.gfid == gfid) return Void{};
  }
  Unlink op{.loc = name};
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(child, call, op));
  return Void{};
}

/// Removes the old name of a renamed file from `child`, where it still adds to the link count. If a
/// lookup has found it there meanwhile, it is a valid name and stays.
Result<Void> RenameFops::drop_old_link(Call& caller, const Loc& name, Child child,
                                       const Gfid& gfid) {
  TRY(NamespaceLock lock, name_locks_.lock_names(caller, {name}));
  Call& call = lock.call;
  if (lock.hashed[0] == child) return Void{};
  Lookup ask{.loc = name};
  const Result<Lookup::Reply> holder = at(lock.hashed[0], call, ask);
  if (!holder && !is_absent(holder.error().code)) return std::unexpected(holder.error());
  if (holder && holder->stat.gfid == gfid) return Void{};
  Lookup look{.loc = name};
  const Result<Lookup::Reply> left = at(child, call, look);
  if (!left && !is_absent(left.error().code)) return std::unexpected(left.error());
  if (!left || left->stat.gfid != gfid || left->stat.nlink < 2) return Void{};
  Unlink op{.loc = name};
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(at(child, call, op));
  return Void{};
}

/// Removes the replaced file and the old name.
/// errors  those of a subvolume that keeps the old name, which must be gone when a rename succeeds.
///         Other errors are logged
Result<Void> RenameFops::clean_up(Call& call, const FileRename& job) {
  Call root = as_root(call);
  auto remove_data = [&](const Loc& loc, Child child, const Gfid& gfid) {
    const Result<Void> outcome = drop_name(root, job, loc, child, gfid);
    if (!outcome)
      log_.error(
          "{}: cannot remove the obsolete name from {} after a rename: {}; retrying in the "
          "background",
          describe(loc), child_name(child), describe(outcome.error()));
    return outcome;
  };
  // The new name already leads to the file, whatever happens to the replaced one.
  bool has_rival = !job.to.hidden.empty();
  if (job.replaces_elsewhere() && job.victim() != job.hashed &&
      !remove_data(job.new_name, job.victim(), job.to.stat.gfid)) {
    drop_later(call, job, job.victim(), job.to.stat.gfid);
    has_rival = true;
  }
  Call guarded = job.lock.call;
  if (!has_rival) unflag_renamed(guarded, job);
  const bool is_linked = job.source != job.hashed && (!job.replaces() || job.replaces_elsewhere());
  if (is_linked) {
    const Result<Void> removed = remove_data(job.old_name, job.source, job.from.stat.gfid);
    if (!removed)
      retry_in_background(
          call, {job.source_hashed, job.source},
          [this, name = job.old_name, child = job.source, gfid = job.from.stat.gfid](Call& own) {
            return drop_old_link(own, name, child, gfid);
          });
    TRY_VOID(removed);
  }
  if (job.source_hashed != job.source && job.source_hashed != job.hashed)
    TRY_VOID(linkto_.remove_final_linkto(call, job.old_name, job.source_hashed));
  // A replaced file with other names lives on, and loses its flag. A migrating file keeps its
  // xattrs, which belong with its mode.
  if (job.replaces_elsewhere() && job.to.stat.nlink > 1 &&
      phase_of(job.to.stat) != Phase::migrating)
    if (const Result<Void> dropped =
            steps_.drop_migration_xattrs(call, job.victim_inode, job.victim());
        !dropped)
      log_.info("{}: the replaced file keeps its rename xattrs until the next rebalance: {}",
                describe(job.new_name), describe(dropped.error()));
  return Void{};
}

}  // namespace ashlar::distribute
