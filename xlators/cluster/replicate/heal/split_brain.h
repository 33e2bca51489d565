#pragma once

#include <string>

#include "protocol/heal.h"
#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// What a lookup tells heal of the name: an operator's will for a file whose copies blame each other (`heal-op` of the heal
/// tool), and the gfid for an object that has none.
struct HealRequest {
  HealOp op = HealOp::none;
  std::optional<std::size_t> child;  ///< For source_brick.
  std::optional<Gfid> gfid = {};

  /// Out of a question's xdata.
  static HealRequest read(const Group& group, const Dict& xdata);
};

/// The copy that wins by cluster.favorite-child-policy or by the request; empty: no decision, as on
/// a tie. All of `replicas` were seen; of `unfinished` ones, only one that is named wins. source  `spec/cluster.md` §3.11
std::optional<std::size_t> pick_winner(std::string_view policy, const HealRequest& request,
                                       const ReplicaStates& seen, ChildSet replicas,
                                       ChildSet unfinished, ChangeType type = ChangeType::data);
/// The same for objects of different gfid under one name; `majority` counts gfids then.
std::optional<std::size_t> pick_object(std::string_view policy, const HealRequest& request,
                                       const ReplicaStates& seen, ChildSet replicas);
/// The copies of a directory that are no sources, but are not outvoted either: at most half of the group blames them, and
/// they blame each of those in turn. A name that only they have may be an acknowledged one. Empty while a child is missing,
/// and after an interrupted change, for which heal_doubt.cc has the rules.
ChildSet contesting(const Witnesses& witnesses, ChildSet sources);

}  // namespace ashlar::replicate
