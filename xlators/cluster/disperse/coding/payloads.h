// Encodes and decodes the payloads of requests. Large ones are coded in the thread pool, so that
// the lane serves other requests meanwhile.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "core/iobuf.h"
#include "core/lane.h"
#include "xlators/cluster/disperse/coding/codec.h"

namespace ashlar::disperse {

/// Smaller payloads are coded on the lane, which takes less time than two thread switches.
inline constexpr std::size_t offloaded_bytes_min = 64 << 10;

/// Copies all of `data` to `to`.
void copy_payload(const Payload& data, std::byte* to);

/// Returns the fragments in `numbers`, indexed by number. `stripes` has whole stripes, in buffers
/// of any size. Only a stripe that spans several buffers is copied. Suspends if it is large.
std::vector<IoBuf> encode_payload(Codec codec, const Payload& stripes, cluster::ChildSet numbers,
                                  Priority priority);

/// Returns the stripes of the `codec.width()` fragments in `numbers`, which have the same size.
/// `fragments` is indexed by number. Suspends if the result is large.
IoBuf decode_payloads(Codec codec, std::span<const Payload> fragments, cluster::ChildSet numbers,
                      Priority priority);

}  // namespace ashlar::disperse
