// Self-signed certificates for HTTPS servers.
#pragma once

#include <string>
#include <vector>

#include "rpc/tls/context.h"

namespace ashlar {

/// As make_tls_identity, but a client can verify the certificate for each of `hosts`. These are
/// host names or addresses, and there must be at least one. Blocks.
Result<TlsIdentity> make_https_identity(const std::string& name,
                                        const std::vector<std::string>& hosts);

/// SHA-256 of the first certificate in a PEM file, in hexadecimal digits, as browsers show it.
/// Blocks.
Result<std::string> certificate_fingerprint(const std::string& path);

}  // namespace ashlar
