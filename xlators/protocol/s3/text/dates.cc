// Prints and parses dates. The process has the C locale, so the names of months are English.
#include "xlators/protocol/s3/text/dates.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

// A user can give a file any mtime, but clients fail on a year without four digits.
std::string print_date(std::int64_t time_s, const char* format) {
  const std::time_t time = std::clamp<std::int64_t>(time_s, 0, end_of_9999_s);
  std::tm parts{};
  ::gmtime_r(&time, &parts);
  std::array<char, 40> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

std::optional<std::int64_t> scan_date(std::string_view text, const char* format) {
  const std::string terminated(text);
  std::tm parts{};
  if (::strptime(terminated.c_str(), format, &parts) != terminated.c_str() + terminated.size())
    return {};
  return ::timegm(&parts);
}

}  // namespace

std::string http_date(std::int64_t time_s) { return print_date(time_s, "%a, %d %b %Y %T GMT"); }

std::string iso_date(std::int64_t time_s) { return print_date(time_s, "%FT%T.000Z"); }

std::string exact_iso_date(FileTime time) {
  std::string fraction = fmt::format("{:09}", time.nsec);
  while (fraction.size() > 3 && fraction.ends_with("000")) fraction.resize(fraction.size() - 3);
  return fmt::format("{}.{}Z", print_date(time.sec, "%FT%T"), fraction);
}

std::string compact_date(std::int64_t time_s) { return print_date(time_s, "%Y%m%dT%H%M%SZ"); }

std::optional<std::int64_t> parse_http_date(std::string_view text) {
  for (const std::string_view zone : {" GMT", " UTC", " +0000", " -0000"}) {
    if (!text.ends_with(zone)) continue;
    text.remove_suffix(zone.size());
    const std::optional<std::int64_t> time_s = scan_date(text, "%a, %d %b %Y %T");
    return time_s ? time_s : scan_date(text, "%A, %d-%b-%y %T");
  }
  return scan_date(text, "%a %b %d %T %Y");
}

std::optional<std::int64_t> parse_iso_date(std::string_view text) {
  if (!text.ends_with('Z')) return {};
  text.remove_suffix(1);
  const std::size_t point = text.find('.');
  if (point != text.npos && !parse_number(text.substr(point + 1))) return {};
  return scan_date(text.substr(0, point), "%Y-%m-%dT%T");
}

std::optional<FileTime> parse_exact_iso_date(std::string_view text) {
  constexpr std::size_t seconds_end = std::string_view("2013-05-24T00:00:00").size();
  const std::size_t zone_at = text.find_first_of("Z+-", seconds_end);
  if (zone_at == text.npos) return {};
  const std::string_view point = text.substr(seconds_end, zone_at - seconds_end);
  const std::string_view zone = text.substr(zone_at);
  std::optional<std::int64_t> time_s = scan_date(text.substr(0, seconds_end), "%Y-%m-%dT%T");
  // strptime turns the 31st of February into a day in March.
  if (!time_s || print_date(*time_s, "%FT%T") != text.substr(0, seconds_end)) return {};
  if (zone != "Z") {
    if (zone.size() != 6 || zone[0] == 'Z' || zone[3] != ':') return {};
    const auto hours = parse_number(zone.substr(1, 2)), minutes = parse_number(zone.substr(4));
    if (!hours || !minutes || *hours > 23 || *minutes > 59) return {};
    *time_s -= static_cast<std::int64_t>(*hours * 3600 + *minutes * 60) * (zone[0] == '-' ? -1 : 1);
  }
  if (*time_s < 0 || *time_s > end_of_9999_s) return {};
  if (point.empty()) return FileTime{*time_s};
  std::string digits(point.substr(1));
  if (point[0] != '.' || !parse_number(digits)) return {};
  digits.resize(9, '0');
  return FileTime{*time_s, static_cast<std::uint32_t>(*parse_number(digits))};
}

std::optional<std::int64_t> parse_compact_date(std::string_view text) {
  if (text.size() != 16) return {};
  return scan_date(text, "%Y%m%dT%H%M%SZ");
}

}  // namespace ashlar::s3
