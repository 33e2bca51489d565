// Reads HTTP/1.1 requests from a stream, with the parser of Boost.Beast.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "xlators/protocol/s3/http/source.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// Everything of a request before its body.
struct RequestHead {
  std::string method;
  std::string target;  ///< The path and the query, as they were sent.
  /// The names are lowercase. A repeated header appears once, with its values joined by commas.
  Fields headers;
  std::optional<std::uint64_t> content_length;
  bool is_chunked = false;
  bool is_http_1_0 = false;
  bool keeps_alive = false;

  friend bool operator==(const RequestHead&, const RequestHead&) = default;
};

/// As a Source, it returns the body of the current request without HTTP's chunked encoding.
class RequestReader final : public Source {
 public:
  static constexpr std::size_t head_bytes_max = 16 << 10;

  explicit RequestReader(Source& wire);
  ~RequestReader() override;

  /// Waits for the first byte of the next request. Returns false if the stream ends instead.
  Result<bool> await_request();
  /// Reads the next head. The previous body must have been read to its end.
  /// errors  BadRequest · RequestHeaderSectionTooLarge · those of the stream
  Result<RequestHead> read_head();
  /// errors  IncompleteBody · BadRequest: the chunks are malformed · those of the stream
  Result<std::size_t> read(std::span<char> into) override;
  /// Whether the next byte of the stream begins a request.
  bool is_between_requests() const { return !parser_ && unread_bytes_ == 0; }

 private:
  class Parser;
  Result<std::size_t> read_chunks(std::span<char> into);

  Lookahead input_;
  std::unique_ptr<Parser> parser_;  ///< Exists until a head, or a chunked body, is complete.
  std::uint64_t unread_bytes_ = 0;  ///< Of a body with a Content-Length.
};

}  // namespace ashlar::s3
