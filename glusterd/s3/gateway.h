// The process and the volfile of a volume's S3 gateway.
#pragma once

#include <string>

#include "glusterd/services/volume_daemons.h"

namespace ashlar::glusterd {

/// It runs on every node of the pool while S3 is enabled. The arguments must outlive the result.
VolumeDaemons::Kind s3_gateway(const Settings& settings, const Cluster& cluster);

/// A trusted client's graph with protocol/s3 on top. The text contains the secret keys, so it is
/// never stored in a file.
std::string s3_gateway_volfile(const Volume& volume, const S3Gateway& gateway);

}  // namespace ashlar::glusterd
