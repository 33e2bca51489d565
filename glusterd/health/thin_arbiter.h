// Words what the self-heal daemons and the clients report on a volume's thin arbiter.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "glusterd/health/pool_report.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// A reason why a replica set would not survive the failure of one of its bricks.
struct ThinArbiterProblem {
  std::string text, remedy;
  /// The brick that the set can do without, or null if it needs both.
  const Brick* stale = nullptr;
  std::size_t set = 0;
};

/// Returns at most one problem for each set; none if the volume has no thin arbiter.
std::vector<ThinArbiterProblem> thin_arbiter_problems(const Volume& volume,
                                                      const std::vector<PoolMember>& members);

}  // namespace ashlar::glusterd
