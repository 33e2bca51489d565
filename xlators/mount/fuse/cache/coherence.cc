// The invalidations that an open, a direct write and a granted lock cause
// (docs/reference/consistency.md).
#include <mutex>

#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {

bool Bridge::allows_cached_lookup() const {
  return options_.entry_timeout_s >= 1 && options_.attribute_timeout_s >= 1 &&
         !cache_.are_locks_in_use() && !options_.nfs_export;
}

/// Returns when the kernel has no page of the file that it read before the call. Suspends.
void Bridge::drop_pages(std::uint64_t id, std::uint64_t content_serial) {
  const Node* before = nodes_.find(id);
  if (!before) return;
  const std::uint64_t version = before->pages.number();
  const bool is_stable = before->pages.is_stable(server_time());
  if (before->may_have_pages) invalidator_.at_once({{.node = id, .what = Invalidator::What::data}});
  Node* node = nodes_.find(id);
  if (node && is_stable) node->pages.pages_dropped(version);
  if (node) node->pages.pages_dropped_for(version, content_serial);
}

/// Linux drops these pages before the write from version 6.6 on, but a reader can load them again
/// until the write has reached the graph.
void Bridge::drop_written_pages(std::uint64_t id, std::uint64_t offset, std::uint64_t bytes) {
  const Node* node = nodes_.find(id);
  if (!node || !node->may_have_pages || bytes == 0) return;
  if (node->readable_handles == 0 && options_.fopen_keep_cache != MountOptions::KeepCache::on)
    return;
  invalidator_.at_once(
      {{.node = id, .what = Invalidator::What::data, .offset = offset, .bytes = bytes}});
}

bool Bridge::prepare_caches_for_open(std::uint64_t id, std::uint64_t content_serial) {
  const Node* node = nodes_.find(id);
  if (node && cache_.take_outdated_attributes(*node)) invalidator_.attributes_at_once(id);
  if (options_.fopen_keep_cache != MountOptions::KeepCache::automatic)
    return options_.fopen_keep_cache == MountOptions::KeepCache::on;
  if (!node || !drops_changed_pages_ || options_.attribute_timeout_s <= 0) return false;
  if (node->pages.are_pages_current() || node->pages.are_pages_of(content_serial)) return true;
  // The kernel drops the pages only some time after the reply. A second open may keep them as soon
  // as they count as current, so they have to be gone by then.
  if (content_serial != 0 || node->pages.is_stable(server_time())) drop_pages(id, content_serial);
  return false;
}

void Bridge::lock_granted(std::uint64_t id) {
  const Nanos names_end = std::max(cache_.unknown_names_end(), cache_.end_names_of_files());
  if (names_end > lane_.now()) this_fiber::sleep_until(names_end);
  cache_.lock_granted();
  // A lock that finds nothing left to revoke still has to wait for an earlier revocation.
  const std::lock_guard turn(revoking_);
  invalidator_.at_once(cache_.begin_revocation());
  cache_.end_revocation();
  // This also makes the kernel discard older replies that it has not applied yet, cached or not.
  invalidator_.attributes_at_once(id);
}

}  // namespace ashlar::fuse
