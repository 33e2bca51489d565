// Cluster: the current configuration in memory, its files on disk, and the only interface that
// changes them.
#pragma once

#include <functional>
#include <vector>

#include "core/sync.h"
#include "glusterd/store/store.h"

namespace ashlar::glusterd {

/// Must be used from one lane only.
class Cluster {
 public:
  using Listener = std::function<void(const Change&)>;
  /// Commits a command on all nodes of a pool, as commit() does on a standalone node.
  using Committer = std::function<Outcome<Change>(const Command&)>;

  explicit Cluster(Store& store) : store_(store) {}

  /// Reads the store. Suspends. errors  as Store::load
  Result<Void> load();
  /// The current state. A commit replaces its contents, so copy any part that you need after a
  /// suspension.
  const ClusterState& state() const { return state_; }
  /// Applies the command. On return it is durable and visible in state(). Commits run one at a
  /// time. Suspends.
  /// errors  the command was rejected, or the file system failed; nothing was changed
  Outcome<Change> commit(const Command& command);
  /// Returns the state that the command would produce, and changes nothing.
  /// errors  the command is rejected
  Outcome<ClusterState> preview(const Command& command) const;
  /// Makes commit() delegate to the pool. An empty function means that this node is standalone.
  void set_committer(Committer committer);
  /// Syncs the files. Call it before the pool's journal is removed, when they become the only copy
  /// of the configuration. Suspends.
  Result<Void> sync_files();
  /// Calls Store::set_aside for the volumes that `rest` lacks. Suspends.
  Result<Void> set_aside_all_but(const ClusterState& rest);
  /// Installs a state that the pool has committed. It takes effect even if its files cannot be
  /// written; such a failure is logged and retried with the next change. Suspends.
  void adopt(ClusterState next);
  /// Calls `listener` after each commit. The listener must not suspend.
  void on_change(Listener listener) { listeners_.push_back(std::move(listener)); }

  /// The port that the brick keeps across restarts; 0 if it has none yet.
  std::uint16_t kept_port_of(const std::string& volume, const Brick& brick) const;
  /// Stores that port. Suspends.
  void keep_port(const std::string& volume, const Brick& brick, std::uint16_t port);
  /// The port with which the brick has last signed in, or else the one that it keeps.
  std::uint16_t port_of(const std::string& volume, const Brick& brick) const;
  void record_sign_in(const std::string& volume, const Brick& brick, std::uint16_t port);
  /// See Store::stale_volfiles.
  bool has_stale_volfiles(const std::string& volume) const {
    return stale_volfiles_.contains(volume);
  }
  /// Regenerates every volfile. Suspends.
  Result<Void> rewrite_volfiles();
  /// As Store::upgrade_volfiles. Suspends.
  Result<Void> upgrade_volfiles(const std::string& release);
  /// As Store::export_to. Suspends.
  Result<Void> export_to(const ClusterState& state, const std::string& target);
  const std::string& directory() const { return store_.directory(); }

 private:
  /// The store is changed by other threads, so readers on the lane use copies.
  void copy_from_store();
  Change difference_to(const ClusterState& next) const;
  void save(const ClusterState& next, Change change);

  Store& store_;
  const Log log_{"management"};
  Committer committer_;
  Change unsaved_;
  ClusterState state_;
  BrickPorts ports_, signed_in_ports_;
  std::set<std::string> stale_volfiles_;
  Mutex changing_;  // guards the store's files, and state_ while the store reads it
  std::vector<Listener> listeners_;
};

}  // namespace ashlar::glusterd
