// What a promotion does with the work that geo-replication has left unfinished.
#pragma once

#include <cstdint>
#include <string>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

struct Salvaged {
  std::string directory;         ///< The path at which all this is; empty if nothing was found.
  std::uint64_t nameless = 0;    ///< Objects that were being renamed or removed.
  std::uint64_t incomplete = 0;  ///< New files that did not have their names yet.
  std::string list;              ///< The file in `directory` that lists the following.
  std::uint64_t changing = 0;    ///< Files whose data was being changed in place.
  std::uint64_t skipped = 0;     ///< Objects that exceed a limit, or have such entries.
};

/// Moves the parked objects into a directory that only root can enter, and lists the flagged files
/// there. No receiver may be serving a worker. Suspends.
Result<Salvaged> salvage(Site& site);

}  // namespace ashlar::georep
