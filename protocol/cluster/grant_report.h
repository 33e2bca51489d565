// What a brick reports with a delegation, so that a client can hold it while the bricks of a set
// differ (docs/internals/delegations.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/dict.h"
#include "core/gfid.h"
#include "core/keys.h"

namespace ashlar::delegation {

/// In a RENEW, with the value 1: the brick may grant this client a read delegation although objects
/// need heal, provided that the ACQUIRE is attached to a listing. The reply has a GrantReport.
inline constexpr KeyName wants_reports_key{"ashlar.delegation.wants-reports"};

struct GrantReport {
  static constexpr KeyName entries_key{"ashlar.delegation.entries"};
  static constexpr KeyName unsettled_key{"ashlar.delegation.unsettled"};
  static constexpr KeyName needs_heal_key{"ashlar.delegation.needs-heal"};

  /// A hash of the names and gfids that the delegation covers on this brick.
  std::uint64_t entries = 0;
  /// The objects that are dirty or blame a brick, and files with hard links while any object of the
  /// brick needs heal. They can include the directory.
  std::vector<Gfid> unsettled;
  /// The brick is unverified, or an object is unsettled for another reason than a change that the
  /// client itself has under way.
  bool needs_heal = false;

  void add_to(Dict& xdata) const {
    xdata.set_int(entries_key, static_cast<std::int64_t>(entries));
    if (needs_heal) xdata.set_int(needs_heal_key, 1);
    std::string bytes;
    for (const Gfid& gfid : unsettled) bytes.append(gfid.bytes.begin(), gfid.bytes.end());
    if (!bytes.empty()) xdata.set_bytes(unsettled_key, std::move(bytes));
  }
  /// A grant without a report shows that nothing needs heal.
  static std::optional<GrantReport> in(const Dict& xdata) {
    const std::optional<std::int64_t> hash = xdata.get_int(entries_key);
    if (!hash) return {};
    GrantReport report;
    report.entries = static_cast<std::uint64_t>(*hash);
    report.needs_heal = xdata.contains(needs_heal_key);
    constexpr std::size_t size = sizeof(Gfid::bytes);
    for (std::string_view rest = xdata.get_bytes(unsettled_key).value_or(""); rest.size() >= size;
         rest.remove_prefix(size))
      std::ranges::copy(rest.substr(0, size), report.unsettled.emplace_back().bytes.begin());
    return report;
  }
};

}  // namespace ashlar::delegation
