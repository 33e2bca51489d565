// The inodes that the kernel knows, by nodeid.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "core/inode.h"
#include "xlators/mount/front/lock_records.h"
#include "xlators/mount/fuse/cache/page_version.h"

namespace ashlar::fuse {

/// A name in a directory that the kernel knows by number.
struct EntryName {
  std::uint64_t parent = 0;
  std::string name;
  friend auto operator<=>(const EntryName&, const EntryName&) = default;
};

/// An inode that the kernel knows by number (nodeid).
struct Node {
  enum class Kind : std::uint8_t { ordinary, aux_gfid_dir };

  std::uint64_t id = 0;
  std::uint64_t generation = 0;
  InodePtr inode;             ///< In the current graph; null for aux_gfid_dir.
  std::uint64_t nlookup = 0;  ///< References that the kernel holds.
  std::uint64_t parent = 0;   ///< With `name`, where the node was last seen; 0 if unknown.
  std::string name;
  std::unique_ptr<front::LockRecords> locks;  ///< Granted to processes of this mount; null: none.
  PageVersion pages;                          ///< Of a regular file.
  /// The attributes that the kernel was given last. The size follows this mount's writes, as the
  /// kernel's does.
  Iatt stat;
  EntryName cached_name;   ///< The name that the kernel was last allowed to cache, see KernelCache.
  std::uint32_t pins = 0;  ///< System calls that are about to open it, see PathRetries.
  /// When the kernel's caches were last invalidated for a lock on the file, counted from the start.
  Nanos revalidated_at{0};
  std::uint32_t open_handles = 0;
  std::uint32_t readable_handles = 0;  ///< Those of them that are not write-only.
  Kind kind = Kind::ordinary;
  bool has_setid = false;         ///< The kernel was given a mode with a set-ID bit.
  bool may_have_pages = false;    ///< It was read, or written through the page cache.
  bool was_locked = false;        ///< A process of this mount has requested a lock on it.
  bool has_new_size = false;      ///< The kernel may not have applied it yet, see KernelCache.
  bool may_seem_shorter = false;  ///< The kernel may have a smaller size than `stat`.
  bool had_short_read = false;    ///< A read has ended before `stat.size` since that was reported.
  bool is_dirty = false;          ///< A crash could lose acknowledged changes, see Recorder.
  bool has_lost_writes = false;   ///< A crash may have, and no fsync has reported that yet.
  bool is_resolved = true;  ///< False after a graph switch, until the new graph has looked it up.
  /// The client has granted the last lock itself, and still may; see MappedWrites.
  bool has_lock_delegation = false;
  bool awaits_write_back = false;  ///< A write lock has ended under that delegation.
  /// A mapping has been written while the mount had a read lock; see SharedMappings.
  bool is_shared_memory = false, has_mapping_failure = false;
  std::uint16_t read_lock_requests = 0, displacing_requests = 0;  ///< See SharedMappings::Change.
  Node* lru_before = nullptr;
  Node* lru_after = nullptr;

  bool is_dir() const { return !inode || inode->is_dir(); }
};

/// Maps between nodeid, Node and gfid. Nodeid 1 is the root, which is never forgotten. Nodeids are
/// checked, so a wrong one is an error, not a crash.
class NodeTable {
 public:
  static constexpr std::uint64_t root_id = 1;

  /// has_lasting_ids  nodeids and generations are computed from gfids, instead of being counted
  explicit NodeTable(bool has_lasting_ids = false) : has_lasting_ids_(has_lasting_ids) {}

  /// Learns of each change to the references of the kernel.
  class Observer {
   public:
    virtual void node_changed(const Node& node) = 0;
    /// The node is still in the table.
    virtual void node_forgotten(const Node& node) = 0;

   protected:
    ~Observer() = default;
  };
  void set_observer(Observer* observer) { observer_ = observer; }

  /// Returns the inode's node, creating it if necessary, and counts one lookup by the kernel.
  Node& enter(InodePtr inode);
  /// Creates the root node, or replaces its inode.
  Node& set_root(InodePtr inode);
  /// The virtual directory of --aux-gfid-mount, counting one more lookup.
  Node& enter_aux_dir();
  /// The node under which that directory shows the root, counting one more lookup.
  Node& enter_root_alias();
  /// Returns null for an unknown nodeid.
  Node* find(std::uint64_t id) const {
    return id == 0 || id > nodes_.size() ? find_lasting(id) : nodes_[id - 1].get();
  }
  Node* find(const Gfid& gfid) const;
  /// Returns the gfid of a node, or of a lasting nodeid that was forgotten recently; else null.
  Gfid gfid_of(std::uint64_t id) const;
  /// Records the parent and the name under which the kernel knows the node.
  void place(Node& node, std::uint64_t parent, std::string_view name);
  /// Returns the directory that the kernel knows under this name, or null.
  Node* find_directory(std::uint64_t parent, std::string_view name) const;
  /// Drops `count` of the kernel's references, and removes the node with the last one.
  void forget(std::uint64_t id, std::uint64_t count);
  void clear();

  /// Adds a node of an earlier client under its number, which must be free. `inode` is null for the
  /// directory of --aux-gfid-mount. end_restore() must follow the last call.
  Node& restore(std::uint64_t id, InodePtr inode, bool is_root_alias);
  void end_restore(std::uint64_t generation);
  /// The highest generation that any node has had.
  std::uint64_t generation() const { return generation_; }
  bool is_root_alias(const Node& node) const { return node.id == root_alias_; }

  /// Returns the least recently used node.
  Node* oldest() const { return lru_first_; }
  void touch(Node& node);
  std::size_t size() const { return count_; }
  template <class Visit>
  void for_each(Visit visit) const {
    for (const auto& node : nodes_)
      if (node) visit(*node);
    for (const auto& [id, node] : lasting_) visit(*node);
  }

 private:
  Node* find_lasting(std::uint64_t id) const;
  void displace(const Node& node);
  Node& add(InodePtr inode);
  Node& add_at(std::uint64_t id, InodePtr inode);
  Node& count_lookup(Node& node);
  void unlink(Node& node);
  void append(Node& node);

  const bool has_lasting_ids_;
  std::vector<std::unique_ptr<Node>> nodes_;  ///< Those with counted nodeids.
  std::unordered_map<std::uint64_t, std::unique_ptr<Node>> lasting_;
  /// By nodeid modulo the size. The kernel forgets a file that it knows only by its handle after
  /// each use, and the next use should not search the bricks again.
  std::vector<Gfid> forgotten_;
  std::vector<std::uint64_t> free_;
  std::unordered_map<Gfid, Node*, GfidHash> by_gfid_;
  /// Directories, by the parent's number and their name.
  std::map<std::tuple<std::uint64_t, std::string>, std::uint64_t, std::less<>> directories_;
  std::uint64_t generation_ = 0;
  std::uint64_t aux_dir_ = 0;
  std::uint64_t root_alias_ = 0;
  std::size_t count_ = 0;
  Observer* observer_ = nullptr;
  Node* lru_first_ = nullptr;
  Node* lru_last_ = nullptr;
};

}  // namespace ashlar::fuse
