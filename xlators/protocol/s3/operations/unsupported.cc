// The tables of S3's subresources, and of the headers that ask for a missing feature.
#include "xlators/protocol/s3/operations/unsupported.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

struct Subresource {
  std::string_view name;
  std::string_view missing_feature = {};  ///< Empty if the gateway has operations for it.
};

constexpr Subresource subresources[] = {
    {"abac", "attribute-based access control"},
    {"accelerate", "transfer acceleration"},
    {"acl"},
    {"analytics", "analytics"},
    {"annotation", "annotations"},
    {"append", "appends"},
    {"attributes", "GetObjectAttributes"},
    {"cors"},
    {"delete"},
    {"encryption", "server-side encryption"},
    {"intelligent-tiering", "storage classes"},
    {"inventory", "inventories"},
    {"legal-hold", "object lock"},
    {"lifecycle", "lifecycle rules"},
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
    {"object-lock", "object lock"},
    {"ownershipControls", "ownership controls"},
    {"policy", "bucket policies"},
    {"policyStatus", "bucket policies"},
    {"publicAccessBlock", "blocks on public access"},
    {"renameObject", "RenameObject"},
    {"replication", "replication rules"},
    {"requestPayment", "payment by requesters"},
    {"restore", "storage classes"},
    {"retention", "object lock"},
    {"select", "Select"},
    {"select-type", "Select"},
    {"session", "sessions"},
    {"tagging"},
    {"torrent", "torrents"},
    {"uploadId"},
    {"uploads"},
    {"versioning"},
    {"versions"},
    {"website", "websites"},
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
    {"x-amz-acl", "this canned ACL", "private,bucket-owner-full-control"},
    {"x-amz-bucket-object-lock-enabled", "object lock", "false"},
    {"x-amz-copy-source-server-side-encryption", "server-side encryption"},
    {"x-amz-grant-", "grants"},
    {"x-amz-if-match-initiated-time", "conditions on the age of an upload"},
    {"x-amz-if-match-", "this condition except in DeleteObject", "", "DeleteObject"},
    {"x-amz-mfa", "multi-factor authentication"},
    {"x-amz-object-lock-", "object lock"},
    {"x-amz-object-ownership", "ownership controls", "objectwriter"},
    {"x-amz-rename-source", "RenameObject"},
    {"x-amz-security-token", "the temporary credentials of STS"},
    {"x-amz-server-side-encryption", "server-side encryption"},
    {"x-amz-storage-class", "storage classes other than STANDARD", "standard"},
    {"x-amz-website-redirect-location", "websites"},
    {"x-amz-write-offset-bytes", "appends"},
};

Result<Void> check_canned_acl(std::string_view name) {
  constexpr std::string_view names[] = {
      "authenticated-read", "aws-exec-read",      "bucket-owner-full-control",
      "bucket-owner-read",  "log-delivery-write", "private",
      "public-read",        "public-read-write"};
  if (name.empty() || std::ranges::count(names, lowercase(name)) != 0) return Void{};
  return refuse(codes::invalid_argument,
                "x-amz-acl is not the name of a canned ACL. This gateway accepts private and "
                "bucket-owner-full-control.");
}

}  // namespace

Result<std::string_view> subresource_of(const Fields& query) {
  std::string_view chosen;
  bool is_ambiguous = false;
  for (const Field& parameter : query) {
    const auto* const row = std::ranges::find(subresources, parameter.name, &Subresource::name);
    if (row == std::end(subresources)) continue;
    if (!row->missing_feature.empty())
      return unsupported(fmt::format("{} (?{})", row->missing_feature, row->name));
    is_ambiguous |= !chosen.empty() && chosen != row->name;
    chosen = row->name;
  }
  if (is_ambiguous)
    return refuse(codes::invalid_argument, "The query selects more than one operation.");
  return chosen;
}

Result<Void> check_headers_supported(const Fields& headers, std::string_view operation) {
  TRY_VOID(check_canned_acl(headers.get("x-amz-acl")));
  for (const Field& header : headers) {
    if (!header.name.starts_with("x-amz-") || header.value.empty()) continue;
    for (const FeatureHeader& row : feature_headers)
      if (header.name.starts_with(row.prefix) && row.supported_by != operation &&
          std::ranges::count(list_items(row.harmless_values), lowercase(header.value)) == 0)
        return unsupported(fmt::format("{} ({})", row.missing_feature, header.name));
  }
  return Void{};
}

}  // namespace ashlar::s3
