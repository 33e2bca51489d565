// Heals an object on which too few bricks agree because heal has recreated it empty on the others.
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// The state of such an object on the bricks.
struct Healer::RecreatedObject {
  ChildSet answered;  ///< The bricks that reported their xattrs.
  ChildSet right;     ///< These have the latest version.
  ChildSet fresh;     ///< These have only the empty object that heal created.
  std::uint64_t size = 0;
  ChildSet unfilled = {};   ///< These are on disks that have been replaced.
  ChildSet with_data = {};  ///< These have a file that is not empty, in any version.
};

/// Returns the fresh copies that are still empty, provided that the latest version is empty too.
/// If all bricks answered, heal may have begun to fill other copies of a directory, which stay
/// stale. The latest version may then have entries as well:
/// a brick removes a directory only when it is empty there, so entries that too few other bricks
/// have were never acknowledged, unless a disk was replaced (`unfilled_bit`). The heal of those
/// names decides by which bricks have their objects.
Result<ChildSet> Healer::empty_copies(Call& call, const InodePtr& inode,
                                      const RecreatedObject& found) {
  // A brick that did not answer may have a later version.
  if (inode->type() == S_IFREG) {
    if (found.size > 0 || found.answered != group_.all()) return ChildSet();
    // A lower version can be the later one, and the old disks may be able to complete it.
    return group_.is_enough(found.with_data | found.unfilled) ? found.fresh - found.unfilled
                                                              : found.fresh;
  }
  const bool may_have_names = found.answered == group_.all();
  // So may the bricks that have since lost the object, and together they may have been a quorum.
  // Nothing removes the root.
  if (!may_have_names && !inode->is_root() &&
      group_.is_enough(found.fresh | (group_.all() - found.answered)))
    return ChildSet();
  if (!inode->is_dir()) return found.fresh;
  ChildSet empty = found.fresh;
  for (const std::size_t child : may_have_names ? found.fresh : found.right | found.fresh) {
    TRY(const std::vector<std::string> names, names_on(group_, call, inode, child));
    if (names.empty()) continue;
    if (!may_have_names) return ChildSet();
    empty.remove(child);
  }
  return empty;
}

/// Gives `bricks`, which have no version, one above `old`. cost  1 round trip. Suspends.
Result<Void> Healer::outvote(Call& call, const InodePtr& inode, ChildSet bricks,
                             const Counters& old) {
  Xattrop count{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  count.dict.set_bytes(keys::version,
                       encode(Counters{.data = old.data + 1, .metadata = old.metadata + 1}));
  const Answers<Xattrop> answers = group_.wind_all(bricks, call, count);
  if (!group_.is_enough(succeeded(answers))) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

/// Returns whether enough bricks agree without the empty copies, after the repairs that a lock
/// makes. An empty copy must not outvote a brick that has lost only unsynced changes.
/// cost  0, or that of the lock. Suspends.
bool Healer::align_old_copies(Call& call, const InodePtr& inode, const Inspection& seen) {
  const ChildSet versioned =
      seen.having.where([&](std::size_t child) { return !seen.xattrs[child].version.is_zero(); });
  if (versioned == seen.having || !group_.is_enough(versioned) ||
      (versioned & group_.unverified()).empty())
    return false;
  HeldLock held(group_, inode, {}, call);
  if (!held.begin(false)) return false;
  held.end();
  return true;
}

/// After an interrupted creation or removal, a few bricks have the object, and heal has given the
/// others an empty one. If the object is empty, the latter get its attributes and version, and
/// count as up to date.
/// cost  3 round trips, and about 10 if there is something to do. Suspends.
/// errors  the bricks'
Result<Void> Healer::adopt_recreated(Call& call, const InodePtr& inode, const Inspection& seen) {
  Shield shield;
  if (align_old_copies(call, inode, seen)) return Void{};
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  const LockOutcome got = wait_lock(group_, lock, group_.up());
  const auto work = [&]() -> Result<Void> {
    Lookup look{.loc = Loc::of(inode), .xdata = request_attributes()};
    EcXattrs::request(look.xdata);
    const Answers<Lookup> answers = group_.wind_all(got.granted, call, look);
    const ChildSet answered = succeeded(answers);
    if (!group_.is_enough(answered)) return Void{};
    const auto xattrs = [&](std::size_t child) { return EcXattrs::read((*answers[child])->xdata); };
    EcXattrs latest;
    for (const std::size_t child : answered)
      if (xattrs(child).version > latest.version) latest = xattrs(child);
    // The trash gives a new directory the gfid of its predecessor at that path, and no version
    // xattr. If enough bricks have such a directory, the others have missed the removal of the old
    // one.
    const ChildSet successors = answered - succeeded_with(answers, keys::version);
    if (inode->is_dir() && !inode->is_root() && group_.is_enough(successors) &&
        !latest.version.is_zero() && !latest.is_healing())
      return outvote(call, inode, successors, latest.version);
    RecreatedObject found{.answered = answered, .right = {}, .fresh = {}, .size = latest.size};
    for (const std::size_t child : answered) {
      if (xattrs(child).fits(latest)) found.right.add(child);
      if (xattrs(child).version.is_zero()) found.fresh.add(child);
      if (xattrs(child).is_unfilled()) found.unfilled.add(child);
      if (xattrs(child).size > 0) found.with_data.add(child);
    }
    const bool can_help =
        !group_.is_enough(found.right) && group_.is_enough(found.right | found.fresh);
    if (!can_help || latest.is_healing()) return Void{};
    TRY(const ChildSet adopted, empty_copies(call, inode, found));
    if (!group_.is_enough(found.right | adopted)) return Void{};
    const std::size_t source = found.right.front();
    for (const std::size_t child : adopted) {
      Xattrop count{.loc = Loc::of(inode), .flags = XattropFlags::add64};
      count.dict.set_bytes(keys::version, encode(latest.version));
      // Nothing removes the root, so it is empty only on a new disk.
      if (inode->is_root() && !xattrs(child).is_unfilled())
        count.dict.set_bytes(keys::dirty, encode(Counters{.data = unfilled_bit, .metadata = 0}));
      TRY_VOID(
          copy_all_attributes(group_, call, inode, **answers[source], child, **answers[child]));
      TRY_VOID(group_.wind(child, call, count));
    }
    return Void{};
  };
  const Result<Void> outcome = work();
  unlock(group_, lock, got.granted);
  return outcome;
}

}  // namespace ashlar::disperse
