// Issues and reads credentials with OpenSSL.
#include "rpc/tls/authority.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <optional>
#include <sstream>

#include "core/storage/files.h"
#include "rpc/tls/openssl.h"

namespace ashlar {
namespace {

std::unexpected<Error> cannot_issue() {
  return fail(Errno::inval, "tls", "cannot issue a certificate: " + tls::take_error());
}

tls::BioPtr reader_of(const std::string& text) {
  return tls::BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

/// Keeps OpenSSL from asking the terminal for a pass phrase.
int no_pass_phrase(char*, int, int, void*) { return -1; }

tls::KeyPtr key_in(const std::string& text) {
  return tls::KeyPtr(
      PEM_read_bio_PrivateKey(reader_of(text).get(), nullptr, no_pass_phrase, nullptr));
}

tls::CertificatePtr next_certificate(const tls::BioPtr& reader) {
  return tls::CertificatePtr(PEM_read_bio_X509(reader.get(), nullptr, no_pass_phrase, nullptr));
}

struct CredentialParts {
  tls::CertificatePtr own, authority;
  tls::KeyPtr key;
};

/// Undoes what shells and editors do to the text: UTF-16, a byte order mark, and indentation. PEM
/// is ASCII, so its characters are the bytes from 1 to 127 in each of these encodings.
std::string plain_pem(std::string text) {
  std::erase_if(text, [](char byte) { return byte == 0 || (byte & 0x80) != 0; });
  std::string plain;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines >> std::ws, line);) plain += line + '\n';
  return plain;
}

/// Returns nothing unless all parts are present and belong together.
std::optional<CredentialParts> parse_credential(const std::string& text) {
  const tls::BioPtr reader = reader_of(text);
  CredentialParts parts{next_certificate(reader), next_certificate(reader), key_in(text)};
  const auto is_signed = [&](const tls::CertificatePtr& certificate) {
    return X509_verify(certificate.get(), X509_get0_pubkey(parts.authority.get())) == 1;
  };
  const auto is_key_pair = [&] {
    const std::unique_ptr<EVP_PKEY_CTX, tls::Freed<EVP_PKEY_CTX, EVP_PKEY_CTX_free>> checker(
        EVP_PKEY_CTX_new(parts.key.get(), nullptr));
    return checker && EVP_PKEY_pairwise_check(checker.get()) == 1 &&
           X509_check_private_key(parts.own.get(), parts.key.get()) == 1;
  };
  const bool is_intact = parts.own && parts.authority && parts.key && is_signed(parts.own) &&
                         is_signed(parts.authority) && is_key_pair();
  ERR_clear_error();
  if (!is_intact) return std::nullopt;
  return parts;
}

/// usage  the extended key usage · expires_s  0 means never
Result<IssuedCredential> issue_credential(const TlsIdentity& authority, const std::string& name,
                                          const tls::KeyPtr& key, const char* usage,
                                          std::int64_t expires_s) {
  const tls::CertificatePtr issuer = next_certificate(reader_of(authority.certificate));
  const tls::KeyPtr signer = key_in(authority.key);
  const tls::CertificatePtr made = tls::new_certificate(name, key.get());
  if (!issuer || !signer || !made || !tls::set_random_serial(made.get()) ||
      (expires_s != 0 && ASN1_TIME_set(X509_getm_notAfter(made.get()), expires_s) == nullptr) ||
      X509_set_issuer_name(made.get(), X509_get_subject_name(issuer.get())) != 1 ||
      !tls::add_extension(made.get(), NID_basic_constraints, "critical,CA:FALSE") ||
      !tls::add_extension(made.get(), NID_ext_key_usage, usage) ||
      X509_sign(made.get(), signer.get(), EVP_sha256()) == 0)
    return cannot_issue();
  return IssuedCredential{
      .text = tls::pem_of(made.get()) + authority.certificate + tls::pem_of(key.get()),
      .key = tls::digest_of_key(made.get())};
}

}  // namespace

Result<TlsIdentity> make_authority(const std::string& name) {
  const tls::KeyPtr key(EVP_EC_gen("P-256"));
  const tls::CertificatePtr made = tls::new_certificate(name, key.get());
  if (!made ||
      !tls::add_extension(made.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
      !tls::add_extension(made.get(), NID_key_usage, "critical,keyCertSign") ||
      X509_sign(made.get(), key.get(), EVP_sha256()) == 0)
    return cannot_issue();
  return TlsIdentity{.certificate = tls::pem_of(made.get()), .key = tls::pem_of(key.get())};
}

Result<IssuedCredential> issue_client_credential(const TlsIdentity& authority,
                                                 const std::string& name) {
  return issue_credential(authority, name, tls::KeyPtr(EVP_EC_gen("P-256")), "clientAuth", 0);
}

Result<IssuedCredential> issue_node_credential(const TlsIdentity& authority,
                                               const std::string& name, const std::string& key_pem,
                                               std::int64_t expires_s) {
  return issue_credential(authority, name, key_in(key_pem), "serverAuth,clientAuth", expires_s);
}

bool is_current_credential(const std::string& text, const TlsIdentity& authority,
                           const std::string& key, std::int64_t until_s) {
  const std::optional<CredentialParts> parts = parse_credential(text);
  return parts && tls::pem_of(parts->authority.get()) == authority.certificate &&
         tls::digest_of_key(parts->own.get()) == key &&
         ASN1_TIME_cmp_time_t(X509_get0_notAfter(parts->own.get()), until_s) > 0;
}

Result<Void> use_credential(ssl_ctx_st* context, const std::string& path) {
  constexpr std::size_t bytes_max = 64 << 10;
  const auto refuse = [&](std::string_view why) {
    return fail(Errno::acces, "tls", fmt::format("the credential {} {}", path, why));
  };
  // Opening a pipe would wait for a writer, and a credential is read again for later connections.
  if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode))
    return refuse("cannot be read, because it is not a regular file");
  const Result<std::string> text = read_file(path, bytes_max);
  if (!text && text.error() == Errno::noent)
    return refuse("is missing; check the path, or create it with 'gluster volume authorize'");
  if (!text && text.error() == Errno::fbig)
    return refuse(fmt::format(
        "is larger than the limit of {} KiB; it must hold only the output of 'gluster volume "
        "authorize'",
        bytes_max >> 10));
  if (!text)
    return refuse(fmt::format("cannot be read ({}); it must be a file that this user may read",
                              describe(text.error().code)));
  const std::optional<CredentialParts> parts = parse_credential(plain_pem(*text));
  if (!parts)
    return refuse("is damaged; it must hold the whole output of 'gluster volume authorize'");
  if (SSL_CTX_use_certificate(context, parts->own.get()) != 1 ||
      SSL_CTX_use_PrivateKey(context, parts->key.get()) != 1 ||
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context), parts->authority.get()) != 1)
    return refuse("is not accepted by OpenSSL: " + tls::take_error());
  return Void{};
}

}  // namespace ashlar
