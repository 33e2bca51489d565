// The tables of S3's subresources, and of the headers that ask for a missing feature.
#include "xlators/protocol/s3/operations/unsupported.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

#include "core/check.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/store/visibility.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

struct Subresource {
  std::string_view name;
  std::string_view missing_feature = {};  ///< Empty if the gateway has operations for it.
  /// The code of the error with which S3 reports that a bucket has no such configuration.
  std::string_view absence_code = {};
  /// The policy actions for such a configuration are this word after "Get" and after "Put".
  std::string_view action_noun = {};
};

constexpr Subresource subresources[] = {
    {"abac", "attribute-based access control"},
    {"accelerate", "transfer acceleration"},
    {"acl"},
    {"analytics", "analytics"},
    {"annotation", "annotations"},
    {"append", "appends"},
    {"attributes"},
    {"cors"},
    {"default-storage-class", "storage classes"},
    {"delete"},
    {"encryption", "server-side encryption", "ServerSideEncryptionConfigurationNotFoundError",
     "EncryptionConfiguration"},
    {"intelligent-tiering", "storage classes"},
    {"inventory", "inventories"},
    {"legal-hold"},
    {"lifecycle"},
    {"list-type"},
    {"location"},
    {"logging", "access logs"},
    {"metadataAnnotationTable", "metadata tables"},
    {"metadataConfiguration", "metadata tables"},
    {"metadataInventoryTable", "metadata tables"},
    {"metadataJournalTable", "metadata tables"},
    {"metadataTable", "metadata tables"},
    {"metrics", "metrics of buckets"},
    {"notification", "notifications"},
    {"object-lock"},
    {"ownershipControls", "ownership controls", "OwnershipControlsNotFoundError",
     "BucketOwnershipControls"},
    {"policy"},
    {"policyStatus"},
    {"publicAccessBlock", "blocks on public access", "NoSuchPublicAccessBlockConfiguration",
     "BucketPublicAccessBlock"},
    {"renameObject", "RenameObject"},
    {"replication", "replication rules", "ReplicationConfigurationNotFoundError",
     "ReplicationConfiguration"},
    {"requestPayment", "payment by requesters"},
    {"restore", "storage classes"},
    {"retention"},
    {"select", "Select"},
    {"select-type", "Select"},
    {"session", "sessions"},
    {"tagging"},
    {"torrent", "torrents"},
    {"uploadId"},
    {"uploads"},
    {"versioning"},
    {"versions"},
    {"website", "websites", "NoSuchWebsiteConfiguration", "BucketWebsite"},
};

struct FeatureHeader {
  std::string_view prefix;
  std::string_view missing_feature;
  /// The values that ask for what the gateway does anyway, in lowercase and separated by commas.
  std::string_view harmless_values = {};
  /// The operation that does have the feature, if there is one.
  std::optional<std::string_view> supported_by = {};
};

constexpr FeatureHeader feature_headers[] = {
    {"x-amz-copy-source-server-side-encryption", "server-side encryption"},
    {"x-amz-grant-", "grants"},
    {"x-amz-if-match-initiated-time", "conditions on the age of an upload"},
    {"x-amz-if-match-", "this condition except in DeleteObject", "", "DeleteObject"},
    {"x-amz-mfa", "multi-factor authentication"},
    {"x-amz-object-lock-event-hold", "event holds"},
    {"x-amz-object-ownership", "ownership controls", "objectwriter"},
    {"x-amz-rename-source", "RenameObject"},
    {"x-amz-security-token", "the temporary credentials of STS"},
    {"x-amz-server-side-encryption", "server-side encryption"},
    {"x-amz-storage-class", "storage classes other than STANDARD", "standard"},
    {"x-amz-website-redirect-location", "websites"},
    {"x-amz-write-offset-bytes", "appends"},
};

Result<Void> check_public_read(const Exchange& exchange, std::string_view key) {
  const std::string& name = exchange.request.bucket;
  const Result<Bucket> found =
      Bucket::find(exchange.shared.files_of(nullptr), name, {keys::acl_default});
  const Result<Bucket> configured = found ? load_settings(*found) : found;
  if (!configured && code_of(configured.error()).status >= 500)
    return std::unexpected(configured.error());
  const auto verdict =
      configured ? verdict_on_public_read(*configured, key) : BucketPolicy::Verdict::none;
  if (verdict == BucketPolicy::Verdict::allow) return Void{};
  if (verdict == BucketPolicy::Verdict::deny || !exchange.settings->is_public(name))
    return unsupported(
        "the ACL public-read in a private bucket. Let the bucket's policy allow everybody to read, "
        "add the bucket to the volume option s3.public-buckets, or send no x-amz-acl");
  TRY(const Bucket bucket, Result<Bucket>(configured));
  Result<bool> is_readable = false;
  if (key.empty()) {
    is_readable = bucket.files().permits(bucket.node().inode, R_OK | X_OK);
  } else {
    TRY(const Key parsed, Key::parse(key));
    is_readable = may_read_after_upload(bucket, parsed);
  }
  if (!is_readable) return std::unexpected(is_readable.error());
  if (*is_readable) return Void{};
  return unsupported(
      "the ACL public-read where permissions keep other users out. The bucket is in "
      "s3.public-buckets, so change the modes through a mount");
}

Result<Void> check_canned_acl(const Exchange& exchange, std::string_view key,
                              const std::string& name) {
  constexpr std::string_view unsupported_names[] = {"authenticated-read", "aws-exec-read",
                                                    "bucket-owner-read", "log-delivery-write",
                                                    "public-read-write"};
  if (name.empty() || name == "private" || name == "bucket-owner-full-control") return Void{};
  if (name == "public-read") return check_public_read(exchange, key);
  if (std::ranges::count(unsupported_names, name) != 0)
    return unsupported("this canned ACL (x-amz-acl)");
  return refuse(codes::invalid_argument,
                "x-amz-acl is not the name of a canned ACL. This gateway accepts private, "
                "bucket-owner-full-control and public-read.");
}

/// AES256 asks for encryption at rest with keys that the server manages.
Result<Void> check_encryption(Exchange& exchange, const Field& header) {
  if (header.value != "AES256" || !exchange.settings->is_encrypted)
    return unsupported(
        "server-side encryption (x-amz-server-side-encryption), except AES256 on a volume with "
        "storage.require-encryption");
  exchange.response.headers.set(header.name, header.value);
  return Void{};
}

/// A new operation of S3 has a new parameter without a value. These may merely be empty.
bool may_be_empty(const std::string& name) {
  constexpr std::string_view names[] = {
      "versionid", "partnumber", "cache-control", "expires", "signature", "awsaccesskeyid", ""};
  return std::ranges::contains(names, name) || name.starts_with("x-") ||
         name.starts_with("content-");
}

bool is_unknown_lock_header(std::string_view name) {
  constexpr std::string_view known[] = {
      "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date",
      "x-amz-object-lock-legal-hold", "x-amz-bucket-object-lock-enabled",
      "x-amz-bucket-object-lock-token"};
  return (name.starts_with("x-amz-object-lock") || name.starts_with("x-amz-bucket-object-lock")) &&
         !std::ranges::contains(known, name);
}

const Subresource& absent_configuration_in(const Fields& query) {
  const auto* const row = std::ranges::find_if(subresources, [&](const Subresource& one) {
    return !one.absence_code.empty() && query.has(one.name);
  });
  check(row != std::end(subresources), "subresource_of has found a configuration in the query");
  return *row;
}

}  // namespace

Result<std::string_view> subresource_of(const Request& request) {
  const bool may_ask_for_absence =
      request.key.empty() && (request.method == "GET" || request.method == "DELETE");
  const bool is_change = request.method == "PUT" || request.method == "DELETE";
  std::string_view chosen;
  bool is_ambiguous = false;
  for (const Field& parameter : request.query) {
    const auto* const row = std::ranges::find(subresources, parameter.name, &Subresource::name);
    if (row == std::end(subresources)) {
      if (is_change && parameter.value.empty() && !may_be_empty(lowercase(parameter.name)))
        return unsupported(fmt::format("the operation ?{}", parameter.name.substr(0, 100)));
      continue;
    }
    const bool is_absent = may_ask_for_absence && !row->absence_code.empty();
    if (!row->missing_feature.empty() && !is_absent)
      return unsupported(fmt::format("{} (?{})", row->missing_feature, row->name));
    const std::string_view name = is_absent ? absent_configuration : row->name;
    is_ambiguous |= !chosen.empty() && chosen != name;
    chosen = name;
  }
  if (is_ambiguous)
    return refuse(codes::invalid_argument, "The query selects more than one operation.");
  return chosen;
}

std::unexpected<Error> configuration_not_found(const Fields& query) {
  const Subresource& row = absent_configuration_in(query);
  return refuse(
      {row.absence_code, 404},
      fmt::format("The bucket has no such configuration, because this gateway does not support {}.",
                  row.missing_feature));
}

std::string configuration_action(const Request& request) {
  return fmt::format("{}{}", request.method == "GET" ? "Get" : "Put",
                     absent_configuration_in(request.query).action_noun);
}

Result<Void> check_headers_supported(Exchange& exchange, const Fields& headers,
                                     std::string_view key, std::string_view operation) {
  TRY_VOID(check_canned_acl(exchange, key, lowercase(headers.get("x-amz-acl"))));
  for (const Field& header : headers) {
    if (!header.name.starts_with("x-amz-") || header.value.empty()) continue;
    if (header.name == "x-amz-server-side-encryption") {
      TRY_VOID(check_encryption(exchange, header));
      continue;
    }
    for (const FeatureHeader& row : feature_headers)
      if (header.name.starts_with(row.prefix) && row.supported_by != operation &&
          std::ranges::count(list_items(row.harmless_values), lowercase(header.value)) == 0)
        return unsupported(fmt::format("{} ({})", row.missing_feature, header.name));
    if (is_unknown_lock_header(header.name))
      return unsupported(fmt::format("this kind of object lock ({})", header.name));
  }
  return Void{};
}

Result<Void> check_no_ignored_protection(const Fields& ignored, const Fields& used) {
  for (const Field& field : ignored) {
    const std::string name = lowercase(field.name);
    const bool protects = name.starts_with("x-amz-object-lock") ||
                          name.starts_with("x-amz-bucket-object-lock") ||
                          name.starts_with("x-amz-server-side-encryption");
    if (protects && !field.value.empty() && used.find(name) != field.value)
      return unsupported(fmt::format(
          "{} in this place. Send it as a header, as a field of a form, or in a presigned URL",
          name.substr(0, 100)));
  }
  return Void{};
}

// A bucket may be called "minio", and have keys below "admin/".
Result<Void> check_not_administration(const Exchange& exchange) {
  const Request& request = exchange.request;
  if (request.bucket != "minio" || !request.key.starts_with("admin/")) return Void{};
  if (!request.headers.get("user-agent").contains("madmin")) {
    const Result<Bucket> bucket = Bucket::find(exchange.files().housekeeping(), request.bucket);
    if (bucket || code_of(bucket.error()) != codes::no_such_bucket) return Void{};
  }
  return unsupported(
      "MinIO's administration API. Manage keys with 'gluster volume s3' on a server, and give them "
      "rights with bucket policies");
}

}  // namespace ashlar::s3
