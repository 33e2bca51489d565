#pragma once

#include <sys/uio.h>

#include <deque>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/real_lane.h"
#include "xlators/mount/front/graph_use.h"
#include "xlators/mount/fuse/identity/credentials.h"
#include "xlators/mount/fuse/fuse_api.h"
#include "xlators/mount/fuse/cache/invalidator.h"
#include "xlators/mount/fuse/cache/kernel_cache.h"
#include "xlators/mount/fuse/ops/listing.h"
#include "xlators/mount/fuse/mount_options.h"
#include "xlators/mount/fuse/node_table.h"
#include "xlators/mount/fuse/cache/path_retries.h"
#include "xlators/mount/fuse/receive_buffers.h"
#include "xlators/mount/fuse/cache/recent_parents.h"

namespace ashlar::fuse {

class Request;

/// A file or directory that the kernel has open; the kernel knows it by `id` (fh).
struct Handle {
  std::uint64_t id = 0;
  std::uint64_t node = 0;
  FdPtr fd;
  bool is_dir = false;
  bool was_flushed = false;          ///< A process has closed it; a mapping may still write.
  std::shared_ptr<Listing> listing;  ///< Null: nobody has listed it.
  /// Why it could not be opened on a new graph; ok: it could.
  Errno broken = Errno::ok;
};

using front::GraphUse;

/// A blocking lock request that waits; a graph switch sends it to the new graph.
struct WaitingLock {
  Fiber* fiber = nullptr;
  bool moved = false;
};

/// What stands behind FuseBridge; the operations (entry.cc, attr.cc, file.cc …) work on it.
class Bridge {
 public:
  Bridge(RealLane& lane, MountOptions options);
  ~Bridge();
  Bridge(const Bridge&) = delete;
  Bridge& operator=(const Bridge&) = delete;

  // session.cc
  Result<Void> mount(const std::string& mount_point);
  Result<Void> attach(int fd);
  void wait_unmounted();
  void unmount(Nanos grace);
  void close();
  void on_init(fuse_conn_info& connection);

  // graph_switch.cc
  Result<Void> use(Graph& graph);
  Result<Void> switch_to(Graph& next);

  // invalidate.cc
  void notify(const Event& event);
  /// The kernel asks for all attributes anew: other bricks, or other options, may tell others.
  void forget_attributes();
  /// Asks the kernel to drop inodes while it knows more than lru_limit.
  void trim_nodes();
  void dump(StateDump& out) const;

  /// Null when the kernel was never given this number.
  Handle* find_handle(std::uint64_t id) const {
    return id == 0 || id > handles_.size() ? nullptr : handles_[id - 1].get();
  }
  /// Some handle of the node that can do what an open with `flags` could, or any if there are no
  /// flags; null: there is none. cost  looks through all handles
  const Handle* find_handle_of(std::uint64_t node, std::optional<int> flags) const;
  /// `graph` is where fd was opened. Suspends when that is not the graph of inodes_.
  Handle& add_handle(std::uint64_t node, FdPtr fd, bool is_dir, Graph& graph);
  void drop_handle(std::uint64_t id);

  // coherence.cc
  /// A lock was granted, and its previous holder may have changed anything through another mount.
  /// Returns when the kernel has given up all names, negative entries and attributes. Suspends.
  void lock_granted(std::uint64_t node);
  void drop_pages(std::uint64_t node);
  /// The kernel will believe names and attributes for a second or longer, and no lock was granted lately: who gets one
  /// is to see what is there then.
  bool allows_cached_lookup() const;
  /// A regular file was just verified and is being opened: invalidates what the kernel has of
  /// older versions. Returns whether the kernel may keep its pages. Suspends.
  bool prepare_caches_for_open(std::uint64_t node);

  /// Attributes of the object that were asked for until now are not the last word.
  void outdate(const Gfid& gfid);
  /// Nothing that went through this mount, and no upcall, has changed the object since.
  bool is_unchanged_since(const Gfid& gfid, Nanos asked) const;

  struct stat to_stat(const Iatt& iatt, bool is_root = false) const;
  /// For a new object. Bricks keep objects by the first two bytes of their gfids, in folders that they make when they
  /// are needed: a hundred new objects share one.
  Gfid new_gfid();

  RealLane& lane_;
  const MountOptions options_;
  const Log log_{"fuse"};
  NodeTable nodes_;
  KernelCache cache_{options_, lane_};
  PathRetries retries_{*this};
  RecentParents parents_;
  CredentialCache credentials_;
  Invalidator invalidator_;
  /// The request that fuse_session_process_buf is called with; for the operation's first steps.
  const IoBuf* current_request_ = nullptr;
  std::unique_ptr<GraphUse> graph_;  ///< In force.
  /// Where the nodes' inodes and the handles' fds live: of the graph in force, and from the first
  /// step of a switch on, of the next one.
  InodeTable* inodes_ = nullptr;
  bool switching_ = false;
  Condition switched_;
  std::list<WaitingLock> waiting_locks_;
  Nursery requests_;

 private:
  Result<Void> open_session();
  Result<Void> begin();
  void complete_init_reply(std::span<iovec> segments);
  void read_requests();
  Result<InodePtr> find_root(Graph& graph);
  void move_nodes(Graph& next, const InodePtr& root);
  void move_handle(Graph& from, Handle& handle);

  std::vector<std::unique_ptr<Handle>> handles_;
  std::vector<std::uint64_t> free_handles_;
  fuse_session* session_ = nullptr;
  Graph* next_graph_ = nullptr;  ///< Whose inodes_ are.
  std::string mount_point_;
  int attached_fd_ = -1;
  bool is_initialised_ = false;
  bool has_init_reply_ = false;
  bool has_parallel_dirops_ = false;
  /// The kernel drops pages of a file whose attributes changed.
  bool drops_changed_pages_ = false;
  bool is_over_ = true;
  Gfid last_gfid_;
  unsigned gfids_left_ = 0;  ///< That begin like the last one.
  Mutex revoking_;           ///< Held while a lock revokes the kernel's caches.
  Nanos awaited_others_at_{
      0};              ///< When the lane last had nothing to do while a request was under way.
  Condition changed_;  ///< is_initialised_ or is_over_.
  Nursery reader_;
};

}  // namespace ashlar::fuse
