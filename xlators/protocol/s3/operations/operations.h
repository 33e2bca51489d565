// The operations of the S3 API (docs/reference/s3.md). All of them suspend.
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

// buckets.cc
Result<Void> list_buckets(Exchange& exchange);
Result<Void> create_bucket(Exchange& exchange);
Result<Void> head_bucket(Exchange& exchange);
Result<Void> delete_bucket(Exchange& exchange);

// fixed_answers.cc
Result<Void> get_bucket_location(Exchange& exchange);
Result<Void> get_acl(Exchange& exchange);
Result<Void> put_acl(Exchange& exchange);
Result<Void> get_configuration(Exchange& exchange);
Result<Void> delete_configuration(Exchange& exchange);
/// For load balancers. It needs no signature.
Result<Void> report_health(Exchange& exchange);

// policies.cc
Result<Void> get_bucket_policy(Exchange& exchange);
Result<Void> get_bucket_policy_status(Exchange& exchange);
Result<Void> put_bucket_policy(Exchange& exchange);
Result<Void> delete_bucket_policy(Exchange& exchange);

// versioning.cc
Result<Void> get_bucket_versioning(Exchange& exchange);
Result<Void> put_bucket_versioning(Exchange& exchange);

// locks.cc
Result<Void> get_lock_configuration(Exchange& exchange);
Result<Void> put_lock_configuration(Exchange& exchange);
Result<Void> get_retention(Exchange& exchange);
Result<Void> put_retention(Exchange& exchange);
Result<Void> get_legal_hold(Exchange& exchange);
Result<Void> put_legal_hold(Exchange& exchange);
/// Adds as much of the object's lock to the reply as the caller may see. Does not suspend.
void add_lock_headers(const Exchange& exchange, const Bucket& bucket, const Object& object);

// lifecycle.cc
Result<Void> get_bucket_lifecycle(Exchange& exchange);
Result<Void> put_bucket_lifecycle(Exchange& exchange);
Result<Void> delete_bucket_lifecycle(Exchange& exchange);
/// These two tell the client when a rule will remove the current version of the request's key, or
/// an upload. They do not suspend.
void add_expiration_header(const Exchange& exchange, const Bucket& bucket, std::uint64_t size,
                           const Fields& tags, FileTime changed);
/// used_s  when the upload got its last part
void add_abort_headers(const Exchange& exchange, const Bucket& bucket,
                       const UploadDescription& upload, std::int64_t used_s);

// tagging.cc, for buckets and objects
Result<Void> get_tagging(Exchange& exchange);
Result<Void> put_tagging(Exchange& exchange);
Result<Void> delete_tagging(Exchange& exchange);

// cross_origin.cc
Result<Void> get_bucket_cors(Exchange& exchange);
Result<Void> put_bucket_cors(Exchange& exchange);
Result<Void> delete_bucket_cors(Exchange& exchange);
Result<Void> answer_preflight(Exchange& exchange);
/// Gives any other reply the headers of the first CORS rule that allows the request.
void add_cors_headers(Exchange& exchange);

// list_objects.cc
Result<Void> list_objects(Exchange& exchange);
Result<Void> list_objects_v2(Exchange& exchange);
Result<Void> list_object_versions(Exchange& exchange);
Result<Void> list_multipart_uploads(Exchange& exchange);

// get_object.cc, for GET and HEAD
Result<Void> get_object(Exchange& exchange);

// object_attributes.cc
Result<Void> get_object_attributes(Exchange& exchange);

// put_object.cc
Result<Void> put_object(Exchange& exchange);
Result<Void> post_object(Exchange& exchange);

// copy_object.cc
Result<Void> copy_object(Exchange& exchange);
Result<Void> upload_part_copy(Exchange& exchange);

// delete_objects.cc
Result<Void> delete_object(Exchange& exchange);
Result<Void> delete_objects(Exchange& exchange);

// multipart.cc
Result<Void> create_multipart_upload(Exchange& exchange);
Result<Void> upload_part(Exchange& exchange);
Result<Void> complete_multipart_upload(Exchange& exchange);
Result<Void> abort_multipart_upload(Exchange& exchange);
Result<Void> list_parts(Exchange& exchange);
/// Reads the parameter partNumber. errors  InvalidArgument
Result<std::uint64_t> part_number_of(const Request& request);
/// Writes the elements that ListParts and ListMultipartUploads have in common.
void describe_upload(const Exchange& exchange, XmlWriter& xml, const UploadDescription& upload);

}  // namespace ashlar::s3
