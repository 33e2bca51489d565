// The steps that several operations have in common.
#include "xlators/protocol/s3/operations/exchange.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

Files SharedState::files_of(const AccessKey* key) const {
  constexpr std::uint32_t nobody = 65534;
  static const std::int32_t pid = ::getpid();
  Call call{.uid = nobody, .gid = nobody, .pid = pid, .lk_owner = LkOwner::from_number(1)};
  if (key != nullptr) {
    call.uid = key->uid;
    call.gid = key->gid;
    call.groups = key->groups;
  }
  return {gateway, log, gfids, std::move(call)};
}

Files SharedState::files_of_owner(const Bucket& bucket) const {
  const AccessKey owner{.uid = bucket.node().stat.uid, .gid = bucket.node().stat.gid};
  return files_of(&owner);
}

Result<Void> check_expected_owner(const Bucket& bucket, std::optional<std::string_view> uid) {
  if (!uid || parse_number(*uid) == bucket.node().stat.uid) return Void{};
  return refuse(codes::access_denied, "The bucket does not have the expected owner.");
}

std::string Exchange::caller() const {
  return authentication.key != nullptr ? "key " + authentication.key->id : "address " + peer_host;
}

Result<Bucket> Exchange::find_bucket(std::initializer_list<KeyName> xattrs) const {
  TRY(const Bucket found, Bucket::find(files(), request.bucket, xattrs));
  TRY_VOID(check_expected_owner(found, request.headers.find("x-amz-expected-bucket-owner")));
  return load_settings(found);
}

Result<Bucket> Exchange::bucket(std::initializer_list<KeyName> xattrs) const {
  TRY(const Bucket found, find_bucket(xattrs));
  const Intent intent{action, request.key, version_id()};
  TRY(Bucket view, authorize(*this, found, intent));
  unallowed = missing_permission(view, intent);
  return view;
}

Result<Bucket> Exchange::readable_bucket(std::initializer_list<KeyName> xattrs) const {
  TRY(Bucket found, bucket(xattrs));
  TRY_VOID(found.files().check_readable(found.node().inode));
  return found;
}

Result<std::unique_ptr<RequestBody>> Exchange::open_upload() {
  if (!head.content_length && !head.is_chunked)
    return refuse(codes::missing_content_length, "An upload needs a Content-Length header.");
  TRY(std::unique_ptr<RequestBody> body,
      RequestBody::open(raw_body, head, request.headers, authentication));
  if (body->length() > upload_bytes_max) return upload_too_large();
  return body;
}

Result<ContentDigests> Exchange::receive(RequestBody& body, const BlockWriter& write,
                                         const ChecksumKind* kind) {
  TRY_VOID(response.invite_body());
  ContentHasher hasher = body.hasher(kind);
  TRY_VOID(
      transfer(stream_blocks(budget(), body, body.length(), upload_bytes_max), &hasher, write));
  ContentDigests digests = hasher.finish();
  TRY_VOID(body.verify(digests));
  return digests;
}

Result<Void> Exchange::read_document(bool has_own_checksum) {
  constexpr std::size_t document_bytes_max = 2 << 20;
  constexpr std::size_t tree_factor = 8;  // the parsed document is counted too
  const auto too_long = [] {
    return refuse(codes::message_too_long, "An XML body may have at most 2 MiB.");
  };
  Fields headers;
  for (const Field& header : request.headers)
    if (has_own_checksum || !header.name.starts_with("x-amz-checksum-"))
      headers.add(header.name, header.value);
  TRY(const std::unique_ptr<RequestBody> body,
      RequestBody::open(raw_body, head, headers, authentication));
  const std::uint64_t expected_bytes = body->length().value_or(document_bytes_max);
  if (expected_bytes > document_bytes_max) return too_long();
  TRY(document_memory, budget().reserve(expected_bytes * tree_factor));
  TRY_VOID(response.invite_body());
  const IoBuf buffer = IoBuf::allocate(expected_bytes + 1);
  TRY(const std::size_t bytes,
      body->read_fully({reinterpret_cast<char*>(buffer.data()), buffer.size()}));
  if (bytes > expected_bytes) return too_long();
  ContentHasher hasher = body->hasher();
  hasher.add(Payload(buffer.slice(0, bytes)));
  document = buffer.text().substr(0, bytes);
  return body->verify(hasher.finish());
}

Result<std::uint64_t> Exchange::page_size(std::string_view parameter, std::uint64_t limit) const {
  const auto text = request.query.find(parameter);
  if (!text) return limit;
  if (const auto number = parse_number(*text)) return std::min(*number, limit);
  return refuse(codes::invalid_argument,
                fmt::format("{} must be a number that is not negative.", parameter));
}

void Exchange::write_user(XmlWriter& xml, std::uint32_t uid) const {
  const auto key = std::ranges::find(settings->keys, uid, &AccessKey::uid);
  xml.number("ID", uid);
  xml.text("DisplayName", key != settings->keys.end() ? key->name : std::to_string(uid));
}

void Exchange::write_user(XmlWriter& xml, std::string_view element, std::uint32_t uid) const {
  xml.open(element);
  write_user(xml, uid);
  xml.close();
}

void Exchange::add_checksum_headers(const Checksum& checksum, bool with_type) const {
  if (!checksum) return;
  response.headers.add(checksum.kind->header, checksum.text());
  if (with_type) response.headers.add("x-amz-checksum-type", checksum.type());
}

void Exchange::add_version_header(std::string_view id) const {
  if (!id.empty()) response.headers.add("x-amz-version-id", id);
}

std::string Exchange::location_of(std::string_view key) const {
  return fmt::format("{}://{}{}/{}", is_https ? "https" : "http", request.headers.get("host"),
                     request.has_bucket_in_host ? "" : "/" + request.bucket,
                     percent_encode(key, "/"));
}

}  // namespace ashlar::s3
