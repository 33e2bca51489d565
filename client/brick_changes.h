// Compares the bricks of two volfiles of a volume.
#pragma once

#include <string_view>

#include "core/graph.h"
#include "protocol/cluster/generation.h"

namespace ashlar {

/// The generation of a client's graph or volfile. It is unknown if an older glusterd wrote it.
generation::Generation generation_of(const GraphSpec& spec);
generation::Generation generation_of(std::string_view volfile);

/// Whether a leaf of `spec` leads to the same brick as the leaf `wanted`.
bool has_brick(const GraphSpec& spec, const XlatorSpec& wanted);

/// Whether each replica or disperse set of `after` is either entirely new or entirely in `before`.
/// A write on the old graph then misses no brick that needs it.
bool keeps_sets(const GraphSpec& before, const GraphSpec& after);

/// Gives the leaves of `after` the credentials of `before`, if they have none. Only the client's
/// own node puts the credentials into a volfile.
void keep_credentials(const GraphSpec& before, GraphSpec& after);

}  // namespace ashlar
