// AWS Signature Version 2, with which boto3 and s3cmd presign URLs and forms.
// source  Amazon S3 User Guide, "Signing and authenticating REST requests"
#pragma once

#include <string>
#include <string_view>

#include "xlators/protocol/s3/model/request.h"

namespace ashlar::s3 {

/// Returns the signature of a text, in base64.
std::string sign_v2(std::string_view secret, std::string_view text);

/// date  the Date header, the Expires parameter of a URL, or nothing if there is an x-amz-date
bool has_v2_signature(const Request& request, std::string_view date, std::string_view secret,
                      std::string_view signature);

}  // namespace ashlar::s3
