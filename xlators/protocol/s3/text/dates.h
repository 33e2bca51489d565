// The notations of time in S3's messages. Times are seconds since 1970.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/iatt.h"

namespace ashlar::s3 {

/// The last time that these notations can express.
inline constexpr std::int64_t end_of_9999_s = 253402300799;

/// "Fri, 24 May 2013 00:00:00 GMT", for headers.
std::string http_date(std::int64_t time_s);
/// "2013-05-24T00:00:00.000Z", for XML.
std::string iso_date(std::int64_t time_s);
/// As iso_date, with as many groups of three digits as the fraction needs.
std::string exact_iso_date(FileTime time);
/// "20130524T000000Z", for Signature Version 4.
std::string compact_date(std::int64_t time_s);

/// Also reads the two obsolete forms of RFC 9110, and the zones "UTC", "+0000" and "-0000".
std::optional<std::int64_t> parse_http_date(std::string_view text);
/// The fraction of a second is optional, and is dropped.
std::optional<std::int64_t> parse_iso_date(std::string_view text);
/// Keeps the fraction, and also reads an offset such as "+01:00" in place of the "Z".
std::optional<FileTime> parse_exact_iso_date(std::string_view text);
std::optional<std::int64_t> parse_compact_date(std::string_view text);

}  // namespace ashlar::s3
