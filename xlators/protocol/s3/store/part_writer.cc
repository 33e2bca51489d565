// Chooses where an attempt writes, and records its beginning and its end.
#include "xlators/protocol/s3/store/part_writer.h"

#include <fcntl.h>
#include <fmt/core.h>

#include <set>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/replaced_rights.h"

namespace ashlar::s3 {

/// write-behind reports a failed write to whichever fop comes next on the descriptor, so an error
/// fails all attempts that share it.
class SharedDataFile {
 public:
  SharedDataFile(FdPtr fd, std::uint32_t uid) : fd_(std::move(fd)), uid_(uid) {}

  bool is_usable_by(const Call& call) const { return call.uid == uid_ && !error_; }
  Result<Void> write(const Files& files, std::uint64_t offset, const Payload& data) {
    return track([&] { return files.write(fd_, offset, data); });
  }
  /// If it succeeds, all earlier writes are durable, and none is still on its way.
  Result<Void> sync(const Files& files) {
    const auto flush_and_sync = [&]() -> Result<Void> {
      TRY_VOID(files.send(Flush{.fd = fd_}));
      return files.sync(fd_);
    };
    TRY_VOID(track(flush_and_sync));
    // A fop that is still running may have been given the error of one of the caller's writes.
    const Shield shield;
    const std::uint64_t last = started_;
    ended_.wait_until([&] { return running_.empty() || *running_.begin() > last; });
    if (error_) return std::unexpected(*error_);
    return Void{};
  }

 private:
  Result<Void> track(const std::function<Result<Void>()>& fop) {
    if (error_) return std::unexpected(*error_);
    const std::uint64_t number = ++started_;
    running_.insert(number);
    Result<Void> outcome = fop();
    if (!outcome) error_ = outcome.error();
    running_.erase(number);
    ended_.notify_all();
    return outcome;
  }

  const FdPtr fd_;
  const std::uint32_t uid_;
  std::optional<Error> error_;
  std::uint64_t started_ = 0;
  std::set<std::uint64_t> running_;
  Condition ended_;
};

// The caller holds the lock of the file's upload, so no other fiber opens the file meanwhile.
Result<std::shared_ptr<SharedDataFile>> OpenDataFiles::open(const Files& files,
                                                            const InodePtr& inode) {
  std::erase_if(files_, [](const auto& entry) { return entry.second.expired(); });
  std::shared_ptr<SharedDataFile> file = files_[inode->gfid()].lock();
  if (file && file->is_usable_by(files.call())) return file;
  TRY(FdPtr fd, files.open(inode, O_RDWR));
  file = std::make_shared<SharedDataFile>(std::move(fd), files.call().uid);
  files_[inode->gfid()] = file;
  return file;
}

namespace {

class PartAttempt {
 public:
  PartAttempt(const Bucket& bucket, OpenDataFiles& data_files, const NewPart& part)
      : bucket_(bucket), files_(bucket.files()), data_files_(data_files), part_(part) {}

  Result<PartRecord> run() {
    TRY_VOID(Upload::with(bucket_, part_.upload_id, part_.key,
                          [&](const Upload& upload) { return begin(upload); }));
    Result<ContentDigests> digests = write_data();
    const Shield shield;
    if (!digests && !data_file_) remove_early(own_name_);
    // If writes may still be on their way, the record must go on saying so.
    if (!digests && !has_left_data_file_) return std::unexpected(digests.error());
    PartRecord record;
    const Result<Void> ended = Upload::with(
        bucket_, part_.upload_id, part_.key,
        [&](const Upload& upload) { return end(upload, digests ? &*digests : nullptr, record); });
    if (!digests) return std::unexpected(digests.error());
    if (!ended) return std::unexpected(ended.error());
    return record;
  }

 private:
  Result<Void> begin(const Upload& upload) {
    checksum_kind_ = upload.description().checksum_kind;
    if (checksum_kind_ != nullptr && part_.checksum_kind != nullptr &&
        part_.checksum_kind != checksum_kind_)
      return refuse(codes::invalid_request,
                    fmt::format("The upload was created for {} checksums.", checksum_kind_->name));
    TRY(const std::optional<Node> directory, bucket_.find_directory(upload.key().parents()));
    if (!directory)
      return refuse(codes::no_such_upload, "The upload's directory has been moved or removed.");
    directory_ = directory->inode;
    TRY(PartRecord record, upload.read_part(part_.number));
    attempt_ = ++record.attempts;
    if (attempt_ == 1) TRY_VOID(try_data_file(upload));
    if (data_file_) record.is_writing_data_file = true;
    TRY_VOID(upload.write_part(part_.number, record));
    TRY_VOID(upload.sync());
    if (data_file_) return Void{};
    // The lock is still held, so an abort cannot miss this file.
    own_name_ = upload.file_name(part_.number, attempt_);
    TRY(const std::optional<Node> replaced, find_replaced(files_, directory_, upload.key().name()));
    TRY(own_file_, files_.create(directory_, own_name_, temporary_mode(replaced)));
    return Void{};
  }

  /// Opens the data file if the part has a place in it.
  Result<Void> try_data_file(const Upload& upload) {
    TRY(DataFileRecord layout, upload.read_data_file_record());
    const bool fixes_size = layout.part_bytes == 0 && part_.bytes >= part_bytes_min;
    if (fixes_size) layout.part_bytes = *part_.bytes;
    if (layout.is_sealed || layout.part_bytes == 0 || !part_.bytes ||
        *part_.bytes > layout.part_bytes || files_.call().uid != upload.description().initiator_uid)
      return Void{};
    TRY(const std::optional<Node> node, files_.find(directory_, upload.data_file_name()));
    if (!node || !node->stat.is_regular()) return Void{};
    TRY(data_file_, data_files_.open(files_, node->inode));
    offset_ = (part_.number - 1) * layout.part_bytes;
    return fixes_size ? upload.write_data_file_record(layout) : Void{};
  }

  Result<ContentDigests> write_data() {
    if (!data_file_) {
      TRY(ContentDigests digests, part_.fill(file_writer(files_, own_file_), checksum_kind_));
      TRY_VOID(files_.sync(own_file_));
      return digests;
    }
    Result<ContentDigests> digests = part_.fill(
        [&](std::uint64_t offset, const Payload& data) {
          return data_file_->write(files_, offset_ + offset, data);
        },
        checksum_kind_);
    const Shield shield;
    const Result<Void> synced = data_file_->sync(files_);
    has_left_data_file_ = synced.has_value();
    if (digests && !synced) return std::unexpected(synced.error());
    return digests;
  }

  /// digests  null if the attempt has failed
  Result<Void> end(const Upload& upload, const ContentDigests* digests, PartRecord& record) {
    TRY(record, upload.read_part(part_.number));
    const std::uint64_t replaced = digests != nullptr ? record.location : 0;
    if (data_file_) record.is_writing_data_file = false;
    if (digests != nullptr) {
      record.location = data_file_ ? 0 : attempt_;
      record.bytes = digests->bytes;
      record.md5 = digests->md5;
      record.checksum = digests->checksum;
      record.stored_s = files_.lane().wall_time().sec;
    }
    TRY_VOID(upload.write_part(part_.number, record));
    TRY_VOID(upload.sync());
    if (replaced != 0) remove_early(upload.file_name(part_.number, replaced));
    return Void{};
  }

  /// A failure only delays the removal until the end of the upload.
  void remove_early(const std::string& name) const { (void)files_.remove_own(directory_, name); }

  const Bucket& bucket_;
  const Files& files_;
  OpenDataFiles& data_files_;
  const NewPart& part_;
  const ChecksumKind* checksum_kind_ = nullptr;
  InodePtr directory_;
  std::uint64_t attempt_ = 0;

  std::shared_ptr<SharedDataFile> data_file_;  ///< Null if the attempt has a file of its own.
  std::uint64_t offset_ = 0;
  bool has_left_data_file_ = false;
  std::string own_name_;
  FdPtr own_file_;
};

}  // namespace

Result<PartRecord> write_part(const Bucket& bucket, OpenDataFiles& data_files,
                              const NewPart& part) {
  return PartAttempt(bucket, data_files, part).run();
}

}  // namespace ashlar::s3
