// The data of adjacent writes that write-behind sends as one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/iobuf.h"

namespace ashlar::write_behind {

/// Large payloads are shared. Small ones are copied next to each other, because each would
/// otherwise pin the large buffer in which it arrived.
class MergedData {
 public:
  std::size_t size() const { return complete_.size() + used_; }

  void append(const Payload& data) {
    if (data.size() > copied_bytes_max) {
      end_tail();
      complete_.append(data);
      return;
    }
    if (used_ + data.size() > tail_.size()) {
      end_tail();
      tail_ = IoBuf::allocate(std::clamp(size(), data.size(), tail_bytes_max));
    }
    for (const IoBuf& buffer : data.buffers()) {
      std::ranges::copy(buffer.bytes(), tail_.data() + used_);
      used_ += buffer.size();
    }
  }

  /// Returns all data and leaves this object empty.
  Payload take() {
    end_tail();
    return std::exchange(complete_, {});
  }

 private:
  static constexpr std::size_t copied_bytes_max = 32 << 10;
  static constexpr std::size_t tail_bytes_max = 256 << 10;

  void end_tail() {
    if (used_ > 0) complete_.append(tail_.slice(0, used_));
    tail_ = {};
    used_ = 0;
  }

  Payload complete_;
  IoBuf tail_;  ///< The buffer that is being filled.
  std::size_t used_ = 0;
};

}  // namespace ashlar::write_behind
