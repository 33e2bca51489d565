// WriteEpochs: which writes to fragments a brick has synced, and which it may have lost. See
// docs/internals/erasure-coding.md, and the model in tests/models/write_epochs.py.
#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <istream>
#include <optional>
#include <string>
#include <vector>

namespace ashlar {

/// An epoch lasts from the beginning of one checkpoint to that of the next. features/index counts
/// the epochs in the recovery record, and storage/posix stamps each written fragment with one.
struct WriteEpochs {
  /// Excludes `end`.
  struct Range {
    std::uint64_t begin = 0, end = 0;
  };
  /// A loss under release 0.4.0 or earlier, whose sync marks have times instead of epochs.
  struct TimedLoss {
    std::uint64_t since_s = 0;  ///< The last checkpoint before the loss; 0 if there was no loss.
    std::uint64_t token = 0;    ///< That of the writes after the loss; 0 if there were none.
  };

  /// A generation is short so that the sync mark of a new file fits in its inode.
  static constexpr std::uint64_t generation_max = (1 << 21) - 1;
  /// The recovery record has room for this many.
  static constexpr std::size_t lost_ranges_max = 16;

  /// Drawn when the count begins, and again if the record is lost. 0: the record has no epochs.
  std::uint64_t generation = 0;
  std::uint64_t current = 1;
  /// Each earlier epoch is on the disk, unless the members below say otherwise.
  std::uint64_t first_unsynced = 1;

  // These describe the losses since the brick was last verified.
  std::vector<Range> lost = {};  ///< In ascending order.
  /// The brick cannot tell what it has lost of earlier epochs. Other generations count as epoch 0.
  std::uint64_t first_known = 0;
  TimedLoss timed_loss = {};

  bool knows_all_losses() const { return first_known == 0; }
  bool has_known_loss() const { return !lost.empty() || timed_loss.since_s != 0; }

  /// Moves beyond every epoch that the process which stored this record can have used. That process
  /// may have begun a checkpoint, and a further epoch when the checkpoint failed.
  void skip_used() { current += 3; }

  /// Records the loss of the unsynced epochs before the current one.
  void lose_unsynced() {
    if (lost.empty() || lost.back().end != first_unsynced) lost.push_back({first_unsynced, 0});
    lost.back().end = first_unsynced = current;
    if (lost.size() <= lost_ranges_max) return;
    // Merging two ranges would discard the synced writes between them.
    first_known = lost.front().end;
    lost.erase(lost.begin());
  }

  void forget_losses() {
    lost.clear();
    first_known = 0;
    timed_loss = {};
  }

  /// Returns numbers that are separated by spaces.
  std::string encode() const {
    std::string text = fmt::format("{} {} {} {} {} {} {}", generation, current, first_unsynced,
                                   first_known, timed_loss.since_s, timed_loss.token, lost.size());
    std::uint64_t previous_end = 0;
    for (const Range& range : lost) {
      text += fmt::format(" {} {}", range.begin - previous_end, range.end - range.begin);
      previous_end = range.end;
    }
    return text;
  }

  /// Returns nothing if the numbers are missing or contradict each other.
  static std::optional<WriteEpochs> decode(std::istream& words) {
    WriteEpochs epochs;
    std::size_t count = 0;
    words >> epochs.generation >> epochs.current >> epochs.first_unsynced >> epochs.first_known >>
        epochs.timed_loss.since_s >> epochs.timed_loss.token >> count;
    if (count > lost_ranges_max) return std::nullopt;
    std::uint64_t end = 0;
    for (std::uint64_t gap = 0, length = 0; epochs.lost.size() < count && words >> gap >> length;) {
      epochs.lost.push_back({end + gap, end + gap + length});
      end += gap + length;
    }
    const bool is_ordered = end <= epochs.first_unsynced && epochs.first_unsynced <= epochs.current;
    return words && is_ordered ? std::optional(epochs) : std::nullopt;
  }
};

}  // namespace ashlar
