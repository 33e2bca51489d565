// The state of multipart uploads, in the files /.glusterfs-s3/BUCKET-GFID/UPLOAD-ID
// (docs/internals/s3.md).
#pragma once

#include <map>

#include "core/text/units.h"
#include "xlators/protocol/s3/model/upload_records.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// An upload that is not used for this long is aborted, whatever the lifecycle rules say.
inline constexpr std::int64_t upload_idle_max_s = 7 * units::day_s;

std::unexpected<Error> upload_not_found();

/// An upload whose lock is held. All functions that return a Result suspend.
class Upload {
 public:
  using Parts = std::map<std::uint64_t, PartRecord>;
  using Work = std::function<Result<Void>(const Upload&)>;

  /// Records a new upload and creates its data file. Returns its ID.
  static Result<std::string> create(const Bucket& bucket, const Key& key,
                                    const UploadDescription& description);
  /// Runs `work` under the upload's lock.
  /// key     the key that the request has named, or nothing for any
  /// errors  NoSuchUpload · AccessDenied: for all but the initiator, the bucket's owner and root
  static Result<Void> with(const Bucket& bucket, std::string_view id,
                           std::optional<std::string_view> key, const Work& work);

  /// The caller's view of the bucket, whose fops fail if the lock has been lost.
  const Bucket& bucket() const { return bucket_; }
  const std::string& id() const { return id_; }
  const Key& key() const { return key_; }
  const UploadDescription& description() const { return description_; }

  std::string data_file_name() const { return file_name(0, 0); }
  /// The name of the file of an attempt that does not write to the data file.
  std::string file_name(std::uint64_t part, std::uint64_t attempt) const;

  Result<DataFileRecord> read_data_file_record() const;
  Result<PartRecord> read_part(std::uint64_t number) const;
  /// Returns all parts that were ever attempted.
  Result<Parts> read_parts() const;
  /// sync() must follow these two before the lock is released.
  Result<Void> write_data_file_record(const DataFileRecord& record) const;
  Result<Void> write_part(std::uint64_t number, const PartRecord& record) const;
  Result<Void> sync() const { return state_files_.sync(fd_); }

  /// Removes the temporary files, the directories that only they have needed, and the state.
  Result<Void> remove() const;

 private:
  Upload(Bucket bucket, InodePtr directory, std::string id, FdPtr fd, Key key,
         UploadDescription description);
  Result<std::string> read_slot(std::uint64_t slot) const;
  Result<Void> write_slot(std::uint64_t slot, std::string record) const;
  std::unexpected<Error> damaged() const;

  const Bucket bucket_;
  const Files state_files_;
  const InodePtr state_directory_;
  const std::string id_;
  const FdPtr fd_;
  const Key key_;
  const UploadDescription description_;
};

struct ListedUpload {
  std::string id;
  UploadDescription description;  ///< Without headers and tags.
};

/// Returns the uploads of a bucket, sorted by key and then by age. Suspends.
Result<std::vector<ListedUpload>> list_uploads(const Bucket& bucket);
/// Suspends.
Result<Void> abort_all_uploads(const Bucket& bucket);
/// Aborts the uploads in all buckets whose state has not changed for seven days. Suspends.
/// now_s   by this node's clock
/// errors  as confirm_time
Result<Void> abort_idle_uploads(const Files& files, std::int64_t now_s);

}  // namespace ashlar::s3
