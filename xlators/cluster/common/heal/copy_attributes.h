#pragma once

#include "xlators/cluster/common/child_group.h"

// What heal copies beside data and names. What each brick has of its own is left alone.
namespace ashlar::cluster {

/// The xdata of a lookup for the rest.
Dict request_attributes();
/// Owner, mode and xattrs.
bool have_same_attributes(const Lookup::Reply& a, const Lookup::Reply& b);
/// Makes those of `sink`, which are `there`, the `right` ones. cost  about 4 round trips. Suspends.
Result<Void> copy_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                             const Lookup::Reply& right, std::size_t sink,
                             const Lookup::Reply& there);
/// Both this and copy_times() in one, where nobody changes the object meanwhile. Both lookups asked for
/// request_attributes(). cost  1 to 3 round trips. Suspends.
Result<Void> copy_all_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                                 const Lookup::Reply& right, std::size_t sink,
                                 const Lookup::Reply& there);
/// As they are on the source now, where clients keep times too. Returns the children that have them afterwards.
/// cost  3 round trips. Suspends.
ChildSet copy_times(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                    ChildSet on);
/// The xdata of a lookup for restore_after_writes().
Dict request_lost_by_writes();
/// As finish_data(), from the reply of an earlier lookup. cost  2 round trips, 3 with capabilities. Suspends.
ChildSet restore_after_writes(ChildGroup& group, Call& call, const InodePtr& inode,
                              const Lookup::Reply& right, ChildSet written);
/// What copies lose when they are written: times and capabilities. Gives those that are whole then. cost  as copy_times(). Suspends.
ChildSet finish_data(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                     ChildSet written);

/// For the request that makes a copy of what `source` has. Distribute knows a linkto file by its mode and an xattr: one that got the xattr later, with the
/// others, would be listed as a file until then. cost  1 round trip for such a mode. Suspends. errors  the source's
Result<Void> add_linkto(ChildGroup& group, Call& call, std::size_t source, const Iatt& stat,
                        Dict& xdata);

}  // namespace ashlar::cluster
