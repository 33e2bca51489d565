// Walks a graph as its volfile describes it. While tracing is on, a debug/span stands above each
// translator, and has that translator's name, type and index. See docs/internals/tracing.md.
#pragma once

#include <vector>

#include "core/graph.h"

namespace ashlar {

/// The translator itself, or the one below it if it is a span.
inline Xlator& without_span(const Xlator& xlator) {
  return *xlator.graph().xlators()[xlator.index()];
}

/// All translators but the spans. Only these have the class that their type names.
inline std::vector<Xlator*> translators_of(const Graph& graph) {
  std::vector<Xlator*> found;
  for (const auto& xlator : graph.xlators())
    if (&without_span(*xlator) == xlator.get()) found.push_back(xlator.get());
  return found;
}

/// The parents of a translator, or those of its span.
inline const std::vector<Xlator*>& parents_of(const Xlator& xlator) {
  const std::vector<Xlator*>& parents = xlator.parents();
  const bool has_span = parents.size() == 1 && parents.front()->index() == xlator.index();
  return has_span ? parents.front()->parents() : parents;
}

}  // namespace ashlar
