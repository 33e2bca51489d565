// The configuration in force: one value in memory, its files on the disk, and the only way to
// change both.
#pragma once

#include <functional>
#include <vector>

#include "core/sync.h"
#include "glusterd/store/store.h"

namespace ashlar::glusterd {

/// A lane's object.
class Cluster {
 public:
  using Listener = std::function<void(const Change&)>;
  /// Carries a command out on all nodes of a pool, as commit() does on one.
  using Committer = std::function<Outcome<Change>(const Command&)>;

  explicit Cluster(Store& store) : store_(store) {}

  /// Reads the store. Suspends. errors  as Store::load
  Result<Void> load();
  /// The state in force. A commit replaces what it refers to: copy what is needed after a
  /// suspension.
  const ClusterState& state() const { return state_; }
  /// Carries the command out: durable when this returns, seen by state() from then on. Commits
  /// queue. Suspends.
  /// errors  the command's refusal, or that of the file system; nothing was changed then
  Outcome<Change> commit(const Command& command);
  /// The state as it would be after the command; changes nothing.
  /// errors  the command's refusal
  Outcome<ClusterState> preview(const Command& command) const;
  /// In a pool, commit() is left to it; an empty one: this node is alone.
  void set_committer(Committer committer);
  /// Before a pool's journal goes: from then on the files are all there is. Suspends.
  Result<Void> sync_files();
  /// What the pool has agreed on. It is in force when this returns; what the disk does not take is
  /// logged and written with the next change. Suspends.
  void adopt(ClusterState next);
  /// Calls `listener` after each commit. It does not suspend.
  void on_change(Listener listener) { listeners_.push_back(std::move(listener)); }

  /// Where the brick listens or listened last; 0: never.
  std::uint16_t port_of(const std::string& volume, const Brick& brick) const;
  /// Notes where a brick listens. Suspends.
  void save_port(const std::string& volume, const Brick& brick, std::uint16_t port);
  /// Writes every volfile anew. Suspends.
  Result<Void> rewrite_volfiles();
  /// As Store::export_to. Suspends.
  Result<Void> export_to(const ClusterState& state, const std::string& target);
  const std::string& directory() const { return store_.directory(); }

 private:
  Change difference_to(const ClusterState& next) const;
  void save(const ClusterState& next, Change change);

  Store& store_;
  const Log log_{"management"};
  Committer committer_;
  Change unsaved_;
  ClusterState state_;
  BrickPorts ports_;
  Mutex changing_;  // the store's files, and state_ while the store reads it
  std::vector<Listener> listeners_;
};

}  // namespace ashlar::glusterd
