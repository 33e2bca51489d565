// The xattrs of the S3 gateway, the records of its uploads, and the XML from which they are made:
// whatever is accepted can be stored and read again.
#include "core/check.h"
#include "xlators/protocol/s3/model/cors.h"
#include "xlators/protocol/s3/model/metadata.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/model/upload_records.h"

using namespace ashlar;
using namespace ashlar::s3;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto metadata = ObjectMetadata::decode(text)) {
    check(ObjectMetadata::decode(metadata->encode()) == metadata, "metadata survives encoding");
    const ByteRange last = metadata->part(metadata->part_count());
    check(last.offset + last.bytes == metadata->size, "the last part ends with the object");
  }
  if (const auto upload = UploadDescription::decode(text))
    check(UploadDescription::decode(upload->encode()) == upload, "an upload survives encoding");
  if (const auto part = PartRecord::decode(text))
    check(PartRecord::decode(part->encode()) == part, "a part survives encoding");
  (void)DataFileRecord::decode(text);
  const Fields tags = tags_from_xml(text, bucket_tags_max).value_or(tags_from_xattr(text));
  check(tags_from_xattr(tags.to_record()) == tags, "tags survive encoding");
  const CorsRules cors = CorsRules::from_xml(text).value_or(CorsRules::from_xattr(text));
  check(CorsRules::from_xattr(cors.to_xattr()).to_xml() == cors.to_xml(), "rules survive encoding");
  (void)cors.allow("http://a", "GET", "x-a");
  return 0;
}
