// Matches wildcards, and inserts the values of variables.
#include "xlators/protocol/s3/policy/patterns.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// Returns the offset of the UTF-8 character after the one at `at`.
std::size_t next_character(std::string_view text, std::size_t at) {
  ++at;
  while (at < text.size() && (text[at] & 0xc0) == 0x80) ++at;
  return at;
}

/// Returns the offset of the character that stands for itself at `at`.
std::size_t past_escape(std::string_view pattern, std::size_t at) {
  return at + 1 < pattern.size() && pattern[at] == '\\' ? at + 1 : at;
}

std::string as_pattern(std::string_view text, bool has_wildcards) {
  std::string pattern;
  for (const char c : text) {
    if (c == '\\' || (!has_wildcards && (c == '*' || c == '?'))) pattern += '\\';
    pattern += c;
  }
  return pattern;
}

}  // namespace

// After a mismatch, only the last star needs to take more of the text.
bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::optional<std::size_t> after_star;
  std::size_t in_pattern = 0, in_text = 0, star_end = 0;
  while (in_text < text.size()) {
    const bool has_more = in_pattern < pattern.size();
    if (has_more && pattern[in_pattern] == '*') {
      after_star = ++in_pattern;
      star_end = in_text;
    } else if (has_more && pattern[in_pattern] == '?') {
      ++in_pattern;
      in_text = next_character(text, in_text);
    } else if (has_more && pattern[past_escape(pattern, in_pattern)] == text[in_text]) {
      in_pattern = past_escape(pattern, in_pattern) + 1;
      ++in_text;
    } else if (after_star) {
      in_pattern = *after_star;
      in_text = star_end = next_character(text, star_end);
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == pattern.npos;
}

bool matches_below(std::string_view pattern, std::string_view prefix) {
  std::size_t at = 0;
  for (const char c : prefix) {
    if (at == pattern.size()) return false;
    if (pattern[at] == '*') return true;
    if (pattern[at] != '?' && pattern[past_escape(pattern, at)] != c) return false;
    at = past_escape(pattern, at) + 1;
  }
  return at < pattern.size();
}

std::unexpected<Error> bad_policy(std::string_view quoted, std::string_view problem) {
  return refuse(codes::malformed_policy,
                fmt::format("'{}' in the policy {}.", quoted.substr(0, 200), problem));
}

Result<PolicyText> PolicyText::parse(std::string_view text, bool has_wildcards) {
  PolicyText parsed;
  parsed.source_ = text;
  for (;;) {
    const std::size_t begin = text.find("${"), end = text.find('}', begin);
    parsed.pattern_ += as_pattern(text.substr(0, begin), has_wildcards);
    if (begin == text.npos) return parsed;
    if (end == text.npos) return bad_policy(parsed.source_, "has a variable without a closing }");
    TRY_VOID(parsed.add_variable(text.substr(begin + 2, end - begin - 2)));
    text.remove_prefix(end + 1);
  }
}

// A value that the client chooses, such as a header, would protect nothing.
Result<Void> PolicyText::add_variable(std::string_view inner) {
  constexpr std::string_view known[] = {"aws:username", "aws:userid", "aws:principaltype",
                                        "aws:sourceip"};
  if (inner == "*" || inner == "?" || inner == "$") {
    pattern_ += as_pattern(inner, false);
    return Void{};
  }
  const std::size_t comma = inner.find(',');
  Variable variable{.offset = pattern_.size(), .key = lowercase(trim(inner.substr(0, comma)))};
  if (!std::ranges::contains(known, variable.key))
    return bad_policy(source_,
                      "has an unknown variable. The variables are ${aws:username}, ${aws:userid}, "
                      "${aws:PrincipalType} and ${aws:SourceIp}");
  if (comma != inner.npos) {
    const std::string_view quoted = trim(inner.substr(comma + 1));
    if (quoted.size() < 2 || !quoted.starts_with('\'') || !quoted.ends_with('\''))
      return bad_policy(source_, "must give a default as in ${aws:username, 'guest'}");
    variable.fallback = quoted.substr(1, quoted.size() - 2);
  }
  variables_.push_back(std::move(variable));
  return Void{};
}

std::optional<std::string> PolicyText::pattern_for(const Fields& values) const {
  std::string pattern;
  std::size_t done = 0;
  for (const Variable& variable : variables_) {
    std::optional<std::string_view> value = values.find(variable.key);
    if (!value) value = variable.fallback;
    if (!value) return {};
    pattern.append(pattern_, done, variable.offset - done).append(as_pattern(*value, false));
    done = variable.offset;
  }
  return pattern.append(pattern_, done);
}

bool PolicyText::matches(std::string_view text, const Fields& values) const {
  if (variables_.empty()) return matches_pattern(pattern_, text);
  const std::optional<std::string> pattern = pattern_for(values);
  return pattern && matches_pattern(*pattern, text);
}

std::string PolicyText::with_variables_as(std::string_view filler) const {
  std::string pattern = pattern_;
  for (std::size_t i = variables_.size(); i > 0; --i)
    pattern.insert(variables_[i - 1].offset, filler);
  return pattern;
}

}  // namespace ashlar::s3
