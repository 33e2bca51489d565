// Keeps unfinished listings, and passes them to the handles that continue them.
#include "xlators/mount/fuse/ops/listing_handover.h"

#include <algorithm>
#include <utility>

#include "core/runtime/invariant.h"
#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {

void ListingHandover::keep(const Handle& handle) {
  if (!handle.listing || handle.listing->positions.empty() || handle.broken != Errno::ok) return;
  kept_.push_back({.listing = handle.listing, .fd = handle.fd});
  if (kept_.size() > kept_max) kept_.pop_front();
}

void ListingHandover::resume(Handle& handle, std::uint64_t offset) {
  invariant(!handle.listing, "a handle that resumes a listing has none of its own");
  std::shared_ptr<Listing>* latest = nullptr;
  FdPtr* fd = nullptr;
  const auto consider = [&](auto& owner) {
    const Listing* listing = owner.listing.get();
    if (listing == nullptr || listing->has_request || listing->directory != handle.fd->gfid() ||
        std::ranges::count(listing->positions, offset) == 0)
      return;
    if (latest != nullptr && (*latest)->replied_at > listing->replied_at) return;
    latest = &owner.listing;
    fd = &owner.fd;
  };
  std::ranges::for_each(kept_, consider);
  bridge_.for_each_handle([&](Handle& other) {
    if (other.broken == Errno::ok) consider(other);
  });
  if (latest == nullptr) return;
  // An fd serves one listing, so a handle that is still open gets the unread fd in exchange.
  std::swap(handle.listing, *latest);
  if (*fd && (*fd)->inode() == handle.fd->inode()) std::swap(handle.fd, *fd);
  std::erase_if(kept_, [](const Kept& one) { return !one.listing; });
}

void ListingHandover::close_fds(Graph& graph) {
  for (Kept& one : kept_)
    if (one.fd && &one.fd->inode()->table() == &graph.inodes()) one.fd = {};
}

}  // namespace ashlar::fuse
