// Chooses the framing of a body by x-amz-content-sha256, and checks the body's length.
#include "xlators/protocol/s3/http/request_body.h"

#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

Result<std::unique_ptr<RequestBody>> RequestBody::open(Source& raw, const RequestHead& head,
                                                       const Fields& headers,
                                                       Authentication& authentication) {
  std::unique_ptr<RequestBody> body(new RequestBody(raw));
  TRY(body->promised, PromisedDigests::from(headers));
  const std::string& hash = authentication.payload_hash;
  const bool has_signed_chunks = hash == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" ||
                                 hash == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER";
  if (has_signed_chunks && !authentication.chain)
    return refuse(codes::invalid_request, "Signed chunks need Signature Version 4.");
  if (has_signed_chunks || hash == "STREAMING-UNSIGNED-PAYLOAD-TRAILER") {
    body->chunks_.emplace(raw, has_signed_chunks ? &*authentication.chain : nullptr);
    const auto length = headers.find("x-amz-decoded-content-length");
    body->length_ = parse_number(length.value_or(""));
    if (length && !body->length_)
      return refuse(codes::invalid_argument, "x-amz-decoded-content-length must be a number.");
    return body;
  }
  if (!head.is_chunked) body->length_ = head.content_length.value_or(0);
  if (hash == unsigned_payload) return body;
  body->promised.sha256 = from_hex(hash);
  if (body->promised.sha256 && hash.size() == sha256_of_nothing.size()) return body;
  return refuse(
      codes::invalid_argument,
      "x-amz-content-sha256 must be a SHA-256 digest, UNSIGNED-PAYLOAD, "
      "STREAMING-UNSIGNED-PAYLOAD-TRAILER or STREAMING-AWS4-HMAC-SHA256-PAYLOAD[-TRAILER].");
}

Result<std::size_t> RequestBody::read(std::span<char> into) {
  TRY(const std::size_t bytes, chunks_ ? chunks_->read(into) : raw_.read(into));
  received_bytes_ += bytes;
  if (length_ && (bytes == 0 ? received_bytes_ < *length_ : received_bytes_ > *length_))
    return refuse(codes::incomplete_body,
                  fmt::format("The body does not have the announced {} bytes.", *length_));
  return bytes;
}

ContentHasher RequestBody::hasher(const ChecksumKind* kind) const {
  return ContentHasher(promised.checksum_kind != nullptr ? promised.checksum_kind : kind,
                       promised.sha256.has_value());
}

Result<Void> RequestBody::verify(const ContentDigests& digests) const {
  return promised.verify(digests, chunks_ ? chunks_->trailers() : Fields{});
}

}  // namespace ashlar::s3
