// source  Amazon's IAM User Guide, "IAM JSON policy elements: Condition operators"
#include "xlators/protocol/s3/policy/condition.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

using Comparison = PolicyCondition::Comparison;

struct ConditionOperator {
  std::string_view name;
  Comparison comparison;
  bool is_negated = false;
};

constexpr ConditionOperator condition_operators[] = {
    {"StringEquals", Comparison::equals},
    {"StringNotEquals", Comparison::equals, true},
    {"StringEqualsIgnoreCase", Comparison::equals_in_any_case},
    {"StringNotEqualsIgnoreCase", Comparison::equals_in_any_case, true},
    {"StringLike", Comparison::like},
    {"StringNotLike", Comparison::like, true},
    {"Bool", Comparison::boolean},
    {"IpAddress", Comparison::address},
    {"NotIpAddress", Comparison::address, true},
    {"Null", Comparison::null},
    {"NumericEquals", Comparison::same_number},
    {"NumericNotEquals", Comparison::same_number, true},
    {"NumericLessThan", Comparison::less},
    {"NumericLessThanEquals", Comparison::less_or_same},
    {"NumericGreaterThan", Comparison::greater},
    {"NumericGreaterThanEquals", Comparison::greater_or_same},
    {"DateEquals", Comparison::same_number},
    {"DateNotEquals", Comparison::same_number, true},
    {"DateLessThan", Comparison::less},
    {"DateLessThanEquals", Comparison::less_or_same},
    {"DateGreaterThan", Comparison::greater},
    {"DateGreaterThanEquals", Comparison::greater_or_same},
};

bool is_for_texts(Comparison comparison) { return comparison <= Comparison::like; }
bool is_for_numbers(Comparison comparison) { return comparison >= Comparison::same_number; }

/// Returns the operators that the key needs, or nothing if the comparison suits it.
std::optional<std::string_view> needed_operators(const ConditionKey& key, Comparison comparison,
                                                 bool compares_dates) {
  const auto unless = [&](bool suits, std::string_view operators) {
    return suits || comparison == Comparison::null ? std::nullopt : std::optional(operators);
  };
  switch (key.type) {
    case KeyType::text:
    case KeyType::texts:
      return unless(is_for_texts(comparison), "an operator such as StringEquals or StringLike");
    case KeyType::boolean:
      return unless(comparison == Comparison::boolean || is_for_texts(comparison), "Bool");
    case KeyType::number:
      return unless(
          comparison == Comparison::equals ||
              (is_for_numbers(comparison) && (!compares_dates || key.name == "aws:EpochTime")),
          "an operator such as NumericLessThan");
    case KeyType::date:
      return unless(compares_dates, "an operator such as DateLessThan");
    case KeyType::address:
      return unless(comparison == Comparison::address, "IpAddress or NotIpAddress");
  }
  return {};
}

std::optional<std::int64_t> policy_date(std::string_view text) {
  if (const std::optional<std::int64_t> seconds = parse_signed(text)) return seconds;
  const std::optional<FileTime> time = parse_exact_iso_date(
      text.contains('T') ? std::string(text) : std::string(text) + "T00:00:00Z");
  return time ? std::optional(time->sec) : std::nullopt;
}

}  // namespace

Result<PolicyCondition> PolicyCondition::parse(std::string_view operation, std::string_view key,
                                               std::span<const std::string> values) {
  PolicyCondition condition;
  TRY_VOID(condition.read_operator(operation));
  condition.key_ = ConditionKey::find(key);
  condition.name_ = lowercase(key);
  if (condition.key_ == nullptr)
    return bad_policy(key,
                      "is not a condition key that this gateway supports. The manual's page \"S3 "
                      "bucket policies\" lists the keys");
  if (const auto needed =
          needed_operators(*condition.key_, condition.comparison_, condition.compares_dates_))
    return bad_policy(key, fmt::format("needs {} instead of {}", *needed, operation));
  if (condition.key_->type == KeyType::texts && condition.quantifier_ == Quantifier::none &&
      condition.comparison_ != Comparison::null)
    return bad_policy(key, fmt::format("has several values, and needs ForAnyValue:{0} or "
                                       "ForAllValues:{0}",
                                       operation));
  // The request's number may have leading zeros.
  if (condition.key_->type == KeyType::number && condition.comparison_ == Comparison::equals)
    condition.comparison_ = Comparison::same_number;
  for (const std::string& text : values) TRY_VOID(condition.add_value(text));
  return condition;
}

Result<Void> PolicyCondition::read_operator(std::string_view operation) {
  constexpr std::string_view any = "ForAnyValue:", all = "ForAllValues:", optional = "IfExists";
  std::string_view name = operation;
  if (name.starts_with(any) || name.starts_with(all)) {
    quantifier_ = name.starts_with(any) ? Quantifier::any : Quantifier::all;
    name.remove_prefix(name.find(':') + 1);
  }
  is_optional_ = name.ends_with(optional);
  if (is_optional_) name.remove_suffix(optional.size());
  const auto* const row = std::ranges::find(condition_operators, name, &ConditionOperator::name);
  if (row == std::end(condition_operators) || (name == "Null" && name != operation))
    return bad_policy(operation,
                      "is not an operator that this gateway supports. It has Amazon's String, "
                      "Numeric and Date operators, Bool, IpAddress, NotIpAddress and Null");
  comparison_ = row->comparison;
  is_negated_ = row->is_negated;
  compares_dates_ = name.starts_with("Date");
  return Void{};
}

Result<Void> PolicyCondition::add_value(std::string_view text) {
  if (comparison_ == Comparison::address) {
    const std::optional<AddressRange> range = AddressRange::parse(text);
    if (!range) return bad_policy(text, "must be an IP address or a range such as 192.0.2.0/24");
    ranges_.push_back(*range);
    has_whole_range_ |= text.ends_with("/0");
    return Void{};
  }
  if (is_for_numbers(comparison_)) {
    const std::optional<std::int64_t> number =
        compares_dates_ ? policy_date(text) : parse_signed(text);
    if (!number)
      return bad_policy(text, compares_dates_ ? "must be a time such as 2030-01-31T12:00:00Z"
                                              : "must be a whole number");
    numbers_.push_back(*number);
    return Void{};
  }
  std::string value(text);
  if (comparison_ == Comparison::null || key_->type == KeyType::boolean) {
    value = lowercase(text);
    if (value != "true" && value != "false") return bad_policy(text, "must be true or false");
  }
  if (comparison_ == Comparison::equals_in_any_case && utf8_length(text) != text.size())
    return bad_policy(text, "is not ASCII, so its case cannot be ignored. List each spelling");
  if (name_ == "s3:x-amz-copy-source" && value.starts_with('/')) value.erase(0, 1);
  TRY(PolicyText parsed, PolicyText::parse(value, comparison_ == Comparison::like));
  texts_.push_back(std::move(parsed));
  return Void{};
}

bool PolicyCondition::matches_number(std::int64_t value) const {
  return std::ranges::any_of(numbers_, [&](std::int64_t bound) {
    if (value < bound)
      return comparison_ == Comparison::less || comparison_ == Comparison::less_or_same;
    if (value > bound)
      return comparison_ == Comparison::greater || comparison_ == Comparison::greater_or_same;
    return comparison_ != Comparison::less && comparison_ != Comparison::greater;
  });
}

bool PolicyCondition::matches(std::string_view value, const Fields& variables) const {
  if (comparison_ == Comparison::address)
    return std::ranges::any_of(ranges_,
                               [&](const AddressRange& range) { return range.contains(value); });
  if (is_for_numbers(comparison_)) {
    const std::optional<std::int64_t> number = parse_signed(value);
    return number && matches_number(*number);
  }
  return std::ranges::any_of(texts_, [&](const PolicyText& text) {
    if (comparison_ != Comparison::equals_in_any_case) return text.matches(value, variables);
    const std::optional<std::string> pattern = text.pattern_for(variables);
    return pattern && matches_pattern(lowercase(*pattern), lowercase(value));
  });
}

bool PolicyCondition::holds_without_key() const {
  if (comparison_ == Comparison::null) return matches("true", {});
  return is_optional_ || quantifier_ == Quantifier::all ||
         (quantifier_ == Quantifier::none && is_negated_);
}

// A client can add any parameter or header, so a key counts only with the actions that use it.
std::optional<bool> PolicyCondition::holds(std::string_view action,
                                           const ConditionValues& request) const {
  if (!key_->occurs_in(action)) return holds_without_key();
  if (std::ranges::contains(request.open_scopes, key_->scope)) return {};
  if (!request.known.has(name_)) return holds_without_key();
  if (comparison_ == Comparison::null) return matches("false", {});
  // Tags whose keys differ only in case give one condition key several values.
  const bool needs_all =
      quantifier_ == Quantifier::all || (quantifier_ == Quantifier::none && is_negated_);
  for (const Field& field : request.known)
    if (field.name == name_ && (matches(field.value, request.known) != is_negated_) != needs_all)
      return !needs_all;
  return needs_all;
}

bool PolicyCondition::limits_callers() const {
  if (is_negated_) return false;
  if (comparison_ == Comparison::address) return !has_whole_range_;
  return (name_ == "aws:username" || name_ == "aws:userid") && !holds_without_key();
}

}  // namespace ashlar::s3
