// Applies a bucket's settings to the requests and replies of uploads.
#include "xlators/protocol/s3/operations/upload_steps.h"

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"

namespace ashlar::s3 {

Result<Void> admit_upload(const Exchange& exchange, const Bucket& bucket, const Key& key,
                          const Fields& headers, NewObject& object) {
  TRY_VOID(check_may_compare(exchange, bucket, key.text(), object.condition));
  if (!object.tags.empty())
    TRY_VOID(check_further_action(exchange, bucket, {"PutObjectTagging", key.text()}));
  TRY(const ObjectLock lock, ObjectLock::from_headers(headers, bucket.files().lane().wall_time()));
  if (lock.retention || lock.is_held.value_or(false)) {
    TRY_VOID(check_has_object_lock(bucket));
    TRY_VOID(check_lockable(key));
  }
  if (!bucket.settings().has_object_lock) return Void{};
  if (lock.retention)
    TRY_VOID(check_further_action(exchange, bucket, {"PutObjectRetention", key.text()}));
  if (lock.is_held)
    TRY_VOID(check_further_action(exchange, bucket, {"PutObjectLegalHold", key.text()}));
  object.lock = lock;
  return Void{};
}

Result<Void> check_has_object_lock(const Bucket& bucket) {
  if (bucket.settings().has_object_lock) return Void{};
  return refuse(codes::invalid_request, "The bucket was created without object lock.");
}

Result<Void> check_lockable(const Key& key) {
  if (!key.is_directory()) return Void{};
  return refuse(codes::invalid_request,
                "A key that ends with a slash is a directory, and cannot be locked.");
}

void add_upload_headers(const Exchange& exchange, const Bucket& bucket, const NewObject& object) {
  add_expiration_header(exchange, bucket, object.metadata.size, object.tags,
                        bucket.files().lane().wall_time());
  exchange.add_version_header(object.version_id);
}

}  // namespace ashlar::s3
