// The table of operations, and the checks that all requests pass.
#include "xlators/protocol/s3/operations/dispatch.h"

#include "core/text/name_text.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/operations/unsupported.h"
#include "xlators/protocol/s3/policy/actions.h"

namespace ashlar::s3 {
namespace {

enum class Target : std::uint8_t { service, bucket, object };

enum RouteFlags : std::uint8_t {
  /// The headers carry no signature.
  is_unsigned = 1,
  /// The body is read into Exchange::document first.
  has_document = 2,
  /// An x-amz-checksum header describes the object, not the body.
  has_object_checksum = 4,
  takes_part_number = 8,
  has_copy_source = 16,
  /// It writes to a temporary file.
  is_upload = 32,
  /// It takes a versionId, with which its action has "ObjectVersion" in place of "Object".
  has_version_action = 64,
  /// It takes a versionId, which does not change its action.
  takes_version = 128,
};

struct Route {
  std::string_view name, method;
  Target target;
  std::string_view subresource;
  Result<Void> (*run)(Exchange&);
  int flags = 0;
  /// What a policy calls the operation, if that is not `name`.
  std::string_view action = {};
};

Result<Void> refuse_other_service(Exchange&) { return unsupported("IAM and STS"); }

// clang-format off
constexpr Route routes[] = {
    {"GetObject", "GET", Target::object, "", get_object,
     takes_part_number | has_version_action},
    {"HeadObject", "HEAD", Target::object, "", get_object,
     takes_part_number | has_version_action, "GetObject"},
    {"PutObject", "PUT", Target::object, "", put_object, is_upload},
    {"CopyObject", "PUT", Target::object, "", copy_object,
     has_copy_source | has_document | is_upload, "PutObject"},
    {"DeleteObject", "DELETE", Target::object, "", delete_object, has_version_action},
    {"GetObjectAttributes", "GET", Target::object, "attributes", get_object_attributes,
     has_version_action, "GetObject"},
    {"GetObjectAcl", "GET", Target::object, "acl", get_acl, has_version_action},
    {"PutObjectAcl", "PUT", Target::object, "acl", put_acl, has_document | has_version_action},
    {"GetObjectTagging", "GET", Target::object, "tagging", get_tagging, has_version_action},
    {"PutObjectTagging", "PUT", Target::object, "tagging", put_tagging,
     has_document | has_version_action},
    {"DeleteObjectTagging", "DELETE", Target::object, "tagging", delete_tagging,
     has_version_action},
    {"GetObjectRetention", "GET", Target::object, "retention", get_retention, takes_version},
    {"PutObjectRetention", "PUT", Target::object, "retention", put_retention,
     has_document | takes_version},
    {"GetObjectLegalHold", "GET", Target::object, "legal-hold", get_legal_hold, takes_version},
    {"PutObjectLegalHold", "PUT", Target::object, "legal-hold", put_legal_hold,
     has_document | takes_version},
    {"CreateMultipartUpload", "POST", Target::object, "uploads", create_multipart_upload,
     has_document | has_object_checksum | is_upload, "PutObject"},
    {"UploadPart", "PUT", Target::object, "uploadId", upload_part, takes_part_number | is_upload,
     "PutObject"},
    {"UploadPartCopy", "PUT", Target::object, "uploadId", upload_part_copy,
     takes_part_number | has_copy_source | has_document | is_upload, "PutObject"},
    {"CompleteMultipartUpload", "POST", Target::object, "uploadId", complete_multipart_upload,
     has_document | has_object_checksum | is_upload, "PutObject"},
    {"AbortMultipartUpload", "DELETE", Target::object, "uploadId", abort_multipart_upload},
    {"ListParts", "GET", Target::object, "uploadId", list_parts, 0, "ListMultipartUploadParts"},

    {"ListObjects", "GET", Target::bucket, "", list_objects, 0, "ListBucket"},
    {"ListObjectsV2", "GET", Target::bucket, "list-type", list_objects_v2, 0, "ListBucket"},
    {"ListObjectVersions", "GET", Target::bucket, "versions", list_object_versions, 0,
     "ListBucketVersions"},
    {"ListMultipartUploads", "GET", Target::bucket, "uploads", list_multipart_uploads, 0,
     "ListBucketMultipartUploads"},
    {"HeadBucket", "HEAD", Target::bucket, "", head_bucket},
    {"CreateBucket", "PUT", Target::bucket, "", create_bucket, has_document},
    {"DeleteBucket", "DELETE", Target::bucket, "", delete_bucket},
    {"PostObject", "POST", Target::bucket, "", post_object, is_unsigned | is_upload, "PutObject"},
    {"DeleteObjects", "POST", Target::bucket, "delete", delete_objects, has_document,
     "DeleteObject"},
    {"GetBucketAcl", "GET", Target::bucket, "acl", get_acl},
    {"PutBucketAcl", "PUT", Target::bucket, "acl", put_acl, has_document},
    {"GetBucketCors", "GET", Target::bucket, "cors", get_bucket_cors, 0, "GetBucketCORS"},
    {"PutBucketCors", "PUT", Target::bucket, "cors", put_bucket_cors, has_document,
     "PutBucketCORS"},
    {"DeleteBucketCors", "DELETE", Target::bucket, "cors", delete_bucket_cors, 0, "PutBucketCORS"},
    {"GetBucketLifecycleConfiguration", "GET", Target::bucket, "lifecycle", get_bucket_lifecycle, 0,
     "GetLifecycleConfiguration"},
    {"PutBucketLifecycleConfiguration", "PUT", Target::bucket, "lifecycle", put_bucket_lifecycle,
     has_document, "PutLifecycleConfiguration"},
    {"DeleteBucketLifecycle", "DELETE", Target::bucket, "lifecycle", delete_bucket_lifecycle, 0,
     "PutLifecycleConfiguration"},
    {"GetBucketLocation", "GET", Target::bucket, "location", get_bucket_location},
    {"GetBucketPolicy", "GET", Target::bucket, "policy", get_bucket_policy},
    {"PutBucketPolicy", "PUT", Target::bucket, "policy", put_bucket_policy, has_document},
    {"DeleteBucketPolicy", "DELETE", Target::bucket, "policy", delete_bucket_policy},
    {"GetBucketPolicyStatus", "GET", Target::bucket, "policyStatus", get_bucket_policy_status},
    {"GetBucketTagging", "GET", Target::bucket, "tagging", get_tagging},
    {"PutBucketTagging", "PUT", Target::bucket, "tagging", put_tagging, has_document},
    {"DeleteBucketTagging", "DELETE", Target::bucket, "tagging", delete_tagging, 0,
     "PutBucketTagging"},
    {"GetBucketVersioning", "GET", Target::bucket, "versioning", get_bucket_versioning},
    {"PutBucketVersioning", "PUT", Target::bucket, "versioning", put_bucket_versioning, has_document},
    {"GetObjectLockConfiguration", "GET", Target::bucket, "object-lock", get_lock_configuration, 0,
     "GetBucketObjectLockConfiguration"},
    {"PutObjectLockConfiguration", "PUT", Target::bucket, "object-lock", put_lock_configuration,
     has_document, "PutBucketObjectLockConfiguration"},
    {"GetBucketConfiguration", "GET", Target::bucket, absent_configuration, get_configuration},
    {"DeleteBucketConfiguration", "DELETE", Target::bucket, absent_configuration,
     delete_configuration},

    {"ListBuckets", "GET", Target::service, "", list_buckets},
    {unknown_operation, "POST", Target::service, "", refuse_other_service, is_unsigned},
};
// clang-format on
constexpr Route preflight_route{"OptionsObject",  "OPTIONS",  Target::object, "",
                                answer_preflight, is_unsigned};
constexpr Route health_route{"Health", "GET", Target::service, "", report_health, is_unsigned};

Result<const Route*> find_route(const Request& request) {
  // No bucket can have this name.
  if (request.path == "/_health" && !request.has_bucket_in_host &&
      (request.method == "GET" || request.method == "HEAD"))
    return &health_route;
  // A browser asks with the URL of the request that it intends to send.
  if (request.method == "OPTIONS") return &preflight_route;
  TRY(const std::string_view subresource, subresource_of(request));
  const Target target = request.bucket.empty() ? Target::service
                        : request.key.empty()  ? Target::bucket
                                               : Target::object;
  const bool copies = request.method == "PUT" && request.headers.has("x-amz-copy-source");
  for (const Route& route : routes) {
    if (route.method != request.method || route.target != target ||
        route.subresource != subresource || ((route.flags & has_copy_source) != 0) != copies)
      continue;
    if (request.query.has("partNumber") && (route.flags & takes_part_number) == 0)
      return refuse(codes::invalid_argument, "This operation takes no partNumber.");
    const std::optional<std::string_view> version_id = request.query.find("versionId");
    if (version_id.value_or(null_id) != null_id &&
        (route.flags & (has_version_action | takes_version)) == 0)
      return refuse(codes::invalid_argument, "This operation takes no versionId.");
    TRY_VOID(check_version_id(version_id));
    return &route;
  }
  return refuse(codes::method_not_allowed, "The method is not allowed for this resource.");
}

/// WORM forbids both the rename of a temporary file and its removal, so none may be created.
Result<Void> check_worm(const Exchange& exchange, const Route& route) {
  if (!exchange.settings->is_worm || (route.flags & is_upload) == 0) return Void{};
  return refuse(codes::access_denied,
                "The volume has features.worm, which forbids the rename that ends an upload.");
}

std::string action_of(const Route& route, const Request& request) {
  if (route.subresource == absent_configuration) return configuration_action(request);
  const std::string_view action = route.action.empty() ? route.name : route.action;
  const bool names_version =
      (route.flags & has_version_action) != 0 && request.query.has("versionId");
  return names_version ? with_version(action) : std::string(action);
}

Result<Void> check_permitted(const Exchange& exchange, const Route& route) {
  const AccessKey* key = exchange.authentication.key;
  if (key == nullptr) {
    const bool changes_bucket =
        route.target == Target::bucket && (route.method == "PUT" || route.method == "DELETE");
    if (changes_bucket || route.target == Target::service) return needs_signature();
    TRY_VOID(check_unsigned(exchange));
  }
  if (key != nullptr && key->is_read_only && route.method != "GET" && route.method != "HEAD")
    return refuse(codes::access_denied, "The access key is read-only.");
  return check_worm(exchange, route);
}

Result<Void> run_request(Exchange& exchange) {
  std::string_view& operation = exchange.operation;
  TRY(exchange.request, Request::from(exchange.head, exchange.settings->domain));
  Request& request = exchange.request;
  TRY_VOID(check_not_administration(exchange));
  Result<const Route*> route = find_route(request);
  if (route) operation = (*route)->name;
  if (request.method != "OPTIONS") add_cors_headers(exchange);
  if (route && ((*route)->flags & is_unsigned) != 0) {
    exchange.action = action_of(**route, request);
    TRY_VOID(check_worm(exchange, **route));
    return (*route)->run(exchange);
  }

  const std::size_t headers_before = request.headers.size();
  TRY(exchange.authentication, authenticate(request, exchange.settings->keys, exchange.now_s()));
  // A presigned URL can carry x-amz-copy-source.
  if (request.headers.size() != headers_before) route = find_route(request);
  if (!route) return std::unexpected(route.error());
  operation = (*route)->name;
  const int flags = (*route)->flags;
  exchange.action = action_of(**route, request);
  TRY_VOID(check_permitted(exchange, **route));
  TRY_VOID(exchange.admit(exchange.caller()));
  TRY_VOID(check_headers_supported(exchange, request.headers, request.key, operation));
  TRY_VOID(check_no_ignored_protection(request.query, request.headers));
  if (request.method != "GET" && request.method != "HEAD") TRY_VOID(exchange.shared.clock.check());
  if ((flags & has_document) != 0)
    TRY_VOID(exchange.read_document((flags & has_object_checksum) == 0));
  return (*route)->run(exchange);
}

}  // namespace

std::string_view dispatch(Exchange& exchange) {
  exchange.operation = unknown_operation;
  const Result<Void> outcome = run_request(exchange);
  const std::string_view operation = exchange.operation;
  if (outcome) return operation;
  // The query is never logged, because that of a presigned URL grants access.
  const Code code = code_of(outcome.error());
  if (code.status >= 500 && code != codes::not_implemented)
    exchange.shared.log.warning("request {}, {} of {}: {}", exchange.response.request_id(),
                                operation, name_text::for_terminal(exchange.request.path),
                                name_text::for_terminal(describe(outcome.error())));
  exchange.response.send_error(with_missing_permission(outcome.error(), exchange.unallowed),
                               exchange.request.raw_path);
  return operation;
}

}  // namespace ashlar::s3
