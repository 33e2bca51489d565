// The byte ranges of POSIX and inode locks.
#pragma once

#include <limits>

#include "core/fops.h"

namespace ashlar::locks {

/// Bytes `start` to `end`, both included, 0 <= start <= end.
struct ByteRange {
  static constexpr std::int64_t infinity = std::numeric_limits<std::int64_t>::max();
  std::int64_t start = 0;
  std::int64_t end = infinity;

  bool overlaps(const ByteRange& other) const { return start <= other.end && other.start <= end; }
  /// True if the ranges overlap or are adjacent.
  bool touches(const ByteRange& other) const {
    return start - 1 <= other.end && other.start - 1 <= end;
  }
  /// The length as the protocol has it: 0 means "to the end of the file".
  std::int64_t len() const { return end == infinity ? 0 : end - start + 1; }
  friend bool operator==(const ByteRange&, const ByteRange&) = default;

  /// The range of POSIX locks; a negative `len` means the bytes before `start`, as in fcntl(2).
  /// errors  inval: the range begins below 0 or ends beyond the largest offset
  static Result<ByteRange> of_posix(std::int64_t start, std::int64_t len) {
    if (start < 0) return fail(Errno::inval);
    if (len == 0) return ByteRange{start, infinity};
    if (len < 0)
      return len < -start ? Result<ByteRange>(fail(Errno::inval))
                          : ByteRange{start + len, start - 1};
    if (len - 1 > infinity - start) return fail(Errno::inval);
    return ByteRange{start, start + (len - 1)};
  }
  /// The range of an inode lock. errors  as of_posix, and a negative `len`
  static Result<ByteRange> of_inode(std::int64_t start, std::int64_t len) {
    if (len < 0) return fail(Errno::inval);
    return of_posix(start, len);
  }
};

}  // namespace ashlar::locks
