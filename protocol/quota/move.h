// Decides from the reports of all bricks whether an object fits into another directory
// (docs/internals/quota.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"
#include "protocol/quota.h"

namespace ashlar::quota {

/// A cluster translator joins its children's values of quota_keys::move_xattr with one of these.
inline constexpr char between_copies = '|', between_parts = '+';

/// What one brick knows about a move. The tables cover the limits on the new directory and above.
struct MoveReport {
  bool is_exact = true;  ///< False while the brick has not counted the directory that is moved.
  LimitTable limits = {};
  UsageTable growth = {};  ///< What the move adds on this brick.
  UsageTable own = {};     ///< The present usage on this brick.
  UsageTable total = {};   ///< The present usage on the volume, as glusterd last reported it.

  std::string encode() const;
};

enum class MoveVerdict : std::uint8_t { fits, exceeds, unknown };

/// `reports` are encoded reports, joined by `between_copies` and `between_parts`. A set of bricks
/// counts with its highest figures, and the sets are added up.
/// errors  inval: a report is malformed
Result<MoveVerdict> judge_move(std::string_view reports);

}  // namespace ashlar::quota
