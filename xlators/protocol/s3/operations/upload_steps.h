// The steps that PutObject, forms, CopyObject and multipart uploads have in common.
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"
#include "xlators/protocol/s3/store/new_object.h"

namespace ashlar::s3 {

/// Checks what an upload asks for besides storing its data. `object` has the tags of the request.
/// errors  AccessDenied
Result<Void> admit_upload(const Exchange& exchange, const Bucket& bucket, const Key& key,
                          const NewObject& object);

/// Adds the headers that tell the client what has become of its upload.
void add_upload_headers(const Exchange& exchange, const NewObject& object);

}  // namespace ashlar::s3
