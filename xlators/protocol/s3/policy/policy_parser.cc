// Reads the JSON of a bucket policy. An element that was skipped could widen an Allow or narrow a
// Deny, so anything unknown refuses the whole policy.
#include <fmt/core.h>

#include <algorithm>

#include "protocol/s3/access_key.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/policy/actions.h"
#include "xlators/protocol/s3/policy/bucket_policy.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/json_reader.h"

namespace ashlar::s3 {
namespace {

using JsonValue = nlohmann::json;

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
    if (item->is_boolean() || item->is_number())
      texts.push_back(item->dump());
    else if (item->is_string())
      texts.push_back(*item->get_ptr<const std::string*>());
    else
      return bad_policy(name, "must be a string or a list of strings");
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

Result<Void> read_principals(std::string_view element, const JsonValue& value,
                             BucketPolicy::Statement& statement) {
  statement.is_for_everybody = value == "*";
  if (statement.is_for_everybody) return Void{};
  if (!value.is_object() || value.size() != 1 || !value.contains("AWS"))
    return bad_policy(element, "must be * or an object with the one member AWS");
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

/// Returns each action, after the text that a pattern in lowercase must match.
std::vector<std::pair<std::string, std::string_view>> spelled_actions() {
  std::vector<std::pair<std::string, std::string_view>> all;
  for (const std::span<const std::string_view> list : {bucket_actions(), object_actions()})
    for (const std::string_view action : list) all.emplace_back("s3:" + lowercase(action), action);
  return all;
}

/// The statement has its conditions already.
Result<Void> read_actions(std::string_view name, const JsonValue& value,
                          BucketPolicy::Statement& statement) {
  TRY(const std::vector<std::string> texts, texts_of(name, value));
  const auto all = spelled_actions();
  std::set<std::string_view, std::less<>> named;
  for (const std::string& text : texts) {
    BucketPolicy::ActionPattern pattern{.text = text};
    const std::string lower = lowercase(text);
    for (const auto& [spelling, action] : all)
      if (matches_pattern(lower, spelling)) pattern.matches.push_back(action);
    if (pattern.matches.empty()) return bad_policy(text, "matches no action of S3");
    named.insert(pattern.matches.begin(), pattern.matches.end());
    statement.action_patterns.push_back(std::move(pattern));
  }
  // At MinIO, a request for a version has the plain action, and only s3:versionid tells them apart.
  const bool tests_version = std::ranges::any_of(statement.conditions, [](const auto& condition) {
    return condition.key().scope == KeyScope::version;
  });
  for (const auto& [spelling, action] : all) {
    const bool is_named =
        named.contains(action) || (action == "HeadBucket" && named.contains("ListBucket")) ||
        (tests_version && is_object_action(action) && named.contains(without_version(action)));
    if (is_named != statement.excludes_actions) statement.actions.insert(action);
  }
  return Void{};
}

Result<std::vector<PolicyText>> read_resources(std::string_view name, const JsonValue& value) {
  TRY(const std::vector<std::string> texts, texts_of(name, value));
  std::vector<PolicyText> resources;
  for (const std::string& text : texts) {
    TRY(PolicyText resource, PolicyText::parse(text, true));
    resources.push_back(std::move(resource));
  }
  return resources;
}

Result<std::vector<PolicyCondition>> read_conditions(const JsonValue& value) {
  if (!value.is_object()) return bad_policy("Condition", "must be an object");
  std::vector<PolicyCondition> conditions;
  for (const auto& [operation, operands] : *value.get_ptr<const JsonValue::object_t*>()) {
    TRY(const JsonValue::object_t* keys, members_of(operation, operands));
    for (const auto& [key, values] : *keys) {
      TRY(const std::vector<std::string> texts, texts_of(key, values));
      TRY(PolicyCondition condition, PolicyCondition::parse(operation, key, texts));
      conditions.push_back(std::move(condition));
    }
  }
  return conditions;
}

/// Returns the one of the members NAME and NotNAME that the statement has.
Result<const JsonValue::object_t::value_type*> either_member(const JsonValue::object_t& members,
                                                             const std::string& name) {
  const auto plain = members.find(name), negated = members.find("Not" + name);
  if (plain == members.end() && negated == members.end())
    return bad_policy(name, "is missing from a statement");
  if (plain != members.end() && negated != members.end())
    return bad_policy(negated->first, fmt::format("cannot be in one statement with {}", name));
  return plain != members.end() ? &*plain : &*negated;
}

Result<BucketPolicy::Statement> read_statement(const JsonValue& value) {
  constexpr std::string_view lists[] = {"Principal", "NotPrincipal", "Action",
                                        "NotAction", "Resource",     "NotResource"};
  TRY(const JsonValue::object_t* members, members_of("Statement", value));
  BucketPolicy::Statement statement{.excludes_principals = members->contains("NotPrincipal"),
                                    .excludes_actions = members->contains("NotAction"),
                                    .excludes_resources = members->contains("NotResource")};
  for (const auto& [name, member] : *members) {
    if (name == "Effect") {
      statement.allows = member == "Allow";
      if (!statement.allows && member != "Deny") return bad_policy(name, "must be Allow or Deny");
    } else if (name == "Condition") {
      TRY(statement.conditions, read_conditions(member));
    } else if (!std::ranges::contains(lists, name) && (name != "Sid" || !member.is_string())) {
      return bad_policy(name, "is not supported in a statement");
    }
  }
  if (!members->contains("Effect")) return bad_policy("Effect", "is missing from a statement");
  TRY(const auto* principals, either_member(*members, "Principal"));
  TRY(const auto* actions, either_member(*members, "Action"));
  TRY(const auto* resources, either_member(*members, "Resource"));
  if (statement.excludes_principals && statement.allows)
    return bad_policy("NotPrincipal", "needs the Effect Deny. An Allow would admit the public");
  TRY_VOID(read_principals(principals->first, principals->second, statement));
  TRY_VOID(read_actions(actions->first, actions->second, statement));
  TRY(statement.resources, read_resources(resources->first, resources->second));
  return statement;
}

}  // namespace

Result<BucketPolicy> BucketPolicy::parse(std::string_view text,
                                         std::optional<std::string_view> bucket) {
  if (text.size() > bytes_max)
    return refuse(codes::malformed_policy, "A policy may have at most 20 KiB.");
  TRY(const JsonValue document, parse_json(text, codes::malformed_policy));
  if (!document.is_object() || !document.contains("Statement"))
    return refuse(codes::malformed_policy, "A policy must be a JSON object with a Statement.");
  BucketPolicy policy{.text = std::string(text)};
  for (const auto& [name, member] : *document.get_ptr<const JsonValue::object_t*>()) {
    if (name == "Statement") {
      TRY(const std::vector<const JsonValue*> items, items_of(name, member));
      for (const JsonValue* item : items) {
        Result<Statement> statement = read_statement(*item);
        if (!statement) return in_statement(policy.statements.size(), statement.error());
        policy.statements.push_back(*std::move(statement));
      }
    } else if (name == "Version") {
      if (member != "2012-10-17" && member != "2008-10-17")
        return bad_policy(name, "must be 2012-10-17 or 2008-10-17");
    } else if (name != "Id" || !member.is_string()) {
      return bad_policy(name, "is not supported");
    }
  }
  if (bucket) TRY_VOID(policy.check_statements(*bucket));
  return policy;
}

}  // namespace ashlar::s3
