// A bucket's policy, which allows or denies requests (docs/reference/s3-policies.md).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "xlators/protocol/s3/policy/condition.h"

namespace ashlar::s3 {

/// Returns the ARN of an object, or of the bucket if the key is empty.
std::string resource_name(std::string_view bucket, std::string_view key = {});

/// What a policy knows about a request.
struct PolicyRequest {
  std::string_view key_name;  ///< The name of the access key. Empty for an unsigned request.
  std::string_view action;    ///< A name from actions.h.
  std::string_view bucket;
  std::string_view object;  ///< The key. Empty for an action on the bucket.
  ConditionValues values = {};
};

struct BucketPolicy {
  static constexpr std::size_t bytes_max = 20 << 10;

  /// The entries of an Action or a NotAction, each with the actions that it matches.
  struct ActionPattern {
    std::string text;
    std::vector<std::string_view> matches;
  };
  struct Statement {
    bool allows = false;
    bool is_for_everybody = false;
    /// The statement has NotPrincipal, NotAction or NotResource.
    bool excludes_principals = false, excludes_actions = false, excludes_resources = false;
    std::vector<std::string> key_names;
    std::vector<ActionPattern> action_patterns;
    std::set<std::string_view, std::less<>> actions;  ///< All to which it applies.
    std::vector<PolicyText> resources;
    std::vector<PolicyCondition> conditions;
  };
  enum class Verdict : std::uint8_t { none, allow, deny };

  std::string text;  ///< As it was sent.
  std::vector<Statement> statements;
  /// The name that the resources refer to. It stays if the bucket is renamed through a mount.
  std::string bucket_name;

  /// bucket  for check_statements(). It is missing for a stored policy, which must load even if the
  ///         release that stored it has accepted more.
  /// errors  MalformedPolicy: any part of the text is not understood
  static Result<BucketPolicy> parse(std::string_view text, std::optional<std::string_view> bucket);

  /// errors  MalformedPolicy: a part of a statement can apply to no request for this bucket
  Result<Void> check_statements(std::string_view bucket) const;

  /// Returns the name by which the resources know a bucket that has this name now.
  std::string_view name_for(std::string_view bucket) const {
    return bucket_name.empty() ? bucket : bucket_name;
  }
  Verdict decide(const PolicyRequest& request) const;
  /// As decide(), but only for a Deny with an Action. A NotAction lists what its author has thought
  /// of, and must not refuse one of those actions for its likeness to another.
  bool denies_by_name(const PolicyRequest& request) const;
  /// Whether a statement allows the request for some resource.
  bool allows_somewhere(const PolicyRequest& request) const;
  /// Whether a statement allows something to everybody, whatever their address.
  bool is_public() const;
};

/// Adds the statement's position to the message of an error. index  counts from 0
std::unexpected<Error> in_statement(std::size_t index, const Error& error);

}  // namespace ashlar::s3
