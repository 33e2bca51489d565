// The patterns in a bucket policy: texts with wildcards, and ranges of IP addresses.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ashlar::s3 {

/// In the pattern, `*` stands for any text and `?` for one character.
bool matches_pattern(std::string_view pattern, std::string_view text);
/// Whether the pattern matches some text that begins with `prefix` and is longer.
bool matches_below(std::string_view pattern, std::string_view prefix);

class AddressRange {
 public:
  /// Reads an IPv4 or IPv6 address, which a slash and the length of a prefix may follow.
  static std::optional<AddressRange> parse(std::string_view text);

  /// Returns false also if the text is no address.
  bool contains(std::string_view address) const;

 private:
  bool is_ipv4() const;

  std::array<std::uint8_t, 16> bytes_{};  ///< An IPv4 address has the form ::ffff:A.B.C.D.
  std::size_t prefix_bits_ = 128;
};

}  // namespace ashlar::s3
