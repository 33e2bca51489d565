// GetObject and HeadObject.
#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

Result<std::optional<ByteRange>> select_part(Exchange& exchange, const ObjectMetadata& object) {
  TRY(const std::uint64_t number, part_number_of(exchange.request));
  if (exchange.request.headers.has("range"))
    return refuse(codes::invalid_request, "A request cannot have both a Range and a partNumber.");
  if (!object.upload_id.empty() && object.parts.empty())
    return unsupported("partNumber for an object whose parts have more than 100 different sizes");
  if (number > object.part_count())
    return refuse(codes::invalid_part,
                  fmt::format("The object has {} parts.", object.part_count()));
  exchange.response.headers.add("x-amz-mp-parts-count", std::to_string(object.part_count()));
  return object.part(number);
}

/// Returns nothing if the request is for the whole object.
Result<std::optional<ByteRange>> select_bytes(Exchange& exchange, const ObjectMetadata& object) {
  const Fields& headers = exchange.request.headers;
  if (exchange.request.query.has("partNumber")) return select_part(exchange, object);
  // A browser that resumes a download must not get a piece of another object.
  if (const auto expected = headers.find("if-range");
      expected && *expected != in_quotes(object.etag) &&
      parse_http_date(*expected) != object.mtime.sec)
    return std::nullopt;
  Result<std::optional<ByteRange>> range = parse_range(headers.get("range"), object.size);
  if (!range)
    exchange.response.common_headers.add("Content-Range", fmt::format("bytes */{}", object.size));
  return range;
}

/// Applies the parameters response-content-type and the like.
Result<Void> override_headers(Exchange& exchange) {
  for (const std::string_view name : stored_header_names) {
    const auto value = exchange.request.query.find("response-" + lowercase(name));
    if (!value) continue;
    // Otherwise anyone could make a browser run a public object as a page of this site.
    if (exchange.authentication.key == nullptr)
      return refuse(codes::invalid_request, "The response-* parameters need a signed request.");
    if (has_control(*value))
      return refuse(codes::invalid_argument, "A response-* parameter has a control character.");
    exchange.response.headers.set(name, *value);
  }
  return Void{};
}

void add_object_headers(Exchange& exchange, const Bucket& bucket, const Object& object) {
  Fields& headers = exchange.response.headers;
  headers.add("Accept-Ranges", "bytes");
  std::size_t missing = 0;
  for (const Field& header : object.metadata.headers) {
    if (!has_control(header.value))
      headers.add(header.name, header.value);
    else if (header.name.starts_with(user_metadata_prefix))
      ++missing;
  }
  if (missing > 0) headers.add_number("x-amz-missing-meta", missing);
  if (!headers.has("Content-Type"))
    headers.add("Content-Type", exchange.shared.content_types.of(exchange.request.key));
  const Fields tags = tags_from_xattr(object.node.xattrs.get_bytes(xattrs::tags));
  const Intent read_tags{exchange.version_id() ? "GetObjectVersionTagging" : "GetObjectTagging",
                         exchange.request.key, exchange.version_id()};
  if (!tags.empty() && check_further_action(exchange, bucket, read_tags))
    headers.add_number("x-amz-tagging-count", tags.size());
  const Iatt& stat = object.node.stat;
  if (object.is_current)
    add_expiration_header(exchange, bucket, stat.size, tags, std::max(stat.mtime, stat.ctime));
}

Result<Void> send_data(Exchange& exchange, const Files& files, const OpenObject& object, int status,
                       ByteRange range) {
  Response& response = exchange.response;
  const MemoryBudget budget = exchange.budget();
  // The head waits for the first block, so that a failure to read can still be reported.
  TRY(Block block, read_block(budget, files, object.fd, range));
  if (range.bytes <= small_block_bytes) return response.begin_body(status, range.bytes, block.data);
  TRY_VOID(response.begin_body(status, range.bytes));
  // A client that pauses loses its block. Its next blocks are small, so that little is read twice.
  for (std::size_t next_bytes = block_bytes;;) {
    TRY(const std::size_t sent, response.send_more(block.data, [&] { block = {}; }));
    if (sent >= range.bytes) return Void{};
    range = {range.offset + sent, range.bytes - sent};
    next_bytes = block.data.empty() ? small_block_bytes : std::min(2 * next_bytes, block_bytes);
    block = {};
    TRY(block, read_block(budget, files, object.fd,
                          {range.offset, std::min<std::uint64_t>(range.bytes, next_bytes)}));
  }
}

Result<Void> answer_with_object(Exchange& exchange, const Bucket& bucket) {
  const Request& request = exchange.request;
  Response& response = exchange.response;
  const bool wants_data = request.method == "GET";
  TRY(const OpenObject object,
      open_version(bucket, request.key, exchange.version_id(), wants_data));
  const ObjectMetadata& metadata = object.metadata;
  const ReadVerdict verdict = evaluate_read_conditions(request.headers, "", metadata);
  if (verdict == ReadVerdict::failed) return condition_failed();
  response.headers = {};
  exchange.add_version_header(object.version_id);
  response.headers.add("ETag", in_quotes(metadata.etag));
  response.headers.add("Last-Modified", http_date(metadata.mtime.sec));
  if (verdict == ReadVerdict::not_modified) {
    for (const std::string_view name : {"Cache-Control", "Expires"})
      if (const auto value = metadata.headers.find(name)) response.headers.add(name, *value);
    return response.send_empty(304);
  }
  TRY(const std::optional<ByteRange> selected, select_bytes(exchange, metadata));
  add_object_headers(exchange, bucket, object);
  add_lock_headers(exchange, bucket, object);
  TRY_VOID(override_headers(exchange));
  if (!selected && lowercase(request.headers.get("x-amz-checksum-mode")) == "enabled")
    exchange.add_checksum_headers(metadata.checksum, true);
  const ByteRange range = selected.value_or(ByteRange{0, metadata.size});
  const bool is_partial = selected && range.bytes > 0;
  if (is_partial)
    response.headers.add(
        "Content-Range",
        fmt::format("bytes {}-{}/{}", range.offset, range.offset + range.bytes - 1, metadata.size));
  const int status = is_partial ? 206 : 200;
  return wants_data ? send_data(exchange, bucket.files(), object, status, range)
                    : response.begin_body(status, range.bytes);
}

}  // namespace

Result<Void> get_object(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  // A mount may truncate the file between the lookup and the first read.
  for (int retries = 3;; --retries) {
    Result<Void> outcome = answer_with_object(exchange, bucket);
    if (outcome || retries == 0 || !is_gone(outcome.error()) || exchange.response.status() != 0)
      return outcome;
  }
}

}  // namespace ashlar::s3
