// What a change of names left that was cut short: the other children get what the first one has.
//
// A piece under a wrong name may be the only one of a file that was renamed on the first child alone. So whatever that child still has
// is not removed, but set aside in the root of its own child, which nobody lists. From there it gets its name when that is looked up.
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/stripe/stripe.h"

namespace ashlar::stripe {

Loc Stripe::aside(const Gfid& gfid) const {
  return Loc::of(inodes().root(), ".glusterfs-stripe-piece-" + gfid.text());
}

/// Makes the names on the first child durable, before pieces with data are removed because it has lost
/// their file: a power loss could bring the file back with holes. Suspends; cost 1 round trip
Result<Void> Stripe::sync_first(const Call& caller) {
  Call call = as_root(caller);
  // A new connection may lead to a brick that has lost power since.
  call.locks_since = std::min(call.locks_since, lane().now());
  TRY_VOID(group_.wind(0, call, Fsyncdir{.fd = Fd::anonymous(inodes().root(), O_RDONLY)}));
  return Void{};
}

/// The name is held. Suspends; cost 1 round trip where all fits
Result<Stripe::Mended> Stripe::mend(const Call& caller, const Loc& loc) {
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(loc.parent, loc.name)};
  xattrs_.ask(look.xdata);
  const Answers<Lookup> answers = group_.wind_all(group_.all(), call, look);
  for (const auto& answer : answers)
    if (!*answer && !is_absent(answer->error().code)) return std::unexpected(answer->error());
  const Result<Lookup::Reply>& first = *answers[0];
  const bool has_pieces = first && (first->stat.is_regular() || first->stat.is_dir());
  Mended mended{.exists = first.has_value()};
  for (const std::size_t child : others()) {
    const Result<Lookup::Reply>& named = *answers[child];
    const bool fits = has_pieces && named && named->stat.gfid == first->stat.gfid;
    if (first && first->stat.is_regular()) mended.has_other_data |= !fits || named->stat.size > 0;
    if (fits) continue;
    if (named) TRY_VOID(remove_stray(call, look.loc, named->stat, child));
    if (has_pieces) TRY_VOID(bring(call, look.loc, *first, child));
  }
  return mended;
}

/// Gives the child's part of an object the name that it has on the first one; an empty part where there is none. Suspends
Result<Void> Stripe::bring(Call& call, const Loc& loc, const Lookup::Reply& first,
                           std::size_t child) {
  const Iatt& stat = first.stat;
  const InodePtr inode = inodes().intern(stat);
  const Result<Lookup::Reply> elsewhere = group_.wind(child, call, Lookup{.loc = Loc::of(inode)});
  if (!elsewhere && !is_absent(elsewhere.error().code)) return std::unexpected(elsewhere.error());
  log_.info("{}: mended on {}", describe(loc), group_[child].xlator->name());
  if (elsewhere && stat.is_dir()) {
    TRY(const Loc old, cluster::location_of_directory(group_, call, child, inode));
    TRY_VOID(group_.wind(child, call, Rename{.from = old, .to = loc}));
    return Void{};
  }
  if (elsewhere) {
    TRY_VOID(group_.wind(child, call, Link{.from = Loc::of(inode), .to = loc}));
    const auto dropped = group_.wind(child, call, Unlink{.loc = aside(stat.gfid)});
    if (!dropped && !is_absent(dropped.error().code)) return std::unexpected(dropped.error());
    return Void{};
  }
  Call owner = cluster::as_owner(call, stat);
  if (stat.is_dir()) {
    Mkdir make{.loc = loc, .mode = stat.mode & 07777};
    make.xdata.set_gfid(keys::gfid_req, stat.gfid);
    TRY_VOID(group_.wind(child, owner, make));
  } else {
    TRY(const FileState* const state, note(call, stat, first.xdata));
    Mknod make{
        .loc = loc, .mode = stat.mode, .xdata = xattrs_.with_layout({}, state->layout, child)};
    make.xdata.set_gfid(keys::gfid_req, stat.gfid);
    TRY_VOID(group_.wind(child, owner, make));
  }
  Setattr dress{.loc = Loc::of(inode),
                .stbuf = stat,
                .valid = setattr_valid::mode | setattr_valid::uid | setattr_valid::gid};
  TRY_VOID(group_.wind(child, call, dress));
  return Void{};
}

/// The first child has something else under the name, or nothing. Suspends; cost 2 to 3 round trips, more for a directory
Result<Void> Stripe::remove_stray(const Call& caller, const Loc& loc, const Iatt& stat,
                                  std::size_t child) {
  Call call = as_root(caller);
  const Loc object = Loc::of(inodes().intern(stat));
  const Result<Lookup::Reply> first = group_.wind(0, call, Lookup{.loc = object});
  if (!first && !is_absent(first.error().code)) return std::unexpected(first.error());
  const bool lives = first && first->stat.type() == stat.type();
  log_.info("{}: what is left of <gfid:{}> on {} is {}", describe(loc), stat.gfid.text(),
            group_[child].xlator->name(), lives ? "set aside" : "removed");
  if (stat.is_dir() && !lives) return remove_directory(call, loc, child);
  if (stat.is_dir()) {
    TRY_VOID(group_.wind(child, call, Rename{.from = loc, .to = aside(stat.gfid)}));
    return Void{};
  }
  if (lives)
    if (const auto kept = group_.wind(child, call, Link{.from = object, .to = aside(stat.gfid)});
        !kept && kept.error() != Errno::exist)
      return std::unexpected(kept.error());
  if (!lives && stat.size > 0) TRY_VOID(sync_first(call));
  TRY_VOID(group_.wind(child, call, Unlink{.loc = loc}));
  return Void{};
}

/// The first child has it no more, so all that is in it has strayed. Directories in it are set aside as they are, however deep.
/// Suspends; cost 1 round trip if it is empty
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
      TRY_VOID(group_.wind(child, call, Rename{.from = inner, .to = aside(stray.stat.gfid)}));
    else
      TRY_VOID(remove_stray(call, inner, stray.stat, child));
  }
  TRY_VOID(group_.wind(child, call, Rmdir{.loc = loc}));
  return Void{};
}

}  // namespace ashlar::stripe
