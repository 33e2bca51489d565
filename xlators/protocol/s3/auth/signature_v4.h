// AWS Signature Version 4.
// source  Amazon S3 API Reference, "Authenticating Requests (AWS Signature Version 4)"
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "xlators/protocol/s3/model/request.h"

namespace ashlar::s3 {

inline constexpr std::string_view v4_algorithm = "AWS4-HMAC-SHA256";
inline constexpr std::string_view unsigned_payload = "UNSIGNED-PAYLOAD";
inline constexpr std::string_view sha256_of_nothing =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/// ACCESS-KEY/DAY/REGION/SERVICE/aws4_request
struct Credential {
  std::string access_key, day, region, service;

  static std::optional<Credential> parse(std::string_view text);
  std::string scope() const;
  /// Derives the key with which the owner of `secret` signs in this scope.
  std::string signing_key(std::string_view secret) const;
};

/// signed_headers  lowercase names, separated by semicolons
std::string canonical_request(const Request& request, std::string_view signed_headers,
                              std::string_view payload_hash);

/// Verifies the signature of a request, and then those of its chunks, each of which covers the
/// signature before it.
class SignatureChain {
 public:
  /// time  in the form of compact_date
  SignatureChain(const Credential& credential, std::string_view secret, std::string_view time);

  bool accepts_request(std::string_view canonical, std::string_view signature);
  /// data_hash  the SHA-256 digest of the chunk's data, as raw bytes
  bool accepts_chunk(std::string_view data_hash, std::string_view signature);
  /// trailers  lines of the form NAME:VALUE, each with a line feed
  bool accepts_trailers(std::string_view trailers, std::string_view signature);

 private:
  bool accepts(std::string_view kind, std::string_view rest, std::string_view signature);

  std::string key_;
  std::string time_and_scope_;
  std::string previous_;
};

}  // namespace ashlar::s3
