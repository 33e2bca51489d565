// The further links with which a worker of geo-replication outlasts the loss of a secondary's node.
#pragma once

#include <string>
#include <vector>

#include "volfiles/volfile.h"

namespace ashlar {

/// Gives the worker of a georep_worker_volfile() a link to each of the hosts that it lacks.
void add_georep_links(Volfile& worker, const std::vector<std::string>& hosts);

}  // namespace ashlar
