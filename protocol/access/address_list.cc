#include "protocol/access/address_list.h"

#include <fnmatch.h>

#include <algorithm>

#include "core/text/text_parts.h"
#include "protocol/net/address_range.h"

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
  if (const std::optional<AddressRange> range = AddressRange::parse(entry))
    return range->contains(address);
  const std::string name(entry);
  if (entry.find_first_of("*?[/") == std::string_view::npos)
    return entry == address || has_address(name, address);
  return ::fnmatch(name.c_str(), address.c_str(), 0) == 0;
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

bool has_unmatchable_address(std::string_view list) {
  const auto is_unmatchable = [](std::string_view address) {
    if (address.starts_with('!')) address.remove_prefix(1);
    if (AddressRange::parse(address)) return false;
    if (address.contains('/')) return true;
    if (address.find_first_of("*?[") != std::string_view::npos)
      return address.find_first_not_of("0123456789abcdefABCDEF.:*?[]!^-") != std::string_view::npos;
    return address.find_first_not_of("0123456789.") == std::string_view::npos;
  };
  return std::ranges::any_of(entries_of(list), [&](std::string_view entry) {
    return std::ranges::any_of(addresses_for(entry, {}), is_unmatchable);
  });
}

bool matches(std::string_view list, const Host& host, const NameCheck& has_address) {
  if (host.belongs_to_pool && has_keyword(list)) return true;
  for (const std::string_view entry : entries_of(list))
    for (const std::string_view address : addresses_for(entry, host.directory))
      if (address != pool_keyword && entry_matches(address, host.address, has_address)) return true;
  return false;
}

}  // namespace ashlar::address_list
