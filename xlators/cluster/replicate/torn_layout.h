// Detects a directory layout that an interrupted change wrote to only some of the good replicas.
//
// Distribute places and migrates files by the layout that a lookup returns. If heal rolled that
// layout back later, clients would miss those files. So a lookup repairs a torn layout before it
// returns one, and heal keeps the most common layout, which a quorum may already have returned.
#pragma once

#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// Returns the children of `among` whose layout differs from the most common one. If several are
/// equally common, that of the first child counts. A child without a layout is never returned.
inline ChildSet with_minority_layout(const Answers<Lookup>& answers, ChildSet among) {
  const auto layout = [&](std::size_t child) {
    return (*answers[child])->xdata.get_bytes(keys::dht_layout);
  };
  const ChildSet with_layout = (among & succeeded(answers)).where(layout);
  return with_layout - most_alike(with_layout, layout);
}

}  // namespace ashlar::replicate
