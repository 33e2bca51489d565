// Reads and writes at the offset of an open file, which several threads or calls may share.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ashlar::gfapi {

/// Advances the offset before the transfer, so that concurrent calls get distinct ranges, and
/// corrects it afterwards if the transfer has ended elsewhere.
class OffsetUse {
 public:
  OffsetUse(std::atomic<std::int64_t>& offset, std::size_t size)
      : offset_(offset), start_(offset.fetch_add(static_cast<std::int64_t>(size))), size_(size) {}

  std::int64_t start() const { return start_; }
  /// The offset stays if a later write has advanced it, whose data must not be overwritten.
  void end_write(std::int64_t end) {
    auto reserved = static_cast<std::int64_t>(static_cast<std::uint64_t>(start_) + size_);
    offset_.compare_exchange_strong(reserved, end);
  }
  /// After a short read, later reads have no data either.
  void end_read(std::size_t bytes) {
    if (bytes == size_) return;
    const std::int64_t end = start_ + static_cast<std::int64_t>(bytes);
    std::int64_t now = offset_;  // negative if the range has overflowed
    while ((now > end || now < 0) && !offset_.compare_exchange_weak(now, end)) {
    }
  }

 private:
  std::atomic<std::int64_t>& offset_;
  const std::int64_t start_;
  const std::size_t size_;
};

}  // namespace ashlar::gfapi
