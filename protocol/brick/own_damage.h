// How storage/posix reports to features/index that the disk has failed for a file.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "core/event.h"
#include "protocol/cluster/lost_writes.h"

namespace ashlar::own_damage {

enum class Kind : std::uint8_t { failed_read, failed_sync };

/// Counts in the data word of trusted.afr.dirty for a file that has an unreadable block.
inline constexpr std::uint32_t fault_mark = 1U << 24U;

inline CacheInvalidation event(const Gfid& file, Kind kind) {
  CacheInvalidation report{.gfid = file};
  report.xdata.set_int(lost_writes::loss_key, kind == Kind::failed_sync ? 1 : 0);
  return report;
}

/// Returns nothing for an event that is not such a report.
inline std::optional<Kind> kind_in(const Event& event) {
  const auto* report = std::get_if<CacheInvalidation>(&event);
  if (report == nullptr || report->client || !report->xdata.contains(lost_writes::loss_key))
    return std::nullopt;
  return lost_writes::loss_in(report->xdata) != 0 ? Kind::failed_sync : Kind::failed_read;
}

}  // namespace ashlar::own_damage
