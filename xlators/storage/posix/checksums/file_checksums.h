// The stored checksums of one file, and the locks that keep them in step with its data. See
// docs/internals/checksums.md.
#pragma once

#include <array>
#include <condition_variable>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <vector>

#include "protocol/block_checksums.h"
#include "xlators/storage/posix/checksums/checksums.h"

namespace ashlar::posix {

/// The checksums cover a prefix of the file: all of it, except while the scrubber computes them.
/// If they cannot be read or stored, the file loses them and stays usable.
///
/// Any thread. Everything may block. `node` is the file.
class FileChecksums {
 public:
  using Blocks = bitrot::Blocks;
  using Sums = block_checksums::Sums;

  /// Stands in for the checksum of a corrupt block whose right content is unknown.
  static constexpr std::uint32_t bad_sum = 0xbadb10c5;
  /// Stands in for the checksum of a block that the scrubber could not read. Any content matches.
  static constexpr std::uint32_t missing_sum = 0xab5e27ed;

  /// Exclusive use of some blocks, first come first served.
  class Lock {
   public:
    Lock(FileChecksums& file, Blocks blocks);
    ~Lock();
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

   private:
    friend class FileChecksums;
    FileChecksums& file_;
    std::list<Blocks>::iterator place_;
    bool is_changing_ = false;
  };

  FileChecksums(Checksums& owner, const Gfid& gfid, ino_t ino)
      : owner_(owner), gfid_(gfid), ino_(ino) {}
  const Gfid& gfid() const { return gfid_; }
  ino_t ino() const { return ino_; }

  /// Returns the number of blocks that have checksums; Blocks::infinity for all.
  /// cost  none; up to 3 syscalls at the first use. errors  the file system's
  Result<std::uint64_t> covered(const Node& node);
  /// Returns the checksums of those of `blocks` that have one.
  /// cost  as covered(), and 1 syscall beyond the first blocks
  Result<Sums> get(const Node& node, Blocks blocks);
  /// Null unless the file has one and is covered completely.
  SharedFd checksum_file(const Node& node);

  /// Call this before a change of the locked blocks, within an Epochs::Change. Returns the file's
  /// size, or nothing if it has no checksums. An empty file gets them here.
  /// Without `needs_size`, the file must be a regular one that has had data, and the size is given
  /// as the largest possible.
  /// cost  1 syscall for the size; 1 for the first change in an epoch, and a commit of the journal
  ///       if the file had none in the previous epoch
  Result<std::optional<std::uint64_t>> begin_change(const Node& node, Lock& lock, bool needs_size);
  /// As begin_change, for the scrubber, which has locked the whole file. Returns as covered().
  Result<std::uint64_t> begin_renewal(const Node& node);
  /// Stores checksums from the block `first` on, as far as the file is covered.
  void put(const Node& node, std::uint64_t first, const Sums& sums);
  /// As put, for blocks of zeros.
  void clear(const Node& node, Blocks blocks);
  /// Appends checksums to the covered prefix. `length` is given if they reach the end of the file.
  void extend(const Node& node, const Sums& sums, std::optional<std::uint64_t> length);
  /// Records the length after a truncation, or else that the file has at least this length. The
  /// next put() or clear() stores it.
  void set_length(std::uint64_t length, bool is_truncation);
  /// Discards the checksums, because an error has made them unreliable. The damage list stays.
  void invalidate(const Node& node, Errno cause);

  // file_length.cc
  /// Whether the cached record has nothing against this size. Never waits.
  bool is_known_to_have(std::uint64_t size);
  /// The same for the record in the xattr. cost  1 syscall
  static Result<bool> xattr_allows(const Epochs& epochs, const Node& node, std::uint64_t size);
  /// See Checksums::check_length. `node` is open. Reads its attributes into `st`.
  Errno restore_length(const Node& node, struct stat& st);
  /// Records the present length, if the checksums were written without one.
  Errno add_missing_length(const Node& node);
  /// Returns the first ranges of `blocks` whose checksums are not those of zeros.
  Result<std::vector<Blocks>> find_data(const Node& node, Blocks blocks, std::size_t ranges_max);

  /// Returns those of `blocks` that had a wrong content. They stay bad if the checksums become
  /// invalid.
  std::vector<std::uint64_t> known_bad(Blocks blocks) const {
    return owner_.damage().find(gfid_, blocks);
  }
  void report_bad(Blocks blocks, BlockFault fault) const;
  /// Lists blocks that do not match their checksums. They are only suspect if the file may have
  /// unsynced changes.
  void report_mismatch(Blocks blocks);
  void report_good(const Node& node, Blocks blocks, bool is_repair) const;
  /// Discards the checksums and the known damage.
  Errno accept(const Node& node);

 private:
  /// The value of the xattr, which is stored without its trailing zero bytes.
  struct Record {
    Stamp stamp;
    std::uint64_t length_plus_one = 0;  ///< 0 if the length of the file is unknown.
    std::array<std::uint32_t, block_checksums::blocks_in_xattr> sums{};
    std::uint64_t has_file = 0;
    std::uint64_t renewed_up_to = 0;  ///< 1 + the covered blocks; 0 if all are.
  };

  static Result<Record> read_record(const Node& node);
  Errno change_length(const Node& node, std::uint64_t size, std::uint64_t length) const;

  // The caller holds the mutex.
  bool allows(std::uint64_t size) const;
  Errno load(const Node& node);
  Errno open_file(const Node& node);
  Errno adopt_bad_file_mark(const Node& node);
  std::uint64_t covered_blocks() const;
  void restart(bool is_complete);
  Errno update_stamp(const Node& node);
  Errno store(const Node& node);
  Errno store_sums(const Node& node, std::uint64_t first, std::span<const std::uint32_t> sums,
                   bool is_record_changed);
  Errno create_file();
  Errno discard(const Node& node);
  void discard_after(const Node& node, Errno cause);

  Checksums& owner_;
  const Gfid gfid_;
  const ino_t ino_;
  std::mutex locks_mutex_;
  std::condition_variable unlocked_;
  std::list<Blocks> locks_;
  std::mutex mutex_;  ///< Protects the rest.
  std::atomic<std::uint32_t> changes_ = 0;
  bool is_loaded_ = false, may_be_signed_ = true;
  bool is_stored_ = false;  ///< The xattr has the current stamp and length.
  /// The record has no length, but there are no checksums beyond the end of the file.
  bool is_end_checked_ = false;
  Record record_;
  SharedFd file_;
};

}  // namespace ashlar::posix
