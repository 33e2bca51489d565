// Alternative spellings of keys and values, and the parser of option groups.
#include "volfiles/option_input.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <ranges>

#include "core/text/units.h"
#include "volfiles/lexer.h"
#include "volfiles/option_lists.h"
#include "volfiles/option_value.h"
#include "volfiles/text_file.h"

namespace ashlar {
namespace {

std::string in_case(std::string_view text, int (*convert)(int)) {
  std::string converted(text);
  for (char& c : converted) c = static_cast<char>(convert(static_cast<unsigned char>(c)));
  return converted;
}

/// What a value measures. Some options of the type integer count seconds, days or percent.
enum class Measure : std::uint8_t { none, size, percent, duration, seconds, days, whole_percent };

Measure measure_of(const VolumeOption& option, std::string_view value) {
  if (option.type == OptionType::percent_or_size)
    return value.ends_with('%') ? Measure::percent : Measure::size;
  if (option.type == OptionType::size) return Measure::size;
  if (option.type == OptionType::percent) return Measure::percent;
  if (option.type == OptionType::time) return Measure::duration;
  if (option.type != OptionType::integer || option.key.contains("sample")) return Measure::none;
  if (option.key.ends_with("-days")) return Measure::days;
  if (option.key.ends_with("-share")) return Measure::whole_percent;
  for (const char* suffix : {"-timeout", "-time", "-interval", "-delay", "-sec", "-secs"})
    if (option.key.ends_with(suffix)) return Measure::seconds;
  return Measure::none;
}

/// "1.5 GiB" becomes "1.5GB". The result keeps the number and the unit if it can.
Result<std::string> stored_size(std::string_view value) {
  TRY(const std::uint64_t bytes, units::parse_size(value));
  const units::Quantity size = units::split(value);
  const std::uint64_t unit = units::parse_size(fmt::format("1{}", size.rest)).value_or(1);
  const std::string similar = std::string(size.number) + units::size_text(unit).substr(1);
  return parse_size(similar) == bytes ? similar : units::size_text(bytes);
}

/// errors  inval, with an example: the value is not of this measure
Result<std::string> stored_notation(Measure measure, std::string_view value) {
  if (measure == Measure::size) return stored_size(value);
  if (measure == Measure::percent) {
    TRY(const double percent, units::parse_percent(value));
    return fmt::format("{}%", percent);
  }
  if (measure == Measure::whole_percent) {
    TRY(const std::int64_t percent, units::parse_whole_percent(value));
    return std::to_string(percent);
  }
  if (measure == Measure::days) {
    const Result<std::int64_t> seconds = units::parse_whole_seconds(value, units::day_s);
    if (!seconds || *seconds % units::day_s != 0)
      return fail(Errno::inval, {}, "whole days, such as 7, 7d or 2w");
    return std::to_string(*seconds / units::day_s);
  }
  TRY(const std::int64_t seconds, units::parse_whole_seconds(value));
  return measure == Measure::seconds ? std::to_string(seconds) : units::duration_text(seconds);
}

/// Converts a value that is not valid as typed. If it is out of range, validation reports that.
Result<std::string> respell_quantity(const VolumeOption& option, Measure measure,
                                     std::string_view value, const Error& refusal) {
  const Result<std::string> stored = stored_notation(measure, value);
  if (!stored)
    return fail(Errno::inval, "option",
                fmt::format("{}; give {}", refusal.detail, stored.error().detail));
  const bool is_plain_number = units::split(value).rest.empty();
  return is_plain_number && !validate_option(option, *stored) ? std::string(value) : *stored;
}

/// Converts the sizes in "128KiB" or "*.img:1 MiB,*:128K". The stored value has no blanks.
std::string respell_block_sizes(std::string_view value) {
  std::vector<std::string> rules;
  for (const auto part : std::views::split(value, ',')) {
    const std::string_view rule = trim_blanks(std::string_view(part.begin(), part.end()));
    const std::size_t start = rule.rfind(':') + 1;  // npos + 1 is 0
    const std::string size(trim_blanks(rule.substr(start)));
    rules.push_back(std::string(rule.substr(0, start)) +
                    (units::has_basic_unit(size) ? size : stored_size(size).value_or(size)));
  }
  return fmt::format("{}", fmt::join(rules, ","));
}

/// Refuses a text that would mean something else without its blanks, which are not stored.
Result<Void> check_blanks(const VolumeOption& option, std::string_view value) {
  const bool is_path = option.type == OptionType::path || option.key.starts_with("ssl.");
  if (is_path && value.starts_with('/') && value.contains(' ')) {
    return fail(Errno::inval, "option",
                fmt::format("option {}: '{}' contains a blank; use a path without blanks",
                            option.key, printable(value)));
  }
  if (option.type != OptionType::string || option.support != OptionSupport::works ||
      blanks_separate_items(option))
    return Void{};
  const bool has_patterns =
      option.key == "features.recycle-exclude" || option.key == "cluster.stripe-block-size";
  const std::string_view remedy =
      has_patterns ? "separate patterns with a comma, and write a blank in a pattern as [[:blank:]]"
      : option.key.ends_with("-regex") ? "write a blank as [[:blank:]]"
      : option.key.ends_with("-path")  ? "separate paths with a comma, and use none with a blank"
                                       : "give a value without blanks";
  for (const auto part : std::views::split(value, ',')) {
    const std::string_view item = trim_blanks(std::string_view(part.begin(), part.end()));
    if (item.find_first_of(" \t") != std::string_view::npos)
      return fail(
          Errno::inval, "option",
          fmt::format("option {}: '{}' contains a blank; {}", option.key, printable(item), remedy));
  }
  return Void{};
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
  if (option->key == "cluster.stripe-block-size") {
    typed.value = respell_block_sizes(value);
    TRY_VOID(check_blanks(*option, typed.value));
    return typed;
  }
  TRY_VOID(check_blanks(*option, value));
  const Measure measure = measure_of(*option, value);
  // An integer with a leading zero is octal, so 030 would keep deleted files for only 24 days.
  if (measure == Measure::days && parse_integer(value) > 0 &&
      units::parse_whole_seconds(value).value_or(0) > parse_integer(value))
    return fail(Errno::inval, "option",
                fmt::format("option {}: '{}' is ambiguous; give the days without a leading zero",
                            option->key, printable(value)));
  const Result<std::string> valid = validate_option(*option, typed.value);
  if (valid) return typed;
  if (measure != Measure::none && option->scope != OptionScope::command) {
    TRY(typed.value, respell_quantity(*option, measure, value, valid.error()));
    return typed;
  }
  for (const std::string& spelling :
       {std::string(value), in_case(value, ::toupper), in_case(value, ::tolower)}) {
    if (validate_option(*option, spelling)) return OptionSetting{typed.key, spelling};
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
