// Survivals: the counts that show, without a clock, which bricks of a set have outlived others. See
// docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/dict.h"
#include "protocol/keys.h"

namespace ashlar {

/// A brick raises its count when another brick of the set is absent, and the bricks that meet it
/// follow. It stores a count only with a checkpoint that has begun after it learned of that count.
/// A brick that lost power with a lower count than another has therefore been outlived by that one.
///
/// A loss freezes the count, because the brick can no longer catch up by a checkpoint. It then
/// begins a further count, which decides only between bricks whose frozen counts are equal.
class Survivals {
 public:
  /// From a client: the other brick of peer_counts::pair is absent. The request can have, and the
  /// reply has, recovery_keys::survivals. The reply does not wait for the checkpoint.
  static constexpr std::uint32_t absence_ipc = 0x41524522;

  /// The number of frozen counts, which is 0 on a verified brick.
  std::size_t losses() const { return losses_; }
  /// The first `count` counts, followed by zeros. A brick with greater ones prevails.
  auto first(std::size_t count) const {
    Counts some{};
    std::copy_n(counts_.begin(), std::min(count, some.size()), some.begin());
    return some;
  }

  void count_absence() { raise_to(counts_[losses_] + 1); }
  /// After `losses_max` losses, the last count stays in use and decides nothing.
  void count_loss() { losses_ = std::min(losses_ + 1, losses_max); }
  /// Catches up with a peer, unless this brick may lack changes that the peer has kept. A verified
  /// brick also outlives a peer that has had a loss.
  void follow(const Survivals& peer) {
    if (losses_ == 0)
      raise_to(peer.counts_[0] + (peer.losses_ > 0 ? 1 : 0));
    else if (peer.losses_ == losses_ && peer.first(losses_) == first(losses_))
      raise_to(peer.counts_[losses_]);
  }

  /// Returns a number that is not negative.
  std::int64_t encode() const {
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < counts_.size(); ++i) number = number << bits[i] | counts_[i];
    return static_cast<std::int64_t>(number << loss_bits | losses_);
  }
  /// Returns nothing unless the number is a result of encode().
  static std::optional<Survivals> decode(std::int64_t encoded) {
    if (encoded < 0) return std::nullopt;
    Survivals decoded;
    auto number = static_cast<std::uint64_t>(encoded);
    decoded.losses_ = number & losses_max;
    number >>= loss_bits;
    for (std::size_t i = decoded.counts_.size(); i-- > 0; number >>= bits[i])
      decoded.counts_[i] = static_cast<std::uint32_t>(number & count_max(i));
    if (decoded.first(decoded.losses_ + 1) != decoded.counts_) return std::nullopt;
    return decoded;
  }
  static std::optional<Survivals> read(const Dict& xdata) {
    return xdata.get_int(recovery_keys::survivals).and_then(decode);
  }

  bool operator==(const Survivals&) const = default;

 private:
  static constexpr std::size_t loss_bits = 2, losses_max = (1 << loss_bits) - 1;
  using Counts = std::array<std::uint32_t, losses_max + 1>;
  static constexpr Counts bits = {28, 13, 10, 10};

  static constexpr std::uint32_t count_max(std::size_t index) { return (1U << bits[index]) - 1; }
  void raise_to(std::uint32_t count) {
    counts_[losses_] = std::clamp(count, counts_[losses_], count_max(losses_));
  }

  Counts counts_{};
  std::size_t losses_ = 0;
};

}  // namespace ashlar
