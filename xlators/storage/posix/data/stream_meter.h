// Decides when a brick starts the write-back of a file (docs/internals/stream-writes.md).
#pragma once

#include <cstdint>

namespace ashlar::posix {

/// Counts the bytes that a stream of writes has left in the page cache. Scattered overwrites are
/// left to the kernel, which can combine them.
class StreamMeter {
 public:
  /// Records a write, and returns true if it completes a piece of a stream.
  /// is_stream  the write counts wherever it lies
  bool completes_piece(std::uint64_t offset, std::uint64_t size, bool is_stream) {
    constexpr std::uint64_t piece_bytes = 8 << 20;
    const std::uint64_t end = offset + size;
    const std::uint64_t slack = 8 * size;  // the writes in flight can overtake each other
    if (is_stream || offset > end_ + slack || offset + slack < end_) {
      bytes_ = is_stream ? bytes_ + size : size;
      end_ = end;
    } else if (end > end_) {
      bytes_ += end - end_;
      end_ = end;
    }
    if (bytes_ < piece_bytes) return false;
    bytes_ = 0;
    return true;
  }

 private:
  std::uint64_t end_ = 0, bytes_ = 0;
};

}  // namespace ashlar::posix
