// Checks that the replicas of a directory would give the same answer to its removal.
#pragma once

#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// While a child takes no part: whether the others may have different entries, because a change
/// was interrupted or the quorum depends on a stale arbiter.
/// cost  0, or 1 round trip if a child takes no part
inline bool may_have_different_entries(const Group& group, GoodReplicas& replicas, const Call& call,
                                       const InodePtr& directory, ChildSet members) {
  if (members == group.all() || members.size() < 2) return false;
  const Result<ReplicaStates> seen = replicas.look(call, directory);
  if (!seen || has_dirty(witnesses_of(*seen), ChangeType::entry)) return true;
  const ChildSet stale = accused(witnesses_of(*seen), ChangeType::entry) & group.arbiters();
  return !group.quorum().is_met(members - stale);
}

/// For a directory without a quorum of equal replicas: the empty replicas must not be removed
/// while others have entries.
/// cost  a listing on each child.
/// errors  notconn: they differ · a child's
inline Result<Void> check_alike_empty(Group& group, const Call& call, const InodePtr& directory,
                                      ChildSet members) {
  Call own{.pid = call.pid};
  ChildSet empty, filled;
  for (const std::size_t child : members) {
    const auto names = cluster::names_on(group, own, directory, child);
    if (!names && !is_gone(names)) return std::unexpected(names.error());
    (names && !names->empty() ? filled : empty).add(child);
  }
  if (empty.empty() || filled.empty()) return Void{};
  return group.raise(
      Errno::notconn,
      "the reachable replicas disagree on whether the directory is empty; it needs heal");
}

}  // namespace ashlar::replicate
