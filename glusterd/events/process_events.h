// Completes the events of clients, bricks and daemons, including those of earlier releases.
#pragma once

#include "core/reports/report.h"
#include "glusterd/store/cluster.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {

/// Adds the fields that the event has in GlusterFS and that its sender has left out.
/// sender  the volfile of the process that has sent the event
void add_classic_fields(Report& report, const Cluster& cluster, const Volume& volume,
                        const VolfileId& sender);

}  // namespace ashlar::glusterd
