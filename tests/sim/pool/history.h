// One history of a pool: operators on every host give commands at once while hosts die, start again and lose
// sight of each other. Now and then all is mended, and the configuration must be what the answers say.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/pool/hosts.h"

namespace ashlar::pool_sim {

struct Plan {
  std::uint64_t seed = 1;
  std::size_t commands = 600;  // at least so many get an answer
  std::size_t hosts = 5;
};

struct Outcome {
  std::size_t commands = 0, carried_out = 0, refused = 0, uncertain = 0, deaths = 0;
  Nanos longest{};  // wait for an answer
  std::uint64_t hash = 0;
  std::vector<std::string> problems;
};

/// Told of a history that goes on no more. Its fibers cannot be ended, so this must end the process.
using OnStall = std::function<void(const Outcome&)>;

/// Runs in virtual time. Files are made in `directory`, which is empty.
Outcome run(const Plan& plan, const std::string& directory, const OnStall& on_stall);

}  // namespace ashlar::pool_sim
