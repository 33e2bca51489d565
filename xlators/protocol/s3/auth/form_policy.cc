// Parses and evaluates the conditions of a form's policy.
#include "xlators/protocol/s3/auth/form_policy.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/json_reader.h"

namespace ashlar::s3 {
namespace {

using Json = nlohmann::json;

const std::string* json_text(const Json& value) { return value.get_ptr<const std::string*>(); }

std::optional<std::uint64_t> json_size(const Json& value) {
  if (const std::string* text = json_text(value)) return parse_number(*text);
  if (!value.is_number_unsigned()) return {};
  return *value.get_ptr<const Json::number_unsigned_t*>();
}

/// Adds {"FIELD": VALUE}, [OPERATOR, "$FIELD", VALUE] or ["content-length-range", MIN, MAX].
/// Returns false for anything else.
bool add_policy_condition(FormPolicy& policy, const Json& condition) {
  if (const auto* object = condition.get_ptr<const Json::object_t*>()) {
    if (object->size() != 1 || !object->begin()->second.is_string()) return false;
    policy.rules.push_back(
        {lowercase(object->begin()->first), *json_text(object->begin()->second)});
    return true;
  }
  const auto* words = condition.get_ptr<const Json::array_t*>();
  if (words == nullptr || words->size() != 3 || !words->front().is_string()) return false;
  const std::string operation = lowercase(*json_text(words->front()));
  if (operation == "content-length-range") {
    const std::optional<std::uint64_t> low = json_size((*words)[1]), high = json_size((*words)[2]);
    if (!low || !high) return false;
    policy.file_bytes_min = std::max(policy.file_bytes_min, *low);
    policy.file_bytes_max = std::min(policy.file_bytes_max, *high);
    return true;
  }
  const std::string *field = json_text((*words)[1]), *value = json_text((*words)[2]);
  if ((operation != "eq" && operation != "starts-with") || field == nullptr || value == nullptr ||
      !field->starts_with('$'))
    return false;
  policy.rules.push_back({lowercase(field->substr(1)), *value, operation == "starts-with"});
  return true;
}

bool is_satisfied(const FormPolicy::Rule& rule, std::string_view value) {
  if (!rule.is_prefix) return value == rule.value;
  if (rule.field != "content-type") return value.starts_with(rule.value);
  // A browser would use the last type of a list.
  return std::ranges::all_of(
      split(value, ','), [&](std::string_view type) { return trim(type).starts_with(rule.value); });
}

bool needs_no_condition(std::string_view field) {
  return field == "policy" || field == "signature" || field == "x-amz-signature" ||
         field == "awsaccesskeyid" || field.starts_with("x-amz-checksum-") ||
         field.starts_with("x-ignore-");
}

}  // namespace

Result<FormPolicy> FormPolicy::parse(std::string_view encoded) {
  std::string digits(encoded);
  std::erase_if(digits, [](char c) { return c == '\r' || c == '\n'; });
  TRY(const Json document, parse_json(from_base64(digits).value_or("null"), codes::invalid_policy));
  const auto* members = document.get_ptr<const Json::object_t*>();
  if (members == nullptr)
    return refuse(codes::invalid_policy, "The policy must be a JSON object in base64.");
  std::optional<std::int64_t> expiration_s;
  const Json::array_t* conditions = nullptr;
  for (const auto& [name, value] : *members) {
    if (name == "expiration" && value.is_string()) expiration_s = parse_iso_date(*json_text(value));
    if (name == "conditions") conditions = value.get_ptr<const Json::array_t*>();
  }
  if (!expiration_s || conditions == nullptr)
    return refuse(codes::invalid_policy,
                  "The policy needs a list of conditions, and an expiration such as "
                  "2030-01-31T12:00:00Z.");
  FormPolicy policy{.expiration_s = *expiration_s};
  for (std::size_t i = 0; i < conditions->size(); ++i)
    if (!add_policy_condition(policy, (*conditions)[i]))
      return refuse(codes::invalid_policy,
                    fmt::format("Condition {} of the policy is malformed.", i + 1));
  return policy;
}

Result<Void> FormPolicy::permits(const Fields& fields, std::int64_t now_s) const {
  if (now_s > expiration_s) return refuse(codes::access_denied, "The policy has expired.");
  for (const Rule& rule : rules)
    if (!is_satisfied(rule, fields.get(rule.field)))
      return refuse(codes::access_denied,
                    fmt::format("The field {} violates a condition of the policy.", rule.field));
  for (const Field& field : fields)
    if (!needs_no_condition(field.name) &&
        std::ranges::find(rules, field.name, &Rule::field) == rules.end())
      return refuse(codes::access_denied,
                    fmt::format("The policy has no condition for the field {}.", field.name));
  return Void{};
}

}  // namespace ashlar::s3
