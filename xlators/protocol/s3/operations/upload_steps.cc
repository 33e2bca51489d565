// Applies a bucket's settings to the requests and replies of uploads.
#include "xlators/protocol/s3/operations/upload_steps.h"

#include "xlators/protocol/s3/operations/permissions.h"

namespace ashlar::s3 {

Result<Void> admit_upload(const Exchange& exchange, const Bucket& bucket, const Key& key,
                          const NewObject& object) {
  if (!object.tags.empty())
    TRY_VOID(check_further_action(exchange, bucket, "PutObjectTagging", key.text()));
  return Void{};
}

void add_upload_headers(const Exchange& exchange, const NewObject& object) {
  exchange.add_version_header(object.version_id);
}

}  // namespace ashlar::s3
