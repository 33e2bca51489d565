// Finds the bucket and the key in the host and the path.
#include "xlators/protocol/s3/model/request.h"

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// Returns the text before and after the first separator. The second is empty if there is none.
std::pair<std::string_view, std::string_view> cut_at(std::string_view text, char separator) {
  const std::size_t at = text.find(separator);
  return {text.substr(0, at), at == text.npos ? "" : text.substr(at + 1)};
}

std::string bucket_in_host(std::string_view host_header, std::string_view domain) {
  std::string host = lowercase(cut_at(host_header, ':').first);
  if (domain.empty() || !host.ends_with("." + std::string(domain))) return {};
  host.resize(host.size() - domain.size() - 1);
  return host;
}

/// Removes the scheme and the authority from a target in the absolute form. The authority replaces
/// the Host header (RFC 9112, section 3.2.2).
std::string to_origin_form(std::string_view target, Fields& headers) {
  const std::size_t colon = target.find("://");
  const std::string scheme = lowercase(target.substr(0, colon));
  if (colon == target.npos || (scheme != "http" && scheme != "https")) return std::string(target);
  target.remove_prefix(colon + 3);
  const std::string_view authority = target.substr(0, target.find_first_of("/?"));
  headers.set("host", authority);
  target.remove_prefix(authority.size());
  return std::string(target.starts_with('/') ? "" : "/").append(target);
}

}  // namespace

Result<Request> Request::from(const RequestHead& head, std::string_view domain) {
  Fields headers = head.headers;
  const std::string target = to_origin_form(head.target, headers);
  const auto [raw_path, raw_query] = cut_at(target, '?');
  std::optional<std::string> path = percent_decode(raw_path);
  std::optional<Fields> query = Fields::parse_query(raw_query);
  if (!raw_path.starts_with('/') || !path || !query)
    return refuse(codes::invalid_uri,
                  "The path must begin with a slash, and two hexadecimal digits must follow each "
                  "percent sign.");
  Request request{.method = head.method,
                  .raw_path = std::string(raw_path),
                  .path = *std::move(path),
                  .query = *std::move(query),
                  .headers = std::move(headers)};
  request.bucket = bucket_in_host(request.headers.get("host"), domain);
  const std::string_view rest = std::string_view(request.path).substr(1);
  request.has_bucket_in_host = !request.bucket.empty();
  if (request.has_bucket_in_host) {
    request.key = rest;
    return request;
  }
  if (rest.starts_with('/')) return refuse(codes::invalid_uri, "The bucket's name is empty.");
  request.bucket = cut_at(rest, '/').first;
  request.key = cut_at(rest, '/').second;
  return request;
}

Result<CopySource> CopySource::parse(std::string_view header) {
  const auto [raw_path, raw_query] = cut_at(header, '?');
  const std::string path = percent_decode(raw_path).value_or("");
  const auto [bucket, key] =
      cut_at(std::string_view(path).substr(path.starts_with('/') ? 1 : 0), '/');
  const std::optional<Fields> query = Fields::parse_query(raw_query);
  // Any other query means that a question mark in the key was not encoded.
  const bool has_valid_query =
      !header.contains('?') || (query && query->size() == 1 && query->has("versionId"));
  if (bucket.empty() || key.empty() || !has_valid_query)
    return refuse(codes::invalid_argument,
                  "x-amz-copy-source must have the form BUCKET/KEY, and be percent-encoded.");
  TRY_VOID(check_version_id(query->find("versionId")));
  CopySource source{.bucket = std::string(bucket), .key = std::string(key)};
  if (const auto id = query->find("versionId")) source.version_id = *id;
  return source;
}

Result<Void> check_version_id(std::optional<std::string_view> id) {
  if (!id || *id == null_id || is_digest_id(*id)) return Void{};
  return refuse(codes::invalid_argument, "A version ID is null, or has 32 hexadecimal digits.");
}

}  // namespace ashlar::s3
