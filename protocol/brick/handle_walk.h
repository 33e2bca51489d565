// The walk over the gfid handles of a brick (docs/internals/on-disk-format.md).
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/files.h"
#include "core/gfid.h"

namespace ashlar {

/// Lists the handles in the order of their gfids, one directory .glusterfs/AA/BB at a time. The
/// number 0xAABB is the position of that directory. A rename does not move a handle, so the walk
/// finds every object that exists from its beginning to its end.
class HandleWalk {
 public:
  static constexpr std::uint32_t fan_out = 256, positions = fan_out * fan_out;
  static std::uint32_t position_of(const Gfid& gfid) {
    return gfid.bytes[0] * fan_out + gfid.bytes[1];
  }

  /// Walks the positions from `first` to `end` - 1 in `handles`, the brick's directory .glusterfs.
  explicit HandleWalk(std::string handles, std::uint32_t first = 0, std::uint32_t end = positions)
      : handles_(std::move(handles)), cursor_(first), end_(end) {}

  bool is_done() const { return cursor_ >= end_; }
  /// The positions before this one are done. A new walk can resume from it.
  std::uint32_t cursor() const { return cursor_; }

  /// Returns the gfids of the next directory, which may be none. Blocks.
  /// errors  A directory cannot be read, or AA is missing although the brick creates it when it
  ///         starts. The cursor has passed that directory, so the caller may report it and go on.
  Result<std::vector<Gfid>> next() {
    const std::uint32_t upper = cursor_ / fan_out, first = cursor_;
    const std::string parent = fmt::format("{}/{:02x}", handles_, upper);
    cursor_ = std::min((upper + 1) * fan_out, end_);
    if (pending_.empty()) {
      if (::access(parent.c_str(), F_OK) != 0 && errno == ENOENT)
        return fail(Errno::io, {}, parent + " is missing; restart the brick");
      TRY(const std::vector<std::string> names, list_directory(parent));
      for (const std::string& name : names) {
        std::uint8_t lower = 0;
        std::from_chars(name.data(), name.data() + name.size(), lower, 16);
        const std::uint32_t position = upper * fan_out + lower;
        if (name == fmt::format("{:02x}", lower) && position >= first && position < end_)
          pending_.push_back(position);
      }
    }
    std::vector<Gfid> gfids;
    if (pending_.empty()) return gfids;
    const std::uint32_t position = pending_.front();
    pending_.pop_front();
    if (!pending_.empty()) cursor_ = position + 1;
    TRY(const std::vector<std::string> names,
        list_directory(fmt::format("{}/{:02x}", parent, position % fan_out)));
    for (const std::string& name : names)
      if (const std::optional<Gfid> gfid = Gfid::parse(name);
          gfid && position_of(*gfid) == position)
        gfids.push_back(*gfid);
    return gfids;
  }

 private:
  std::string handles_;
  std::uint32_t cursor_, end_;
  std::deque<std::uint32_t> pending_;  ///< The positions that are left in the current AA.
};

}  // namespace ashlar
