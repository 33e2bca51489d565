// The texts in a bucket policy that have wildcards or variables.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// In the pattern, `*` stands for any text and `?` for one character. A backslash takes this
/// meaning from the next character.
bool matches_pattern(std::string_view pattern, std::string_view text);
/// Whether the pattern matches some text that begins with `prefix` and is longer.
bool matches_below(std::string_view pattern, std::string_view prefix);

/// Returns MalformedPolicy. quoted  the part of the policy that is wrong
std::unexpected<Error> bad_policy(std::string_view quoted, std::string_view problem);

/// A resource, or a value of a condition. What a variable inserts is never a wildcard.
class PolicyText {
 public:
  /// has_wildcards  false if `*` and `?` stand for themselves
  /// errors         MalformedPolicy: a variable is unknown or not closed
  static Result<PolicyText> parse(std::string_view text, bool has_wildcards);

  /// Returns the pattern for a request, or nothing if the request lacks the value of a variable.
  /// values  as PolicyRequest::values
  std::optional<std::string> pattern_for(const Fields& values) const;
  bool matches(std::string_view text, const Fields& values) const;
  /// Returns the pattern in which `filler` stands for each variable.
  std::string with_variables_as(std::string_view filler) const;
  bool has_variables() const { return !variables_.empty(); }
  const std::string& source() const { return source_; }

 private:
  struct Variable {
    std::size_t offset = 0;  ///< In pattern_.
    std::string key;         ///< In lowercase.
    std::optional<std::string> fallback;
  };
  /// inner  the text between the braces
  Result<Void> add_variable(std::string_view inner);

  std::string source_, pattern_;
  std::vector<Variable> variables_;
};

}  // namespace ashlar::s3
