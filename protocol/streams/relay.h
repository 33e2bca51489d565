// Relayed writes: a client sends each brick of a replica set only a part of a payload, and the
// bricks fetch the other parts from each other. See docs/internals/stream-writes.md.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/dict.h"
#include "core/wire_errno.h"
#include "protocol/keys.h"

namespace ashlar::relay {

/// The error of a WRITE whose payload the brick could not complete. The write has changed nothing.
inline constexpr Errno failed = Errno::remote;

inline constexpr std::size_t positions_max = 32;

/// How one payload is divided. The parts follow each other in the order of their holders.
struct Plan {
  Gfid token;                 ///< Random; identifies the payload.
  std::uint32_t holders = 0;  ///< Bit i is set if the brick at position i receives a part.
  std::uint32_t size = 0;     ///< Of the whole payload.

  bool is_holder(std::size_t at) const { return at < positions_max && (holders >> at & 1) != 0; }
  std::size_t part_count() const { return static_cast<std::size_t>(std::popcount(holders)); }
  /// The offset and the size, within the payload, of the part of the holder at position `at`.
  std::size_t offset_of(std::size_t at) const { return boundary(index_of(at)); }
  std::size_t size_of(std::size_t at) const { return boundary(index_of(at) + 1) - offset_of(at); }

 private:
  std::size_t index_of(std::size_t at) const {
    return static_cast<std::size_t>(std::popcount(holders & ((1u << at) - 1)));
  }
  /// Parts consist of whole pages where that is possible, so that O_DIRECT needs no copy.
  std::size_t boundary(std::size_t index) const {
    constexpr std::size_t page_bytes = 4096;
    if (index == part_count()) return size;
    const std::size_t even = std::size_t{size} * index / part_count();
    return size >= part_count() * page_bytes ? even - even % page_bytes : even;
  }
};

/// What a relayed WRITE tells one brick.
struct Request {
  Plan plan;
  std::size_t position = 0;  ///< Not among the holders if the brick is an arbiter.
};

inline void add_to(Dict& xdata, const Request& request) {
  xdata.set_gfid(token, request.plan.token);
  xdata.set_uint(holders, request.plan.holders);
  xdata.set_uint(size, request.plan.size);
  xdata.set_uint(position, request.position);
}

/// Removes the keys from `xdata`. Returns nothing if one is missing or out of range.
inline std::optional<Request> take_from(Dict& xdata) {
  const std::optional<Gfid> id = xdata.get_gfid(token);
  const std::int64_t bits = xdata.get_int(holders).value_or(0);
  const std::int64_t bytes = xdata.get_int(size).value_or(0);
  const std::int64_t at = xdata.get_int(position).value_or(-1);
  for (const KeyName& key : {token, holders, size, position}) xdata.erase(key);
  if (!id || bits <= 0 || bits > UINT32_MAX || bytes <= 0 || bytes > UINT32_MAX || at < 0 ||
      at >= static_cast<std::int64_t>(positions_max))
    return std::nullopt;
  return Request{.plan = {*id, static_cast<std::uint32_t>(bits), static_cast<std::uint32_t>(bytes)},
                 .position = static_cast<std::size_t>(at)};
}

}  // namespace ashlar::relay

// How a brick refuses a stream write that has come too early. See docs/internals/stream-writes.md.
namespace ashlar::stream_keys {

/// The error of a write with `follows` that must be sent again after the writes before it.
inline constexpr Errno refused = Errno::spipe;

}  // namespace ashlar::stream_keys
