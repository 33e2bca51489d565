// Repairs a name after an interrupted namespace operation, by making the other children match the
// first.
//
// A piece under a wrong name may be the only copy of its data, if the file was renamed on the first
// child alone. So a piece whose object still exists on the first child is never removed. It is
// parked in the root of its own child, which is never listed, and gets its correct name when that
// name is looked up.
#include "protocol/brick/salvage_requests.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/stripe/stripe.h"

namespace ashlar::stripe {

Loc Stripe::parking_name(const Gfid& gfid) const {
  return Loc::of(inodes().root(), ".glusterfs-stripe-piece-" + gfid.text());
}

/// Makes the first child's names durable. This must precede the removal of pieces whose file is
/// gone from the first child, or a power loss could bring the file back with holes.
/// Suspends; cost 1 round trip
Result<Void> Stripe::sync_first(const Call& caller) {
  Call call = as_root(caller);
  // Fail after a reconnect: the brick may have lost power since the removal.
  call.locks_since = std::min(call.locks_since, lane().now());
  TRY_VOID(group_.wind(0, call, Fsyncdir{.fd = Fd::anonymous(inodes().root(), O_RDONLY)}));
  return Void{};
}

/// The caller holds the entry lock. Suspends; cost 1 round trip if all children agree
Result<Stripe::RepairResult> Stripe::repair(const Call& caller, const Loc& loc) {
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(loc.parent, loc.name)};
  xattrs_.ask(look.xdata);
  const Answers<Lookup> answers = group_.wind_all(group_.all(), call, look);
  for (const auto& answer : answers)
    if (!*answer && !is_gone(answer->error())) return std::unexpected(answer->error());
  Result<Lookup::Reply> first = *answers[0];
  TRY(const bool is_incomplete, is_incomplete_in_trash(call, look.loc, answers));
  if (is_incomplete) {
    log_.warning("{}: the trash has not kept all pieces of this file, so it is removed",
                 describe(loc));
    Unlink remove{.loc = look.loc};
    remove.xdata.set_int(salvage::repair_key, 1);
    TRY_VOID(group_.wind(0, call, remove));
    first = raise(Errno::noent);
  }
  const bool has_pieces = first && (first->stat.is_regular() || first->stat.is_dir());
  RepairResult repaired{.exists = first.has_value()};
  for (const std::size_t child : others()) {
    const Result<Lookup::Reply>& named = *answers[child];
    const bool fits = has_pieces && named && named->stat.gfid == first->stat.gfid;
    if (first && first->stat.is_regular()) repaired.has_other_data |= !fits || named->stat.size > 0;
    if (fits) continue;
    if (named) TRY_VOID(remove_stray(call, look.loc, named->stat, child));
    if (has_pieces) TRY_VOID(restore_name(call, look.loc, *first, child));
  }
  return repaired;
}

/// Whether the name leads to a deleted file of which a brick has not kept its piece. The client
/// that deletes such a file removes it from the trash, but it can die first. An empty piece must
/// not take the place of the missing one.
/// Suspends; cost nothing unless a child lacks the name of a regular file
Result<bool> Stripe::is_incomplete_in_trash(Call& call, const Loc& loc,
                                            const Answers<Lookup>& named) {
  const Result<Lookup::Reply>& first = *named[0];
  if (!first || !first->stat.is_regular()) return false;
  const Lookup by_gfid{.loc = Loc::of(inodes().intern(first->stat))};
  bool lacks_piece = false;
  for (const std::size_t child : others()) {
    if (*named[child] && (*named[child])->stat.gfid == first->stat.gfid) continue;
    TRY(const auto elsewhere, unless_gone(group_.wind(child, call, by_gfid)));
    lacks_piece |= !elsewhere;
  }
  for (InodePtr directory = loc.parent; lacks_piece && !directory->is_root();) {
    if (directory->gfid() == trash::folder_gfid) return true;
    TRY(const Loc place, cluster::location_of_directory(group_, call, 0, directory));
    directory = place.parent;
  }
  return false;
}

/// Gives the object on `child` the name that it has on the first child. If `child` lacks the
/// object, creates an empty piece or directory. Suspends
Result<Void> Stripe::restore_name(Call& call, const Loc& loc, const Lookup::Reply& first,
                                  std::size_t child) {
  const Iatt& stat = first.stat;
  const InodePtr inode = inodes().intern(stat);
  TRY(const auto elsewhere, unless_gone(group_.wind(child, call, Lookup{.loc = Loc::of(inode)})));
  log_.info("{}: repairing the entry on {}", describe(loc), group_[child].xlator->name());
  if (elsewhere && stat.is_dir()) {
    const auto move_here = [&]() -> Result<Rename::Reply> {
      TRY(const Loc old, cluster::location_of_directory(group_, call, child, inode));
      return group_.wind(child, call, Rename{.from = old, .to = loc});
    };
    Result<Rename::Reply> moved = move_here();
    // Its other name is not locked, and a repair of that name may just have parked it.
    if (!moved && is_gone(moved.error())) moved = move_here();
    TRY_VOID(std::move(moved));
    return Void{};
  }
  if (elsewhere) {
    TRY_VOID(group_.wind(child, call, Link{.from = Loc::of(inode), .to = loc}));
    TRY_VOID(unless_gone(group_.wind(child, call, Unlink{.loc = parking_name(stat.gfid)})));
    return Void{};
  }
  Call owner = cluster::as_owner(call, stat);
  if (stat.is_dir()) {
    Mkdir make{.loc = loc, .mode = stat.mode & 07777};
    make.xdata.set_gfid(keys::gfid_req, stat.gfid);
    TRY_VOID(group_.wind(child, owner, make));
  } else {
    TRY(const FileState* const state, update_state(call, stat, first.xdata));
    Mknod make{
        .loc = loc, .mode = stat.mode, .xdata = xattrs_.with_layout({}, state->layout, child)};
    make.xdata.set_gfid(keys::gfid_req, stat.gfid);
    TRY_VOID(group_.wind(child, owner, make));
  }
  Setattr set_permissions{.loc = Loc::of(inode),
                          .stbuf = stat,
                          .valid = setattr_valid::mode | setattr_valid::uid | setattr_valid::gid};
  TRY_VOID(group_.wind(child, call, set_permissions));
  return Void{};
}

/// Removes or parks an entry that the first child lacks, or has with another gfid.
/// Suspends; cost 2 to 3 round trips, more for a directory
Result<Void> Stripe::remove_stray(const Call& caller, const Loc& loc, const Iatt& stat,
                                  std::size_t child) {
  Call call = as_root(caller);
  const Loc object = Loc::of(inodes().intern(stat));
  TRY(const auto first, unless_gone(group_.wind(0, call, Lookup{.loc = object})));
  const bool lives = first && first->stat.type() == stat.type();
  log_.info("{}: stray entry <gfid:{}> on {} is {}", describe(loc), stat.gfid.text(),
            group_[child].xlator->name(), lives ? "parked in the root" : "removed");
  if (stat.is_dir() && !lives) return remove_directory(call, loc, child);
  if (stat.is_dir()) {
    // A repair of the directory's correct name may just have taken it away.
    TRY_VOID(
        unless_gone(group_.wind(child, call, Rename{.from = loc, .to = parking_name(stat.gfid)})));
    return Void{};
  }
  if (lives)
    if (const auto kept =
            group_.wind(child, call, Link{.from = object, .to = parking_name(stat.gfid)});
        !kept && kept.error() != Errno::exist)
      return std::unexpected(kept.error());
  if (!lives && stat.size > 0) TRY_VOID(sync_first(call));
  TRY_VOID(group_.wind(child, call, Unlink{.loc = loc}));
  return Void{};
}

/// Removes a directory that the first child no longer has, so all its entries are strays.
/// Subdirectories are parked whole, without recursion. Suspends; cost 1 round trip if it is empty
Result<Void> Stripe::remove_directory(const Call& caller, const Loc& loc, std::size_t child) {
  Call call = as_root(caller);
  const Result<Rmdir::Reply> removed = group_.wind(child, call, Rmdir{.loc = loc});
  if (removed) return Void{};
  if (removed.error() != Errno::notempty && removed.error() != Errno::exist)
    return std::unexpected(removed.error());
  TRY(const Lookup::Reply found, group_.wind(child, call, Lookup{.loc = loc}));
  const InodePtr directory = inodes().intern(found.stat);
  TRY(const std::vector<std::string> entries, cluster::names_on(group_, call, directory, child));
  for (const std::string& entry : entries) {
    const Loc inner = Loc::of(directory, entry);
    TRY(const Lookup::Reply stray, group_.wind(child, call, Lookup{.loc = inner}));
    if (stray.stat.is_dir())
      TRY_VOID(
          group_.wind(child, call, Rename{.from = inner, .to = parking_name(stray.stat.gfid)}));
    else
      TRY_VOID(remove_stray(call, inner, stray.stat, child));
  }
  TRY_VOID(group_.wind(child, call, Rmdir{.loc = loc}));
  return Void{};
}

}  // namespace ashlar::stripe
