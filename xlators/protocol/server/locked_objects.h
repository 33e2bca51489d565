// Recognizes the requests to which the rules of protocol/s3/locked_objects.h apply.
#pragma once

#include "core/xlator.h"
#include "protocol/fops/gone.h"
#include "protocol/s3/bucket_name.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/server/read_only_grant.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

/// Looks a name up in the storage translator, so that no other translator takes the lookup for a
/// request of the client. Suspends.
inline Result<Lookup::Reply> look_up_in_storage(Xlator& brick, const Loc& name) {
  Xlator* storage = &brick;
  while (!storage->children().empty()) storage = storage->children().front();
  Call call{.pid = pids::translator};
  Lookup look{.loc = Loc::of(name.parent, name.name)};
  look.xdata.set_int(listing_keys::gfids_only, 1);
  return storage->fop(call, look);
}

inline bool has_marked_gfid(const Loc& loc) {
  return locked_objects::is_marked(loc.gfid()) || locked_objects::is_marked(loc.pargfid());
}

/// Whether the request's target, its parent or its new gfid is marked. The source of a copy is only
/// read, so it does not count.
template <class F>
bool names_marked_object(const F& op) {
  using locked_objects::is_marked;
  if constexpr (ChangesNames<F> || std::same_as<F, Lookup>)
    if (locked_objects::asks_for_mark(op.xdata)) return true;
  if constexpr (std::same_as<F, Lookup>)  // with this key it locks the directory
    if (is_marked(op.xdata.get_gfid(compound_keys::before_rmdir).value_or(Gfid::null())))
      return true;
  if constexpr (FdFop<F>)
    return op.fd && is_marked(op.fd->gfid());
  else if constexpr (LocFop<F>)
    return has_marked_gfid(op.loc);
  else if constexpr (AnyOf<F, Rename, Link>)
    return has_marked_gfid(op.from) || has_marked_gfid(op.to);
  else if constexpr (std::same_as<F, CopyFileRange>)
    return op.to && is_marked(op.to->gfid());
  else
    return false;
}

/// A bucket is the only marked object whose parent has no mark, and a request that removes a name
/// does not carry the object's gfid. Suspends for a name in the root that a bucket can have.
inline Errno check_not_locked_bucket(Xlator& brick, const Loc& name) {
  if (!name.parent || !name.parent->is_root() || !s3::is_bucket_name(name.name)) return Errno::ok;
  const Result<Lookup::Reply> found = look_up_in_storage(brick, name);
  if (found) return locked_objects::is_marked(found->stat.gfid) ? Errno::rofs : Errno::ok;
  // ENODATA means that the object has no gfid yet.
  return is_gone(found) || found.error() == Errno::nodata ? Errno::ok : found.error().code;
}

/// Treats a request for a marked object as if the session had a read-only grant. Returns the error
/// with which the request is refused, if it is. May suspend.
template <class F>
Errno protect_locked_objects(const Session& session, Call& call, F& op) {
  if (session.may_change_locked_objects) return Errno::ok;
  // The request may carry the outcomes of the client's changes to other objects.
  if (names_marked_object(op)) return confine_to_reading(true, call, op);
  if constexpr (std::same_as<F, Rmdir>) return check_not_locked_bucket(*session.brick, op.loc);
  if constexpr (std::same_as<F, Rename>) {
    const Errno from = check_not_locked_bucket(*session.brick, op.from);
    return from == Errno::ok ? check_not_locked_bucket(*session.brick, op.to) : from;
  }
  return Errno::ok;
}

/// Removes locked_objects::not_before from `xdata`, and returns whether the brick's clock is too
/// early for the request.
inline bool comes_too_early(Lane& lane, Dict& xdata) {
  const std::optional<std::int64_t> time_s = xdata.get_int(locked_objects::not_before);
  if (!time_s) return false;
  xdata.erase(locked_objects::not_before);
  return lane.wall_time().sec + locked_objects::clock_tolerance_s < *time_s;
}

}  // namespace ashlar::server
