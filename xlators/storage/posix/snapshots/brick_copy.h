// BrickCopy: the system calls that copy objects from a brick into a new brick directory. Capture
// decides when. See docs/internals/snapshots.md.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/backend/file_copy.h"
#include "xlators/storage/posix/metadata/mdata.h"
#include "xlators/storage/posix/options.h"
#include "xlators/storage/posix/snapshots/heal_marks.h"

namespace ashlar::posix {

/// One object on its way into the copy. Its attributes wait here until its content is complete,
/// because adding content would change them.
struct ObjectCopy {
  Gfid gfid;
  struct stat st{};
  XattrList xattrs;
  CopiedContents data, checksums;
  bool is_complete = false;
  bool lacks_xattrs = false;  ///< They could not be listed, so it has only the essential ones.

  bool is_directory() const { return S_ISDIR(st.st_mode); }
  std::uint64_t data_bytes() const {
    return S_ISREG(st.st_mode) && !is_complete ? static_cast<std::uint64_t>(st.st_size) : 0;
  }
};

/// Any thread; everything blocks. Calls for one object must not overlap.
class BrickCopy {
 public:
  /// Data is copied in aligned pieces of this size, which bounds the wait of a writer.
  static constexpr std::uint64_t piece_bytes = std::uint64_t{4} << 20;

  struct Request {
    std::string directory;
    std::optional<Gfid> volume_id;  ///< Empty: that of the source.
    std::string boot_id;
    double keep_free_percent = 0;  ///< Below this, a recycle bin on the file system would expire.
    std::vector<std::string> volume_xattrs = {};  ///< In addition to capture::essential_xattrs.
  };
  /// `source` and `log` must outlive this object.
  BrickCopy(const Brick& source, const Settings& settings, Request request, const Log& log);

  const std::string& directory() const { return request_.directory; }
  /// Creates the unfinished directory. errors  exist · nospc: too little is free
  Result<Void> create();
  /// errors  nospc: too little is free to go on
  Result<Void> check_space() const;
  /// Writes back what has been copied so far.
  Result<Void> write_back() const;
  /// Makes the copy durable, and then gives it its name. `unnamed` lists the objects whose copies
  /// may have got no name, and `without_gfid` those whose handles were only temporary.
  Result<Void> finish(const std::vector<Gfid>& unnamed, const std::vector<Gfid>& without_gfid);
  /// Removes what create() and later calls have made.
  Errno discard();

  /// Must not change once the first object is copied.
  std::map<Gfid, HealMarks> marks;

  /// Describes the object as complete if the copy has its handle.
  Result<std::optional<ObjectCopy>> find(const Gfid& gfid) const;
  /// Reads the attributes of `source`. Unless that is a directory, it also creates the object at
  /// its handle. `times` are cached ones that the xattr lacks. errors  noent: `source` is gone
  Result<ObjectCopy> begin(const Gfid& gfid, Node source, const std::optional<Mdata>& times) const;
  /// Copies the piece at `offset` with its checksums. Returns the offset up to which the file is
  /// then copied: the end of the piece, or of a longer hole, and at most `limit`.
  Result<std::uint64_t> copy_piece(ObjectCopy& object, std::uint64_t offset,
                                   std::uint64_t limit) const;
  /// Applies the attributes. `directory` is the object's copy if it is a directory.
  Result<Void> complete(ObjectCopy& object, int directory = -1) const;

  /// Gives a complete object a name, which it may have already.
  Result<Void> link(const ObjectCopy& object, const Gfid& parent_gfid, int parent,
                    const std::string& name) const;
  /// Creates a directory and its handle, and opens it. The root only needs to be opened.
  Result<Descriptor> make_directory(const Gfid& gfid, const Gfid& parent_gfid, int parent,
                                    const std::string& name) const;

 private:
  std::string unfinished_path() const;
  Result<std::vector<std::string>> xattr_names(ObjectCopy& object, const Node& source) const;
  Result<Void> create_at_handle(ObjectCopy& object, const Node& source) const;
  Result<Void> open_checksums(ObjectCopy& object) const;
  Result<Void> copy_change_record(const Gfid& gfid) const;

  const Brick& source_;
  const double reserve_percent_;
  const std::uint64_t reserve_bytes_;
  const Request request_;
  const Log& log_;
  Descriptor parent_;
  std::string created_;  ///< The path of what discard() must remove.
  std::unique_ptr<Brick> copy_;
};

}  // namespace ashlar::posix
