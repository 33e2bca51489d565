// The contents of a request's body, without any framing.
#pragma once

#include <memory>
#include <optional>

#include "xlators/protocol/s3/auth/authenticate.h"
#include "xlators/protocol/s3/digest/content_digests.h"
#include "xlators/protocol/s3/http/aws_chunked.h"

namespace ashlar::s3 {

/// It never returns more bytes than length() has announced.
class RequestBody final : public Source {
 public:
  /// Reads nothing yet. `raw` and `authentication` must outlive the body.
  /// errors  InvalidArgument, InvalidRequest, InvalidDigest: a header about the body is wrong
  static Result<std::unique_ptr<RequestBody>> open(Source& raw, const RequestHead& head,
                                                   const Fields& headers,
                                                   Authentication& authentication);

  /// Missing if the client has not announced it.
  std::optional<std::uint64_t> length() const { return length_; }
  /// errors  IncompleteBody: the body has another length · those of the framing
  Result<std::size_t> read(std::span<char> into) override;

  PromisedDigests promised;
  /// Returns a hasher for the promised digests. `kind` applies if no checksum is promised.
  ContentHasher hasher(const ChecksumKind* kind = nullptr) const;
  /// Compares the digests with the promised ones, after read() has returned 0.
  Result<Void> verify(const ContentDigests& digests) const;

 private:
  explicit RequestBody(Source& raw) : raw_(raw) {}

  Source& raw_;
  std::optional<AwsChunkedReader> chunks_;
  std::optional<std::uint64_t> length_;
  std::uint64_t received_bytes_ = 0;
};

}  // namespace ashlar::s3
