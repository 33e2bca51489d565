// Doctor checks of this node's S3 gateways.
#include <fmt/format.h>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_s3_gateways(const NodeFacts& facts, Findings& findings) {
  for (const S3Facts& gateway : facts.s3_gateways) {
    if (gateway.is_online()) continue;
    findings.about(gateway.volume)
        .problem(coded("s3-down"),
                 fmt::format("the S3 gateway of volume {} is offline: {}", gateway.volume,
                             gateway.status.failure),
                 fmt::format("Run 'gluster volume s3 {0} status', and read {0}-s3.log in the log "
                             "directory of the node",
                             gateway.volume));
  }
  if (!facts.s3_gateways.empty()) findings.otherwise_good("s3", "the S3 gateways are online");
}

}  // namespace ashlar::glusterd
