// Negotiates whether the two sides of a TLS connection may change their keys.
//
// GlusterFS reads and writes one OpenSSL session from several threads without a lock. A KeyUpdate
// message can therefore make it send a corrupt record, or crash. Ashlar announces in the handshake
// that it accepts the message, and sends it only to a peer that has announced the same.
#pragma once

#include <openssl/ssl.h>

namespace ashlar::tls {

/// The type of the empty extension that carries the announcement, from the range for private use.
constexpr unsigned key_update_extension = 0xffa5;

/// Makes the context's clients send the extension, and its servers echo it. False after a failure.
bool announce_key_updates(SSL_CTX* context);
/// Whether the peer has sent the extension in the handshake.
bool peer_accepts_key_updates(const SSL* session);

}  // namespace ashlar::tls
