// The lists of the options auth.allow and auth.reject, which glusterd and the bricks must read
// alike. See docs/internals/credentials.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::address_list {

/// In auth.allow, this entry stands for the pool's nodes and the holders of the volume's grants.
inline constexpr std::string_view pool_keyword = "pool";

/// Returns whether the name has the address. It may suspend.
using NameCheck = std::function<bool(const std::string& name, const std::string& address)>;

struct Host {
  std::string address;  ///< Numeric. It is empty for a unix socket.
  /// The directory that the host mounts, as normal_path() spells it. Without a value, the entries
  /// for all directories apply.
  std::optional<std::string> directory = {};
  bool belongs_to_pool = false;  ///< The keyword matches it.
};

/// The path with one slash before each name and no other, so that a directory has one spelling.
std::string normal_path(std::string_view path);

/// The parts of the list between its commas. They point into `list`.
std::vector<std::string_view> entries_of(std::string_view list);
bool has_keyword(std::string_view list);
/// Whether the keyword stands where it has no meaning: after "!", or in the entry of a directory.
bool has_misplaced_keyword(std::string_view list);
/// Whether the list has a network or a pattern that no address can match, such as a network with a
/// dotted mask, a part of an address, or a pattern for host names.
bool has_unmatchable_address(std::string_view list);

/// Whether `address` matches "*", an address, a pattern, a CIDR range or a host name. A leading "!"
/// negates the entry. Suspends in `has_address`.
bool entry_matches(std::string_view entry, const std::string& address,
                   const NameCheck& has_address);
/// Suspends in `has_address`, so `list` must stay valid until then.
bool matches(std::string_view list, const Host& host, const NameCheck& has_address);

}  // namespace ashlar::address_list
