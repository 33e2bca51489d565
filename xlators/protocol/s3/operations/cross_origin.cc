// Stores a bucket's CORS rules, and applies them to requests from browsers.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/cors.h"
#include "xlators/protocol/s3/operations/operations.h"

namespace ashlar::s3 {
namespace {

/// The rules apply before authentication, so they are read as root.
Result<std::optional<Fields>> cors_verdict(const Exchange& exchange) {
  const Request& request = exchange.request;
  TRY(const Bucket bucket,
      Bucket::find(exchange.files().housekeeping(), request.bucket, {xattrs::cors}));
  return CorsRules::from_xattr(bucket.node().xattrs.get_bytes(xattrs::cors))
      .allow(request.headers.get("origin"),
             request.headers.find("access-control-request-method").value_or(request.method),
             request.headers.get("access-control-request-headers"));
}

Result<Void> replace_cors_rules(const Bucket& bucket, const CorsRules& rules) {
  TRY_VOID(bucket.check_owner());
  TRY_VOID(bucket.files().replace_xattr(bucket.node().inode, xattrs::cors, rules.to_xattr()));
  return bucket.files().sync(bucket.node().inode);
}

}  // namespace

Result<Void> get_bucket_cors(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.readable_bucket({xattrs::cors}));
  const CorsRules rules = CorsRules::from_xattr(bucket.node().xattrs.get_bytes(xattrs::cors));
  if (rules.empty()) return refuse(codes::no_such_cors, "The bucket has no CORS rules.");
  return exchange.response.send_xml(rules.to_xml());
}

Result<Void> put_bucket_cors(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const CorsRules rules, CorsRules::from_xml(exchange.document));
  TRY_VOID(replace_cors_rules(bucket, rules));
  return exchange.response.send_empty(200);
}

Result<Void> delete_bucket_cors(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(replace_cors_rules(bucket, {}));
  return exchange.response.send_empty(204);
}

Result<Void> answer_preflight(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  if (headers.get("origin").empty() || headers.get("access-control-request-method").empty())
    return refuse(codes::bad_request,
                  "OPTIONS needs the headers Origin and Access-Control-Request-Method.");
  Result<std::optional<Fields>> verdict = cors_verdict(exchange);
  if (!verdict && code_of(verdict.error()) != codes::no_such_bucket)
    return std::unexpected(verdict.error());
  if (!verdict || !*verdict)
    return refuse(codes::access_forbidden, "No CORS rule of the bucket allows this request.");
  exchange.response.headers = **std::move(verdict);
  return exchange.response.send_empty(200);
}

void add_cors_headers(Exchange& exchange) {
  if (!exchange.request.headers.has("origin")) return;
  // If the bucket cannot be read, the operation itself reports that.
  if (auto verdict = cors_verdict(exchange); verdict && *verdict)
    exchange.response.common_headers = **std::move(verdict);
}

}  // namespace ashlar::s3
