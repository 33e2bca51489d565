// Keeps other clients from locking a file that the programs of this mount use as shared memory.
#pragma once

#include <cstdint>

#include "core/fops.h"
#include "core/graph.h"
#include "core/sync.h"

namespace ashlar::fuse {

class Bridge;
struct Node;

/// Programs such as SQLite in WAL mode read a mapping without a lock, so they need the memory of
/// one host. They hold a read lock for as long as they use the mapping. While this mount holds a
/// read lock on a file that it has written through a mapping, it therefore holds the mapping lock
/// (protocol/cluster/mapping_lock.h) too.
class SharedMappings {
 public:
  explicit SharedMappings(Bridge& bridge) : bridge_(bridge) {}

  /// The kernel writes pages of a mapping. The lock follows in the background.
  void pages_written(Graph& graph, Node& node);
  /// Takes, moves or releases the lock, as the node's other locks require. Suspends if it does.
  /// closing  a handle that is about to be released, or 0
  void update(Graph& graph, std::uint64_t id, std::uint64_t closing = 0);

  /// Lasts for a program's request that sets or releases a lock. Both ends may suspend.
  class Change {
   public:
    Change(SharedMappings& mappings, std::uint64_t id, const Flock& lock);
    ~Change();
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    Node* node() const;

    SharedMappings& mappings_;
    const std::uint64_t id_;
    const bool is_read_, displaces_;
  };

  /// Returns the range for F_GETLK in which the mount's own mapping lock does not show.
  Flock without_own_lock(std::uint64_t id, Flock tested) const;

 private:
  Result<Void> send(Graph& graph, std::uint64_t id, std::uint64_t handle, bool is_held);

  Bridge& bridge_;
  Mutex updating_;
};

}  // namespace ashlar::fuse
