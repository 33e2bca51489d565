// Validates UTF-8, and escapes the bytes of names.
#include "core/text/name_text.h"

#include <fmt/format.h>

#include <algorithm>

namespace ashlar::name_text {
namespace {

unsigned byte_at(std::string_view text, std::size_t index) {
  return index < text.size() ? static_cast<unsigned char>(text[index]) : 0;
}

/// Whether `text` begins with one of U+10FC00 to U+10FCFF.
bool begins_with_escape(std::string_view text) {
  return text.starts_with("\xf4\x8f") && (byte_at(text, 2) & 0xfcU) == 0xb0 &&
         character_bytes(text) == 4;
}

bool is_control(std::string_view character) {
  const unsigned first = byte_at(character, 0);
  return first < 0x20 || first == 0x7f ||
         (first == 0xc2 && character.size() == 2 && byte_at(character, 1) < 0xa0);
}

/// Removes and returns the first character, or the first byte if that is invalid.
std::string_view take_character(std::string_view& rest) {
  const std::string_view taken = rest.substr(0, std::max<std::size_t>(character_bytes(rest), 1));
  rest.remove_prefix(taken.size());
  return taken;
}

std::string with_octal_escapes(std::string_view name, bool escapes_backslash) {
  std::string shown;
  while (!name.empty()) {
    const std::string_view character = take_character(name);
    if (!is_control(character) && !(escapes_backslash && character == "\\")) {
      shown += character;
      continue;
    }
    for (const unsigned char byte : character) shown += fmt::format("\\{:03o}", byte);
  }
  return shown;
}

}  // namespace

// The ranges are those of RFC 3629, section 4, which exclude overlong forms and surrogates.
std::size_t character_bytes(std::string_view text) {
  const unsigned first = byte_at(text, 0), second = byte_at(text, 1);
  if (first < 0x80) return text.empty() ? 0 : 1;
  const unsigned second_min = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  const unsigned second_max = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  if (first < 0xc2 || first > 0xf4 || second < second_min || second > second_max) return 0;
  const std::size_t length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (std::size_t i = 2; i < length; ++i)
    if ((byte_at(text, i) & 0xc0U) != 0x80) return 0;
  return length;
}

std::string for_terminal(std::string_view name) { return with_octal_escapes(name, false); }

std::string for_terminal_reversibly(std::string_view name) {
  return with_octal_escapes(name, true);
}

std::string to_unicode(std::string_view name) {
  std::string text;
  while (!name.empty()) {
    const std::string_view character = take_character(name);
    const bool is_forbidden =
        (byte_at(character, 0) < 0x20 && !std::string_view("\t\n\r").contains(character)) ||
        character == "\xef\xbf\xbe" || character == "\xef\xbf\xbf";
    if (character_bytes(character) != 0 && !is_forbidden && !begins_with_escape(character)) {
      text += character;
      continue;
    }
    for (const unsigned char byte : character)
      text += {'\xf4', '\x8f', static_cast<char>(0xb0U | (byte >> 6U)),
               static_cast<char>(0x80U | (byte & 0x3fU))};
  }
  return text;
}

std::string from_unicode(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    if (begins_with_escape(character))
      name += static_cast<char>((byte_at(character, 2) << 6U) | (byte_at(character, 3) & 0x3fU));
    else
      name += character;
  }
  return name;
}

}  // namespace ashlar::name_text
