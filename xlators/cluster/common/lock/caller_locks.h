// Passes the inode locks, entry locks and leases of higher translators to a group's children.
#pragma once

#include <functional>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Whether a lock on these children excludes every other client.
using IsEnough = std::function<bool(ChildSet)>;

/// Whether the lock was refused, as opposed to a failure of the child.
inline bool is_lock_refusal(Errno code) {
  return code == Errno::again || code == Errno::deadlk || code == Errno::intr ||
         code == Errno::canceled || code == Errno::acces;
}

/// The error for a request that too few children have granted. A child may have missed the creation
/// of the object, so ENOENT and ESTALE count only if so many report them that the object is gone.
template <class A>
Error lock_error(const ChildGroup& group, const A& answers, const IsEnough& is_enough) {
  Error error = most_relevant_error(answers);
  const ChildSet lacking = without_object(answers);
  if (!is_gone(error) || is_enough(lacking) || !is_enough(group.all() - lacking)) return error;
  return group.raise(Errno::notconn, "too few bricks that have the object can be reached").error();
}

/// For Inodelk, Finodelk, Entrylk and Fentrylk. Tries all children in parallel without blocking; on
/// contention, asks one child after another.
/// cost  1 round trip; with contention 2 and 1 for each child. Suspends.
template <class F>
Result<XdataReply> pass_lock(ChildGroup& group, Call& call, F& op, const IsEnough& is_enough);

/// Grants a lease on enough children, or on none.
/// cost  1 round trip, and 1 to give back what a few gave. Suspends.
Result<Lease::Reply> pass_lock(ChildGroup& group, Call& call, Lease& op, const IsEnough& is_enough);

}  // namespace ashlar::cluster
