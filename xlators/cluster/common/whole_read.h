// Completes short reads, so that a bad sector is not mistaken for the end of the file.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "core/fops.h"

namespace ashlar::cluster {

/// The content of a hole.
inline IoBuf zeros(std::size_t size) {
  IoBuf buffer = IoBuf::allocate(size);
  std::fill_n(buffer.data(), size, std::byte{0});
  return buffer;
}

/// Reads through `send`, and returns fewer bytes than `op` asks for only if the file ends there.
/// GlusterFS bricks answer with the bytes that precede a bad sector, and report the error to the
/// next read.
/// cost  1 round trip, seldom more. Suspends.
/// errors  those of `send` · io: it returns no data before the end of the file
template <class Send>
Result<Read::Reply> read_whole(const Read& op, std::string_view origin, Send send) {
  constexpr int empty_reads_max = 3;  // a file can grow between a brick's read and its stat
  Payload data;
  Read::Reply reply;
  for (int empty_reads = 0; empty_reads < empty_reads_max;) {
    Read rest = op;
    rest.offset += data.size();
    rest.size -= static_cast<std::uint32_t>(data.size());
    Result<Read::Reply> part = send(rest);
    // O_DIRECT cannot continue from the unaligned offset at which a growing file ended a moment
    // ago.
    const bool is_unaligned = !part && part.error() == Errno::inval && !data.empty();
    if (!is_unaligned) {
      TRY(reply, std::move(part));
      if (reply.data.empty()) ++empty_reads;
      data.append(reply.data);
      if (data.size() < op.size && !reply.at_end) continue;
    }
    reply.data = std::move(data);
    return reply;
  }
  return fail(Errno::io, origin,
              fmt::format("a brick returns no data at offset {}, before the end of the file",
                          op.offset + data.size()));
}

}  // namespace ashlar::cluster
