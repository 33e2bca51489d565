// TLS between glusterd and those who ask it for volfiles and ports: on where the operator has made the file
// secure-access in glusterd's directory, on every host alike (`spec/glusterd.md` §26).
#pragma once

#include <memory>
#include <string>

#include "rpc/tls/context.h"

namespace ashlar {

inline constexpr char secure_access_directory[] = "/var/lib/glusterd";

/// Whether the file is there. Blocks.
bool has_secure_access(const std::string& directory = secure_access_directory);

/// What such connections are made with; null where the file is missing. A line "option
/// transport.socket.ssl-cert-depth N" in it counts. Suspends.
std::shared_ptr<TlsCredentials> management_credentials(
    const std::string& directory = secure_access_directory);

}  // namespace ashlar
