// Inodes, the inode table, open files (Fd), and the location that a fop acts on (Loc).
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "core/call.h"
#include "core/gfid.h"
#include "core/iatt.h"
#include "core/ref.h"
#include "core/slots.h"

namespace ashlar {

class InodeTable;

/// A file system object that this graph knows, one for each gfid. It carries what the xlators keep
/// about the object; names and attributes are asked of the bricks.
class Inode {
 public:
  Inode(InodeTable& table, const Gfid& gfid) : table_(table), gfid_(gfid) {}
  Inode(const Inode&) = delete;
  Inode& operator=(const Inode&) = delete;

  const Gfid& gfid() const { return gfid_; }
  /// S_IF… bits; 0 while the type is unknown.
  std::uint32_t type() const { return type_; }
  void set_type(std::uint32_t type) { type_ = type & S_IFMT; }
  bool is_dir() const { return type_ == S_IFDIR; }
  bool is_root() const { return gfid_.is_root(); }
  Slots& slots() { return slots_; }
  /// Fds now open on it, anonymous ones not counted.
  std::uint32_t open_fds() const { return open_fds_; }
  InodeTable& table() const { return table_; }

  void retain() { ++references_; }
  void release();

 private:
  friend class InodeTable;
  friend class Fd;
  InodeTable& table_;
  const Gfid gfid_;
  std::uint32_t type_ = 0;
  std::uint32_t references_ = 0;
  std::uint32_t open_fds_ = 0;
  Slots slots_;
  Inode* lru_before_ = nullptr;  ///< In the table's list while it is unreferenced.
  Inode* lru_after_ = nullptr;
};

using InodePtr = Ref<Inode>;

/// All inodes of a graph. Up to `lru_max` unreferenced inodes are kept; the least recently used are
/// dropped first.
class InodeTable {
 public:
  explicit InodeTable(std::size_t lru_max);
  ~InodeTable();
  InodeTable(const InodeTable&) = delete;
  InodeTable& operator=(const InodeTable&) = delete;

  /// The inode of this gfid, made when it is new. `type` (S_IF… or 0) is recorded when known.
  /// `gfid` is not null.
  InodePtr intern(const Gfid& gfid, std::uint32_t type = 0);
  InodePtr intern(const Iatt& iatt) { return intern(iatt.gfid, iatt.mode); }
  /// Null when the table does not know it.
  InodePtr find(const Gfid& gfid);
  InodePtr root() { return intern(Gfid::root(), S_IFDIR); }
  /// For an object that was removed from the volume: drops its inode, unless it is still
  /// referenced.
  void forget(const Gfid& gfid);
  void set_lru_max(std::size_t lru_max);
  /// Drops every slot of every inode, before the xlators that own them go away.
  void drop_slots();

  std::size_t size() const { return inodes_.size(); }
  std::size_t lru_size() const { return lru_size_; }
  std::size_t lru_max() const { return lru_max_; }
  /// Calls `visit(Inode&)` for each.
  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [gfid, inode] : inodes_) visit(*inode);
  }

 private:
  friend class Inode;
  void unused(Inode& inode);
  void unlink_lru(Inode& inode);
  void trim();

  std::unordered_map<Gfid, std::unique_ptr<Inode>, GfidHash> inodes_;
  Inode* lru_first_ = nullptr;  ///< Least recently used.
  Inode* lru_last_ = nullptr;
  std::size_t lru_size_ = 0;
  std::size_t lru_max_;
};

/// An open file or directory. When the last reference goes, the xlators' slots are destroyed,
/// which is how they learn of the release.
class Fd {
 public:
  Fd(InodePtr inode, std::int32_t flags, std::int32_t pid = 0);
  ~Fd();
  Fd(const Fd&) = delete;
  Fd& operator=(const Fd&) = delete;

  /// An fd that was never opened: operations act on the inode.
  static Ref<Fd> anonymous(InodePtr inode, std::int32_t flags);

  const InodePtr& inode() const { return inode_; }
  const Gfid& gfid() const { return inode_->gfid(); }
  bool is_anonymous() const { return anonymous_; }
  /// O_… flags as opened.
  std::int32_t flags() const { return flags_; }
  void set_flags(std::int32_t flags) { flags_ = flags; }
  std::int32_t pid() const { return pid_; }
  Slots& slots() { return slots_; }

  void retain() { ++references_; }
  void release() {
    if (--references_ == 0) delete this;
  }

 private:
  const InodePtr inode_;
  std::int32_t flags_;
  const std::int32_t pid_;
  bool anonymous_ = false;
  std::uint32_t references_ = 0;
  Slots slots_;
};

using FdPtr = Ref<Fd>;

/// What a fop acts on by name or by inode.
/// named     parent and name; inode when the caller knows which object it should be
/// nameless  inode only
struct Loc {
  InodePtr inode;
  InodePtr parent;
  std::string name;

  static Loc of(InodePtr inode) { return {.inode = std::move(inode)}; }
  static Loc of(InodePtr parent, std::string_view name, InodePtr inode = {}) {
    return {.inode = std::move(inode), .parent = std::move(parent), .name = std::string(name)};
  }
  bool is_named() const { return !name.empty(); }
  Gfid gfid() const { return inode ? inode->gfid() : Gfid::null(); }
  Gfid pargfid() const { return parent ? parent->gfid() : Gfid::null(); }
};

/// For logs: "<gfid:…>/name" or "<gfid:…>".
std::string describe(const Loc& loc);

}  // namespace ashlar
