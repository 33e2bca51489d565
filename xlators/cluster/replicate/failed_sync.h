// Records failed syncs, and reports them to the application.
#pragma once

#include "xlators/cluster/replicate/good_replicas.h"

// A brick's kernel reports a write-back error only once to each descriptor, and then regards the
// data as written. A second sync therefore succeeds and proves nothing: the first failure must be
// recorded.
//
// While a quorum has the data, the record is the blame of the bricks that failed. Otherwise the
// client also keeps the error, by the rules of Linux: each fd that was open reports it once, and so
// does an fd that is opened before any other has reported it.
namespace ashlar::replicate {

/// Whether a replica can be good although the guilty ones are longer, as after a truncation.
enum class Shorter : std::uint8_t { is_stale, may_be_good };

/// Blames `guilty` for the data of a file, or for all names of a directory, if a quorum shows that
/// another replica is good. Returns the children that recorded the blame.
/// cost  2 round trips. Suspends.
ChildSet blame_unless_last(Group& group, GoodReplicas& replicas, const InodePtr& inode,
                           ChildSet guilty, Shorter shorter = Shorter::is_stale);

/// Records that a sync failed on `losers` with `error`, and left no quorum with the data. Heal will
/// prefer a replica on which it did not fail. cost  2 round trips. Suspends.
void record_failed_sync(Group& group, GoodReplicas& replicas, const InodePtr& inode,
                        ChildSet losers, const Error& error);
/// Returns the error that `fd` has yet to report, if there is one, and counts it as reported.
/// A translator's own sync of a directory leaves the error for the application.
Result<Void> take_sync_error(Group& group, Fd& fd);

}  // namespace ashlar::replicate
