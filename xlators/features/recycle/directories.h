// Directories: records what belongs to a directory before its removal, and gives it back.
#pragma once

#include <string_view>

#include "bin.h"
#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::recycle {

/// The user who restores a directory may be unable to read or set many of its attributes. The
/// client therefore takes them from the record itself, which no user can create or change. All
/// functions suspend.
class Directories {
 public:
  Directories(Xlator& owner, Bin& bin, const Log& log) : owner_(owner), bin_(bin), log_(log) {}

  /// Reads the directory that the caller is about to remove.
  /// cost    1 round trip if `loc` has the inode, else 2
  /// errors  notdir · those of lookup
  Result<FullRecord> describe_removal(const Call& caller, const Loc& loc);

  /// Creates the successor of a removed directory, or completes one whose creation was interrupted.
  /// If it belongs to the caller, or the caller is root, it has `unfinished_mode`.
  /// record  a path within the caller's bin
  /// errors  perm: the directory is another user's, and `parent` is not where it was · as mkdir
  Result<Void> make(const Call& caller, const InodePtr& parent, std::string_view record);
  /// Sets the times of a successor, and its mode if it is unfinished.
  /// errors  opnotsupp: the directory is not a successor of the one in the record
  Result<Void> finish(const Call& caller, const InodePtr& directory, std::string_view record);

 private:
  FileClient acting_as(Call call) const { return FileClient::below(owner_, std::move(call)); }
  struct Removal {
    Gfid parent;
    FullRecord record;
  };

  Result<Removal> read(const Call& caller, std::string_view path);
  Result<Iatt> create(const Call& caller, const Loc& name, const FullRecord& record);
  Result<Void> set_acls(const Call& caller, const InodePtr& directory, const Dict& xattrs);
  Result<Void> set_attributes(const Call& caller, const InodePtr& directory, const Iatt& stat,
                              std::uint32_t valid);

  Xlator& owner_;
  Bin& bin_;
  const Log& log_;
};

}  // namespace ashlar::recycle
