// Parses ranges of addresses, and compares their prefixes.
#include "protocol/net/address_range.h"

#include <arpa/inet.h>

#include <algorithm>
#include <string>

#include "core/text/text_parts.h"

namespace ashlar {
namespace {

constexpr std::array<std::uint8_t, 12> ipv4_prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

}  // namespace

std::optional<AddressRange> AddressRange::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string address(text.substr(0, slash));
  const bool has_ipv4_form = !address.contains(':');
  const std::string as_ipv6 = has_ipv4_form ? "::ffff:" + address : address;
  AddressRange range;
  if (address.contains('\0') || (has_ipv4_form && !address.contains('.')) ||
      ::inet_pton(AF_INET6, as_ipv6.c_str(), range.bytes_.data()) != 1)
    return {};
  if (slash == text.npos) return range;
  const std::size_t implied_bits = has_ipv4_form ? 8 * ipv4_prefix.size() : 0;
  std::uint8_t bits = 0;
  if (!parse_whole(text.substr(slash + 1), bits) || implied_bits + bits > range.prefix_bits_)
    return {};
  range.prefix_bits_ = implied_bits + bits;
  return range;
}

bool AddressRange::is_ipv4() const {
  return std::equal(ipv4_prefix.begin(), ipv4_prefix.end(), bytes_.begin());
}

bool AddressRange::contains(std::string_view address) const {
  const std::optional<AddressRange> other = parse(address.substr(0, address.find('%')));
  if (!other || other->is_ipv4() != is_ipv4()) return false;
  for (std::size_t bit = 0; bit < prefix_bits_; ++bit)
    if (((bytes_[bit / 8] ^ other->bytes_[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
  return true;
}

}  // namespace ashlar
