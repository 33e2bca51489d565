#pragma once

#include <functional>

#include "xlators/cluster/common/child_group.h"

// Locks that those above ask for: taken on all children.
namespace ashlar::cluster {

/// So many children hold a lock that nobody else can get it.
using IsEnough = std::function<bool(ChildSet)>;

/// Inodelk, Finodelk, Entrylk, Fentrylk. First all at once without waiting; where somebody else has
/// it, one child after the other. cost  1 round trip; with contention 2 and 1 for each child.
/// Suspends.
template <class F>
Result<XdataReply> pass_lock(ChildGroup& group, Call& call, F& op, const IsEnough& is_enough);

/// One child after the other, as giving back a lock that joined an older one would end that too.
/// cost  1 round trip for each child; unlocking 1. Suspends.
/// errors  opnotsupp: mandatory locks, which are not built across bricks
Result<Lk::Reply> pass_lock(ChildGroup& group, Call& call, Lk& op, const IsEnough& is_enough);

/// A lease is on all children, or on none. cost  1 round trip, and 1 to give back what a few gave. Suspends.
Result<Lease::Reply> pass_lock(ChildGroup& group, Call& call, Lease& op, const IsEnough& is_enough);

}  // namespace ashlar::cluster
