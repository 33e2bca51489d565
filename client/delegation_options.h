// Derives the options of the two delegation translators from the rest of a graph.
#pragma once

#include <optional>

#include "client/arguments.h"
#include "core/graph.h"

namespace ashlar {

/// index  the graph's features/index
std::optional<OptionMap> brick_delegation_options(const XlatorSpec& index, const GraphSpec& spec,
                                                  const Arguments& arguments);
/// utime  the graph's features/utime, which carries the volume options
std::optional<OptionMap> client_delegation_options(const XlatorSpec& utime, const GraphSpec& spec,
                                                   const Arguments& arguments);

}  // namespace ashlar
