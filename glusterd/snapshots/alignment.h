// Pauses the bricks of a capture so that all bricks of a disperse set have made the same changes.
// See docs/internals/snapshots.md.
#pragma once

#include "glusterd/snapshots/nodes.h"

namespace ashlar::glusterd {

/// Sends `pause` to the prepared bricks. On a dispersed volume, it then lets each brick make the
/// changes that others of its set have made. Suspends.
/// errors  those of SnapshotNodes::send() · the bricks of a set that lacks a brick still differ
Outcome<Void> pause_aligned(SnapshotNodes& nodes, const Snapshot& capture);

}  // namespace ashlar::glusterd
