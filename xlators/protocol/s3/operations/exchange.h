// One request on its way to a reply, and what all requests of a gateway share.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "xlators/protocol/s3/http/request_body.h"
#include "xlators/protocol/s3/http/response.h"
#include "xlators/protocol/s3/listing/continuation.h"
#include "xlators/protocol/s3/listing/directory_reader.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/model/content_types.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/part_writer.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {

/// The options that concern requests. A request keeps those with which it began.
struct Settings {
  std::vector<AccessKey> keys;
  std::string domain;
  std::vector<std::string> public_buckets;
  bool is_worm = false, has_file_level_worm = false;
  /// The volume has storage.require-encryption.
  bool is_encrypted = false;
  bool is_striped = false;

  bool is_public(const std::string& bucket) const {
    return std::ranges::count(public_buckets, bucket) != 0;
  }
};

struct SharedState {
  SharedState(Xlator& gateway_, const Log& log_) : gateway(gateway_), log(log_) {}

  /// Returns the volume as the holder of a key sees it. Null stands for an unsigned request.
  Files files_of(const AccessKey* key) const;
  /// Returns the volume as the bucket's owner sees it.
  Files files_of_owner(const Bucket& bucket) const;

  Xlator& gateway;
  const Log& log;
  SlowClockCheck clock{gateway};
  std::shared_ptr<const Settings> settings;
  mutable GfidSequence gfids;
  SharedLimit body_memory{256 << 20};
  DirectoryReader directories{gateway.lane(), {}};
  RecentMarkers markers{gateway.lane()};
  OpenDataFiles data_files;
  ContentTypes content_types;
  /// Starts a pass of the rules that a bucket has just got. Does not suspend.
  std::function<void(const std::string& bucket)> request_lifecycle_pass;
};

/// An operation either sends a reply and succeeds, or returns the error that the client gets.
struct Exchange {
  SharedState& shared;
  const std::shared_ptr<const Settings> settings;
  const RequestHead& head;
  Source& raw_body;
  Response& response;
  const bool is_https;
  const std::string& peer_host;
  /// Lifts the time limit for unknown clients, and counts the connection as one of the caller's.
  /// errors  SlowDown
  const std::function<Result<Void>(const std::string& caller)> admit;
  Request request = {};
  Authentication authentication = {};
  std::string_view operation = {};  ///< Its name in the API.
  /// The name under which a policy allows or denies the operation (policy/actions.h).
  std::string action = {};
  /// For the conditions of a policy: the fields of a form, and the tags that a copy takes over.
  std::optional<Fields> form = {}, copied_tags = {};
  /// What a policy would have to allow if the modes refuse the request; see missing_permission().
  mutable std::string unallowed = {};
  /// For an operation with an XML body: the body, which has been verified.
  std::string document = {};
  MemoryBudget::Reservation document_memory = {};

  std::int64_t now_s() const { return shared.gateway.lane().wall_time().sec; }
  std::optional<std::string_view> version_id() const { return request.query.find("versionId"); }
  Files files() const { return shared.files_of(authentication.key); }
  /// Names the key, or the address of an unsigned request, for the limits that callers share.
  std::string caller() const;
  MemoryBudget budget() const { return {shared.gateway.lane(), shared.body_memory, caller()}; }
  /// Returns the request's bucket with the xattrs and its settings, without applying its policy.
  /// Suspends.
  /// errors  NoSuchBucket · AccessDenied: it has another owner than x-amz-expected-bucket-owner
  Result<Bucket> find_bucket(std::initializer_list<KeyName> xattrs = {}) const;
  /// As find_bucket(), and then as authorize() for the request's action and key.
  Result<Bucket> bucket(std::initializer_list<KeyName> xattrs = {}) const;
  /// As bucket(), for a caller who must be allowed to list it.
  Result<Bucket> readable_bucket(std::initializer_list<KeyName> xattrs = {}) const;

  /// Returns the body of a PutObject or an UploadPart, unread.
  /// errors  MissingContentLength · EntityTooLarge · as RequestBody::open
  Result<std::unique_ptr<RequestBody>> open_upload();
  /// Asks the client for the body, passes it to `write`, and verifies it. Suspends.
  /// kind  of the checksum to compute if the client sends none; it may be null
  Result<ContentDigests> receive(RequestBody& body, const BlockWriter& write,
                                 const ChecksumKind* kind);
  /// Reads and verifies `document`. Suspends. errors  MaxMessageLengthExceeded
  /// has_own_checksum  false if an x-amz-checksum header describes something else
  Result<Void> read_document(bool has_own_checksum);

  /// Returns the number in a parameter, but at most `limit`, which is also the default.
  Result<std::uint64_t> page_size(std::string_view parameter, std::uint64_t limit) const;
  /// Adds the ID and the DisplayName of a user to the open element.
  void write_user(XmlWriter& xml, std::uint32_t uid) const;
  void write_user(XmlWriter& xml, std::string_view element, std::uint32_t uid) const;
  /// Adds the headers of a checksum to the reply, if there is a checksum.
  void add_checksum_headers(const Checksum& checksum, bool with_type) const;
  /// Adds x-amz-version-id to the reply, unless the ID is empty.
  void add_version_header(std::string_view id) const;
  /// The URL of an object in the request's bucket, as the client would write it.
  std::string location_of(std::string_view key) const;
};

/// Checks the value of x-amz-expected-bucket-owner or a similar header, if there is one.
Result<Void> check_expected_owner(const Bucket& bucket, std::optional<std::string_view> uid);

}  // namespace ashlar::s3
