// Lets a listing continue through another descriptor than it began with.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "core/fops.h"
#include "xlators/mount/front/listing_offsets.h"

namespace ashlar::gfapi {

/// NFS-Ganesha reads a directory in parts, and opens and closes it for each. What the translators
/// know about a listing, such as the files that have migrated past it, belongs to its fd. So the
/// fds of the last unfinished listings stay open, and the next part takes one over.
class PausedListings {
 public:
  struct Paused {
    Gfid directory;
    /// The offsets before and after the last entry, which the program may not have had room for.
    std::array<std::uint64_t, 2> positions;
    FdPtr fd;  ///< Null after a graph switch.
    front::ListingOffsets offsets;
  };

  void add(Paused listing) {
    paused_.push_front(std::move(listing));
    if (paused_.size() > paused_max) paused_.pop_back();
  }
  /// Removes and returns the most recent listing of the directory that stopped at `position`.
  std::optional<Paused> take(const Gfid& directory, std::uint64_t position) {
    const auto found = std::ranges::find_if(paused_, [&](const Paused& one) {
      return one.directory == directory && std::ranges::count(one.positions, position) > 0;
    });
    if (found == paused_.end()) return std::nullopt;
    Paused listing = std::move(*found);
    paused_.erase(found);
    return listing;
  }
  /// Must precede the end of a graph. The offsets stay, and show whether the bricks have changed.
  void close_fds() {
    for (Paused& one : paused_) one.fd = {};
  }

 private:
  static constexpr std::size_t paused_max = 32;

  std::deque<Paused> paused_;  ///< The most recent is the first.
};

}  // namespace ashlar::gfapi
