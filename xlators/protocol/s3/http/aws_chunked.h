// Decodes the aws-chunked framing of a body:
//
//     SIZE-IN-HEX[;chunk-signature=SIGNATURE] CRLF DATA CRLF         (repeated)
//     0[;chunk-signature=SIGNATURE] CRLF
//     [NAME:VALUE CRLF] [x-amz-trailer-signature:SIGNATURE CRLF] CRLF
#pragma once

#include <optional>

#include "xlators/protocol/s3/auth/signature_v4.h"
#include "xlators/protocol/s3/digest/digest.h"
#include "xlators/protocol/s3/http/source.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// A chunk can be as large as the object, so its data is returned before its signature has been
/// checked. The caller must not use any data until read() has returned 0.
class AwsChunkedReader final : public Source {
 public:
  /// signatures  null if the chunks are not signed; it must outlive the reader
  AwsChunkedReader(Source& body, SignatureChain* signatures)
      : input_(body, 4096), signatures_(signatures) {}

  /// errors  IncompleteBody · InvalidRequest · MalformedTrailerError · SignatureDoesNotMatch
  Result<std::size_t> read(std::span<char> into) override;
  /// Complete once read() has returned 0. The names are lowercase.
  const Fields& trailers() const { return trailers_; }

 private:
  /// Returns a line without its end, or nothing at the end of the body.
  Result<std::optional<std::string>> read_line();
  Result<Void> begin_chunk();
  Result<Void> end_chunk();
  Result<Void> verify_chunk();
  Result<Void> read_trailers();

  Lookahead input_;
  SignatureChain* const signatures_;
  Digest chunk_hash_{Algorithm::sha256};
  std::string chunk_signature_;
  std::uint64_t chunk_bytes_left_ = 0;
  bool is_done_ = false;
  Fields trailers_;
};

}  // namespace ashlar::s3
