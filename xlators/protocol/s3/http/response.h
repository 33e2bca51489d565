// Sends the reply to one request.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "xlators/protocol/s3/http/connection.h"
#include "xlators/protocol/s3/http/request_reader.h"

namespace ashlar::s3 {

/// All functions that send may suspend, and fail only if the connection is broken.
class Response {
 public:
  /// `head` is empty if the request could not be parsed. All arguments must outlive the response.
  Response(Lane& lane, Connection& connection, const RequestReader& reader,
           const RequestHead& head);

  /// Headers for every reply, also for an error.
  Fields common_headers;
  /// Headers for a successful reply. One with a control character in its value is never sent.
  Fields headers;

  /// Sends "100 Continue" if the client waits for it.
  Result<Void> invite_body();
  Result<Void> send_empty(int status);
  /// document  as XmlWriter::finish returns it
  Result<Void> send_xml(std::string_view document, int status = 200);
  /// Sends the head and the beginning of a body, which send_more() continues. After HEAD it sends
  /// only the head.
  Result<Void> begin_body(int status, std::uint64_t body_bytes, const Payload& first = {});
  /// See Connection::send_or_release.
  Result<std::size_t> send_more(const Payload& data, std::function<void()> release) {
    return connection_.send_or_release(data, std::move(release));
  }
  /// Sends the error, or closes the connection if it is too late for that.
  void send_error(const Error& error, std::string_view resource);

  /// Runs work that may outlast the client's timeout. After ten seconds the client gets the status
  /// 200, and then a space every ten seconds. Only send_xml() or send_error() may follow.
  Result<Void> keep_client_waiting(const std::function<Result<Void>()>& work);

  /// The status for the statistics, which is that of the error even if 200 was sent before it.
  int status() const { return status_; }
  const std::string& request_id() const { return request_id_; }
  /// Tells the client that no request may follow this one.
  void close_afterwards() { closes_ = true; }
  bool closes() const { return closes_; }

 private:
  std::string format_head(int status, std::string_view framing);
  Result<Void> send_piece(std::string_view text, bool is_last);

  Lane& lane_;
  Connection& connection_;
  const RequestReader& reader_;
  const RequestHead& head_;
  const std::string request_id_;
  int status_ = 0;
  bool is_invited_ = false;
  bool has_open_document_ = false;
  bool closes_ = false;
};

}  // namespace ashlar::s3
