// OriginalMtime: remembers the mtime that a directory had before its entries were deleted.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "core/iatt.h"
#include "core/slots.h"
#include "core/sync.h"

namespace ashlar::recycle {

/// A directory is empty when it is removed, so its mtime is that of the last deletion. The reply to
/// a deletion shows the earlier one, but only for the copy on one subvolume. Applications see the
/// latest mtime of all copies.
class OriginalMtime final : public Slot {
 public:
  /// A deletion gives the directory this mtime.
  void ignore(FileTime mtime) {
    if (!deletions_.empty() && deletions_.back() == mtime) return;
    deletions_.push_back(mtime);
    if (deletions_.size() > deletions_max) deletions_.pop_front();
  }
  /// directory  as applications see it
  void observe(const Iatt& directory) {
    if (!is_original(directory) || directory.ctime < ctime_) return;
    ctime_ = directory.ctime;
    mtime_ = directory.mtime;
  }
  /// copy  on one of several subvolumes
  void observe_copy(const Iatt& copy) {
    if (!is_original(copy) || copy.mtime <= mtime_) return;
    ctime_ = std::max(ctime_, copy.ctime);
    mtime_ = copy.mtime;
  }
  /// now  the directory's present attributes
  FileTime get(const Iatt& now) {
    observe(now);
    return ctime_ == FileTime{} ? now.mtime : mtime_;
  }

  /// A deletion after this lane time begins a new series, for which the client reads all copies.
  Nanos series_end{0};
  Mutex reading_copies;

 private:
  bool is_original(const Iatt& stat) const {
    return stat.is_valid() &&
           std::find(deletions_.rbegin(), deletions_.rend(), stat.mtime) == deletions_.rend();
  }

  static constexpr std::size_t deletions_max = 256;
  std::deque<FileTime> deletions_;
  FileTime mtime_, ctime_;
};

}  // namespace ashlar::recycle
