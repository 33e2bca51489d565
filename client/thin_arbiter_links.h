// Separates the thin arbiters in a client's graph from the bricks that store files.
#pragma once

#include "core/graph.h"

namespace ashlar {

/// Moves the third subvolume of each replica set with a thin arbiter below a translator of its own
/// (protocol/cluster/thin_arbiter_link.h), and removes the options that apply only to a volume's
/// own bricks.
void add_thin_arbiter_links(GraphSpec& spec);

/// Whether the protocol/client `leaf` is below such a translator.
bool leads_to_thin_arbiter(const GraphSpec& spec, const XlatorSpec& leaf);

}  // namespace ashlar
