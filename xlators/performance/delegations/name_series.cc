// Finds the number in which two names differ.
#include "name_series.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

namespace ashlar::delegation {
namespace {

constexpr std::string_view decimal_digits = "0123456789";

struct NumberInName {
  std::uint64_t value = 0;
  std::size_t digits = 0;
  std::string_view suffix;
};

std::optional<NumberInName> number_at(std::string_view name, std::size_t begin) {
  NumberInName number;
  const char* const first = name.data() + begin;
  const auto [end, error] = std::from_chars(first, name.data() + name.size(), number.value);
  if (error != std::errc()) return {};
  number.digits = static_cast<std::size_t>(end - first);
  number.suffix = name.substr(begin + number.digits);
  return number;
}

}  // namespace

void NameSeries::add(std::string_view name) {
  if (name == last_) return;
  const std::string previous = std::exchange(last_, std::string(name));
  const std::string_view common(name.begin(), std::ranges::mismatch(name, previous).in1);
  const std::size_t begin = common.find_last_not_of(decimal_digits) + 1;  // npos + 1 is 0
  const std::optional<NumberInName> from = number_at(previous, begin), to = number_at(name, begin);
  if (!from || !to || from->suffix != to->suffix || to->value <= from->value) {
    steps_ = 0;
    return;
  }
  const std::uint64_t step = to->value - from->value;
  steps_ = begin == begin_ && step == step_ ? steps_ + 1 : 1;
  begin_ = begin;
  digits_ = to->digits;
  number_ = to->value;
  step_ = step;
}

std::string NameSeries::predict(std::size_t ahead) const {
  const std::string_view last = last_;
  return fmt::format("{}{:0{}}{}", last.substr(0, begin_), number_ + ahead * step_, digits_,
                     last.substr(begin_ + digits_));
}

}  // namespace ashlar::delegation
