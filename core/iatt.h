// Iatt: the attributes of a file system object, as the protocol carries them.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>

#include "core/gfid.h"

namespace ashlar {

/// Seconds and nanoseconds since 1970, as files carry them.
struct FileTime {
  std::int64_t sec = 0;
  std::uint32_t nsec = 0;
  friend constexpr auto operator<=>(const FileTime&, const FileTime&) = default;
};
/// As logs and reports have it: "2026-11-22 06:36:42.353724 +0000".
std::string utc_text(FileTime time);

/// Attributes of a file system object. All zero means "no attributes".
struct Iatt {
  Gfid gfid;
  std::uint64_t flags = 0;  ///< Which members are valid, Iatt::has_*.
  std::uint64_t ino = 0;    ///< From the gfid, never the backend's.
  std::uint64_t dev = 0;    ///< (major << 32) | minor.
  std::uint64_t rdev = 0;   ///< Same packing.
  std::uint64_t size = 0;
  std::uint64_t blocks = 0;  ///< Units of 512 bytes.
  std::uint64_t attributes = 0;
  std::uint64_t attributes_mask = 0;
  FileTime atime, mtime, ctime, btime;
  std::uint32_t nlink = 0;
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::uint32_t blksize = 0;
  std::uint32_t mode = 0;  ///< As st_mode; type bits 0 mean "no type".

  static constexpr std::uint64_t has_type = 0x1, has_mode = 0x2, has_nlink = 0x4, has_uid = 0x8,
                                 has_gid = 0x10, has_atime = 0x20, has_mtime = 0x40,
                                 has_ctime = 0x80, has_ino = 0x100, has_size = 0x200,
                                 has_blocks = 0x400, has_btime = 0x800, has_gfid = 0x1000;
  static constexpr std::uint64_t has_all_but_btime = 0x17ff;

  std::uint32_t type() const { return mode & S_IFMT; }
  bool is_dir() const { return type() == S_IFDIR; }
  bool is_regular() const { return type() == S_IFREG; }
  bool is_link() const { return type() == S_IFLNK; }
  /// `rdev` as mknod(2) takes it, and `Mknod::dev` does.
  std::uint64_t device() const;
  bool is_valid() const { return type() != 0 && !gfid.is_null(); }

  friend bool operator==(const Iatt&, const Iatt&) = default;
};

/// Times of an object as the consistent-time feature sends them.
struct MdataIatt {
  FileTime atime, mtime, ctime;
  friend bool operator==(const MdataIatt&, const MdataIatt&) = default;
};

}  // namespace ashlar
