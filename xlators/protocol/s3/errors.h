// S3's error codes, and how they travel in an Error (docs/reference/s3.md).
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "protocol/fops/gone.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// An error as S3 reports it: the `Code` element and the HTTP status.
struct Code {
  std::string_view name;
  int status = 0;
  friend bool operator==(const Code&, const Code&) = default;
};

namespace codes {
inline constexpr Code access_denied{"AccessDenied", 403};
inline constexpr Code access_forbidden{"AccessForbidden", 403};
inline constexpr Code bad_authorization_header{"AuthorizationHeaderMalformed", 400};
inline constexpr Code bad_authorization_query{"AuthorizationQueryParametersError", 400};
inline constexpr Code bad_digest{"BadDigest", 400};
inline constexpr Code bad_request{"BadRequest", 400};
inline constexpr Code bucket_already_exists{"BucketAlreadyExists", 409};
inline constexpr Code bucket_already_owned{"BucketAlreadyOwnedByYou", 409};
inline constexpr Code bucket_not_empty{"BucketNotEmpty", 409};
inline constexpr Code content_sha256_mismatch{"XAmzContentSHA256Mismatch", 400};
inline constexpr Code entity_too_large{"EntityTooLarge", 400};
inline constexpr Code entity_too_small{"EntityTooSmall", 400};
inline constexpr Code existing_object_is_directory{"ExistingObjectIsDirectory", 409};
inline constexpr Code form_fields_too_large{"MaxPostPreDataLengthExceededError", 400};
inline constexpr Code header_too_large{"RequestHeaderSectionTooLarge", 400};
inline constexpr Code incomplete_body{"IncompleteBody", 400};
inline constexpr Code insufficient_storage{"InsufficientStorage", 507};
inline constexpr Code internal_error{"InternalError", 500};
inline constexpr Code invalid_access_key{"InvalidAccessKeyId", 403};
inline constexpr Code invalid_argument{"InvalidArgument", 400};
inline constexpr Code invalid_bucket_name{"InvalidBucketName", 400};
inline constexpr Code invalid_bucket_state{"InvalidBucketState", 409};
inline constexpr Code invalid_copy_range{"InvalidRange", 400};
inline constexpr Code invalid_digest{"InvalidDigest", 400};
inline constexpr Code invalid_part{"InvalidPart", 400};
inline constexpr Code invalid_part_order{"InvalidPartOrder", 400};
inline constexpr Code invalid_policy{"InvalidPolicyDocument", 400};
inline constexpr Code invalid_range{"InvalidRange", 416};
inline constexpr Code invalid_request{"InvalidRequest", 400};
inline constexpr Code invalid_retention_period{"InvalidRetentionPeriod", 400};
inline constexpr Code invalid_tag{"InvalidTag", 400};
inline constexpr Code invalid_uri{"InvalidURI", 400};
inline constexpr Code key_too_long{"KeyTooLongError", 400};
inline constexpr Code malformed_form{"MalformedPOSTRequest", 400};
inline constexpr Code malformed_policy{"MalformedPolicy", 400};
inline constexpr Code malformed_trailer{"MalformedTrailerError", 400};
inline constexpr Code malformed_xml{"MalformedXML", 400};
inline constexpr Code message_too_long{"MaxMessageLengthExceeded", 400};
inline constexpr Code metadata_too_large{"MetadataTooLarge", 400};
inline constexpr Code method_not_allowed{"MethodNotAllowed", 405};
inline constexpr Code missing_content_length{"MissingContentLength", 411};
inline constexpr Code no_lock_configuration{"ObjectLockConfigurationNotFoundError", 404};
inline constexpr Code no_such_bucket{"NoSuchBucket", 404};
inline constexpr Code no_such_cors{"NoSuchCORSConfiguration", 404};
inline constexpr Code no_such_key{"NoSuchKey", 404};
inline constexpr Code no_such_lifecycle{"NoSuchLifecycleConfiguration", 404};
inline constexpr Code no_such_lock{"NoSuchObjectLockConfiguration", 404};
inline constexpr Code no_such_policy{"NoSuchBucketPolicy", 404};
inline constexpr Code no_such_tag_set{"NoSuchTagSet", 404};
inline constexpr Code no_such_upload{"NoSuchUpload", 404};
inline constexpr Code no_such_version{"NoSuchVersion", 404};
inline constexpr Code not_implemented{"NotImplemented", 501};
inline constexpr Code object_parent_is_file{"ObjectParentIsFile", 409};
inline constexpr Code precondition_failed{"PreconditionFailed", 412};
inline constexpr Code quota_exceeded{"QuotaExceeded", 403};
inline constexpr Code request_timeout{"RequestTimeout", 400};
inline constexpr Code service_unavailable{"ServiceUnavailable", 503};
inline constexpr Code signature_mismatch{"SignatureDoesNotMatch", 403};
inline constexpr Code slow_down{"SlowDown", 503};
inline constexpr Code time_too_skewed{"RequestTimeTooSkewed", 403};
}  // namespace codes

/// Returns an Error that the client receives with this code and message.
std::unexpected<Error> refuse(const Code& code, std::string_view message);
/// Returns the error NotImplemented, with a message that names the feature.
std::unexpected<Error> unsupported(std::string_view feature);

/// Whether the error comes from `refuse`, and not from a fop.
bool is_refused(const Error& error);
/// Adds a header to the reply that reports the error.
void add_header(Error& error, std::string_view name, std::string_view value);
Fields headers_of(const Error& error);

/// Returns the code that `refuse` was given, or the code for the errno of a failed fop. The name is
/// valid as long as the error.
Code code_of(const Error& error);
/// Returns the text of the `Message` element.
std::string message_of(const Error& error);

}  // namespace ashlar::s3
