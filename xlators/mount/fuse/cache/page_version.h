// Decides whether the kernel may keep its cached pages of a file.
#pragma once

#include "core/fiber.h"
#include "core/iatt.h"

namespace ashlar::fuse {

/// The attributes that change with a file's data.
struct FileVersion {
  FileTime ctime, mtime;
  std::uint64_t size = 0;

  static FileVersion of(const Iatt& stat) { return {stat.ctime, stat.mtime, stat.size}; }
  friend bool operator==(const FileVersion&, const FileVersion&) = default;
};

/// Decides whether the kernel's cached pages of a file belong to its current version.
///
/// The kernel drops pages by itself when it sees a new size or mtime (FUSE_AUTO_INVAL_DATA). That
/// is not enough for an open or a lock:
///
/// * Page faults on a mapping do not refresh attributes.
/// * Another client may restore the mtime (cp -p, rsync), so a new ctime also counts as a new
///   version.
/// * A write may leave the times unchanged if it follows another write within the difference of
///   two clients' estimates of the bricks' time, or within one tick of a brick's clock. Pages
///   therefore count as current only if they were read at least `stable_after_s` after the last
///   change.
///
/// Pages of a younger file can be kept if a delegation shows that its data is the same: the file
/// then has the same content_keys::serial at both opens.
class PageVersion {
 public:
  /// The largest clock difference, or clock tick, that is tolerated.
  static constexpr std::int64_t stable_after_s = 2;

  /// The bricks reported these attributes.
  void observe(const Iatt& stat) {
    if (FileVersion::of(stat) == version_) return;
    version_ = FileVersion::of(stat);
    advance();
  }
  /// A change through this mount ended, or an upcall arrived, at `now` (lane time).
  void outdated(Nanos now) {
    outdated_ = now;
    advance();
  }
  bool is_outdated_since(Nanos time) const { return outdated_ >= time; }

  /// The version that was reported last.
  const FileVersion& version() const { return version_; }
  /// Grows with every change that is seen.
  std::uint64_t number() const { return number_; }
  /// All cached pages belong to the version that was reported last.
  bool are_pages_current() const { return are_pages_current_; }
  /// Any write after `wall_now` will change the file's times.
  bool is_stable(FileTime wall_now) const {
    return version_.ctime.sec + stable_after_s < wall_now.sec;
  }
  /// The kernel has dropped all pages, beginning when version `number` was known and stable.
  void pages_dropped(std::uint64_t number) { are_pages_current_ = number == number_; }
  /// All cached pages belong to the data with this serial number. 0 stands for unknown data.
  bool are_pages_of(std::uint64_t serial) const { return serial != 0 && serial == serial_; }
  /// The kernel has dropped all pages, beginning when version `number` had this serial number.
  void pages_dropped_for(std::uint64_t number, std::uint64_t serial) {
    serial_ = number == number_ ? serial : 0;
  }

 private:
  void advance() {
    ++number_;
    are_pages_current_ = false;
    serial_ = 0;
  }

  FileVersion version_;
  std::uint64_t number_ = 0, serial_ = 0;
  bool are_pages_current_ = false;
  Nanos outdated_ = Nanos::min();
};

}  // namespace ashlar::fuse
