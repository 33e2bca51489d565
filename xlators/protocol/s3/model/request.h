// A request as S3 sees it: the bucket and the key that it addresses, and its parameters.
#pragma once

#include <string>
#include <string_view>

#include "xlators/protocol/s3/http/request_reader.h"

namespace ashlar::s3 {

struct Request {
  std::string method;
  std::string raw_path;  ///< As it was sent.
  std::string path;      ///< Decoded once, and never normalized.
  Fields query;          ///< Decoded.
  Fields headers;        ///< As RequestHead::headers.
  std::string bucket;    ///< Empty for a request to the service. It may be an invalid name.
  std::string key;       ///< Empty for a request to a bucket. It may be an invalid key.
  bool has_bucket_in_host = false;

  /// domain  the option of that name, in lowercase; it may be empty
  /// errors  InvalidURI
  static Result<Request> from(const RequestHead& head, std::string_view domain);
};

/// The object that x-amz-copy-source names.
struct CopySource {
  std::string bucket, key;
  std::optional<std::string> version_id;

  /// errors  InvalidArgument
  static Result<CopySource> parse(std::string_view header);
};

/// errors  InvalidArgument: no version can have this ID
Result<Void> check_version_id(std::optional<std::string_view> id);

}  // namespace ashlar::s3
