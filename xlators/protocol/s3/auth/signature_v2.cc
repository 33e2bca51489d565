// Builds the text that Signature Version 2 signs.
#include "xlators/protocol/s3/auth/signature_v2.h"

#include <fmt/core.h>

#include <algorithm>

#include "rpc/tls/tls.h"
#include "xlators/protocol/s3/digest/digest.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// Clients sign only these parameters. The list is fixed, so it lacks newer subresources.
bool is_signed_in_v2(std::string_view parameter) {
  static constexpr std::string_view names[] = {
      "accelerate",  "acl",      "analytics",   "cors",           "delete",       "inventory",
      "lifecycle",   "location", "logging",     "metrics",        "notification", "object-lock",
      "partNumber",  "policy",   "replication", "requestPayment", "restore",      "select",
      "select-type", "tagging",  "torrent",     "uploadId",       "uploads",      "versionId",
      "versioning",  "versions", "website"};
  return parameter.starts_with("response-") ||
         std::ranges::find(names, parameter) != std::end(names);
}

std::string v2_headers(const Fields& headers) {
  Fields chosen;
  for (const Field& header : headers)
    if (header.name.starts_with("x-amz-")) chosen.add(header.name, trim(header.value));
  chosen.sort();
  std::string text;
  for (const Field& header : chosen)
    text.append(header.name).append(":").append(header.value) += '\n';
  return text;
}

std::string v2_query(const Fields& query) {
  Fields chosen;
  for (const Field& parameter : query)
    if (is_signed_in_v2(parameter.name)) chosen.add(parameter.name, parameter.value);
  chosen.sort();
  std::string text;
  for (const Field& parameter : chosen) {
    text.append(text.empty() ? "?" : "&").append(parameter.name);
    if (!parameter.value.empty()) text.append("=").append(parameter.value);
  }
  return text;
}

}  // namespace

std::string sign_v2(std::string_view secret, std::string_view text) {
  return to_base64(hmac(Algorithm::sha1, secret, text));
}

bool has_v2_signature(const Request& request, std::string_view date, std::string_view secret,
                      std::string_view signature) {
  const std::string before_query =
      fmt::format("{}\n{}\n{}\n{}\n{}{}{}", request.method, request.headers.get("content-md5"),
                  request.headers.get("content-type"), date, v2_headers(request.headers),
                  request.has_bucket_in_host ? "/" + request.bucket : "", request.raw_path);
  const std::string query = v2_query(request.query);
  if (is_same_secret(sign_v2(secret, before_query + query), signature)) return true;
  // boto3 signs "/BUCKET/" even if it sends "/BUCKET".
  return request.key.empty() && !before_query.ends_with('/') &&
         is_same_secret(sign_v2(secret, before_query + "/" + query), signature);
}

}  // namespace ashlar::s3
