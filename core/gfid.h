// Gfid: the identity of a file system object within a volume.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar {

/// 16 bytes: an RFC 4122 UUID, except for a few reserved values such as the root's.
struct Gfid {
  std::array<std::uint8_t, 16> bytes{};

  static constexpr std::size_t text_length = 36;

  static constexpr Gfid null() { return {}; }
  static constexpr Gfid reserved(std::uint8_t last) {
    Gfid gfid;
    gfid.bytes[15] = last;
    return gfid;
  }
  static constexpr Gfid root() { return reserved(1); }
  /// Reads the canonical 36 character form, either case.
  static std::optional<Gfid> parse(std::string_view text);
  /// Version 4 UUID out of 128 random bits.
  static Gfid from_random(std::uint64_t high, std::uint64_t low);

  bool is_null() const { return *this == null(); }
  bool is_root() const { return *this == root(); }
  /// Inode number shown to applications: the last 8 bytes, big-endian; root is 1.
  std::uint64_t ino() const;
  /// Canonical lower-case text, 36 characters.
  std::string text() const;
  /// Writes the 36 characters without a terminator.
  void write_text(char* out) const;

  friend constexpr auto operator<=>(const Gfid&, const Gfid&) = default;
};

struct GfidHash {
  std::size_t operator()(const Gfid& gfid) const noexcept {
    std::uint64_t high, low;
    std::memcpy(&high, gfid.bytes.data(), 8);
    std::memcpy(&low, gfid.bytes.data() + 8, 8);
    return high * 0x9e3779b97f4a7c15ull ^ low;
  }
};

}  // namespace ashlar
