// Normalises the separators of list values, and parses address lists with subdirectories.
#include "volfiles/option_lists.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "core/text/text_parts.h"

namespace ashlar {
namespace {

constexpr std::string_view blanks = " \t", list_separators = " \t,";

std::string_view without_leading(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.find_first_not_of(characters), text.size()));
}

std::string_view without_trailing_blanks(std::string_view text) {
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

/// The items between any of the separators, with `separator` between them.
std::string rejoined(std::string_view text, std::string_view separators,
                     std::string_view separator) {
  std::vector<std::string_view> items;
  while (!(text = without_leading(text, separators)).empty()) {
    items.push_back(text.substr(0, text.find_first_of(separators)));
    text.remove_prefix(items.back().size());
  }
  return fmt::format("{}", fmt::join(items, separator));
}

/// Takes "/dir(a|b)" or "/dir" from the start of `rest`. A directory's name may contain blanks.
/// follows_blank  only blanks separate it from the entry before
Result<std::string> take_directory_entry(const VolumeOption& option, std::string_view& rest,
                                         bool follows_blank) {
  const std::size_t end = std::min(rest.find_first_of(",("), rest.size());
  const std::string_view directory = without_trailing_blanks(rest.substr(0, end));
  rest.remove_prefix(end);
  const bool has_addresses = rest.starts_with('(');
  // A directory alone stands for every address, so a wrong guess would admit or refuse them all.
  const bool is_ambiguous =
      has_addresses ? directory.contains(" /")
                    : follows_blank || directory.find_first_of(blanks) != directory.npos;
  if (is_ambiguous) {
    return fail(Errno::inval, "option",
                fmt::format("option {}: '{}' is ambiguous; separate entries with commas, and write "
                            "a directory as /dir(address|address) and a range as 10.0.0.0/24",
                            option.key, directory));
  }
  if (!has_addresses) return std::string(directory);
  const std::size_t close = rest.find(')');
  if (close == std::string_view::npos) {
    return fail(Errno::inval, "option",
                fmt::format("option {}: the addresses of '{}' lack the closing parenthesis",
                            option.key, directory));
  }
  const std::string addresses = rejoined(rest.substr(1, close - 1), " \t,|", "|");
  rest.remove_prefix(close + 1);
  return fmt::format("{}({})", directory, addresses);
}

Result<std::string> stored_addresses(const VolumeOption& option, std::string_view rest) {
  std::vector<std::string> entries;
  for (;;) {
    const bool follows_blank = !entries.empty() && !without_leading(rest, blanks).starts_with(',');
    rest = without_leading(rest, list_separators);
    if (rest.empty()) return fmt::format("{}", fmt::join(entries, ","));
    if (rest.starts_with('/')) {
      TRY(std::string entry, take_directory_entry(option, rest, follows_blank));
      entries.push_back(std::move(entry));
    } else {
      entries.emplace_back(rest.substr(0, rest.find_first_of(list_separators)));
      rest.remove_prefix(entries.back().size());
    }
  }
}

}  // namespace

bool lists(std::string_view comma_list, std::string_view item) {
  while (!comma_list.empty())
    if (take_until(comma_list, ',') == item) return true;
  return false;
}

bool blanks_separate_items(const VolumeOption& option) {
  return !option.list_separator.empty() || option.type == OptionType::addresses;
}

Result<std::string> stored_form(const VolumeOption& option, std::string_view typed) {
  if (const std::string_view separator = option.list_separator; !separator.empty())
    return rejoined(typed, std::string(list_separators).append(separator), separator);
  if (option.type == OptionType::addresses) return stored_addresses(option, typed);
  return rejoined(typed, blanks, "");
}

}  // namespace ashlar
