// Computes and compares the digests of a body.
#include "xlators/protocol/s3/digest/content_digests.h"

#include <fmt/core.h>

#include "core/sync.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

ContentHasher::ContentHasher(const ChecksumKind* kind, bool needs_sha256) : kind_(kind) {
  digests_.emplace_back(Algorithm::md5);
  if (kind != nullptr && kind->algorithm != Algorithm::md5) digests_.emplace_back(kind->algorithm);
  if (needs_sha256 && digests_.back().algorithm() != Algorithm::sha256)
    digests_.emplace_back(Algorithm::sha256);
}

void ContentHasher::add(const Payload& data) {
  bytes_ += data.size();
  const auto add_to = [&](Digest& digest) {
    for (const IoBuf& buffer : data.buffers()) digest.add(buffer.text());
  };
  if (data.size() < Digest::offload_bytes_min || !this_fiber::exists()) {
    for (Digest& digest : digests_) add_to(digest);
    return;
  }
  Nursery all;
  for (Digest& digest : digests_) all.spawn([&] { add_to(digest); });
  all.join();
}

ContentDigests ContentHasher::finish() {
  ContentDigests result{.bytes = bytes_};
  for (Digest& digest : digests_) {
    const std::string bytes = digest.finish();
    if (digest.algorithm() == Algorithm::md5) result.md5 = bytes;
    if (digest.algorithm() == Algorithm::sha256) result.sha256 = bytes;
    if (kind_ != nullptr && digest.algorithm() == kind_->algorithm)
      result.checksum = {kind_, bytes};
  }
  return result;
}

Result<PromisedDigests> PromisedDigests::from(const Fields& headers) {
  PromisedDigests promised;
  if (const auto text = headers.find("content-md5")) {
    promised.md5 = from_base64(*text);
    if (!promised.md5 || promised.md5->size() != digest_bytes(Algorithm::md5))
      return refuse(codes::invalid_digest, "Content-MD5 must be 16 bytes in base64.");
  }
  TRY(promised.checksum_kind, sent_checksum_kind(headers));
  if (promised.checksum_kind != nullptr)
    if (const auto text = headers.find(promised.checksum_kind->header)) promised.checksum = *text;
  return promised;
}

Result<Void> PromisedDigests::verify(const ContentDigests& actual, const Fields& trailers) const {
  if (sha256 && *sha256 != actual.sha256)
    return refuse(codes::content_sha256_mismatch, "x-amz-content-sha256 does not match the body.");
  if (md5 && *md5 != actual.md5)
    return refuse(codes::bad_digest, "Content-MD5 does not match the body.");
  const bool expects_trailer = checksum_kind != nullptr && !checksum;
  if (trailers.size() != (expects_trailer ? 1 : 0) ||
      (expects_trailer && !trailers.has(checksum_kind->header)))
    return refuse(codes::malformed_trailer, "The trailers must be those that x-amz-trailer names.");
  if (checksum_kind != nullptr &&
      !actual.checksum.matches(checksum ? std::string_view(*checksum)
                                        : trailers.get(checksum_kind->header)))
    return refuse(codes::bad_digest,
                  fmt::format("{} does not match the body.", checksum_kind->header));
  return Void{};
}

}  // namespace ashlar::s3
