// The rules with which bricks protect the S3 buckets that have object lock
// (docs/internals/s3-versions.md).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "core/dict.h"
#include "core/gfid.h"
#include "protocol/keys.h"

namespace ashlar::locked_objects {

/// Bytes 4 to 7 of the gfid of such a bucket, and of everything in it. They give the UUID the
/// version 8, so no random gfid has them.
inline constexpr std::array<std::uint8_t, 4> mark{0x73, 0x33, 0x8c, 0x6b};
inline constexpr std::size_t mark_offset = 4;

inline bool is_marked(const Gfid& gfid) {
  return std::equal(mark.begin(), mark.end(), gfid.bytes.begin() + mark_offset);
}

inline Gfid with_mark(Gfid gfid) {
  std::ranges::copy(mark, gfid.bytes.begin() + mark_offset);
  return gfid;
}

/// Whether the request with this xdata would give a new object a marked gfid.
inline bool asks_for_mark(const Dict& xdata) {
  return is_marked(xdata.get_gfid(keys::gfid_req).value_or(Gfid::null()));
}

/// Whether a process with this --process-name needs the exemption, unless it serves a mount.
inline bool needs_exemption(std::string_view process_name) {
  constexpr std::array<std::string_view, 6> names{"s3",     "glustershd",   "rebalance",
                                                  "georep", "volume-check", "heal-path"};
  return std::ranges::count(names, process_name) != 0;
}

inline constexpr std::int64_t clock_tolerance_s = 60;

}  // namespace ashlar::locked_objects
