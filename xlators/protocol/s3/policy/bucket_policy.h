// A bucket's policy, which allows or denies requests (docs/reference/s3-policies.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "protocol/net/address_range.h"
#include "xlators/protocol/s3/policy/patterns.h"

namespace ashlar::s3 {

inline constexpr std::string_view resource_prefix = "arn:aws:s3:::";

/// What a policy knows about a request.
struct PolicyRequest {
  std::string_view key_name;  ///< The name of the access key. Empty for an unsigned request.
  std::string_view action;    ///< One of known_actions().
  std::string_view bucket;
  std::string_view object;  ///< The key. Empty for an action on the bucket.
  bool is_https = false;
  std::string_view address;
  std::optional<std::string_view> prefix;  ///< Of a listing that has one.
};

struct BucketPolicy {
  static constexpr std::size_t bytes_max = 20 << 10;

  /// It holds if one of its values matches. A negated one holds if none does.
  struct Test {
    enum class Kind : std::uint8_t { secure_transport, source_ip, prefix_equals, prefix_like };
    Kind kind = Kind::secure_transport;
    bool is_negated = false;
    std::vector<std::string> values;
    std::vector<AddressRange> ranges;  ///< The values of source_ip.
  };
  struct Statement {
    bool allows = false;
    bool is_for_everybody = false;
    std::vector<std::string> key_names;
    std::vector<std::string> actions;    ///< Patterns in lowercase, with the prefix "s3:".
    std::vector<std::string> resources;  ///< Patterns.
    std::vector<Test> tests;
  };
  enum class Verdict : std::uint8_t { none, allow, deny };

  std::string text;  ///< As it was sent.
  std::vector<Statement> statements;
  /// The name that the resources refer to. It stays if the bucket is renamed through a mount.
  std::string bucket_name;

  /// bucket  the name that each resource must be able to match. It is missing for a stored policy,
  ///         whose bucket may have been renamed through a mount.
  /// errors  MalformedPolicy: any part of the text is not understood
  static Result<BucketPolicy> parse(std::string_view text, std::optional<std::string_view> bucket);

  Verdict decide(const PolicyRequest& request) const;
  /// Whether a statement allows the request for some resource.
  bool allows_somewhere(const PolicyRequest& request) const;
  /// Whether a statement allows something to everybody, whatever their address.
  bool is_public() const;
};

}  // namespace ashlar::s3
