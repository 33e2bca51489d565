// Explains a failed TLS handshake in terms of the files and options that an administrator can
// change.
#pragma once

#include <string>

#include "core/result.h"
#include "rpc/tls/context.h"

struct ssl_st;

namespace ashlar::tls {

/// The Error for a call of OpenSSL that has just failed on this thread. `refused` is the common
/// name of a certificate that did not pass.
/// errors  acces: a certificate did not pass, here or there · proto: anything else
Error trouble(const ssl_st* session, const std::string& peer, const std::string& refused,
              const TlsFiles& own);

/// As trouble(), for a connection with a pool's credential.
Error credential_trouble(const ssl_st* session, const std::string& peer, const TlsFiles& own);

/// The peer closed the connection in the middle of the handshake.
Error broken_off(const std::string& peer);

}  // namespace ashlar::tls
