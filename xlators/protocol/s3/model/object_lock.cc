// Reads, prints and evaluates locks. The xattr has the form of a query string.
#include "xlators/protocol/s3/model/object_lock.h"

#include <fmt/core.h>

#include "core/text/units.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

constexpr std::string_view mode_header = "x-amz-object-lock-mode";
constexpr std::string_view until_header = "x-amz-object-lock-retain-until-date";
constexpr std::string_view hold_header = "x-amz-object-lock-legal-hold";
constexpr std::int64_t year_days = 365;

std::string_view mode_text(RetentionMode mode) {
  return mode == RetentionMode::governance ? "GOVERNANCE" : "COMPLIANCE";
}

/// malformed  the code for an unknown word, which differs between headers and XML
Result<RetentionMode> parse_retention_mode(std::string_view text, const Code& malformed) {
  for (const RetentionMode mode : {RetentionMode::governance, RetentionMode::compliance})
    if (text == mode_text(mode)) return mode;
  return refuse(malformed, "The mode of a retention must be GOVERNANCE or COMPLIANCE.");
}

Result<bool> parse_hold(std::string_view text, const Code& malformed) {
  if (text == "ON" || text == "OFF") return text == "ON";
  return refuse(malformed, "The status of a legal hold must be ON or OFF.");
}

/// now  the date must be later, unless this is missing
Result<std::optional<Retention>> parse_retention(std::optional<std::string_view> mode,
                                                 std::optional<std::string_view> date,
                                                 std::optional<FileTime> now,
                                                 const Code& malformed) {
  if (!mode && !date) return std::nullopt;
  Retention retention;
  if (mode) {
    TRY(retention.mode, parse_retention_mode(*mode, malformed));
  }
  if (!mode || !date)
    return refuse(codes::invalid_argument, "A retention needs both a mode and a date.");
  const std::optional<FileTime> until = parse_exact_iso_date(*date);
  if (!until)
    return refuse(malformed, "The date of a retention must have the form 2030-01-31T12:00:00Z.");
  if (now && *until <= *now)
    return refuse(codes::invalid_argument, "The date of a retention must be in the future.");
  retention.until = *until;
  return retention;
}

Result<ObjectLock> parse_lock(std::optional<std::string_view> mode,
                              std::optional<std::string_view> date,
                              std::optional<std::string_view> hold, std::optional<FileTime> now) {
  ObjectLock lock;
  TRY(lock.retention, parse_retention(mode, date, now, codes::invalid_argument));
  if (hold) {
    TRY(lock.is_held, parse_hold(*hold, codes::invalid_argument));
  }
  return lock;
}

Result<DefaultRetention> parse_default_retention(const XmlElement& element) {
  TRY_VOID(element.check_children({"Mode", "Days", "Years"}));
  const auto days = element.word_of("Days"), years = element.word_of("Years");
  const std::optional<std::int64_t> period = parse_signed(days.value_or(years.value_or("")));
  if (!period || (days && years))
    return refuse(codes::malformed_xml, "A DefaultRetention needs a number of Days or of Years.");
  TRY(const RetentionMode mode,
      parse_retention_mode(element.word_of("Mode").value_or(""), codes::malformed_xml));
  if (*period < 1 || *period > (years ? 100 : 100 * year_days))
    return refuse(codes::invalid_retention_period,
                  "A default retention must last between one day and 100 years.");
  return DefaultRetention{mode, *period, years.has_value()};
}

}  // namespace

Result<std::optional<Retention>> Retention::from_xml(std::string_view document, FileTime now) {
  TRY(const XmlElement root, parse_xml(document, "Retention"));
  TRY_VOID(root.check_children({"Mode", "RetainUntilDate"}));
  return parse_retention(root.word_of("Mode"), root.word_of("RetainUntilDate"), now,
                         codes::malformed_xml);
}

std::string Retention::to_xml() const {
  XmlWriter xml("Retention");
  xml.text("Mode", mode_text(mode));
  xml.text("RetainUntilDate", exact_iso_date(until));
  return xml.finish();
}

void Retention::add_to(Fields& headers) const {
  headers.add(mode_header, mode_text(mode));
  headers.add(until_header, exact_iso_date(until));
}

Result<bool> legal_hold_from_xml(std::string_view document) {
  TRY(const XmlElement root, parse_xml(document, "LegalHold"));
  TRY_VOID(root.check_children({"Status"}));
  return parse_hold(root.word_of("Status").value_or(""), codes::malformed_xml);
}

std::string legal_hold_to_xml(bool is_on) {
  XmlWriter xml("LegalHold");
  xml.text("Status", is_on ? "ON" : "OFF");
  return xml.finish();
}

void add_legal_hold(Fields& headers, bool is_on) { headers.add(hold_header, is_on ? "ON" : "OFF"); }

Result<std::optional<DefaultRetention>> DefaultRetention::from_xml(std::string_view document) {
  TRY(const XmlElement root, parse_xml(document, "ObjectLockConfiguration"));
  TRY_VOID(root.check_children({"ObjectLockEnabled"}, {"Rule"}));
  if (root.word_of("ObjectLockEnabled") != "Enabled")
    return refuse(codes::malformed_xml, "ObjectLockEnabled must be Enabled.");
  const XmlElement* rule = root.child("Rule");
  if (rule == nullptr) return std::nullopt;
  TRY_VOID(rule->check_children({}, {"DefaultRetention"}));
  if (rule->children.empty())
    return refuse(codes::malformed_xml, "A Rule needs a DefaultRetention.");
  TRY(const DefaultRetention retention, parse_default_retention(rule->children.front()));
  return retention;
}

std::string DefaultRetention::to_xml(const std::optional<DefaultRetention>& retention) {
  XmlWriter xml("ObjectLockConfiguration");
  xml.text("ObjectLockEnabled", "Enabled");
  if (retention) {
    xml.open("Rule");
    xml.open("DefaultRetention");
    xml.text("Mode", mode_text(retention->mode));
    xml.number(retention->is_in_years ? "Years" : "Days", retention->period);
  }
  return xml.finish();
}

Retention DefaultRetention::starting_at(FileTime now) const {
  // Some clients cannot read more than three digits of a fraction.
  const std::uint32_t whole_milliseconds_ns = now.nsec - now.nsec % 1'000'000;
  return {mode,
          {now.sec + period * (is_in_years ? year_days : 1) * units::day_s, whole_milliseconds_ns}};
}

Result<ObjectLock> ObjectLock::from_headers(const Fields& headers, FileTime now) {
  const auto unless_empty = [&](std::string_view name) -> std::optional<std::string_view> {
    if (headers.get(name).empty()) return {};
    return headers.get(name);
  };
  return parse_lock(unless_empty(mode_header), unless_empty(until_header),
                    unless_empty(hold_header), now);
}

ObjectLock ObjectLock::from_xattr(std::optional<std::string_view> xattr) {
  if (!xattr) return {};
  const Fields record = Fields::parse_query(*xattr).value_or(Fields{});
  const Result<ObjectLock> lock =
      parse_lock(record.find("mode"), record.find("until"), record.find("hold"), std::nullopt);
  // The comparison refuses a damaged name, which would otherwise drop its part of the lock.
  if (lock && lock->to_xattr() == *xattr) return *lock;
  return {Retention{RetentionMode::compliance, {end_of_9999_s}}, true};
}

std::optional<std::string> ObjectLock::to_xattr() const {
  if (!retention && !is_held) return {};
  Fields record;
  if (retention) {
    record.add("mode", mode_text(retention->mode));
    record.add("until", exact_iso_date(retention->until));
  }
  if (is_held) record.add("hold", *is_held ? "ON" : "OFF");
  record.add("version", "1");  // last, so that a value that was cut off is invalid
  return record.to_record();
}

Result<std::optional<std::int64_t>> ObjectLock::check_retention(
    const std::optional<Retention>& wanted, FileTime now, bool bypasses_governance) const {
  if (!retention) return std::nullopt;
  if (wanted && wanted->mode == retention->mode && wanted->until >= retention->until)
    return std::nullopt;
  const bool is_governance = retention->mode == RetentionMode::governance;
  if (is_governance && bypasses_governance) return std::nullopt;
  if (retention->until <= now) return retention->until.sec;
  return refuse(
      codes::access_denied,
      fmt::format(
          "The version is locked in the mode {} until {}.{}", mode_text(retention->mode),
          iso_date(retention->until.sec),
          is_governance ? " The bucket's owner can send x-amz-bypass-governance-retention." : ""));
}

Result<std::optional<std::int64_t>> ObjectLock::check_removal(FileTime now,
                                                              bool bypasses_governance) const {
  if (is_held.value_or(false)) return refuse(codes::access_denied, "The version has a legal hold.");
  return check_retention(std::nullopt, now, bypasses_governance);
}

}  // namespace ashlar::s3
