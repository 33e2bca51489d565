#include "protocol/access/address_list.h"

#include <arpa/inet.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/text/text_parts.h"

namespace ashlar::address_list {
namespace {

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  return text;
}

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::size_t end = text.find_first_of(separators);
    if (const std::string_view part = trimmed(text.substr(0, end)); !part.empty())
      parts.push_back(part);
    if (end == std::string_view::npos) break;
    text.remove_prefix(end + 1);
  }
  return parts;
}

/// Parses an IPv4 or IPv6 address into `bytes`. Returns false if the text is neither.
bool parse_address(std::string_view text, std::array<std::uint8_t, 16>& bytes, bool& is_v4) {
  const std::string copy(text);
  bytes = {};
  is_v4 = ::inet_pton(AF_INET, copy.c_str(), bytes.data()) == 1;
  return is_v4 || ::inet_pton(AF_INET6, copy.c_str(), bytes.data()) == 1;
}

bool in_range(std::string_view range, std::string_view address) {
  const std::size_t slash = range.find('/');
  std::array<std::uint8_t, 16> net, host;
  bool net_v4, host_v4;
  if (!parse_address(range.substr(0, slash), net, net_v4) ||
      !parse_address(address, host, host_v4) || net_v4 != host_v4)
    return false;
  unsigned bits = 0;
  if (!parse_whole(range.substr(slash + 1), bits) || bits > (net_v4 ? 32 : 128)) return false;
  for (std::size_t i = 0; bits > 0; ++i) {
    const unsigned taken = std::min(bits, 8u);
    const auto mask = static_cast<std::uint8_t>(0xff00u >> taken);
    if ((net[i] & mask) != (host[i] & mask)) return false;
    bits -= taken;
  }
  return true;
}

/// Returns the addresses of one list entry, "/dir(a|b)" or "a", if it applies to the directory.
std::vector<std::string_view> addresses_for(std::string_view entry,
                                            const std::optional<std::string>& directory) {
  if (!entry.starts_with('/')) return split(entry, " ");
  const std::size_t open = entry.find('('), close = entry.rfind(')');
  if (directory && normal_path(trimmed(entry.substr(0, open))) != *directory) return {};
  if (open == std::string_view::npos) return {"*"};
  if (close == std::string_view::npos || close < open) return {};
  return split(entry.substr(open + 1, close - open - 1), " |");
}

}  // namespace

std::string normal_path(std::string_view path) {
  std::string normal;
  for (const std::string_view name : nonempty_parts(path, '/')) normal.append("/").append(name);
  return normal.empty() ? "/" : normal;
}

bool entry_matches(std::string_view entry, const std::string& address,
                   const NameCheck& has_address) {
  if (entry.starts_with('!')) return !entry_matches(entry.substr(1), address, has_address);
  if (entry == "*") return true;
  if (address.empty()) return false;
  if (entry.find('/') != std::string_view::npos) return in_range(entry, address);
  const std::string pattern(entry);
  if (::fnmatch(pattern.c_str(), address.c_str(), 0) == 0) return true;
  std::array<std::uint8_t, 16> bytes, other;
  bool is_v4, other_v4;
  if (parse_address(entry, bytes, is_v4))
    return parse_address(address, other, other_v4) && is_v4 == other_v4 && bytes == other;
  if (pattern.find_first_of("*?[") != std::string::npos) return false;
  return has_address(pattern, address);
}

std::vector<std::string_view> entries_of(std::string_view list) { return split(list, ","); }

bool has_keyword(std::string_view list) {
  return std::ranges::any_of(entries_of(list), [](std::string_view entry) {
    return !entry.starts_with('/') && std::ranges::contains(addresses_for(entry, {}), pool_keyword);
  });
}

bool has_misplaced_keyword(std::string_view list) {
  for (const std::string_view entry : entries_of(list))
    for (const std::string_view address : addresses_for(entry, {}))
      if (address.starts_with('!') ? address.substr(1) == pool_keyword
                                   : address == pool_keyword && entry.starts_with('/'))
        return true;
  return false;
}

bool matches(std::string_view list, const Host& host, const NameCheck& has_address) {
  if (host.belongs_to_pool && has_keyword(list)) return true;
  for (const std::string_view entry : entries_of(list))
    for (const std::string_view address : addresses_for(entry, host.directory))
      if (address != pool_keyword && entry_matches(address, host.address, has_address)) return true;
  return false;
}

}  // namespace ashlar::address_list
