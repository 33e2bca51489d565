// OriginalMtime: remembers the mtime that a directory had before its entries were deleted.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "core/iatt.h"
#include "core/slots.h"

namespace ashlar::recycle {

/// A directory is empty when it is removed, so its mtime is that of the last deletion. The replies
/// to deletions show the earlier one, each for the copy on one subvolume.
class OriginalMtime final : public Slot {
 public:
  /// A deletion gives the directory this mtime.
  void ignore(FileTime mtime) {
    if (!deletions_.empty() && deletions_.back() == mtime) return;
    deletions_.push_back(mtime);
    if (deletions_.size() > deletions_max) deletions_.pop_front();
  }
  void observe(const Iatt& directory) {
    if (!directory.is_valid() || directory.ctime < ctime_ ||
        std::find(deletions_.rbegin(), deletions_.rend(), directory.mtime) != deletions_.rend())
      return;
    ctime_ = directory.ctime;
    mtime_ = directory.mtime;
  }
  /// now  the directory's present attributes
  FileTime get(const Iatt& now) {
    observe(now);
    return ctime_ == FileTime{} ? now.mtime : mtime_;
  }

 private:
  static constexpr std::size_t deletions_max = 256;
  std::deque<FileTime> deletions_;
  FileTime mtime_, ctime_;
};

}  // namespace ashlar::recycle
