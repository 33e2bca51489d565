// The state of one FUSE mount, shared by all its operations. See docs/internals/clients.md.
#pragma once

#include <sys/uio.h>

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/runtime/real_lane.h"
#include "protocol/fops/server_clock.h"
#include "protocol/names/gfid_sequence.h"
#include "xlators/mount/front/graph_use.h"
#include "xlators/mount/front/sync_errors.h"
#include "xlators/mount/fuse/cache/direct_writes.h"
#include "xlators/mount/fuse/cache/invalidator.h"
#include "xlators/mount/fuse/cache/kernel_cache.h"
#include "xlators/mount/fuse/cache/mapped_writes.h"
#include "xlators/mount/fuse/cache/path_retries.h"
#include "xlators/mount/fuse/cache/recent_parents.h"
#include "xlators/mount/fuse/cache/shared_mappings.h"
#include "xlators/mount/fuse/cache/split_appends.h"
#include "xlators/mount/fuse/fuse_api.h"
#include "xlators/mount/fuse/identity/credentials.h"
#include "xlators/mount/fuse/implicit_opens.h"
#include "xlators/mount/fuse/meta/nodes.h"
#include "xlators/mount/fuse/mount_options.h"
#include "xlators/mount/fuse/name_searches.h"
#include "xlators/mount/fuse/node_table.h"
#include "xlators/mount/fuse/ops/listing.h"
#include "xlators/mount/fuse/ops/listing_handover.h"
#include "xlators/mount/fuse/receive_buffers.h"
#include "xlators/mount/fuse/reopener.h"
#include "xlators/mount/fuse/request_reader.h"
#include "xlators/mount/fuse/restart/inheritance.h"
#include "xlators/mount/fuse/restart/pause.h"
#include "xlators/mount/fuse/restart/recorder.h"
#include "xlators/mount/fuse/restart/takeover.h"

namespace ashlar::fuse {

class Request;

/// A file or directory that the kernel has open; the kernel knows it by `id` (fh).
struct Handle {
  std::uint64_t id = 0;
  std::uint64_t node = 0;
  FdPtr fd;
  /// Differs from `fd` in O_APPEND. Null until a write needs it, and after a graph switch.
  FdPtr other_fd = {};
  bool is_dir = false;
  bool is_readable = false;
  bool was_flushed = false;          ///< A process has closed it; a mapping may still write.
  bool writes_directly = false;      ///< Its reads and writes bypass the kernel's pages.
  std::shared_ptr<Listing> listing;  ///< Null until the directory is read.
  /// The error that prevented a reopen after a graph switch or a restart; ok if there was none.
  Errno broken = Errno::ok;
  bool has_lost_writes = false;  ///< It is broken because a crash may have lost changes.
  bool awaits_brick = false;     ///< It is broken until its brick is back, see Reopener.
  /// An error of writes that the bridge itself has learned of after their acknowledgement.
  Errno write_error = Errno::ok;

  /// The error of a request on a broken handle.
  Errno refusal() const {
    return has_lost_writes ? Errno::io : awaits_brick ? Errno::notconn : Errno::badfd;
  }
};

using front::GraphUse;

/// A blocked lock request. A graph switch repeats it on the new graph, and a restart in the next
/// process.
struct WaitingLock {
  Fiber* fiber = nullptr;
  bool moved = false;
  /// Asks the bricks to fail the request, which they do only if it has reached them.
  std::function<void()> withdraw;
  bool is_withdrawn = false;
};

/// The implementation of FuseBridge. The operations in ops/ work on it.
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
  /// Opens the session on the connection of an earlier client, without reading from it. Takes
  /// ownership of `fd`.
  Result<Void> adopt(int fd, const FuseHandshake& first);
  /// Begins to read requests, after serving `unanswered`.
  void begin_serving(const std::string& mount_point, const std::vector<std::string>& unanswered);
  void start_reading();
  /// Suspends.
  void stop_reading();
  /// Serves the requests that the kernel has queued, after stop_reading().
  void read_queued() { request_reader_->read_queued(); }
  int device() const { return fuse_session_fd(session_); }
  const FuseHandshake& handshake() const { return handshake_; }
  /// Whether the kernel will resend the unanswered requests after a crash.
  bool uses_resend() const;

  // graph_switch.cc
  Result<Void> use(Graph& graph);
  Result<Void> switch_to(Graph& next);

  // cache/invalidate.cc
  void notify(const Event& event);
  /// Invalidates all attributes in the kernel, because new bricks or options may change them.
  void forget_attributes();
  /// Asks the kernel to drop inodes while it knows more than lru_limit.
  void trim_nodes();
  void dump(StateDump& out) const;
  const std::string& mount_point() const { return mount_point_; }

  /// Returns null for an unknown handle number.
  Handle* find_handle(std::uint64_t id) const {
    return id == 0 || id > handles_.size() ? nullptr : handles_[id - 1].get();
  }
  /// Returns a handle of the node that can serve an open with `flags`, or any of its handles if
  /// there are no flags; null if there is none.
  /// cost  linear in the number of handles
  const Handle* find_handle_of(std::uint64_t node, std::optional<int> flags) const;
  /// Registers an fd that was opened on `graph`. Suspends to move it if a graph switch has begun.
  Handle& add_handle(std::uint64_t node, FdPtr fd, bool is_dir, Graph& graph);
  void drop_handle(std::uint64_t id);
  /// Adds the handles of an earlier client under their numbers, to a bridge that has none.
  void restore_handles(std::vector<Handle> handles);
  /// `visit` may drop the handle that it is given.
  template <class Visit>
  void for_each_handle(Visit visit) const {
    for (const auto& handle : handles_)
      if (handle) visit(*handle);
  }
  std::vector<front::LockRecord> locks_of(const Handle& handle) const;
  /// Forgets the locks that were granted through the handle.
  void drop_locks_of(const Handle& handle);

  // ops/lock.cc
  /// The xdata of a request for a lock.
  Dict lock_xdata() const;
  /// Records a lock that was granted through the handle, or an unlock.
  void record_lock(Node& node, std::uint64_t handle, const Flock& lock);

  // cache/coherence.cc
  //
  // A lock was granted, and its previous holder may have changed anything through another mount.
  // Returns when the kernel has given up all names, negative entries and attributes. Suspends.
  void lock_granted(std::uint64_t node);
  void drop_pages(std::uint64_t node, std::uint64_t content_serial = 0);
  /// Drops the pages that a direct write has outdated, if a program could still read them. Without
  /// a reader, the next open drops them. May suspend.
  void drop_written_pages(std::uint64_t node, std::uint64_t offset, std::uint64_t bytes);
  /// Whether a lookup may be answered from a cache. That requires kernel timeouts of at least a
  /// second and no recent lock, because the holder of a lock must see the current state.
  bool allows_cached_lookup() const;
  /// A regular file was just verified and is being opened: invalidates what the kernel has of
  /// older versions. Returns whether the kernel may keep its pages. Suspends.
  /// content_serial  the content_keys::serial from that verification, or 0
  bool prepare_caches_for_open(std::uint64_t node, std::uint64_t content_serial);

  /// Marks the attributes of the object as outdated in all replies that were requested until now.
  void outdate(const Gfid& gfid);
  /// True if neither this mount nor an upcall has changed the object since `asked`.
  bool is_unchanged_since(const Gfid& gfid, Nanos asked) const;

  struct stat to_stat(const Iatt& iatt, bool is_root = false) const;
  FileTime server_time() const { return ashlar::server_time(*inodes_, lane_); }
  Gfid new_gfid() { return gfids_.next(lane_); }

  RealLane& lane_;
  MountOptions options_;
  const Log log_{"fuse"};
  NodeTable nodes_{options_.nfs_export};
  MetaNodes meta_;
  KernelCache cache_{options_, lane_};
  NameSearches name_searches_;
  PathRetries retries_{*this};
  RecentParents parents_;
  DirectWrites direct_writes_;
  SplitAppends split_appends_;
  MappedWrites mapped_writes_{*this};
  SharedMappings shared_mappings_{*this};
  ImplicitOpens implicit_opens_{*this};
  ListingHandover listings_{*this};
  bool skips_opens_ = false;  ///< The mount is immutable, and the kernel can open files alone.
  /// A change of names is durable when it returns, as NFS and the option dirsync require.
  const bool syncs_names_ =
      options_.nfs_export || options_.has_flag("sync") || options_.has_flag("dirsync");
  CredentialCache credentials_;
  Invalidator invalidator_;
  /// The buffer passed to fuse_session_process_buf. Valid until the operation first suspends.
  const IoBuf* current_request_ = nullptr;
  std::unique_ptr<GraphUse> graph_;  ///< The current graph.
  /// The table of the nodes' inodes and the handles' fds. It belongs to the current graph, or to
  /// the next one once a switch has begun to move them.
  InodeTable* inodes_ = nullptr;
  bool switching_ = false;
  Mutex graph_change_;               ///< Held during a graph switch and during a Pause.
  std::uint64_t request_count_ = 0;  ///< Of the requests that get a reply.
  Nanos held_until_{0};              ///< See FuseBridge::hold_requests.
  Condition switched_;
  bool has_refused_rename_flags_ = false;  ///< The cause is logged only once.
  front::SyncErrors sync_errors_;
  /// umount(8) ignores the error of its STATFS, so its helper has yet to report it.
  bool has_failed_before_unmount_ = false;
  std::list<WaitingLock> waiting_locks_;
  front::LockRequests lock_requests_;
  Recorder recorder_{*this};
  Pause pause_{*this};
  Takeover takeover_{*this};
  Reopener reopener_{*this};
  Nursery requests_;

 private:
  Result<Void> open_session();
  Result<Void> connect_session();
  Result<Void> begin();
  Result<std::string> process_init(const std::string& request);
  void answer_init(const IoBuf& request);
  void serve(IoBuf bytes);
  void count_open(Handle& handle);
  Result<InodePtr> find_root(Graph& graph);
  void move_nodes(Graph& next, const InodePtr& root);
  void move_handle(Graph& from, Handle& handle);

  std::vector<std::unique_ptr<Handle>> handles_;
  std::vector<std::uint64_t> free_handles_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> node_handles_;  ///< The ids of node and handle.
  fuse_session* session_ = nullptr;
  Graph* next_graph_ = nullptr;  ///< The graph that owns inodes_.
  std::string mount_point_;
  int attached_fd_ = -1;
  bool is_initialised_ = false;
  FuseHandshake handshake_;
  /// The kernel drops pages of a file whose attributes changed.
  bool drops_changed_pages_ = false;
  bool is_over_ = true;
  GfidSequence gfids_;
  Mutex revoking_;              ///< Held while a lock revokes the kernel's caches.
  Nanos awaited_others_at_{0};  ///< When the lane was last idle with a request in flight.
  Condition changed_;           ///< Signals a change of is_initialised_ or is_over_.
  std::unique_ptr<RequestReader> request_reader_;
  Fiber* reading_ = nullptr;  ///< Null while the bridge does not want to read.
  Nursery reader_;
};

}  // namespace ashlar::fuse
