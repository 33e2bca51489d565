// How much heal a replica or disperse set has left, as a self-heal daemon reports it to glusterd.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "protocol/keys.h"

namespace ashlar {

struct HealProgress {
  std::uint64_t files = 0;    ///< Objects that need heal, directories included.
  std::uint64_t bytes = 0;    ///< The size of these files, less what heal has copied.
  std::uint64_t at_risk = 0;  ///< Files whose data cannot survive the loss of one more brick.
  std::uint64_t files_per_s = 0, bytes_per_s = 0;
  std::uint64_t seconds_left = 0;    ///< 0 if there is no estimate.
  std::uint64_t is_healing = 0;      ///< 1 while a sweep runs.
  std::uint64_t is_lower_bound = 0;  ///< 1 if heal has not examined all objects yet.
  std::uint64_t thin_arbiter = 0;    ///< One of the following values; the larger takes precedence.
  static constexpr std::uint64_t arbiter_unknown = 0, arbiter_ready = 1, arbiter_unreachable = 2;
  /// The thin arbiter has the first brick recorded as stale, or with 1 more, the second.
  static constexpr std::uint64_t arbiter_first_stale = 3;

  static constexpr std::string_view xattr = heal_names::progress;
};

/// The names of the fields in dictionaries and in JSON.
inline constexpr std::array<std::pair<std::string_view, std::uint64_t HealProgress::*>, 9>
    heal_progress_fields = {{{"files", &HealProgress::files},
                             {"bytes", &HealProgress::bytes},
                             {"at_risk", &HealProgress::at_risk},
                             {"files_per_s", &HealProgress::files_per_s},
                             {"bytes_per_s", &HealProgress::bytes_per_s},
                             {"seconds_left", &HealProgress::seconds_left},
                             {"is_healing", &HealProgress::is_healing},
                             {"is_lower_bound", &HealProgress::is_lower_bound},
                             {"thin_arbiter", &HealProgress::thin_arbiter}}};

}  // namespace ashlar
