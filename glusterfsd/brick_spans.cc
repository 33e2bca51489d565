// Makes the debug/span translators of a brick, and links them in or out.
#include "glusterfsd/brick_spans.h"

#include <cstdint>
#include <string>
#include <utility>

#include "client/implicit_xlators.h"
#include "client/span_xlators.h"
#include "glusterfsd/admin/brick_files.h"
#include "protocol/monitoring/trace.h"

namespace ashlar {

Result<Void> BrickSpans::follow(Graph& graph, XlatorLoader& loader) {
  // Other servers, such as the receiver of geo-replication, compare their child with the sender of
  // an event.
  const bool is_on =
      trace_sample(graph.spec()) > 0 && find_type(graph.spec(), "storage/posix") != nullptr;
  if (is_on && splices_.empty()) {
    TRY(const XlatorModule* module, loader.find("debug/span"));
    const std::int64_t scope =
        trace::client_scope + 1 + static_cast<std::int64_t>(graph.lane().random() >> 18);
    // The sessions of protocol/server keep their own pointers to its child, so this begins below.
    for (Xlator* parent = &brick_xlator(graph); parent->children().size() == 1;
         parent = parent->children().front()) {
      // A third-party translator may compare its child with the sender of an event.
      if (parent->type().starts_with("user/")) continue;
      Xlator* child = parent->children().front();
      const OptionMap options = {
          {"scope", std::to_string(scope)},
          {"parent-scope", std::to_string(splices_.empty() ? trace::client_scope : scope)}};
      Setup setup{.graph = &graph, .lane = &graph.lane(), .children = {child}};
      TRY(std::unique_ptr<Xlator> span, module->make(std::move(setup), options));
      // The vector is constant, but its elements are not.
      splices_.push_back({.parents_pointer = const_cast<Xlator**>(parent->children().data()),
                          .child = child,
                          .span = std::move(span)});
    }
  }
  for (const Splice& splice : splices_)
    *splice.parents_pointer = is_on ? splice.span.get() : splice.child;
  return Void{};
}

}  // namespace ashlar
