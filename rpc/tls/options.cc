// Builds TLS credentials from a translator's options.
#include "rpc/tls/options.h"

namespace ashlar {

std::shared_ptr<TlsCredentials> credentials_of(const TlsOptions& options, std::string purpose) {
  if (!options.is_enabled) return {};
  // GlusterFS documents the value NULL for switching revocation checks off.
  const std::string revocations = options.revocations == "NULL" ? "" : options.revocations;
  return std::make_shared<TlsCredentials>(TlsFiles{.certificate = options.certificate,
                                                   .key = options.key,
                                                   .authorities = options.authorities},
                                          TlsRules{.needs_authority = true,
                                                   .depth_max = options.depth_max,
                                                   .revocations = revocations,
                                                   .ciphers = options.ciphers,
                                                   .curves = options.curves,
                                                   .key_records_max = options.key_records_max,
                                                   .purpose = std::move(purpose)});
}

}  // namespace ashlar
