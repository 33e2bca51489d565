// The digests by which the worker and the receiver compare file data.
#pragma once

#include <openssl/sha.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar::georep {

/// One digest covers a chunk, and one request at most a window.
inline constexpr std::size_t chunk_bytes = std::size_t{128} << 10, window_bytes = 32 * chunk_bytes;
inline constexpr std::size_t digest_bytes = SHA256_DIGEST_LENGTH;

inline bool is_zeros(std::string_view bytes) {
  return bytes.empty() || (bytes.front() == '\0' && bytes.starts_with(bytes.substr(1)));
}

/// The SHA-256 of the chunk without its trailing zeros, or zeros if it has nothing else. A hole and
/// the space beyond the end of a file therefore compare like zeros.
inline std::string digest_of(std::string_view chunk) {
  std::string digest(digest_bytes, '\0');
  if (!is_zeros(chunk))
    SHA256(reinterpret_cast<const unsigned char*>(chunk.data()), chunk.find_last_not_of('\0') + 1,
           reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace ashlar::georep
