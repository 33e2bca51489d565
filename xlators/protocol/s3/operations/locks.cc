// The operations of object lock: a bucket's default, and the retention and legal hold of a version.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/operations/upload_steps.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

Result<ObjectLock> lock_of_target(const Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(check_has_object_lock(bucket));
  TRY(const OpenObject object,
      open_version(bucket, exchange.request.key, exchange.version_id(), false));
  exchange.add_version_header(object.version_id);
  return bucket.lock_of(object);
}

/// Returns the request's bucket, if the caller may change the locks of its versions.
Result<Bucket> bucket_for_locking(const Exchange& exchange) {
  // Whoever has such a URL for an upload could otherwise append ?legal-hold, and lift the hold.
  if (exchange.request.query.has("AWSAccessKeyId"))
    return refuse(codes::access_denied,
                  "A presigned URL for this operation needs Signature Version 4.");
  TRY(Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  TRY_VOID(check_has_object_lock(bucket));
  return bucket;
}

/// Runs `change` for the version that the request names, and replies.
Result<Void> change_lock(const Exchange& exchange, const Bucket& bucket,
                         const std::function<Result<Void>(LockedKey&, const Object&)>& change) {
  const Result<Key> key = Key::parse(exchange.request.key);
  if (!key) return key_not_found();
  TRY_VOID(check_lockable(*key));
  TRY_VOID(LockedKey::with(bucket, *key, [&](LockedKey& locked) -> Result<Void> {
    TRY(const Object object, find_version(locked, exchange.version_id()));
    if (Result<Void> begun = locked.begin_change(); !begun) return begun;
    exchange.response.headers.set("x-amz-version-id", object.version_id);
    return change(locked, object);
  }));
  return exchange.response.send_empty(200);
}

}  // namespace

Result<Void> get_lock_configuration(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.readable_bucket());
  if (!bucket.settings().has_object_lock)
    return refuse(codes::no_lock_configuration, "The bucket was created without object lock.");
  return exchange.response.send_xml(DefaultRetention::to_xml(bucket.settings().default_retention));
}

Result<Void> put_lock_configuration(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  TRY(const std::optional<DefaultRetention> retention,
      DefaultRetention::from_xml(exchange.document));
  if (!bucket.settings().has_object_lock)
    return refuse(codes::invalid_bucket_state,
                  "Only CreateBucket can enable object lock. Create another bucket with it, and "
                  "copy the objects.");
  TRY_VOID(change_settings(bucket, [&](BucketSettings& settings) {
    settings.default_retention = retention;
    return Void{};
  }));
  return exchange.response.send_empty(200);
}

Result<Void> get_retention(Exchange& exchange) {
  TRY(const ObjectLock lock, lock_of_target(exchange));
  if (!lock.retention) return refuse(codes::no_such_lock, "The version has no retention.");
  return exchange.response.send_xml(lock.retention->to_xml());
}

Result<Void> put_retention(Exchange& exchange) {
  TRY(const Bucket bucket, bucket_for_locking(exchange));
  TRY(const std::optional<Retention> retention,
      Retention::from_xml(exchange.document, bucket.files().lane().wall_time()));
  const bool bypasses =
      bypasses_governance(exchange, bucket, exchange.request.key, exchange.version_id());
  return change_lock(exchange, bucket, [&](LockedKey& locked, const Object& object) {
    return locked.set_retention(object, retention, bypasses);
  });
}

Result<Void> get_legal_hold(Exchange& exchange) {
  TRY(const ObjectLock lock, lock_of_target(exchange));
  if (!lock.is_held) return refuse(codes::no_such_lock, "The version has never had a legal hold.");
  return exchange.response.send_xml(legal_hold_to_xml(*lock.is_held));
}

Result<Void> put_legal_hold(Exchange& exchange) {
  TRY(const Bucket bucket, bucket_for_locking(exchange));
  TRY(const bool is_on, legal_hold_from_xml(exchange.document));
  return change_lock(exchange, bucket, [&](LockedKey& locked, const Object& object) {
    return locked.set_legal_hold(object, is_on);
  });
}

void add_lock_headers(const Exchange& exchange, const Bucket& bucket, const Object& object) {
  const ObjectLock lock = bucket.lock_of(object);
  const auto is_permitted = [&](std::string_view action) {
    return check_further_action(exchange, bucket,
                                {action, exchange.request.key, exchange.version_id()})
        .has_value();
  };
  if (lock.retention && is_permitted("GetObjectRetention"))
    lock.retention->add_to(exchange.response.headers);
  if (lock.is_held && is_permitted("GetObjectLegalHold"))
    add_legal_hold(exchange.response.headers, *lock.is_held);
}

}  // namespace ashlar::s3
