// Self-signed certificates for HTTPS servers.
#pragma once

#include <string>
#include <vector>

#include "rpc/tls/context.h"

namespace ashlar {

/// As make_tls_identity, but a client can verify the certificate for each of `hosts`. These are
/// host names or addresses, and there must be at least one. It is valid for 800 days. Blocks.
Result<TlsIdentity> make_https_identity(const std::string& name,
                                        const std::vector<std::string>& hosts);

/// Returns true if the PEM file has a certificate that make_https_identity has made for `name`, and
/// that expires within 60 days. Blocks.
bool needs_renewal(const std::string& path, const std::string& name);

/// SHA-256 of the first certificate in a PEM file, in hexadecimal digits, as browsers show it.
/// Blocks.
Result<std::string> certificate_fingerprint(const std::string& path);

}  // namespace ashlar
