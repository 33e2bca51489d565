// Applies the statements of a policy to a request.
#include "xlators/protocol/s3/policy/bucket_policy.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

bool matches_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::ranges::any_of(
      patterns, [&](const std::string& pattern) { return matches_pattern(pattern, text); });
}

bool has_matching_value(const BucketPolicy::Test& test, const PolicyRequest& request) {
  using enum BucketPolicy::Test::Kind;
  switch (test.kind) {
    case secure_transport:
      return std::ranges::count(test.values, request.is_https ? "true" : "false") > 0;
    case source_ip:
      return std::ranges::any_of(
          test.ranges, [&](const AddressRange& range) { return range.contains(request.address); });
    case prefix_equals:
      return request.prefix && std::ranges::count(test.values, *request.prefix) > 0;
    case prefix_like:
      return request.prefix && matches_any(test.values, *request.prefix);
  }
  return false;
}

/// Compares everything except the resource.
bool concerns(const BucketPolicy::Statement& statement, const PolicyRequest& request) {
  const auto holds = [&](const BucketPolicy::Test& test) {
    return has_matching_value(test, request) != test.is_negated;
  };
  return (statement.is_for_everybody ||
          std::ranges::count(statement.key_names, request.key_name) > 0) &&
         matches_any(statement.actions, "s3:" + lowercase(request.action)) &&
         std::ranges::all_of(statement.tests, holds);
}

}  // namespace

BucketPolicy::Verdict BucketPolicy::decide(const PolicyRequest& request) const {
  const std::string_view name = bucket_name.empty() ? request.bucket : bucket_name;
  const std::string resource = fmt::format("{}{}{}{}", resource_prefix, name,
                                           request.object.empty() ? "" : "/", request.object);
  Verdict verdict = Verdict::none;
  for (const Statement& statement : statements) {
    if (!concerns(statement, request) || !matches_any(statement.resources, resource)) continue;
    if (!statement.allows) return Verdict::deny;
    verdict = Verdict::allow;
  }
  return verdict;
}

bool BucketPolicy::allows_somewhere(const PolicyRequest& request) const {
  return std::ranges::any_of(statements, [&](const Statement& statement) {
    return statement.allows && concerns(statement, request);
  });
}

bool BucketPolicy::is_public() const {
  const auto limits_addresses = [](const Test& test) {
    const auto is_unlimited = [](const std::string& range) { return range.ends_with("/0"); };
    return test.kind == Test::Kind::source_ip && !test.is_negated &&
           std::ranges::none_of(test.values, is_unlimited);
  };
  return std::ranges::any_of(statements, [&](const Statement& statement) {
    return statement.allows && statement.is_for_everybody &&
           std::ranges::none_of(statement.tests, limits_addresses);
  });
}

}  // namespace ashlar::s3
