// Turns OpenSSL's handshake errors into messages with a remedy.
#include "rpc/tls/diagnosis.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "rpc/tls/openssl.h"

namespace ashlar::tls {
namespace {

constexpr const char* same_setting =
    "client.ssl and server.ssl of the volume must both be on, or both off, and the other host "
    "needs its certificate";

/// The range of OpenSSL's reason codes that stand for an alert from the peer.
constexpr int alert_first = SSL_AD_REASON_OFFSET, alert_last = SSL_AD_REASON_OFFSET + 255;

bool is_about_certificate(int alert) {
  switch (alert) {
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_ACCESS_DENIED:
    case SSL_AD_DECRYPT_ERROR:
    case SSL_AD_CERTIFICATE_REQUIRED:
      return true;
    default:
      return false;
  }
}

/// What to do about a certificate of the peer's.
std::string remedy(long verdict, const TlsFiles& own) {
  switch (verdict) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "renew it there, and look at both clocks";
    case X509_V_ERR_CERT_REVOKED:
      return "give that host a new one";
    case X509_V_ERR_UNABLE_TO_GET_CRL:
    case X509_V_ERR_CRL_HAS_EXPIRED:
      return "put a current list of its authority into the directory of ssl.crl-path, and run "
             "`openssl "
             "rehash` on that";
    case X509_V_ERR_CERT_CHAIN_TOO_LONG:
      return "raise ssl.certificate-depth";
    default:
      return fmt::format("add its authority, or the certificate itself, to {}", own.authorities);
  }
}

Error other_trouble(int reason, const std::string& peer) {
  switch (reason) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_BAD_PACKET_LENGTH:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_RECORD_LENGTH_MISMATCH:
    case SSL_R_UNKNOWN_PROTOCOL:
      return {Errno::proto, "tls", fmt::format("{} speaks no TLS: {}", peer, same_setting)};
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case alert_first + SSL_AD_PROTOCOL_VERSION:
      return {Errno::proto, "tls",
              fmt::format("{} speaks no TLS 1.3: it needs OpenSSL 1.1.1 or newer", peer)};
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return {
          Errno::acces, "tls",
          fmt::format("{} shows no certificate: put one into /etc/ssl/glusterfs.pem there", peer)};
    default:
      return {Errno::proto, "tls", fmt::format("no TLS with {}: {}", peer, take_error())};
  }
}

}  // namespace

Error trouble(const ssl_st* session, const std::string& peer, const std::string& refused,
              const TlsFiles& own) {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  Error found;
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    const long verdict = SSL_get_verify_result(session);
    found = {Errno::acces, "tls",
             fmt::format("the certificate of {} (common name {}) does not pass: {}; {}", peer,
                         refused.empty() ? "missing" : refused,
                         X509_verify_cert_error_string(verdict), remedy(verdict, own))};
  } else if (reason >= alert_first && reason <= alert_last &&
             is_about_certificate(reason - alert_first)) {
    found = {
        Errno::acces, "tls",
        fmt::format("{} does not accept the certificate {} of this host ({}): renew it, or add its "
                    "authority to the file of authorities there",
                    peer, own.certificate, SSL_alert_desc_string_long(reason - alert_first))};
  } else {
    found = other_trouble(reason, peer);
  }
  ERR_clear_error();
  return found;
}

Error credential_trouble(const ssl_st* session, const std::string& peer, const TlsFiles& own) {
  const std::string reason = take_error();
  const long verdict = SSL_get_verify_result(session);
  if (verdict == X509_V_OK)
    return {Errno::proto, "tls", fmt::format("no TLS with {}: {}", peer, reason)};
  if (verdict == X509_V_ERR_CERT_HAS_EXPIRED)
    return {Errno::acces, "tls",
            fmt::format("the certificate of node {} has expired; check both clocks, and that "
                        "glusterd runs there",
                        peer)};
  return {Errno::acces, "tls",
          fmt::format("the credential {} is from another pool than that of {} ({}); a client needs "
                      "one from 'gluster volume authorize' in the pool that it uses",
                      own.certificate, peer, X509_verify_cert_error_string(verdict))};
}

Error broken_off(const std::string& peer) {
  return {Errno::proto, "tls",
          fmt::format(
              "{} broke off before TLS was set up: {}; if they are, its log says what it did not "
              "like",
              peer, same_setting)};
}

}  // namespace ashlar::tls
