#pragma once

#include <string>

#include "rpc/heal.h"
#include "xlators/cluster/replicate/good_copies.h"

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
/// a tie. All of `copies` were seen; of `unfinished` ones, only one that is named wins. source  `spec/cluster.md` §3.11
std::optional<std::size_t> pick_winner(std::string_view policy, const HealRequest& request,
                                       const SeenByAll& seen, ChildSet copies, ChildSet unfinished);
/// The same for objects of different gfid under one name; `majority` counts gfids then.
std::optional<std::size_t> pick_object(std::string_view policy, const HealRequest& request,
                                       const SeenByAll& seen, ChildSet copies);

}  // namespace ashlar::replicate
