// Loads certificates, keys and verification rules into an OpenSSL context.
#include "rpc/tls/context.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <vector>

#include "core/check.h"
#include "core/lane.h"
#include "core/manual.h"
#include "rpc/tls/authority.h"
#include "rpc/tls/default_files.h"
#include "rpc/tls/https_identity.h"
#include "rpc/tls/key_update.h"
#include "rpc/tls/openssl.h"

namespace ashlar {
namespace {

constexpr const char* credential_protocol = "ashlar-credential";

// OpenSSL keeps errors per thread, so call this before the fiber suspends.
std::unexpected<Error> unusable(const std::string& what) {
  const std::string reason = tls::take_error();
  return fail(Errno::inval, "tls", reason.empty() ? what : fmt::format("{} ({})", what, reason));
}

/// Any certificate passes: the caller looks at the key, and at what SSL_get_verify_result says.
int accept_any(int, X509_STORE_CTX*) { return 1; }

/// Saves the common name of a rejected certificate for the error message, because OpenSSL discards
/// the certificate when the handshake fails.
int record_refused_name(int is_good, X509_STORE_CTX* store) {
  if (is_good == 1) return 1;
  const auto* session =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* refused = session ? static_cast<std::string*>(SSL_get_app_data(session)) : nullptr;
  if (X509* const certificate = X509_STORE_CTX_get_current_cert(store); refused && certificate)
    *refused = tls::common_name(certificate);
  return 0;
}

/// Returns 0 for a malformed time, which the peer then refuses.
std::int64_t seconds_until(const ASN1_TIME* time) {
  int days = 0, seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, nullptr, time) != 1) return 0;
  return std::int64_t{days} * 24 * 3600 + seconds;
}

Result<Void> check_readable(const std::string& path) {
  if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && S_ISFIFO(status.st_mode))
    return fail(Errno::inval, "tls", fmt::format("cannot read {}: it is a pipe", path));
  if (::access(path.c_str(), R_OK) == 0) return Void{};
  return fail(Errno::inval, "tls", fmt::format("cannot read {}: {}", path, std::strerror(errno)));
}

// --- Default file locations ---------------------------------------------------------------------

std::string found(const std::string& given, const std::string& name) {
  return given.empty() ? default_tls_file(name) : given;
}

TlsFiles found(const TlsFiles& given) {
  return {.certificate = found(given.certificate, "glusterfs.pem"),
          .key = found(given.key, "glusterfs.key"),
          .authorities = found(given.authorities, "glusterfs.ca")};
}

/// Returns a text that changes whenever one of the files or a revocation list changes.
std::string state_of(const TlsFiles& files, const std::string& revocations) {
  std::vector<std::string> paths = {files.certificate, files.key, files.authorities, revocations};
  std::error_code unreadable;  // load() reports it
  for (const auto& entry : std::filesystem::directory_iterator(revocations, unreadable))
    paths.push_back(entry.path());
  std::string state;
  for (const std::string& path : paths) {
    struct stat status{};
    if (path.empty() || ::stat(path.c_str(), &status) != 0) status = {};
    state += fmt::format("{} {} {} {}.{}\n", path, status.st_ino, status.st_size,
                         status.st_mtim.tv_sec, status.st_mtim.tv_nsec);
  }
  return state;
}

// Browsers refuse two certificates with the same issuer and serial number.
bool prepare_for_https(X509* certificate, const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    in6_addr address{};
    const bool is_address =
        ::inet_pton(host.contains(':') ? AF_INET6 : AF_INET, host.c_str(), &address) == 1;
    names += fmt::format("{}{}:{}", names.empty() ? "" : ",", is_address ? "IP" : "DNS", host);
  }
  const auto extend = [&](int id, const char* value) {
    return tls::add_extension(certificate, id, value);
  };
  // Apple's systems refuse a server certificate of more than 825 days, even if the user trusts it.
  constexpr int days_before = 7, days_after = 800;
  if (X509_time_adj_ex(X509_getm_notBefore(certificate), -days_before, 0, nullptr) == nullptr ||
      X509_time_adj_ex(X509_getm_notAfter(certificate), days_after, 0, nullptr) == nullptr)
    return false;
  return tls::set_random_serial(certificate) && extend(NID_subject_alt_name, names.c_str()) &&
         extend(NID_ext_key_usage, "serverAuth") &&
         extend(NID_basic_constraints, "critical,CA:FALSE");
}

/// `hosts` is empty unless the certificate is for an HTTPS server.
Result<TlsIdentity> make_identity(const std::string& name, const std::vector<std::string>& hosts) {
  const tls::KeyPtr key(EVP_EC_gen("P-256"));
  const tls::CertificatePtr certificate = tls::new_certificate(name, key.get());
  if (certificate == nullptr) return unusable("cannot make a key");
  if (!hosts.empty() && !prepare_for_https(certificate.get(), hosts))
    return unusable("cannot put the names of this host into a certificate");
  if (X509_sign(certificate.get(), key.get(), EVP_sha256()) == 0)
    return unusable("cannot sign a certificate");
  return TlsIdentity{.certificate = tls::pem_of(certificate.get()), .key = tls::pem_of(key.get())};
}

}  // namespace

Result<TlsIdentity> make_tls_identity(const std::string& name) { return make_identity(name, {}); }

Result<TlsIdentity> make_https_identity(const std::string& name,
                                        const std::vector<std::string>& hosts) {
  return make_identity(name, hosts);
}

bool needs_renewal(const std::string& path, const std::string& name) {
  constexpr int days_left_min = 60;
  const tls::BioPtr file(BIO_new_file(path.c_str(), "r"));
  const tls::CertificatePtr certificate(
      file == nullptr ? nullptr : PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  if (certificate == nullptr) return false;
  int days = 0, seconds = 0;
  return name == tls::issuer_name(certificate.get()) &&
         ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(certificate.get())) == 1 &&
         days < days_left_min;
}

Result<std::string> certificate_fingerprint(const std::string& path) {
  const tls::BioPtr file(BIO_new_file(path.c_str(), "r"));
  const tls::CertificatePtr certificate(
      file == nullptr ? nullptr : PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr));
  std::array<unsigned char, 32> digest{};
  if (certificate == nullptr ||
      X509_digest(certificate.get(), EVP_sha256(), digest.data(), nullptr) != 1)
    return unusable(fmt::format("{} is no certificate in PEM form", path));
  return tls::hex(digest);
}

// --- Context ------------------------------------------------------------------------------------

TlsContext::~TlsContext() { SSL_CTX_free(context_); }

Result<std::shared_ptr<const TlsContext>> TlsContext::load(const TlsFiles& files,
                                                           const TlsRules& rules) {
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  if (context == nullptr) return unusable("cannot start TLS");
  std::shared_ptr<TlsContext> made(new TlsContext(context, files));
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  made->is_credential_ = rules.is_credential;
  made->key_records_max_ = rules.key_records_max;
  TRY_VOID(rules.is_credential ? use_credential(context, files.certificate) : made->use_files());
  TRY_VOID(rules.serves_https ? made->use_https_rules() : made->use_rules(rules));
  made->own_key_ = tls::digest_of_key(SSL_CTX_get0_certificate(context));
  return made;
}

Result<Void> TlsContext::use_files() {
  TRY_VOID(check_readable(files_.certificate));
  if (SSL_CTX_use_certificate_chain_file(context_, files_.certificate.c_str()) != 1)
    return unusable(fmt::format("{} is no certificate in PEM form", files_.certificate));
  TRY_VOID(check_readable(files_.key));
  if (SSL_CTX_use_PrivateKey_file(context_, files_.key.c_str(), SSL_FILETYPE_PEM) != 1)
    return unusable(fmt::format("{} is not the key of {}", files_.key, files_.certificate));
  if (files_.authorities.empty()) return Void{};
  TRY_VOID(check_readable(files_.authorities));
  if (SSL_CTX_load_verify_file(context_, files_.authorities.c_str()) != 1)
    return unusable(fmt::format("{} has no certificates of authorities", files_.authorities));
  return Void{};
}

Result<Void> TlsContext::use_rules(const TlsRules& rules) {
  if (!rules.protocol.empty()) {
    const std::string list = static_cast<char>(rules.protocol.size()) + rules.protocol;
    if (SSL_CTX_set_alpn_protos(context_, reinterpret_cast<const unsigned char*>(list.data()),
                                static_cast<unsigned>(list.size())) != 0)
      return unusable("cannot name the protocol " + rules.protocol);
  }
  if (!tls::announce_key_updates(context_)) return unusable("cannot announce changes of keys");
  constexpr int mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context_, mode, rules.needs_authority ? record_refused_name : accept_any);
  needs_authority_ = rules.needs_authority;
  // By default OpenSSL checks a certificate's purpose, so a client's credential cannot serve.
  if (!needs_authority_ || is_credential_) return Void{};
  SSL_CTX_set_verify_depth(context_, rules.depth_max);
  // One certificate serves a host as a client and as a server.
  SSL_CTX_set_purpose(context_, X509_PURPOSE_ANY);
  unsigned long flags = X509_V_FLAG_PARTIAL_CHAIN;  // a certificate may be listed by itself
  if (!rules.revocations.empty()) {
    TRY_VOID(check_readable(rules.revocations));
    if (SSL_CTX_load_verify_dir(context_, rules.revocations.c_str()) != 1)
      return unusable(fmt::format("{} is no directory of revocation lists", rules.revocations));
    flags |= X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;
  }
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context_), flags);
  // TLS 1.3 has suites of its own; names of older ones are checked, and none of them is used.
  const bool is_new = rules.ciphers.starts_with("TLS_");
  if (!rules.ciphers.empty() &&
      (is_new ? SSL_CTX_set_ciphersuites(context_, rules.ciphers.c_str())
              : SSL_CTX_set_cipher_list(context_, rules.ciphers.c_str())) != 1)
    return unusable(fmt::format("ssl.cipher-list: OpenSSL knows no cipher of {}", rules.ciphers));
  if (!rules.curves.empty() && SSL_CTX_set1_groups_list(context_, rules.curves.c_str()) != 1)
    return unusable(fmt::format("ssl.ec-curve: OpenSSL knows no curve {}", rules.curves));
  return Void{};
}

Result<Void> TlsContext::use_https_rules() {
  serves_https_ = true;
  SSL_CTX_set_min_proto_version(context_, TLS1_2_VERSION);
  // A renegotiation would run a handshake on the stack of the fiber that reads.
  SSL_CTX_set_options(context_, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  // TLS 1.2 also has suites without forward secrecy or authenticated encryption.
  if (SSL_CTX_set_cipher_list(context_, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
    return unusable("OpenSSL has no secure cipher for TLS 1.2");
  return Void{};
}

Result<Void> TlsContext::check_time() const {
  const X509* const certificate = SSL_CTX_get0_certificate(context_);
  const char* what = nullptr;
  if (seconds_until(X509_get0_notAfter(certificate)) < 0) what = "has expired";
  if (seconds_until(X509_get0_notBefore(certificate)) > 0) what = "is not valid yet";
  if (what == nullptr) return Void{};
  return fail(Errno::acces, "tls", fmt::format("{} {}: renew it", files_.certificate, what));
}

// --- Credentials --------------------------------------------------------------------------------

std::shared_ptr<TlsCredentials> TlsCredentials::of_file(const std::string& path) {
  return std::make_shared<TlsCredentials>(
      TlsFiles{path, path, path},
      TlsRules{.needs_authority = true, .protocol = credential_protocol, .is_credential = true});
}

bool asks_for_credential(std::string_view first_bytes, bool has_other_certificate) {
  constexpr char tls_handshake = 0x16;
  return first_bytes.starts_with(tls_handshake) &&
         (!has_other_certificate || first_bytes.contains(credential_protocol));
}

Result<std::shared_ptr<const TlsContext>> TlsCredentials::current() {
  Result<std::shared_ptr<const TlsContext>> loaded = context_;
  std::string state;
  offload_brief([&, seen = seen_] {
    const TlsFiles files = rules_.serves_https ? files_ : found(files_);
    state = state_of(files, rules_.revocations);
    if (state != seen) loaded = TlsContext::load(files, rules_);
  });
  const bool is_news = std::exchange(seen_, state) != state;
  if (loaded && *loaded) {
    context_ = *loaded;
  } else if (context_ != nullptr) {
    if (is_news) log_.warning("the last certificate stays in use: {}", loaded.error().detail);
  } else {
    seen_.clear();  // so that the next attempt reports the reason again
    if (rules_.serves_https || rules_.is_credential)
      return fail(Errno::acces, "tls", loaded.error().detail);
    if (!rules_.purpose.empty())
      return fail(Errno::acces, "tls", loaded.error().detail + "; " + rules_.purpose);
    return fail(
        Errno::acces, "tls",
        loaded.error().detail +
            "; TLS is on (client.ssl, server.ssl) and needs a certificate of this host, its "
            "key and the authorities, as " ASHLAR_DOC_DIR
            "docs/guide/tls.md says. Geo-replication always uses TLS");
  }
  TRY_VOID(context_->check_time());
  return context_;
}

}  // namespace ashlar
