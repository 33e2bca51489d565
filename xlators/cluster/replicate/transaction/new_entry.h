// The changelog updates for a new object that some replicas lack.
#pragma once

#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// The blame for a replica of this file type (as in st_mode) that heal has yet to fill.
Counter counter_for_new(const Group& group, std::uint32_t type);

/// Returns xdata for an xattrop that keeps a directory's index of changed names. A GlusterFS brick
/// clears that index if an xattrop without xdata finds no blame, even if the blame is about to
/// come.
Dict keeping_name_index(const Inode& object, Dict xdata = {});

/// Returns a request that adds `counters` to the changelog of a deleted open file.
Fxattrop xattrop_of_unlinked(const InodePtr& file, const Dict& counters);

/// Blames `lacking` on `having` for everything that a new object needs. Returns the children that
/// recorded the blame.
/// cost  1 round trip. Suspends.
ChildSet blame_for_new(Group& group, const Call& caller, const Iatt& made, ChildSet having,
                       ChildSet lacking);

/// While a child takes no part, checks that enough `members` have the file of a new link. Otherwise
/// the link would fail on some of them, and heal would complete it later.
/// cost  0, or 1 round trip. Suspends.
/// errors  notconn: too few have it
Result<Void> check_linked_file(Group& group, const Call& caller, const Link& op, ChildSet members);

/// After a rename that failed although `done` carried it out: if the file has several names, gives
/// it its old name again there. Heal decides each name by itself, and can undo the new name while
/// it removes the old one. It prevents that only for a file's last name, because any other looks as
/// if a client had unlinked it.
/// cost  0, or 1 round trip. Suspends.
void keep_old_link(Group& group, const Rename& op, const Answers<Rename>& answers, ChildSet done);

}  // namespace ashlar::replicate
