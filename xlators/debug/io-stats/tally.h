// The counters and the top lists of debug/io-stats.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <vector>

#include "core/fops/fop_set.h"
#include "core/io_profile.h"

namespace ashlar {

/// Events that are counted although they are not fops. Their indexes follow those of the fops.
inline constexpr std::size_t forget_index = AllFops::size, release_index = AllFops::size + 1,
                             releasedir_index = AllFops::size + 2, counted_fops = AllFops::size + 3;

/// Counters over one span of time.
class Tally {
 public:
  void count(std::size_t fop) { ++fops_[fop].hits; }
  void count(std::size_t fop, Nanos latency);
  void count_read(std::size_t bytes) { add(bytes, reads_, read_bytes_); }
  void count_write(std::size_t bytes) { add(bytes, writes_, written_bytes_); }
  IoProfile profile() const;

 private:
  struct Line {
    std::uint64_t hits = 0, total_ns = 0, min_ns = 0, max_ns = 0;
  };
  using Blocks = std::array<std::uint64_t, IoProfile::block_kinds>;

  static void add(std::size_t bytes, Blocks& blocks, std::uint64_t& sum) {
    sum += bytes;
    if (bytes > 0) ++blocks[std::min<std::size_t>(std::bit_width(bytes) - 1, blocks.size() - 1)];
  }

  std::array<Line, counted_fops> fops_{};
  Blocks reads_{}, writes_{};
  std::uint64_t read_bytes_ = 0, written_bytes_ = 0;
};

/// The files with the largest values, at most `entries_max`.
class TopList {
 public:
  static constexpr std::size_t entries_max = 100;

  /// Records a file's value, unless it is smaller than the one already recorded.
  /// cost  one comparison if the list is full and the value is small, else linear in entries_max
  void record(const Gfid& gfid, double value, FileTime time);
  /// Largest first.
  std::vector<TopEntry> first(std::size_t count) const;
  void clear() { entries_.clear(); }

 private:
  std::vector<TopEntry> entries_;
  double smallest_ = 0;
};

/// Returns the upper-case name for a counter's index, such as "READDIRP".
std::string counted_name(std::size_t index);

/// The profile as text, as `trusted.io-stats-dump` writes it, and as one JSON object.
std::string profile_text(std::string_view title, const IoProfile& profile);
std::string profile_json(const IoProfile& cumulative, const IoProfile& interval);

}  // namespace ashlar
