// Finds the statements whose elements are valid, but which no request can satisfy together. Their
// author would rely on a protection, or on a permission, that does not exist.
#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/policy/actions.h"
#include "xlators/protocol/s3/policy/bucket_policy.h"

namespace ashlar::s3 {
namespace {

/// What the resources of a statement can match.
struct Reach {
  bool has_bucket = false, has_objects = false;

  bool fits(std::string_view action) const {
    return is_object_action(action) ? has_objects : has_bucket;
  }
};

/// own  the ARN of the bucket
Reach reach_of(const PolicyText& resource, const std::string& own) {
  const std::string widest = resource.with_variables_as("*");
  // No variable has a slash, so one in the place of the bucket's name does not reach the objects.
  const bool may_have_slash = resource.with_variables_as("").find_first_of("/*?") != own.npos;
  return {matches_pattern(widest, own), may_have_slash && matches_below(widest, own + '/')};
}

Result<Reach> reach_of(const BucketPolicy::Statement& statement, const std::string& own) {
  Reach named, left{true, true};
  for (const PolicyText& resource : statement.resources) {
    const Reach one = reach_of(resource, own);
    if (!one.has_bucket && !one.has_objects)
      return bad_policy(resource.source(), fmt::format("matches neither {} nor its objects", own));
    named = {named.has_bucket || one.has_bucket, named.has_objects || one.has_objects};
    if (resource.has_variables()) continue;
    left.has_bucket &= !one.has_bucket;
    left.has_objects &= !resource.source().ends_with('*') || !resource.matches(own + '/', {});
  }
  return statement.excludes_resources ? left : named;
}

Result<Void> check_actions_fit(const BucketPolicy::Statement& statement, Reach reach,
                               const std::string& own) {
  const auto fits = [&](std::string_view action) { return reach.fits(action); };
  if (statement.excludes_actions) {
    if (std::ranges::any_of(statement.actions, fits)) return Void{};
    return bad_policy("NotAction", "leaves no action that applies to the statement's resources");
  }
  for (const BucketPolicy::ActionPattern& pattern : statement.action_patterns) {
    if (std::ranges::any_of(pattern.matches, fits)) continue;
    const bool needs_objects = is_object_action(pattern.matches.front());
    return bad_policy(pattern.text,
                      fmt::format("applies to {}, and so to none of the statement's resources. The "
                                  "statement needs a resource such as {}{}",
                                  needs_objects ? "objects" : "the bucket itself", own,
                                  needs_objects ? "/*" : ""));
  }
  return Void{};
}

/// A condition on the prefix of a listing looks as if it limited the statement to a folder.
Result<Void> check_listing_key(const BucketPolicy::Statement& statement,
                               const PolicyCondition& condition, Reach reach,
                               const std::string& own) {
  if (!reach.has_objects || std::ranges::none_of(statement.actions, is_object_action))
    return Void{};
  const auto names_only_objects = [](const BucketPolicy::ActionPattern& pattern) {
    return std::ranges::all_of(pattern.matches, is_object_action);
  };
  const bool leaves_objects_open = condition.holds_without_key() == statement.allows;
  if (!leaves_objects_open && (statement.excludes_actions ||
                               std::ranges::none_of(statement.action_patterns, names_only_objects)))
    return Void{};
  return bad_policy(condition.key().name,
                    fmt::format("exists only in listings, so it cannot select the objects of an "
                                "action such as s3:GetObject. Give these actions a statement of "
                                "their own, with a resource such as {}/FOLDER/*",
                                own));
}

Result<Void> check_statement(const BucketPolicy::Statement& statement, const std::string& own) {
  if (statement.excludes_principals && statement.is_for_everybody)
    return bad_policy("NotPrincipal", "has *, and so leaves nobody");
  TRY(const Reach reach, reach_of(statement, own));
  TRY_VOID(check_actions_fit(statement, reach, own));
  for (const PolicyCondition& condition : statement.conditions) {
    const ConditionKey& key = condition.key();
    if (key.scope == KeyScope::listing)
      TRY_VOID(check_listing_key(statement, condition, reach, own));
    const auto has_key = [&](std::string_view one) {
      return reach.fits(one) && key.occurs_in(one);
    };
    if (std::ranges::none_of(statement.actions, has_key))
      return bad_policy(key.name,
                        "exists in no request for the statement's actions and resources. Remove "
                        "the condition, or name an action that has this key");
  }
  return Void{};
}

}  // namespace

std::unexpected<Error> in_statement(std::size_t index, const Error& error) {
  return refuse(code_of(error), fmt::format("Statement {}: {}", index + 1, message_of(error)));
}

Result<Void> BucketPolicy::check_statements(std::string_view bucket) const {
  const std::string own = resource_name(name_for(bucket));
  for (std::size_t i = 0; i < statements.size(); ++i)
    if (const Result<Void> checked = check_statement(statements[i], own); !checked)
      return in_statement(i, checked.error());
  return Void{};
}

}  // namespace ashlar::s3
