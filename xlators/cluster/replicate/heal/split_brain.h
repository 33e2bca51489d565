// Resolves split brains by policy or by an operator's request.
#pragma once

#include <string>

#include "protocol/heal.h"
#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// The instructions that come with a heal request: how to resolve a split brain (`heal-op` of the
/// heal tool), and the gfid for an object that has none.
struct HealRequest {
  HealOp op = HealOp::none;
  std::optional<std::size_t> child;  ///< For source_brick.
  std::optional<Gfid> gfid = {};
  /// The heal of another name waits for this one, which therefore must not wait for a third.
  bool is_prerequisite = false;
  /// A change needs this heal of metadata, which therefore waits for another holder of the lock.
  bool is_awaited = false;
  /// Without `gfid`, a directory gets a new one if no other set of the graph has its name.
  bool takes_in_directory = false;

  /// Decodes a request's xdata.
  static HealRequest read(const Group& group, const Dict& xdata);
};

/// The replica that wins by the request or by cluster.favorite-child-policy; nothing on a tie. All
/// of `replicas` have answered. One that is `unfinished` wins only if the request names it.
std::optional<std::size_t> pick_winner(std::string_view policy, const HealRequest& request,
                                       const ReplicaStates& seen, ChildSet replicas,
                                       ChildSet unfinished, ChangeType type = ChangeType::data);
/// The same for objects of different gfid under one name; `majority` counts gfids then.
std::optional<std::size_t> pick_object(std::string_view policy, const HealRequest& request,
                                       const ReplicaStates& seen, ChildSet replicas);
/// The replicas of a directory that are no sources, but are not outvoted either: at most half of
/// the set blames them, and they blame each of those in turn. A name that only they have may be an
/// acknowledged one. Empty while a child is missing, and after an interrupted change, for which
/// InterruptedChange has the rules.
ChildSet contesting(const Witnesses& witnesses, ChildSet sources);

}  // namespace ashlar::replicate
