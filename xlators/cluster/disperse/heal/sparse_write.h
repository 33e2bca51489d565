// Writes a rebuilt part of a fragment to a brick without filling the holes of a sparse file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

/// Consecutive bytes of a rebuilt part, counted from its start in the fragment.
struct FragmentRun {
  std::uint64_t begin = 0, end = 0;
  bool is_zeros = false;  ///< In the file. A fragment can be all zeros where the file is not.
};

/// Divides whole stripes of file data into alternating runs of data and zeros.
std::vector<FragmentRun> fragment_runs(const Group& group, const IoBuf& data);

struct SparseWrite {
  FdPtr fd;
  std::size_t sink = 0;
  std::uint64_t offset = 0;      ///< Of `part` in the fragment.
  std::uint64_t old_length = 0;  ///< The sink has no outdated data beyond it.
  IoBuf part;

  /// Writes the runs of data, and zeros only where the sink has no hole. The caller holds the
  /// file's lock. Suspends.
  /// errors  the sink's · nospc: a short write
  /// cost    1 round trip, and 3 for each extent that the sink has in a run of zeros
  Result<Void> send(Group& group, const Call& call, const std::vector<FragmentRun>& runs) const;

 private:
  Result<Void> write(Group& group, Call& call, std::uint64_t begin, std::uint64_t end) const;
  Result<Void> clear(Group& group, Call& call, std::uint64_t begin, std::uint64_t end) const;
};

}  // namespace ashlar::disperse
