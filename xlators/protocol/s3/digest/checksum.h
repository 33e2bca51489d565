// S3's checksums of objects and parts, and their names in headers and XML.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/result.h"
#include "xlators/protocol/s3/digest/digest.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// The names of an algorithm that clients can choose.
struct ChecksumKind {
  Algorithm algorithm;
  std::string_view name;     ///< "CRC32"
  std::string_view header;   ///< "x-amz-checksum-crc32"
  std::string_view element;  ///< "ChecksumCRC32"
};

std::span<const ChecksumKind> checksum_kinds();
/// Ignores case. Returns null for an unknown name.
const ChecksumKind* checksum_named(std::string_view name);
const ChecksumKind* checksum_of_header(std::string_view header);

/// Returns the kind of the checksum that the headers contain or announce as a trailer, or null.
/// errors  InvalidRequest: there are several · NotImplemented: another algorithm
Result<const ChecksumKind*> sent_checksum_kind(const Fields& headers);
/// Returns the kind that x-amz-checksum-algorithm asks the gateway to compute, or null.
Result<const ChecksumKind*> requested_checksum_kind(const Fields& headers);

struct Checksum {
  const ChecksumKind* kind = nullptr;  ///< Null: there is no checksum.
  std::string bytes;
  /// For a composite checksum, the number of parts. Otherwise 0.
  std::uint64_t parts = 0;

  explicit operator bool() const { return kind != nullptr; }
  /// Base64, followed for a composite checksum by a dash and the number of parts.
  std::string text() const;
  /// Whether a client's value names this checksum. It may lack the dash and the number.
  bool matches(std::string_view value) const;
  std::string_view type() const { return parts == 0 ? "FULL_OBJECT" : "COMPOSITE"; }

  /// Adds the checksum, if there is one, to a stored record.
  void store(Fields& record) const;
  /// Returns nothing if the record has an invalid checksum.
  static std::optional<Checksum> load(const Fields& record);
  friend bool operator==(const Checksum&, const Checksum&) = default;
};

}  // namespace ashlar::s3
