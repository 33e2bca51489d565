// The only source that includes Boost.Beast, whose headers take seconds to compile.
#include "xlators/protocol/s3/http/request_reader.h"

#include <fmt/core.h>

#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>
#include <limits>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

class RequestReader::Parser final : public boost::beast::http::basic_parser<true> {
 public:
  RequestHead head;
  std::span<char> room;  ///< For the next bytes of a chunked body.

  Parser() {
    header_limit(head_bytes_max);
    // Boost 1.74 rejects every body if the limit is boost::none.
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  /// Parses what it can of `input`. Returns false if it needs more bytes to continue.
  Result<bool> feed(Lookahead& input) {
    namespace http = boost::beast::http;
    // Beast aborts if it has to continue with less than the shortest end of a chunked body.
    // Newer versions consume the line of the last chunk first, after which fewer bytes may remain.
    constexpr std::string_view shortest_end = "0\r\n\r\n";
    if (input.view().size() < (is_within_chunk_header_ ? shortest_end.size() : 1)) return false;
    ErrorCode error;
    const bool is_in_body = is_header_done();
    input.consume(put(boost::asio::const_buffer(input.view().data(), input.view().size()), error));
    is_within_chunk_header_ = is_in_body && !is_past_last_chunk_ && error == http::error::need_more;
    if (error == http::error::need_more) return false;
    if (error == http::error::header_limit) return too_large();
    // Newer versions of Beast limit the line before a chunk themselves, and report it in this way.
    if (error == http::error::bad_chunk_extension &&
        input.view().find("\r\n", 2) == std::string_view::npos)
      return too_large();
    if (error)
      return refuse(codes::bad_request,
                    fmt::format("The request is not valid HTTP: {}.", error.message()));
    return true;
  }

  static std::unexpected<Error> too_large() {
    return refuse(codes::header_too_large,
                  "A request may have at most 500 headers, with 16 KiB in all.");
  }

 private:
  using ErrorCode = boost::beast::error_code;
  using Text = boost::beast::string_view;
  static std::string_view view(Text text) { return {text.data(), text.size()}; }

  void on_request_impl(boost::beast::http::verb, Text method, Text target, int version,
                       ErrorCode&) override {
    head.method = view(method);
    head.target = view(target);
    head.is_http_1_0 = version < 11;
  }
  void on_field_impl(boost::beast::http::field, Text name, Text value, ErrorCode& error) override {
    constexpr std::size_t headers_max = 500;  // each is compared with the earlier ones
    if (is_header_done()) return;             // an HTTP trailer, which no signature covers
    head.headers.combine(lowercase(view(name)), view(value));
    if (head.headers.size() > headers_max) error = boost::beast::http::error::header_limit;
  }
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, ErrorCode&) override {}
#endif
  void on_chunk_header_impl(std::uint64_t bytes, Text, ErrorCode&) override {
    is_past_last_chunk_ = bytes == 0;
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text body, ErrorCode&) override {
    const std::size_t bytes = view(body).copy(room.data(), room.size());
    room = room.subspan(bytes);
    return bytes;
  }
  // A body with a Content-Length bypasses the parser, which saves a copy.
  std::size_t on_body_impl(Text, ErrorCode&) override { return 0; }
  void on_response_impl(int, Text, int, ErrorCode&) override {}
  void on_header_impl(ErrorCode&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, ErrorCode&) override {}
  void on_finish_impl(ErrorCode&) override {}

  bool is_within_chunk_header_ = false;
  bool is_past_last_chunk_ = false;
};

RequestReader::RequestReader(Source& wire) : input_(wire, head_bytes_max) {}
RequestReader::~RequestReader() = default;

Result<bool> RequestReader::await_request() {
  if (!input_.view().empty()) return true;
  return input_.fill();
}

Result<RequestHead> RequestReader::read_head() {
  parser_ = std::make_unique<Parser>();
  // The parser's own limit applies to each call, not to the whole head.
  for (std::size_t parsed = 0;;) {
    const std::size_t offered = input_.view().size();
    TRY_VOID(parser_->feed(input_));
    parsed += offered - input_.view().size();
    const bool is_done = parser_->is_header_done();
    if (parsed + (is_done ? 0 : input_.view().size()) > head_bytes_max) return Parser::too_large();
    if (is_done) break;
    TRY(const bool has_more, input_.fill());
    if (!has_more) return refuse(codes::bad_request, "The request ends within its headers.");
  }
  RequestHead head = std::move(parser_->head);
  // The parser would take the body of any other coding for the next request.
  const auto coding = head.headers.find("transfer-encoding");
  if (coding && (lowercase(*coding) != "chunked" || head.is_http_1_0))
    return refuse(codes::bad_request, "Transfer-Encoding must be chunked, and needs HTTP/1.1.");
  if (const auto length = parser_->content_length()) head.content_length = *length;
  head.is_chunked = parser_->chunked();
  head.keeps_alive = parser_->keep_alive();
  unread_bytes_ = head.content_length.value_or(0);
  if (!head.is_chunked) parser_.reset();
  return head;
}

Result<std::size_t> RequestReader::read(std::span<char> into) {
  if (parser_) return read_chunks(into);
  if (unread_bytes_ == 0) return 0;
  TRY(const std::size_t bytes,
      input_.read(into.first(std::min<std::uint64_t>(into.size(), unread_bytes_))));
  if (bytes == 0)
    return refuse(codes::incomplete_body, "The body is shorter than its Content-Length.");
  unread_bytes_ -= bytes;
  return bytes;
}

Result<std::size_t> RequestReader::read_chunks(std::span<char> into) {
  parser_->room = into;
  while (parser_->room.size() == into.size()) {
    TRY(const bool has_advanced, parser_->feed(input_));
    if (parser_->is_done()) {
      parser_.reset();
      return 0;
    }
    if (has_advanced) continue;
    if (input_.view().size() > head_bytes_max) return Parser::too_large();
    TRY(const bool has_more, input_.fill());
    if (!has_more) return refuse(codes::incomplete_body, "The body ends before its last chunk.");
  }
  return into.size() - parser_->room.size();
}

}  // namespace ashlar::s3
