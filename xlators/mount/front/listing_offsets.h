// Keeps a listing from continuing at an offset that a graph switch has made meaningless.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "core/fops.h"
#include "core/graph.h"
#include "protocol/keys.h"

namespace ashlar::front {

/// An offset encodes the number of its brick and how many bricks there are. In a graph with other
/// bricks it leads to an arbitrary place, and the listing would silently skip or repeat names.
class ListingOffsets {
 public:
  /// Calls `send`, which sends `op` to `graph`. `op` gets the age of the listing, which distribute
  /// needs if it has not seen the beginning. Suspends in `send`.
  /// errors  stale: the bricks have changed since the listing began · those of `send`
  template <class Send>
  Result<Readdir::Reply> read(Graph& graph, Readdirp& op, Send send) {
    const std::uint64_t offset = op.offset;
    const std::size_t bricks = hash_of_bricks(graph);
    if (offset != 0 && bricks_ && bricks_ != bricks) {
      if (end_ == offset) return Readdir::Reply{.at_end = true};
      return fail(Errno::stale, {},
                  "the bricks of the volume have changed during the listing; list it again");
    }
    bricks_ = bricks;
    const Nanos now = graph.lane().now();
    if (offset == 0) began_at_ = now;
    if (offset != 0 && began_at_) op.xdata.set_int(removed_names::key, (now - *began_at_).count());
    TRY(Readdir::Reply reply, send());
    end_.reset();
    if (reply.at_end) end_ = reply.entries.empty() ? offset : reply.entries.back().d_off;
    return reply;
  }

 private:
  static std::size_t hash_of_bricks(const Graph& graph) {
    std::size_t hash = 0;
    for (const XlatorSpec& xlator : graph.spec())
      if (xlator.children.empty()) hash = hash * 31 + std::hash<std::string>()(xlator.name);
    return hash;
  }

  std::optional<std::size_t> bricks_;  ///< Of the graph that has made the offsets.
  std::optional<Nanos> began_at_;
  std::optional<std::uint64_t> end_;  ///< The offset after the last entry, if that was read.
};

}  // namespace ashlar::front
