// Quota: accounts, their usage and limits, and the requests with which glusterd exchanges them with
// bricks (docs/internals/quota.md).
#pragma once

#include <fmt/format.h>

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::quota {

/// What usage is charged to: a directory with everything below it, a user, or a group.
struct Account {
  enum class Kind : std::uint8_t { directory, user, group };
  Kind kind = Kind::directory;
  std::uint32_t id = 0;  ///< Of a user or group.
  Gfid gfid = {};        ///< Of a directory.

  static Account directory(const Gfid& gfid) { return {.gfid = gfid}; }
  static Account user(std::uint32_t uid) { return {.kind = Kind::user, .id = uid}; }
  static Account group(std::uint32_t gid) { return {.kind = Kind::group, .id = gid}; }
  /// The gfid, "user:UID" or "group:GID".
  std::string text() const;
  static std::optional<Account> parse(std::string_view text);
  friend auto operator<=>(const Account&, const Account&) = default;
};

/// An amount of usage, or the difference of two. Sums wrap around instead of overflowing, because a
/// few sparse files can exceed 63 bits, and must cancel out when they are removed.
struct Usage {
  std::int64_t bytes = 0;
  std::int64_t files = 0;  ///< All objects other than directories.
  std::int64_t directories = 0;

  std::int64_t objects() const { return files + directories; }
  Usage& operator+=(const Usage& other);
  Usage operator-() const;
  friend Usage operator+(Usage a, const Usage& b) { return a += b; }
  friend Usage operator-(Usage a, const Usage& b) { return a += -b; }
  friend bool operator==(const Usage&, const Usage&) = default;
};
/// The larger value of each member.
Usage max(const Usage& a, const Usage& b);

/// The limits of one account. 0 means that there is none.
struct Limits {
  std::int64_t bytes = 0, soft_bytes = 0;
  std::int64_t objects = 0, soft_objects = 0;
  /// Whether `growth` fits in addition to `used`. A new object also needs at least one free byte.
  bool allow(const Usage& used, const Usage& growth) const;
  friend bool operator==(const Limits&, const Limits&) = default;
};

using UsageTable = std::map<Account, Usage>;
using LimitTable = std::map<Account, Limits>;

/// Tables are sent and stored as text: one line for each account, with its numbers after it.
std::string encode(const UsageTable& table);
std::string encode(const LimitTable& table);
/// errors  inval, quoting the line
Result<UsageTable> decode_usage(std::string_view text);
Result<LimitTable> decode_limits(std::string_view text);

/// A size as the quota commands and events show it, such as "6.0MB" or "512Bytes".
inline std::string size_text(std::int64_t bytes) {
  constexpr const char* units[] = {"KB", "MB", "GB", "TB", "PB"};
  for (int i = 4; i >= 0; --i)
    if (const std::int64_t unit = std::int64_t{1} << (10 * (i + 1)); bytes >= unit)
      return fmt::format("{:.1f}{}", static_cast<double>(bytes) / static_cast<double>(unit),
                         units[i]);
  return fmt::format("{}Bytes", bytes);
}

/// The usage that the table has for the account, or none.
Usage usage_in(const UsageTable& table, const Account& account);
/// Adds the usage of one set of bricks to that of others. Directories are not added, because every
/// set has all of them.
void add_set(UsageTable& volume, const UsageTable& set);

}  // namespace ashlar::quota
