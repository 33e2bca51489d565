// The bad blocks that a brick knows of. The self-heal daemon repairs them, and `scrub status`
// shows them. Reads depend on the list only where a file has no valid checksums.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "protocol/bitrot.h"

namespace ashlar::posix {

/// Any thread.
class DamageList {
 public:
  /// Further ranges are not listed until some are repaired.
  static constexpr std::size_t ranges_max = 16384;

  struct Contents {
    bitrot::Damage damage;
    std::uint64_t found_blocks = 0, repaired_blocks = 0;  ///< Since checksums were switched on.
  };

  /// Returns true if the file had no bad block so far.
  bool add(const Gfid& gfid, bitrot::Blocks blocks);
  /// Returns true if those were the file's last bad blocks. cost  no lock if the list is empty
  bool remove(const Gfid& gfid, bitrot::Blocks blocks, bool is_repair);
  /// Counts damage that was repaired without being listed, as one block.
  void count_repair();
  /// Returns those of `blocks` that are listed. cost  no lock if the list is empty
  std::vector<std::uint64_t> find(const Gfid& gfid, bitrot::Blocks blocks) const;

  Contents contents() const;
  void assign(Contents contents);

 private:
  std::uint64_t cut(std::vector<bitrot::Blocks>& ranges, bitrot::Blocks blocks);

  mutable std::mutex mutex_;
  Contents contents_;
  std::atomic<std::size_t> ranges_ = 0;
};

}  // namespace ashlar::posix
