// The certificate that one side of a TLS connection presents, and the peers that it trusts.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "core/log.h"
#include "core/result.h"

struct ssl_ctx_st;

namespace ashlar {

/// PEM files. `authorities` may be missing; TlsTransport::is_certified needs it.
struct TlsFiles {
  std::string certificate;
  std::string key;
  std::string authorities;
};

/// What a connection must fulfil.
struct TlsRules {
  /// RFC 8446, section 5.5, permits about 2^24.5 records under one key of AES-GCM.
  static constexpr std::uint32_t key_records_default = 1 << 23;

  /// The peer's certificate must be valid and signed by one of the authorities, or be listed among
  /// them. Otherwise any will do, and the caller looks at its key.
  bool needs_authority = false;
  /// So many authorities may stand between a certificate and a listed one.
  int depth_max = 1;
  /// A directory of revocation lists, as `openssl rehash` names them; empty: none.
  std::string revocations = {};
  /// Cipher suites and curves in OpenSSL's words; empty: its own choice.
  std::string ciphers = {};
  std::string curves = {};
  /// The ALPN protocol name that a client sends, for a server that serves several; empty: none.
  std::string protocol = {};
  /// The rules of an HTTPS server: it asks for no client certificate, reads no authorities, and
  /// also accepts TLS 1.2. The other rules do not apply.
  bool serves_https = false;
  /// The file of the certificate is a credential (authority.h), and no other file is read.
  bool is_credential = false;
  /// A connection in TLS 1.3 changes the key with which it sends after this many records, if it
  /// serves HTTPS or its peer accepts that (key_update.h).
  std::uint32_t key_records_max = key_records_default;
  /// The sentence that explains why the files are needed, if they cannot be loaded; empty: the
  /// volume's options ask for them.
  std::string purpose = {};
};

/// A new key (P-256) and a certificate for it that it signs itself. Both as PEM text. Blocks.
struct TlsIdentity {
  std::string certificate;
  std::string key;
};
Result<TlsIdentity> make_tls_identity(const std::string& name);

/// The settings that connections share: this side's certificate, the authorities and the rules.
class TlsContext {
 public:
  /// Blocks. errors  inval: a file or rule cannot be used, and which
  static Result<std::shared_ptr<const TlsContext>> load(const TlsFiles& files,
                                                        const TlsRules& rules = {});
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  /// SHA-256 of this side's public key, in hexadecimal digits.
  const std::string& own_key() const { return own_key_; }
  const TlsFiles& files() const { return files_; }
  bool needs_authority() const { return needs_authority_; }
  bool serves_https() const { return serves_https_; }
  bool is_credential() const { return is_credential_; }
  /// errors  acces: this side's certificate has expired, or is not valid yet
  Result<Void> check_time() const;

 private:
  friend class TlsTransport;
  TlsContext(ssl_ctx_st* context, TlsFiles files) : context_(context), files_(std::move(files)) {}
  Result<Void> use_files();
  Result<Void> use_rules(const TlsRules& rules);
  Result<Void> use_https_rules();

  ssl_ctx_st* const context_;
  const TlsFiles files_;
  std::string own_key_;
  bool needs_authority_ = false;
  bool serves_https_ = false;
  bool is_credential_ = false;
  std::uint32_t key_records_max_ = TlsRules::key_records_default;
};

/// The certificate that this host shows as a client and as a brick, from files that may be renewed
/// at any time: each connection gets them as they are when it begins.
class TlsCredentials {
 public:
  /// Empty names stand for GlusterFS's files: /etc/ssl/glusterfs.pem, .key and .ca, or the same in
  /// /usr/lib/ssl, where Debian's GlusterFS has them. An HTTPS server has no such defaults.
  TlsCredentials(TlsFiles files, TlsRules rules)
      : files_(std::move(files)), rules_(std::move(rules)) {}

  /// For the credential in this file.
  static std::shared_ptr<TlsCredentials> of_file(const std::string& path);
  bool is_credential() const { return rules_.is_credential; }

  /// For a new connection. While a renewal is half done, the last good files count. Suspends.
  /// errors  acces: a file is missing, broken or expired; says which, and the remedy
  Result<std::shared_ptr<const TlsContext>> current();

  /// What a server with a credential uses for clients without one. If it is null, their
  /// connections stay plain.
  std::shared_ptr<TlsCredentials> for_others;
  /// A client's connections within its own host stay plain, so that they can become local links.
  bool spares_own_host = false;

 private:
  const TlsFiles files_;
  const TlsRules rules_;
  const Log log_{"tls"};
  std::shared_ptr<const TlsContext> context_;
  std::string seen_;  ///< State of the files at the last attempt to load them.
};

/// Whether a server that has a credential presents it to the client that has sent these bytes.
/// Ashlar's clients ask for it by an ALPN name, but those of GlusterFS cannot.
bool asks_for_credential(std::string_view first_bytes, bool has_other_certificate);

}  // namespace ashlar
