// No command shows a secret key again, so input that could mean two things is refused.
#include "cli/commands/services/key_pair.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/text/text_parts.h"
#include "core/text/units_text.h"

namespace ashlar::cli {
namespace {

using PairOrCause = std::expected<KeyPair, std::string>;

enum class KeyLabel : std::uint8_t { none, id, secret, token };

std::string_view without_quotes(std::string_view value) {
  value = units::trimmed(value);
  const bool is_quoted =
      value.size() >= 2 && value.front() == value.back() && (value[0] == '"' || value[0] == '\'');
  return is_quoted ? value.substr(1, value.size() - 2) : value;
}

KeyLabel key_label(std::string_view text) {
  std::string word;
  for (const unsigned char c : text)
    if (!std::string_view(" \t_-").contains(static_cast<char>(c)))
      word += static_cast<char>(std::tolower(c));
  std::string_view name = word;
  for (const std::string_view prefix : {"export", "set", "$env:", "aws", "minio"})
    if (name.starts_with(prefix)) name.remove_prefix(prefix.size());
  if (name == "accesskey" || name == "accesskeyid" || name == "rootuser") return KeyLabel::id;
  if (name == "secretkey" || name == "secretaccesskey" || name == "rootpassword")
    return KeyLabel::secret;
  return name == "sessiontoken" ? KeyLabel::token : KeyLabel::none;
}

struct KeyLine {
  KeyLabel label = KeyLabel::none;
  std::string_view value;  ///< The whole line if it has no label.

  static KeyLine of(std::string_view line) {
    for (const char sign : {'=', ':'})
      if (const std::size_t at = line.find(sign); at != line.npos)
        if (const KeyLabel label = key_label(line.substr(0, at)); label != KeyLabel::none)
          return {label, units::trimmed(line.substr(at + 1))};
    return {.value = line};
  }

  /// In a file of settings, what follows the value could be a comment or a part of the secret.
  bool is_ambiguous() const {
    return label != KeyLabel::none && without_quotes(value) == value &&
           (value.starts_with('"') || value.starts_with('\'') || value.contains(" #") ||
            value.contains(" ;"));
  }
};

std::vector<std::string_view> nonempty_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (const std::string_view part : split_at(text, '\n'))
    for (const std::string_view line : split_at(part, '\r'))
      if (!units::trimmed(line).empty()) lines.push_back(units::trimmed(line));
  return lines;
}

/// Returns nothing unless the first line is a header with both columns.
std::optional<PairOrCause> pair_in_table(const std::vector<std::string_view>& lines) {
  for (const char separator : {',', ';', '\t'}) {
    std::vector<KeyLabel> columns;
    for (const std::string_view name : split_at(lines.front(), separator))
      columns.push_back(key_label(without_quotes(name)));
    const auto id = std::ranges::find(columns, KeyLabel::id);
    const auto secret = std::ranges::find(columns, KeyLabel::secret);
    if (id == columns.end() || secret == columns.end()) continue;
    const std::vector<std::string_view> cells = split_at(lines.back(), separator);
    if (lines.size() != 2 || cells.size() != columns.size() || lines.back().contains("\"\""))
      return std::unexpected(
          "the table must have one row below its header, without a separator or a quote inside a "
          "value; otherwise give the two keys on two lines");
    return KeyPair{std::string(without_quotes(cells[id - columns.begin()])),
                   std::string(without_quotes(cells[secret - columns.begin()]))};
  }
  return {};
}

PairOrCause pair_in_lines(const std::vector<std::string_view>& texts) {
  std::vector<KeyLine> lines;
  for (const std::string_view text : texts)
    if (!lines.empty() || !text.starts_with('#')) lines.push_back(KeyLine::of(text));
  const auto count = [&](KeyLabel label) {
    return std::ranges::count(lines, label, &KeyLine::label);
  };
  if (count(KeyLabel::token) > 0)
    return std::unexpected("the input has a session token, and temporary keys cannot be imported");
  if (count(KeyLabel::id) > 1 || count(KeyLabel::secret) > 1)
    return std::unexpected("the input has several keys or profiles; import one at a time");
  if (count(KeyLabel::id) == 1 && count(KeyLabel::secret) == 1) {
    std::erase_if(lines, [](const KeyLine& line) { return line.label == KeyLabel::none; });
    std::ranges::sort(lines, {}, &KeyLine::label);
  }
  if (lines.size() != 2 || lines[0].label == KeyLabel::secret || lines[1].label == KeyLabel::id)
    return std::unexpected(
        "import needs two lines on standard input: the access key, and then its secret key");
  if (std::ranges::any_of(lines, &KeyLine::is_ambiguous))
    return std::unexpected(
        "a key is followed by a comment, or its quote is not closed; remove the comment, or put "
        "the whole key in quotes");
  return KeyPair{std::string(without_quotes(lines[0].value)),
                 std::string(without_quotes(lines[1].value))};
}

}  // namespace

std::expected<KeyPair, std::string> parse_key_pair(std::string_view text) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  if (text.contains('\0'))
    return std::unexpected("the input is in UTF-16, or is no text; save it as UTF-8");
  if (text.starts_with(byte_order_mark)) text.remove_prefix(byte_order_mark.size());
  const std::vector<std::string_view> lines = nonempty_lines(text);
  const std::optional<PairOrCause> in_table = lines.empty() ? std::nullopt : pair_in_table(lines);
  PairOrCause pair = in_table ? *in_table : pair_in_lines(lines);
  if (pair && std::ranges::any_of(pair->id + pair->secret, [](char c) { return (c & 0x80) != 0; }))
    return std::unexpected(
        "a key has a character that is not ASCII, such as a curly quote or a non-breaking space; "
        "remove it");
  return pair;
}

}  // namespace ashlar::cli
