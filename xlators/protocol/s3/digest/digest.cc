// Computes digests with OpenSSL, libxxhash and crc.h.
#include "xlators/protocol/s3/digest/digest.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <xxhash.h>

#include "core/check.h"
#include "core/lane.h"
#include "protocol/encoding/big_endian.h"
#include "xlators/protocol/s3/digest/crc.h"

namespace ashlar::s3 {
namespace {

const Crc* crc_of(Algorithm algorithm) {
  if (algorithm == Algorithm::crc32) return &crc_32;
  if (algorithm == Algorithm::crc32c) return &crc_32c;
  return algorithm == Algorithm::crc64nvme ? &crc_64nvme : nullptr;
}

// OpenSSL would otherwise search its providers for each digest. MD5 only names contents here, so
// it may come from a provider that is not approved for FIPS.
const EVP_MD* hash_of(Algorithm algorithm) {
  static const EVP_MD* const md5 = EVP_MD_fetch(nullptr, "MD5", "-fips");
  static const EVP_MD* const sha1 = EVP_MD_fetch(nullptr, "SHA1", nullptr);
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  static const EVP_MD* const sha512 = EVP_MD_fetch(nullptr, "SHA512", nullptr);
  if (algorithm == Algorithm::md5) return md5;
  if (algorithm == Algorithm::sha512) return sha512;
  return algorithm == Algorithm::sha1 ? sha1 : sha256;
}

std::string crc_to_bytes(const Crc& crc, std::uint64_t value) {
  return to_big_endian(value, static_cast<std::size_t>(crc.bits / 8));
}

std::string xxh128_to_bytes(XXH128_hash_t hash) {
  return to_big_endian(hash.high64, 8) + to_big_endian(hash.low64, 8);
}

}  // namespace

bool is_crc(Algorithm algorithm) { return crc_of(algorithm) != nullptr; }

std::size_t digest_bytes(Algorithm algorithm) {
  if (const Crc* crc = crc_of(algorithm)) return crc->bits / 8;
  if (algorithm == Algorithm::xxh64 || algorithm == Algorithm::xxh3) return 8;
  if (algorithm == Algorithm::xxh128) return 16;
  return EVP_MD_get_size(hash_of(algorithm));
}

void Digest::FreeContext::operator()(evp_md_ctx_st* context) const { EVP_MD_CTX_free(context); }
void Digest::FreeContext::operator()(XXH3_state_s* state) const { XXH3_freeState(state); }
void Digest::FreeContext::operator()(XXH64_state_s* state) const { XXH64_freeState(state); }

Digest::Digest(Algorithm algorithm) : algorithm_(algorithm) {
  if (algorithm == Algorithm::xxh64)
    xxh64_.reset(XXH64_createState());
  else if (algorithm == Algorithm::xxh3 || algorithm == Algorithm::xxh128)
    xxh3_.reset(XXH3_createState());
  else if (!is_crc(algorithm))
    context_.reset(EVP_MD_CTX_new());
  restart();
}

// Both widths of XXH3 have the same state, and differ only in their last step.
void Digest::restart() {
  if (is_crc(algorithm_))
    crc_ = 0;
  else if (xxh64_)
    XXH64_reset(xxh64_.get(), 0);
  else if (xxh3_)
    XXH3_64bits_reset(xxh3_.get());
  else
    check(context_ && EVP_DigestInit_ex(context_.get(), hash_of(algorithm_), nullptr) == 1,
          "OpenSSL provides MD5, SHA-1 and SHA-2");
}

void Digest::add(std::string_view bytes) {
  if (bytes.size() >= offload_bytes_min && this_fiber::exists())
    offload([&] { add_here(bytes); });
  else
    add_here(bytes);
}

void Digest::add_here(std::string_view bytes) {
  if (const Crc* crc = crc_of(algorithm_))
    crc_ = crc->extend(crc_, bytes);
  else if (xxh64_)
    XXH64_update(xxh64_.get(), bytes.data(), bytes.size());
  else if (xxh3_)
    XXH3_64bits_update(xxh3_.get(), bytes.data(), bytes.size());
  else
    check(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1, "OpenSSL hashes");
}

std::string Digest::finish() {
  std::string bytes(digest_bytes(algorithm_), '\0');
  if (const Crc* crc = crc_of(algorithm_))
    bytes = crc_to_bytes(*crc, crc_);
  else if (xxh64_)
    bytes = to_big_endian(XXH64_digest(xxh64_.get()), 8);
  else if (algorithm_ == Algorithm::xxh3)
    bytes = to_big_endian(XXH3_64bits_digest(xxh3_.get()), 8);
  else if (xxh3_)
    bytes = xxh128_to_bytes(XXH3_128bits_digest(xxh3_.get()));
  else
    check(EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(bytes.data()),
                             nullptr) == 1,
          "OpenSSL hashes");
  restart();
  return bytes;
}

std::string digest_of(Algorithm algorithm, std::string_view bytes) {
  Digest digest(algorithm);
  digest.add(bytes);
  return digest.finish();
}

std::string hmac(Algorithm algorithm, std::string_view key, std::string_view text) {
  std::string bytes(digest_bytes(algorithm), '\0');
  check(HMAC(hash_of(algorithm), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(bytes.data()), nullptr) != nullptr,
        "OpenSSL provides HMAC");
  return bytes;
}

std::string combine_crcs(Algorithm algorithm, std::string_view first, std::string_view second,
                         std::uint64_t second_bytes) {
  const Crc& crc = *crc_of(algorithm);
  return crc_to_bytes(crc,
                      crc.combine(from_big_endian(first), from_big_endian(second), second_bytes));
}

}  // namespace ashlar::s3
