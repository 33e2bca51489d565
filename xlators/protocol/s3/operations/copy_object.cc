// CopyObject and UploadPartCopy. The data passes through the gateway.
#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/operations/upload_steps.h"
#include "xlators/protocol/s3/store/new_object.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

struct OpenSource : OpenObject {
  Bucket bucket;  ///< With the identity that the request has in it.
};

Result<OpenSource> open_copy_source(const Exchange& exchange, const CopySource& name) {
  const Fields& headers = exchange.request.headers;
  if (!exchange.document.empty())
    return refuse(codes::invalid_request, "A copy must not have a body.");
  TRY(Bucket bucket, Bucket::find(exchange.files(), name.bucket));
  TRY_VOID(check_expected_owner(bucket, headers.find("x-amz-source-expected-bucket-owner")));
  TRY(bucket, load_settings(bucket));
  const Intent intent{name.version_id ? "GetObjectVersion" : "GetObject", name.key,
                      name.version_id};
  TRY(bucket, authorize(exchange, bucket, intent));
  Result<OpenObject> source = open_version(bucket, name.key, name.version_id, true);
  // The headers about a delete marker would seem to describe the destination.
  if (!source && code_of(source.error()) == codes::no_such_key) return key_not_found();
  if (!source && code_of(source.error()) == codes::method_not_allowed)
    return refuse(codes::invalid_request, "The source of a copy must not be a delete marker.");
  if (!source) {
    exchange.unallowed = missing_permission(bucket, intent);
    return std::unexpected(source.error());
  }
  if (evaluate_read_conditions(headers, "x-amz-copy-source-", source->metadata) !=
      ReadVerdict::proceed)
    return condition_failed();
  if (!source->version_id.empty())
    exchange.response.headers.add("x-amz-copy-source-version-id", source->version_id);
  return OpenSource{*std::move(source), bucket};
}

Result<ContentDigests> copy_data(const Exchange& exchange, const OpenSource& source,
                                 ByteRange range, const BlockWriter& write,
                                 const ChecksumKind* kind) {
  ContentHasher hasher(kind);
  TRY_VOID(transfer(file_blocks(exchange.budget(), source.bucket.files(), source.fd, range),
                    &hasher, write));
  return hasher.finish();
}

/// Reads x-amz-metadata-directive or x-amz-tagging-directive.
Result<bool> is_replaced(const Fields& headers, std::string_view name) {
  const std::string_view directive = headers.find(name).value_or("COPY");
  if (directive == "COPY" || directive == "REPLACE") return directive == "REPLACE";
  return refuse(codes::invalid_argument, fmt::format("{} must be COPY or REPLACE.", name));
}

/// Returns the headers and the tags that the copy gets.
Result<NewObject> describe_copy(Exchange& exchange, const CopySource& name,
                                const OpenSource& source, bool replaces_headers) {
  const Fields& headers = exchange.request.headers;
  NewObject object{.condition = WriteCondition::from(headers)};
  TRY(object.metadata.headers,
      replaces_headers ? headers_to_store(headers) : source.metadata.headers);
  if (!object.metadata.headers.has("Content-Type"))
    object.metadata.headers.add("Content-Type", exchange.shared.content_types.of(name.key));
  TRY(const bool replaces_tags, is_replaced(headers, "x-amz-tagging-directive"));
  TRY(object.tags, replaces_tags ? tags_from_header(headers.get("x-amz-tagging"))
                                 : tags_from_xattr(source.node.xattrs.get_bytes(xattrs::tags)));
  if (replaces_tags) return object;
  exchange.copied_tags = object.tags;
  const Intent read_tags{name.version_id ? "GetObjectVersionTagging" : "GetObjectTagging", name.key,
                         name.version_id};
  if (!object.tags.empty()) TRY_VOID(check_further_action(exchange, source.bucket, read_tags));
  return object;
}

/// Gives an object other headers and tags. Its data, and so its ETag and mtime, stay.
Result<Void> rewrite_xattrs(const Files& files, const Object& source, NewObject& object) {
  TRY_VOID(object.condition.check(&source.metadata));
  Fields headers = std::move(object.metadata.headers);
  object.metadata = source.metadata;
  object.metadata.headers = std::move(headers);
  TRY_VOID(files.replace_xattr(source.node.inode, xattrs::metadata, object.metadata.encode()));
  if (object.tags.to_record() != source.node.xattrs.get_bytes(xattrs::tags).value_or(""))
    TRY_VOID(files.replace_xattr(source.node.inode, xattrs::tags, object.tags.to_record()));
  return files.sync(source.node.inode);
}

}  // namespace

Result<Void> copy_object(Exchange& exchange) {
  const Request& request = exchange.request;
  TRY(Bucket bucket, exchange.bucket());
  TRY(const Key key, Key::parse(request.key));
  TRY(const CopySource name, CopySource::parse(request.headers.get("x-amz-copy-source")));
  if (request.headers.has("x-amz-copy-source-range"))
    return refuse(codes::invalid_argument, "Only UploadPartCopy takes x-amz-copy-source-range.");
  TRY(const bool replaces_headers, is_replaced(request.headers, "x-amz-metadata-directive"));
  TRY(const ChecksumKind* kind, requested_checksum_kind(request.headers));
  TRY(const OpenSource source, open_copy_source(exchange, name));
  TRY(NewObject object, describe_copy(exchange, name, source, replaces_headers));
  // The conditions of a policy can test the tags, which are known only now.
  if (bucket.settings().policy) {
    TRY(bucket, exchange.bucket());
  }
  TRY_VOID(admit_upload(exchange, bucket, key, request.headers, object));
  const bool is_onto_itself = name.bucket == request.bucket && name.key == request.key;
  if (kind == nullptr) kind = source.metadata.checksum.kind;
  const bool keeps_data = is_onto_itself && kind == source.metadata.checksum.kind;
  const bool names_version = name.version_id && !source.version_id.empty();
  if (keeps_data && !replaces_headers && !names_version)
    return refuse(codes::invalid_request,
                  "A copy of an object onto itself needs the x-amz-metadata-directive REPLACE.");
  // A version never changes. The second test covers versioning that was enabled a moment ago.
  const bool is_version = !source.version_id.empty() || source.metadata.is_versioned;
  if (keeps_data && (!is_version || key.is_directory())) {
    TRY_VOID(rewrite_xattrs(bucket.files(), source, object));
  } else {
    TRY_VOID(check_destination(bucket, key, object.condition));
    TRY_VOID(exchange.response.keep_client_waiting([&] {
      return store_object(bucket, key, object, [&](const BlockWriter& write) {
        return copy_data(exchange, source, {0, source.metadata.size}, write, kind);
      });
    }));
  }
  add_upload_headers(exchange, bucket, object);
  XmlWriter xml("CopyObjectResult");
  xml.text("LastModified", iso_date(object.metadata.mtime.sec));
  xml.text("ETag", in_quotes(object.metadata.etag));
  if (const Checksum& checksum = object.metadata.checksum) {
    xml.text(checksum.kind->element, checksum.text());
    xml.text("ChecksumType", checksum.type());
  }
  return exchange.response.send_xml(xml.finish());
}

Result<Void> upload_part_copy(Exchange& exchange) {
  const Request& request = exchange.request;
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const std::uint64_t number, part_number_of(request));
  TRY(const CopySource name, CopySource::parse(request.headers.get("x-amz-copy-source")));
  TRY(const OpenSource source, open_copy_source(exchange, name));
  ByteRange range{0, source.metadata.size};
  if (const auto header = request.headers.find("x-amz-copy-source-range")) {
    TRY(range, parse_copy_range(*header, source.metadata.size));
  }
  if (range.bytes > upload_bytes_max) return upload_too_large();
  const NewPart part{.upload_id = request.query.get("uploadId"),
                     .key = request.key,
                     .number = number,
                     .bytes = range.bytes,
                     .fill = [&](const BlockWriter& write, const ChecksumKind* kind) {
                       return copy_data(exchange, source, range, write, kind);
                     }};
  PartRecord record;
  TRY_VOID(exchange.response.keep_client_waiting([&]() -> Result<Void> {
    TRY(record, write_part(bucket, exchange.shared.data_files, part));
    return Void{};
  }));
  XmlWriter xml("CopyPartResult");
  xml.text("LastModified", iso_date(record.stored_s));
  xml.text("ETag", in_quotes(to_hex(record.md5)));
  if (record.checksum) xml.text(record.checksum.kind->element, record.checksum.text());
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3
