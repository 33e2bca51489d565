// One attempt to upload a part (docs/internals/s3.md).
#pragma once

#include <map>
#include <memory>

#include "xlators/protocol/s3/store/transfer.h"
#include "xlators/protocol/s3/store/upload.h"

namespace ashlar::s3 {

class SharedDataFile;

/// The data files to which this gateway is writing parts. The attempts of one user share a
/// descriptor, so that replicate and disperse keep one lock on the file for all of them.
class OpenDataFiles {
 public:
  /// Suspends.
  Result<std::shared_ptr<SharedDataFile>> open(const Files& files, const InodePtr& inode);

 private:
  std::map<Gfid, std::weak_ptr<SharedDataFile>> files_;
};

struct NewPart {
  std::string_view upload_id, key;
  std::uint64_t number = 0;
  std::optional<std::uint64_t> bytes;
  /// The checksum that the client sends, which must be of the upload's kind if that has one.
  const ChecksumKind* checksum_kind = nullptr;
  /// Writes the data, no more than `bytes`, and returns its verified digests with a checksum of
  /// the given kind.
  std::function<Result<ContentDigests>(const BlockWriter&, const ChecksumKind*)> fill;
};

/// Stores a part durably. An attempt that fails never damages an earlier one. Suspends.
/// errors  as Upload::with · InvalidRequest: the checksum is of another kind · those of `fill`
Result<PartRecord> write_part(const Bucket& bucket, OpenDataFiles& data_files, const NewPart& part);

}  // namespace ashlar::s3
