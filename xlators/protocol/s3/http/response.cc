// Formats the heads of replies, and the documents of errors.
#include "xlators/protocol/s3/http/response.h"

#include <fmt/core.h>

#include "core/sync.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

std::string_view reason_phrase(int status) {
  static constexpr std::pair<int, std::string_view> phrases[] = {
      {200, "OK"},
      {201, "Created"},
      {204, "No Content"},
      {206, "Partial Content"},
      {303, "See Other"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {409, "Conflict"},
      {411, "Length Required"},
      {412, "Precondition Failed"},
      {416, "Requested Range Not Satisfiable"},
      {501, "Not Implemented"},
      {503, "Service Unavailable"},
      {507, "Insufficient Storage"},
  };
  for (const auto& [number, phrase] : phrases)
    if (number == status) return phrase;
  return "Internal Server Error";
}

void append_headers(std::string& head, const Fields& headers) {
  for (const Field& header : headers)
    if (is_token(header.name) && !has_control(header.value))
      head.append(header.name).append(": ").append(header.value).append("\r\n");
}

std::string content_length_line(std::uint64_t bytes) {
  return fmt::format("Content-Length: {}\r\n", bytes);
}

}  // namespace

Response::Response(Lane& lane, Connection& connection, const RequestReader& reader,
                   const RequestHead& head)
    : lane_(lane),
      connection_(connection),
      reader_(reader),
      head_(head),
      request_id_(fmt::format("{:016X}", lane.random())) {}

std::string Response::format_head(int status, std::string_view framing) {
  status_ = status;
  closes_ |= !head_.keeps_alive || !reader_.is_between_requests();
  std::string head = fmt::format(
      "HTTP/1.1 {} {}\r\nDate: {}\r\nServer: Ashlar\r\nx-amz-request-id: {}\r\n{}", status,
      reason_phrase(status), http_date(lane_.wall_time().sec), request_id_, framing);
  if (closes_)
    head += "Connection: close\r\n";
  else if (head_.is_http_1_0)
    head += "Connection: keep-alive\r\n";
  append_headers(head, common_headers);
  append_headers(head, headers);
  head += "\r\n";
  return head;
}

Result<Void> Response::invite_body() {
  if (std::exchange(is_invited_, true) || head_.is_http_1_0 ||
      lowercase(head_.headers.get("expect")) != "100-continue")
    return Void{};
  return connection_.send("HTTP/1.1 100 Continue\r\n\r\n");
}

Result<Void> Response::send_empty(int status) {
  const bool has_length = status != 204 && status != 304;
  return connection_.send(format_head(status, has_length ? content_length_line(0) : ""));
}

Result<Void> Response::begin_body(int status, std::uint64_t body_bytes, const Payload& first) {
  return connection_.send(format_head(status, content_length_line(body_bytes)), first);
}

Result<Void> Response::send_xml(std::string_view document, int status) {
  if (has_open_document_) {
    status_ = status;
    return send_piece(document, true);
  }
  headers.set("Content-Type", "application/xml");
  std::string text =
      format_head(status, content_length_line(xml_declaration.size() + document.size()));
  if (head_.method != "HEAD") text.append(xml_declaration).append(document);
  return connection_.send(text);
}

void Response::send_error(const Error& error, std::string_view resource) {
  const Code code = code_of(error);
  if (status_ != 0 && !has_open_document_) {
    status_ = code.status;
    return connection_.close();
  }
  XmlWriter xml("Error");
  xml.text("Code", code.name);
  // The message may quote the request, and a control character would make the document invalid.
  std::string message = message_of(error);
  std::erase_if(message, is_control);
  xml.text("Message", message);
  xml.text("Resource", percent_encode(resource, "/%"));
  xml.text("RequestId", request_id_);
  headers = headers_of(error);
  // Python's HTTP client misreads the next reply if an empty body was never invited.
  closes_ |= !is_invited_ && head_.headers.has("expect");
  (void)send_xml(xml.finish(), code.status);  // a failure has closed the connection
}

/// An HTTP/1.0 client knows no chunks, and takes the end of the connection for that of the body.
Result<Void> Response::send_piece(std::string_view text, bool is_last) {
  std::string bytes;
  if (!std::exchange(has_open_document_, true)) {
    closes_ |= head_.is_http_1_0;
    headers.set("Content-Type", "application/xml");
    bytes = format_head(200, head_.is_http_1_0 ? "" : "Transfer-Encoding: chunked\r\n");
  }
  if (head_.is_http_1_0)
    bytes += text;
  else
    bytes += fmt::format("{:x}\r\n{}\r\n{}", text.size(), text, is_last ? "0\r\n\r\n" : "");
  return connection_.send(bytes);
}

Result<Void> Response::keep_client_waiting(const std::function<Result<Void>()>& work) {
  constexpr Nanos interval = std::chrono::seconds(10);
  bool is_done = false;
  Condition ended;
  Nursery beside;
  beside.spawn([&] {
    // The work continues if the client has left, so that a repeated request finds its result.
    while (ended.wait_until([&] { return is_done; }, lane_.now() + interval) == Wake::timed_out)
      if (!send_piece(has_open_document_ ? " " : xml_declaration, false)) return;
  });
  Result<Void> outcome = work();
  is_done = true;
  ended.notify_all();
  beside.join();
  return outcome;
}

}  // namespace ashlar::s3
