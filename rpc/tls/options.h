// The TLS options of protocol/client and protocol/server (docs/guide/tls.md).
#pragma once

#include <memory>
#include <string>
#include <tuple>

#include "core/options.h"
#include "rpc/tls/context.h"

namespace ashlar {

struct TlsOptions {
  bool is_enabled = false;
  std::string certificate, key, authorities, revocations;
  int depth_max = 1;
  std::string ciphers, curves, dh_parameters;
  std::uint32_t key_records_max = TlsRules::key_records_default;
  bool operator==(const TlsOptions&) const = default;

  static constexpr auto keys = std::tuple{
      ashlar::key("transport.socket.ssl-enabled", &TlsOptions::is_enabled, "TLS on the I/O path"),
      ashlar::key("transport.socket.ssl-own-cert", &TlsOptions::certificate,
                  "This host's certificate; glusterfs.pem in /etc/ssl unless given")
          .also("ssl-own-cert"),
      ashlar::key("transport.socket.ssl-private-key", &TlsOptions::key,
                  "Its key; glusterfs.key in /etc/ssl unless given")
          .also("ssl-private-key"),
      ashlar::key("transport.socket.ssl-ca-list", &TlsOptions::authorities,
                  "Whose certificates are accepted; glusterfs.ca in /etc/ssl unless given")
          .also("ssl-ca-list"),
      ashlar::key("transport.socket.ssl-crl-path", &TlsOptions::revocations,
                  "Directory of revocation lists")
          .also("ssl-crl-path"),
      ashlar::key("transport.socket.ssl-cert-depth", &TlsOptions::depth_max,
                  "Authorities that may stand between a certificate and a listed one")
          .range(0, 100)
          .also("ssl-cert-depth"),
      ashlar::key("transport.socket.ssl-cipher-list", &TlsOptions::ciphers,
                  "Cipher suites of TLS 1.3; names of older ones have no effect")
          .also("ssl-cipher-list"),
      ashlar::key("transport.socket.ssl-ec-curve", &TlsOptions::curves, "Curves to agree on a key")
          .also("ssl-ec-curve"),
      ashlar::key("transport.socket.ssl-dh-param", &TlsOptions::dh_parameters,
                  "Without effect: TLS 1.3 has its own groups")
          .also("ssl-dh-param"),
      ashlar::key("ashlar.ssl-key-records", &TlsOptions::key_records_max,
                  "For tests: records after which a connection changes its key")
          .range(1, TlsRules::key_records_default),
  };
};

/// Returns the credentials for new connections; null when TLS is off.
/// purpose  see TlsRules::purpose
std::shared_ptr<TlsCredentials> credentials_of(const TlsOptions& options, std::string purpose = {});

}  // namespace ashlar
