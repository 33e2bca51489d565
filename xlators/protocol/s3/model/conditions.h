// Conditional headers and byte ranges (RFC 9110, sections 13 and 14).
#pragma once

#include <optional>
#include <string>

#include "xlators/protocol/s3/model/metadata.h"

namespace ashlar::s3 {

/// list  "*", or ETags with or without quotes, separated by commas
bool etag_matches(std::string_view list, std::string_view etag);

enum class ReadVerdict : std::uint8_t { proceed, not_modified, failed };
/// Evaluates If-Match, If-None-Match, If-Modified-Since and If-Unmodified-Since.
/// prefix  of the four names: empty, or "x-amz-copy-source-"
ReadVerdict evaluate_read_conditions(const Fields& headers, std::string_view prefix,
                                     const ObjectMetadata& object);
std::unexpected<Error> condition_failed();
std::unexpected<Error> key_not_found();

/// What must be true of the object that a request replaces.
struct WriteCondition {
  std::optional<std::string> if_match, if_none_match;

  static WriteCondition from(const Fields& headers);
  bool is_set() const { return if_match || if_none_match; }
  /// Whether the only condition is that no object exists.
  bool needs_free_name() const { return !if_match && if_none_match == "*"; }
  /// current  null if no object exists · errors  PreconditionFailed · NoSuchKey
  Result<Void> check(const ObjectMetadata* current) const;
};

/// What must be true of the object that a request deletes.
struct DeleteCondition {
  std::optional<std::string> if_match;
  std::optional<std::uint64_t> size;
  std::optional<std::int64_t> mtime_s;

  /// The arguments are the values of headers or XML elements. errors  InvalidArgument
  static Result<DeleteCondition> parse(std::optional<std::string_view> etags,
                                       std::optional<std::string_view> size_text,
                                       std::optional<std::string_view> date);
  bool is_set() const { return if_match || size || mtime_s; }
  /// errors  PreconditionFailed
  Result<Void> check(const ObjectMetadata& current) const;
};

/// Returns the bytes that a Range header selects. Returns nothing if the header is malformed or has
/// several ranges, in which case the whole object is sent. errors  InvalidRange
Result<std::optional<ByteRange>> parse_range(std::string_view header, std::uint64_t size);
/// Reads x-amz-copy-source-range. errors  InvalidArgument · InvalidRange with the status 400
Result<ByteRange> parse_copy_range(std::string_view header, std::uint64_t size);

}  // namespace ashlar::s3
