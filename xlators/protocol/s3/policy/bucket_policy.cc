// Applies the statements of a policy to a request.
#include "xlators/protocol/s3/policy/bucket_policy.h"

#include <fmt/core.h>

#include <algorithm>

namespace ashlar::s3 {
namespace {

/// Compares everything except the resource.
bool concerns(const BucketPolicy::Statement& statement, const PolicyRequest& request) {
  const bool is_named =
      statement.is_for_everybody || std::ranges::contains(statement.key_names, request.key_name);
  const auto holds = [&](const PolicyCondition& condition) {
    return condition.holds(request.action, request.values).value_or(statement.allows);
  };
  return is_named != statement.excludes_principals && statement.actions.contains(request.action) &&
         std::ranges::all_of(statement.conditions, holds);
}

bool applies(const BucketPolicy::Statement& statement, const PolicyRequest& request,
             std::string_view resource) {
  const auto matches = [&](const PolicyText& pattern) {
    return pattern.matches(resource, request.values.known);
  };
  return concerns(statement, request) &&
         std::ranges::any_of(statement.resources, matches) != statement.excludes_resources;
}

}  // namespace

std::string resource_name(std::string_view bucket, std::string_view key) {
  return fmt::format("arn:aws:s3:::{}{}{}", bucket, key.empty() ? "" : "/", key);
}

BucketPolicy::Verdict BucketPolicy::decide(const PolicyRequest& request) const {
  const std::string resource = resource_name(name_for(request.bucket), request.object);
  Verdict verdict = Verdict::none;
  for (const Statement& statement : statements) {
    if (!applies(statement, request, resource)) continue;
    if (!statement.allows) return Verdict::deny;
    verdict = Verdict::allow;
  }
  return verdict;
}

bool BucketPolicy::denies_by_name(const PolicyRequest& request) const {
  const std::string resource = resource_name(name_for(request.bucket), request.object);
  return std::ranges::any_of(statements, [&](const Statement& statement) {
    return !statement.allows && !statement.excludes_actions &&
           applies(statement, request, resource);
  });
}

bool BucketPolicy::allows_somewhere(const PolicyRequest& request) const {
  return std::ranges::any_of(statements, [&](const Statement& statement) {
    return statement.allows && concerns(statement, request);
  });
}

bool BucketPolicy::is_public() const {
  return std::ranges::any_of(statements, [](const Statement& statement) {
    return statement.allows && statement.is_for_everybody &&
           std::ranges::none_of(statement.conditions, &PolicyCondition::limits_callers);
  });
}

}  // namespace ashlar::s3
