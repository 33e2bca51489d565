// The checksum of a large payload, computed once for all records that carry it.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>

#include "core/iobuf.h"

namespace ashlar {

/// Replicate sends the same payload to each brick, with different headers. The records share one
/// PayloadChecksum, and whichever is sent first computes it.
class PayloadChecksum {
 public:
  explicit PayloadChecksum(Payload payload) : payload_(std::move(payload)) {}

  /// Returns the object of a recent record with the same buffers that still waits to be sent, or
  /// else a new one. Computes nothing.
  static std::shared_ptr<PayloadChecksum> of(const Payload& payload);

  /// Makes the checksum in `head` cover the payload too. `head` comes from record_checksum::add_to
  /// with an empty payload. Any thread; waits while another thread reads the payload.
  void add_to(const IoBuf& head);

 private:
  const Payload payload_;  ///< Held, so that no other payload can have the same addresses.
  std::once_flag computed_;
  std::uint32_t crc_ = 0;    ///< With the initial value 0.
  std::uint32_t shift_ = 0;  ///< The factor by which the payload's length multiplies a CRC.
};

}  // namespace ashlar
