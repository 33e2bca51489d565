// Recognizes the requests for features that the gateway lacks. Such a request must fail, because
// the simpler request that remains without its parameter or header could destroy or expose data.
#pragma once

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// Returns the subresource in the query that selects the operation, or an empty text.
/// errors  NotImplemented · InvalidArgument: there are several
Result<std::string_view> subresource_of(const Fields& query);

/// errors  NotImplemented · InvalidArgument: S3 has no such canned ACL
Result<Void> check_headers_supported(const Fields& headers, std::string_view operation);

}  // namespace ashlar::s3
