// The first probe between two nodes that have a volume, with a fault at each of its steps in turn.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar::pool_sim {

/// Returns what went wrong. Runs in virtual time, with its files in the empty `directory`.
std::vector<std::string> disturb_first_probes(std::uint64_t seed, const std::string& directory);

}  // namespace ashlar::pool_sim
