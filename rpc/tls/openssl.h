// Owning pointers for OpenSSL's objects, and helpers for its certificates and errors.
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <span>
#include <string>

namespace ashlar::tls {

template <class T, void (*free)(T*)>
struct Freed {
  void operator()(T* object) const { free(object); }
};
using KeyPtr = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY, EVP_PKEY_free>>;
using CertificatePtr = std::unique_ptr<X509, Freed<X509, X509_free>>;
using BioPtr = std::unique_ptr<BIO, Freed<BIO, BIO_free_all>>;

/// Hexadecimal digits.
std::string hex(std::span<const unsigned char> bytes);
/// SHA-256 of the certificate's public key, in hexadecimal digits; empty when it cannot be read.
std::string digest_of_key(X509* certificate);
/// The subject's common name; empty when it has none, or one with a zero byte, which could pass for
/// another.
std::string common_name(X509* certificate);
/// The same for the issuer.
std::string issuer_name(X509* certificate);
/// Returns an unsigned certificate for the key, which is its own issuer and is valid at all times.
/// It is null after a failure, or if the key is null.
CertificatePtr new_certificate(const std::string& name, EVP_PKEY* key);
/// Both return false after a failure. `value` has the syntax of OpenSSL's configuration files.
bool add_extension(X509* certificate, int id, const char* value);
bool set_random_serial(X509* certificate);
std::string pem_of(X509* certificate);
std::string pem_of(EVP_PKEY* key);
/// Returns and clears this thread's OpenSSL error; empty if there is none.
std::string take_error();

}  // namespace ashlar::tls
