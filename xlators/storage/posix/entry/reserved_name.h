// Decides whether a request may give an object one of the reserved names of the root.
#pragma once

#include "core/call.h"
#include "core/fops.h"
#include "protocol/caller_flags.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::posix {

/// Whether an application asks for a name that is reserved. The features create their own
/// directories, and heal and rebalance copy whatever has such a name already.
/// loc  the new name in `op`
template <class F>
bool takes_reserved_name(const Call& call, const F& op, const Loc& loc) {
  if (!loc.parent || !loc.parent->is_root()) return false;
  const ReservedName* const reserved = find_reserved_name(loc.name);
  if (reserved == nullptr || (reserved->is_open_to_root && call.uid == 0)) return false;
  if (call.is_internal() || caller_flags::has(call, caller_flags::housekeeping)) return false;
  // The steps of an application's rename have the key of an internal fop too.
  if constexpr (AnyOf<F, Rename, Link>) return true;
  return !op.xdata.contains(keys::internal_fop) &&
         !reserved->is_own(op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null()));
}

}  // namespace ashlar::posix
