// Asks a self-heal daemon which entries of the heal indices need heal, and which are in split
// brain.
#pragma once

#include <cstdint>
#include <optional>

#include "glusterd/report/node_facts.h"
#include "glusterd/services/self_heal.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Counts for the whole volume.
struct HealBacklog {
  std::uint64_t files = 0;  // includes those in split brain, but not those that are being written
  std::uint64_t split_brains = 0;
};

/// Whether this node has bricks of the volume, and they list few enough entries to look each up.
bool is_worth_inspecting(const Volume& volume, const NodeFacts& facts);

/// Returns nothing if the daemon does not reply within ten seconds. Suspends.
std::optional<HealBacklog> inspect_backlog(SelfHeal& self_heal, const Volume& volume);

}  // namespace ashlar::glusterd
