// /lost+found, in which the volume check keeps data that has no place in the volume.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/xlator.h"
#include "protocol/check/messages.h"

namespace ashlar::fsck {

inline constexpr std::string_view lost_found_name = "lost+found";

/// A range of a regular file, as one translator serves it.
struct FileRange {
  Xlator& xlator;
  InodePtr inode;
  std::uint64_t begin = 0, end = 0;
};

/// Whether the range has a byte that is not zero. Suspends.
Result<bool> has_data(const Call& call, const FileRange& range);
/// Whether `other`, which `xlator` serves, ends with the range and has the same bytes in it.
/// Suspends.
Result<bool> is_copy_of(const Call& call, const FileRange& range, Xlator& xlator,
                        const Iatt& other);
/// Records the finding in an xattr of its object. Suspends.
Result<Void> label(const Call& call, Xlator& xlator, const InodePtr& object,
                   const Finding& finding);

/// All methods suspend. They take locks of distribute, so the caller must hold none of those.
class LostFound {
 public:
  /// Creates the directory if it is missing. `volume` is the distribute translator.
  /// errors  notdir: the name is not a directory that only root can use
  static Result<LostFound> open(Xlator& volume, const Call& call);

  /// Returns `wanted`, with the number added unless it is 0. Does not suspend.
  Loc numbered(const std::string& wanted, unsigned number) const;
  /// Returns `wanted`, with a number added if that name is taken.
  Result<Loc> free_name(const std::string& wanted) const;
  /// Copies the range to the same offsets of a new file, and syncs it. If an earlier call has saved
  /// the same bytes, that copy is used. Returns the path of the copy.
  Result<std::string> save(const FileRange& range, const std::string& wanted,
                           const Finding& finding) const;
  /// Creates the linkto file for a name that was made directly on a subvolume, if it needs one.
  Result<Void> complete(const Loc& name) const;

  static std::string path_of(const Loc& name) {
    return '/' + std::string(lost_found_name) + '/' + name.name;
  }

 private:
  LostFound(Xlator& volume, Call call, InodePtr directory)
      : volume_(volume), call_(std::move(call)), directory_(std::move(directory)) {}

  Result<std::optional<Iatt>> find(const Loc& name) const;
  Result<Void> write_copy(const FileRange& range, const Loc& name, const Finding& finding) const;

  Xlator& volume_;
  Call call_;
  InodePtr directory_;
};

}  // namespace ashlar::fsck
