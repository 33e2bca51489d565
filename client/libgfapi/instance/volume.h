#pragma once

#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/libgfapi/request/setid_files.h"
#include "client/volfile_source.h"
#include "core/graph.h"
#include "core/real_lane.h"
#include "xlators/mount/front/graph_use.h"
#include "xlators/mount/front/lock_records.h"

struct glfs_fd;

namespace ashlar::gfapi {

/// A directory below the root, as it was found on the way there.
struct Step {
  Gfid gfid;
  std::string name;
};
/// The directories from the root's child down; empty: the root.
using Trail = std::vector<Step>;

/// A blocking lock request that waits; a graph switch sends it to the new graph.
struct WaitingLock {
  Fiber* fiber = nullptr;
  bool moved = false;
};

/// A volume as one program uses it: a graph that follows the volfile, and what is open on it. An object of the
/// lane, which requests (request.h) work on.
class Volume {
 public:
  Volume(RealLane& lane, Arguments arguments, std::vector<Endpoint> servers,
         std::optional<std::int32_t> client_pid);
  ~Volume();
  Volume(const Volume&) = delete;
  Volume& operator=(const Volume&) = delete;

  /// Fetches the volfile, connects, and returns when the root has been seen. Suspends.
  /// errors  noent: no such volume · notconn: no server · io: no brick · inval: the volfile
  Result<Void> bring_up();
  /// Waits for the calls that are under way, and asks those to end that take too long. Suspends.
  void end_calls();
  /// Ends all calls and closes all files; everything that was answered is at the bricks. Suspends.
  void take_down();
  /// Waits until the bricks have what was answered early. Suspends.
  void catch_up();

  /// Opens on this volume what another one had open before a fork. Suspends.
  void adopt(const std::vector<glfs_fd*>& files);
  /// A request on `graph` has opened it. Suspends when the graph in force is another by now.
  void opened(glfs_fd& file, Graph& graph);
  void closed(glfs_fd& file) { files_.erase(&file); }
  const std::set<glfs_fd*>& files() const { return files_; }

  /// The locks granted through this instance; null: none on this file.
  front::LockRecords* locks_of(const Gfid& gfid);
  void record_lock(const Flock& lock, const glfs_fd& file, const Gfid& gfid);
  void drop_locks(const Gfid& gfid, const LkOwner& owner);

  /// Of the present graph and those to come. Suspends.
  void set_option(XlatorOverride option);

  /// Hears what bricks say about files that others change.
  void on_upcall(std::function<void(const Event&)> listener) { listener_ = std::move(listener); }

  RealLane& lane() const { return lane_; }
  /// The graph in force, with one more request under way on it. Suspends while the graph changes.
  front::GraphUse& join();
  /// The calling fiber serves a request: the end of the volume asks it to end too.
  void began(Fiber& fiber) { request_fibers_.insert(&fiber); }
  void ended(Fiber& fiber) { request_fibers_.erase(&fiber); }
  Graph& graph() const { return *graph_; }
  const std::string& name() const { return arguments_.volfile_id; }
  const std::string& volfile() const { return volfile_; }
  /// Whom bricks see: the process, and the owner of locks of files that have none of their own.
  std::int32_t client_pid() const { return client_pid_; }
  const LkOwner& lock_owner() const { return lock_owner_; }
  /// errors  as glusterd answers. Suspends the first time.
  Result<Gfid> id();
  /// See VolfileSource::pinned_id.
  const Gfid& pinned_id() const { return source_.pinned_id(); }

  Trail working_directory;
  /// The program has taken a lease: from now on bricks hear for which of its owners each fop is. Before, all are
  /// the program's, and its writes are gathered as those of other programs.
  bool has_leases = false;
  SetidFiles setid_files;
  std::list<WaitingLock> waiting_locks;

 private:
  enum class Bricks : std::uint8_t { unknown, up, down };
  Result<std::unique_ptr<Graph>> make_graph(const GraphSpec& spec);
  void handle_event(const Graph& graph, const Event& event);
  Result<Void> wait_for_bricks();
  Result<Void> look_up_root(Graph& graph);
  void take_volfile(const std::string& text);
  Result<Void> use_volfile(const std::string& text);
  Result<Void> switch_graph(const GraphSpec& spec);
  void release_locks();
  void move_files(Graph& from, Graph& next);
  void move_file(Graph& from, Graph& next, glfs_fd& file);

  RealLane& lane_;
  Arguments arguments_;
  const Log log_{"gfapi"};
  XlatorLoader loader_;
  VolfileSource source_;
  std::string volfile_, newest_volfile_;
  Gfid id_;
  std::unique_ptr<Graph> graph_;
  std::unique_ptr<front::GraphUse> use_;
  std::uint32_t graphs_made_ = 0;
  bool is_switching_ = false;
  Condition switched_;
  Mutex changing_;

  Bricks bricks_ = Bricks::unknown;
  Condition bricks_changed_;
  const std::int32_t client_pid_;
  const LkOwner lock_owner_;
  std::set<Fiber*> request_fibers_;
  std::set<glfs_fd*> files_;
  std::unordered_map<Gfid, front::LockRecords, GfidHash> locks_;
  std::function<void(const Event&)> listener_;
};

}  // namespace ashlar::gfapi
