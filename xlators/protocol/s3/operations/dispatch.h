// Takes a request from its head to its operation.
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

/// The name under which the statistics count a request that selects no operation.
inline constexpr std::string_view unknown_operation = "Unknown";

/// Authenticates the request, runs its operation and sends the reply or the error. Returns the
/// operation's name in the S3 API. Suspends.
std::string_view dispatch(Exchange& exchange);

}  // namespace ashlar::s3
