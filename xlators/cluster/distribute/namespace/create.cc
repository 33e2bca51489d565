// Create, put, mknod, symlink and mkdir.
//
// The hashed subvolume creates a file in one step without a lock; of two clients, one gets EEXIST
// from the brick. The request carries the parent's range, so that the brick can refuse it if the
// layout has changed. GlusterFS's bricks check that only for create, so the other fops also read
// the range in parallel (`at_checked`).
//
// If the hashed subvolume is full, the client creates a linkto file there and the data elsewhere,
// under the namespace lock. The linkto file comes first, so that lookups can always find the data.
// A client that dies in between leaves a stale linkto file, which the next lookup removes.
#include "xlators/cluster/distribute/namespace/create.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "protocol/cluster/shard_directory.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

/// Makes the brick create the name only if the parent has this range in `xattr`. A namespace lock
/// does not ensure that, because the request is resent if the lock's connection breaks.
void expect_range(Dict& xdata, const std::string& xattr, const Range& range) {
  xdata.set_bytes(create_keys::parent_xattr, xattr + '\0' + range.bytes());
}

/// Whether the copy of a new directory was not created because its lock was lost, or because an
/// earlier directory of this name is in the way, whose entries heal must keep.
bool awaits_heal(const Result<Mkdir::Reply>& made) {
  return !made && (made.error() == Errno::exist || made.error().xdata.contains(lost_locks_key));
}

}  // namespace

template <class F>
Result<typename F::Reply> CreateFops::make(Call& call, F& op, std::optional<Child> chosen) {
  if (!op.loc.parent) return raise(Errno::inval);
  for (int attempt = 0; attempt < retry_limits::create; ++attempt) {
    TRY(const LayoutPtr layout, directories_.complete_layout(call, op.loc.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, op.loc.name));
    TRY(Child target, home_of_new_file(call, op.loc, op.xdata, *layout, hashed));
    if constexpr (!std::same_as<F, Symlink>) {
      TRY(target, placement_.place_new_file(call, op.loc.parent, *layout, target));
    }
    target = chosen.value_or(target);
    // The linkto file gets its owner from the separate steps.
    if (std::same_as<F, Put> && target != hashed)
      return raise(Errno::opnotsupp, "the file does not go to its hashed subvolume");
    F copy = op;
    if constexpr (std::same_as<F, Mknod>) copy.xdata.erase(class_keys::beside);
    Result<typename F::Reply> made =
        target == hashed
            ? make_at(call, copy, hashed, *layout)
            : restart_if_locks_lost([&] { return make_elsewhere(call, copy, target); });
    bool is_taken = !made && made.error() == Errno::exist;
    if (!made && is_stale_layout(made.error())) {
      // Another client may have created the name under the other layout.
      TRY_VOID(directories_.refresh_layout(call, op.loc.parent));
      is_taken = true;
    }
    // Without O_EXCL a brick opens whatever has the name, even a linkto file. The file may also
    // have migrated before a resent request reached the brick.
    if constexpr (AnyOf<F, Create, Mknod>)
      is_taken |= made && phase_of(made->stat) == Phase::linkto;
    if (!is_taken) {
      if (!made) return made;
      cache_location(made->stat, target);
      if (state_of(*op.loc.parent).is_unsynced)
        state_of(*inodes().intern(made->stat)).unsynced_parent = op.loc.pargfid();
      hints_.record(op.loc, target == hashed ? NameHints::Kind::at_hashed : NameHints::Kind::linked,
                    made->stat.gfid);
      if constexpr (std::same_as<F, Create>) migration_.record_first_fd(made->fd, target);
      if constexpr (std::same_as<F, Put>)
        if (!op.data.empty()) migration_.record_write(*inodes().intern(made->stat), target);
      normalise(made->preparent);
      normalise(made->postparent);
      return made;
    }
    made = raise(Errno::exist);
    TRY(const Place place, lookup_.find(call, op.loc, {}));
    if (!place.exists()) continue;  // it was a stale linkto file, or is gone
    // The brick created the file before the connection was lost, and the file has migrated since.
    const bool is_own = place.stat.gfid == op.xdata.get_gfid(keys::gfid_req);
    if constexpr (std::same_as<F, Create>) {
      if (is_own || !(op.flags & O_EXCL)) return open_existing(call, op, place);
    } else if (is_own) {
      return EntryReply{
          .stat = place.stat, .preparent = place.postparent, .postparent = place.postparent};
    }
    return made;
  }
  return raise(Errno::io, fmt::format("{}: the name or the layout of its directory changed during "
                                      "each of {} attempts to create it",
                                      describe(op.loc), retry_limits::create));
}

/// The hashed subvolume of the name that the caller is going to give the new file, if it is known.
/// Suspends; cost 0, or 1 round trip for the layout of that directory
std::optional<Child> CreateFops::future_child(Call& call, const Dict& xdata,
                                              const Layout& current) {
  const std::optional<Gfid> parent = xdata.get_gfid(georep::keys::future_parent);
  const std::optional<std::string_view> entry = xdata.get_bytes(georep::keys::future_name);
  if (!parent || !entry) return std::nullopt;
  const Result<LayoutPtr> layout = directories_.layout_of(call, inodes().intern(*parent, S_IFDIR));
  if (!layout) return std::nullopt;  // any subvolume is correct, and this one only saves a linkto
  const std::optional<Child> child = (*layout)->child_at(rules_.hash(*entry));
  if (!child || current[*child].presence != Presence::present) return std::nullopt;
  return placement_.classes_of(*parent, **layout)[*child] ? child : std::nullopt;
}

/// Where a new file belongs, regardless of free space.
/// errors  those of home_in, and of the lookup of the file whose class it is to have
/// Suspends; cost 0, or 1 round trip if this client does not know where that file is
Result<Child> CreateFops::home_of_new_file(Call& call, const Loc& loc, const Dict& xdata,
                                           const Layout& layout, Child hashed) {
  const StorageClasses& classes = placement_.classes();
  if (const std::optional<Gfid> neighbor = xdata.get_gfid(class_keys::beside)) {
    const Result<Child> there = lookup_.cached_of(call, inodes().intern(*neighbor));
    if (there) return home_in(call, loc, layout, hashed, classes.of(*there));
    if (classes.differ_in_redundancy() && !is_absent(there.error().code)) return there;
  }
  if (const std::optional<Child> future = future_child(call, xdata, layout)) return *future;
  if (!classes.differ_in_redundancy()) return hashed;
  return home_in(call, loc, layout, hashed, placement_.classes_of(loc.pargfid(), layout));
}

/// The subvolume for a new file of `classes`. If its own cannot be used, any other with enough
/// redundancy is correct too, and a run moves the file later.
/// errors  notconn: all of those are down. Suspends; cost as Placement::refresh_space
Result<Child> CreateFops::home_in(Call& call, const Loc& loc, const Layout& layout, Child hashed,
                                  const ClassSet& classes) {
  if (classes[hashed]) return hashed;
  placement_.refresh_space(call, loc.parent);
  const StorageClasses& known = placement_.classes();
  const ClassSet safe = known.with_at_least(known.redundancy_of(classes));
  const auto is_usable = [&](Child child) {
    return safe[child] && is_up_[child] && layout[child].presence == Presence::present;
  };
  if (const Child home = placement_.home_of(loc, hashed, classes); is_usable(home)) return home;
  if (safe[hashed]) return hashed;
  if (const auto other = std::ranges::find_if(all_, is_usable); other != all_.end()) return *other;
  return raise(
      Errno::notconn,
      fmt::format("{}: no subvolume with the redundancy of class {} is up; start its bricks",
                  describe(loc), known.text(classes)));
}

/// Makes the brick create the name only if the parent still has this range.
void CreateFops::demand_range(Dict& xdata, const Range& range) const {
  xdata.set_text(keys::preop_parent_key, xattrs_.layout);
  xdata.set_bytes(DictKey(xattrs_.layout), range.bytes());
}

/// cost  1 round trip
template <class F>
Result<typename F::Reply> CreateFops::make_at(Call& call, F& op, Child hashed,
                                              const Layout& layout) {
  if constexpr (AnyOf<F, Create, Put>) {
    demand_range(op.xdata, layout[hashed].range);
    Result<typename F::Reply> reply = at(hashed, call, op);
    if (reply && reply->xdata.contains(keys::preop_check_failed)) place_anew(call, op.loc);
    return reply;
  } else {
    return at_checked(hashed, call, op, op.loc, layout[hashed].range);
  }
}

/// Locks a name that is to be created. In the common case no other client holds a lock, and no
/// subvolume has anything under the name. The locks then share one round trip, and so do the
/// lookups of the name and of its layout.
/// errors  exist · those of NameLocks::lock_names. Suspends; cost 2 round trips, otherwise 3 more
Result<NamespaceLock> CreateFops::lock_free_name(Call& call, const Loc& loc) {
  const std::vector names = {Loc::of(loc.parent, loc.name)};
  const bool are_all_up = std::ranges::count(is_up_, false) == 0;
  if (auto lock = are_all_up ? name_locks_.try_lock(call, names, {}) : raise(Errno::notconn)) {
    bool is_current = false;
    Nursery nursery;
    nursery.spawn([&] { is_current = name_locks_.has_current_ranges(*lock, names); });
    const bool is_free = evaluator_.is_nowhere(ask_all(lock->call, names[0], with_own_keys({})));
    nursery.join();
    if (is_current && is_free && check_locks(lock->call)) {
      reached("distribute: a new name takes all its locks at once");
      return lock;
    }
  }
  TRY(NamespaceLock lock, name_locks_.lock_names(call, names));
  TRY(const Place place, linkto_.repair_locked(lock.call, loc, lock.hashed[0], {}));
  if (place.exists()) return raise(Errno::exist);
  return lock;
}

template <class F>
Result<typename F::Reply> CreateFops::make_elsewhere(Call& call, F& op, Child target) {
  const Iatt file{.gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null()),
                  .uid = call.uid,
                  .gid = call.gid,
                  .mode = S_IFREG};
  if (file.gfid.is_null())
    return raise(Errno::inval, "the request to create a file has no gfid-req");
  TRY(NamespaceLock lock, lock_free_name(call, op.loc));
  if (target == lock.hashed[0]) {
    F checked = op;
    expect_range(checked.xdata, xattrs_.layout, lock.ranges[0]);
    return at(target, call, checked);
  }
  TRY_VOID(linkto_.make_linkto(lock.call, op.loc, lock.hashed[0], target, file));
  // An fsync of the file will not reach its linkto file, without which a lookup may miss it.
  const Result<Void> synced = durability_.sync_new_name(call, op.loc, file.gfid, lock.hashed[0]);
  Result<typename F::Reply> made = synced ? at(target, call, op) : std::unexpected(synced.error());
  // If the file may exist, the linkto file keeps its name from being created a second time.
  if (!made && (!synced || !may_have_happened(made.error())))
    if (Result<Void> undone = linkto_.remove_linkto(lock.call, op.loc, lock.hashed[0], true);
        !undone)
      log_.warning(
          "{}: cannot remove the linkto file of a failed {}: {}; the next lookup removes it",
          describe(op.loc), F::name, describe(undone.error()));
  if (!made) return made;
  // Without O_EXCL, the brick has opened the file of a client that took the name meanwhile.
  if (lock.locks.is_lost() && made->stat.gfid != file.gfid) return raise(Errno::exist);
  TRY_VOID(linkto_.confirm_name(call, op.loc, lock,
                                {LinktoRepair::NewName::Origin::create, target, file.gfid}));
  return made;
}

Result<Create::Reply> CreateFops::open_existing(Call& call, Create& op, const Place& place) {
  if (place.stat.is_dir()) return raise(Errno::isdir);
  cache_location(place.stat, *place.cached);
  Open open{.loc = Loc::of(inodes().intern(place.stat)), .flags = op.flags & ~O_CREAT};
  TRY(Open::Reply opened, xlator().fop(call, open));
  Fstat ask{.fd = opened.fd};
  TRY(const Fstat::Reply now, xlator().fop(call, ask));
  return Create::Reply{.fd = std::move(opened.fd),
                       .stat = now.stat,
                       .preparent = place.postparent,
                       .postparent = place.postparent};
}

/// The layout changed while the name was created by the old one, so the rebalance may have missed
/// the name. Gives it its linkto file.
/// Suspends; cost 5 round trips
void CreateFops::place_anew(Call& call, const Loc& loc) {
  const Result<LayoutPtr> refreshed = directories_.refresh_layout(call, loc.parent);
  const Result<Place> repaired = linkto_.repair(call, Loc::of(loc.parent, loc.name), {});
  if (!refreshed || !repaired)
    log_.warning("{}: the layout changed, and its linkto file cannot be created: {}", describe(loc),
                 describe(refreshed ? repaired.error() : refreshed.error()));
}

/// Sends the request to the hashed subvolume, and checks in parallel that the layout still hashes
/// the name there.
/// Suspends; cost 1 round trip
template <class F>
Result<typename F::Reply> CreateFops::at_checked(Child hashed, Call& call, F& op, const Loc& loc,
                                                 const Range& range) {
  Result<bool> is_current = true;
  Nursery nursery;
  nursery.spawn([&] { is_current = directories_.has_range(call, loc.parent, hashed, range); });
  Call own = call;
  expect_range(op.xdata, xattrs_.layout, range);
  Result<typename F::Reply> reply = at(hashed, own, op);
  nursery.join();
  // A subvolume that cannot report its range did not create the name either.
  if (!reply) return reply;
  const bool is_old = is_current && !*is_current;
  if (is_old || reply->xdata.contains(keys::preop_check_failed)) place_anew(call, loc);
  return reply;
}

template Result<Link::Reply> CreateFops::at_checked(Child, Call&, Link&, const Loc&, const Range&);
template Result<Rename::Reply> CreateFops::at_checked(Child, Call&, Rename&, const Loc&,
                                                      const Range&);
template Result<Create::Reply> CreateFops::make(Call&, Create&, std::optional<Child>);
template Result<Put::Reply> CreateFops::make(Call&, Put&, std::optional<Child>);
template Result<Mknod::Reply> CreateFops::make(Call&, Mknod&, std::optional<Child>);
template Result<Symlink::Reply> CreateFops::make(Call&, Symlink&, std::optional<Child>);

// --- mkdir --------------------------------------------------------------------------------------

Result<Mkdir::Reply> CreateFops::fop(Call& call, Mkdir& op) {
  if (!op.loc.parent) return raise(Errno::inval);
  placement_.refresh_space(call, op.loc.parent);
  for (int attempt = 0; attempt < retry_limits::create; ++attempt) {
    Result<Mkdir::Reply> made = restart_if_locks_lost([&]() -> Result<Mkdir::Reply> {
      TRY(NamespaceLock lock, name_locks_.lock_names(call, {op.loc}));
      // A file that the earlier ranges have placed since the caller's lookup has no linkto file.
      if (state_of(*op.loc.parent).layout->commit() == Range::changed) {
        TRY(const Place found, linkto_.repair_locked(lock.call, op.loc, lock.hashed[0], {}));
        if (found.exists() && !found.is_dir()) return raise(Errno::exist);
      }
      return make_directory(call, op, lock);
    });
    if (!made && is_stale_layout(made.error())) continue;  // the next lock reads the new ranges
    if (made || made.error() != Errno::exist) return made;
    TRY(const Place place, lookup_.find(call, op.loc, {}));
    if (place.exists()) return made;
  }
  return raise(Errno::io, fmt::format("mkdir {}: the name changed during each of {} attempts",
                                      describe(op.loc), retry_limits::create));
}

/// Divides a new directory among the classes of its parent, whose layout the caller's namespace
/// lock has read and keeps current. Returns false if no subvolume with enough redundancy is up.
bool CreateFops::assign_new_ranges(Layout& layout, Inode& parent, const Gfid& gfid,
                                   std::uint32_t commit) {
  placement_.exclude_unusable(layout);
  placement_.exclude_other_classes(layout, placement_.classes_of(gfid, *state_of(parent).layout));
  assign_ranges(layout, placement_.assignment_for(gfid, commit));
  return std::ranges::any_of(all_, [&](Child child) { return layout[child].range.takes_part(); });
}

void CreateFops::cache_new_directory(const Loc& loc, Inode& inode, Layout& layout, Child hashed) {
  for (const Child child : all_)
    if (layout[child].presence == Presence::excluded ||
        layout[child].presence == Presence::no_space)
      layout[child].presence = Presence::present;
  InodeState& state = state_of(inode);
  state.learn(layout);
  state.has_later_commit = true;  // nothing was here before
  state.mds = hashed;
  state.is_unsynced = true;
  hints_.record(loc, NameHints::Kind::directory);
}

/// Creates the copies that a mkdir has left out. Suspends; cost that of heal
void CreateFops::complete_directory(Call& call, const Loc& loc, const Gfid& gfid) {
  const Result<DirectoryView> healed = heal_.heal_one(call, Loc::of(loc.parent, loc.name), gfid);
  if (healed)
    directories_.cache_view(*healed);
  else
    log_.warning("{}: cannot complete the new directory: {}; the next lookup heals it",
                 describe(loc), describe(healed.error()));
}

/// Once the hashed subvolume has its copy, the directory exists. If the lock is lost after that,
/// heal creates the other copies under a new one.
Result<Mkdir::Reply> CreateFops::make_directory(Call& call, Mkdir& op, NamespaceLock& lock) {
  TRY_VOID(check_locks(lock.call));
  const Child hashed = lock.hashed[0];
  const Gfid gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  if (gfid.is_null())
    return raise(Errno::inval, "the request to create a directory has no gfid-req");
  Layout layout(all_.size());
  for (const Child child : all_)
    layout[child].presence = is_up_[child] ? Presence::no_range : Presence::down;
  if (!assign_new_ranges(layout, *op.loc.parent, gfid, commit_for_new_directory()))
    return raise(Errno::notconn, describe(op.loc) + ": its class is down; start its bricks");
  auto copy_for = [&](Child child) {
    Mkdir copy = op;
    copy.xdata.set_bytes(DictKey(xattrs_.layout), layout[child].range.bytes());
    return copy;
  };
  Mkdir first = copy_for(hashed);
  first.xdata.set_bytes(DictKey(xattrs_.mds), std::string(4, '\0'));
  // For a subdirectory mount, the bricks create the directory of shards in another parent.
  if (gfid != shard::directory_gfid) expect_range(first.xdata, xattrs_.layout, lock.ranges[0]);
  Call own = call;
  TRY(Mkdir::Reply made, at(hashed, own, first));
  const std::vector<Child> others = others_than(hashed);
  const Answers<Mkdir> answers = parallel(
      others, [&](Child child) { return heal_.make_next_copy(lock.call, copy_for(child), child); });
  layout[hashed].presence = Presence::present;
  bool is_complete = true, is_sure = true;
  for (std::size_t i = 0; i < others.size(); ++i) {
    Layout::Entry& entry = layout[others[i]];
    const bool has_failed = !answers[i] && answers[i].error() != Errno::exist;
    // A subvolume that may have created its copy keeps its range, so that range must not be given
    // to others.
    if (has_failed && entry.range.takes_part()) {
      is_complete = false;
      is_sure = is_sure && !may_have_happened(answers[i].error());
    }
    if (has_failed)
      log_.warning("{}: mkdir failed on {}: {}; the next lookup heals it", describe(op.loc),
                   child_name(others[i]), describe(answers[i].error()));
    entry.presence = has_failed ? Presence::down : Presence::present;
    if (answers[i]) merge_copy(made.stat, answers[i]->stat);
  }
  const InodePtr inode = inodes().intern(made.stat);
  if (!is_complete && is_sure) {
    // Every name needs a subvolume: divide the hash space among those that have the directory.
    layout.drop_ranges();
    assign_new_ranges(layout, *op.loc.parent, gfid, Range::no_commit);
    std::vector<Child> copies;
    for (const Child child : all_)
      if (layout[child].presence != Presence::down) copies.push_back(child);
    Call root = as_root(lock.call);
    const Answers<Setxattr> written = at_some<Setxattr>(copies, root, [&](Child child) {
      return directories_.range_write(inode, layout[child].range);
    });
    for (std::size_t i = 0; i < copies.size(); ++i)
      layout[copies[i]].presence = written[i] ? Presence::present : Presence::down;
  }
  cache_new_directory(op.loc, *inode, layout, hashed);
  if (std::ranges::any_of(answers, awaits_heal)) {
    lock.locks.release();
    complete_directory(call, op.loc, gfid);
  }
  normalise(made.stat);
  normalise(made.preparent);
  normalise(made.postparent);
  return made;
}

}  // namespace ashlar::distribute
