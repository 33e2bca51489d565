// The operations on one multipart upload, except UploadPartCopy.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/operations/upload_steps.h"
#include "xlators/protocol/s3/store/completion.h"
#include "xlators/protocol/s3/store/new_object.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"

namespace ashlar::s3 {
namespace {

std::string_view checksum_type_of(const UploadDescription& upload) {
  return upload.has_full_object_checksum ? "FULL_OBJECT" : "COMPOSITE";
}

Result<Void> choose_checksum(const Fields& headers, UploadDescription& upload) {
  TRY(upload.checksum_kind, requested_checksum_kind(headers));
  const auto type = headers.find("x-amz-checksum-type");
  if (upload.checksum_kind == nullptr && !type) return Void{};
  if (upload.checksum_kind == nullptr)
    return refuse(codes::invalid_request, "x-amz-checksum-type needs x-amz-checksum-algorithm.");
  const Algorithm algorithm = upload.checksum_kind->algorithm;
  upload.has_full_object_checksum =
      algorithm == Algorithm::crc64nvme || (is_crc(algorithm) && type == "FULL_OBJECT");
  if (!type || *type == checksum_type_of(upload)) return Void{};
  return refuse(codes::invalid_request,
                "The checksum type must be FULL_OBJECT for CRC64NVME, one of the two types for "
                "CRC32 and CRC32C, and COMPOSITE for all other algorithms.");
}

Result<std::vector<Completion::Part>> parse_part_list(std::string_view document) {
  TRY(const XmlElement root, parse_xml(document, "CompleteMultipartUpload"));
  std::vector<Completion::Part> parts;
  for (const XmlElement& element : root.children) {
    const auto number = parse_number(trim(element.text_of("PartNumber").value_or("")));
    const auto etag = element.text_of("ETag");
    if (element.name != "Part" || !number || !etag)
      return refuse(codes::malformed_xml, "Each Part needs a PartNumber and an ETag.");
    if (!parts.empty() && *number <= parts.back().number)
      return refuse(codes::invalid_part_order, "The parts must be listed in ascending order.");
    parts.push_back({.number = *number, .etag = std::string(trim(*etag))});
    for (const ChecksumKind& kind : checksum_kinds()) {
      const std::string_view value = trim(element.text_of(kind.element).value_or(""));
      if (value.empty()) continue;
      parts.back().checksum_kind = &kind;
      parts.back().checksum = value;
    }
  }
  if (parts.empty()) return refuse(codes::malformed_xml, "The list of parts is empty.");
  return parts;
}

Result<Completion> read_completion(const Exchange& exchange) {
  const Request& request = exchange.request;
  Completion completion{.upload_id = request.query.get("uploadId"),
                        .key = request.key,
                        .condition = WriteCondition::from(request.headers),
                        .checksum_type = request.headers.get("x-amz-checksum-type")};
  TRY(completion.parts, parse_part_list(exchange.document));
  TRY(completion.checksum_kind, sent_checksum_kind(request.headers));
  if (completion.checksum_kind != nullptr)
    completion.checksum = request.headers.get(completion.checksum_kind->header);
  const auto size = request.headers.find("x-amz-mp-object-size");
  completion.bytes = parse_number(size.value_or(""));
  if (size && !completion.bytes)
    return refuse(codes::invalid_request, "x-amz-mp-object-size must be a number.");
  return completion;
}

void write_listed_part(XmlWriter& xml, std::uint64_t number, const PartRecord& part) {
  xml.open("Part");
  xml.number("PartNumber", number);
  xml.text("LastModified", iso_date(part.stored_s));
  xml.text("ETag", in_quotes(to_hex(part.md5)));
  xml.number("Size", part.bytes);
  if (part.checksum) xml.text(part.checksum.kind->element, part.checksum.text());
  xml.close();
}

}  // namespace

Result<std::uint64_t> part_number_of(const Request& request) {
  const std::uint64_t number = parse_number(request.query.get("partNumber")).value_or(0);
  if (number >= 1 && number <= part_number_max) return number;
  return refuse(codes::invalid_argument, "partNumber must be a number from 1 to 10,000.");
}

void describe_upload(const Exchange& exchange, XmlWriter& xml, const UploadDescription& upload) {
  exchange.write_user(xml, "Initiator", upload.initiator_uid);
  exchange.write_user(xml, "Owner", upload.initiator_uid);
  xml.text("StorageClass", "STANDARD");
  if (upload.checksum_kind == nullptr) return;
  xml.text("ChecksumAlgorithm", upload.checksum_kind->name);
  xml.text("ChecksumType", checksum_type_of(upload));
}

Result<Void> create_multipart_upload(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const Key key, Key::parse(exchange.request.key));
  if (key.is_directory()) return directory_has_data();
  UploadDescription upload{.key = key.text(),
                           .initiator_uid = bucket.files().call().uid,
                           .initiated_s = exchange.now_s()};
  TRY(upload.headers, headers_to_store(headers));
  NewObject object;
  TRY(object.tags, tags_from_header(headers.get("x-amz-tagging")));
  TRY_VOID(admit_upload(exchange, bucket, key, headers, object));
  upload.tags = object.tags;
  upload.lock = object.lock;
  TRY_VOID(choose_checksum(headers, upload));
  TRY_VOID(check_destination(bucket, key, {}));
  TRY(const std::string id, Upload::create(bucket, key, upload));
  if (upload.checksum_kind != nullptr) {
    exchange.response.headers.add("x-amz-checksum-algorithm", upload.checksum_kind->name);
    exchange.response.headers.add("x-amz-checksum-type", checksum_type_of(upload));
  }
  add_abort_headers(exchange, bucket, upload, upload.initiated_s);
  XmlWriter xml("InitiateMultipartUploadResult");
  xml.text("Bucket", bucket.name());
  xml.text("Key", key.text());
  xml.text("UploadId", id);
  return exchange.response.send_xml(xml.finish());
}

Result<Void> upload_part(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const std::uint64_t number, part_number_of(exchange.request));
  TRY(const std::unique_ptr<RequestBody> body, exchange.open_upload());
  const NewPart part{.upload_id = exchange.request.query.get("uploadId"),
                     .key = exchange.request.key,
                     .number = number,
                     .bytes = body->length(),
                     .checksum_kind = body->promised.checksum_kind,
                     .fill = [&](const BlockWriter& write, const ChecksumKind* kind) {
                       return exchange.receive(*body, write, kind);
                     }};
  TRY(const PartRecord record, write_part(bucket, exchange.shared.data_files, part));
  exchange.response.headers.add("ETag", in_quotes(to_hex(record.md5)));
  exchange.add_checksum_headers(record.checksum, false);
  return exchange.response.send_empty(200);
}

Result<Void> complete_multipart_upload(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const Completion completion, read_completion(exchange));
  TRY_VOID(check_may_compare(exchange, bucket, completion.key, completion.condition));
  // The copy of the parts can use the memory that the document has reserved.
  std::string().swap(exchange.document);
  exchange.document_memory = {};
  NewObject stored;
  TRY_VOID(exchange.response.keep_client_waiting([&]() -> Result<Void> {
    TRY(stored, complete_upload(bucket, exchange.budget(), completion));
    return Void{};
  }));
  add_upload_headers(exchange, bucket, stored);
  const ObjectMetadata& object = stored.metadata;
  XmlWriter xml("CompleteMultipartUploadResult");
  xml.text("Location", exchange.location_of(completion.key));
  xml.text("Bucket", bucket.name());
  xml.text("Key", completion.key);
  xml.text("ETag", in_quotes(object.etag));
  if (object.checksum) {
    xml.text(object.checksum.kind->element, object.checksum.text());
    xml.text("ChecksumType", object.checksum.type());
  }
  return exchange.response.send_xml(xml.finish());
}

Result<Void> abort_multipart_upload(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(Upload::with(bucket, exchange.request.query.get("uploadId"), exchange.request.key,
                        [](const Upload& upload) { return upload.remove(); }));
  return exchange.response.send_empty(204);
}

Result<Void> list_parts(Exchange& exchange) {
  const Request& request = exchange.request;
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const std::uint64_t count_max, exchange.page_size("max-parts", 1000));
  const std::string_view marker_text = request.query.get("part-number-marker");
  const std::optional<std::uint64_t> marker = marker_text.empty() ? 0 : parse_number(marker_text);
  if (!marker) return refuse(codes::invalid_argument, "part-number-marker must be a number.");
  XmlWriter xml("ListPartsResult");
  xml.text("Bucket", bucket.name());
  xml.text("Key", request.key);
  xml.text("UploadId", request.query.get("uploadId"));
  Upload::Parts parts;
  TRY_VOID(Upload::with(bucket, request.query.get("uploadId"), request.key,
                        [&](const Upload& upload) -> Result<Void> {
                          describe_upload(exchange, xml, upload.description());
                          TRY(parts, upload.read_parts());
                          std::int64_t used_s = upload.description().initiated_s;
                          for (const auto& [number, part] : parts)
                            used_s = std::max(used_s, part.stored_s);
                          add_abort_headers(exchange, bucket, upload.description(), used_s);
                          return Void{};
                        }));
  std::uint64_t count = 0, last = 0;
  for (const auto& [number, part] : parts)
    if (part.is_stored() && number > *marker && ++count <= count_max)
      write_listed_part(xml, last = number, part);
  xml.number("PartNumberMarker", *marker);
  xml.number("NextPartNumberMarker", last);
  xml.number("MaxParts", count_max);
  xml.boolean("IsTruncated", count_max > 0 && count > count_max);
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3
