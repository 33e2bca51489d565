// Adds debug/span to a client's graph while tracing is on. See docs/internals/tracing.md.
#pragma once

#include <cstdint>

#include "core/graph.h"

namespace ashlar {

/// The option diagnostics.trace-sample as the graph carries it; 0 if tracing is off.
std::int64_t trace_sample(const GraphSpec& spec);

/// Puts a debug/span above every translator. The topmost one samples. Does nothing if tracing is
/// off.
void add_span_xlators(GraphSpec& spec);

}  // namespace ashlar
