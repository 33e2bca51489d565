// Heals owner, mode, xattrs and times. Xattrs that are specific to a brick are left alone.
#pragma once

#include <optional>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// The lookup xdata that asks for the xattrs which these functions compare and copy.
Dict request_attributes();
/// Compares owner, mode and xattrs.
bool have_same_attributes(const Lookup::Reply& a, const Lookup::Reply& b);
/// Returns the number of xattrs that these functions compare and copy.
std::size_t count_xattrs(const Lookup::Reply& reply);
/// Gives `sink`, whose attributes are `there`, the owner, mode and xattrs of `right`.
/// cost  about 4 round trips. Suspends.
Result<Void> copy_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                             const Lookup::Reply& right, std::size_t sink,
                             const Lookup::Reply& there);
/// Combines copy_attributes() and copy_times(), for an object that cannot change meanwhile. Both
/// lookups must have used request_attributes().
/// write   is sent after the xattrs, and carries the other attributes if the brick supports that
/// cost    1 to 4 round trips. Suspends.
/// errors  the sink's · nospc: a short write
Result<Void> copy_all_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                                 const Lookup::Reply& right, std::size_t sink,
                                 const Lookup::Reply& there, std::optional<Write> write = {});
/// Copies the source's current times, including the mdata xattr. Returns the children that have
/// them afterwards.
/// cost  3 round trips. Suspends.
ChildSet copy_times(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                    ChildSet on);
/// A link, unlink or rename changes the ctime of its object, but marks only the directory for heal.
/// So the heal of the name brings that time. The lookup of `right` must have asked for keys::mdata.
/// cost  1 round trip. Suspends.
/// errors  the child's
Result<Void> advance_ctime(ChildGroup& group, Call& call, std::size_t child,
                           const Lookup::Reply& right);
/// Where the ctimes of the child, which has `stat`, and another child differ, raises the earlier.
/// The child's is later if heal has undone a change that only this child had made.
/// cost  1 round trip, and 1 for each child that differs. Suspends.
Result<Void> equalize_ctime(ChildGroup& group, Call& call, std::size_t child, const Iatt& stat);
/// Gives all copies one ctime after heal has restored a name on the child, whose copy had `stat`.
/// cost  as one of the two above. Suspends.
Result<Void> settle_ctime(ChildGroup& group, Call& call, std::size_t child, const Iatt& stat,
                          const Lookup::Reply& right);
/// As equalize_ctime(), for a file that has just lost a name on the child.
/// cost  0, or 2 round trips if the file has other names. Suspends.
Result<Void> advance_ctime_of_removed(ChildGroup& group, Call& call, std::size_t child,
                                      const Iatt& stat);
/// Gives the file on `source` a ctime that none of `children` has had, so that clients drop the
/// content that they have cached from any of them.
/// cost  2 round trips. Suspends.
/// errors  the source's
Result<Void> renew_ctime(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                         ChildSet children);
/// The xdata of a lookup for restore_after_writes().
Dict request_lost_by_writes();
/// As finish_data(), but uses the reply of an earlier lookup.
/// cost  2 round trips, 3 with capabilities. Suspends.
ChildSet restore_after_writes(ChildGroup& group, Call& call, const InodePtr& inode,
                              const Lookup::Reply& right, ChildSet written);
/// Restores the times and capabilities that heal's writes have changed. Returns the children on
/// which that succeeded.
/// cost  as copy_times(). Suspends.
ChildSet finish_data(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                     ChildSet written);

/// Adds the source's linkto xattr to the xdata of a request that recreates its file. Distribute
/// recognizes a linkto file by its mode and this xattr, and would list it as a regular file until
/// the xattr arrived.
/// cost  1 round trip for such a mode. Suspends.
/// errors  the source's
Result<Void> add_linkto(ChildGroup& group, Call& call, std::size_t source, const Iatt& stat,
                        Dict& xdata);

}  // namespace ashlar::cluster
