// The operations that clients use in passing, for features of which the gateway has one setting.
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/unsupported.h"
#include "xlators/protocol/s3/versions/lookup.h"

namespace ashlar::s3 {
namespace {

/// Returns the owner of the request's bucket or object, which the caller must be allowed to read.
Result<std::uint32_t> owner_of_target(const Exchange& exchange, const Bucket& bucket) {
  if (exchange.request.key.empty()) {
    TRY_VOID(bucket.files().check_readable(bucket.node().inode));
    return bucket.node().stat.uid;
  }
  TRY(const OpenObject object,
      open_version(bucket, exchange.request.key, exchange.version_id(), false));
  exchange.add_version_header(object.version_id);
  return object.node.stat.uid;
}

}  // namespace

// Clients ask for the location before any other request, also if they may only write.
Result<Void> get_bucket_location(Exchange& exchange) {
  TRY_VOID(exchange.bucket());
  return exchange.response.send_xml(XmlWriter("LocationConstraint").finish());
}

Result<Void> get_acl(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const std::uint32_t uid, owner_of_target(exchange, bucket));
  XmlWriter xml("AccessControlPolicy");
  exchange.write_user(xml, "Owner", uid);
  xml.open("AccessControlList");
  xml.open("Grant");
  xml.open("Grantee",
           R"(xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser")");
  exchange.write_user(xml, uid);
  xml.close();
  xml.text("Permission", "FULL_CONTROL");
  return exchange.response.send_xml(xml.finish());
}

// check_headers_supported has refused every canned ACL that would grant something.
Result<Void> put_acl(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY(const std::uint32_t uid, owner_of_target(exchange, bucket));
  if (!exchange.document.empty() || exchange.request.headers.get("x-amz-acl").empty())
    return unsupported("ACLs. Change the mode or the POSIX ACL through a mount");
  const std::uint32_t caller = bucket.files().call().uid;
  if (caller != 0 && caller != uid)
    return refuse(codes::access_denied, "Only the owner may set an ACL.");
  return exchange.response.send_empty(200);
}

Result<Void> get_configuration(Exchange& exchange) {
  TRY_VOID(exchange.readable_bucket());
  if (!exchange.request.query.has("encryption") || !exchange.settings->is_encrypted)
    return configuration_not_found(exchange.request.query);
  XmlWriter xml("ServerSideEncryptionConfiguration");
  xml.open("Rule");
  xml.open("ApplyServerSideEncryptionByDefault");
  xml.text("SSEAlgorithm", "AES256");
  return exchange.response.send_xml(xml.finish());
}

Result<Void> delete_configuration(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  return exchange.response.send_empty(204);
}

// No cache answers STATFS, so a success shows that the gateway reaches bricks.
Result<Void> report_health(Exchange& exchange) {
  const Files files = exchange.files().housekeeping();
  if (const Result<Void> reached = files.perform(Statfs{.loc = Loc::of(files.inodes().root())});
      !reached)
    return refuse(codes::service_unavailable, "The gateway cannot reach the bricks of its volume.");
  return exchange.response.send_empty(200);
}

}  // namespace ashlar::s3
