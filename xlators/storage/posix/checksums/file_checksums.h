// The stored checksums of one file, and the locks that keep them in step with its data. See
// docs/internals/checksums.md.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <vector>

#include "protocol/block_checksums.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/checksums/record.h"
#include "xlators/storage/posix/checksums/running_changes.h"

namespace ashlar::posix {

/// The checksums cover a prefix of the file: all of it, except while the scrubber computes them.
/// After a power loss they are in doubt: they cover nothing, but remain as hints. A block that
/// matches its hint is good, and any other is unconfirmed.
/// If they cannot be read or stored, the file loses them and stays usable.
///
/// Any thread. Everything may block. `node` is the file.
class FileChecksums {
 public:
  using Blocks = bitrot::Blocks;
  using Sums = block_checksums::Sums;

  /// Stands in for the checksum of a corrupt block whose right content is unknown.
  static constexpr std::uint32_t bad_sum = bitrot::bad_sum;
  /// Stands in for the checksum of an unconfirmed block, or of one that the scrubber cannot read.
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
    std::optional<RunningChanges::Entry> entry_;
  };

  FileChecksums(Checksums& owner, const Gfid& gfid, ino_t ino)
      : owner_(owner), gfid_(gfid), ino_(ino) {}
  const Gfid& gfid() const { return gfid_; }
  ino_t ino() const { return ino_; }
  bool has_peers() const { return owner_.has_peers; }

  /// Returns the number of blocks that must match their checksums; Blocks::infinity for all.
  /// cost  none; up to 3 syscalls at the first use. errors  the file system's
  Result<std::uint64_t> covered(const Node& node);
  /// Returns the checksums or hints of those of `blocks` that have one.
  /// cost  as covered(); 1 syscall beyond the first blocks, and 1 for the first use of these
  Result<Sums> get(const Node& node, Blocks blocks);
  /// Null unless the file has one and is covered completely.
  SharedFd checksum_file(const Node& node);

  struct ChangeKind {
    /// Without it, the file must be a regular one that has had data, and its size is given as the
    /// largest possible.
    bool needs_size = true;
    bool appends = false, empties_file = false;
    bool is_only_of_checksums = false;
  };
  /// Call this before a change of the locked blocks, within an Epochs::Change. Returns the file's
  /// size, or nothing if it has no checksums. An empty file gets them here.
  /// cost  1 syscall for the size; 1 for the first change in an epoch. Without an index of recent
  ///       changes, a commit of the journal if the file had no change in the previous epoch
  Result<std::optional<std::uint64_t>> begin_change(const Node& node, Lock& lock, ChangeKind kind);
  /// As begin_change, for the scrubber, which has locked the whole file. Returns as covered().
  Result<std::uint64_t> begin_renewal(const Node& node);
  /// Stores checksums from the block `first` on, as far as the file has checksums or hints.
  void put(const Node& node, std::uint64_t first, const Sums& sums);
  /// As put, for blocks of zeros.
  void clear(const Node& node, Blocks blocks);
  /// Appends checksums to the covered prefix. `length` is given if they reach the end of the file.
  /// hints  what get() returns for these blocks
  void extend(const Node& node, const Sums& sums, const Sums& hints,
              std::optional<std::uint64_t> length);
  /// Extends the covered prefix to `end`, over blocks of zeros whose hints, if any, say so too. The
  /// prefix must include the checksums in the xattr, and the file must go on after `end`.
  void extend_over_hole(const Node& node, std::uint64_t end);
  /// Call this after begin_change, and before the bytes from `offset` on change.
  /// cost  1 syscall for the first overwrite within the file's first blocks
  void prepare_overwrite(const Node& node, std::uint64_t offset);
  /// Records the length after a truncation, or else that the file has at least this length. The
  /// next put() or clear() stores it.
  void set_length(std::uint64_t length, bool is_truncation);

  // file_intent.cc
  /// Call this after begin_change, and before the data changes. The change stays listed for as
  /// long as `lock` exists. This fills in the file and its first checksums.
  /// cost  as RunningChanges::Entry
  void announce(const Node& node, Lock& lock, IntendedChange& change);
  /// Calls `rename` while the xattr is removed. A rename briefly needs two back references. Beside
  /// the checksums they would leave an inode of 512 bytes, and XFS flushes its journal before it
  /// reuses their block. cost  5 syscalls
  void make_room_for(const Node& node, const std::function<void()>& rename);
  /// Brings the checksums and the length up to date with as much as a killed brick has done of the
  /// change.
  Errno complete(const Node& node, const IntendedChange& change);

  // file_doubt.cc
  /// Makes hints of the checksums. The caller has locked the whole file, and commits the journal.
  Errno doubt(const Node& node);
  /// The same, durably, because an error has made them unreliable. The damage list stays.
  void doubt_after(const Node& node, Errno cause);
  /// Whether other bricks have the file, and it may have had damage before it got its checksums.
  bool awaits_confirmation(const Node& node);
  /// Returns a checksum for each of `blocks`, which the caller has locked.
  Result<Sums> get_for_clone(const Node& node, Blocks blocks);
  /// Asks the self-heal daemon to compare the blocks with those of the other bricks.
  void report_unconfirmed(Blocks blocks) const;
  /// See bitrot::Request.
  Errno confirm(const Node& node, std::uint64_t first, const Sums& sums);
  Errno confirm_all(const Node& node);
  /// The file has received data from one that awaits confirmation, and now awaits it too.
  void require_confirmation(const Node& node);
  Errno keep_outvoted(const Node& node, std::uint64_t block);

  // file_length.cc
  /// Whether the cached record has nothing against this size. Never waits.
  bool is_known_to_have(std::uint64_t size);
  /// The same for the record in the xattr. cost  1 syscall
  static Result<bool> xattr_allows(Checksums& checksums, const Node& node, std::uint64_t size);
  /// See Checksums::check_length. `node` is open. Reads its attributes into `st`.
  Errno restore_length(const Node& node, struct stat& st);
  /// Records the present length, if the checksums were written without one.
  Errno add_missing_length(const Node& node);
  /// Returns the first ranges of `blocks` whose checksums or hints are not those of zeros.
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
  /// Discards the checksums and the known damage. The next ones need no confirmation.
  Errno accept(const Node& node);

 private:
  using Record = ChecksumRecord;

  static Result<Record> read_record(const Node& node);
  Errno change_length(const Node& node, std::uint64_t size, std::uint64_t length) const;

  // The caller holds the mutex.
  bool allows(std::uint64_t size) const;
  Errno load(const Node& node);
  Errno open_file(const Node& node);
  Errno adopt_bad_file_mark(const Node& node);
  Errno drop_sums_of_lost_appends(const Node& node);
  Errno unfold(const Node& node);
  std::uint64_t covered_blocks() const;
  std::uint64_t known_blocks() const;
  void enter_doubt();
  bool may_rely_on_index() const;
  void restart(bool is_complete);
  Errno update_stamp(const Node& node, bool changes_data);
  Errno store(const Node& node);
  Errno store_sums(const Node& node, std::uint64_t first, std::span<const std::uint32_t> sums,
                   bool is_record_changed);
  Errno store_zeros(const Node& node, Blocks blocks);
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
