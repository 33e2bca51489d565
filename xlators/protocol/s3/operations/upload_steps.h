// The steps that PutObject, forms, CopyObject and multipart uploads have in common.
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"
#include "xlators/protocol/s3/store/new_object.h"

namespace ashlar::s3 {

/// Sets the lock of `object` from the headers, and checks what the upload asks for besides storing
/// its data. `object` has the tags of the request.
/// errors  AccessDenied · InvalidArgument · as the next two functions
Result<Void> admit_upload(const Exchange& exchange, const Bucket& bucket, const Key& key,
                          const Fields& headers, NewObject& object);
/// errors  InvalidRequest
Result<Void> check_has_object_lock(const Bucket& bucket);
/// errors  InvalidRequest: the key ends with a slash
Result<Void> check_lockable(const Key& key);

/// Adds the headers that tell the client what has become of its upload.
void add_upload_headers(const Exchange& exchange, const Bucket& bucket, const NewObject& object);

}  // namespace ashlar::s3
