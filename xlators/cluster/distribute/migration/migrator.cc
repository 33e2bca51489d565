// Migrates a regular file from its source S to its target D. docs/internals/migration.md has the
// protocol, the interleavings with clients, and what each failure leaves.
//
// begin        D gets the names as linkto files. S gets its xattrs and S+T. From here on, clients
//              bring their changes to D too.
// copy         The data is copied in bursts, each under the copy lock.
// switch_over  Under the copy lock, D is completed, S becomes a linkto file, D becomes an ordinary
//              file, and S is removed. Each step is synced before the other end takes the next.
//
// small_files.cc does the same in one go. special_files.cc handles objects without data.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/names/internal_xattrs.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"

namespace ashlar::distribute {
namespace {

/// The bytes that are copied without releasing the copy lock.
constexpr std::uint64_t burst_bytes = 4 << 20;

/// The percentage of the subvolume that is free after the change. It is a whole number, because
/// bricks on the same disk show the same percentage whatever migrates between them.
int percent_left(const Space& space, double change_bytes) {
  const auto available = static_cast<double>(space.available_bytes);
  if (space.available_percent <= 0 || available <= 0) return 0;
  const double total = available / space.available_percent * 100;
  return static_cast<int>((available + change_bytes) / total * 100);
}

}  // namespace

/// Whether the xattr belongs to the brick, to one end of the migration or to a lower translator,
/// and is therefore not copied.
bool Migrator::is_local_xattr(std::string_view name) {
  if (name.starts_with("trusted.glusterfs.shard.")) return false;
  return xattr_prefixes::has_trait(name, xattr_prefixes::local);
}

Migrator::Migrator(const MigratorParts& parts, const Call& call, Policy policy)
    : Component(parts.context),
      lookup_(parts.lookup),
      name_locks_(parts.name_locks),
      linkto_(parts.linkto),
      directories_(parts.directories),
      placement_(parts.placement),
      steps_(parts.steps),
      durability_(parts.durability),
      call_(as_root(call)),
      policy_(policy) {}

Result<Migrator::Outcome> Migrator::migrate(const Loc& name) {
  Call call = call_;
  TRY(Place seen, lookup_.find(call, name, {}));
  if (!seen.exists() || seen.is_dir()) return Outcome{};
  if (phase_of(seen.stat) == Phase::migrating) {
    // An earlier migrator may have died just before the end. Its migration is then completed, even
    // if it leads away from where the file belongs, so the source is known only afterwards.
    const InodePtr inode = inodes().intern(seen.stat);
    TRY(const MigrationState end, steps_.read_state(call, inode, *seen.cached));
    if (end.role == MigrationState::Role::target && end.peer)
      TRY_VOID(steps_.await_switch(call, inode, *seen.cached, *end.peer));
    TRY(seen, linkto_.repair(call, name, {}));
    if (!seen.exists() || seen.is_dir()) return Outcome{};
  }
  return migrate_from(name, *seen.cached, seen.stat);
}

Result<Migrator::Outcome> Migrator::migrate_from(const Loc& name, Child source, const Iatt& stat) {
  const Call any_time = call_;
  // Send nothing over a newer connection. Once the locks are lost, another process may migrate the
  // file, and clients may change it on the target.
  call_.locks_since = lane().now();
  Job job{.name = name, .copy_lock = LockSet(context_, call_), .lock_call = any_time};
  job.inode = inodes().intern(stat);
  job.source = source;
  job.stat = stat;
  Result<Outcome> outcome = lock_and_migrate(job);
  call_ = any_time;
  TRY(const bool has_resolved, outcome ? false : resolve_rename_of(outcome.error()));
  if (has_resolved) return raise(Errno::again, "an interrupted rename had to be resolved first");
  return outcome;
}

Result<Migrator::Outcome> Migrator::lock_and_migrate(Job& job) {
  Call call = call_;
  TRY(job.names, names_of(job));
  const bool may_have_copies = !job.stat.is_regular();
  const bool stays = job.names.size() > 1 && !policy_.with_hard_links && !may_have_copies;
  if (stays && phase_of(job.stat) != Phase::migrating) return stay(job);
  LockSet file(context_, call_);
  if (Result<Void> locked =
          file.lock_inode(job.source, job.inode, dht_keys::migrate_domain, Flock::write);
      !locked) {
    if (is_absent(locked.error().code)) return Outcome{};
    return std::unexpected(locked.error());
  }
  job.file_lock = &file;
  TRY(NamespaceLock names, name_locks_.lock_names(call, job.names));
  job.hashed = names.hashed;
  if (stays) {
    TRY_VOID(end_orphaned_migration(job));
    names.locks.release();
    return stay(job);
  }
  if (job.names.size() > 1 || may_have_copies) {
    TRY(const std::vector<Loc> left, existing_names(job, job.source, job.names));
    if (left.empty()) return Outcome{};
    if (left.size() != job.names.size())
      return skip(SkipReason::changing, "its hard links changed meanwhile");
  }
  if (may_have_copies) {
    TRY(const bool is_left, drop_special_copies(job));
    if (is_left) return Outcome{.verdict = Verdict::moved};
    if (job.names.size() > 1 && !policy_.with_hard_links) {
      for (std::size_t i = 0; i < job.names.size(); ++i)
        TRY_VOID(linkto_.repair_locked(call, job.names[i], job.hashed[i], {}));
      return Outcome{.verdict = Verdict::skipped, .why = "it has hard links"};
    }
  }
  Result<Outcome> outcome = migrate_locked(job);
  if (job.strays.empty()) return outcome;
  names.locks.release();
  file.release();
  for (const Loc& stray : job.strays) TRY_VOID(linkto_.repair(call, stray, {}));
  return outcome;
}

/// Skips a file with several names, and makes sure that it has its linkto file.
Result<Migrator::Outcome> Migrator::stay(const Job& job) {
  Call call = call_;
  TRY_VOID(linkto_.repair(call, job.name, {}));
  return Outcome{.verdict = Verdict::skipped, .why = "it has hard links"};
}

/// Undoes the migration of a migrator that died. The file has got another name since, and therefore
/// stays. The caller holds the locks.
Result<Void> Migrator::end_orphaned_migration(Job& job) {
  Call call = call_;
  TRY(const MigrationState left, steps_.read_state(call, job.inode, job.source));
  if (left.phase != Phase::migrating || left.role == MigrationState::Role::target) return Void{};
  reached("migration: an interrupted migration is undone because the file has hard links");
  if (!left.peer) return left.has_migration_xattrs() ? restore_source(job, left, true) : Void{};
  job.target = *left.peer;
  job.has_begun = true;
  abandon(job, Error(Errno::again, name()));
  return Void{};
}

/// Only the source's xattrs lead to the target of an interrupted migration. They must stay while
/// that target may be complete, or it would become a second file.
/// errors  those of its subvolume · again: it was complete, and that migration has now been ended
/// Suspends; cost 0, or 1 round trip
Result<Void> Migrator::check_last_target(const Job& job, const MigrationState& source) {
  if (source.role != MigrationState::Role::source || !source.peer) return Void{};
  Call call = call_;
  const Result<MigrationState> target = steps_.read_state(call, job.inode, *source.peer);
  if (!target && !is_absent(target.error().code)) return std::unexpected(target.error());
  if (!target || target->phase != Phase::migrating) return Void{};
  TRY_VOID(steps_.await_switch(call, job.inode, *source.peer, job.source));
  reached("migration: an earlier migration with a complete target is ended first");
  return raise(Errno::again, "an interrupted migration had to be ended first");
}

/// Checks under the locks that the file should and can migrate, and chooses the target. Returns an
/// outcome if the migration must not go on.
Result<std::optional<Migrator::Outcome>> Migrator::prepare(Job& job) {
  Call call = call_;
  const Child hashed = job.hashed[0];
  TRY(const Place place, linkto_.repair_locked(call, job.names[0], hashed, {}));
  if (!place.exists()) return Outcome{};
  if (place.stat.gfid != job.inode->gfid()) {
    const bool is_agreed = place.is_dir() || place.cached == hashed || place.has_linkto;
    if (is_agreed) TRY_VOID(drop_hidden_empty_file(job));
    return Outcome{};
  }
  if (place.cached != job.source) {
    TRY_VOID(drop_duplicate(job, *place.cached));
    return Outcome{};
  }
  // Migrating would remove the xattrs of a rename, which alone show which of two files counts.
  TRY_VOID(linkto_.check_no_stray(job.names[0], place));
  TRY_VOID(choose_target(job));
  job.target = policy_.target.value_or(job.target);
  if (job.target == job.source) {
    if (job.home != job.source) return skip(SkipReason::no_room, "no other subvolume has room");
    TRY_VOID(settle(job));
    return Outcome{};
  }
  // By name, because the parent directory shows which replicas have the right link count.
  Lookup look{.loc = job.names[0]};
  look.xdata.set_int(keys::posixlk_count, static_cast<std::int64_t>(0));
  look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
  look.xdata.set_int(DictKey(xattrs_.clone), static_cast<std::int64_t>(1));
  TRY(const Lookup::Reply now, at(job.source, call, look));
  job.stat = now.stat;
  job.is_clone = now.xdata.contains(xattrs_.clone);
  if (stays_as_clone(job, now))
    return skip(SkipReason::clone, "it shares its extents with another file");
  TRY(const bool is_ambiguous, has_ambiguous_mode(job));
  if (is_ambiguous) return skip(SkipReason::mode, "its own mode is one that indicates a migration");
  TRY(const std::vector<Loc> others,
      existing_names(job, job.source, recorded_names(now.xdata, job.names)));
  if (!others.empty()) {
    distrusts_nlink_ = true;
    return raise(Errno::again, "it has more names than its link count showed");
  }
  if (now.stat.nlink != job.names.size())
    return skip(
        now.stat.nlink > job.names.size() ? SkipReason::unknown_links : SkipReason::changing,
        fmt::format("it has {} hard links, and {} of them were found", now.stat.nlink,
                    job.names.size()));
  if (now.xdata.get_int(keys::posixlk_count).value_or(0) > 0) {
    // A lock delegation counts as a lock even if its holder has none. The test recalls it.
    Lk test{.fd = Fd::anonymous(job.inode, O_RDWR),
            .cmd = LockCmd::getlk,
            .flock = {.type = Flock::write}};
    TRY(const Lk::Reply conflict, at(job.source, call, test));
    if (conflict.flock.type != Flock::unlock)
      return skip(SkipReason::locked, "an application has locked it");
  }
  return space_objection(job, now.stat, job.target);
}

/// Whether an application has given the file S+T or the mode of a linkto file. Clients could not
/// tell when the migration of such a file is cancelled or over, and would lose writes.
/// Suspends; cost 0 for other modes, else 1 round trip
Result<bool> Migrator::has_ambiguous_mode(const Job& job) {
  if (phase_of(job.stat) == Phase::normal) return false;
  Call call = call_;
  TRY(const MigrationState state, steps_.read_state(call, job.inode, job.source));
  return state.phase == Phase::linkto
             ? !state.has_linkto_xattr
             : state.phase == Phase::migrating && !state.has_migration_xattrs();
}

/// A clone that migrates becomes a full copy. A migration that was interrupted is completed.
bool Migrator::stays_as_clone(const Job& job, const Lookup::Reply& source) const {
  const bool is_in_class = policy_.classes.empty() || policy_.classes[job.source];
  return job.is_clone && is_in_class && !policy_.moves_clones && !is_decommissioned_[job.source] &&
         phase_of(source.stat) == Phase::normal;
}

/// Sets the job's home and target. Suspends; cost as Placement::place_for
Result<Void> Migrator::choose_target(Job& job) {
  Call call = call_;
  TRY(const LayoutPtr layout, directories_.layout_of(call, job.name.parent));
  job.home = job.hashed[0];
  if (!policy_.classes.empty()) {
    const bool may_stay = policy_.only_between_classes && policy_.classes[job.source];
    job.target = job.home =
        may_stay ? job.source : placement_.home_of(job.name, job.hashed[0], policy_.classes);
    if (job.home == job.source && !is_decommissioned_[job.source]) return Void{};
  }
  TRY(job.target, placement_.place_for(call, job.name.parent, *layout, job.home));
  // A file that must leave may be too large for a subvolume that is above cluster.min-free-disk.
  const std::uint64_t bytes = job.stat.blocks * 512;
  if (is_decommissioned_[job.source] && placement_.space()[job.target].available_bytes < bytes)
    job.target = placement_.place_with_room(*layout, job.home, bytes).value_or(job.target);
  return Void{};
}

/// Removes what a migrator that died has left of a file that now belongs on its source: the state
/// of the source, and data in the linkto file on the hashed subvolume.
/// Suspends; cost 2 round trips, and up to 5 more if something is left
Result<Void> Migrator::settle(Job& job) {
  Call call = call_;
  const Child hashed = job.hashed[0];
  TRY(const MigrationState left, steps_.read_state(call, job.inode, job.source));
  if (hashed == job.source || !left.is_ordinary()) {
    TRY_VOID(check_last_target(job, left));
    TRY_VOID(restore_source(job, left, true));
    if (left.phase == Phase::normal && left.has_migration_xattrs())
      reached("migration: a rebalance removes the xattrs that a migration has left");
  }
  if (hashed == job.source) return Void{};
  TRY(const MigrationState linkto, steps_.read_state(call, job.inode, hashed));
  if (!linkto.is_linkto() || linkto.role != MigrationState::Role::disposable ||
      linkto.stat.size == 0)
    return Void{};
  Ftruncate empty{.fd = Fd::anonymous(job.inode, O_RDWR)};
  TRY_VOID(at(hashed, call, empty));
  return Void{};
}

std::optional<Migrator::Outcome> Migrator::space_objection(Job& job, const Iatt& stat,
                                                           Child target) const {
  const Space &from = placement_.space()[job.source], &to = placement_.space()[target];
  if (to.is_known && to.available_bytes < stat.blocks * 512)
    return skip(SkipReason::no_room, fmt::format("it does not fit on {}", child_name(target)));
  if (is_decommissioned_[job.source]) return std::nullopt;
  if (!policy_.classes.empty() && (!policy_.classes[target] || placement_.is_full(target)))
    return skip(SkipReason::no_room, "no subvolume of its class has room");
  if (policy_.even_to_fuller || !placement_.is_same_class(job.source, target)) return std::nullopt;
  if (!from.is_known || !to.is_known) return std::nullopt;
  const double bytes = static_cast<double>(stat.blocks) * 512;
  if (percent_left(to, -bytes) >= percent_left(from, bytes)) return std::nullopt;
  return skip(SkipReason::fuller, fmt::format("{} would have less space left than {}",
                                              child_name(target), child_name(job.source)));
}

Result<Migrator::Outcome> Migrator::migrate_locked(Job& job) {
  invariant(!job.file_lock->is_empty() && job.hashed.size() == job.names.size(),
            "a file migrates under its own lock and those of all its names");
  Result<std::optional<Outcome>> fast_path = migrate_small_file(job);
  if (!fast_path) {
    abandon(job, fast_path.error());
    return std::unexpected(fast_path.error());
  }
  if (*fast_path) return **std::move(fast_path);
  TRY(std::optional<Outcome> verdict, prepare(job));
  if (verdict) return *std::move(verdict);
  return job.stat.is_regular() ? migrate_regular(job) : migrate_special(job);
}

Result<Migrator::Outcome> Migrator::migrate_regular(Job& job) {
  if (Result<Void> begun = begin(job); !begun) {
    abandon(job, begun.error());
    return std::unexpected(begun.error());
  }
  if (Result<Void> copied = copy(job); !copied) {
    abandon(job, copied.error());
    return std::unexpected(copied.error());
  }
  Result<Outcome> outcome = switch_over(job);
  if (!outcome) abandon(job, outcome.error());
  return outcome;
}

/// Creates the names on the target and flags the source. Discards any data that an earlier
/// migration left on the target.
Result<Void> Migrator::begin(Job& job) {
  Call call = call_;
  TRY(MigrationState before, steps_.read_state(call, job.inode, job.source));
  if (before.phase == Phase::migrating && !before.has_migration_xattrs())
    return raise(Errno::opnotsupp,
                 "its mode has both the sticky and the set-group-id bit, which indicate a "
                 "migration; clear one of them");
  if (before.peer != job.target) TRY_VOID(check_last_target(job, before));
  for (const Loc& name : job.names)
    TRY_VOID(linkto_.make_linkto(call, name, job.target, job.source, job.stat));
  // A lock on the target excludes other migrators for as long as this process can write there.
  if (std::ranges::count(job.hashed, job.target) == 0)
    TRY_VOID(job.file_lock->lock_inode(job.target, job.inode, dht_keys::turn_domain, Flock::write));
  TRY_VOID(check_target(job, job.names.size()));
  Open open{.loc = Loc::of(job.inode), .flags = O_RDWR};
  TRY(const Open::Reply source, at(job.source, call, open));
  TRY(const Open::Reply target, at(job.target, call, open));
  job.ends = {.inode = job.inode,
              .source = job.source,
              .target = job.target,
              .from = source.fd,
              .to = target.fd};
  TRY_VOID(job.copy_lock.lock_inode(job.source, job.inode, dht_keys::copy_domain, Flock::write));
  // An earlier migration left S+T. Before the lock was granted, a client may have changed the mode
  // or ended that migration.
  if (before.phase == Phase::migrating) {
    TRY(before, steps_.read_state(call, job.inode, job.source));
  }
  if (before.phase == Phase::linkto)
    return raise(Errno::again, "a client finished the earlier migration");
  job.has_begun = true;
  // A migrator that died may have changed the mode of either end on only some bricks. So the source
  // is confirmed on all its bricks before the target is discarded. But a target to which clients
  // have not mirrored their changes is emptied before the source points to it.
  const bool has_followed = before.phase == Phase::migrating && before.peer == job.target;
  if (has_followed)
    reached("migration: an interrupted migration starts again with the same target");
  else if (before.phase == Phase::migrating)
    reached("migration: an interrupted migration starts again with another target");
  if (has_followed) TRY_VOID(begin_source(job, before));
  TRY_VOID(steps_.discard_copy(call, job.inode, job.target));
  Ftruncate empty{.fd = target.fd};
  TRY_VOID(at(job.target, call, empty));
  if (!has_followed) TRY_VOID(begin_source(job, before));
  job.copy_lock.release();
  return Void{};
}

/// Gives the source its xattrs and S+T, which shows clients the migration. The caller holds the
/// copy lock.
/// Suspends; cost 2 round trips, 1 more if a client changes the mode just then
Result<Void> Migrator::begin_source(Job& job, const MigrationState& before) {
  invariant(job.source != job.target, "the ends of a migration differ");
  invariant(job.has_begun && !job.copy_lock.is_empty(),
            "the source is flagged under the copy lock, and a failure undoes that");
  Call call = call_;
  // After an earlier attempt, only the move xattr has the file's own mode.
  const bool is_again = before.phase == Phase::migrating && before.is_ashlar_migration();
  const std::uint32_t mode = is_again ? before.mode : before.stat.mode & 07777;
  Setxattr set_state{.loc = Loc::of(job.inode)};
  set_state.dict.set_text(DictKey(xattrs_.linkto), child_name(job.target));
  set_state.dict.set_text(DictKey(xattrs_.move), MigrationState::encode_source(mode));
  TRY_VOID(at(job.source, call, set_state));
  TRY(const std::uint32_t was,
      steps_.exchange_mode(call, job.inode, job.source, before.stat.mode,
                           [](std::uint32_t now) { return now | migration_bits; }));
  const bool is_recorded = has_migration_bits(was);  // by a client's concurrent chmod
  if (is_again || is_recorded || (was & 07777) == mode) return Void{};
  set_state.dict.set_text(DictKey(xattrs_.move), MigrationState::encode_source(was));
  TRY_VOID(at(job.source, call, set_state));
  return Void{};
}

/// Makes the reads of the source return all changes whose clients have not seen S+T. The source
/// must have S+T, so that clients copy their later changes themselves.
///
/// An earlier write may have reached only some replicas so far. And a brick that has dropped data
/// after a failed write-back returns older data until a sync reveals the failure. After this sync
/// its set reads from other bricks, or the migration fails. Suspends; cost 1 request
Result<Void> Migrator::sync_source(Job& job) {
  const auto send = [&](auto op) -> Result<Void> {
    Call call = as_root(call_);
    op.xdata.set_int(cluster::await_changes_key, 1);
    TRY_VOID(at(job.source, call, op));
    return Void{};
  };
  const FdPtr& fd = job.ends.from;
  return options_.ensure_durability ? send(Fsync{.fd = fd}) : send(Fstat{.fd = fd});
}

/// Copies the data.
/// errors  again: a client cancelled the migration
Result<Void> Migrator::copy(Job& job) {
  invariant(job.has_begun, "data is copied only while clients can see the migration");
  Call call = call_;
  TRY_VOID(sync_source(job));
  for (std::uint64_t offset = 0;;) {
    job.copy_lock = LockSet(context_, call_);
    TRY_VOID(job.copy_lock.lock_inode(job.source, job.inode, dht_keys::copy_domain, Flock::write));
    TRY(const MigrationState now, steps_.read_state(call, job.inode, job.source));
    if (now.phase != Phase::migrating)
      return raise(Errno::again, "a client cancelled the migration");
    Seek seek{.fd = job.ends.from, .offset = offset, .what = SeekWhat::data};
    const Result<Seek::Reply> found = at(job.source, call, seek);
    if (found) offset = std::max(offset, found->offset);
    const bool is_done = offset >= now.stat.size || (!found && found.error() == Errno::nxio);
    if (!is_done) TRY_VOID(steps_.copy_range(call, job.ends, offset, offset + burst_bytes));
    if (!job.copied_size && (is_done || offset + burst_bytes >= now.stat.size))
      job.copied_size = now.stat.size;
    TRY_VOID(check_lock(job));
    job.copy_lock.release();
    if (is_done) break;
    offset += burst_bytes;
    if (policy_.pacer) policy_.pacer->pause();
  }
  // Most of the data reaches the disk now, while clients need not wait.
  return durability_.sync_file(call, job.ends.to, job.target);
}

/// Syncs the complete target and its names. Suspends; cost 1 round trip
Result<Void> Migrator::sync_target(Job& job) {
  Result<Void> names;
  Nursery nursery;
  nursery.spawn([&] { names = durability_.sync_directory(call_, job.name.parent, job.target); });
  const Result<Void> file = durability_.sync_file(call_, job.ends.to, job.target);
  nursery.join();
  return file ? names : file;
}

Result<Migrator::Outcome> Migrator::switch_over(Job& job) {
  Call call = call_;
  job.copy_lock = LockSet(context_, call_);
  TRY_VOID(job.copy_lock.lock_inode(job.source, job.inode, dht_keys::copy_domain, Flock::write));
  if (Result<Void> locked = block_posix_locks(job); !locked)
    return skip_if_locked(job, locked.error());
  TRY(const MigrationState seen, steps_.read_state(call, job.inode, job.source));
  // A client that has extended the file may not have copied its write yet. The target gets the
  // source's size, so readers would see a hole there.
  TRY_VOID(steps_.copy_range(call, job.ends, job.copied_size.value_or(0), seen.stat.size));
  TRY_VOID(complete_target(job, seen));
  return swap_ends(job, seen);
}

/// Takes a POSIX lock on the whole source, so that no application gets a lock that would be left
/// behind.
/// errors  again, acces: an application holds a lock, which keeps the file where it is. Suspends;
///         cost 1 round trip
Result<Void> Migrator::block_posix_locks(Job& job) {
  job.lock_call.lk_owner = LkOwner::from_number(lane().random());
  Lk everything{.fd = job.ends.from, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}};
  everything.flock.lk_owner = job.lock_call.lk_owner;
  TRY_VOID(at(job.source, job.lock_call, everything));
  job.blocks_posix_locks = true;
  return Void{};
}

Result<Migrator::Outcome> Migrator::skip_if_locked(Job& job, const Error& refusal) {
  if (refusal != Errno::again && refusal != Errno::acces) return std::unexpected(refusal);
  abandon(job, refusal);
  return skip(SkipReason::locked, "an application has locked it");
}

void Migrator::unblock_posix_locks(Job& job) {
  if (!std::exchange(job.blocks_posix_locks, false)) return;
  Lk everything{.fd = job.ends.from, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}};
  everything.flock.lk_owner = job.lock_call.lk_owner;
  if (auto done = at(job.source, job.lock_call, everything); !done && !is_absent(done.error().code))
    log_.warning("<gfid:{}>: cannot release the POSIX lock on {}: {}", job.inode->gfid().text(),
                 child_name(job.source), describe(done.error()));
}

/// errors  again: the copy lock was lost, so this process may have overwritten a client's newer
///         data on the target
Result<Void> Migrator::check_lock(const Job& job) {
  invariant(!job.copy_lock.is_empty(), "the migrator changes the target under the copy lock");
  if (job.copy_lock.is_lost()) {
    reached("migration: the migrator notices that its copy lock is lost");
    return raise(Errno::again, "the copy lock was lost with the connection to the source");
  }
  return Void{};
}

/// Both ends are complete and have S+T. Retires and removes the source, and makes the target the
/// file.
/// seen  the state of the source when the target was completed
/// Suspends; cost 9 round trips
Result<Migrator::Outcome> Migrator::swap_ends(Job& job, const MigrationState& seen) {
  invariant(is_unchanged_source(job, seen), "only a source that points to its target is retired");
  invariant(job.blocks_posix_locks, "no POSIX lock is granted while the ends are swapped");
  Call call = call_;
  TRY_VOID(sync_target(job));
  TRY_VOID(check_lock(job));
  Fsetattr leave{.fd = job.ends.from, .stbuf = seen.stat, .valid = setattr_valid::mode};
  leave.stbuf.mode = S_IFREG | linkto_bits;
  Result<Fsetattr::Reply> left = at(job.source, call, leave);
  if (left && phase_of(left->prestat) == Phase::linkto)
    left = raise(Errno::again);  // it was sent twice
  if (!left) {
    // The state of the source before and after the request is unknown. Leave both ends as if this
    // process had died.
    reached("migration: nothing is undone because the mode of the source is unknown");
    job.has_begun = false;
    unblock_posix_locks(job);
    return std::unexpected(left.error());
  }
  // A client that changed the size, the mode or the link count just before knows only the source.
  // It repeats any other change on the target.
  const bool has_grown = left->prestat.size != seen.stat.size;
  if (has_grown || phase_of(left->prestat) != Phase::migrating ||
      left->poststat.nlink != job.names.size()) {
    TRY_VOID(roll_back_source(job, left->prestat));
    if (has_grown) return raise(Errno::again, "a client changed its size during the migration");
    return skip(SkipReason::changing, "its mode or link count changed during the migration");
  }
  job.has_begun = false;  // there is no way back
  // Before the target takes changes: a source that came back after a power loss would lack them.
  Result<Void> retired = steps_.set_disposable(call, job.inode, job.source);
  if (retired) retired = durability_.sync_file(call, job.ends.from, job.source);
  if (!retired && !is_absent(retired.error().code)) return std::unexpected(retired.error());
  MigrationState target = seen;
  // The request may have waited for a reconnect, and a client may have changed the mode meanwhile.
  if (job.copy_lock.is_lost()) {
    TRY(target, steps_.read_state(call, job.inode, job.target));
  }
  const Result<Void> repaired = steps_.finish_target(call, job.inode, job.target, target);
  unblock_posix_locks(job);
  // If the target is gone, a client has removed the file. After another error, the next client that
  // changes the file ends the migration.
  if (!repaired && !is_absent(repaired.error().code)) return std::unexpected(repaired.error());
  remove_source(job);
  cache_location(seen.stat, job.target);
  return Outcome{.verdict = Verdict::moved, .bytes = seen.stat.size};
}

bool Migrator::is_unchanged_source(const Job& job, const MigrationState& source) {
  return source.is_active_source() && source.peer == job.target &&
         source.stat.nlink == job.names.size();
}

/// Turns the source, which has just become a linkto file, back into the file with the attributes
/// `before`. One end is complete at every instant, in case this process dies. Suspends
Result<Void> Migrator::roll_back_source(Job& job, const Iatt& before) {
  Call call = call_;
  const bool has_name = before.nlink > 0;
  Setattr back{.loc = Loc::of(job.inode), .stbuf = before, .valid = setattr_valid::mode};
  back.stbuf.mode |= migration_bits;
  if (has_name) TRY_VOID(at(job.source, call, back));
  if (phase_of(before) != Phase::migrating) job.new_bits = before.mode & migration_bits;
  abandon(job, Error(Errno::again, name()));
  return Void{};
}

/// Copies the size, owner, xattrs, times and mode. The target then shows that it is complete, and a
/// client that finds it waits for the switch.
/// errors  again: the source or one of its names has changed
Result<Void> Migrator::complete_target(Job& job, const MigrationState& seen) {
  invariant(!job.copy_lock.is_empty(), "the target is completed under the copy lock");
  Call call = call_;
  if (!is_unchanged_source(job, seen))
    return raise(Errno::again, "a client changed its mode or link count");
  for (const Loc& name : job.names) {
    Lookup look{.loc = name};
    TRY(const Lookup::Reply there, at(job.target, call, look));
    if (there.stat.gfid != job.inode->gfid() || phase_of(there.stat) != Phase::linkto)
      return raise(Errno::again, "another process changed the name on the target");
  }
  Ftruncate cut{.fd = job.ends.to, .offset = seen.stat.size};
  TRY_VOID(at(job.target, call, cut));
  Setattr attributes{.loc = Loc::of(job.inode),
                     .stbuf = seen.stat,
                     .valid = setattr_valid::uid | setattr_valid::gid};
  TRY_VOID(at(job.target, call, attributes));
  TRY_VOID(copy_xattrs(job, false));  // after the chown, which clears capabilities
  // A journal can commit the move xattr before the data.
  TRY_VOID(durability_.sync_file(call, job.ends.to, job.target));
  Setxattr set_state{.loc = Loc::of(job.inode)};
  set_state.dict.set_text(DictKey(xattrs_.move),
                          MigrationState::encode_target(seen.mode, seen.stat.size));
  TRY_VOID(at(job.target, call, set_state));
  // The ctime goes first and alone: a brick that sees a new ctime sets the other times to it.
  attributes.valid = setattr_valid::ctime;
  TRY_VOID(at(job.target, call, attributes));
  attributes.valid = setattr_valid::mode | setattr_valid::atime | setattr_valid::mtime;
  TRY_VOID(at(job.target, call, attributes));
  // A brick accepts no ACL on a file with the linkto mode.
  return copy_xattrs(job, true);
}

Result<Dict> Migrator::xattrs_at(Job& job, Child child) {
  Call call = call_;
  call.pid = pids::self_heal;  // ordinary callers do not see all of it
  Getxattr list{.loc = Loc::of(job.inode)};
  TRY(Getxattr::Reply reply, at(child, call, list));
  return std::move(reply.dict);
}

/// Makes the target's ACLs, or its other xattrs, equal to the source's. ACLs change the mode, so
/// they are copied separately and last.
Result<Void> Migrator::copy_xattrs(Job& job, bool acls) {
  Call call = call_;
  TRY(const Dict source, xattrs_at(job, job.source));
  TRY(const Dict target, xattrs_at(job, job.target));
  const auto is_meant = [&](std::string_view name) {
    return !is_local_xattr(name) && is_acl_xattr(name) == acls;
  };
  Setxattr set{.loc = Loc::of(job.inode)};
  for (const auto& [key, value] : source)
    if (is_meant(key.text())) set.dict.set(key, value);
  if (!set.dict.empty()) TRY_VOID(at(job.target, call, set));
  for (const auto& [key, value] : target) {
    if (!is_meant(key.text()) || source.contains(key.text())) continue;
    Removexattr drop{.loc = Loc::of(job.inode), .name_ = std::string(key.text())};
    if (auto dropped = at(job.target, call, drop); !dropped && dropped.error() != Errno::nodata)
      return std::unexpected(dropped.error());
  }
  return Void{};
}

/// Removes the source's names. A name that hashes to the source stays as a linkto file.
void Migrator::remove_source(Job& job) {
  invariant(!job.has_begun, "the source is removed only when the migration cannot be undone");
  Call call = call_;
  job.copy_lock.release();
  bool is_left = false;
  for (std::size_t i = 0; i < job.names.size(); ++i) {
    if (job.hashed[i] == job.source) {
      is_left = true;
      continue;
    }
    Result<Void> removed = linkto_.remove_linkto(call, job.names[i], job.source, true);
    if (!removed)
      log_.warning("{}: cannot remove the migrated source from {}: {}", describe(job.names[i]),
                   child_name(job.source), describe(removed.error()));
    if (job.hashed[i] == job.target) continue;
    if (auto repaired = linkto_.repair_locked(call, job.names[i], job.hashed[i], {}); !repaired)
      log_.warning("{}: cannot repair its linkto file: {}; the next lookup repairs it",
                   describe(job.names[i]), describe(repaired.error()));
  }
  if (!is_left) return;
  Removexattr unmark{.loc = Loc::of(job.inode), .name_ = xattrs_.clone};
  // If the xattr stays and the file returns here, a later rebalance merely skips it.
  if (job.is_clone) (void)at(job.source, call, unmark);
  Ftruncate empty{.fd = job.ends.from};
  // It stays disposable, because a client with an old fd can still write to it.
  if (!at(job.source, call, empty))
    log_.info("<gfid:{}>: cannot truncate the migrated source on {}; it still uses disk space",
              job.inode->gfid().text(), child_name(job.source));
}

/// Gives the source its own mode again, then removes its xattrs. The mode is written even if it
/// looks right: some replicas may still have S+T, which would count as the file's own mode once the
/// xattrs are gone.
/// Suspends; cost 1 to 3 round trips
Result<Void> Migrator::restore_source(Job& job, const MigrationState& source, bool drops_xattrs) {
  Call call = call_;
  if (source.has_migration_xattrs()) {
    const std::uint32_t bits = job.new_bits.value_or(source.mode & migration_bits);
    TRY_VOID(steps_.exchange_mode(call, job.inode, job.source, source.stat.mode,
                                  [&](std::uint32_t now) { return restore_own_bits(now, bits); }));
    // The target may still be complete, and must not win after a power loss here.
    if (!drops_xattrs) return durability_.sync_file(call, job.inode, job.source);
  }
  if (!drops_xattrs) return Void{};
  return steps_.drop_migration_xattrs(call, job.inode, job.source);
}

/// Makes the source the file again and the target a linkto file. A client with a fop in progress
/// finds one of the two. If a step fails, clients continue and the next migration repairs it.
void Migrator::abandon(Job& job, const Error& why) {
  Call call = call_;
  log_.debug("{}: not migrated: {}", describe(job.name), describe(why));
  unblock_posix_locks(job);
  if (!job.has_begun) return;
  const auto check = [&](const auto& outcome, const char* what) {
    const bool is_done =
        outcome || is_absent(outcome.error().code) || outcome.error() == Errno::nodata;
    if (!is_done)
      log_.warning("{}: after an abandoned migration, cannot {}: {}", describe(job.name), what,
                   describe(outcome.error()));
    return is_done;
  };
  LockSet own(context_, call_);
  const bool is_lost = job.file_lock->is_lost();
  if (is_lost) job.copy_lock.release();
  if (job.copy_lock.is_empty())
    check(own.lock_inode(job.source, job.inode, dht_keys::copy_domain, Flock::write),
          "lock the source");
  const Result<MigrationState> source = steps_.read_state(call, job.inode, job.source);
  bool is_unsure =
      source ? source->phase == Phase::linkto : is_lost || !is_absent(source.error().code);
  if (source && !is_unsure)
    is_unsure =
        !check(steps_.confirm_source(call, job.inode, job.source, *source), "confirm the source");
  if (is_unsure) {
    // The target may be the only copy: after the locks were lost, a client may have finished the
    // migration and removed the source. Leave both ends as if this process had died.
    job.has_begun = false;
    job.copy_lock.release();
    return;
  }
  reached("migration: the migrator gives up and discards the target");
  const bool is_undone =
      check(steps_.discard_copy(call, job.inode, job.target), "make the target a linkto file");
  if (is_undone && job.ends.to) {  // a target that counts as complete must have the data
    Ftruncate empty{.fd = job.ends.to};
    check(at(job.target, call, empty), "empty the target");
  }
  // A target that is still complete would bring the file back after an unlink. The source then
  // keeps its xattrs, which lead the unlink to the target.
  if (source) check(restore_source(job, *source, is_undone), "restore the source");
  job.has_begun = false;
  job.ends = {};
  for (std::size_t i = 0; i < job.names.size(); ++i)
    if (job.hashed[i] != job.target)
      check(linkto_.remove_linkto(call, job.names[i], job.target, true), "remove a linkto file");
  job.copy_lock.release();
}

}  // namespace ashlar::distribute
