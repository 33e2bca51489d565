// The mounter: the process that runs the clients of a node, apart from the node plugin, so that
// either can be replaced while pods use their claims. See docs/internals/csi.md.
#pragma once

#include <functional>

#include "csi/node/state_directory.h"

namespace ashlar::csi {

/// Serves the node plugin until `is_ending` returns true, and then suspends its clients. The
/// process must end afterwards, because threads remain.
/// on_ready  called once, when no mount depends on an earlier mounter any more
Outcome<Void> run_mounter(const StateDirectory& state, const std::function<bool()>& is_ending,
                          const std::function<Outcome<Void>()>& on_ready);

}  // namespace ashlar::csi
