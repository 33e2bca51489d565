// GetObjectAttributes, which answers from an object's stored metadata.
#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

Result<std::vector<std::string_view>> wanted_attributes(const Fields& headers) {
  constexpr std::string_view known[] = {"ETag", "Checksum", "ObjectParts", "StorageClass",
                                        "ObjectSize"};
  std::vector<std::string_view> names = list_items(headers.get("x-amz-object-attributes"));
  if (names.empty())
    return refuse(codes::invalid_request, "The request needs the header x-amz-object-attributes.");
  for (const std::string_view name : names)
    if (std::ranges::count(known, name) == 0)
      return refuse(codes::invalid_argument,
                    "x-amz-object-attributes may name ETag, Checksum, ObjectParts, StorageClass "
                    "and ObjectSize.");
  return names;
}

Result<Void> write_object_parts(XmlWriter& xml, const Fields& headers,
                                const ObjectMetadata& object) {
  constexpr std::uint64_t page_parts_max = 1000;
  const auto marker = parse_number(headers.find("x-amz-part-number-marker").value_or("0"));
  const auto wanted = parse_number(headers.find("x-amz-max-parts").value_or("1000"));
  if (!marker || !wanted)
    return refuse(codes::invalid_argument,
                  "x-amz-max-parts and x-amz-part-number-marker must be numbers.");
  if (object.upload_id.empty()) return Void{};
  xml.open("ObjectParts");
  if (object.parts.empty()) {  // the xattr had no room for the sizes, but the ETag has the count
    xml.text("PartsCount", object.etag.substr(object.etag.find('-') + 1));
    xml.close();
    return Void{};
  }
  const std::uint64_t count_max = std::min(*wanted, page_parts_max);
  const std::uint64_t last = std::min(*marker + count_max, object.part_count());
  xml.number("PartsCount", object.part_count());
  xml.number("PartNumberMarker", *marker);
  xml.number("NextPartNumberMarker", last);
  xml.number("MaxParts", count_max);
  xml.boolean("IsTruncated", count_max > 0 && last < object.part_count());
  for (std::uint64_t number = *marker + 1; number <= last; ++number) {
    xml.open("Part");
    xml.number("PartNumber", number);
    xml.number("Size", object.part(number).bytes);
    xml.close();
  }
  xml.close();
  return Void{};
}

}  // namespace

Result<Void> get_object_attributes(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(check_further_action(
      exchange, bucket,
      {exchange.action + "Attributes", exchange.request.key, exchange.version_id()}));
  TRY(const std::vector<std::string_view> names, wanted_attributes(headers));
  const auto is_wanted = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
  TRY(const OpenObject object,
      open_version(bucket, exchange.request.key, exchange.version_id(), false));
  exchange.add_version_header(object.version_id);
  const ObjectMetadata& metadata = object.metadata;
  const ReadVerdict verdict = evaluate_read_conditions(headers, "", metadata);
  if (verdict == ReadVerdict::failed) return condition_failed();
  exchange.response.headers.add("Last-Modified", http_date(metadata.mtime.sec));
  if (verdict == ReadVerdict::not_modified) return exchange.response.send_empty(304);

  XmlWriter xml("GetObjectAttributesResponse");
  // Unlike all other replies, this one has an ETag without quotes and a checksum without a count.
  if (is_wanted("ETag")) xml.text("ETag", metadata.etag);
  if (is_wanted("Checksum") && metadata.checksum) {
    xml.open("Checksum");
    xml.text(metadata.checksum.kind->element, to_base64(metadata.checksum.bytes));
    xml.text("ChecksumType", metadata.checksum.type());
    xml.close();
  }
  if (is_wanted("ObjectParts")) TRY_VOID(write_object_parts(xml, headers, metadata));
  if (is_wanted("StorageClass")) xml.text("StorageClass", "STANDARD");
  if (is_wanted("ObjectSize")) xml.number("ObjectSize", metadata.size);
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3
