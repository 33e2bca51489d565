// The digests of a body: those that the gateway computes, and those that the client has promised.
#pragma once

#include <optional>
#include <vector>

#include "core/iobuf.h"
#include "xlators/protocol/s3/digest/checksum.h"

namespace ashlar::s3 {

struct ContentDigests {
  std::uint64_t bytes = 0;
  std::string md5;
  std::string sha256;  ///< Empty unless it was asked for.
  Checksum checksum;
};

/// Computes all digests of a body in one pass.
class ContentHasher {
 public:
  /// kind  may be null
  explicit ContentHasher(const ChecksumKind* kind, bool needs_sha256 = false);

  /// Suspends for large data, whose digests are computed on several threads at once.
  void add(const Payload& data);
  ContentDigests finish();

 private:
  const ChecksumKind* const kind_;
  std::vector<Digest> digests_;
  std::uint64_t bytes_ = 0;
};

struct PromisedDigests {
  std::optional<std::string> md5, sha256;
  const ChecksumKind* checksum_kind = nullptr;
  /// In base64. It is missing if the checksum will arrive as a trailer.
  std::optional<std::string> checksum;

  /// Reads Content-MD5 and the checksum. errors  InvalidDigest · as sent_checksum_kind
  static Result<PromisedDigests> from(const Fields& headers);
  /// errors  XAmzContentSHA256Mismatch · BadDigest · MalformedTrailerError
  Result<Void> verify(const ContentDigests& actual, const Fields& trailers) const;
};

}  // namespace ashlar::s3
