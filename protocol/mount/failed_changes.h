// How a front end takes over the unreported errors of changes that were logged under write
// delegations, before it stops using a graph.
#pragma once

#include <utility>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::failed_changes {

/// The next sync of each object must fail with its code.
using Failures = std::vector<std::pair<Gfid, Errno>>;
/// As the object of a failure: whichever directory is synced next.
inline Gfid any_directory() { return Gfid::null(); }
/// As the object of a failure: every file, until a directory has been synced.
inline Gfid every_file() {
  Gfid gfid = Gfid::null();
  gfid.bytes.fill(0xff);
  return gfid;
}

/// performance/delegations; found by dynamic_cast.
class Keeper {
 public:
  virtual ~Keeper() = default;
  /// Completes the log, returns its errors, and forgets them. Suspends.
  virtual Result<Failures> take_failures() = 0;
};

}  // namespace ashlar::failed_changes
