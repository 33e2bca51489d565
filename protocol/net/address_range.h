// A range of IP addresses in CIDR notation, as access rules and bucket policies have them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ashlar {

class AddressRange {
 public:
  /// Reads an IPv4 or IPv6 address, which a slash and the length of a prefix may follow.
  static std::optional<AddressRange> parse(std::string_view text);

  /// An IPv4 address equals its form ::ffff:A.B.C.D, and lies in no other range of IPv6. A zone
  /// such as %eth0 is ignored. Returns false also if the text is no address.
  bool contains(std::string_view address) const;

 private:
  bool is_ipv4() const;

  std::array<std::uint8_t, 16> bytes_{};  ///< An IPv4 address has the form ::ffff:A.B.C.D.
  std::size_t prefix_bits_ = 128;
};

}  // namespace ashlar
