// The certificate authority of a pool, and the credentials that it issues. A credential is a PEM
// text with a certificate, the authority's certificate and a private key. All functions block.
#pragma once

#include <cstdint>
#include <string>

#include "rpc/tls/context.h"

namespace ashlar {

/// Creates a key and a self-signed certificate that does not expire.
Result<TlsIdentity> make_authority(const std::string& name);

struct IssuedCredential {
  std::string text;
  std::string key;  ///< As TlsTransport::peer_key() returns it.
};

/// Creates a key whose certificate does not expire, and is valid only for the connecting side.
Result<IssuedCredential> issue_client_credential(const TlsIdentity& authority,
                                                 const std::string& name);

/// Certifies an existing key for both sides of a connection, until `expires_s` seconds after 1970.
Result<IssuedCredential> issue_node_credential(const TlsIdentity& authority,
                                               const std::string& name, const std::string& key_pem,
                                               std::int64_t expires_s);

/// Whether the text is an intact credential from this authority for this key, and is still valid
/// `until_s` seconds after 1970.
bool is_current_credential(const std::string& text, const TlsIdentity& authority,
                           const std::string& key, std::int64_t until_s);

/// Makes the context present the credential in the file, and trust its authority.
/// errors  acces: the file is missing, unreadable or damaged; the message says which
Result<Void> use_credential(ssl_ctx_st* context, const std::string& path);

}  // namespace ashlar
