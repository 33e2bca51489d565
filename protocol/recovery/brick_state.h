// BrickState: how far a brick can be trusted, and the ranking of the bricks of a set. See
// docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <vector>

#include "core/dict.h"
#include "protocol/recovery/requests.h"
#include "protocol/recovery/survivals.h"

namespace ashlar {

struct BrickState {
  enum class Kind : std::uint8_t {
    verified,    ///< The brick has every change for which it is not blamed.
    lost_power,  ///< It may lack changes that were not synced, also after a failed write-back.
    reverted,    ///< It may lack any change, and its blame may have been healed long ago.
  };

  Kind kind = Kind::verified;
  /// After a power loss: the time of the last checkpoint, or 0 if that is unknown.
  std::int64_t checkpoint_s = 0;
  /// After a power loss: the stored counts, unless the brick has none.
  std::optional<Survivals> survivals = {};

  /// Decodes the reply, or the error, to a request that had recovery_keys::request().
  static BrickState read(const Dict& xdata) {
    const std::optional<std::int64_t> since_s = recovery_keys::unverified_in(xdata);
    if (!since_s) return {};
    if (*since_s == peer_counts::reverted_checkpoint_s) return {.kind = Kind::reverted};
    return {
        .kind = Kind::lost_power, .checkpoint_s = *since_s, .survivals = Survivals::read(xdata)};
  }

  bool is_verified() const { return kind == Kind::verified; }
  bool operator==(const BrickState&) const = default;
};

/// A brick with a lower number prevails. Unless it is blamed, it has every promised change that a
/// brick with a higher number has. The rank says nothing about bricks with the same number.
using BrickRank = std::size_t;
inline constexpr BrickRank verified_rank = 0;
/// That of the bricks which have lost power last. Those that they have outlived have higher ones.
inline constexpr BrickRank lost_power_rank = 1;
inline constexpr BrickRank reverted_rank = std::numeric_limits<BrickRank>::max();

/// Returns the rank of each brick of a set. No time has a part in it.
inline std::vector<BrickRank> rank_bricks(std::span<const BrickState> bricks) {
  std::vector<Survivals> rivals;
  bool are_comparable = true;
  std::size_t losses = 0;
  for (const BrickState& brick : bricks) {
    if (brick.kind != BrickState::Kind::lost_power) continue;
    are_comparable = are_comparable && brick.survivals;
    losses = std::max(losses, rivals.emplace_back(brick.survivals.value_or(Survivals())).losses());
  }
  // The count that is still in use says nothing about a brick that has had no loss since.
  const auto rank = [&](const BrickState& brick) -> BrickRank {
    if (brick.is_verified()) return verified_rank;
    if (brick.kind == BrickState::Kind::reverted) return reverted_rank;
    const auto has_outlived_it = [&](const Survivals& rival) {
      return are_comparable && brick.survivals &&
             rival.first(losses) > brick.survivals->first(losses);
    };
    return lost_power_rank + static_cast<BrickRank>(std::ranges::count_if(rivals, has_outlived_it));
  };
  std::vector<BrickRank> ranks(bricks.size());
  std::ranges::transform(bricks, ranks.begin(), rank);
  return ranks;
}

}  // namespace ashlar
