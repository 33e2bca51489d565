// Finds the checksum of a request, and prints and stores checksums.
#include "xlators/protocol/s3/digest/checksum.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr ChecksumKind all_checksum_kinds[] = {
    {Algorithm::crc32, "CRC32", "x-amz-checksum-crc32", "ChecksumCRC32"},
    {Algorithm::crc32c, "CRC32C", "x-amz-checksum-crc32c", "ChecksumCRC32C"},
    {Algorithm::crc64nvme, "CRC64NVME", "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME"},
    {Algorithm::sha1, "SHA1", "x-amz-checksum-sha1", "ChecksumSHA1"},
    {Algorithm::sha256, "SHA256", "x-amz-checksum-sha256", "ChecksumSHA256"},
    {Algorithm::sha512, "SHA512", "x-amz-checksum-sha512", "ChecksumSHA512"},
    {Algorithm::md5, "MD5", "x-amz-checksum-md5", "ChecksumMD5"},
    {Algorithm::xxh64, "XXHASH64", "x-amz-checksum-xxhash64", "ChecksumXXHASH64"},
    {Algorithm::xxh3, "XXHASH3", "x-amz-checksum-xxhash3", "ChecksumXXHASH3"},
    {Algorithm::xxh128, "XXHASH128", "x-amz-checksum-xxhash128", "ChecksumXXHASH128"},
};

bool carries_checksum(std::string_view header) {
  return header.starts_with("x-amz-checksum-") && header != "x-amz-checksum-algorithm" &&
         header != "x-amz-checksum-mode" && header != "x-amz-checksum-type";
}

/// In hexadecimal, a SHA-512 digest would not fit into the record of a part. It is stored in the
/// base64 alphabet for URLs, which needs no percent-encoding.
std::string to_stored(Algorithm algorithm, std::string_view bytes) {
  if (algorithm != Algorithm::sha512) return to_hex(bytes);
  std::string text = to_base64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::optional<std::string> from_stored(Algorithm algorithm, std::string text) {
  if (algorithm != Algorithm::sha512) return from_hex(text);
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  return from_base64(text);
}

}  // namespace

std::span<const ChecksumKind> checksum_kinds() { return all_checksum_kinds; }

const ChecksumKind* checksum_of_header(std::string_view header) {
  for (const ChecksumKind& kind : all_checksum_kinds)
    if (kind.header == header) return &kind;
  return nullptr;
}

const ChecksumKind* checksum_named(std::string_view name) {
  return checksum_of_header("x-amz-checksum-" + lowercase(name));
}

Result<const ChecksumKind*> sent_checksum_kind(const Fields& headers) {
  const std::string trailers = lowercase(headers.get("x-amz-trailer"));
  std::vector<std::string_view> names = list_items(trailers);
  for (const Field& header : headers)
    if (carries_checksum(header.name)) names.emplace_back(header.name);
  if (names.empty()) return nullptr;
  if (names.size() > 1)
    return refuse(codes::invalid_request, "Send only one x-amz-checksum header or trailer.");
  const ChecksumKind* kind = checksum_of_header(names.front());
  if (kind == nullptr) return unsupported(fmt::format("the checksum {}", names.front()));
  return kind;
}

Result<const ChecksumKind*> requested_checksum_kind(const Fields& headers) {
  const auto name = headers.find("x-amz-checksum-algorithm");
  if (!name) return nullptr;
  if (const ChecksumKind* kind = checksum_named(*name)) return kind;
  return refuse(codes::invalid_request,
                "The checksum algorithm must be CRC32, CRC32C, CRC64NVME, SHA1, SHA256, SHA512, "
                "MD5, XXHASH64, XXHASH3 or XXHASH128.");
}

std::string Checksum::text() const {
  return parts == 0 ? to_base64(bytes) : fmt::format("{}-{}", to_base64(bytes), parts);
}

bool Checksum::matches(std::string_view value) const {
  return value == text() || value == to_base64(bytes);
}

void Checksum::store(Fields& record) const {
  if (kind != nullptr)
    record.add("checksum",
               fmt::format("{}:{}:{}", kind->name, to_stored(kind->algorithm, bytes), parts));
}

std::optional<Checksum> Checksum::load(const Fields& record) {
  const auto stored = record.find("checksum");
  if (!stored) return Checksum{};
  const std::vector<std::string_view> words = split(*stored, ':');
  if (words.size() != 3) return {};
  const ChecksumKind* kind = checksum_named(words[0]);
  if (kind == nullptr) return {};
  const std::optional<std::string> bytes = from_stored(kind->algorithm, std::string(words[1]));
  const std::optional<std::uint64_t> parts = parse_number(words[2]);
  if (!bytes || !parts || bytes->size() != digest_bytes(kind->algorithm)) return {};
  return Checksum{.kind = kind, .bytes = *bytes, .parts = *parts};
}

}  // namespace ashlar::s3
