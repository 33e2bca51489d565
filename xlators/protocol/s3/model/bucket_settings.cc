// Encodes and decodes the file .ashlar-s3/config, which has the form of a query string.
#include "xlators/protocol/s3/model/bucket_settings.h"

#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {
namespace {

/// Returns false if the field is damaged, or is a setting of a later release.
bool read_setting(const Field& field, BucketSettings& settings) {
  if (field.name == "policy") {
    Result<BucketPolicy> policy = BucketPolicy::parse(field.value, std::nullopt);
    if (policy) settings.policy = std::move(*policy);
    return policy.has_value();
  }
  if (field.name == "policy-bucket") {
    if (settings.policy) settings.policy->bucket_name = field.value;
    return settings.policy.has_value();
  }
  if (field.name == "versioning") {
    settings.versioning = parse_versioning(field.value).value_or(Versioning::never);
    return settings.has_versions();
  }
  if (field.name == "object-lock") {
    const auto retention = DefaultRetention::from_xml(field.value);
    if (retention) settings.default_retention = *retention;
    return retention.has_value();
  }
  if (field.name == "lifecycle") {
    Result<Lifecycle> lifecycle = Lifecycle::parse(field.value);
    if (lifecycle) settings.lifecycle = std::move(*lifecycle);
    return lifecycle.has_value();
  }
  if (field.name == "lifecycle-since") {
    settings.lifecycle_since_s = parse_signed(field.value).value_or(0);
    return true;
  }
  if (field.name == "transition-minimum") {
    settings.transition_minimum = field.value;
    return true;
  }
  return field.name == "bucket" || field.name == "version";
}

}  // namespace

std::string_view status_text(Versioning versioning) {
  if (versioning == Versioning::never) return "";
  return versioning == Versioning::enabled ? "Enabled" : "Suspended";
}

std::optional<Versioning> parse_versioning(std::string_view status) {
  for (const Versioning versioning : {Versioning::enabled, Versioning::suspended})
    if (status == status_text(versioning)) return versioning;
  return {};
}

BucketSettings BucketSettings::initial(const Gfid& gfid) {
  if (!locked_objects::is_marked(gfid)) return {};
  return {.versioning = Versioning::enabled, .has_object_lock = true};
}

std::string BucketSettings::encode(const Gfid& gfid) const {
  Fields record;
  record.add("bucket", gfid.text());
  if (policy) {
    record.add("policy", policy->text);
    record.add("policy-bucket", policy->bucket_name);
  }
  if (has_versions()) record.add("versioning", status_text(versioning));
  if (default_retention) record.add("object-lock", DefaultRetention::to_xml(default_retention));
  if (lifecycle) {
    record.add("lifecycle", lifecycle->xml);
    record.add("lifecycle-since", std::to_string(lifecycle_since_s));
    record.add("transition-minimum", transition_minimum);
  }
  record.add("version", "1");  // last, so that a text that was cut off is invalid
  return record.to_record();
}

std::optional<BucketSettings> BucketSettings::decode(std::string_view text, const Gfid& gfid) {
  const Fields record = Fields::parse_query(text).value_or(Fields{});
  const std::optional<Gfid> written_for = Gfid::parse(record.get("bucket"));
  if (record.get("version") != "1" || !written_for) return {};
  BucketSettings settings = initial(gfid);
  for (const Field& field : record)
    if (!read_setting(field, settings)) return {};
  if (*written_for != gfid) {
    settings.policy.reset();
    settings.default_retention.reset();
    settings.lifecycle.reset();
  }
  if (settings.has_object_lock && settings.versioning != Versioning::enabled) return {};
  return settings;
}

}  // namespace ashlar::s3
