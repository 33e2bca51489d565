// Matches wildcards and prefixes of addresses.
#include "xlators/protocol/s3/policy/patterns.h"

#include <arpa/inet.h>

#include <algorithm>
#include <string>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::array<std::uint8_t, 12> ipv4_prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

/// Returns the offset of the UTF-8 character after the one at `at`.
std::size_t next_character(std::string_view text, std::size_t at) {
  ++at;
  while (at < text.size() && (text[at] & 0xc0) == 0x80) ++at;
  return at;
}

}  // namespace

// After a mismatch, only the last star needs to take more of the text.
bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::optional<std::size_t> after_star;
  std::size_t in_pattern = 0, in_text = 0, star_end = 0;
  while (in_text < text.size()) {
    const bool has_more = in_pattern < pattern.size();
    if (has_more && pattern[in_pattern] == '*') {
      after_star = ++in_pattern;
      star_end = in_text;
    } else if (has_more && (pattern[in_pattern] == '?' || pattern[in_pattern] == text[in_text])) {
      in_text = pattern[in_pattern++] == '?' ? next_character(text, in_text) : in_text + 1;
    } else if (after_star) {
      in_pattern = *after_star;
      in_text = star_end = next_character(text, star_end);
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', in_pattern) == pattern.npos;
}

bool matches_below(std::string_view pattern, std::string_view prefix) {
  for (std::size_t i = 0; i < std::min(pattern.size(), prefix.size()); ++i) {
    if (pattern[i] == '*') return true;
    if (pattern[i] != '?' && pattern[i] != prefix[i]) return false;
  }
  return pattern.size() > prefix.size();
}

std::optional<AddressRange> AddressRange::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string address(text.substr(0, slash));
  const bool has_ipv4_form = !address.contains(':');
  const std::string as_ipv6 = has_ipv4_form ? "::ffff:" + address : address;
  AddressRange range;
  if (has_control(address) || (has_ipv4_form && !address.contains('.')) ||
      ::inet_pton(AF_INET6, as_ipv6.c_str(), range.bytes_.data()) != 1)
    return {};
  if (slash == text.npos) return range;
  const std::size_t implied_bits = has_ipv4_form ? 8 * ipv4_prefix.size() : 0;
  const std::optional<std::uint64_t> bits = parse_number(text.substr(slash + 1));
  if (!bits || implied_bits + *bits > range.prefix_bits_) return {};
  range.prefix_bits_ = implied_bits + *bits;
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

}  // namespace ashlar::s3
