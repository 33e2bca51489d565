// Lets the next graph send the changes that an outdated graph has logged under write delegations.
// See docs/internals/generations.md.
#pragma once

#include <memory>

#include "core/graph.h"

namespace ashlar {

/// A translator that logs changes; found by dynamic_cast.
class ChangeForwarder {
 public:
  virtual ~ChangeForwarder() = default;
  /// `next` is the translator of the same name in the next graph. Null withdraws it, and suspends
  /// until it is no longer in use.
  virtual void set_successor(Xlator* next) = 0;
};

/// While `work` runs, `from` sends through `next` what it cannot deliver itself. Suspends.
template <class Work>
Result<Void> forward_changes_during(Graph& from, Graph& next, Work work) {
  for (const std::unique_ptr<Xlator>& xlator : from.xlators()) {
    auto* forwarder = dynamic_cast<ChangeForwarder*>(xlator.get());
    if (forwarder == nullptr) continue;
    forwarder->set_successor(next.find(xlator->name()));
    Result<Void> outcome = work();
    forwarder->set_successor(nullptr);
    return outcome;
  }
  return work();
}

}  // namespace ashlar
