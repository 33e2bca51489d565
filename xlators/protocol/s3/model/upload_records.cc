// Encodes and decodes the records of an upload, which have the form of query strings.
#include "xlators/protocol/s3/model/upload_records.h"

#include "xlators/protocol/s3/model/metadata.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

std::string UploadDescription::encode() const {
  Fields record = headers;
  record.add("key", key);
  record.add_number("uid", initiator_uid);
  record.add("initiated", std::to_string(initiated_s));
  if (checksum_kind != nullptr) record.add("algorithm", checksum_kind->name);
  if (has_full_object_checksum) record.add("full-object", "1");
  record.add("tags", tags.to_record());
  if (const auto xattr = lock.to_xattr()) record.add("lock", *xattr);
  record.add("version", "1");  // last, so that a description that was cut off is invalid
  return record.to_record();
}

std::optional<UploadDescription> UploadDescription::decode(std::string_view text) {
  const Fields record = Fields::parse_query(text).value_or(Fields{});
  const std::optional<std::uint64_t> uid = parse_number(record.get("uid"));
  const std::optional<std::int64_t> initiated_s = parse_signed(record.get("initiated"));
  const ChecksumKind* kind = checksum_named(record.get("algorithm"));
  if (record.get("version") != "1" || !uid || !initiated_s ||
      (record.has("full-object") && (kind == nullptr || !is_crc(kind->algorithm))))
    return {};
  return UploadDescription{.key = std::string(record.get("key")),
                           .initiator_uid = static_cast<std::uint32_t>(*uid),
                           .initiated_s = *initiated_s,
                           .checksum_kind = kind,
                           .has_full_object_checksum = record.has("full-object"),
                           .headers = stored_headers_in(record),
                           .tags = tags_from_xattr(record.find("tags")),
                           .lock = ObjectLock::from_xattr(record.find("lock"))};
}

std::string DataFileRecord::encode() const {
  Fields record;
  record.add_number("part-bytes", part_bytes);
  if (is_sealed) record.add("sealed", "1");
  return record.to_record();
}

std::optional<DataFileRecord> DataFileRecord::decode(std::string_view text) {
  if (text.empty()) return DataFileRecord{};
  const Fields record = Fields::parse_query(text).value_or(Fields{});
  const std::optional<std::uint64_t> bytes = parse_number(record.get("part-bytes"));
  if (!bytes) return {};
  return DataFileRecord{.part_bytes = *bytes, .is_sealed = record.has("sealed")};
}

std::string PartRecord::encode() const {
  Fields record;
  record.add_number("attempts", attempts);
  if (is_writing_data_file) record.add("writing", "1");
  record.add_number("location", location);
  record.add_number("bytes", bytes);
  record.add("md5", to_hex(md5));
  checksum.store(record);
  record.add("stored", std::to_string(stored_s));
  return record.to_record();
}

std::optional<PartRecord> PartRecord::decode(std::string_view text) {
  if (text.empty()) return PartRecord{};
  const Fields record = Fields::parse_query(text).value_or(Fields{});
  const auto attempts = parse_number(record.get("attempts"));
  const auto location = parse_number(record.get("location"));
  const auto bytes = parse_number(record.get("bytes"));
  const auto md5 = from_hex(record.get("md5"));
  const auto checksum = Checksum::load(record);
  const auto stored_s = parse_signed(record.get("stored"));
  if (!attempts || !location || !bytes || !md5 || !checksum || !stored_s) return {};
  return PartRecord{.attempts = *attempts,
                    .is_writing_data_file = record.has("writing"),
                    .location = *location,
                    .bytes = *bytes,
                    .md5 = *md5,
                    .checksum = *checksum,
                    .stored_s = *stored_s};
}

}  // namespace ashlar::s3
