// Identifies a dirty mark that follows its change. Unlike a pre-op, it cannot prevent the change by
// failing, so features/index repeats it until the brick has stored it.
#pragma once

#include "core/dict.h"

namespace ashlar::late_mark {

/// An XATTROP with this key and no counters marks the metadata of a replica or a fragment.
inline constexpr KeyName key{"ashlar.late-mark"};

/// The xdata for such an XATTROP.
inline Dict request() {
  Dict xdata;
  xdata.set_int(key, 1);
  return xdata;
}

}  // namespace ashlar::late_mark
