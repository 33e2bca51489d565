// While the JSON library has a string, a NUL and two hexadecimal digits stand for each invalid byte
// in it, and for NUL itself. The functions here add and remove these markers.
#include "protocol/json/bytes.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "core/text/name_text.h"

namespace ashlar::json_bytes {
namespace {

constexpr std::string_view nul_escape = "\\u0000", pair_start = "\\udbff";
constexpr std::size_t escape_bytes = 6;

/// Reads exactly `count` hexadecimal digits. Returns -1 if there are fewer.
int hex_value(std::string_view text, std::size_t count) {
  unsigned value = 0;
  if (text.size() < count ||
      std::from_chars(text.data(), text.data() + count, value, 16).ptr != text.data() + count)
    return -1;
  return static_cast<int>(value);
}

std::string with_markers(std::string_view bytes) {
  std::string marked;
  while (!bytes.empty()) {
    const std::size_t length = bytes.front() == '\0' ? 0 : name_text::character_bytes(bytes);
    if (length == 0)
      marked += fmt::format("{}{:02x}", '\0', static_cast<unsigned char>(bytes.front()));
    marked += bytes.substr(0, length);
    bytes.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return marked;
}

std::string without_markers(std::string_view marked) {
  std::string bytes;
  for (std::size_t i = 0; i < marked.size(); ++i) {
    const bool is_marker = marked[i] == '\0';
    bytes += is_marker ? static_cast<char>(hex_value(marked.substr(i + 1), 2)) : marked[i];
    if (is_marker) i += 2;
  }
  return bytes;
}

/// Converts all strings and keys. parse() bounds the depth of the documents that others send.
template <class Json>
// NOLINTNEXTLINE(misc-no-recursion)
Json converted(const Json& value, std::string (*convert)(std::string_view)) {
  if (value.is_string()) return convert(value.template get_ref<const std::string&>());
  if (!value.is_structured()) return value;
  Json result(value.type());
  for (auto member = value.begin(); member != value.end(); ++member) {
    if (value.is_object())
      result[convert(member.key())] = converted(*member, convert);
    else
      result.push_back(converted(*member, convert));
  }
  return result;
}

/// prefix  precedes each \udcXX
template <class Json>
std::string serialize(const Json& document, int indent, std::string_view prefix) {
  try {
    return document.dump(indent);
  } catch (const nlohmann::json::type_error&) {  // NOLINT(bugprone-empty-catch): handled below
    // A string is not UTF-8.
  }
  const std::string marked = converted(document, with_markers).dump(indent);
  std::string text;
  for (std::string_view rest = marked; !rest.empty();) {
    std::size_t length = rest.front() == '\\' ? 2 : 1;
    if (rest.starts_with(nul_escape)) {
      const std::string_view byte = rest.substr(escape_bytes, 2);
      text += byte == "00" ? std::string(nul_escape) : fmt::format("{}\\udc{}", prefix, byte);
      length = escape_bytes + 2;
    } else {
      text += rest.substr(0, length);
    }
    rest.remove_prefix(length);
  }
  return text;
}

/// Returns the value of the \uXXXX that begins `text`, or -1.
int code_unit(std::string_view text) {
  return text.starts_with("\\u") ? hex_value(text.substr(2), 4) : -1;
}

struct Token {
  std::size_t length = 1;
  int byte = -1;  ///< If the token is an escaped byte or NUL.
};

/// Returns the escape sequence that begins `text`, or else everything up to the next one.
Token first_token(std::string_view text) {
  if (!text.starts_with('\\')) return {.length = std::min(text.find('\\'), text.size())};
  const auto is_byte = [](int unit) { return unit >= 0xdc80 && unit <= 0xdcff; };
  const int unit = code_unit(text);
  if (unit == 0 || is_byte(unit)) return {.length = escape_bytes, .byte = unit % 256};
  if (unit >= 0xd800 && unit <= 0xdbff) {
    const int low = code_unit(text.substr(escape_bytes));
    if (low >= 0)
      return {.length = 2 * escape_bytes, .byte = unit == 0xdbff && is_byte(low) ? low % 256 : -1};
  }
  return {.length = std::min<std::size_t>(2, text.size())};
}

bool is_too_deep(std::string_view text) {
  constexpr int depth_max = 64;  // valid messages need fewer than ten levels
  int depth = 0;
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char one = text[i];
    if (is_quoted && one == '\\') {
      ++i;
    } else if (one == '"') {
      is_quoted = !is_quoted;
    } else if (!is_quoted && (one == '[' || one == '{')) {
      if (++depth > depth_max) return true;
    } else if (!is_quoted && (one == ']' || one == '}')) {
      --depth;
    }
  }
  return false;
}

}  // namespace

std::string print(const nlohmann::json& document, int indent) {
  return serialize(document, indent, "");
}

std::string print(const nlohmann::ordered_json& document, int indent) {
  return serialize(document, indent, "");
}

std::string encode(const nlohmann::json& document) { return serialize(document, -1, pair_start); }

bool has_escaped_bytes(std::string_view text) {
  while (!text.empty()) {
    const Token token = first_token(text);
    if (token.byte > 0) return true;
    text.remove_prefix(token.length);
  }
  return false;
}

nlohmann::json parse(std::string_view text) {
  if (is_too_deep(text)) return nlohmann::json::value_t::discarded;
  if (!has_escaped_bytes(text)) return nlohmann::json::parse(text, nullptr, false);
  std::string marked;
  while (!text.empty()) {
    const Token token = first_token(text);
    if (token.byte < 0)
      marked += text.substr(0, token.length);
    else
      marked += fmt::format("{}{:02x}", nul_escape, token.byte);
    text.remove_prefix(token.length);
  }
  return converted(nlohmann::json::parse(std::string_view(marked), nullptr, false),
                   without_markers);
}

}  // namespace ashlar::json_bytes
