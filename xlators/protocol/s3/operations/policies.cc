// Stores, returns and deletes a bucket's policy.
#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"

namespace ashlar::s3 {
namespace {

/// A Deny for a misspelled name would protect nothing. A key that has just been added needs up to
/// two seconds to reach the gateway, so this may suspend.
Result<Void> check_key_names(const SharedState& shared, const BucketPolicy& policy) {
  const Nanos deadline = shared.gateway.lane().now() + std::chrono::seconds(2);
  for (const BucketPolicy::Statement& statement : policy.statements)
    for (const std::string& name : statement.key_names)
      while (std::ranges::count(shared.settings->keys, name, &AccessKey::name) == 0)
        if (shared.gateway.lane().now() >= deadline ||
            this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled)
          return refuse(codes::malformed_policy,
                        fmt::format("The policy names the key {}, which the volume does not have. "
                                    "Add the key first.",
                                    name));
  return Void{};
}

/// Returns the request's bucket, which has a policy that the caller may read.
Result<Bucket> bucket_with_policy(const Exchange& exchange) {
  TRY(Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  if (!bucket.settings().policy) return refuse(codes::no_such_policy, "The bucket has no policy.");
  return bucket;
}

}  // namespace

Result<Void> get_bucket_policy(Exchange& exchange) {
  TRY(const Bucket bucket, bucket_with_policy(exchange));
  const std::string_view text = bucket.settings().policy->text;
  exchange.response.headers.add("Content-Type", "application/json");
  return exchange.response.begin_body(200, text.size(), Payload(IoBuf::copy_of(text)));
}

Result<Void> get_bucket_policy_status(Exchange& exchange) {
  TRY(const Bucket bucket, bucket_with_policy(exchange));
  XmlWriter xml("PolicyStatus");
  xml.boolean("IsPublic", bucket.settings().policy->is_public());
  return exchange.response.send_xml(xml.finish());
}

Result<Void> put_bucket_policy(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  TRY(const BucketPolicy policy, BucketPolicy::parse(exchange.document, bucket.name()));
  TRY_VOID(check_key_names(exchange.shared, policy));
  TRY_VOID(change_settings(bucket, [&](BucketSettings& settings) {
    settings.policy = policy;
    settings.policy->bucket_name = bucket.name();
    return Void{};
  }));
  return exchange.response.send_empty(204);
}

Result<Void> delete_bucket_policy(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  if (bucket.settings().policy) {
    TRY_VOID(change_settings(bucket, [](BucketSettings& settings) {
      settings.policy.reset();
      return Void{};
    }));
  } else if (exchange.settings->is_public(bucket.name())) {
    // The client would conclude that the bucket is private now.
    return unsupported("making this bucket private. Remove it from s3.public-buckets instead");
  }
  return exchange.response.send_empty(204);
}

}  // namespace ashlar::s3
