// The three listings of objects, and that of multipart uploads.
#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/listing/version_page.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/store/visibility.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

/// The parameters and the elements that all four listings have.
class ListingReply {
 public:
  ListingReply(Exchange& exchange, std::string_view root) : xml(root), exchange_(exchange) {}

  XmlWriter xml;
  ListQuery query;

  Result<Void> read_parameters(std::string_view size_parameter, std::string_view marker_parameter) {
    const Fields& parameters = exchange_.request.query;
    const auto encoding = parameters.find("encoding-type");
    if (encoding && !encoding->empty() && *encoding != "url")
      return refuse(codes::invalid_argument, "The only encoding-type is url.");
    encodes_keys_ = encoding == "url";
    TRY(query.items_max, exchange_.page_size(size_parameter, 1000));
    query.prefix = parameters.get("prefix");
    query.delimiter = parameters.get("delimiter");
    query.marker = parameters.get(marker_parameter);
    query.began = exchange_.shared.gateway.lane().wall_time();
    return Void{};
  }

  /// For the listings that continue with a marker instead of a token.
  /// list  returns a ListPage or a VersionPage for `query`
  template <class List>
  auto page_after_marker(const Bucket& bucket, const List& list) -> decltype(list()) {
    RecentMarkers& markers = exchange_.shared.markers;
    const auto name_of = [&](std::string_view marker) {
      return digest_of(Algorithm::sha256,
                       fmt::format("{} {} {:x} {:x} {}{}{}", bucket.node().stat.gfid.text(),
                                   bucket.files().call().uid, query.prefix.size(),
                                   query.delimiter.size(), query.prefix, query.delimiter, marker));
    };
    query.began = markers.recall(name_of(query.marker)).value_or(query.began);
    TRY(auto page, list());
    if (page.is_truncated) markers.remember(name_of(page.items.back().key), query.began);
    return page;
  }

  void key(std::string_view element, std::string_view value) {
    xml.text(element, encodes_keys_ ? percent_encode(value, "/") : std::string(value));
  }

  void write_parameters(std::string_view size_element, bool is_truncated) {
    key("Prefix", query.prefix);
    if (!query.delimiter.empty()) key("Delimiter", query.delimiter);
    xml.number(size_element, query.items_max);
    if (encodes_keys_) xml.text("EncodingType", "url");
    xml.boolean("IsTruncated", is_truncated);
  }

  void write_common_prefix(std::string_view prefix) {
    xml.open("CommonPrefixes");
    key("Prefix", prefix);
    xml.close();
  }

  template <class Page>
  Result<Void> send(const Page& page, bool shows_owners) {
    xml.text("Name", exchange_.request.bucket);
    write_parameters("MaxKeys", page.is_truncated);
    for (const auto& item : page.items)
      if (item.object) write_item(item, shows_owners);
    for (const auto& item : page.items)
      if (!item.object) write_common_prefix(item.key);
    return exchange_.response.send_xml(xml.finish());
  }

 private:
  void write_item(const ListItem& item, bool shows_owner) {
    xml.open("Contents");
    key("Key", item.key);
    write_object(item, shows_owner);
    xml.close();
  }

  void write_item(const ListedVersion& item, bool shows_owner) {
    xml.open(item.is_marker ? "DeleteMarker" : "Version");
    key("Key", item.key);
    xml.text("VersionId", item.version_id);
    xml.boolean("IsLatest", item.is_latest);
    if (item.is_marker) {
      xml.text("LastModified", iso_date(item.object->mtime.sec));
      exchange_.write_user(xml, "Owner", item.uid);
    } else {
      write_object(item, shows_owner);
    }
    xml.close();
  }

  void write_object(const ListItem& item, bool shows_owner) {
    const ObjectMetadata& object = *item.object;
    xml.text("LastModified", iso_date(object.mtime.sec));
    xml.text("ETag", in_quotes(object.etag));
    if (object.checksum) {
      xml.text("ChecksumAlgorithm", object.checksum.kind->name);
      xml.text("ChecksumType", object.checksum.type());
    }
    xml.number("Size", object.size);
    if (shows_owner) exchange_.write_user(xml, "Owner", item.uid);
    xml.text("StorageClass", "STANDARD");
  }

  Exchange& exchange_;
  bool encodes_keys_ = false;
};

/// An upload, or a common prefix if `upload` is null.
struct UploadItem {
  std::string_view key;
  const ListedUpload* upload = nullptr;
};

/// Returns up to one item more than the page holds.
Result<std::vector<UploadItem>> select_uploads(const Bucket& bucket,
                                               const std::vector<ListedUpload>& uploads,
                                               const ListQuery& query, std::string_view id_marker) {
  std::vector<UploadItem> items;
  ListableKeys listable(bucket);
  for (const ListedUpload& upload : uploads) {
    const std::string& key = upload.description.key;
    if (!key.starts_with(query.prefix)) continue;
    if (const std::uint32_t uid = bucket.files().call().uid;
        uid != upload.description.initiator_uid) {
      TRY(const bool is_visible, listable.contains(key));
      if (!is_visible) continue;
    }
    if (const std::string_view prefix = common_prefix(key, query.prefix, query.delimiter);
        !prefix.empty()) {
      if (prefix > query.marker && (items.empty() || items.back().key != prefix))
        items.push_back({prefix});
    } else if (key > query.marker ||
               (key == query.marker && !id_marker.empty() && upload.id > id_marker)) {
      items.push_back({key, &upload});
    }
    if (items.size() > query.items_max) break;
  }
  return items;
}

/// In a bucket that has never had versioning, each object is the only version of its key.
Result<VersionPage> list_null_versions(const Bucket& bucket, DirectoryReader& reader,
                                       const ListQuery& query) {
  TRY(ListPage objects, list_page(bucket, reader, query));
  VersionPage page{.is_truncated = objects.is_truncated};
  page.items.reserve(objects.items.size());
  for (ListItem& item : objects.items) {
    item.version_id = null_id;
    page.items.push_back({std::move(item), false, true});
  }
  return page;
}

Result<Void> check_version_marker(const Bucket& bucket, const ListQuery& query,
                                  std::string_view marker) {
  if (marker.empty()) return Void{};
  if (!bucket.settings().has_versions()) return check_id_is_possible(bucket, marker);
  if (query.marker.empty())
    return refuse(codes::invalid_argument, "version-id-marker needs a key-marker.");
  return parse_number(marker) ? Void{} : check_version_id(marker);
}

}  // namespace

Result<Void> list_objects(Exchange& exchange) {
  ListingReply reply(exchange, "ListBucketResult");
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(reply.read_parameters("max-keys", "marker"));
  const auto list = [&] { return list_page(bucket, exchange.shared.directories, reply.query); };
  TRY(const ListPage page, reply.page_after_marker(bucket, list));
  reply.key("Marker", reply.query.marker);
  if (page.is_truncated) reply.key("NextMarker", page.items.back().key);
  return reply.send(page, true);
}

Result<Void> list_objects_v2(Exchange& exchange) {
  const Fields& parameters = exchange.request.query;
  ListingReply reply(exchange, "ListBucketResult");
  TRY(const Bucket bucket, exchange.bucket());
  if (parameters.get("list-type") != "2")
    return refuse(codes::invalid_argument, "list-type must be 2.");
  TRY_VOID(reply.read_parameters("max-keys", "start-after"));
  const auto token = parameters.find("continuation-token");
  if (token && !token->empty()) {
    const std::optional<Continuation> continuation = Continuation::decode(*token);
    if (!continuation)
      return refuse(codes::invalid_argument, "The continuation token is not from a reply.");
    reply.query.marker = continuation->last_key;
    reply.query.began = std::min(reply.query.began, continuation->began);
  }
  TRY(const ListPage page, list_page(bucket, exchange.shared.directories, reply.query));
  if (token) reply.xml.text("ContinuationToken", *token);
  if (const auto start = parameters.find("start-after")) reply.key("StartAfter", *start);
  if (page.is_truncated)
    reply.xml.text("NextContinuationToken",
                   Continuation{reply.query.began, page.items.back().key}.encode());
  reply.xml.number("KeyCount", page.items.size());
  return reply.send(page, lowercase(parameters.get("fetch-owner")) == "true");
}

Result<Void> list_object_versions(Exchange& exchange) {
  ListingReply reply(exchange, "ListVersionsResult");
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(reply.read_parameters("max-keys", "key-marker"));
  const std::string_view version = exchange.request.query.get("version-id-marker");
  TRY_VOID(check_version_marker(bucket, reply.query, version));
  const bool has_versions = bucket.settings().has_versions();
  const auto list = [&] {
    DirectoryReader& reader = exchange.shared.directories;
    return has_versions ? list_versions(bucket, reader, reply.query, version)
                        : list_null_versions(bucket, reader, reply.query);
  };
  TRY(const VersionPage page, reply.page_after_marker(bucket, list));
  reply.key("KeyMarker", reply.query.marker);
  reply.xml.text("VersionIdMarker", version);
  if (page.is_truncated) {
    reply.key("NextKeyMarker", page.items.back().key);
    // An ID would be of no use to a client that deletes each page before it asks for the next.
    reply.xml.text("NextVersionIdMarker",
                   has_versions ? std::to_string(page.items.back().order_ns) : "null");
  }
  return reply.send(page, true);
}

Result<Void> list_multipart_uploads(Exchange& exchange) {
  ListingReply reply(exchange, "ListMultipartUploadsResult");
  XmlWriter& xml = reply.xml;
  TRY(const Bucket bucket, exchange.readable_bucket());
  TRY_VOID(reply.read_parameters("max-uploads", "key-marker"));
  const std::string_view id_marker = exchange.request.query.get("upload-id-marker");
  TRY(const std::vector<ListedUpload> uploads, list_uploads(bucket));
  TRY(std::vector<UploadItem> items, select_uploads(bucket, uploads, reply.query, id_marker));
  const bool has_more = items.size() > reply.query.items_max;
  if (has_more) items.pop_back();
  const UploadItem last = items.empty() ? UploadItem{} : items.back();
  xml.text("Bucket", bucket.name());
  reply.key("KeyMarker", reply.query.marker);
  xml.text("UploadIdMarker", id_marker);
  reply.key("NextKeyMarker", last.key);
  xml.text("NextUploadIdMarker", last.upload != nullptr ? last.upload->id : "");
  reply.write_parameters("MaxUploads", has_more && !items.empty());
  for (const auto& [key, upload] : items) {
    if (upload == nullptr) continue;
    xml.open("Upload");
    reply.key("Key", key);
    xml.text("UploadId", upload->id);
    describe_upload(exchange, xml, upload->description);
    xml.text("Initiated", iso_date(upload->description.initiated_s));
    xml.close();
  }
  for (const auto& [key, upload] : items)
    if (upload == nullptr) reply.write_common_prefix(key);
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3
