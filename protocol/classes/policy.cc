// Parses, encodes and evaluates the directories and rules of storage classes.
#include "protocol/classes/policy.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>

#include "core/text/name_text.h"
#include "core/text/units.h"
#include "protocol/encoding/fields.h"
#include "protocol/recycle.h"

namespace ashlar::classes {

void fields(auto& io, encoding::Is<Directory> auto& directory) {
  io(directory.gfid, directory.path, directory.class_name);
}

void fields(auto& io, encoding::Is<Rule> auto& rule) {
  io(rule.name, rule.class_name, rule.path, rule.directory, rule.pattern, rule.older_than_s,
     rule.larger_than_bytes);
}

namespace {

constexpr std::string_view conditions = "path, name, older-than and larger-than";

std::unexpected<Error> invalid(std::string detail) {
  return fail(Errno::inval, "option", std::move(detail));
}

std::unexpected<Error> invalid_value(std::string_view key, std::string_view value,
                                     std::string_view expected) {
  return invalid(
      fmt::format("{} '{}': expected {}", key, name_text::for_terminal(value), expected));
}

Result<Void> add_condition(Rule& rule, const std::string& key, const std::string& value) {
  constexpr std::size_t path_bytes_max = 4096, pattern_bytes_max = 255;
  if (key == "path") {
    if (!value.starts_with('/') || value.size() > path_bytes_max)
      return invalid_value(key, value, "a directory's path from the root of the volume");
    rule.path = value;
  } else if (key == "name") {
    if (value.empty() || value.contains('/') || value.size() > pattern_bytes_max)
      return invalid_value(key, value, "a pattern of up to 255 bytes without '/', such as '*.gz'");
    rule.pattern = value;
  } else if (key == "older-than") {
    const Result<std::int64_t> age_s = units::parse_whole_seconds(value, 0);
    if (!age_s) return invalid_value(key, value, age_s.error().detail);
    rule.older_than_s = *age_s;
  } else if (key == "larger-than") {
    const Result<std::uint64_t> bytes = units::parse_size(value);
    if (!bytes) return invalid_value(key, value, bytes.error().detail);
    rule.larger_than_bytes = *bytes;
  } else {
    return invalid(fmt::format("'{}' is not a condition; the conditions are {}",
                               name_text::for_terminal(key), conditions));
  }
  return Void{};
}

}  // namespace

bool is_same_directory(const Gfid& one, const Gfid& other) {
  // The root's gfid begins like the other reserved ones.
  return one.is_root() || other.is_root() ? one == other : recycle::is_same_lineage(one, other);
}

std::string Policy::encode() const {
  if (directories.empty() && rules.empty()) return {};
  std::string bytes, text;
  encoding::Encoder{bytes}(directories, rules);
  for (const char byte : bytes)
    fmt::format_to(std::back_inserter(text), "{:02x}", static_cast<std::uint8_t>(byte));
  return text;
}

Result<Policy> Policy::decode(std::string_view text) {
  Policy policy;
  if (text.empty()) return policy;
  bool is_hex = text.size() % 2 == 0;
  std::string bytes;
  for (const char* next = text.data(); is_hex && next != text.data() + text.size(); next += 2) {
    std::uint8_t byte = 0;
    is_hex = std::from_chars(next, next + 2, byte, 16).ptr == next + 2;
    bytes += static_cast<char>(byte);
  }
  encoding::Decoder in(bytes);
  in(policy.directories, policy.rules);
  if (is_hex && in.is_valid() && !in.has_more() && policy.rules.size() <= rules_max) return policy;
  return invalid("the directories and rules of the storage classes are damaged");
}

const Directory* Policy::find(const Gfid& directory) const {
  const auto found = std::ranges::find_if(
      directories, [&](const Directory& one) { return is_same_directory(one.gfid, directory); });
  return found == directories.end() ? nullptr : &*found;
}

Scope Policy::enter(Scope parent, const Gfid& directory) const {
  if (const Directory* set = find(directory)) parent.class_name = set->class_name;
  for (std::size_t i = 0; i < rules.size(); ++i)
    if (rules[i].path.empty() || is_same_directory(rules[i].directory, directory))
      parent.is_below_path.set(i);
  return parent;
}

const Rule* Policy::match(const Scope& scope, const FileFacts& file) const {
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const Rule& rule = rules[i];
    if (scope.is_below_path[i] && (!rule.older_than_s || file.age_s > *rule.older_than_s) &&
        (!rule.larger_than_bytes || file.bytes > *rule.larger_than_bytes) &&
        (rule.pattern.empty() || ::fnmatch(rule.pattern.c_str(), file.name.c_str(), 0) == 0))
      return &rule;
  }
  return nullptr;
}

Result<Void> check_name(std::string_view kind, std::string_view name) {
  constexpr std::size_t bytes_max = 64;
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  if (!name.empty() && name.size() <= bytes_max && name.front() != '-' &&
      name.find_first_not_of(allowed) == std::string_view::npos)
    return Void{};
  return invalid(
      fmt::format("'{}' cannot be the name of a {}; use up to {} letters, digits, '-' and '_'",
                  name_text::for_terminal(name), kind, bytes_max));
}

Result<Rule> parse_rule(std::span<const std::string> words) {
  if (words.size() < 3)
    return invalid(fmt::format("a rule needs a name, a class, and at least one of {}", conditions));
  Rule rule;
  rule.name = words[0];
  rule.class_name = words[1];
  TRY_VOID(check_name("rule", rule.name));
  TRY_VOID(check_name("class", rule.class_name));
  std::set<std::string> seen;
  for (std::size_t i = 2; i < words.size(); i += 2) {
    TRY_VOID(add_condition(rule, words[i], i + 1 < words.size() ? words[i + 1] : ""));
    if (!seen.insert(words[i]).second)
      return invalid(fmt::format("the condition {} is given twice; add a second rule", words[i]));
  }
  return rule;
}

}  // namespace ashlar::classes
