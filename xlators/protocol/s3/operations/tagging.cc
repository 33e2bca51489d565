// Reads and changes the tags of buckets and objects.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

Result<Void> replace_tags(const Exchange& exchange, const Bucket& bucket, const Fields& tags) {
  InodePtr inode = bucket.node().inode;
  if (exchange.request.key.empty()) {
    TRY_VOID(bucket.check_owner());
  } else {
    TRY(const Object object, find_version(bucket, exchange.request.key, exchange.version_id()));
    exchange.add_version_header(object.version_id);
    inode = object.node.inode;
  }
  TRY_VOID(bucket.files().replace_xattr(inode, xattrs::tags, tags.to_record()));
  return bucket.files().sync(inode);
}

}  // namespace

Result<Void> get_tagging(Exchange& exchange) {
  Fields tags;
  if (exchange.request.key.empty()) {
    TRY(const Bucket bucket, exchange.readable_bucket({xattrs::tags}));
    tags = tags_from_xattr(bucket.node().xattrs.get_bytes(xattrs::tags));
    if (tags.empty()) return refuse(codes::no_such_tag_set, "The bucket has no tags.");
  } else {
    TRY(const Bucket bucket, exchange.bucket());
    TRY(const OpenObject object,
        open_version(bucket, exchange.request.key, exchange.version_id(), false));
    exchange.add_version_header(object.version_id);
    tags = tags_from_xattr(object.node.xattrs.get_bytes(xattrs::tags));
  }
  return exchange.response.send_xml(tags_to_xml(tags));
}

Result<Void> put_tagging(Exchange& exchange) {
  const bool is_bucket = exchange.request.key.empty();
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const Fields tags,
      tags_from_xml(exchange.document, is_bucket ? bucket_tags_max : object_tags_max));
  TRY_VOID(replace_tags(exchange, bucket, tags));
  return exchange.response.send_empty(is_bucket ? 204 : 200);
}

Result<Void> delete_tagging(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(replace_tags(exchange, bucket, {}));
  return exchange.response.send_empty(204);
}

}  // namespace ashlar::s3
