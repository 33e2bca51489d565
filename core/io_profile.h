// The statistics behind `gluster volume profile` and `gluster volume top`.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/iatt.h"

namespace ashlar {

/// The profile of one kind of fop; latencies are 0 when they were not measured.
struct FopProfile {
  std::string name;  ///< As GlusterFS prints it: "READDIRP".
  std::uint64_t hits = 0;
  std::uint64_t latency_total_ns = 0, latency_min_ns = 0, latency_max_ns = 0;
  double latency_average_ns() const {
    return hits ? static_cast<double>(latency_total_ns) / static_cast<double>(hits) : 0;
  }
};

/// Traffic of one brick or client over a span of time.
struct IoProfile {
  static constexpr std::size_t block_kinds = 32;

  std::uint64_t interval = 0;  ///< Its number; meaningless for a cumulative profile.
  std::uint64_t duration_s = 0;
  std::uint64_t read_bytes = 0, written_bytes = 0;
  /// [i]: calls with a size from 2^i up to, not including, 2^(i+1) bytes.
  std::array<std::uint64_t, block_kinds> reads{}, writes{};
  std::vector<FopProfile> fops;  ///< Only those that were called.
};

/// The lists of `volume top`.
enum class TopKind : std::uint8_t { open, read, write, opendir, readdir, read_perf, write_perf };
inline constexpr std::size_t top_kinds = 7;

/// One file in such a list. It is known by its gfid; its path is asked of the storage.
struct TopEntry {
  Gfid gfid;
  double value = 0;  ///< Calls, or for *_perf the fastest call in MB/s.
  FileTime time;     ///< When a *_perf value was reached.
};

struct OpenFds {
  std::uint64_t now = 0, most = 0;
  FileTime most_time;
};

/// An xlator that can answer `volume profile` and `volume top`; found by dynamic_cast.
class ProfileSource {
 public:
  virtual ~ProfileSource();
  /// Since start or the last clear_profile.
  virtual IoProfile cumulative_profile() const = 0;
  /// Since the last call with `peek` false, which begins a new interval.
  virtual IoProfile interval_profile(bool peek) = 0;
  virtual void clear_profile() = 0;
  /// The first `count` entries, largest value first; at most 100 are kept.
  virtual std::vector<TopEntry> top_files(TopKind kind, std::size_t count) const = 0;
  virtual OpenFds open_fds() const = 0;
  virtual void clear_top() = 0;
};

}  // namespace ashlar
