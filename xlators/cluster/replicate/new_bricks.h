// Recognizes a brick that has replaced another one and is not healed yet.
#pragma once

#include <cstddef>

#include "protocol/keys.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/replicate/changelog.h"

namespace ashlar::replicate {

/// replace-brick and reset-brick make the new brick blame itself on the root directory.
inline ChildSet new_bricks(const Witnesses& root) {
  return self_accused(root, ChangeType::metadata) & self_accused(root, ChangeType::entry);
}

/// A new brick that had the vote would report the files that it still lacks as removed.
/// errors  notconn: the brick is new · the brick's
/// cost    1 round trip. Suspends.
inline Result<Void> check_not_new(ChildGroup& group, const CounterNames& names, std::size_t child) {
  if (!group[child].is_up) return group.raise(Errno::notconn);
  Call call{.pid = pids::self_heal};
  Lookup look{.loc = Loc::of(group.inodes().root())};
  names.request(look.xdata);
  // An undecided change of names in the root must not delay the vote that can decide it.
  look.xdata.set_int(name_votes::undecided_key, 1);
  TRY(const Lookup::Reply reply, group[child].xlator->fop(call, look));
  Witnesses root(group.size());
  root[child] = Witness::read(names, reply.xdata);
  if (new_bricks(root).empty()) return Void{};
  return group.raise(Errno::notconn, group[child].xlator->name() +
                                         " is new and has not been healed; start the other brick");
}

}  // namespace ashlar::replicate
