// Parses, formats and generates gfids.
#include "core/gfid.h"

#include <cstring>

namespace ashlar {
namespace {

constexpr char hex_digits[] = "0123456789abcdef";
constexpr bool dash_before(int byte) { return byte == 4 || byte == 6 || byte == 8 || byte == 10; }

int hex_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

std::optional<Gfid> Gfid::parse(std::string_view text) {
  if (text.size() != text_length) return {};
  Gfid gfid;
  std::size_t at = 0;
  for (int i = 0; i < 16; ++i) {
    if (dash_before(i) && text[at++] != '-') return {};
    const int high = hex_value(text[at]), low = hex_value(text[at + 1]);
    if (high < 0 || low < 0) return {};
    gfid.bytes[static_cast<std::size_t>(i)] = static_cast<std::uint8_t>(high << 4 | low);
    at += 2;
  }
  return gfid;
}

Gfid Gfid::from_random(std::uint64_t high, std::uint64_t low) {
  Gfid gfid;
  std::memcpy(gfid.bytes.data(), &high, 8);
  std::memcpy(gfid.bytes.data() + 8, &low, 8);
  gfid.bytes[6] = static_cast<std::uint8_t>((gfid.bytes[6] & 0x0f) | 0x40);  // version 4
  gfid.bytes[8] = static_cast<std::uint8_t>((gfid.bytes[8] & 0x3f) | 0x80);  // RFC 4122 variant
  return gfid;
}

std::uint64_t Gfid::ino() const {
  if (is_null()) return ~0ull;
  std::uint64_t number = 0;
  for (std::size_t i = 8; i < 16; ++i) number = number << 8 | bytes[i];
  return number;
}

void Gfid::write_text(char* out) const {
  for (int i = 0; i < 16; ++i) {
    if (dash_before(i)) *out++ = '-';
    const std::uint8_t byte = bytes[static_cast<std::size_t>(i)];
    *out++ = hex_digits[byte >> 4];
    *out++ = hex_digits[byte & 15];
  }
}

std::string Gfid::text() const {
  std::string text(text_length, '\0');
  write_text(text.data());
  return text;
}

}  // namespace ashlar
