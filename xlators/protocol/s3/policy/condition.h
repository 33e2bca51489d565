// One condition of a policy's statement: an operator, a key and values.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/net/address_range.h"
#include "xlators/protocol/s3/policy/condition_keys.h"
#include "xlators/protocol/s3/policy/patterns.h"

namespace ashlar::s3 {

class PolicyCondition {
 public:
  enum class Comparison : std::uint8_t {
    equals,
    equals_in_any_case,
    like,
    boolean,
    address,
    null,
    same_number,
    less,
    less_or_same,
    greater,
    greater_or_same,
  };

  /// errors  MalformedPolicy: a part is unknown, or the three do not fit together
  static Result<PolicyCondition> parse(std::string_view operation, std::string_view key,
                                       std::span<const std::string> values);

  /// Returns nothing if the request leaves the key open.
  std::optional<bool> holds(std::string_view action, const ConditionValues& request) const;
  bool holds_without_key() const;
  /// Whether it holds only for certain addresses or access keys.
  bool limits_callers() const;
  const ConditionKey& key() const { return *key_; }

 private:
  enum class Quantifier : std::uint8_t { none, any, all };

  Result<Void> read_operator(std::string_view operation);
  Result<Void> add_value(std::string_view text);
  bool matches(std::string_view value, const Fields& variables) const;
  bool matches_number(std::int64_t value) const;

  const ConditionKey* key_ = nullptr;
  std::string name_;  ///< Of the key, in lowercase.
  Comparison comparison_ = Comparison::equals;
  Quantifier quantifier_ = Quantifier::none;
  bool is_negated_ = false, is_optional_ = false, compares_dates_ = false;
  std::vector<PolicyText> texts_;
  std::vector<std::int64_t> numbers_;  ///< Also dates, in seconds since 1970.
  std::vector<AddressRange> ranges_;
  bool has_whole_range_ = false;  ///< One of the ranges has all addresses.
};

}  // namespace ashlar::s3
