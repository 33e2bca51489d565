// Alternative spellings of keys and values, and the parser of option groups.
#include "volfiles/option_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "volfiles/lexer.h"
#include "volfiles/text_file.h"

namespace ashlar {
namespace {

std::string in_case(std::string_view text, int (*convert)(int)) {
  std::string converted(text);
  for (char& c : converted) c = static_cast<char>(convert(static_cast<unsigned char>(c)));
  return converted;
}

/// "1g", "1 GiB" and "1Gi" become "1GB". All units are powers of 1024.
std::string respell_size(std::string_view number, const std::string& unit) {
  const bool is_unit = !unit.empty() && std::string_view("kmgtp").contains(unit.front()) &&
                       (unit.size() == 1 || unit.substr(1) == "i" || unit.substr(1) == "ib");
  return is_unit ? fmt::format("{}{}B", number, in_case(unit.substr(0, 1), ::toupper)) : "";
}

/// "10 sec" and "10S" become "10s".
std::string respell_time(std::string_view number, const std::string& unit) {
  for (const std::string_view word :
       {"seconds", "secs", "minutes", "mins", "hours", "hrs", "days", "weeks", "wk"})
    if (!unit.empty() && word.starts_with(unit)) return fmt::format("{}{}", number, word.front());
  return "";
}

/// The spellings to try for a value that is not valid as typed.
std::vector<std::string> other_spellings(const VolumeOption& option, std::string_view value) {
  const std::size_t end = std::min(value.find_first_not_of("0123456789."), value.size());
  const std::string_view number = value.substr(0, end);
  const std::string unit = in_case(trim_blanks(value.substr(end)), ::tolower);
  std::vector<std::string> spellings = {std::string(value), in_case(value, ::toupper),
                                        in_case(value, ::tolower)};
  if (option.type == OptionType::size || option.type == OptionType::percent_or_size)
    spellings.push_back(respell_size(number, unit));
  if (option.type == OptionType::time) spellings.push_back(respell_time(number, unit));
  return spellings;
}

/// Removes a comment that follows a value. A user.* value is free text and has none.
std::string_view without_comment(std::string_view key, std::string_view value) {
  if (is_user_key(key)) return value;
  return value.substr(0, std::min(value.find(" #"), value.find("\t#")));
}

}  // namespace

Result<OptionSetting> respell_setting(std::string_view key, std::string_view value) {
  if (key.size() > option_key_bytes_max || value.size() > option_value_bytes_max) {
    return fail(Errno::inval, "option",
                fmt::format("option {} is too long: a key may have {} bytes, and a value {}",
                            printable(key), option_key_bytes_max, option_value_bytes_max));
  }
  OptionSetting typed{std::string(key), std::string(value)};
  if (is_user_key(key)) return typed;
  // `volume info` prints "KEY: VALUE", and such lines get pasted.
  std::string_view name = trim_blanks(key);
  if (name.ends_with(':')) name.remove_suffix(1);
  const VolumeOption* option = find_option(name);
  if (option == nullptr) return typed;
  typed.key = name;
  value = trim_blanks(value);
  const bool is_path = option->type == OptionType::path || option->key.starts_with("ssl.");
  if (is_path && value.starts_with('/') && value.contains(' ')) {
    return fail(Errno::inval, "option",
                fmt::format("option {}: '{}' contains a blank; use a path without blanks",
                            option->key, printable(value)));
  }
  if (validate_option(*option, typed.value)) return typed;
  for (std::string& spelling : other_spellings(*option, value)) {
    if (validate_option(*option, spelling)) return OptionSetting{typed.key, std::move(spelling)};
  }
  return typed;
}

Result<std::vector<OptionSetting>> parse_option_group(std::string_view text,
                                                      std::string_view file_name) {
  const auto invalid = [&](const std::string& why) {
    return fail(Errno::inval, "option",
                fmt::format("'{}' file format not valid. {}", file_name, why));
  };
  TRY(std::string_view rest, without_byte_order_mark(text, file_name));
  std::vector<OptionSetting> settings;
  for (std::size_t number = 1; !rest.empty(); ++number) {
    const std::size_t end = std::min(rest.find('\n'), rest.size());
    const std::string_view line = trim_blanks(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t equals = std::min(line.find('='), line.size());
    const std::string_view key = trim_blanks(line.substr(0, equals));
    const std::string_view value =
        trim_blanks(without_comment(key, line.substr(std::min(equals + 1, line.size()))));
    if (key.empty() || value.empty())
      return invalid(fmt::format("Line {} is not KEY=VALUE: {}", number, printable(line)));
    if (!is_user_key(key) && find_option(key) == nullptr) {
      return invalid(fmt::format("Line {}: option {} does not exist. {}", number, printable(key),
                                 suggest_option(key)));
    }
    settings.push_back({std::string(key), std::string(value)});
  }
  if (settings.empty()) return invalid("It has no line of the form KEY=VALUE.");
  return settings;
}

}  // namespace ashlar
