// The parsers of sizes, durations, percentages and points in time. Every command, program and
// option uses them, so that all accept the same notations. See docs/reference/values.md.
//
// Each parser reads the whole text and ignores surrounding blanks and the case of letters. The
// detail of an error completes the words "expected ...", and contains valid examples.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar::units {

inline constexpr std::int64_t day_s = std::int64_t{24} * 3600;

/// A value as it was typed. "1.5 GiB" has the number "1.5" and the rest " GiB".
struct Quantity {
  std::string_view number, rest;
};
/// The number is empty if the text does not begin with one.
Quantity split(std::string_view text);

/// Returns bytes, rounded down: "4096", "512K", "1.5GB", "10 GiB". All units are powers of 1024.
Result<std::uint64_t> parse_size(std::string_view text);
/// Whether translators of earlier releases read the size's unit: "1G" or "1GB", but not "1 GiB".
bool has_basic_unit(std::string_view size);
/// Returns bytes per second. The text is a size, which "/s" may follow.
Result<std::uint64_t> parse_rate(std::string_view text);
/// Returns seconds: "90", "10min", "1.5h", "1h 30m", "2 weeks".
/// bare_unit_s  the unit of a number that has none; 0 refuses such a number
Result<double> parse_duration(std::string_view text, std::int64_t bare_unit_s = 1);
/// As parse_duration, but refuses a fraction of a second.
Result<std::int64_t> parse_whole_seconds(std::string_view text, std::int64_t bare_unit_s = 1);
/// Reads "80", "80%" or "0.5 %". The caller checks the upper limit.
Result<double> parse_percent(std::string_view text);
/// As parse_percent, but refuses a fraction and a value above 100.
Result<std::int64_t> parse_whole_percent(std::string_view text);

/// Print a value exactly, in the largest unit that divides it: "1536MB", "90m".
std::string size_text(std::uint64_t bytes);
std::string duration_text(std::int64_t seconds);
/// Prints seconds since 1970 in the local time zone, by default as "2026-03-01 10:14:07".
std::string local_time_text(std::int64_t time_s, const char* format = "%F %T");

/// The period that a point in time names, in seconds since 1970: a day for a date, a minute for a
/// time without seconds, and otherwise one second. "Since" uses `first_s` and "until" `last_s`.
struct Period {
  std::int64_t first_s = 0, last_s = 0;
  /// Not empty if the user may have meant another time; it then says how to be precise. A command
  /// that destroys data refuses such a time.
  std::string_view ambiguity = {};
};
/// Reads "2026-03-01", "2026-03-01 10:15", "2026-03-01T10:15:30+01:00", "@1772360130", "now",
/// "today", "yesterday", or an age such as "2h" or "3 days ago". A time without a zone is local.
/// errors  inval: another notation, a year without four digits, or a time that does not exist
Result<Period> parse_time(std::string_view text, std::int64_t now_s);

}  // namespace ashlar::units
