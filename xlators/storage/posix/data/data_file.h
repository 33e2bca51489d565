// DataFile: the one way to read and change the data of a file on the brick. It keeps and verifies
// the block checksums (docs/internals/checksums.md), and reports each failed read and sync.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "protocol/bitrot.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

class FileChecksums;

/// While checksums are off, each method is just its system call. The costs below come on top of it
/// while they are on. Any thread; everything blocks.
class DataFile {
 public:
  /// node     must outlive this object, and be open except for truncate()
  /// ino      its inode number; 0 costs a syscall
  /// appends  it was opened with O_APPEND
  /// had_data the caller has seen that it is a regular file and not empty, which can save a syscall
  DataFile(const Brick& brick, const Gfid& gfid, const Node& node, ino_t ino = 0,
           bool appends = false, bool had_data = false)
      : brick_(brick),
        gfid_(gfid),
        node_(node.borrow()),
        ino_(ino),
        appends_(appends),
        had_data_(had_data) {}

  int fd() const { return node_.fd(); }

  /// As read_fully(). A block that does not match its checksum gives EIO.
  /// unconfirmed  receives the blocks that only the other bricks of the set can vouch for
  ssize_t read(std::span<std::byte> buffer, std::uint64_t offset,
               bitrot::Unconfirmed* unconfirmed = nullptr) const;
  /// As read_fully(), for a caller that calls verify() itself.
  ssize_t read_unverified(std::span<std::byte> buffer, std::uint64_t offset) const;
  /// Verifies the `got` bytes that the caller has read into `buffer`, and returns as read(). If a
  /// change was in progress, it reads again.
  /// cost  1 syscall beyond the first 32 KiB, and 1 for each block that is read in part
  ssize_t verify(std::span<std::byte> buffer, std::size_t got, std::uint64_t offset,
                 bitrot::Unconfirmed* unconfirmed = nullptr) const;
  /// Whether the file may have had damage before it got its checksums, which other bricks would
  /// reveal. Whoever copies it must then take all blocks as unconfirmed.
  bool awaits_confirmation() const;

  /// Whether the blocks from `first` on have these stored checksums, whatever their data is.
  bool has_checksums(std::uint64_t first, const std::vector<std::uint32_t>& sums) const;

  /// As lseek(2) with SEEK_DATA or SEEK_HOLE, but returns minus errno. Blocks that have lost their
  /// data count as data, so that a caller reads them and gets the error.
  off_t seek(std::uint64_t offset, int whence) const;

  /// Gives a new, empty file its checksums, and so a recorded length. cost  4 syscalls
  Errno initialize() const;
  /// Writes all of it. Returns the bytes written, or minus errno when none were. As with write(2),
  /// an error after some bytes gives a short count, and the write of the rest reports the error.
  /// cost  3 syscalls for whole blocks of a file that had data; else 4, and 2 for each block that
  ///       keeps some old data; 1 more if the file grows. See also FileChecksums::begin_change
  ssize_t write(std::vector<iovec> parts, std::uint64_t offset) const;
  /// As write. errors  those of write(2), also after some bytes
  Errno write_all(std::span<const std::byte> data, std::uint64_t offset) const;
  Errno write_zeros(std::uint64_t offset, std::uint64_t size) const;
  Errno truncate(std::uint64_t size) const;
  /// fallocate(2), with no other modes than KEEP_SIZE, PUNCH_HOLE and ZERO_RANGE.
  Errno allocate(int mode, std::uint64_t offset, std::uint64_t size) const;

  /// Copies whole blocks in the kernel, which shares their space if it can, and copies their
  /// checksums without verifying them. Returns the bytes copied, fewer only if the source ends.
  Result<std::uint64_t> clone(const DataFile& source, std::uint64_t source_offset,
                              std::uint64_t offset, std::uint64_t size) const;
  /// Has the blocks, which are a copy of unconfirmed ones, compared with the other bricks.
  Errno unconfirm(const DataFile& source, bitrot::Blocks blocks) const;

  /// Calls fsync(2) or fdatasync(2). After a failure the disk may have the old or the new content
  /// of any unsynced block, so the file's checksums are in doubt, and it loses its cached pages.
  /// on_failure  is called before either is dropped
  Errno sync(bool is_data_only, const std::function<void(Errno)>& on_failure) const;
  /// Waits for the write-back that is in progress, and starts that of the other changed pages. This
  /// makes nothing durable. A failed write-back has the same effects as in sync().
  void start_write_back(const std::function<void(Errno)>& on_failure) const;
  /// Only collects the error of an earlier write-back. It neither writes nor waits.
  void check_write_back(const std::function<void(Errno)>& on_failure) const;

 private:
  void report_write_back(int result, const std::function<void(Errno)>& on_failure) const;
  void drop_unwritten(Errno error) const;
  struct Edit;
  template <class Apply>
  ssize_t change(Edit edit, Apply apply) const;
  Result<std::shared_ptr<FileChecksums>> checksums() const;

  const Brick& brick_;
  const Gfid gfid_;
  const Node node_;
  const ino_t ino_;
  const bool appends_, had_data_;
};

}  // namespace ashlar::posix
