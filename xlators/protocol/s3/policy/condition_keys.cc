// Each value is the one that the operation acts on, so that no other spelling evades a condition.
// source  Amazon's Service Authorization Reference, "Condition keys for Amazon S3"
#include "xlators/protocol/s3/policy/condition_keys.h"

#include <algorithm>

#include "core/text/units.h"
#include "xlators/protocol/s3/model/object_lock.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/policy/actions.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr ConditionKey condition_keys[] = {
    {"aws:CurrentTime", KeyType::date},
    {"aws:EpochTime", KeyType::number},
    {"aws:PrincipalType", KeyType::text},
    {"aws:Referer", KeyType::text},
    {"aws:SecureTransport", KeyType::boolean},
    {"aws:SourceIp", KeyType::address},
    {"aws:UserAgent", KeyType::text},
    {"aws:userid", KeyType::text},
    {"aws:username", KeyType::text},
    {"s3:authType", KeyType::text},
    {"s3:signatureAge", KeyType::number},
    {"s3:signatureversion", KeyType::text},
    {"s3:x-amz-content-sha256", KeyType::text},
    {"s3:delimiter", KeyType::text, KeyScope::listing},
    {"s3:max-keys", KeyType::number, KeyScope::listing},
    {"s3:prefix", KeyType::text, KeyScope::listing},
    {"s3:versionid", KeyType::text, KeyScope::version},
    {"s3:x-amz-acl", KeyType::text, KeyScope::attributes},
    {"s3:x-amz-metadata-directive", KeyType::text, KeyScope::attributes},
    {"s3:x-amz-server-side-encryption", KeyType::text, KeyScope::attributes},
    {"s3:x-amz-storage-class", KeyType::text, KeyScope::attributes},
    {"s3:RequestObjectTag/", KeyType::text, KeyScope::tags},
    {"s3:RequestObjectTagKeys", KeyType::texts, KeyScope::tags},
    {"s3:object-lock-legal-hold", KeyType::text, KeyScope::lock},
    {"s3:object-lock-mode", KeyType::text, KeyScope::lock},
    {"s3:object-lock-remaining-retention-days", KeyType::number, KeyScope::lock},
    {"s3:object-lock-retain-until-date", KeyType::date, KeyScope::lock},
    {"s3:if-match", KeyType::text, KeyScope::precondition},
    {"s3:if-none-match", KeyType::text, KeyScope::precondition},
    {"s3:ObjectCreationOperation", KeyType::boolean, KeyScope::upload},
    {"s3:x-amz-copy-source", KeyType::text, KeyScope::upload},
};

void add_unless_empty(Fields& values, std::string_view key, std::string_view value) {
  if (!value.empty()) values.add(key, value);
}

void add_signature_values(const RequestFacts& facts, Fields& values) {
  const Fields& headers = facts.request.headers;
  const Fields& query = facts.request.query;
  const Fields* form = facts.form;
  const std::string_view authorization = form != nullptr ? "" : headers.get("authorization");
  bool is_v4 = authorization.starts_with("AWS4");
  std::string_view type = "REST-HEADER",
                   date = headers.find("x-amz-date").value_or(headers.get("date"));
  if (form != nullptr) {
    is_v4 = form->has("x-amz-credential");
    type = "POST";
    date = is_v4 ? form->get("x-amz-date") : "";
  } else if (authorization.empty()) {
    is_v4 = query.has("X-Amz-Credential");
    type = "REST-QUERY-STRING";
    date = is_v4 ? query.get("X-Amz-Date") : "";
  }
  values.add("s3:authtype", type);
  values.add("s3:signatureversion", is_v4 ? "AWS4-HMAC-SHA256" : "AWS");
  std::optional<std::int64_t> signed_s = parse_compact_date(date);
  if (!signed_s) signed_s = parse_http_date(date);
  // A URL of version 2 does not say when it was signed, so it must not pass for a new one.
  values.add("s3:signatureage", std::to_string((facts.now.sec - signed_s.value_or(0)) * 1000));
  if (form == nullptr)
    values.add("s3:x-amz-content-sha256",
               headers.find("x-amz-content-sha256").value_or("UNSIGNED-PAYLOAD"));
}

void add_caller_values(const RequestFacts& facts, Fields& values) {
  const bool is_signed = !facts.key_name.empty();
  values.add("aws:currenttime", std::to_string(facts.now.sec));
  values.add("aws:epochtime", std::to_string(facts.now.sec));
  values.add("aws:securetransport", facts.is_https ? "true" : "false");
  values.add("aws:principaltype", is_signed ? "User" : "Anonymous");
  add_unless_empty(values, "aws:sourceip", facts.address);
  add_unless_empty(values, "aws:username", facts.key_name);
  add_unless_empty(values, "aws:userid", facts.key_name);
  add_unless_empty(values, "aws:referer", facts.request.headers.get("referer"));
  add_unless_empty(values, "aws:useragent", facts.request.headers.get("user-agent"));
  if (is_signed) add_signature_values(facts, values);
}

/// Returns nothing for a copy whose source has not been read yet.
std::optional<Fields> requested_tags(const RequestFacts& facts, const Fields& headers) {
  if (facts.operation == "CopyObject" && headers.get("x-amz-tagging-directive") != "REPLACE")
    return facts.copied_tags != nullptr ? std::optional(*facts.copied_tags) : std::nullopt;
  if (facts.operation == "PutObjectTagging")
    return tags_from_xml(facts.document, object_tags_max).value_or(Fields{});
  if (facts.form != nullptr && headers.has("tagging"))
    return tags_from_xml(headers.get("tagging"), object_tags_max).value_or(Fields{});
  return tags_from_header(headers.get("x-amz-tagging")).value_or(Fields{});
}

ObjectLock requested_lock(const RequestFacts& facts, const Fields& headers) {
  if (facts.operation == "PutObjectRetention")
    return {.retention = Retention::from_xml(facts.document, facts.now).value_or(std::nullopt)};
  if (facts.operation == "PutObjectLegalHold")
    return {.is_held = legal_hold_from_xml(facts.document).value_or(false)};
  return ObjectLock::from_headers(headers, facts.now).value_or(ObjectLock{});
}

void add_lock_values(const ObjectLock& lock, FileTime now, Fields& values) {
  if (lock.is_held) values.add("s3:object-lock-legal-hold", *lock.is_held ? "ON" : "OFF");
  if (!lock.retention) return;
  const std::int64_t until_s = lock.retention->until.sec;
  values.add("s3:object-lock-mode",
             lock.retention->mode == RetentionMode::governance ? "GOVERNANCE" : "COMPLIANCE");
  values.add("s3:object-lock-retain-until-date", std::to_string(until_s));
  values.add("s3:object-lock-remaining-retention-days",
             std::to_string((until_s - now.sec + units::day_s - 1) / units::day_s));
}

void add_object_values(const RequestFacts& facts, ConditionValues& all) {
  Fields& values = all.known;
  const Fields& headers = facts.form != nullptr ? *facts.form : facts.request.headers;
  add_unless_empty(values, "s3:x-amz-acl", lowercase(headers.get("x-amz-acl")));
  add_unless_empty(values, "s3:x-amz-server-side-encryption",
                   headers.get("x-amz-server-side-encryption"));
  if (!headers.get("x-amz-storage-class").empty())  // the gateway accepts no other class
    values.add("s3:x-amz-storage-class", "STANDARD");
  if (facts.operation == "CopyObject")
    add_unless_empty(values, "s3:x-amz-metadata-directive",
                     headers.get("x-amz-metadata-directive"));
  const std::optional<Fields> tags = requested_tags(facts, headers);
  if (!tags) all.open_scopes.push_back(KeyScope::tags);
  for (const Field& tag : tags.value_or(Fields{})) {
    values.add("s3:requestobjecttag/" + lowercase(tag.name), tag.value);
    values.add("s3:requestobjecttagkeys", tag.name);
  }
  add_lock_values(requested_lock(facts, headers), facts.now, values);
}

void add_upload_values(const RequestFacts& facts, ConditionValues& all) {
  const std::string_view operation = facts.operation;
  const Fields& headers = facts.request.headers;
  const bool is_part = operation == "UploadPart" || operation == "UploadPartCopy";
  const bool is_unfinished = is_part || operation == "CreateMultipartUpload";
  if (is_part || operation == "CompleteMultipartUpload")
    all.open_scopes = {KeyScope::attributes, KeyScope::tags, KeyScope::lock};
  else
    add_object_values(facts, all);
  if (is_unfinished) all.open_scopes.push_back(KeyScope::precondition);
  all.known.add("s3:objectcreationoperation", is_unfinished ? "false" : "true");
  if (operation != "CopyObject" && operation != "UploadPartCopy") return;
  if (const Result<CopySource> source = CopySource::parse(headers.get("x-amz-copy-source")))
    all.known.add("s3:x-amz-copy-source", source->bucket + '/' + source->key);
}

}  // namespace

const ConditionKey* ConditionKey::find(std::string_view name) {
  const std::string lower = lowercase(name);
  const auto* const row = std::ranges::find_if(condition_keys, [&](const ConditionKey& key) {
    if (!key.name.ends_with('/')) return lower == lowercase(key.name);
    return lower.size() > key.name.size() && lower.starts_with(lowercase(key.name));
  });
  return row == std::end(condition_keys) ? nullptr : row;
}

bool ConditionKey::occurs_in(std::string_view action) const {
  const std::string plain = without_version(action);
  const bool is_upload = action == "PutObject";
  switch (scope) {
    case KeyScope::any:
      return true;
    case KeyScope::listing:
      return is_listing_action(action);
    case KeyScope::version:
      return is_object_action(action) && !is_upload && !action.contains("Upload");
    case KeyScope::attributes:
      return is_upload ||
             (name == "s3:x-amz-acl" && plain.starts_with("Put") && plain.ends_with("Acl"));
    case KeyScope::tags:
      return is_upload || plain == "PutObjectTagging";
    case KeyScope::lock:
      return is_upload || action == "PutObjectRetention" || action == "PutObjectLegalHold";
    case KeyScope::precondition:
      return is_upload || (name == "s3:if-match" && plain == "DeleteObject");
    case KeyScope::upload:
      return is_upload;
  }
  return false;
}

ConditionValues condition_values(const RequestFacts& facts,
                                 std::optional<std::string_view> version_id) {
  ConditionValues all;
  const Request& request = facts.request;
  add_caller_values(facts, all.known);
  for (const std::string name : {"prefix", "delimiter", "max-keys"})
    if (const auto value = request.query.find(name)) all.known.add("s3:" + name, *value);
  if (version_id) all.known.add("s3:versionid", *version_id);
  if (facts.operation != "DeleteObjects")
    for (const std::string name : {"if-match", "if-none-match"})
      if (const auto value = request.headers.find(name)) all.known.add("s3:" + name, *value);
  if (request.method == "PUT" || request.method == "POST") add_upload_values(facts, all);
  return all;
}

}  // namespace ashlar::s3
