// Evaluates conditions and parses ranges.
#include "xlators/protocol/s3/model/conditions.h"

#include <fmt/core.h>

#include <algorithm>
#include <limits>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// The two numbers of "bytes=FIRST-LAST", each of which may be missing.
struct RangeEnds {
  std::optional<std::uint64_t> first, last;
};

std::optional<RangeEnds> parse_range_ends(std::string_view header) {
  constexpr std::string_view unit = "bytes=";
  if (!header.starts_with(unit)) return {};
  const std::vector<std::string_view> words = split(header.substr(unit.size()), '-');
  if (words.size() != 2 || header.find_first_not_of("0123456789-", unit.size()) != header.npos)
    return {};
  const auto number = [](std::string_view digits) -> std::optional<std::uint64_t> {
    if (digits.empty()) return {};
    return parse_number(digits).value_or(std::numeric_limits<std::int64_t>::max());
  };
  const RangeEnds ends{number(words[0]), number(words[1])};
  if ((!ends.first && !ends.last) || (ends.first && ends.last && *ends.last < *ends.first))
    return {};
  return ends;
}

}  // namespace

bool etag_matches(std::string_view list, std::string_view etag) {
  for (std::string_view item : list_items(list)) {
    if (item.starts_with("W/")) item.remove_prefix(2);  // a proxy that compresses adds it
    if (item.size() >= 2 && item.starts_with('"') && item.ends_with('"'))
      item = item.substr(1, item.size() - 2);
    if (item == "*" || item == etag) return true;
  }
  return false;
}

ReadVerdict evaluate_read_conditions(const Fields& headers, std::string_view prefix,
                                     const ObjectMetadata& object) {
  const auto header = [&](std::string_view name) {
    return headers.find(std::string(prefix).append(name));
  };
  const auto date = [&](std::string_view name) {
    const auto text = header(name);
    return text ? parse_http_date(*text) : std::nullopt;
  };
  // A condition on the ETag overrides the corresponding one on the time.
  if (const auto list = header("if-match")) {
    if (!etag_matches(*list, object.etag)) return ReadVerdict::failed;
  } else if (const auto since_s = date("if-unmodified-since")) {
    if (object.mtime.sec > *since_s) return ReadVerdict::failed;
  }
  if (const auto list = header("if-none-match")) {
    if (etag_matches(*list, object.etag)) return ReadVerdict::not_modified;
  } else if (const auto since_s = date("if-modified-since")) {
    if (object.mtime.sec <= *since_s) return ReadVerdict::not_modified;
  }
  return ReadVerdict::proceed;
}

std::unexpected<Error> condition_failed() {
  return refuse(codes::precondition_failed, "A condition of the request does not hold.");
}

std::unexpected<Error> key_not_found() {
  return refuse(codes::no_such_key, "The specified key does not exist.");
}

WriteCondition WriteCondition::from(const Fields& headers) {
  WriteCondition condition;
  if (const auto list = headers.find("if-match")) condition.if_match = *list;
  if (const auto list = headers.find("if-none-match")) condition.if_none_match = *list;
  return condition;
}

Result<Void> WriteCondition::check(const ObjectMetadata* current) const {
  if (current == nullptr && if_match) return key_not_found();
  if (current == nullptr) return Void{};
  if ((if_match && !etag_matches(*if_match, current->etag)) ||
      (if_none_match && etag_matches(*if_none_match, current->etag)))
    return condition_failed();
  return Void{};
}

Result<DeleteCondition> DeleteCondition::parse(std::optional<std::string_view> etags,
                                               std::optional<std::string_view> size_text,
                                               std::optional<std::string_view> date) {
  DeleteCondition condition;
  if (etags) condition.if_match = *etags;
  if (size_text) condition.size = parse_number(trim(*size_text));
  if (size_text && !condition.size)
    return refuse(codes::invalid_argument, "The size in a condition must be a number of bytes.");
  if (!date) return condition;
  condition.mtime_s = parse_http_date(trim(*date));
  if (!condition.mtime_s) condition.mtime_s = parse_iso_date(trim(*date));
  if (condition.mtime_s) return condition;
  return refuse(codes::invalid_argument,
                "The time in a condition must have the form Thu, 31 Jan 2030 12:00:00 GMT.");
}

Result<Void> DeleteCondition::check(const ObjectMetadata& current) const {
  if ((if_match && !etag_matches(*if_match, current.etag)) || (size && *size != current.size) ||
      (mtime_s && *mtime_s != current.mtime.sec))
    return condition_failed();
  return Void{};
}

Result<std::optional<ByteRange>> parse_range(std::string_view header, std::uint64_t size) {
  const std::optional<RangeEnds> ends = parse_range_ends(header);
  if (!ends) return std::nullopt;
  const std::uint64_t first = ends->first ? *ends->first : size - std::min(size, *ends->last);
  if (first >= size)
    return refuse(codes::invalid_range,
                  fmt::format("The range begins beyond the object's {} bytes.", size));
  const std::uint64_t end = ends->first && ends->last ? std::min(size, *ends->last + 1) : size;
  return ByteRange{first, end - first};
}

Result<ByteRange> parse_copy_range(std::string_view header, std::uint64_t size) {
  const std::optional<RangeEnds> ends = parse_range_ends(header);
  if (!ends || !ends->first || !ends->last)
    return refuse(codes::invalid_argument,
                  "x-amz-copy-source-range must have the form bytes=FIRST-LAST.");
  if (*ends->last >= size)
    return refuse(codes::invalid_copy_range,
                  fmt::format("The range ends beyond the source's {} bytes.", size));
  return ByteRange{*ends->first, *ends->last + 1 - *ends->first};
}

}  // namespace ashlar::s3
