// Lets a listing continue through another handle than it began with.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "xlators/mount/fuse/ops/listing.h"

namespace ashlar::fuse {

class Bridge;
struct Handle;

/// The kernel's NFS server opens a directory again for each part that it reads. What the
/// translators know about a listing, such as the files that have migrated past it, belongs to its
/// fd. The next handle therefore takes over the fd of the previous one, which may still be open,
/// because the kernel releases handles in the background. No function suspends.
class ListingHandover {
 public:
  explicit ListingHandover(Bridge& bridge) : bridge_(bridge) {}

  /// Keeps the listing of a handle that is being released, unless it is finished.
  void keep(const Handle& handle);
  /// Gives a handle without a listing the most recent one that may have stopped at `offset`, if
  /// there is one. cost  linear in the number of handles
  void resume(Handle& handle, std::uint64_t offset);
  /// Must precede the end of a graph. The listings stay, and show whether the bricks have changed.
  void close_fds(Graph& graph);
  void close() { kept_.clear(); }

 private:
  static constexpr std::size_t kept_max = 32;

  struct Kept {
    std::shared_ptr<Listing> listing;
    FdPtr fd;  ///< Null after a graph switch.
  };

  Bridge& bridge_;
  std::deque<Kept> kept_;  ///< The oldest is the first.
};

}  // namespace ashlar::fuse
