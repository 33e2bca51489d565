// The tags of objects and buckets. A set of tags is a list of fields, sorted by key.
#pragma once

#include <optional>
#include <string>

#include "core/result.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

inline constexpr std::size_t object_tags_max = 10, bucket_tags_max = 50;

/// Reads the value of x-amz-tagging. errors  InvalidTag · InvalidArgument
Result<Fields> tags_from_header(std::string_view header);
/// Reads a Tagging document. May suspend. errors  InvalidTag · MalformedXML
Result<Fields> tags_from_xml(std::string_view document, std::size_t count_max);
/// An xattr that is missing or invalid has no tags. Fields::to_record makes the xattr.
Fields tags_from_xattr(std::optional<std::string_view> xattr);
std::string tags_to_xml(const Fields& tags);

}  // namespace ashlar::s3
