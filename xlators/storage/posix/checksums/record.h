// ChecksumRecord: the xattr that holds a file's stamp, its length and its first checksums.
// docs/internals/on-disk-format.md has the stored forms.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/block_checksums.h"
#include "xlators/storage/posix/checksums/epochs.h"

namespace ashlar::posix {

/// Ashlar and GlusterFS both hide names of this pattern from clients, heal and rebalance.
inline constexpr const char* checksums_xattr = "trusted.glusterfs.sums.stime";
inline constexpr std::size_t sum_bytes = sizeof(std::uint32_t);

using HeadSums = std::array<std::uint32_t, block_checksums::blocks_in_xattr>;

/// Stands for the checksums of the first blocks in a quarter of their space, so that the xattrs of
/// a file fit into an inode of 512 bytes. The checksums are recovered from the data.
struct FoldedSums {
  std::uint32_t parity = 0;  ///< The exclusive or of the checksums.
  std::uint32_t check = 0;   ///< Their CRC32C.

  bool operator==(const FoldedSums&) const = default;
  static FoldedSums of(const HeadSums& sums);
  /// Returns the checksums that were folded, if `found` differs from them in at most one block.
  std::optional<HeadSums> unfold(const HeadSums& found) const;
};

struct ChecksumRecord {
  static constexpr std::size_t stored_bytes_max = 64;

  Stamp stamp;
  std::uint64_t length_plus_one = 0;  ///< 0 if the length of the file is unknown.
  HeadSums sums{};                    ///< Not valid while `folded` is present.
  std::optional<FoldedSums> folded = {};
  /// The checksum of tail_block(). It reaches the disk together with the length, whereas an append
  /// can change the checksum file earlier. Records of earlier releases lack it.
  std::optional<std::uint32_t> tail_sum = {};
  bool has_file = false;
  bool stays_unfolded = false;      ///< The first blocks have been overwritten, or were bad.
  std::uint64_t renewed_up_to = 0;  ///< 1 + the covered blocks; 0 if all are.
  /// The blocks that are not covered have checksums too, but a crash may have outdated some.
  bool has_hints = false;
  /// The checksums were computed from what clients wrote, or compared with the other bricks.
  bool is_confirmed = false;
  /// Release 0.5.0 or an earlier one has written the record, and did not sync it with the data.
  bool is_long_form = false;

  /// Whether no power loss leaves promised data beyond the recorded length, and the file has more.
  bool has_surplus(std::uint64_t size) const {
    return !is_long_form && length_plus_one != 0 && size >= length_plus_one;
  }
  /// The last block, if the file ends within it and the checksum file has its checksum.
  std::optional<std::uint64_t> tail_block() const;

  /// A value that is empty or malformed gives a record without a valid stamp.
  static ChecksumRecord decode(std::string_view bytes);
  /// may_fold  `sums` are believed to match the data
  std::string encode(bool may_fold) const;
};

}  // namespace ashlar::posix
