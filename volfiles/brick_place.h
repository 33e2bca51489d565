// The place of a brick: the translators above it on which all clients of a volume must agree
// (docs/internals/generations.md). Releases compare these texts, so their form must not change.
#pragma once

#include <string>

#include "core/graph.h"
#include "volfiles/volume.h"

namespace ashlar {

/// The place that the volume's definition gives to the brick.
std::string place_of(const Volume& volume, const Brick& brick);

/// Gives each protocol/client the option ashlar.place, with the place that it has in this graph.
void add_places(GraphSpec& spec);

}  // namespace ashlar
