// Chooses the identity of a request from the verdict of the policy.
#include "xlators/protocol/s3/operations/permissions.h"

#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

using Verdict = BucketPolicy::Verdict;

PolicyRequest policy_request(const Exchange& exchange, const Bucket& bucket,
                             std::string_view action, std::string_view key) {
  PolicyRequest request{.action = action,
                        .bucket = bucket.name(),
                        .object = key,
                        .is_https = exchange.is_https,
                        .address = exchange.peer_host};
  if (exchange.authentication.key != nullptr) request.key_name = exchange.authentication.key->name;
  if (action == "ListBucket" || action == "ListBucketVersions")
    request.prefix = exchange.request.query.find("prefix");
  return request;
}

bool is_public_by_option(const Exchange& exchange, const std::string& bucket) {
  return exchange.is_public_operation && exchange.settings->is_public(bucket);
}

}  // namespace

std::unexpected<Error> needs_signature() {
  return refuse(codes::access_denied,
                "The request needs a signature. Without one, it can only read and list the "
                "buckets in s3.public-buckets, and do what a bucket's policy allows to everybody.");
}

Result<Bucket> authorize(const Exchange& exchange, const Bucket& bucket, std::string_view action,
                         std::string_view key) {
  const AccessKey* signer = exchange.authentication.key;
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  const bool is_root = signer != nullptr && signer->uid == 0;
  // Otherwise a policy could lock everybody out for good.
  const bool is_exempt = is_root && (action == "PutBucketPolicy" || action == "DeleteBucketPolicy");
  const Verdict verdict = policy && !is_exempt
                              ? policy->decide(policy_request(exchange, bucket, action, key))
                              : Verdict::none;
  if (verdict == Verdict::deny)
    return refuse(codes::access_denied, fmt::format("The bucket's policy denies s3:{}.", action));
  if (verdict == Verdict::allow && !is_root)
    return bucket.seen_by(exchange.shared.files_of_owner(bucket));
  if (signer == nullptr && !is_public_by_option(exchange, bucket.name())) return needs_signature();
  return bucket.seen_by(exchange.files());
}

Result<Void> check_further_action(const Exchange& exchange, const Bucket& bucket,
                                  std::string_view action, std::string_view key) {
  if (!bucket.settings().policy) return Void{};
  TRY(const Bucket further, authorize(exchange, bucket, action, key));
  const std::uint32_t uid = bucket.files().call().uid;
  if (uid == exchange.files().call().uid || uid == further.files().call().uid) return Void{};
  return refuse(
      codes::access_denied,
      fmt::format("For this request, the bucket's policy must also allow s3:{}.", action));
}

bool bypasses_governance(const Exchange& exchange, const Bucket& bucket, std::string_view key) {
  if (exchange.authentication.key == nullptr ||
      lowercase(exchange.request.headers.get("x-amz-bypass-governance-retention")) != "true")
    return false;
  const Result<Bucket> view = authorize(exchange, bucket, "BypassGovernanceRetention", key);
  return view && view->check_owner();
}

Result<Void> check_unsigned(const Exchange& exchange) {
  if (is_public_by_option(exchange, exchange.request.bucket)) return Void{};
  const Result<Bucket> bucket = exchange.find_bucket();
  if (!bucket && code_of(bucket.error()).status >= 500) return std::unexpected(bucket.error());
  if (!bucket || !bucket->settings().policy) return needs_signature();
  const auto may_be_allowed = [&](std::string_view action) {
    return bucket->settings().policy->allows_somewhere(
        policy_request(exchange, *bucket, action, ""));
  };
  // Only the body of DeleteObjects tells whether it names versions.
  if (may_be_allowed(exchange.action) ||
      (exchange.action == "DeleteObject" && may_be_allowed("DeleteObjectVersion")))
    return Void{};
  return needs_signature();
}

BucketPolicy::Verdict verdict_on_public_read(const Bucket& bucket, std::string_view key) {
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  if (!policy) return Verdict::none;
  return policy->decide({.action = key.empty() ? "ListBucket" : "GetObject",
                         .bucket = bucket.name(),
                         .object = key,
                         .is_https = true});
}

}  // namespace ashlar::s3
