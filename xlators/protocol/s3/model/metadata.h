// What the gateway records about an object in an xattr (docs/internals/s3.md). Users can write the
// xattr through a mount, so its decoder treats it as untrusted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/iatt.h"
#include "protocol/s3/bucket_name.h"
#include "xlators/protocol/s3/digest/checksum.h"

namespace ashlar::s3 {

/// The standard headers that are stored with an object.
inline constexpr std::string_view stored_header_names[] = {
    "Content-Type",        "Content-Encoding", "Content-Language",
    "Content-Disposition", "Cache-Control",    "Expires"};
inline constexpr std::string_view user_metadata_prefix = "x-amz-meta-";

/// Returns those headers of a request that are stored with an object, as they are sent back.
/// errors  MetadataTooLarge · InvalidArgument: a name is not valid in HTTP
Result<Fields> headers_to_store(const Fields& request_headers);
/// Returns the fields of a record that are stored headers, and drops all others.
Fields stored_headers_in(const Fields& record);

struct ByteRange {
  std::uint64_t offset = 0, bytes = 0;
  friend bool operator==(const ByteRange&, const ByteRange&) = default;
};

struct ObjectMetadata {
  /// Consecutive parts of one size.
  struct PartRun {
    std::uint64_t count = 0, bytes = 0;
    friend bool operator==(const PartRun&, const PartRun&) = default;
  };

  std::uint64_t size = 0;
  FileTime mtime;
  std::string etag;  ///< Without quotes.
  Checksum checksum;
  std::string upload_id;  ///< Empty unless the object comes from a multipart upload.
  /// Empty also if the parts have more different sizes than an xattr can hold.
  std::vector<PartRun> parts;
  Fields headers;
  /// Versioning was enabled at the upload. Otherwise the object is a null version.
  bool is_versioned = false;

  /// Returns the stored metadata if it is still valid for the file, and otherwise metadata with a
  /// derived ETag and no headers. A directory without valid metadata is no object.
  static std::optional<ObjectMetadata> of(const Iatt& stat, std::optional<std::string_view> xattr);
  /// Returns the metadata of a regular file that has no valid stored metadata.
  static ObjectMetadata derived(const Iatt& stat);
  /// Whether the file still has the size and the mtime of the upload.
  bool describes(const Iatt& stat) const { return size == stat.size && mtime == stat.mtime; }
  static std::optional<ObjectMetadata> decode(std::string_view xattr);
  std::string encode() const;

  void set_part_sizes(const std::vector<std::uint64_t>& sizes);
  std::uint64_t part_count() const;
  /// number  from 1 to part_count()
  ByteRange part(std::uint64_t number) const;

  friend bool operator==(const ObjectMetadata&, const ObjectMetadata&) = default;
};

inline std::string in_quotes(std::string_view etag) { return '"' + std::string(etag) + '"'; }

}  // namespace ashlar::s3
