// Chooses the identity of a request from the verdict of the policy.
#include "xlators/protocol/s3/operations/permissions.h"

#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/policy/actions.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

using Verdict = BucketPolicy::Verdict;

PolicyRequest policy_request(const Exchange& exchange, const Bucket& bucket, const Intent& intent) {
  const AccessKey* signer = exchange.authentication.key;
  const RequestFacts facts{.request = exchange.request,
                           .operation = exchange.operation,
                           .form = exchange.form ? &*exchange.form : nullptr,
                           .copied_tags = exchange.copied_tags ? &*exchange.copied_tags : nullptr,
                           .document = exchange.document,
                           .key_name = signer != nullptr ? std::string_view(signer->name) : "",
                           .is_https = exchange.is_https,
                           .address = exchange.peer_host,
                           .now = exchange.shared.gateway.lane().wall_time()};
  return {.key_name = facts.key_name,
          .action = intent.action,
          .bucket = bucket.name(),
          .object = intent.key,
          .values = condition_values(facts, intent.version_id)};
}

std::string permission_text(const Bucket& bucket, const Intent& intent) {
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  // HeadBucket is only another name for a part of ListBucket.
  return fmt::format(
      "s3:{} on {}", intent.action == "HeadBucket" ? "ListBucket" : intent.action,
      resource_name(policy ? policy->name_for(bucket.name()) : bucket.name(), intent.key));
}

std::unexpected<Error> denied_by_policy(const Bucket& bucket, const Intent& intent) {
  return refuse(codes::access_denied,
                fmt::format("The bucket's policy denies {}.", permission_text(bucket, intent)));
}

/// Like the usual policy for public reading, the option gives no access to versions.
bool is_public_by_option(const Exchange& exchange, const std::string& bucket,
                         std::string_view action) {
  constexpr std::string_view actions[] = {"GetObject", "GetObjectAttributes", "ListBucket",
                                          "HeadBucket", "GetBucketLocation"};
  return std::ranges::contains(actions, action) && exchange.settings->is_public(bucket);
}

}  // namespace

std::unexpected<Error> needs_signature() {
  return refuse(codes::access_denied,
                "The request needs a signature. Without one, it can only read and list the current "
                "objects of the buckets in s3.public-buckets, and do what a bucket's policy allows "
                "to everybody.");
}

Result<Bucket> authorize(const Exchange& exchange, const Bucket& bucket, const Intent& intent) {
  const AccessKey* signer = exchange.authentication.key;
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  const std::string_view action = intent.action;
  const bool is_root = signer != nullptr && signer->uid == 0;
  // Otherwise a policy could lock everybody out for good.
  const bool is_exempt = is_root && (action == "PutBucketPolicy" || action == "DeleteBucketPolicy");
  const Verdict verdict = policy && !is_exempt
                              ? policy->decide(policy_request(exchange, bucket, intent))
                              : Verdict::none;
  if (verdict == Verdict::deny) return denied_by_policy(bucket, intent);
  if (verdict == Verdict::none && signer == nullptr &&
      !is_public_by_option(exchange, bucket.name(), action))
    return needs_signature();
  // Only an Allow can separate the versions from their objects, and only if there are versions.
  if (const std::string plain = without_version(action);
      plain != action && (verdict == Verdict::none || !bucket.settings().has_versions()))
    TRY_VOID(check_not_denied(exchange, bucket, {plain, intent.key, intent.version_id}));
  if (verdict == Verdict::allow && !is_root)
    return bucket.seen_by(exchange.shared.files_of_owner(bucket));
  return bucket.seen_by(exchange.files());
}

Result<Void> check_further_action(const Exchange& exchange, const Bucket& bucket,
                                  const Intent& intent) {
  if (!bucket.settings().policy && exchange.authentication.key != nullptr) return Void{};
  TRY(const Bucket further, authorize(exchange, bucket, intent));
  const std::uint32_t uid = bucket.files().call().uid;
  if (uid == exchange.files().call().uid || uid == further.files().call().uid) return Void{};
  return refuse(codes::access_denied,
                fmt::format("For this request, the bucket's policy must also allow {}.",
                            permission_text(bucket, intent)));
}

Result<Void> check_may_compare(const Exchange& exchange, const Bucket& bucket, std::string_view key,
                               const WriteCondition& condition) {
  if (condition.if_match.value_or("*") == "*" && condition.if_none_match.value_or("*") == "*")
    return Void{};
  return check_further_action(exchange, bucket, {"GetObject", key});
}

Result<Void> check_not_denied(const Exchange& exchange, const Bucket& bucket,
                              const Intent& intent) {
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  if (policy && policy->denies_by_name(policy_request(exchange, bucket, intent)))
    return denied_by_policy(bucket, intent);
  return Void{};
}

std::string missing_permission(const Bucket& view, const Intent& intent) {
  return view.check_owner() ? "" : permission_text(view, intent);
}

Error with_missing_permission(const Error& error, std::string_view permission) {
  if (error != Errno::acces || permission.empty()) return error;
  return refuse(codes::access_denied,
                fmt::format("No statement of the bucket's policy allows {} to this caller, and the "
                            "owners, modes and ACLs of the files do not admit it either. Add the "
                            "action to the policy. Wider modes would also admit other keys.",
                            permission))
      .error();
}

bool bypasses_governance(const Exchange& exchange, const Bucket& bucket, std::string_view key,
                         std::optional<std::string_view> version_id) {
  if (exchange.authentication.key == nullptr ||
      lowercase(exchange.request.headers.get("x-amz-bypass-governance-retention")) != "true")
    return false;
  const Result<Bucket> view =
      authorize(exchange, bucket, {"BypassGovernanceRetention", key, version_id});
  return view && view->check_owner();
}

Result<Void> check_unsigned(const Exchange& exchange) {
  if (is_public_by_option(exchange, exchange.request.bucket, exchange.action)) return Void{};
  const Result<Bucket> bucket = exchange.find_bucket();
  if (!bucket && code_of(bucket.error()).status >= 500) return std::unexpected(bucket.error());
  if (!bucket || !bucket->settings().policy) return needs_signature();
  const auto may_be_allowed = [&](std::string_view action) {
    PolicyRequest request = policy_request(exchange, *bucket, {action});
    // The body may have these values.
    request.values.open_scopes.append_range(
        std::array{KeyScope::version, KeyScope::tags, KeyScope::lock});
    return bucket->settings().policy->allows_somewhere(request);
  };
  // Only the body of DeleteObjects tells whether it names versions.
  if (may_be_allowed(exchange.action) ||
      (exchange.action == "DeleteObject" && may_be_allowed("DeleteObjectVersion")))
    return Void{};
  return needs_signature();
}

BucketPolicy::Verdict verdict_on_listing(const Exchange& exchange, const Bucket& bucket) {
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  if (!policy) return Verdict::none;
  PolicyRequest request = policy_request(exchange, bucket, {});
  request.values.open_scopes.push_back(KeyScope::listing);
  for (const std::string_view action : {"ListBucket", "ListBucketVersions", "ListAllMyBuckets"}) {
    request.action = action;
    const Verdict verdict = policy->decide(request);
    if (verdict == Verdict::allow || (verdict == Verdict::deny && action == "ListBucket"))
      return verdict;
  }
  return Verdict::none;
}

BucketPolicy::Verdict verdict_on_public_read(const Bucket& bucket, std::string_view key) {
  const std::optional<BucketPolicy>& policy = bucket.settings().policy;
  if (!policy) return Verdict::none;
  const Request plain{.method = "GET"};
  const RequestFacts visitor{
      .request = plain, .is_https = true, .now = bucket.files().lane().wall_time()};
  return policy->decide({.action = key.empty() ? "ListBucket" : "GetObject",
                         .bucket = bucket.name(),
                         .object = key,
                         .values = condition_values(visitor, {})});
}

}  // namespace ashlar::s3
