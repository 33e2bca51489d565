// Arithmetic on usage, and the text form of accounts and tables.
#include "protocol/quota.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <initializer_list>
#include <system_error>
#include <tuple>

#include "core/text/text_parts.h"

namespace ashlar::quota {
namespace {

constexpr std::string_view user_prefix = "user:", group_prefix = "group:";

std::int64_t wrapping_sum(std::int64_t a, std::int64_t b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) + static_cast<std::uint64_t>(b));
}

void add_line(std::string& text, const Account& account,
              std::initializer_list<std::int64_t> numbers) {
  text += account.text();
  for (const std::int64_t number : numbers) text.append(" ").append(std::to_string(number));
  text += '\n';
}

/// `Row` is an aggregate of `count` numbers.
template <class Row, std::size_t count>
Result<std::map<Account, Row>> decode_table(std::string_view text) {
  std::map<Account, Row> table;
  while (!text.empty()) {
    const std::string_view line = take_until(text, '\n');
    std::string_view rest = line;
    const std::optional<Account> account = Account::parse(take_until(rest, ' '));
    std::array<std::int64_t, count> numbers{};
    const bool has_numbers = std::ranges::all_of(
        numbers, [&](std::int64_t& number) { return parse_whole(take_until(rest, ' '), number); });
    if (!account || !has_numbers || !rest.empty())
      return fail(Errno::inval, "quota", "malformed line \"" + std::string(line) + '"');
    table.emplace_hint(table.end(), *account,
                       std::apply([](auto... each) { return Row{each...}; }, numbers));
  }
  return table;
}

}  // namespace

std::string Account::text() const {
  if (kind == Kind::directory) return gfid.text();
  return std::string(kind == Kind::user ? user_prefix : group_prefix) + std::to_string(id);
}

std::optional<Account> Account::parse(std::string_view text) {
  if (const std::optional<Gfid> parsed = Gfid::parse(text)) return directory(*parsed);
  std::uint32_t number = 0;
  if (text.starts_with(user_prefix) && parse_whole(text.substr(user_prefix.size()), number))
    return user(number);
  if (text.starts_with(group_prefix) && parse_whole(text.substr(group_prefix.size()), number))
    return group(number);
  return std::nullopt;
}

Usage& Usage::operator+=(const Usage& other) {
  bytes = wrapping_sum(bytes, other.bytes);
  files = wrapping_sum(files, other.files);
  directories = wrapping_sum(directories, other.directories);
  return *this;
}

Usage Usage::operator-() const {
  return {wrapping_sum(~bytes, 1), wrapping_sum(~files, 1), wrapping_sum(~directories, 1)};
}

Usage max(const Usage& a, const Usage& b) {
  return {std::max(a.bytes, b.bytes), std::max(a.files, b.files),
          std::max(a.directories, b.directories)};
}

bool Limits::allow(const Usage& used, const Usage& growth) const {
  const Usage after = used + growth;
  const bool adds_object = growth.objects() > 0;
  if (objects != 0 && adds_object && after.objects() > objects) return false;
  if (bytes == 0) return true;
  if (growth.bytes > 0) return after.bytes <= bytes;
  return !adds_object || after.bytes < bytes;
}

void add_set(UsageTable& volume, const UsageTable& set) {
  for (const auto& [account, usage] : set) {
    Usage& total = volume[account];
    total += {.bytes = usage.bytes, .files = usage.files};
    total.directories = std::max(total.directories, usage.directories);
  }
}

std::string encode(const UsageTable& table) {
  std::string text;
  for (const auto& [account, usage] : table)
    add_line(text, account, {usage.bytes, usage.files, usage.directories});
  return text;
}

std::string encode(const LimitTable& table) {
  std::string text;
  for (const auto& [account, limits] : table)
    add_line(text, account, {limits.bytes, limits.soft_bytes, limits.objects, limits.soft_objects});
  return text;
}

Result<UsageTable> decode_usage(std::string_view text) { return decode_table<Usage, 3>(text); }
Result<LimitTable> decode_limits(std::string_view text) { return decode_table<Limits, 4>(text); }

Usage usage_in(const UsageTable& table, const Account& account) {
  const auto found = table.find(account);
  return found == table.end() ? Usage{} : found->second;
}

}  // namespace ashlar::quota
