// Stores, returns and deletes a bucket's lifecycle rules, and announces what they will remove.
#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/store/upload.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// It concerns only transitions, but Terraform waits until it gets the value back.
constexpr std::string_view transition_minimum_header =
    "x-amz-transition-default-minimum-object-size";

}  // namespace

Result<Void> get_bucket_lifecycle(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.readable_bucket());
  const BucketSettings& settings = bucket.settings();
  if (!settings.lifecycle)
    return refuse(codes::no_such_lifecycle, "The bucket has no lifecycle rules.");
  exchange.response.headers.add(transition_minimum_header, settings.transition_minimum);
  return exchange.response.send_xml(settings.lifecycle->xml);
}

Result<Void> put_bucket_lifecycle(Exchange& exchange) {
  constexpr std::string_view usual_minimum = "all_storage_classes_128K";
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  const std::string_view minimum =
      exchange.request.headers.find(transition_minimum_header).value_or(usual_minimum);
  if (minimum != usual_minimum && minimum != "varies_by_storage_class")
    return refuse(codes::invalid_argument, fmt::format("{} must be {} or varies_by_storage_class.",
                                                       transition_minimum_header, usual_minimum));
  TRY(const Lifecycle lifecycle, Lifecycle::parse(exchange.document));
  if (bucket.settings().has_object_lock &&
      std::ranges::any_of(lifecycle.rules, &LifecycleRule::expires_all_versions))
    return refuse(codes::invalid_request,
                  "A bucket with object lock cannot have ExpiredObjectAllVersions. Add a "
                  "NoncurrentVersionExpiration instead.");
  TRY_VOID(change_settings(bucket, [&](BucketSettings& settings) {
    if (!settings.lifecycle || settings.lifecycle->rules.empty())
      settings.lifecycle_since_s = exchange.now_s();
    settings.lifecycle = lifecycle;
    settings.transition_minimum = minimum;
    return Void{};
  }));
  exchange.shared.request_lifecycle_pass(bucket.name());
  exchange.response.headers.add(transition_minimum_header, minimum);
  return exchange.response.send_empty(200);
}

Result<Void> delete_bucket_lifecycle(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  if (bucket.settings().lifecycle)
    TRY_VOID(change_settings(bucket, [](BucketSettings& settings) {
      settings.lifecycle.reset();
      return Void{};
    }));
  return exchange.response.send_empty(204);
}

// These headers always count real days, so that a client's tests see what it will see in use.
void add_expiration_header(const Exchange& exchange, const Bucket& bucket, std::uint64_t size,
                           const Fields& tags, FileTime changed) {
  const std::optional<Lifecycle>& rules = bucket.settings().lifecycle;
  const std::string& key = exchange.request.key;
  if (!rules || key.ends_with('/')) return;
  if (const auto expiry = rules->of_current({key, size, &tags}, changed.sec, {}))
    exchange.response.headers.add(
        "x-amz-expiration", fmt::format(R"(expiry-date="{}", rule-id="{}")",
                                        http_date(expiry->due_s), percent_encode(expiry->rule_id)));
}

void add_abort_headers(const Exchange& exchange, const Bucket& bucket,
                       const UploadDescription& upload, std::int64_t used_s) {
  const std::optional<Lifecycle>& rules = bucket.settings().lifecycle;
  const auto expiry = rules ? rules->of_upload(upload.key, upload.initiated_s, {}) : std::nullopt;
  if (!expiry) return;
  exchange.response.headers.add("x-amz-abort-date",
                                http_date(std::min(expiry->due_s, used_s + upload_idle_max_s)));
  exchange.response.headers.add("x-amz-abort-rule-id", expiry->rule_id);
}

}  // namespace ashlar::s3
