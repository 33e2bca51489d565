// Hashes and CRCs behind one interface. All results are raw bytes, and CRCs and xxHash are big-endian.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;
struct XXH3_state_s;
struct XXH64_state_s;

namespace ashlar::s3 {

enum class Algorithm : std::uint8_t {
  md5,
  sha1,
  sha256,
  crc32,
  crc32c,
  crc64nvme,
  sha512,
  xxh64,
  xxh3,
  xxh128
};

std::size_t digest_bytes(Algorithm algorithm);
bool is_crc(Algorithm algorithm);

/// The digest of the bytes that have been added so far.
class Digest {
 public:
  /// Less data is hashed faster than it is handed to another thread.
  static constexpr std::size_t offload_bytes_min = 64 << 10;

  explicit Digest(Algorithm algorithm);

  Algorithm algorithm() const { return algorithm_; }
  /// On a fiber, it hashes offload_bytes_min or more in the offload pool, and then suspends.
  void add(std::string_view bytes);
  /// Returns the digest, and starts again with no bytes.
  std::string finish();

 private:
  struct FreeContext {
    void operator()(evp_md_ctx_st* context) const;
    void operator()(XXH3_state_s* state) const;
    void operator()(XXH64_state_s* state) const;
  };
  void restart();
  void add_here(std::string_view bytes);

  Algorithm algorithm_;
  std::unique_ptr<evp_md_ctx_st, FreeContext> context_;
  std::unique_ptr<XXH3_state_s, FreeContext> xxh3_;
  std::unique_ptr<XXH64_state_s, FreeContext> xxh64_;
  std::uint64_t crc_ = 0;
};

/// Suspends as Digest::add does.
std::string digest_of(Algorithm algorithm, std::string_view bytes);
/// algorithm  sha1 or sha256
std::string hmac(Algorithm algorithm, std::string_view key, std::string_view text);
/// Returns the CRC of two texts in a row, from the CRC of each.
std::string combine_crcs(Algorithm algorithm, std::string_view first, std::string_view second,
                         std::uint64_t second_bytes);

}  // namespace ashlar::s3
