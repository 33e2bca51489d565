// Keeps the table of a mount up to date, so that another process can resume the mount after a
// crash. See docs/internals/client-restart.md.
#pragma once

#include <memory>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "core/graph.h"
#include "xlators/mount/fuse/node_table.h"
#include "xlators/mount/fuse/restart/table_file.h"

namespace ashlar::fuse {

class Bridge;
struct Handle;

/// Does nothing until start() is called. The bridge records a new reference, handle or lock before
/// the reply that grants it. A crash can then leak one, but never leaves the kernel with a number
/// that the table lacks. Only close() suspends.
class Recorder final : public NodeTable::Observer {
 public:
  explicit Recorder(Bridge& bridge) : bridge_(bridge) {}

  /// Replaces the table in the open `directory` with one of the present state. After an error, the
  /// previous table stays in use. It blocks the lane, because nothing may change meanwhile.
  Result<Void> start(int directory);
  bool is_recording() const { return table_ != nullptr; }
  /// Sets or clears one of the flags of TableHeader. They outlast a new start().
  void set_flag(std::uint32_t flag, bool is_set);
  /// Whether a successor would reclaim the locks of this client, so that bricks should keep them.
  bool can_reclaim_locks() const {
    return (flags_ & TableHeader::is_held) != 0 && !has_strict_locks_;
  }
  bool may_lose_closed_files() const { return (flags_ & TableHeader::may_lose_closed_files) != 0; }
  /// Stops recording, and leaves the table as it is.
  void close();

  void node_changed(const Node& node) override;
  void node_forgotten(const Node& node) override;
  void handle_changed(const Handle& handle);
  void handle_dropped(std::uint64_t id);
  void locks_changed(const Node& node);

  /// A write or a setattr is about to be acknowledged. Marks the node as dirty, unless the bricks
  /// have the change already.
  void change_acknowledged(Graph& graph, Node& node) {
    if (table_ && !node.is_dirty) update_dirty(graph, node);
  }
  /// A flush or an fsync has succeeded, so the node may be clean again.
  void changes_completed(Graph& graph, Node& node) {
    if (table_ && node.is_dirty) update_dirty(graph, node);
  }
  /// The options of `graph` are about to take effect.
  void follow_options(const Graph& graph);

 private:
  using Place = TableFile::Place;
  /// Where the records are in one table.
  struct Places {
    std::unordered_map<std::uint64_t, Place> nodes;
    std::vector<Place> handles;                                   ///< By number.
    std::unordered_map<std::uint64_t, std::vector<Place>> locks;  ///< By node.
  };

  void record_everything();
  void update_dirty(Graph& graph, Node& node);
  void clean_when_written(std::uint64_t id);
  void warn_if_not_resumable();

  Bridge& bridge_;
  std::unique_ptr<TableFile> table_;
  Places places_;
  std::uint32_t flags_ = 0;
  std::uint64_t generation_ = 0;               ///< As in the table.
  std::unordered_set<std::uint64_t> watched_;  ///< The nodes in clean_when_written().
  bool has_warned_ = false;
  bool has_strict_locks_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::fuse
