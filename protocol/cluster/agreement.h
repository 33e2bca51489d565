// The hint with which a client's delegations spare replicate the assessment of an object
// (docs/internals/delegations.md).
#pragma once

#include <optional>

#include "core/dict.h"
#include "core/keys.h"
#include "core/lane.h"

namespace ashlar::delegation {

/// Travels in the xdata of a fop, and refers to the fop's inode. The times are lane times.
struct Agreement {
  static constexpr KeyName since_key{"ashlar.agreed-since"}, until_key{"ashlar.agreed-until"};

  Nanos since{0};  ///< After this time, every brick has found that the object needs no heal.
  Nanos until{0};  ///< The end of the leases, which keep other clients from changing the object.

  void add_to(Dict& xdata) const {
    xdata.set_int(since_key, since.count());
    xdata.set_int(until_key, until.count());
  }
  /// Removes the hint from `xdata`, and returns it.
  static std::optional<Agreement> take_from(Dict& xdata) {
    const auto first = xdata.get_int(since_key), last = xdata.get_int(until_key);
    if (!first || !last) return {};
    xdata.erase(since_key);
    xdata.erase(until_key);
    return Agreement{.since = Nanos(*first), .until = Nanos(*last)};
  }
};

}  // namespace ashlar::delegation
