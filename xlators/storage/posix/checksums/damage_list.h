// The bad blocks that a brick knows of. The self-heal daemon repairs them, and `scrub status`
// shows them. Reads depend on the list only where a file has no valid checksums.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "protocol/bitrot.h"

namespace ashlar::posix {

/// Why a block is on the damage list, from the weakest evidence to the strongest.
enum class BlockFault : std::uint8_t {
  unreadable,  ///< The disk has failed a read. The content may be right, and the error temporary.
  suspect,     ///< It does not match its checksum, but a failed write-back could explain that.
  corrupt,
};

/// Any thread.
class DamageList {
 public:
  /// Further ranges are not listed until some are repaired.
  static constexpr std::size_t ranges_max = 16384;

  struct Contents {
    bitrot::Damage damage;
    bitrot::Damage unreadable;  ///< The part of `damage` that is only BlockFault::unreadable.
    std::uint64_t found_blocks = 0, repaired_blocks = 0;  ///< Since checksums were switched on.
  };

  /// A block keeps its most certain fault. Returns true if the file had no bad block so far.
  bool add(const Gfid& gfid, bitrot::Blocks blocks, BlockFault fault);
  /// Returns true if those were the file's last bad blocks. cost  no lock if the list is empty
  bool remove(const Gfid& gfid, bitrot::Blocks blocks, bool is_repair);
  /// Counts damage that was repaired without being listed, as one block.
  void count_repair();
  /// Returns those of `blocks` that are suspect or corrupt. cost  no lock if the list is empty
  std::vector<std::uint64_t> find(const Gfid& gfid, bitrot::Blocks blocks) const;
  /// Whether the file is on the list. cost  no lock if the list is empty
  bool has_bad_blocks(const Gfid& gfid) const {
    if (ranges_ == 0) return false;
    const std::lock_guard lock(mutex_);
    return has(gfid);
  }

  /// Returns the suspect blocks, or none if none was added since the last call.
  bitrot::Damage take_suspects();
  /// Makes those of `blocks` that are still suspect corrupt.
  void confirm(const Gfid& gfid, bitrot::Blocks blocks);
  /// Removes the suspect blocks of a file whose sync has failed.
  void remove_suspects(const Gfid& gfid);
  /// True once after suspect or corrupt blocks have left the list.
  bool take_removal() { return has_removal_ && has_removal_.exchange(false); }

  std::size_t ranges() const { return ranges_; }
  Contents contents() const;
  void assign(const Contents& contents);

 private:
  // The caller holds the mutex.
  bitrot::Damage& list_of(BlockFault fault) { return lists_.at(static_cast<std::size_t>(fault)); }
  const bitrot::Damage& list_of(BlockFault fault) const {
    return lists_.at(static_cast<std::size_t>(fault));
  }
  bool has(const Gfid& gfid) const;
  std::uint64_t erase(BlockFault fault, const Gfid& gfid, bitrot::Blocks blocks);
  void insert(BlockFault fault, const Gfid& gfid, bitrot::Blocks blocks);

  mutable std::mutex mutex_;
  std::array<bitrot::Damage, 3> lists_;  ///< One for each fault. No block is in two of them.
  std::uint64_t found_blocks_ = 0, repaired_blocks_ = 0;
  std::atomic<std::size_t> ranges_ = 0;
  std::atomic<bool> has_new_suspects_ = false, has_removal_ = false;
};

}  // namespace ashlar::posix
