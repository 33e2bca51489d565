// Decides which removals are repairs, whose files a brick keeps (docs/guide/salvage.md).
#pragma once

#include "core/dict.h"
#include "protocol/caller_flags.h"

namespace ashlar::salvage {

/// In an UNLINK or a RENAME: 1 if the request is a repair and 0 if it is not, whoever sends it.
inline constexpr KeyName repair_key{"ashlar.salvage"};

/// Every internal request counts unless it says otherwise, so that older healers are covered.
/// Geo-replication repeats the deletions of the primary's applications.
inline bool is_repair(const Call& call, const Dict& xdata) {
  if (const auto stated = xdata.get_int(repair_key)) return *stated != 0;
  if (call.pid == pids::gsyncd) return false;
  return call.is_internal() || caller_flags::has(call, caller_flags::housekeeping) ||
         xdata.contains(keys::internal_fop);
}

/// Marks an internal request as a part of a deletion that an application has asked for.
inline void exempt(Dict& xdata) { xdata.set_int(repair_key, 0); }

}  // namespace ashlar::salvage
