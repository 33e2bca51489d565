// The files that a sweep has yet to heal: their order, and the estimate of the time left.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <queue>
#include <tuple>
#include <vector>

#include "core/fiber.h"
#include "protocol/monitoring/heal_progress.h"

namespace ashlar::cluster {

/// What an object's heal involves, judged without locks. It affects only the order, the pace and
/// the questions that heal asks under its locks.
struct HealEstimate {
  static constexpr std::uint64_t small_bytes_max = 128 << 10;

  std::size_t margin = 0;  ///< How many more bricks can fail without the loss of the object's data.
  std::uint64_t bytes = 0;  ///< The data that heal must examine for bricks that are behind.
  /// The data that heal may have to read, also to compare bricks or to find bad blocks.
  std::uint64_t work_bytes = 0;
  /// The likely source, if the object is a small replicated file whose data needs heal.
  std::optional<std::size_t> small_source = {};
};

class Backlog {
 public:
  Backlog() = default;
  /// The files have the numbers 0 to `files` - 1.
  explicit Backlog(std::size_t files) : listed_(files) {}

  /// Announces further files, which are numbered from 0 again. The queue must be empty.
  void expect(std::size_t files) { listed_ += files; }
  void clear_queue() { queue_ = {}; }
  /// Counts a file whose heal begins at once.
  void add_unqueued(const HealEstimate& estimate, Nanos now);
  /// Queues a file.
  void add(std::size_t file, const HealEstimate& estimate);
  bool has_next() const { return !queue_.empty(); }
  /// Takes the queued file with the lowest margin. Among those, smaller files come first, and files
  /// of similar size in the order of their numbers. The queue must not be empty.
  std::size_t take(Nanos now);
  /// A file that was taken needs no more heal.
  void remove(const HealEstimate& estimate);
  /// Stops counting a file that still needs heal, because it is counted again.
  void forget(const HealEstimate& estimate);
  /// Begins a sweep, in which only the `pending` files stay counted. If there are any, the rate
  /// includes the earlier sweeps.
  void restart(const std::vector<HealEstimate>& pending);

  /// indexed  the size of the brick's index, which also reflects the heals of other nodes' daemons
  /// copied   the bytes that the running heals have dealt with
  HealProgress progress(std::uint64_t indexed, std::uint64_t copied, bool is_healing,
                        Nanos now) const;

 private:
  void count(const HealEstimate& estimate);

  using Rank = std::tuple<std::size_t, int, std::size_t>;  ///< Margin, size class, number.

  std::priority_queue<Rank, std::vector<Rank>, std::greater<>> queue_;
  std::size_t listed_ = 0, added_ = 0, removed_ = 0, at_risk_ = 0;
  std::uint64_t added_bytes_ = 0, removed_bytes_ = 0;
  std::optional<Nanos> began_;
};

}  // namespace ashlar::cluster
