// Encodes and decodes the xattr user.ashlar.s3, which has the form of a query string.
#include "xlators/protocol/s3/model/metadata.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::size_t user_metadata_bytes_max = 2048, part_runs_max = 100;

std::string without_aws_chunked(std::string_view encodings) {
  if (!lowercase(encodings).contains("aws-chunked")) return std::string(encodings);
  std::string rest;
  for (const std::string_view encoding : list_items(encodings))
    if (lowercase(encoding) != "aws-chunked")
      rest.append(rest.empty() ? "" : ", ").append(encoding);
  return rest;
}

/// 32 hexadecimal digits, which a dash and a number may follow.
bool is_etag(std::string_view text) {
  return text.size() >= 32 && from_hex(text.substr(0, 32)) &&
         (text.size() == 32 ||
          (text.size() < 40 && text[32] == '-' && parse_number(text.substr(33))));
}

std::optional<FileTime> parse_file_time(std::string_view text) {
  const std::vector<std::string_view> words = split(text, '.');
  const std::optional<std::int64_t> sec = parse_signed(words.front());
  const std::optional<std::uint64_t> nsec = parse_number(words.back());
  if (words.size() != 2 || !sec || !nsec || *nsec >= 1'000'000'000) return {};
  return FileTime{*sec, static_cast<std::uint32_t>(*nsec)};
}

/// Reads "COUNTxBYTES,...". Returns nothing unless the parts add up to `size`.
std::optional<std::vector<ObjectMetadata::PartRun>> parse_part_runs(std::string_view text,
                                                                    std::uint64_t size) {
  std::vector<ObjectMetadata::PartRun> runs;
  if (text.empty()) return runs;
  for (const std::string_view item : split(text, ',')) {
    const std::vector<std::string_view> words = split(item, 'x');
    const auto count = parse_number(words.front()), bytes = parse_number(words.back());
    if (words.size() != 2 || !count || !bytes || *count == 0 || *count > 10'000 ||
        *bytes > size / *count)
      return {};
    size -= *count * *bytes;
    runs.push_back({*count, *bytes});
  }
  if (size != 0) return {};
  return runs;
}

}  // namespace

Result<Fields> headers_to_store(const Fields& request_headers) {
  Fields stored;
  for (const std::string_view name : stored_header_names) {
    std::string value(request_headers.get(lowercase(name)));
    if (name == "Content-Encoding") value = without_aws_chunked(value);
    if (name == "Content-Type" && value.empty()) value = "binary/octet-stream";
    if (has_control(value))
      return refuse(codes::invalid_argument, fmt::format("{} has a control character.", name));
    if (!value.empty()) stored.add(name, value);
  }
  std::size_t user_bytes = 0;
  for (const Field& header : request_headers) {
    if (!header.name.starts_with(user_metadata_prefix)) continue;
    if (!is_token(header.name))
      return refuse(codes::invalid_argument,
                    "The name of metadata must be valid in an HTTP header.");
    user_bytes += header.name.size() - user_metadata_prefix.size() + header.value.size();
    stored.add(header.name, header.value);
  }
  if (user_bytes > user_metadata_bytes_max)
    return refuse(codes::metadata_too_large, "The x-amz-meta headers may have at most 2 KiB.");
  return stored;
}

Fields stored_headers_in(const Fields& record) {
  Fields headers;
  for (const std::string_view name : stored_header_names)
    if (const auto value = record.find(name)) headers.add(name, *value);
  for (const Field& field : record)
    if (field.name.starts_with(user_metadata_prefix) && is_token(field.name))
      headers.add(lowercase(field.name), field.value);
  return headers;
}

std::string ObjectMetadata::encode() const {
  Fields record;
  record.add("version", "1");
  record.add_number("size", size);
  record.add("mtime", fmt::format("{}.{:09}", mtime.sec, mtime.nsec));
  record.add("etag", etag);
  if (is_versioned) record.add("versioned", "1");
  checksum.store(record);
  if (!upload_id.empty()) record.add("upload", upload_id);
  for (const PartRun& run : parts)
    record.combine("parts", fmt::format("{}x{}", run.count, run.bytes));
  for (const Field& header : headers) record.add(header.name, header.value);
  return record.to_record();
}

std::optional<ObjectMetadata> ObjectMetadata::decode(std::string_view xattr) {
  const std::optional<Fields> record = Fields::parse_query(xattr);
  if (!record || record->get("version") != "1" || !is_etag(record->get("etag"))) return {};
  const std::optional<std::uint64_t> size = parse_number(record->get("size"));
  const std::optional<FileTime> mtime = parse_file_time(record->get("mtime"));
  std::optional<Checksum> checksum = Checksum::load(*record);
  auto parts = parse_part_runs(record->get("parts"), size.value_or(0));
  if (!size || !mtime || !checksum || !parts) return {};
  return ObjectMetadata{.size = *size,
                        .mtime = *mtime,
                        .etag = std::string(record->get("etag")),
                        .checksum = *std::move(checksum),
                        .upload_id = std::string(record->get("upload")),
                        .parts = *std::move(parts),
                        .headers = stored_headers_in(*record),
                        .is_versioned = record->has("versioned")};
}

std::optional<ObjectMetadata> ObjectMetadata::of(const Iatt& stat,
                                                 std::optional<std::string_view> xattr) {
  std::optional<ObjectMetadata> stored = xattr ? decode(*xattr) : std::nullopt;
  // The mtime of a directory changes with its entries, and says nothing about the object.
  if (stat.is_dir() && stored && stored->size == 0) return stored;
  if (!stat.is_regular()) return {};
  if (stored && stored->describes(stat)) return stored;
  return derived(stat);
}

ObjectMetadata ObjectMetadata::derived(const Iatt& stat) {
  const std::string identity =
      fmt::format("{} {} {}.{:09}", stat.gfid.text(), stat.size, stat.mtime.sec, stat.mtime.nsec);
  // The dash tells clients that this is not the MD5 digest of the contents.
  return ObjectMetadata{.size = stat.size,
                        .mtime = stat.mtime,
                        .etag = to_hex(digest_of(Algorithm::md5, identity)) + "-1"};
}

void ObjectMetadata::set_part_sizes(const std::vector<std::uint64_t>& sizes) {
  parts.clear();
  for (const std::uint64_t bytes : sizes) {
    if (parts.empty() || parts.back().bytes != bytes) parts.push_back({.bytes = bytes});
    ++parts.back().count;
  }
  if (parts.size() > part_runs_max) parts.clear();
}

std::uint64_t ObjectMetadata::part_count() const {
  std::uint64_t count = 0;
  for (const PartRun& run : parts) count += run.count;
  return std::max<std::uint64_t>(count, 1);
}

ByteRange ObjectMetadata::part(std::uint64_t number) const {
  std::uint64_t offset = 0;
  for (const PartRun& run : parts) {
    if (number <= run.count) return {offset + (number - 1) * run.bytes, run.bytes};
    number -= run.count;
    offset += run.count * run.bytes;
  }
  return {0, size};
}

}  // namespace ashlar::s3
