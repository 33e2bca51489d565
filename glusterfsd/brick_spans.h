// BrickSpans: puts debug/span between the translators of a running brick while tracing is on. See
// docs/internals/tracing.md.
#pragma once

#include <memory>
#include <vector>

#include "core/graph.h"

namespace ashlar {

/// A brick cannot switch to another graph, so this changes the pointers to children in place. Only
/// fops take the new path; events still go straight from a child to its parent.
class BrickSpans {
 public:
  /// Follows the graph's diagnostics.trace-sample. Always pass the same graph. Does not suspend.
  /// errors  the module cannot be loaded
  Result<Void> follow(Graph& graph, XlatorLoader& loader);

 private:
  /// `span` stays when tracing is turned off, because fops may still be inside it.
  struct Splice {
    Xlator** parents_pointer;
    Xlator* child;
    std::unique_ptr<Xlator> span;
  };

  std::vector<Splice> splices_;
};

}  // namespace ashlar
