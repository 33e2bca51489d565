// Reads the JSON of a bucket policy. An element that was skipped could widen an Allow or narrow a
// Deny, so anything unknown refuses the whole policy.
#include <fmt/core.h>

#include <algorithm>

#include "protocol/json/bytes.h"
#include "protocol/s3/access_key.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/policy/actions.h"
#include "xlators/protocol/s3/policy/bucket_policy.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

using JsonValue = nlohmann::json;
using PolicyTest = BucketPolicy::Test;

struct ConditionKind {
  std::string_view operation, key;  ///< The key is in lowercase.
  PolicyTest::Kind kind;
  bool is_negated = false;
};

constexpr ConditionKind condition_kinds[] = {
    {"Bool", "aws:securetransport", PolicyTest::Kind::secure_transport},
    {"IpAddress", "aws:sourceip", PolicyTest::Kind::source_ip},
    {"NotIpAddress", "aws:sourceip", PolicyTest::Kind::source_ip, true},
    {"StringEquals", "s3:prefix", PolicyTest::Kind::prefix_equals},
    {"StringNotEquals", "s3:prefix", PolicyTest::Kind::prefix_equals, true},
    {"StringLike", "s3:prefix", PolicyTest::Kind::prefix_like},
    {"StringNotLike", "s3:prefix", PolicyTest::Kind::prefix_like, true},
};

/// quoted  the part of the policy that is wrong
std::unexpected<Error> bad_policy(std::string_view quoted, std::string_view problem) {
  return refuse(codes::malformed_policy,
                fmt::format("'{}' in the policy {}.", quoted.substr(0, 200), problem));
}

/// Each member of an object has one colon outside the strings.
std::size_t members_in_text(std::string_view text) {
  std::size_t count = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\')
      ++i;
    else if (text[i] == '"')
      is_in_string = !is_in_string;
    else if (text[i] == ':' && !is_in_string)
      ++count;
  }
  return count;
}

/// The JSON library keeps only the last of two members with one name.
std::size_t members_in_document(const JsonValue& document) {
  std::size_t count = 0;
  for (std::vector<const JsonValue*> open{&document}; !open.empty();) {
    const JsonValue& value = *open.back();
    open.pop_back();
    if (value.is_object()) count += value.size();
    if (value.is_structured())
      for (const JsonValue& child : value) open.push_back(&child);
  }
  return count;
}

Result<const JsonValue::object_t*> members_of(std::string_view name, const JsonValue& value) {
  if (!value.is_object() || value.empty())
    return bad_policy(name, "must be an object with members");
  return value.get_ptr<const JsonValue::object_t*>();
}

/// A single value stands for a list of one.
Result<std::vector<const JsonValue*>> items_of(std::string_view name, const JsonValue& value) {
  if (!value.is_array()) return std::vector{&value};
  if (value.empty()) return bad_policy(name, "must not be an empty list");
  std::vector<const JsonValue*> items;
  items.reserve(value.size());
  for (const JsonValue& item : value) items.push_back(&item);
  return items;
}

Result<std::vector<std::string>> texts_of(std::string_view name, const JsonValue& value) {
  TRY(const std::vector<const JsonValue*> items, items_of(name, value));
  std::vector<std::string> texts;
  for (const JsonValue* item : items) {
    if (item->is_boolean())
      texts.emplace_back(*item->get_ptr<const bool*>() ? "true" : "false");
    else if (item->is_string())
      texts.push_back(*item->get_ptr<const std::string*>());
    else
      return bad_policy(name, "must be a string or a list of strings");
    if (texts.back().contains("${"))
      return bad_policy(texts.back(), "has a variable, which this gateway does not support");
  }
  return texts;
}

/// Returns the name in arn:aws:iam::ACCOUNT:user/NAME.
Result<std::string> key_name_in(std::string_view principal) {
  constexpr std::string_view start = "arn:aws:iam::", middle = ":user/";
  const std::size_t colon = principal.find(':', start.size());
  if (principal.starts_with(start) && colon != principal.npos &&
      principal.substr(colon).starts_with(middle) &&
      is_key_name(principal.substr(colon + middle.size())))
    return std::string(principal.substr(colon + middle.size()));
  return bad_policy(principal, "must be * or have the form arn:aws:iam:::user/KEY-NAME");
}

Result<Void> read_principals(const JsonValue& value, BucketPolicy::Statement& statement) {
  statement.is_for_everybody = value == "*";
  if (statement.is_for_everybody) return Void{};
  if (!value.is_object() || value.size() != 1 || !value.contains("AWS"))
    return bad_policy("Principal", "must be * or an object with the one member AWS");
  TRY(const std::vector<std::string> principals, texts_of("AWS", value.front()));
  for (const std::string& principal : principals) {
    if (principal == "*") {
      statement.is_for_everybody = true;
    } else {
      TRY(std::string name, key_name_in(principal));
      statement.key_names.push_back(std::move(name));
    }
  }
  return Void{};
}

Result<std::vector<std::string>> read_actions(const JsonValue& value) {
  TRY(std::vector<std::string> patterns, texts_of("Action", value));
  for (std::string& pattern : patterns) {
    std::string lower = lowercase(pattern);
    const auto is_matched = [&](std::string_view action) {
      return matches_pattern(lower, "s3:" + lowercase(action));
    };
    if (std::ranges::none_of(known_actions(), is_matched))
      return bad_policy(pattern, "matches no action of S3");
    pattern = std::move(lower);
  }
  return patterns;
}

Result<std::vector<std::string>> read_resources(const JsonValue& value,
                                                std::optional<std::string_view> bucket) {
  TRY(std::vector<std::string> patterns, texts_of("Resource", value));
  if (!bucket) return patterns;
  const std::string own = fmt::format("{}{}", resource_prefix, *bucket), objects = own + '/';
  for (const std::string& pattern : patterns)
    if (!matches_pattern(pattern, own) && !matches_below(pattern, objects))
      return bad_policy(pattern, fmt::format("matches neither {} nor its objects", own));
  return patterns;
}

Result<PolicyTest> read_test(std::string_view operation, std::string_view key,
                             const JsonValue& value) {
  const auto* const row = std::ranges::find_if(condition_kinds, [&](const ConditionKind& one) {
    return one.operation == operation && one.key == lowercase(key);
  });
  if (row == std::end(condition_kinds))
    return bad_policy(fmt::format("{} {}", operation, key),
                      "is not supported. The conditions are Bool on aws:SecureTransport, "
                      "[Not]IpAddress on aws:SourceIp, and String[Not]Equals and String[Not]Like "
                      "on s3:prefix");
  PolicyTest test{.kind = row->kind, .is_negated = row->is_negated};
  TRY(test.values, texts_of(key, value));
  for (std::string& text : test.values) {
    if (test.kind == PolicyTest::Kind::secure_transport) {
      text = lowercase(text);
      if (text != "true" && text != "false") return bad_policy(text, "must be true or false");
    } else if (test.kind == PolicyTest::Kind::source_ip) {
      const std::optional<AddressRange> range = AddressRange::parse(text);
      if (!range) return bad_policy(text, "must be an IP address or a range such as 192.0.2.0/24");
      test.ranges.push_back(*range);
    }
  }
  return test;
}

Result<std::vector<PolicyTest>> read_tests(const JsonValue& value) {
  if (!value.is_object()) return bad_policy("Condition", "must be an object");
  std::vector<PolicyTest> tests;
  for (const auto& [operation, operands] : *value.get_ptr<const JsonValue::object_t*>()) {
    TRY(const JsonValue::object_t* keys, members_of(operation, operands));
    for (const auto& [key, values] : *keys) {
      TRY(PolicyTest test, read_test(operation, key, values));
      tests.push_back(std::move(test));
    }
  }
  return tests;
}

Result<BucketPolicy::Statement> read_statement(const JsonValue& value,
                                               std::optional<std::string_view> bucket) {
  TRY(const JsonValue::object_t* members, members_of("Statement", value));
  BucketPolicy::Statement statement;
  for (const auto& [name, member] : *members) {
    if (name == "Effect") {
      statement.allows = member == "Allow";
      if (!statement.allows && member != "Deny") return bad_policy(name, "must be Allow or Deny");
    } else if (name == "Principal") {
      TRY_VOID(read_principals(member, statement));
    } else if (name == "Action") {
      TRY(statement.actions, read_actions(member));
    } else if (name == "Resource") {
      TRY(statement.resources, read_resources(member, bucket));
    } else if (name == "Condition") {
      TRY(statement.tests, read_tests(member));
    } else if (name != "Sid" || !member.is_string()) {
      return bad_policy(name, "is not supported in a statement");
    }
  }
  for (const char* name : {"Effect", "Principal", "Action", "Resource"})
    if (!members->contains(name)) return bad_policy(name, "is missing from a statement");
  return statement;
}

}  // namespace

Result<BucketPolicy> BucketPolicy::parse(std::string_view text,
                                         std::optional<std::string_view> bucket) {
  if (text.size() > bytes_max)
    return refuse(codes::malformed_policy, "A policy may have at most 20 KiB.");
  const JsonValue document = json_bytes::parse(text);
  // The JSON library takes a NUL for the end of the text.
  if (!document.is_object() || text.contains('\0') || !document.contains("Statement"))
    return refuse(codes::malformed_policy, "A policy must be a JSON object with a Statement.");
  if (members_in_text(text) != members_in_document(document))
    return refuse(codes::malformed_policy, "An object in the policy has two members of one name.");
  BucketPolicy policy{.text = std::string(text)};
  for (const auto& [name, member] : *document.get_ptr<const JsonValue::object_t*>()) {
    if (name == "Statement") {
      TRY(const std::vector<const JsonValue*> items, items_of(name, member));
      for (const JsonValue* item : items) {
        TRY(Statement statement, read_statement(*item, bucket));
        policy.statements.push_back(std::move(statement));
      }
    } else if (name == "Version") {
      if (member != "2012-10-17" && member != "2008-10-17")
        return bad_policy(name, "must be 2012-10-17 or 2008-10-17");
    } else if (name != "Id" || !member.is_string()) {
      return bad_policy(name, "is not supported");
    }
  }
  return policy;
}

}  // namespace ashlar::s3
