// Locks on subvolumes, and the one helper that holds names (spec/cluster.md §2.10).
#include "xlators/cluster/distribute/namespace/lock_set.h"

#include <algorithm>
#include <tuple>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {

LockSet::LockSet(Distribute& owner, const Call& call)
    : owner_(&owner), call_(Distribute::as_root(call)) {
  call_.lk_owner = LkOwner::from_number(owner.lane().random());
}

Result<Void> LockSet::lock_inode(Child child, const InodePtr& inode, const char* domain,
                                 std::uint32_t type) {
  Inodelk op{.loc = Loc::of(inode),
             .volume = domain,
             .cmd = LockCmd::setlkw,
             .flock = {.type = type, .lk_owner = call_.lk_owner}};
  const std::uint64_t connection = owner_->connections_[child];
  TRY_VOID(owner_->at(child, call_, op));
  held_.push_back({child, inode, domain, {}, type, false, connection});
  return Void{};
}

Result<Void> LockSet::lock_entry(Child child, const InodePtr& parent, const std::string& name) {
  Entrylk op{.loc = Loc::of(parent),
             .volume = words::entry_domain,
             .basename = name,
             .cmd = EntrylkCmd::lock,
             .type = EntrylkType::write};
  const LocalNames::Name local(child, parent->gfid(), name);
  owner_->names_in_use_.take(local);
  const std::uint64_t connection = owner_->connections_[child];
  if (auto locked = owner_->at(child, call_, op); !locked) {
    owner_->names_in_use_.free(local);
    return std::unexpected(std::move(locked).error());
  }
  held_.push_back({child, parent, words::entry_domain, name, 0, true, connection});
  return Void{};
}

bool LockSet::is_lost() const {
  return std::ranges::any_of(
      held_, [&](const Held& one) { return one.connection != owner_->connections_[one.child]; });
}

void LockSet::release() {
  for (auto held = held_.rbegin(); held != held_.rend(); ++held) {
    const LocalNames::Name local(held->child, held->inode->gfid(), held->name);
    const bool is_entry = held->is_entry;
    owner_->nursery_.spawn([owner = owner_, call = call_, lock = std::move(*held)]() mutable {
      Shield shield;  // a lock that is left behind blocks everybody
      Errno outcome = Errno::ok;
      if (lock.is_entry) {
        Entrylk op{.loc = Loc::of(lock.inode),
                   .volume = lock.domain,
                   .basename = lock.name,
                   .cmd = EntrylkCmd::unlock,
                   .type = EntrylkType::write};
        if (auto done = owner->at(lock.child, call, op); !done) outcome = done.error().code;
      } else {
        Inodelk op{.loc = Loc::of(lock.inode),
                   .volume = lock.domain,
                   .cmd = LockCmd::setlk,
                   .flock = {.type = Flock::unlock, .lk_owner = call.lk_owner}};
        if (auto done = owner->at(lock.child, call, op); !done) outcome = done.error().code;
      }
      // With its connection, or its directory, a brick drops the lock by itself.
      if (outcome != Errno::ok && outcome != Errno::notconn && !is_absent(outcome))
        owner->log_.warning("{}: cannot release a lock in {} on <gfid:{}>: {}",
                            owner->child_name(lock.child), lock.domain, lock.inode->gfid().text(),
                            describe(outcome));
    });
    // Only now, so that who waits here asks the subvolume after it was told.
    if (is_entry) owner_->names_in_use_.free(local);
  }
  held_.clear();
}

/// Takes the namespace lock of one name, or of two, and makes sure that the parents' layouts send
/// the names to where the locks are: a layout that changed meanwhile is read again.
///
/// order   each name: read lock of the parent's layout, then the entry; the names in the order of
///         (subvolume, parent, name), on all clients, so that none waits in a circle. No other lock
///         of this graph is asked for while one of these is held.
/// errors  notconn: a hashed subvolume is down · io: the layout changes again and again
/// Suspends; cost  2 round trips for each name
Result<NamespaceLock> Distribute::lock_names(Call& call, const std::vector<Loc>& names) {
  constexpr int attempts_max = 8;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    NamespaceLock lock{LockSet(*this, call), {}};
    TRY(const bool is_current, lock_and_check(call, names, lock));
    if (is_current) return lock;
    lock.locks.release();
    for (const Loc& loc : names) TRY_VOID(refresh_layout(call, loc.parent));
  }
  return raise(Errno::io, "the layout of the directory changes again and again");
}

Result<bool> Distribute::lock_and_check(Call& call, const std::vector<Loc>& names,
                                        NamespaceLock& out) {
  std::vector<std::size_t> order;
  std::vector<Range> ranges;
  for (const Loc& loc : names) {
    TRY(const LayoutPtr layout, whole_layout(call, loc.parent));
    TRY(const Child hashed, hashed_child(*layout, loc.name));
    order.push_back(out.hashed.size());
    out.hashed.push_back(hashed);
    ranges.push_back((*layout)[hashed].range);
  }
  std::ranges::sort(order, {}, [&](std::size_t i) {
    return std::tuple(child_name(out.hashed[i]), names[i].pargfid(), names[i].name);
  });
  const bool are_same =
      names.size() == 2 && names[0].parent == names[1].parent && names[0].name == names[1].name;
  if (are_same) order.pop_back();
  for (const std::size_t i : order) {
    const Child hashed = out.hashed[i];
    TRY_VOID(out.locks.lock_inode(hashed, names[i].parent, words::layout_domain, Flock::read));
    // From here on nobody writes this layout; is it still the one that led here?
    bool is_current = false;
    Result<Void> locked = raise(Errno::canceled);
    Result<bool> checked = false;
    Nursery nursery;
    nursery.spawn([&] { checked = has_range(call, names[i].parent, hashed, ranges[i]); });
    locked = out.locks.lock_entry(hashed, names[i].parent, names[i].name);
    nursery.join();
    TRY_VOID(std::move(locked));
    TRY(is_current, std::move(checked));
    if (!is_current) return false;
  }
  return true;
}

/// For who saw no file under the name, and is to make one. errors  notconn: the lock was lost with a connection, and a file
/// may have moved while the subvolumes were asked. Does not suspend
Result<Void> Distribute::check_held(const NamespaceLock& lock) {
  if (lock.locks.is_lost()) return raise(Errno::notconn, "the lock of the name was lost");
  return Void{};
}

/// A name was made elsewhere than where it hashes to. If the lock was lost with a connection, a rebalance may have written
/// another layout by then, by which the name has no linkto file yet. Suspends; cost 0, or that of settle
Result<Void> Distribute::confirm_name(Call& call, const Loc& loc, NamespaceLock& lock) {
  if (!lock.locks.is_lost()) return Void{};
  lock.locks.release();
  TRY_VOID(refresh_layout(call, loc.parent));
  TRY_VOID(settle(call, Loc::of(loc.parent, loc.name), {}));
  return Void{};
}

/// Does the subvolume still have the range that led there? Suspends; cost 1 round trip
Result<bool> Distribute::has_range(Call& call, const InodePtr& directory, Child child,
                                   const Range& expected) {
  Lookup op{.loc = Loc::of(directory)};
  op.xdata.set_int(DictKey(xattrs_.layout), static_cast<std::int64_t>(16));
  Call own = as_root(call);
  TRY(const Lookup::Reply reply, at(child, own, op));
  const auto bytes = reply.xdata.get_bytes(xattrs_.layout);
  return bytes && Range::parse(*bytes) == expected;
}

}  // namespace ashlar::distribute
