// PutObject, and uploads from HTML forms.
#include <fmt/core.h>

#include "xlators/protocol/s3/auth/form_policy.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/http/form_reader.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/operations/unsupported.h"
#include "xlators/protocol/s3/operations/upload_steps.h"
#include "xlators/protocol/s3/store/new_object.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// Returns the key of a form, with the name of the file in place of ${filename}.
Result<std::string> key_of_form(const Form& form) {
  constexpr std::string_view variable = "${filename}";
  std::string key(form.fields.get("key"));
  for (std::size_t at = 0;
       key.size() <= key_bytes_max && (at = key.find(variable, at)) != std::string::npos;
       at += form.filename.size())
    key.replace(at, variable.size(), form.filename);
  if (key.empty())
    return refuse(codes::invalid_argument, "The form needs the field key before the file.");
  return key;
}

/// Authenticates the form and applies its policy, except to the size of the file.
Result<FormPolicy> admit_form(Exchange& exchange, Form& form) {
  Fields& fields = form.fields;
  TRY(const std::string key, key_of_form(form));
  exchange.request.key = key;
  fields.set("key", key);
  fields.set("bucket", exchange.request.bucket);
  FormPolicy policy;
  if (is_signed_form(fields)) {
    TRY(exchange.authentication.key, authenticate_form(fields, exchange.settings->keys));
    TRY(policy, FormPolicy::parse(fields.get("policy")));
    TRY_VOID(policy.permits(fields, exchange.now_s()));
    if (exchange.authentication.key->is_read_only)
      return refuse(codes::access_denied, "The access key is read-only.");
  }
  if (fields.has("acl")) fields.combine("x-amz-acl", std::string(fields.get("acl")));
  exchange.form = fields;
  if (exchange.authentication.key == nullptr) TRY_VOID(check_unsigned(exchange));
  TRY_VOID(check_no_ignored_protection(exchange.request.headers, fields));
  TRY_VOID(check_no_ignored_protection(exchange.request.query, fields));
  TRY_VOID(check_headers_supported(exchange, fields, key, "PostObject"));
  TRY_VOID(check_headers_supported(exchange, exchange.request.headers, key, "PostObject"));
  return policy;
}

Result<Void> answer_form(Exchange& exchange, const Fields& fields, const ObjectMetadata& object) {
  Response& response = exchange.response;
  const std::string etag = in_quotes(object.etag);
  const std::string_view key = fields.get("key");
  response.headers.add("ETag", etag);
  exchange.add_checksum_headers(object.checksum, true);
  const std::string_view url =
      fields.find("success_action_redirect").value_or(fields.get("redirect"));
  if ((url.starts_with("http://") || url.starts_with("https://")) && !has_control(url)) {
    const std::string_view page = url.substr(0, url.find('#'));
    response.headers.add("Location", fmt::format("{}{}bucket={}&key={}&etag={}{}", page,
                                                 page.contains('?') ? '&' : '?',
                                                 exchange.request.bucket, percent_encode(key),
                                                 percent_encode(etag), url.substr(page.size())));
    return response.send_empty(303);
  }
  response.headers.add("Location", exchange.location_of(key));
  const std::string_view status = fields.get("success_action_status");
  if (status != "201") return response.send_empty(status == "200" ? 200 : 204);
  XmlWriter xml("PostResponse");
  xml.text("Location", exchange.location_of(key));
  xml.text("Bucket", exchange.request.bucket);
  xml.text("Key", key);
  xml.text("ETag", etag);
  return response.send_xml(xml.finish(), 201);
}

}  // namespace

Result<Void> put_object(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const Key key, Key::parse(exchange.request.key));
  TRY(const std::unique_ptr<RequestBody> body, exchange.open_upload());
  TRY(const ChecksumKind* checksum_kind, requested_checksum_kind(headers));
  NewObject object{.condition = WriteCondition::from(headers)};
  TRY(object.metadata.headers, headers_to_store(headers));
  TRY(object.tags, tags_from_header(headers.get("x-amz-tagging")));
  TRY_VOID(admit_upload(exchange, bucket, key, headers, object));
  if (key.is_directory() && body->length() > 0) return directory_has_data();
  // For a small body, the lookup would cost more than it can save.
  if (object.condition.is_set() || body->length().value_or(block_bytes) >= block_bytes)
    TRY_VOID(check_destination(bucket, key, object.condition));
  const bool is_small = body->length() && *body->length() <= small_object_bytes_max;
  const auto store = is_small ? &store_small_object : &store_object;
  TRY_VOID(store(bucket, key, object, [&](const BlockWriter& write) {
    return exchange.receive(*body, write, checksum_kind);
  }));
  add_upload_headers(exchange, bucket, object);
  exchange.response.headers.add("ETag", in_quotes(object.metadata.etag));
  exchange.add_checksum_headers(object.metadata.checksum, true);
  return exchange.response.send_empty(200);
}

Result<Void> post_object(Exchange& exchange) {
  const std::optional<std::string> boundary =
      form_boundary(exchange.request.headers.get("content-type"));
  if (!boundary)
    return refuse(codes::malformed_form,
                  "A POST to a bucket needs the type multipart/form-data with a boundary.");
  TRY_VOID(exchange.response.invite_body());  // the signature is in the body
  FormReader reader(exchange.raw_body, *boundary);
  TRY(Form form, reader.read_fields());
  TRY(const FormPolicy policy, admit_form(exchange, form));
  TRY_VOID(exchange.admit(exchange.caller()));
  TRY_VOID(exchange.shared.clock.check());
  const Fields& fields = form.fields;
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const Key key, Key::parse(fields.get("key")));
  TRY(const PromisedDigests promised, PromisedDigests::from(fields));
  TRY(const ChecksumKind* checksum_kind, requested_checksum_kind(fields));
  NewObject object{.condition = WriteCondition::from(exchange.request.headers)};
  TRY(object.metadata.headers, headers_to_store(fields));
  TRY(object.tags, fields.has("tagging") ? tags_from_xml(fields.get("tagging"), object_tags_max)
                                         : tags_from_header(fields.get("x-amz-tagging")));
  TRY_VOID(admit_upload(exchange, bucket, key, fields, object));
  const auto receive_file = [&](const BlockWriter& write) -> Result<ContentDigests> {
    ContentHasher hasher(promised.checksum_kind != nullptr ? promised.checksum_kind
                                                           : checksum_kind);
    TRY_VOID(transfer(stream_blocks(exchange.budget(), reader, exchange.head.content_length,
                                    std::min(policy.file_bytes_max, upload_bytes_max)),
                      &hasher, write));
    ContentDigests digests = hasher.finish();
    if (digests.bytes < policy.file_bytes_min)
      return refuse(codes::entity_too_small, "The file is smaller than the policy allows.");
    TRY_VOID(promised.verify(digests, {}));
    return digests;
  };
  TRY_VOID(store_object(bucket, key, object, receive_file));
  add_upload_headers(exchange, bucket, object);
  return answer_form(exchange, fields, object.metadata);
}

}  // namespace ashlar::s3
