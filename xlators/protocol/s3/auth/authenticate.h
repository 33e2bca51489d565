// Finds out which access key has signed a request or a form.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "protocol/s3/access_key.h"
#include "xlators/protocol/s3/auth/signature_v4.h"

namespace ashlar::s3 {

struct Authentication {
  const AccessKey* key = nullptr;  ///< Null if the request is not signed.
  /// With Signature Version 4: verifies the signatures of the body's chunks.
  std::optional<SignatureChain> chain;
  /// The value of x-amz-content-sha256 that applies to the body.
  std::string payload_hash;
};

/// Verifies a signature of version 4 or 2, in the Authorization header or in the query. The
/// x-amz-* parameters of a presigned URL become headers of the request.
/// errors  AccessDenied, InvalidAccessKeyId, RequestTimeTooSkewed, SignatureDoesNotMatch · a code
///         with the status 400 if the signature's parameters are malformed
Result<Authentication> authenticate(Request& request, std::span<const AccessKey> keys,
                                    std::int64_t now_s);

/// Whether the form has a policy, or any part of a signature. `fields` has lowercase names.
bool is_signed_form(const Fields& fields);
/// Verifies the signature of a form's policy. `fields` has lowercase names.
/// errors  AccessDenied: the form is not signed · InvalidArgument: a field is missing · as above
Result<const AccessKey*> authenticate_form(const Fields& fields, std::span<const AccessKey> keys);

}  // namespace ashlar::s3
