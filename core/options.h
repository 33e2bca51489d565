// Declares a translator's options as a struct, and loads them from the text of a volfile.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// Options of one xlator as the volfile has them: name to text.
using OptionMap = std::map<std::string, std::string, std::less<>>;

/// Sizes in bytes ("64KB", "1MB", "4096"), times in seconds ("10", "5m"), percentages
/// ("20%"): types of their own, so that the member's type picks the parser.
struct Size {
  std::uint64_t bytes = 0;
};
struct Seconds {
  std::int64_t count = 0;
};
struct Percent {
  double value = 0;
};

/// Parsers of option values; the Error's detail says what was expected.
namespace option_text {
Result<bool> parse_bool(std::string_view text);
Result<std::int64_t> parse_int(std::string_view text);
Result<Size> parse_size(std::string_view text);
Result<Seconds> parse_seconds(std::string_view text);
Result<Percent> parse_percent(std::string_view text);
}  // namespace option_text

/// One option of an xlator as documentation and validation see it.
struct OptionInfo {
  std::string name;
  std::string type;  ///< "bool", "int", "size", "time", "percent", "text".
  std::string default_value;
  std::string doc;
};

/// Describes how option `name` gets into a member of Options; built with key(), then refined:
/// key("threads", &Options::threads, "Worker threads").range(1, 64)
template <class Options, class T>
struct OptionKey {
  std::string_view name;
  T Options::* member;
  std::string_view doc;
  double minimum = std::numeric_limits<double>::lowest();
  double maximum = std::numeric_limits<double>::max();
  std::string_view choices = {};  ///< "a|b|c"; empty: anything.
  std::string_view synonym = {};

  constexpr OptionKey range(double low, double high) const {
    OptionKey copy = *this;
    copy.minimum = low;
    copy.maximum = high;
    return copy;
  }
  constexpr OptionKey one_of(std::string_view list) const {
    OptionKey copy = *this;
    copy.choices = list;
    return copy;
  }
  /// An older name that is accepted too.
  constexpr OptionKey also(std::string_view old_name) const {
    OptionKey copy = *this;
    copy.synonym = old_name;
    return copy;
  }
};

template <class Options, class T>
constexpr OptionKey<Options, T> key(std::string_view name, T Options::* member,
                                    std::string_view doc) {
  return {.name = name, .member = member, .doc = doc};
}

namespace detail {

template <class T>
struct OptionType;
template <>
struct OptionType<bool> {
  static constexpr std::string_view name = "bool";
  static Result<bool> parse(std::string_view text) { return option_text::parse_bool(text); }
  static double number(bool) { return 0; }
  static std::string print(bool value) { return value ? "on" : "off"; }
};
template <std::integral T>
struct OptionType<T> {
  static constexpr std::string_view name = "int";
  static Result<T> parse(std::string_view text) {
    TRY(const std::int64_t value, option_text::parse_int(text));
    if (!std::in_range<T>(value)) {
      using Limits = std::numeric_limits<T>;
      return fail(Errno::range, {},
                  "a number from " + std::to_string(Limits::min()) + " to " +
                      std::to_string(Limits::max()));
    }
    return static_cast<T>(value);
  }
  static double number(T value) { return static_cast<double>(value); }
  static std::string print(T value) { return std::to_string(value); }
};
template <>
struct OptionType<Size> {
  static constexpr std::string_view name = "size";
  static Result<Size> parse(std::string_view text) { return option_text::parse_size(text); }
  static double number(Size value) { return static_cast<double>(value.bytes); }
  static std::string print(Size value) { return std::to_string(value.bytes); }
};
template <>
struct OptionType<Seconds> {
  static constexpr std::string_view name = "time";
  static Result<Seconds> parse(std::string_view text) { return option_text::parse_seconds(text); }
  static double number(Seconds value) { return static_cast<double>(value.count); }
  static std::string print(Seconds value) { return std::to_string(value.count); }
};
template <>
struct OptionType<Percent> {
  static constexpr std::string_view name = "percent";
  static Result<Percent> parse(std::string_view text) { return option_text::parse_percent(text); }
  static double number(Percent value) { return value.value; }
  static std::string print(Percent value) { return std::to_string(value.value) + "%"; }
};
template <>
struct OptionType<std::string> {
  static constexpr std::string_view name = "text";
  static Result<std::string> parse(std::string_view text) { return std::string(text); }
  static double number(const std::string&) { return 0; }
  static std::string print(const std::string& value) { return value; }
};

/// Error that names xlator, option, value and what was expected.
std::unexpected<Error> bad_option(std::string_view xlator, std::string_view option,
                                  std::string_view value, std::string_view expected);
bool is_choice(std::string_view choices, std::string_view value);
std::string range_text(double minimum, double maximum);

template <class Options, class T>
Result<Void> load_option(Options& options, const OptionKey<Options, T>& key, const OptionMap& map,
                         std::string_view xlator) {
  auto found = map.find(key.name);
  if (found == map.end() && !key.synonym.empty()) found = map.find(key.synonym);
  if (found == map.end()) return Void{};
  const std::string& text = found->second;
  Result<T> value = OptionType<T>::parse(text);
  if (!value) return bad_option(xlator, key.name, text, value.error().detail);
  const double number = OptionType<T>::number(*value);
  if (number < key.minimum || number > key.maximum)
    return bad_option(xlator, key.name, text, range_text(key.minimum, key.maximum));
  if (!key.choices.empty() && !is_choice(key.choices, text))
    return bad_option(xlator, key.name, text, "one of " + std::string(key.choices));
  options.*key.member = *std::move(value);
  return Void{};
}

}  // namespace detail

/// Fills Options from the volfile's text, by Options::keys; options without a key are left to the
/// caller. errors  inval, naming xlator, option, value and what was expected
template <class Options>
Result<Options> load_options(const OptionMap& map, std::string_view xlator) {
  Options options;
  Result<Void> outcome = Void{};
  std::apply(
      [&](const auto&... keys) {
        static_cast<void>(
            ((outcome = detail::load_option(options, keys, map, xlator), outcome.has_value()) &&
             ...));
      },
      Options::keys);
  if (!outcome) return std::unexpected(outcome.error());
  return options;
}

/// The options of an xlator for help texts and validation.
template <class Options>
std::vector<OptionInfo> describe_options() {
  const Options defaults;
  std::vector<OptionInfo> infos;
  auto add = [&]<class T>(const OptionKey<Options, T>& key) {
    infos.push_back({.name = std::string(key.name),
                     .type = std::string(detail::OptionType<T>::name),
                     .default_value = detail::OptionType<T>::print(defaults.*key.member),
                     .doc = std::string(key.doc)});
  };
  std::apply([&](const auto&... keys) { (add(keys), ...); }, Options::keys);
  return infos;
}

}  // namespace ashlar
