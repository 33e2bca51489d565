// GetBucketVersioning and PutBucketVersioning.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/versions/history_directory.h"

namespace ashlar::s3 {
namespace {

/// Returns nothing if the document leaves the state as it is.
Result<std::optional<Versioning>> requested_versioning(std::string_view document) {
  TRY(const XmlElement root, parse_xml(document, "VersioningConfiguration"));
  TRY_VOID(root.check_children({"Status", "MfaDelete", "MFADelete"}));
  for (const std::string_view name : {"MfaDelete", "MFADelete"})
    if (const std::string_view mfa = root.word_of(name).value_or("");
        !mfa.empty() && mfa != "Disabled")
      return unsupported("multi-factor authentication (MfaDelete)");
  const std::optional<std::string_view> status = root.word_of("Status");
  const std::optional<Versioning> versioning = parse_versioning(status.value_or(""));
  if (status && !versioning)
    return refuse(codes::malformed_xml, "The Status must be Enabled or Suspended.");
  return versioning;
}

}  // namespace

Result<Void> get_bucket_versioning(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.readable_bucket());
  XmlWriter xml("VersioningConfiguration");
  if (bucket.settings().has_versions())
    xml.text("Status", status_text(bucket.settings().versioning));
  return exchange.response.send_xml(xml.finish());
}

Result<Void> put_bucket_versioning(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  TRY(const std::optional<Versioning> versioning, requested_versioning(exchange.document));
  if (!versioning) return exchange.response.send_empty(200);
  if (bucket.settings().has_object_lock && *versioning != Versioning::enabled)
    return refuse(codes::invalid_bucket_state,
                  "The bucket has object lock, so its versioning cannot be suspended.");
  if (exchange.settings->is_worm || exchange.settings->has_file_level_worm)
    return unsupported("versioning on a volume with features.worm or features.worm-file-level");
  TRY_VOID(change_settings(bucket, [&](BucketSettings& settings) {
    settings.versioning = *versioning;
    return Void{};
  }));
  TRY_VOID(ensure_old_directory(bucket));
  return exchange.response.send_empty(200);
}

}  // namespace ashlar::s3
