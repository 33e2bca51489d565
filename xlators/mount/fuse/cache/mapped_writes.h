// Makes changes in a shared mapping reach the bricks before the file's write lock leaves the mount.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/fops.h"
#include "core/sync.h"

namespace ashlar::fuse {

class Bridge;
struct Node;

/// FUSE reports neither mappings nor dirty pages, and only an invalidation makes the kernel write
/// those. It empties the file's cache, so it is deferred while the client has the file's lock
/// delegation: no other client can get the lock until that is returned.
class MappedWrites {
 public:
  explicit MappedWrites(Bridge& bridge) : bridge_(bridge) {}

  /// Must be called before each request that sets or releases a lock. Returns the value for
  /// lock_granted(). Suspends if the request ends a write lock that is not delegated.
  std::uint64_t begin_request(std::uint64_t id, const Flock& lock);
  void lock_granted(std::uint64_t id, const Lk::Reply& reply, std::uint64_t returns_before);
  /// Starts the deferred write-back, and holds the delegation until it ends. Does not suspend.
  void delegation_ends(const Gfid& file);
  /// Completes all write-backs, which need the mount to serve requests. Must be called right before
  /// the mount stops doing so. Suspends.
  /// deferred_deadline  applies to the write-backs that hold a delegation
  void complete(Nanos deadline, Nanos deferred_deadline);
  /// Whether complete() may be waiting for this request of the kernel, which must not be held back.
  bool may_wait_for(std::string_view request) const;
  bool may_have_dirty_pages(const Node& node) const;
  /// Makes the kernel write and drop the pages of a range; 0 bytes mean to the end. Suspends.
  void write_back(std::uint64_t id, std::uint64_t offset, std::uint64_t bytes);

 private:
  void start_deferred(Node& node);

  Bridge& bridge_;
  std::uint64_t returns_ = 0;  ///< Grows when a delegation of any file ends.
  std::size_t under_way_ = 0, deferred_under_way_ = 0;
  bool is_completing_ = false;
  Condition ended_;
};

}  // namespace ashlar::fuse
