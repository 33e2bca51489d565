// Writes an object so that a reader gets the whole old one or the whole new one.
#pragma once

#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/store/bucket.h"
#include "xlators/protocol/s3/store/transfer.h"

namespace ashlar::s3 {

/// A file with a temporary name, in the directory of the object that it is meant to become.
struct TemporaryFile {
  InodePtr directory;
  std::string name;
  FdPtr fd;
  /// The file that had the object's name at the lane time `looked_at`, which is empty if unknown.
  std::optional<Node> replaced;
  std::optional<Nanos> looked_at;
  bool has_xattrs = false;  ///< It was created with those of the object.

  /// Creates the file and the directories above it. A failure leaves neither. Suspends.
  static Result<TemporaryFile> create(const Bucket& bucket, const Key& key, std::string name,
                                      const Dict& xattrs = {});
  /// Closes and removes the file, and the directories that only it has needed. Suspends.
  void discard(const Bucket& bucket, const Key& key);
};

/// What a request stores besides the data.
struct NewObject {
  ObjectMetadata metadata;  ///< The functions below set its mtime.
  Fields tags;
  WriteCondition condition;
  ObjectLock lock = {};  ///< Without a retention, the object gets the default of its bucket.
  /// The functions below set it if the bucket has versioning enabled.
  std::string version_id = {};
};

/// Fails early where publish() would fail in the end, so that the client need not send a body.
/// Suspends. errors  ExistingObjectIsDirectory · as WriteCondition::check
Result<Void> check_destination(const Bucket& bucket, const Key& key,
                               const WriteCondition& condition);

/// Stores the metadata and gives the file its final name, and the rights of the object that it
/// replaces. That object stays as an old version if the bucket has versions. When it succeeds, the
/// object survives a power loss. Suspends.
/// errors  as check_destination
Result<Void> publish(const Bucket& bucket, const Key& key, const TemporaryFile& file,
                     NewObject& object);

/// Creates a temporary file, lets `fill` write it and set the size and the digests in `object`, and
/// publishes it. After a failure, the old object remains and the file is gone. Suspends.
Result<Void> write_object(const Bucket& bucket, const Key& key, NewObject& object,
                          const std::function<Result<Void>(const FdPtr&)>& fill);

/// Writes the data of an object, and returns its verified digests.
using ObjectSource = std::function<Result<ContentDigests>(const BlockWriter&)>;
/// As write_object, but takes the size and the digests from the source. If the key ends with a
/// slash, the source must be empty, and the directory becomes the object. Suspends.
Result<Void> store_object(const Bucket& bucket, const Key& key, NewObject& object,
                          const ObjectSource& source);
std::unexpected<Error> directory_has_data();

inline constexpr std::uint64_t small_object_bytes_max = 64 << 10;
/// As store_object, for a source of at most small_object_bytes_max. It reads the source first, so
/// that the file can be created with its metadata. That saves a round trip and a lock. Suspends.
Result<Void> store_small_object(const Bucket& bucket, const Key& key, NewObject& object,
                                const ObjectSource& source);

}  // namespace ashlar::s3
