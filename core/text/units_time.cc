// Parses and prints points in time.
#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <optional>
#include <set>

#include "core/text/units.h"
#include "core/text/units_text.h"

namespace ashlar::units {
namespace {

/// Bounds every result, so that callers can compute with it. It is the end of the year 9999.
constexpr std::int64_t time_max_s = 253'402'300'799;

std::unexpected<Error> no_time() {
  return fail(Errno::inval, {},
              "an existing date with a four-digit year, such as 2026-03-01 or 2026-03-01 10:15, or "
              "an age such as 30m, 12h or 2d");
}

/// Takes a number of `digits_min` to `digits_max` digits. Returns -1 if there is none.
int take_field(std::string_view& rest, std::size_t digits_min, std::size_t digits_max) {
  const std::string_view field = take_any_of(rest, digits);
  int value = -1;
  if (field.size() >= digits_min && field.size() <= digits_max)
    std::from_chars(field.begin(), field.end(), value);
  return value;
}

/// Returns the offset from UTC of "z", "utc", "+01", "+0100" or "+01:00".
std::optional<std::int64_t> zone_offset_s(std::string_view zone) {
  if (zone == "z" || zone == "utc" || zone == "gmt") return 0;
  const bool is_west = take(zone, "-");
  if (!is_west && !take(zone, "+")) return std::nullopt;
  const bool is_joined = zone.size() == 4;
  int hours = is_joined ? take_field(zone, 4, 4) : take_field(zone, 2, 2), minutes = 0;
  if (is_joined) {
    minutes = hours % 100;
    hours /= 100;
  } else if (take(zone, ":")) {
    minutes = take_field(zone, 2, 2);
  }
  if (!zone.empty() || hours < 0 || hours > 14 || minutes < 0 || minutes > 59) return std::nullopt;
  return (is_west ? -60 : 60) * (std::int64_t{hours} * 60 + minutes);
}

std::int64_t local_offset_s(std::int64_t time_s) {
  const std::time_t time = time_s;
  std::tm parts{};
  return ::localtime_r(&time, &parts) == nullptr ? 0 : parts.tm_gmtoff;
}

/// Converts a period on the local clock, which is counted as if that clock showed UTC. Where the
/// zone's offset changes, the clock skips some times or shows them twice.
Result<Period> from_local(const Period& clock) {
  ::tzset();
  const std::set<std::int64_t> offsets = {local_offset_s(clock.first_s - day_s),
                                          local_offset_s(clock.last_s + day_s)};
  const auto instants = [&](std::int64_t clock_s) {
    std::set<std::int64_t> found;
    for (const std::int64_t offset_s : offsets)
      if (local_offset_s(clock_s - offset_s) == offset_s) found.insert(clock_s - offset_s);
    return found;
  };
  const std::set<std::int64_t> firsts = instants(clock.first_s), lasts = instants(clock.last_s);
  if (firsts.empty() && lasts.empty())
    return fail(Errno::inval, {},
                "a time that the local clock does not skip, or one with its zone, such as "
                "2026-03-29 02:30 +01:00");
  Period period = clock;
  period.first_s = firsts.empty() ? clock.first_s - *offsets.begin() : *firsts.begin();
  period.last_s = lasts.empty() ? clock.last_s - *offsets.rbegin() : *lasts.rbegin();
  if (firsts.size() > 1 && lasts.size() > 1)
    period.ambiguity = "the local clock shows it twice; add the zone, as in +01:00";
  return period;
}

/// Takes "2026-03-01", and returns the start of that day in UTC.
std::optional<std::int64_t> take_date(std::string_view& rest) {
  const int year = take_field(rest, 4, 4);
  const std::string_view separator = rest.starts_with('/') ? "/" : "-";
  const int month = take(rest, separator) ? take_field(rest, 1, 2) : -1;
  const int day = take(rest, separator) ? take_field(rest, 1, 2) : -1;
  std::tm parts{};
  parts.tm_year = year - 1900;
  parts.tm_mon = month - 1;
  parts.tm_mday = day;
  const std::time_t start = ::timegm(&parts);  // moves 30 February into March
  if (year < 1000 || parts.tm_mon != month - 1 || parts.tm_mday != day) return std::nullopt;
  return start;
}

/// Takes "10:15", "10:15:30" or "10:15:30.250" of the day that begins at `start_s`.
std::optional<Period> take_time_of_day(std::string_view& rest, std::int64_t start_s) {
  const std::int64_t hour = take_field(rest, 1, 2);
  const std::int64_t minute = take(rest, ":") ? take_field(rest, 1, 2) : -1;
  const bool has_seconds = take(rest, ":");
  const std::int64_t second = has_seconds ? take_field(rest, 1, 2) : 0;
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 59)
    return std::nullopt;
  const std::int64_t first_s = start_s + (hour * 60 + minute) * 60 + second;
  Period period{.first_s = first_s, .last_s = first_s + (has_seconds ? 0 : 59)};
  if (has_seconds && take(rest, ".") &&
      take_any_of(rest, digits).find_first_not_of('0') != std::string_view::npos)
    period.ambiguity = "the fraction of a second would be ignored; leave it out";
  return period;
}

Result<Period> parse_calendar_time(std::string_view rest) {
  const std::optional<std::int64_t> start_s = take_date(rest);
  if (!start_s) return no_time();
  std::optional<Period> clock = Period{.first_s = *start_s, .last_s = *start_s + day_s - 1};
  if (!rest.empty()) {
    if (!take(rest, "t") && take_any_of(rest, blanks).empty()) return no_time();
    if (rest.empty() || digits.contains(rest.front())) clock = take_time_of_day(rest, *start_s);
  }
  if (!clock) return no_time();
  if (rest.empty()) return from_local(*clock);
  const std::optional<std::int64_t> offset_s = zone_offset_s(trimmed(rest));
  if (!offset_s) return no_time();
  return Period{clock->first_s - *offset_s, clock->last_s - *offset_s, clock->ambiguity};
}

Result<Period> parse_seconds_since_1970(std::string_view number) {
  std::int64_t time_s = 0;
  const auto [end, error] = std::from_chars(number.begin(), number.end(), time_s);
  if (error != std::errc() || end != number.end() || time_s < 0 || time_s > time_max_s)
    return no_time();
  return Period{.first_s = time_s, .last_s = time_s};
}

}  // namespace

Result<Period> parse_time(std::string_view text, std::int64_t now_s) {
  const std::string typed = lower_case(trimmed(text));
  std::string_view rest = typed;
  if (rest == "now") return Period{.first_s = now_s, .last_s = now_s};
  if (rest == "today" || rest == "yesterday") {
    ::tzset();
    const std::int64_t day = (now_s + local_offset_s(now_s)) / day_s - (rest == "today" ? 0 : 1);
    return from_local({.first_s = day * day_s, .last_s = (day + 1) * day_s - 1});
  }
  if (take(rest, "@")) return parse_seconds_since_1970(rest);
  // Commands print times as such numbers. One of another length is more likely a year or a date.
  if (rest.size() == 10 && rest.find_first_not_of(digits) == std::string_view::npos) {
    TRY(Period period, parse_seconds_since_1970(rest));
    period.ambiguity = "it could be a date; write 2026-03-01 10:15, or @ before seconds since 1970";
    return period;
  }
  if (rest.ends_with(" ago")) rest.remove_suffix(4);
  const Result<std::int64_t> age_s = parse_whole_seconds(rest, 0);
  if (!age_s) return parse_calendar_time(typed);
  if (*age_s > time_max_s || rest.contains('+')) return no_time();  // "+2h" reads as the future
  Period period{.first_s = now_s - *age_s, .last_s = now_s - *age_s};
  if (text.contains('M') && !rest.contains("mi"))
    period.ambiguity = "M could mean months; write min for minutes, or d for days";
  return period;
}

std::string local_time_text(std::int64_t time_s, const char* format) {
  const std::time_t time = time_s;
  std::tm parts{};
  if (::localtime_r(&time, &parts) == nullptr) return std::to_string(time_s);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace ashlar::units
