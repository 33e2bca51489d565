// Recognizes the requests for features that the gateway lacks. Such a request must fail, because
// the simpler request that remains without its parameter or header could destroy or expose data.
#pragma once

#include "core/result.h"
#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

/// Stands for the subresource in a GET or DELETE of a configuration that no bucket has.
inline constexpr std::string_view absent_configuration = "(absent)";

/// Returns the subresource in the query that selects the operation, or an empty text.
/// errors  NotImplemented · InvalidArgument: there are several
Result<std::string_view> subresource_of(const Request& request);
/// Returns S3's error for a GET of the absent configuration that the query names.
std::unexpected<Error> configuration_not_found(const Fields& query);
/// Returns the policy action of a GET or DELETE of an absent configuration.
std::string configuration_action(const Request& request);

/// Accepts a header that asks for what holds anyway for the key, or for the bucket if the key is
/// empty. May suspend.
/// errors  NotImplemented · InvalidArgument: S3 has no such canned ACL
Result<Void> check_headers_supported(Exchange& exchange, const Fields& headers,
                                     std::string_view key, std::string_view operation);
/// Refuses a lock or an encryption that a request asks for in a place that its operation does not
/// read, such as the query of a request that is not presigned.
/// used    the headers or the fields of a form that the operation does read
/// errors  NotImplemented
Result<Void> check_no_ignored_protection(const Fields& ignored, const Fields& used);
/// Refuses the requests of `mc admin`. May suspend. errors  NotImplemented
Result<Void> check_not_administration(const Exchange& exchange);

}  // namespace ashlar::s3
