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
// The file first gets the record of the rename, unless SC == DH and no other file has the new name.
// A replaced file on another subvolume is flagged at the same time (reply_evaluator.cc). After the
// commit point the old names are removed, data before linkto file, and the record with the last.
// Each step is synced before another subvolume takes the next one. Otherwise a power loss could
// undo only the new name, and leave neither the replaced file nor a name that leads to the renamed
// one.
//
// Other clients: changes of either name and heals wait for the namespace locks, and a migration
// waits for the file lock. A lookup of the new name finds the old destination before the commit
// point and the file after it, never nothing. (If SC == DC, the linkto file and the data have
// different gfids between the two renames, so the lookup waits for the lock.) A lookup of the old
// name waits for the lock if it finds the record.
//
// A step that fails, or is refused because a lock was lost, ends the attempt. The client then
// releases its locks and resolves the record as any other client would (rename_recovery.cc).
#include "xlators/cluster/distribute/namespace/rename.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "protocol/brick/salvage.h"
#include "protocol/cluster/before_setxattr.h"
#include "protocol/delegation.h"
#include "protocol/entry_keys.h"
#include "protocol/names/replace_condition.h"
#include "protocol/s3/keys.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/namespace/rename_recovery.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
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
  /// Whether the replaced file keeps the new name beyond the commit point.
  bool leaves_victim() const { return replaces_elsewhere() && victim() != hashed; }
  /// A subvolume on which another file has the new name after the commit point.
  std::optional<Child> rival() const {
    if (!to.hidden.empty()) return to.hidden.front();
    return leaves_victim() ? to.cached : std::nullopt;
  }
  bool needs_linkto() const { return source != hashed && source_hashed != hashed; }
  /// Whether the data gets the new name as a second link, and a linkto file is the commit point.
  bool needs_link() const { return source != hashed && (!replaces() || replaces_elsewhere()); }
  bool needs_record() const { return source != hashed || rival(); }
  /// The request that renames the linkto file on DH.
  Rename linkto() const {
    Rename request = data();
    request.xdata.clear();
    salvage::exempt(request.xdata);
    request.xdata.set_text(keys::internal_fop, "yes");
    // The condition travels with the commit point. A linkto file has the gfid of its file.
    if (const auto expected = replace_condition::expected_in(op.xdata); expected && needs_link())
      request.xdata.set_gfid(replace_condition::key, *expected);
    return request;
  }
};

namespace {

/// The reply to a rename that has nothing left to do.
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

/// Evaluates the conditions of a rename, if it has any. rename_file() restarts the rename unless it
/// finds the same files under its locks.
Result<Void> check_condition(const Rename& op, const Place& from, const Place& to,
                             std::string_view origin) {
  if (op.xdata.get_gfid(delegation::expected_key).value_or(from.stat.gfid) != from.stat.gfid)
    return fail(Errno::stale, origin, "the name leads to another file");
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
  for (int count = 1;; ++count) {
    Attempt attempt;
    std::optional<Result<Rename::Reply>> quick;
    if (count == 1) quick = rename_if_as_seen(call, op, attempt);
    Result<Rename::Reply> reply = quick ? *std::move(quick) : rename_once(call, op, attempt);
    if (attempt.unfinished) reply = conclude(call, op, attempt, std::move(reply));
    if (reply || !attempt.must_restart) return reply;
    if (count == retry_limits::rename) {
      if (reply.error() == Errno::notconn) return reply;
      return raise(Errno::io,
                   fmt::format("rename {} to {}: the names changed during each of {} attempts",
                               describe(op.from), describe(op.to), retry_limits::rename));
    }
    // A subvolume does not have the parent directory of one of the names yet.
    if (is_absent(reply.error().code))
      for (const InodePtr& parent : {op.from.parent, op.to.parent})
        TRY_VOID(heal_.heal_path(call, parent));
  }
}

/// The common case: the names lead to the files that this client has last seen there, and no other
/// client holds a lock. All locks are then requested at once, and one lookup of each name confirms
/// what they were chosen by. Returns nothing, and has changed nothing, in any other case.
std::optional<Result<Rename::Reply>> RenameFops::rename_if_as_seen(Call& call, const Rename& op,
                                                                   Attempt& attempt) {
  const std::vector names = {Loc::of(op.from.parent, op.from.name),
                             Loc::of(op.to.parent, op.to.name)};
  const std::array seen = {hints_.file_of(names[0]), hints_.file_of(names[1])};
  if (seen[0].is_null() || seen[0] == seen[1]) return {};
  if (hints_.find(names[1]) != NameHints::Kind::unknown && seen[1].is_null()) return {};
  std::vector<std::pair<Child, InodePtr>> files;
  for (std::size_t i = 0; i < names.size() && !seen[i].is_null(); ++i) {
    const InodePtr inode = inodes().intern(seen[i]);
    std::optional<Child> cached = state_of(*inode).cached;
    // The inode may have left the table, and its location with it.
    if (const LayoutPtr layout = state_of(*names[i].parent).layout; layout && !cached)
      cached = layout->child_at(rules_.hash(names[i].name));
    if (!cached) return {};
    files.emplace_back(*cached, inode);
  }
  Result<NamespaceLock> lock = name_locks_.try_lock(call, names, files);
  if (!lock) return {};
  bool is_current = false;
  Nursery nursery;
  nursery.spawn([&] { is_current = name_locks_.has_current_ranges(*lock, names); });
  // Across subvolumes, the first change stores the record and the flags.
  const Child source = files.front().first;
  const std::array is_flagged = {source != lock->hashed[1] || source != files.back().first,
                                 source != files.back().first};
  const auto answers = parallel(std::array<std::size_t, 2>{0, 1}, [&](std::size_t i) {
    return at_some<Lookup>(all_, lock->call, [&](Child child) {
      Lookup look{.loc = names[i], .xdata = with_own_keys({})};
      if (is_flagged[i] && child == files[i].first)
        look.xdata.set_gfid(cluster::before_setxattr_key, seen[i]);
      return look;
    });
  });
  nursery.join();
  if (!is_current) return {};
  const std::optional<Place> from = place_if_plain(names[0], lock->hashed[0], answers[0]);
  const std::optional<Place> to = place_if_plain(names[1], lock->hashed[1], answers[1]);
  const auto is_locked = [&](const Place& place, std::size_t i) {
    return i < files.size() && place.cached == files[i].first && place.stat.gfid == seen[i];
  };
  if (!from || !to || !is_locked(*from, 0) || (to->exists() && !is_locked(*to, 1)) ||
      !check_locks(lock->call) || !check_condition(op, *from, *to, name()))
    return {};
  reached("distribute: a rename takes all its locks at once");
  Result<Rename::Reply> reply = rename_locked(call, op, *lock, *from, *to, attempt);
  if (!reply) reply.error().xdata.erase(lost_locks_key);
  return reply;
}

/// What a locked name leads to, if that is nothing or an ordinary file and needs no repair.
std::optional<Place> RenameFops::place_if_plain(const Loc& loc, Child hashed,
                                                const Answers<Lookup>& answers) const {
  if (evaluator_.is_mixed(answers)) return std::nullopt;
  Result<Place> place = evaluator_.evaluate(loc, hashed, answers);
  if (!place || !place->is_consistent || place->is_dir()) return std::nullopt;
  for (const Child child : all_) {
    const Result<Lookup::Reply>& answer = answers[child];
    const bool is_plain = !answer ? is_absent(answer.error().code)
                          : child == place->cached
                              ? migration_state(*answer).is_ordinary() && !rename_at(answer)
                              : child == hashed && place->has_linkto && !may_be_last_copy(answer);
    if (!is_plain) return std::nullopt;
  }
  return *std::move(place);
}

/// Looks up both names, and renames the file or the directory.
Result<Rename::Reply> RenameFops::rename_once(Call& call, Rename& op, Attempt& attempt) {
  const std::array names = {Loc::of(op.from.parent, op.from.name),
                            Loc::of(op.to.parent, op.to.name)};
  std::vector<Result<Place>> places = parallel(names, [&](const Loc& loc) {
    Call own = call;
    return lookup_.find(own, loc, {});
  });
  TRY(const Place from, std::move(places[0]));
  TRY(const Place to, std::move(places[1]));
  if (!from.exists()) return raise(Errno::noent);
  TRY_VOID(check_condition(op, from, to, name()));
  if (op.from.parent == op.to.parent && op.from.name == op.to.name) return unchanged(from, to);
  if (to.exists() && to.is_dir() != from.is_dir())
    return raise(from.is_dir() ? Errno::notdir : Errno::isdir);
  return restart_if_locks_lost([&] {
    Result<Rename::Reply> reply = from.is_dir() ? rename_directory(call, op, to, attempt)
                                                : rename_file(call, op, from, to, attempt);
    // The rename may have happened, which only `conclude` can find out.
    if (!reply && attempt.unfinished) reply.error().xdata.erase(lost_locks_key);
    return reply;
  });
}

/// Resolves the record that an attempt has left, and returns the outcome of the rename. Sets
/// `must_restart` if a lost connection has interrupted it, and it is undone.
Result<Rename::Reply> RenameFops::conclude(Call& call, const Rename& op, Attempt& attempt,
                                           Result<Rename::Reply> reply) {
  const RenameRecord& record = *attempt.unfinished;
  if (reply) {
    recovery_.resolve_later(call, record);
    return reply;
  }
  using Outcome = RenameRecovery::Outcome;
  const Result<Outcome> outcome = recovery_.resolve(call, record);
  const auto in_doubt = [&](const Error& why) {
    return raise(why == Errno::notconn ? Errno::notconn : Errno::io,
                 "the rename was interrupted: " + describe(why));
  };
  if (!outcome) {
    log_.warning("the interrupted rename of {} to {} cannot be resolved yet: {}", describe(op.from),
                 describe(op.to), describe(outcome.error()));
    recovery_.resolve_later(call, record);
    if (std::exchange(attempt.must_restart, false) || attempt.is_committed)
      return in_doubt(outcome.error());
    return reply;
  }
  if (!attempt.is_committed && reply.error() != Errno::notconn) return reply;
  attempt.must_restart = !attempt.is_committed && *outcome == Outcome::undone;
  if (attempt.must_restart) return reply;
  const Result<Place> to = lookup_.find(call, Loc::of(op.to.parent, op.to.name), {});
  const bool has_new_name = to && to->exists() && to->stat.gfid == record.gfid;
  if (has_new_name && (attempt.is_committed || *outcome == Outcome::completed)) {
    reached("distribute: a rename succeeds although it was interrupted");
    Rename::Reply done = unchanged(*to, *to);
    if (op.from.parent != op.to.parent) done.preoldparent = done.postoldparent = {};
    hide_migration(done.stat);
    return done;
  }
  // Another client has resolved the record. Before the commit point it can only have undone the
  // rename, unless it is a client that does not know records.
  attempt.must_restart = to && !has_new_name && !attempt.is_committing;
  return in_doubt(reply.error());
}

/// Locks the files and the names, and renames if the names still lead to the files that were seen.
Result<Rename::Reply> RenameFops::rename_file(Call& call, const Rename& op, const Place& seen_from,
                                              const Place& seen_to, Attempt& attempt) {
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
  attempt.must_restart = has_changed(seen_from, from) || has_changed(seen_to, to);
  if (attempt.must_restart) return raise(Errno::again);
  // A file has room for one record, and the rename of another of its names may have left one.
  for (const Place* file : {&from, &to})
    if (const auto record = rename_in(file->xdata); record && record->gfid == file->stat.gfid)
      return unresolved(call, *record);
  TRY_VOID(remove_.remove_other_holders(lock.call, old_name, from));
  if (to.exists()) TRY_VOID(remove_.remove_other_holders(lock.call, new_name, to));
  return rename_locked(call, op, lock, from, to, attempt);
}

/// Takes the steps of the rename. The caller holds the locks of both files and both names.
Result<Rename::Reply> RenameFops::rename_locked(Call& call, const Rename& op, NamespaceLock& lock,
                                                const Place& from, const Place& to,
                                                Attempt& attempt) {
  // Two names of one file: POSIX leaves both.
  if (to.exists() && to.stat.gfid == from.stat.gfid) return unchanged(from, to);
  const FileRename job{.op = op,
                       .from = from,
                       .to = to,
                       .source_hashed = lock.hashed[0],
                       .source = *from.cached,
                       .hashed = lock.hashed[1],
                       .old_name = Loc::of(op.from.parent, op.from.name),
                       .new_name = Loc::of(op.to.parent, op.to.name),
                       .inode = inodes().intern(from.stat),
                       .victim_inode = to.exists() ? inodes().intern(to.stat) : InodePtr()};
  hints_.forget(job.old_name);
  hints_.forget(job.new_name);
  TRY_VOID(check_locks(lock.call));
  // Without a record the rename is a single step, which protocol/client completes after a lost
  // connection. It is not guarded, because nothing would tell a second attempt that it happened.
  Call& steps = job.needs_record() ? lock.call : call;
  Result<Rename::Reply> carried = [&]() -> Result<Rename::Reply> {
    TRY_VOID(record_rename(steps, job, attempt));
    TRY_VOID(prepare_names(steps, job));
    TRY_VOID(check_locks(steps));
    attempt.is_committing = true;
    return commit_rename(steps, job);
  }();
  // A brick sees only its own part of the name, so the next lookup confirms its refusal.
  attempt.must_restart = !carried && (is_absent(carried.error().code) ||
                                      replace_condition::is_refusal(carried.error()));
  TRY(Rename::Reply reply, std::move(carried));
  attempt.is_committed = true;
  TRY_VOID(clean_up(steps, job, attempt));
  if (!job.needs_record())
    TRY_VOID(
        linkto_.confirm_name(call, job.new_name, lock,
                             {LinktoRepair::NewName::Origin::rename, job.source, from.stat.gfid}));
  reply.stat = from.stat;
  hide_migration(reply.stat);
  for (Iatt* parent :
       {&reply.preoldparent, &reply.postoldparent, &reply.prenewparent, &reply.postnewparent})
    normalise(*parent);
  using Kind = NameHints::Kind;
  hints_.record(job.new_name, job.source == job.hashed ? Kind::at_hashed : Kind::linked,
                from.stat.gfid);
  cache_location(from.stat, job.source);
  return reply;
}

/// Stores the record, and flags both files so that no brick removes their names without the
/// namespace lock. Xattrs that the renamed file has may concern a migration or another of its
/// names, and have the same effect. Suspends; cost 0 or 1 round trip
Result<Void> RenameFops::record_rename(Call& call, const FileRename& job, Attempt& attempt) {
  if (!job.needs_record()) return Void{};
  const MigrationState state = migration_state(job.from.stat, job.from.xdata);
  const std::optional<Child> rival = job.rival();
  const bool is_flagged = state.is_ordinary() || (rival && state.phase == Phase::normal &&
                                                  state.role == MigrationState::Role::replaced);
  RenameRecord& record = attempt.unfinished.emplace(
      RenameRecord{.id = lane().new_gfid(),
                   .gfid = job.from.stat.gfid,
                   .victim = job.replaces() ? job.to.stat.gfid : Gfid::null(),
                   .from = RenameRecord::Name::of(job.old_name),
                   .to = RenameRecord::Name::of(job.new_name),
                   .hashed = child_name(job.hashed),
                   .has_flag = state.is_ordinary() && job.to.hidden.empty()});
  Result<Void> flagged;
  Nursery nursery;
  if (job.replaces_elsewhere())
    nursery.spawn([&] { flagged = linkto_.flag_rival(call, job.to, job.source, record.gfid); });
  const Result<Void> stored = recovery_.store(
      call, record, job.inode, {job.source},
      is_flagged ? linkto_.rival_flag(rival.value_or(job.hashed), Gfid::null()) : Dict());
  nursery.join();
  if (!stored) return stored;
  if (!flagged || record.is_stored || !rival) return flagged;
  return linkto_.flag_rival(call, job.from, *rival, Gfid::null());
}

/// If the data stays off DH, gives DH a linkto file of the old name, and links the data to the new
/// name unless it is to be renamed. No name leads elsewhere afterwards. Meanwhile syncs the flag of
/// a replaced file that outlasts the commit point.
/// Suspends; cost 0 to 2 round trips
Result<Void> RenameFops::prepare_names(Call& call, const FileRename& job) {
  Result<Iatt> linkto = Iatt{};
  Result<Void> synced;
  Nursery nursery;
  if (job.leaves_victim())
    nursery.spawn(
        [&] { synced = durability_.commit_names(call, job.new_name.parent, job.victim()); });
  if (job.needs_linkto())
    nursery.spawn([&] {
      linkto = linkto_.make_linkto(call, job.old_name, job.hashed, job.source, job.from.stat);
    });
  const Result<Void> linked = job.needs_link() ? link_new_name(call, job) : Void{};
  nursery.join();
  if (!linkto && linked) return std::unexpected(linkto.error());
  return linked ? synced : linked;
}

Result<Void> RenameFops::link_new_name(Call& call, const FileRename& job) {
  Link second{.from = Loc::of(job.inode), .to = job.new_name, .xdata = job.data().xdata};
  second.to.inode = job.inode;
  second.xdata.erase(replace_condition::key);
  // The other steps are housekeeping, so the brick checks the whole rename with this one.
  second.xdata.set_gfid(rename_keys::old_parent, job.old_name.pargfid());
  second.xdata.set_text(keys::internal_fop, "yes");
  second.xdata.set_text(dht_keys::force_replace, "yes");
  const Result<Link::Reply> linked = at(job.source, call, second);
  if (!linked && linked.error() != Errno::exist) return std::unexpected(linked.error());
  if (!linked) {
    // An interrupted rename left the link. A link to another file must not be touched.
    Call root = as_root(call);
    Lookup look{.loc = job.new_name};
    TRY(const Lookup::Reply present, at(job.source, root, look));
    if (present.stat.gfid != job.from.stat.gfid) return std::unexpected(linked.error());
  }
  return durability_.sync_new_name(call, job.new_name, job.from.stat.gfid, job.source);
}

/// Makes the new name lead to the file.
Result<Rename::Reply> RenameFops::commit_rename(Call& call, const FileRename& job) {
  Call root = as_root(call);
  if (job.needs_link()) return rename_and_sync(root, job, job.linkto(), job.hashed);
  Result<Rename::Reply> reply = rename_and_sync(call, job, job.data(), job.source);
  if (reply || reply.error() != Errno::acces || !job.replaces_elsewhere()) return reply;
  // In a sticky directory a GlusterFS brick checks the owner of the linkto file, which can be a
  // migrator or the file's former owner.
  TRY_VOID(linkto_.give_linkto(call, job.source, job.to.stat));
  return rename_and_sync(call, job, job.data(), job.source);
}

/// Renames on one subvolume, and syncs that if others take part or the request asks for it. After a
/// failed sync the outcome is unknown, as after a lost reply. Suspends; cost 1 or 2 round trips
Result<Rename::Reply> RenameFops::rename_and_sync(Call& call, const FileRename& job, Rename op,
                                                  Child child) {
  TRY(Rename::Reply reply, at(child, call, op));
  const bool is_alone =
      job.source == job.hashed && job.source_hashed == job.hashed && !job.replaces_elsewhere();
  if (!is_alone || job.op.xdata.contains(s3_keys::durable_name))
    TRY_VOID(durability_.sync_new_name(call, job.new_name, job.from.stat.gfid, child));
  return reply;
}

/// Removes an obsolete name from one subvolume. Suspends; cost 1 round trip
Result<Void> RenameFops::drop_name(Call& call, const Loc& name, Child child) {
  Call root = as_root(call);
  Unlink op{.loc = name};
  salvage::exempt(op.xdata);
  op.xdata.set_text(keys::internal_fop, "yes");
  const Result<Unlink::Reply> removed = at(child, root, op);
  if (!removed && !is_absent(removed.error().code)) return std::unexpected(removed.error());
  return Void{};
}

/// Removes the replaced file, the old name and the record. If anything is left, the record stays.
/// errors  those of a subvolume that keeps the old name, which must be gone when a rename succeeds
/// Suspends; cost 0 to 3 round trips
Result<Void> RenameFops::clean_up(Call& call, const FileRename& job, Attempt& attempt) {
  Call root = as_root(call);
  // The new name already leads to the file, whatever happens to the replaced one or a linkto file.
  Result<Void> tidied;
  Nursery nursery;
  if (job.leaves_victim()) {
    nursery.spawn([&] { tidied = drop_name(call, job.new_name, job.victim()); });
  } else if (job.source != job.hashed && !job.needs_link()) {
    Rename linkto = job.linkto();
    if (const auto followed = at(job.hashed, root, linkto); !followed)
      tidied = std::unexpected(followed.error());
  }
  Result<Void> removed = job.needs_link() ? drop_name(call, job.old_name, job.source) : Void{};
  nursery.join();
  if (!removed) return removed;
  Nursery last;
  // A replaced file with other names lives on, and loses its flag.
  if (tidied && job.replaces_elsewhere() && job.to.stat.nlink > 1)
    last.spawn([&] { linkto_.unflag(call, job.new_name, job.to); });
  if (tidied && job.leaves_victim()) {
    // Until this sync, a power loss can bring the replaced file back. The linkto file on DH then
    // shows that it was replaced. If there is none, the record must stay to show it.
    last.spawn([&] { tidied = durability_.commit_names(call, job.new_name.parent, job.victim()); });
    if (job.source == job.hashed) last.join();
  }
  if (job.source_hashed != job.source && job.source_hashed != job.hashed)
    last.spawn(
        [&] { removed = linkto_.remove_final_linkto(call, job.old_name, job.source_hashed); });
  Result<Void> erased;
  if (tidied && attempt.unfinished)
    erased = recovery_.erase(call, *attempt.unfinished, job.inode, {job.source});
  last.join();
  if (tidied) tidied = erased;
  if (tidied || !removed) attempt.unfinished.reset();
  if (!tidied)
    log_.warning("{}: cannot clean up after a rename: {}; the next lookup does it",
                 describe(job.new_name), describe(tidied.error()));
  return removed;
}

}  // namespace ashlar::distribute
