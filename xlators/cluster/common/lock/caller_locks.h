// Passes the locks and leases of applications and higher translators to a group's children.
#pragma once

#include <functional>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Whether a lock on these children excludes every other client.
using IsEnough = std::function<bool(ChildSet)>;

/// For Inodelk, Finodelk, Entrylk and Fentrylk. Tries all children in parallel without blocking; on
/// contention, asks one child after another.
/// cost  1 round trip; with contention 2 and 1 for each child. Suspends.
template <class F>
Result<XdataReply> pass_lock(ChildGroup& group, Call& call, F& op, const IsEnough& is_enough);

/// With lock_keys::shortcuts, asks all children at once, and the first child decides between
/// rivals. Otherwise it locks one child after another.
/// cost  1 round trip, and 2 if the owner has a lock in the range. Without shortcuts, or after
///       waiting, 1 for each child. Suspends.
Result<Lk::Reply> pass_lock(ChildGroup& group, Call& call, Lk& op, const IsEnough& is_enough);

/// Grants a lease on enough children, or on none.
/// cost  1 round trip, and 1 to give back what a few gave. Suspends.
Result<Lease::Reply> pass_lock(ChildGroup& group, Call& call, Lease& op, const IsEnough& is_enough);

}  // namespace ashlar::cluster
