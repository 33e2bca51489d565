// Reads a LifecycleConfiguration. A condition that was skipped would make its rule delete more than
// was meant, so anything unknown refuses the whole document.
#include <fmt/core.h>

#include <algorithm>
#include <limits>
#include <set>

#include "core/text/units.h"
#include "xlators/protocol/s3/digest/digest.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/lifecycle/rules.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

constexpr std::int64_t rule_days_max = std::numeric_limits<std::int32_t>::max();

/// Returns nothing if the element is missing.
Result<std::optional<std::int64_t>> number_in(const XmlElement& parent, std::string_view name,
                                              std::int64_t low, std::int64_t high) {
  const std::optional<std::string_view> text = parent.word_of(name);
  if (!text) return std::nullopt;
  const std::optional<std::int64_t> number = parse_signed(*text);
  if (!number) return refuse(codes::malformed_xml, fmt::format("{} must be a number.", name));
  if (*number < low || *number > high)
    return refuse(codes::invalid_argument,
                  fmt::format("{} must be between {} and {}.", name, low, high));
  return number;
}

Result<std::int64_t> required_days(const XmlElement& parent, std::string_view name) {
  TRY(const std::optional<std::int64_t> days, number_in(parent, name, 1, rule_days_max));
  if (!days) return refuse(codes::malformed_xml, fmt::format("{} needs {}.", parent.name, name));
  return *days;
}

/// Adds the conditions that are children of a Filter or of its And.
Result<Void> add_conditions(const XmlElement& parent, RuleFilter& filter) {
  constexpr std::int64_t size_max = std::numeric_limits<std::int64_t>::max();
  if (const auto prefix = parent.text_of("Prefix")) filter.prefixes.emplace_back(*prefix);
  TRY(const auto lower, number_in(parent, "ObjectSizeGreaterThan", 0, size_max));
  TRY(const auto upper, number_in(parent, "ObjectSizeLessThan", 1, size_max));
  if (lower && upper && *lower >= *upper)
    return refuse(codes::invalid_argument,
                  "ObjectSizeGreaterThan must be below ObjectSizeLessThan.");
  if (lower) filter.greater_than.push_back(*lower);
  if (upper) filter.less_than.push_back(*upper);
  constexpr std::size_t filter_tags_max = 100;
  for (const XmlElement& tag : parent.children) {
    if (tag.name != "Tag") continue;
    TRY_VOID(tag.check_children({"Key", "Value"}));
    const std::string_view key = tag.text_of("Key").value_or("");
    if (key.empty() || tag.child("Value") == nullptr)
      return refuse(codes::malformed_xml, "Each Tag needs a Key and a Value.");
    if (filter.tags.has(key) || filter.tags.size() == filter_tags_max)
      return refuse(codes::invalid_request, "A filter has too many tags, or two with one key.");
    filter.tags.add(key, *tag.text_of("Value"));
  }
  return Void{};
}

Result<RuleFilter> read_filter(const XmlElement& rule) {
  const XmlElement* element = rule.child("Filter");
  if ((element == nullptr) == (rule.child("Prefix") == nullptr))
    return refuse(codes::malformed_xml,
                  "A Rule needs either a Filter or a Prefix. An empty Filter selects all objects.");
  RuleFilter filter;
  if (element == nullptr) {
    filter.prefixes.emplace_back(*rule.text_of("Prefix"));
    return filter;
  }
  const std::initializer_list<std::string_view> values{"Prefix", "ObjectSizeGreaterThan",
                                                       "ObjectSizeLessThan"};
  TRY_VOID(element->check_children(values, {"And", "Tag"}));
  TRY_VOID(add_conditions(*element, filter));
  if (const XmlElement* all = element->child("And")) {
    TRY_VOID(all->check_children(values, {}, {"Tag"}));
    if (all->children.empty()) return refuse(codes::malformed_xml, "And needs a condition.");
    TRY_VOID(add_conditions(*all, filter));
  }
  return filter;
}

Result<Void> read_expiration(const XmlElement& element, LifecycleRule& rule) {
  TRY_VOID(element.check_children(
      {"Days", "Date", "ExpiredObjectDeleteMarker", "ExpiredObjectAllVersions"}));
  TRY(rule.days, number_in(element, "Days", 1, rule_days_max));
  if (const auto text = element.word_of("Date")) {
    const std::optional<FileTime> date = parse_exact_iso_date(*text);
    if (!date || date->nsec != 0 || date->sec % units::day_s != 0)
      return refuse(codes::invalid_argument,
                    "A Date must be a midnight in UTC, such as 2030-01-31T00:00:00Z.");
    rule.date_s = date->sec;
  }
  const std::string_view markers = element.word_of("ExpiredObjectDeleteMarker").value_or("false");
  rule.expires_markers = markers == "true";
  const int count =
      int{rule.days.has_value()} + int{rule.date_s.has_value()} + int{rule.expires_markers};
  if (element.children.empty() || count > 1 || (!rule.expires_markers && markers != "false"))
    return refuse(codes::malformed_xml,
                  "An Expiration needs one of Days, Date and ExpiredObjectDeleteMarker.");
  const std::string_view all = element.word_of("ExpiredObjectAllVersions").value_or("false");
  rule.expires_all_versions = all == "true";
  if (rule.expires_all_versions ? !rule.days : all != "false")
    return refuse(codes::malformed_xml,
                  "ExpiredObjectAllVersions must be true or false, and true needs Days.");
  return Void{};
}

/// As at MinIO, a number of versions to keep needs no days.
Result<Void> read_old_expiration(const XmlElement& element, LifecycleRule& rule) {
  TRY_VOID(element.check_children({"NoncurrentDays", "NewerNoncurrentVersions"}));
  TRY(const auto kept, number_in(element, "NewerNoncurrentVersions", 0, 100));
  rule.old_versions_kept = kept.value_or(0);
  const bool keeps_some = rule.old_versions_kept > 0;
  TRY(const auto days, number_in(element, "NoncurrentDays", keeps_some ? 0 : 1, rule_days_max));
  if (!days && !keeps_some)
    return refuse(
        codes::malformed_xml,
        "NoncurrentVersionExpiration needs NoncurrentDays, or NewerNoncurrentVersions above 0.");
  rule.old_days = days.value_or(0);
  return Void{};
}

Result<Void> read_rule_actions(const XmlElement& element, LifecycleRule& rule) {
  const XmlElement* current = element.child("Expiration");
  const XmlElement* old = element.child("NoncurrentVersionExpiration");
  const XmlElement* uploads = element.child("AbortIncompleteMultipartUpload");
  if (current != nullptr) TRY_VOID(read_expiration(*current, rule));
  if (old != nullptr) TRY_VOID(read_old_expiration(*old, rule));
  if (uploads != nullptr) {
    TRY_VOID(uploads->check_children({"DaysAfterInitiation"}));
    TRY(rule.upload_days, required_days(*uploads, "DaysAfterInitiation"));
  }
  if (element.child("Transition") != nullptr ||
      element.child("NoncurrentVersionTransition") != nullptr)
    return unsupported("transitions. A rule of 'gluster volume class' can move objects instead");
  if (current == nullptr && old == nullptr && uploads == nullptr)
    return refuse(codes::invalid_request, "A Rule needs at least one action.");
  if ((rule.expires_markers || rule.upload_days) && !rule.filter.tests_only_key())
    return refuse(codes::invalid_request,
                  "A rule for delete markers or uploads can be filtered only by a prefix.");
  return Void{};
}

Result<LifecycleRule> read_rule(const XmlElement& element) {
  TRY_VOID(element.check_children(
      {"ID", "Prefix", "Status"},
      {"Filter", "Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload"},
      {"Transition", "NoncurrentVersionTransition"}));
  if (element.word_of("Status") != "Enabled" && element.word_of("Status") != "Disabled")
    return refuse(codes::malformed_xml, "The Status of a Rule must be Enabled or Disabled.");
  LifecycleRule rule{.id = std::string(element.text_of("ID").value_or(""))};
  if (utf8_length(rule.id) > 255U)
    return refuse(codes::invalid_argument, "The ID of a Rule may have at most 255 characters.");
  TRY(rule.filter, read_filter(element));
  TRY_VOID(read_rule_actions(element, rule));
  return rule;
}

/// The parser limits the depth of the tree, and so of this recursion.
void copy_element(XmlWriter& xml, const XmlElement& element) {
  if (element.children.empty()) return xml.text(element.name, element.text);
  xml.open(element.name);
  for (const XmlElement& child : element.children) copy_element(xml, child);
  xml.close();
}

}  // namespace

Result<Lifecycle> Lifecycle::parse(std::string_view document) {
  constexpr std::size_t rules_max = 1000, xml_bytes_max = 4 << 20;
  TRY(const XmlElement root, parse_xml(document, "LifecycleConfiguration"));
  TRY_VOID(root.check_children({}, {}, {"Rule"}));
  if (root.children.empty())
    return refuse(codes::malformed_xml, "A LifecycleConfiguration needs a Rule.");
  if (root.children.size() > rules_max)
    return refuse(codes::invalid_argument, "A bucket may have at most 1,000 rules.");
  const std::string digest = to_hex(digest_of(Algorithm::md5, document)).substr(0, 16);
  Lifecycle lifecycle;
  XmlWriter xml("LifecycleConfiguration");
  std::set<std::string> ids;
  for (const XmlElement& element : root.children) {
    TRY(LifecycleRule rule, read_rule(element).transform_error([&](const Error& error) {
      return refuse(code_of(error), fmt::format("The rule that begins in line {}: {}", element.line,
                                                message_of(error)))
          .error();
    }));
    if (rule.id.empty()) rule.id = fmt::format("{}-{}", digest, ids.size() + 1);
    if (!ids.insert(rule.id).second)
      return refuse(codes::invalid_argument, "Two rules have the same ID.");
    xml.open("Rule");
    xml.text("ID", rule.id);
    for (const XmlElement& child : element.children)
      if (child.name != "ID") copy_element(xml, child);
    xml.close();
    if (element.word_of("Status") == "Enabled") lifecycle.rules.push_back(std::move(rule));
  }
  lifecycle.xml = xml.finish();
  if (lifecycle.xml.size() > xml_bytes_max)
    return refuse(codes::invalid_argument, "The rules are too long.");
  return lifecycle;
}

}  // namespace ashlar::s3
