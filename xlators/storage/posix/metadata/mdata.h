// The times that clients assign to an object, and their cache on the brick.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "core/iatt.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// The value of the xattr trusted.glusterfs.mdata.
struct Mdata {
  FileTime ctime, mtime, atime;

  static constexpr std::size_t disk_bytes = 57;
  /// Returns the on-disk form; see docs/internals/brick-xattrs.md.
  std::string encode() const;
  /// Returns nothing unless `disk` is an mdata of version 1.
  static std::optional<Mdata> decode(std::string_view disk);
  static Mdata all(const FileTime& time) { return {time, time, time}; }

  /// In the flags of advance(): the mtime lies in the future, so the change replaces it.
  static constexpr std::uint32_t replaces_mtime = 1u << 31;
  /// Moves the flagged fields (time_flags ctime, mtime, atime) forward to `time`. An mtime that was
  /// set explicitly to a future date moves back.
  void advance(std::uint32_t flags, const FileTime& time);
  /// Keeps the later value of each field.
  void merge(const Mdata& other);
  void show_in(Iatt& iatt) const;
  friend bool operator==(const Mdata&, const Mdata&) = default;
};

/// Caches one object's mdata. Any thread may use it. The methods without a Node never wait for the
/// disk, so the lane may call them.
///
/// Most changes write the xattr at once. The times of reads and writes follow at the object's next
/// full fsync or xattrop, or within flush_interval_s, because writing them with each write(2) costs
/// as much as the write does. A killed brick can lose those, so announce_write() stores a time
/// before the first write of a series.
class MdataCache {
 public:
  static constexpr int flush_interval_s = 1;

  /// Reads the xattr unless it is known. After an error it stays unknown. cost  1 syscall, or none
  Errno load(const Node& node);
  /// Overwrites the times in `iatt` with the cached ones. Call load() first to detect a read error.
  void show_in(const Node& node, Iatt& iatt);
  /// The flagged fields move forward; an object without mdata gets one. flush() writes the xattr.
  /// cost  as load(); 1 syscall more for an object without mdata
  Errno advance(const Node& node, std::uint32_t flags, const FileTime& time);
  /// As advance(), and writes the xattr at once. If that fails, the times stay due to be written.
  Errno advance_and_flush(const Node& node, std::uint32_t flags, const FileTime& time);
  /// Makes sure that the xattr does not keep the old times if the process is killed after a write
  /// at `time`. The cached times do not change.
  /// grows  the write changes the size, which reveals it to programs that compare attributes
  /// cost   as load(); 1 syscall more for the first write of a series, a few times a second at most
  Errno announce_write(const Node& node, const FileTime& time, bool grows);
  /// For utimes: sets the given times exactly and advances ctime. Skips an object without mdata.
  Errno set_exactly(const Node& node, const std::optional<FileTime>& atime,
                    const std::optional<FileTime>& mtime, const FileTime& now);
  /// Keeps the later value of each field, and creates the xattr if there is none.
  Errno merge(const Node& node, const Mdata& other);
  /// Writes the xattr as given. `flags` is as for setxattr(2).
  Errno replace(const Node& node, std::string_view disk, int flags);
  /// Sets the cached value of a new object, which may have no mdata. Writes nothing.
  void set_cached(const std::optional<Mdata>& value);
  /// As set_cached, unless a value is cached already, which may be newer than the one that was
  /// read.
  void set_cached_if_unknown(const std::optional<Mdata>& value);
  /// Invalidates the cache, after the xattr was written or removed by other means.
  void forget();
  /// Writes the times if they are not on disk yet. Returns noent if the object is gone.
  /// has_written  is set if this very call has changed the xattr
  Errno flush(const Node& node, bool* has_written = nullptr);

  bool is_dirty();
  bool is_known();
  /// Empty when absent or unknown.
  std::optional<Mdata> value();
  /// The value if the xattr does not have it yet.
  std::optional<Mdata> unwritten();

 private:
  /// Releases the lock while it reads.
  Errno load_locked(const Node& node, std::unique_lock<std::mutex>& lock);

  bool needs_announcement(const FileTime& time, bool grows) const;

  std::mutex writing_;           ///< Orders writes of the xattr. Taken before mutex_.
  std::mutex mutex_;             ///< Guards the members below. Never held during a system call.
  std::uint32_t forgotten_ = 0;  ///< Counts forget(), which invalidates a read in progress.
  bool known_ = false;
  bool dirty_ = false;
  bool is_announced_ = false;       ///< The xattr has times that no client has been shown.
  std::uint8_t announcements_ = 0;  ///< How many were written for announced_s_.
  std::int64_t announced_s_ = 0;    ///< The second of the write that was announced last.
  std::int64_t stored_s_ = 0;       ///< The second of the xattr's mtime, while dirty_ is set.
  std::optional<Mdata> value_;
};

/// Reads the object's mdata xattr. Returns nothing if the xattr is absent or malformed.
Result<std::optional<Mdata>> read_mdata(const Node& node);

}  // namespace ashlar::posix
