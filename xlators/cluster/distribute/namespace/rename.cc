// Renames files across subvolumes (docs/internals/distribution.md).
//
// Four subvolumes can take part: SC has the source's data and SH is the hashed subvolume of its
// name; DC and DH are the same for the destination. The data does not move, and SC alone says which
// name the file has. If SC == DH and no other subvolume has a file of the new name, only step 2 and
// the removal of the old linkto file remain.
//
// 1. Store the record on the file. Reserve the new name: store the record on a file to be replaced
//    on another subvolume, or create a linkto file on DH if the name is free. Sync the reservation,
//    and the record too if it has to decide between two files.
// 2. Rename the file on SC. This is the commit point. Sync it if step 3 removes anything.
// 3. Replace what DH has under the new name by a linkto file, remove the replaced file, and sync
//    both. Remove the linkto file of the old name.
// 4. Erase the record.
//
// Other clients: changes of either name and heals wait for the namespace locks, and a migration
// waits for the file lock. A lookup that finds the record, or a linkto file that does not lead to
// its file, waits for the namespace locks too. tests/models/rename_across.py checks these rules.
//
// A step that fails, or is refused because a lock was lost, ends the attempt. The client then
// releases its locks and resolves the record as any other client would (rename_recovery.cc).
#include "xlators/cluster/distribute/namespace/rename.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/runtime/invariant.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/names/replace_condition.h"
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
    // A single step can outlive its locks, and the old name may be a linkto file by then.
    if (!needs_record()) request.xdata.set_gfid(source_condition::key, from.stat.gfid);
    if (drops_condition()) request.xdata.erase(replace_condition::key);
    if (replaces_elsewhere()) request.xdata.set_uint(rename_keys::replaced_uid, to.stat.uid);
    return request;
  }
  /// The condition was checked under the locks, and SC has nothing to check it against.
  bool drops_condition() const {
    return op.xdata.contains(replace_condition::key) && source != hashed && reserved_on();
  }
  Child victim() const { return *to.cached; }  ///< DC.
  bool replaces_elsewhere() const { return replaces() && victim() != source; }
  bool needs_record() const { return source != hashed || replaces_elsewhere(); }
  /// The subvolume other than SC on which step 1 reserves the new name.
  std::optional<Child> reserved_on() const {
    const Child child = replaces() ? victim() : hashed;
    return child == source ? std::nullopt : std::optional(child);
  }
  /// Whether step 3 renames a linkto file of the old name on DH.
  bool redirects() const { return replaces() && source != hashed; }
  /// Whether step 3 unlinks the replaced file, and the linkto file of the old name.
  bool unlinks_victim() const { return replaces_elsewhere() && victim() != hashed; }
  bool unlinks_linkto() const {
    return source_hashed != source && !(redirects() && source_hashed == hashed);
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

/// Adds the commit lock to the locks of both names. Suspends; cost 0 or 1 round trip
Result<Void> lock_commit(NamespaceLock& lock, Child source, const InodePtr& file) {
  if (std::ranges::count(lock.hashed, source) > 0) return Void{};
  return lock.locks.lock_inode(source, file, commit_domain, Flock::write);
}

/// Evaluates the conditions of a rename, if it has any.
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
  if (op.from.pargfid() != op.to.pargfid())
    TRY_VOID(durability_.sync_destination(call, op.to.parent));
  std::pair<Gfid, Gfid> objects;
  for (int count = 1;; ++count) {
    Attempt attempt;
    std::optional<Result<Rename::Reply>> quick;
    if (count == 1) quick = rename_if_as_seen(call, op, attempt);
    Result<Rename::Reply> reply = quick ? *std::move(quick) : rename_once(call, op, attempt);
    if (attempt.unfinished) reply = conclude(call, op, attempt, std::move(reply));
    if (reply || !attempt.must_restart) return reply;
    // The count starts again if another client has changed a name: its success is no failure.
    if (std::exchange(objects, attempt.objects) != attempt.objects) count = 1;
    if (count == retry_limits::rename) {
      if (reply.error() == Errno::notconn) return reply;
      return raise(Errno::io, fmt::format("rename {} to {}: each of {} attempts has failed: {}",
                                          describe(op.from), describe(op.to), retry_limits::rename,
                                          describe(reply.error())));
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
  Result<Void> may_commit;
  Nursery nursery;
  nursery.spawn([&] { is_current = name_locks_.has_current_ranges(*lock, names); });
  nursery.spawn([&] { may_commit = lock_commit(*lock, files[0].first, files[0].second); });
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
  if (!is_current || !may_commit) return {};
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
  attempt.objects = {from.stat.gfid, to.stat.gfid};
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

/// Locks the names and their files, which need not be those that were seen, and renames.
Result<Rename::Reply> RenameFops::rename_file(Call& call, const Rename& op, const Place& seen_from,
                                              const Place& seen_to, Attempt& attempt) {
  const Loc old_name = Loc::of(op.from.parent, op.from.name);
  const Loc new_name = Loc::of(op.to.parent, op.to.name);
  TRY(LockedNames locked,
      remove_.lock_with_files(call, {old_name, new_name}, {seen_from, seen_to}));
  NamespaceLock& lock = locked.lock;
  const Place &from = locked.places[0], &to = locked.places[1];
  attempt.objects = {from.stat.gfid, to.stat.gfid};
  if (!from.exists()) return raise(Errno::noent);
  attempt.must_restart = from.is_dir() || to.is_dir();
  if (attempt.must_restart) return raise(Errno::again);
  TRY_VOID(check_condition(op, from, to, name()));
  // A file has room for one record, and the rename of another of its names may have left one.
  for (const Place* file : {&from, &to})
    if (const auto record = rename_in(file->xdata); record && record->concerns(file->stat.gfid))
      return unresolved(call, *record);
  TRY_VOID(remove_.remove_other_holders(lock.call, old_name, from));
  if (to.exists()) TRY_VOID(remove_.remove_other_holders(lock.call, new_name, to));
  TRY_VOID(lock_commit(lock, *from.cached, inodes().intern(from.stat)));
  return rename_locked(call, op, lock, from, to, attempt);
}

/// Takes the steps of the rename. The caller holds all its locks.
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
    if (job.needs_record()) TRY_VOID(prepare(steps, job, attempt));
    TRY_VOID(check_locks(steps));
    attempt.is_committing = true;
    return commit_rename(steps, job);
  }();
  // A brick sees only its own part of the name, so the next lookup confirms its refusal. A create
  // takes no lock, and may have taken the name before it was reserved.
  attempt.must_restart = !carried && (is_absent(carried.error().code) ||
                                      (carried.error() == Errno::exist && !attempt.is_committing) ||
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

/// The xattrs that keep a brick from removing the file's name without the namespace lock
/// (reply_evaluator.cc). Those that a migration has left have the same effect, and stay.
Dict RenameFops::flag_for(const Place& file, Child other, const Gfid& successor) const {
  const MigrationState state = migration_state(file.stat, file.xdata);
  Dict flag;
  if (!state.is_ordinary() &&
      (state.phase != Phase::normal || state.role != MigrationState::Role::replaced))
    return flag;
  flag.set_text(DictKey(xattrs_.linkto), child_name(other));
  flag.set_text(DictKey(xattrs_.move), MigrationState::encode_replaced(successor));
  return flag;
}

/// Step 1. The sync follows the record, so a client that gets the reservation's lock after this
/// one has lost it finds the record too. Suspends; cost 1 or 2 round trips
Result<Void> RenameFops::prepare(Call& call, const FileRename& job, Attempt& attempt) {
  Dict flag = flag_for(job.from, job.reserved_on().value_or(job.hashed), Gfid::null());
  RenameRecord& record = attempt.unfinished.emplace(
      RenameRecord{.id = lane().new_gfid(),
                   .gfid = job.from.stat.gfid,
                   .from = RenameRecord::Name::of(job.old_name),
                   .to = RenameRecord::Name::of(job.new_name),
                   .subvolume = child_name(job.source),
                   .has_flag = migration_state(job.from.stat, job.from.xdata).is_ordinary()});
  if (job.replaces()) record.set_victim(job.to.stat);
  Result<Void> marked, supported;
  Result<Iatt> linkto = Iatt{};
  Nursery nursery;
  if (job.replaces_elsewhere())
    nursery.spawn([&] {
      marked = recovery_.store_on(call, record, job.victim_inode, job.victim(),
                                  flag_for(job.to, job.source, record.gfid));
    });
  if (!job.replaces() || (job.redirects() && job.source_hashed != job.hashed))
    nursery.spawn([&] {
      linkto = linkto_.make_linkto(call, job.replaces() ? job.old_name : job.new_name, job.hashed,
                                   job.source, job.from.stat);
    });
  // Bricks without the conditional rename must refuse it, although step 2 lacks the condition.
  if (job.drops_condition())
    nursery.spawn([&] {
      Call root = as_root(call);
      Lookup look{.loc = job.new_name};
      look.xdata.set_gfid(replace_condition::key, Gfid::null());
      const Result<Lookup::Reply> found = at(job.source, root, look);
      if (!found && found.error() == Errno::opnotsupp) supported = std::unexpected(found.error());
    });
  // Only the record can decide between two files of one name.
  const Result<Void> stored =
      job.replaces_elsewhere()
          ? recovery_.store_on(call, record, job.inode, job.source, std::move(flag))
          : recovery_.store(call, record, job.inode, {job.source}, std::move(flag));
  nursery.join();
  TRY_VOID(supported);
  TRY_VOID(stored);
  TRY_VOID(marked);
  TRY_VOID(linkto);
  // After a power loss, heal can take a file's name from one brick and its xattrs from the others.
  Result<Void> recorded;
  if (job.replaces_elsewhere())
    nursery.spawn(
        [&] { recorded = durability_.commit_names(call, job.old_name.parent, job.source); });
  const std::optional<Child> reserved = job.reserved_on();
  const Result<Void> synced =
      reserved ? durability_.commit_names(call, job.new_name.parent, *reserved) : Void{};
  nursery.join();
  return synced ? recorded : synced;
}

/// Step 2. After a failed sync the outcome is unknown, as after a lost reply.
/// Suspends; cost 1 or 2 round trips
Result<Rename::Reply> RenameFops::commit_rename(Call& call, const FileRename& job) {
  Rename op = job.data();
  Result<Rename::Reply> reply = at(job.source, call, op);
  if (!reply && reply.error() == Errno::acces && job.replaces_elsewhere() &&
      job.source == job.hashed) {
    // In a sticky directory a GlusterFS brick checks the owner of the linkto file, which can be a
    // migrator or the file's former owner.
    TRY_VOID(linkto_.give_linkto(call, job.source, job.to.stat));
    op = job.data();
    reply = at(job.source, call, op);
  }
  if (job.old_name.pargfid() != job.new_name.pargfid()) durability_.note_move(job.source);
  if (reply && (job.redirects() || job.unlinks_victim() || job.unlinks_linkto() ||
                job.op.xdata.contains(s3_keys::durable_name)))
    TRY_VOID(durability_.sync_new_name(call, job.new_name, job.from.stat.gfid, job.source));
  return reply;
}

/// Makes sure that DH leads to the renamed file. Suspends; cost 1 or 2 round trips
Result<Void> RenameFops::link_hashed(Call& call, const FileRename& job,
                                     const RenameRecord& record) {
  if (job.redirects()) {
    Dict xdata;
    salvage::exempt(xdata);
    TRY_VOID(recovery_.redirect(call, record, job.hashed, std::move(xdata)));
    return durability_.sync_new_name(call, job.new_name, record.gfid, job.hashed);
  }
  // An rmdir, or a lookup of GlusterFS, may have taken the reservation for a stale linkto file.
  Call root = as_root(call);
  Lookup look{.loc = job.new_name};
  TRY(const Lookup::Reply found, at(job.hashed, root, look));
  if (found.stat.gfid != record.gfid) return raise(Errno::stale, "another file has taken the name");
  return Void{};
}

/// Removes an obsolete name from one subvolume. Suspends; cost 1 round trip
Result<Void> RenameFops::drop_name(Call& call, const Loc& name, Child child) {
  Call root = as_root(call);
  Unlink op{.loc = name};
  salvage::exempt(op.xdata);
  op.xdata.set_text(keys::internal_fop, "yes");
  TRY_VOID(unless_gone(at(child, root, op)));
  return Void{};
}

/// Steps 3 and 4. If anything is left of the new name, the record stays.
/// errors  those of DH, and as remove_final_linkto. Suspends; cost 0 to 3 round trips
Result<Void> RenameFops::clean_up(Call& call, const FileRename& job, Attempt& attempt) {
  invariant(attempt.is_committed && attempt.unfinished.has_value() == job.needs_record(),
            "a rename removes a name only after its commit point, and while it has its record");
  Result<Void> tidied, removed;
  Nursery nursery;
  if (job.unlinks_linkto())
    nursery.spawn(
        [&] { removed = linkto_.remove_final_linkto(call, job.old_name, job.source_hashed); });
  if (job.unlinks_victim())
    nursery.spawn([&] {
      tidied = drop_name(call, job.new_name, job.victim());
      if (tidied) tidied = durability_.commit_names(call, job.new_name.parent, job.victim());
    });
  const Result<Void> linked =
      job.source != job.hashed ? link_hashed(call, job, *attempt.unfinished) : Void{};
  nursery.join();
  TRY_VOID(linked);
  if (tidied && attempt.unfinished) {
    // A replaced file with other names lives on.
    if (job.replaces_elsewhere() && job.to.stat.nlink > 1)
      nursery.spawn([&] {
        tidied =
            recovery_.erase_on_victim(call, *attempt.unfinished, job.victim(),
                                      !flag_for(job.to, job.source, job.from.stat.gfid).empty());
      });
    const Result<Void> erased = recovery_.erase(call, *attempt.unfinished, job.inode, {job.source});
    nursery.join();
    if (tidied) tidied = erased;
  }
  if (tidied || !removed) attempt.unfinished.reset();
  if (!tidied)
    log_.warning("{}: cannot clean up after a rename: {}; the next lookup does it",
                 describe(job.new_name), describe(tidied.error()));
  return removed;
}

}  // namespace ashlar::distribute
