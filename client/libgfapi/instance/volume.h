// The state that a libgfapi instance keeps on its lane: the graph, open files and granted locks.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/libgfapi/instance/paused_listings.h"
#include "client/libgfapi/request/held_leases.h"
#include "client/libgfapi/request/setid_files.h"
#include "client/volfile_follower.h"
#include "core/graph.h"
#include "core/runtime/real_lane.h"
#include "xlators/mount/front/graph_use.h"
#include "xlators/mount/front/lock_records.h"
#include "xlators/mount/front/sync_errors.h"

struct glfs_fd;

namespace ashlar::gfapi {

/// One directory on a resolved path.
struct Step {
  Gfid gfid;
  std::string name;
};
/// The directories of a path, without the root. An empty trail is the root.
using Trail = std::vector<Step>;

/// A blocked lock request. A graph switch repeats it on the new graph.
struct WaitingLock {
  Fiber* fiber = nullptr;
  bool moved = false;
};

/// A volume as one instance uses it: a graph that follows the volfile, and the files that are open
/// on it. It belongs to the lane, and requests (request/request.h) operate on it.
class Volume {
 public:
  using Files = std::set<glfs_fd*, std::less<>>;

  /// listener  receives the events of the graph, such as upcalls
  /// statedump_directory  returns the program's choice, or an empty string for the default
  Volume(RealLane& lane, Arguments arguments, std::vector<Endpoint> servers,
         std::optional<std::int32_t> client_pid, std::function<void(const Event&)> listener,
         std::function<void(Graph& old)> on_switch,
         std::function<std::string()> statedump_directory);
  ~Volume();
  Volume(const Volume&) = delete;
  Volume& operator=(const Volume&) = delete;

  /// Fetches the volfile, connects to the bricks and looks up the root. Suspends.
  /// errors  noent: no such volume · notconn: no server reachable · io: no brick reachable · inval:
  ///         a bad volfile
  Result<Void> bring_up();
  /// Waits for the calls in flight, and cancels those that take too long. Suspends.
  void end_calls();
  /// Ends all calls, closes all files, makes the changes durable, and stops the graph. Suspends.
  /// errors  those of front::sync_volume()
  Result<Void> take_down();
  /// Waits until acknowledged writes have reached the bricks. Suspends.
  void catch_up();

  /// Reopens on this volume the files that the parent process had open at a fork. Suspends.
  void adopt(const std::vector<glfs_fd*>& files);
  /// Registers a file that was opened on `graph`. Suspends if that is no longer the current graph.
  void opened(glfs_fd& file, Graph& graph);
  void closed(glfs_fd& file);
  const Files& files() const { return files_; }
  /// Tries to open a file that awaits its brick, for a request on `graph`. The file shows the
  /// outcome. Suspends.
  void reopen(Graph& graph, const glfs_fd& file);

  /// The locks granted through this instance on a file; null if there are none.
  front::LockRecords* locks_of(const Gfid& gfid);
  void record_lock(const Flock& lock, const glfs_fd& file, const Gfid& gfid, bool is_mandatory);
  void drop_locks(const Gfid& gfid, const LkOwner& owner);

  /// Sets an option in the current graph and in all later ones. Suspends.
  void set_option(XlatorOverride option);

  /// Suspends.
  /// errors  as open(2)
  Result<Void> write_statedump(Graph& graph);

  RealLane& lane() const { return lane_; }
  /// Returns the current graph and counts one more request on it. Suspends during a graph switch.
  front::GraphUse& join();
  /// Registers the fiber of a request, so that end_calls() can cancel it.
  void began(Fiber& fiber) { request_fibers_.insert(&fiber); }
  void ended(Fiber& fiber) { request_fibers_.erase(&fiber); }
  Graph& graph() const { return *use_->graph; }
  const std::string& name() const { return arguments_.volfile_id; }
  const std::string& volfile() const { return follower_.volfile(); }
  /// The pid that the bricks see, and the lock owner of files that have none of their own.
  std::int32_t client_pid() const { return client_pid_; }
  const LkOwner& lock_owner() const { return lock_owner_; }
  /// Returns the volume's id. May suspend on the first call.
  /// errors  those of glusterd
  Result<Gfid> id();
  /// See VolfileSource::pinned_id.
  const Gfid& pinned_id() const { return source_.pinned_id(); }

  Trail working_directory;
  /// Set once the program has taken a lease; from then on every fop carries the caller's lease id.
  /// Until then fops carry none, which lets write-behind aggregate the writes.
  bool has_leases = false;
  HeldLeases held_leases;
  SetidFiles setid_files;
  front::SyncErrors sync_errors;
  PausedListings paused_listings;
  std::list<WaitingLock> waiting_locks;
  front::LockRequests lock_requests;

 private:
  void hold_requests(Nanos until);
  Result<Void> switch_to(Graph& next);
  void release_locks();
  void move_files(Graph& from, Graph& next);
  void move_file(Graph& from, Graph& next, glfs_fd& file);
  void start_reopening();
  bool reopen_all();

  RealLane& lane_;
  Arguments arguments_;
  const Log log_{"gfapi"};
  XlatorLoader loader_;
  VolfileSource source_;
  VolfileFollower follower_;
  Gfid id_;
  std::unique_ptr<front::GraphUse> use_;
  bool is_switching_ = false;
  Nanos held_until_{0};
  Condition switched_;
  const std::function<void(Graph& old)> on_switch_;  ///< Called when no request uses `old`.
  const std::function<std::string()> statedump_directory_;
  const std::int32_t client_pid_;
  const LkOwner lock_owner_;
  std::set<Fiber*> request_fibers_;
  Files files_;
  std::multiset<Gfid> open_objects_;  ///< The gfid of each of `files_`.
  std::unordered_map<Gfid, front::LockRecords, GfidHash> locks_;
  bool is_reopening_ = false;
  Nursery reopening_;
};

}  // namespace ashlar::gfapi
