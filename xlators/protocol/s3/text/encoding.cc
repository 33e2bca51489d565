// Encodes and decodes text.
#include "xlators/protocol/s3/text/encoding.h"

#include <fmt/core.h>
#include <openssl/evp.h>

#include <algorithm>
#include <limits>

#include "core/text/name_text.h"
#include "core/text/text_parts.h"
#include "core/text/units_text.h"

namespace ashlar::s3 {
namespace {

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Whether the text has only letters, digits and characters of `others`.
bool consists_of(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text,
                             [&](char c) { return is_alphanumeric(c) || others.contains(c); });
}

std::optional<char> hex_byte(std::string_view digits) {
  const auto value = digits.size() == 2 ? parse_number(digits, 16) : std::nullopt;
  if (!value) return {};
  return static_cast<char>(*value);
}

}  // namespace

std::string percent_encode(std::string_view bytes, std::string_view kept) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string text;
  text.reserve(bytes.size());
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (is_alphanumeric(c) || c == '-' || c == '.' || c == '_' || c == '~' || kept.contains(c))
      text += c;
    else
      text.append({'%', digits[byte >> 4], digits[byte & 15]});
  }
  return text;
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string bytes;
  for (std::size_t sign; (sign = text.find('%')) != text.npos; text.remove_prefix(sign + 3)) {
    const std::optional<char> byte = hex_byte(text.substr(sign + 1, 2));
    if (!byte) return {};
    bytes.append(text, 0, sign) += *byte;
  }
  bytes += text;
  return bytes;
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  text.resize(EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                              reinterpret_cast<const unsigned char*>(bytes.data()),
                              static_cast<int>(bytes.size())));
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  const std::size_t digits = text.find_last_not_of('=') + 1;
  const std::size_t padding = text.size() - digits;
  if (text.size() % 4 != 0 || padding > 2 || !consists_of(text.substr(0, digits), "+/")) return {};
  std::string bytes(text.size() / 4 * 3, '\0');
  if (text.empty()) return bytes;
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(text.data()),
                      static_cast<int>(text.size())) < 0)
    return {};
  bytes.resize(bytes.size() - padding);
  return bytes;
}

std::string to_hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  text.reserve(2 * bytes.size());
  for (const char c : bytes) {
    text += digits[static_cast<unsigned char>(c) >> 4];
    text += digits[c & 15];
  }
  return text;
}

std::optional<std::string> from_hex(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); at += 2) {
    const std::optional<char> byte = hex_byte(text.substr(at, 2));
    if (!byte) return {};
    bytes += *byte;
  }
  return bytes;
}

std::optional<std::uint64_t> parse_number(std::string_view text, int base) {
  std::uint64_t value = 0;
  if (!parse_whole(text, value, base) ||
      value > std::uint64_t{std::numeric_limits<std::int64_t>::max()})
    return {};
  return value;
}

std::optional<std::int64_t> parse_signed(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  const std::optional<std::uint64_t> magnitude = parse_number(text.substr(is_negative ? 1 : 0));
  if (!magnitude) return {};
  return static_cast<std::int64_t>(*magnitude) * (is_negative ? -1 : 1);
}

std::string lowercase(std::string_view text) { return units::lower_case(text); }

std::string_view trim(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t");
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(" \t") + 1 - first);
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  for (std::size_t end; (end = text.find(separator)) != text.npos; text.remove_prefix(end + 1))
    pieces.push_back(text.substr(0, end));
  pieces.push_back(text);
  return pieces;
}

std::vector<std::string_view> list_items(std::string_view text) {
  std::vector<std::string_view> items;
  for (const std::string_view piece : split(text, ','))
    if (!trim(piece).empty()) items.push_back(trim(piece));
  return items;
}

bool is_control(char byte) { return static_cast<unsigned char>(byte) < 0x20 || byte == 0x7f; }

bool has_control(std::string_view text) { return std::ranges::any_of(text, is_control); }

bool is_token(std::string_view text) {
  return !text.empty() && consists_of(text, "!#$%&'*+-.^_`|~");
}

std::optional<std::size_t> utf8_length(std::string_view text) {
  std::size_t count = 0;
  for (; !text.empty(); ++count) {
    const bool is_ascii = static_cast<unsigned char>(text.front()) < 0x80;
    const std::size_t bytes = is_ascii ? 1 : name_text::character_bytes(text);
    if (bytes == 0) return {};
    text.remove_prefix(bytes);
  }
  return count;
}

std::string place_of(std::string_view document, std::size_t offset) {
  const std::string_view before = document.substr(0, offset);
  const std::string_view line = before.substr(before.rfind('\n') + 1);  // npos + 1 is 0
  const auto begins_character = [](char byte) { return (byte & 0xc0) != 0x80; };
  return fmt::format("line {}, column {}", std::ranges::count(before, '\n') + 1,
                     std::ranges::count_if(line, begins_character) + 1);
}

std::optional<std::string> why_not_utf8(std::string_view document) {
  if (document.starts_with("\xFF\xFE") || document.starts_with("\xFE\xFF") ||
      document.substr(0, 2).contains('\0'))
    return "The document is in UTF-16 or UTF-32. Save it as UTF-8.";
  for (std::size_t at = 0, bytes = 0; at < document.size(); at += bytes) {
    bytes = document[at] == '\0' ? 0 : name_text::character_bytes(document.substr(at));
    if (bytes == 0)
      return fmt::format(
          "The document has a NUL, or a byte that is not UTF-8, in {}. Save it as UTF-8.",
          place_of(document, at));
  }
  return {};
}

}  // namespace ashlar::s3
