// The records in the state file of a multipart upload (docs/internals/s3.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "xlators/protocol/s3/digest/checksum.h"
#include "xlators/protocol/s3/model/object_lock.h"

namespace ashlar::s3 {

inline constexpr std::uint64_t part_number_max = 10'000;
/// The limit for all parts but the last.
inline constexpr std::uint64_t part_bytes_min = 5 << 20;

/// What CreateMultipartUpload has recorded. It never changes.
struct UploadDescription {
  std::string key;
  std::uint32_t initiator_uid = 0;
  std::int64_t initiated_s = 0;
  const ChecksumKind* checksum_kind = nullptr;
  bool has_full_object_checksum = false;
  Fields headers, tags;
  ObjectLock lock = {};

  std::string encode() const;
  static std::optional<UploadDescription> decode(std::string_view text);
  friend bool operator==(const UploadDescription&, const UploadDescription&) = default;
};

/// How the upload uses its data file.
struct DataFileRecord {
  /// Part N belongs at the offset (N - 1) * part_bytes. It is 0 until a part has fixed it.
  std::uint64_t part_bytes = 0;
  /// A completion has begun to use the file, so no new attempt may write to it.
  bool is_sealed = false;

  std::string encode() const;
  static std::optional<DataFileRecord> decode(std::string_view text);
};

/// The state of one part number. The empty text stands for a part that was never attempted.
struct PartRecord {
  /// The attempts that have begun. They are numbered from 1.
  std::uint64_t attempts = 0;
  /// The first attempt may still write to the data file.
  bool is_writing_data_file = false;

  /// Whether an attempt has succeeded. The other members describe the last one that has.
  bool is_stored() const { return !md5.empty(); }
  /// The attempt whose own file has the part, or 0 for the data file.
  std::uint64_t location = 0;
  std::uint64_t bytes = 0;
  std::string md5;
  Checksum checksum;
  std::int64_t stored_s = 0;

  std::string encode() const;
  static std::optional<PartRecord> decode(std::string_view text);
  friend bool operator==(const PartRecord&, const PartRecord&) = default;
};

}  // namespace ashlar::s3
