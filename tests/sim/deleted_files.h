// A phase in which a program keeps deleted files open while the bricks fail one after another.
#pragma once

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// No call may fail, the files must keep their content, heal must restore each copy, and the bricks
/// must free the files in the end. The phase leaves no name behind. Suspends.
void keep_deleted_files_open(Cluster& cluster);

}  // namespace ashlar::sim
