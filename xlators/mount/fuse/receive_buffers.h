// The buffers into which requests are read from /dev/fuse.
#pragma once

#include <cstddef>
#include <utility>

#include "core/iobuf.h"

namespace ashlar::fuse {

/// Places each request so that the data of a WRITE is page-aligned, with the header at the end of
/// the preceding page. Small requests share a block. Once no request refers to the block, it is
/// reused from its start, while its first pages are still in the CPU cache.
class ReceiveBuffers {
 public:
  /// The size of fuse_in_header and fuse_write_in, which precede the data of a WRITE.
  static constexpr std::size_t write_header_bytes = 80;
  static constexpr std::size_t page = 4096;

  /// `request_bytes_max` is the size of the largest request that the kernel may send.
  explicit ReceiveBuffers(std::size_t request_bytes_max) : request_bytes_max_(request_bytes_max) {}

  std::size_t request_bytes_max() const { return request_bytes_max_; }
  /// Returns the address for the next request, with request_bytes_max bytes of room.
  std::byte* space() {
    if (!block_.empty() && block_.is_only_reference()) used_ = 0;
    if (block_.empty() || used_ + page + request_bytes_max_ > block_.size()) {
      block_ = IoBuf::allocate(page + request_bytes_max_ + shared_bytes);
      used_ = 0;
    }
    return block_.data() + used_ + page - write_header_bytes;
  }
  /// Returns the request of `size` bytes that was read into space(). The IoBuf keeps it alive.
  IoBuf take(std::size_t size) {
    IoBuf request = block_.slice(used_ + page - write_header_bytes, size);
    const std::size_t end = used_ + page - write_header_bytes + size;
    // The next header needs room at the end of a page that this request does not reach into.
    used_ = (end + write_header_bytes + page - 1) / page * page - page;
    return request;
  }

 private:
  static constexpr std::size_t shared_bytes = 1 << 19;
  const std::size_t request_bytes_max_;
  IoBuf block_;
  std::size_t used_ = 0;
};

}  // namespace ashlar::fuse
