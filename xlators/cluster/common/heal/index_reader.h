// Reads the heal indices of one brick in windows, so that memory does not grow with the backlog.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "protocol/heal.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// An object, and the indices that list it.
struct IndexEntry {
  Gfid gfid;
  std::array<bool, index_keys::lists.size()> lists{};
  std::uint32_t type = 0;  ///< 0 if the child did not report it.
};

/// One pass over the indices of a child. It may miss entries that are added meanwhile. All methods
/// but is_done() suspend.
class IndexReader {
 public:
  /// wants_types  the brick looks each object up to report its type
  IndexReader(ChildGroup& group, const Call& call, std::size_t child, bool wants_types)
      : group_(group), call_(call), child_(child), wants_types_(wants_types) {}

  bool is_done() const { return list_ == lists_.size(); }
  /// Returns the next `count` objects or a few hundred more, each once, beginning at a random one.
  /// An object that several indices list can recur in a later window.
  /// errors  the child's
  Result<std::vector<IndexEntry>> next(std::size_t count);

  /// False if another daemon has healed the object meanwhile; true after an error.
  /// cost  1 round trip
  bool still_lists(const IndexEntry& entry);
  /// Errors are ignored, because the next sweep finds the entry again.
  void drop(const IndexEntry& entry);
  /// As drop(), for a reader that has read nothing. cost  up to 6 round trips
  void find_and_drop(const IndexEntry& entry);

 private:
  Result<InodePtr> find_list(std::size_t list);
  Result<std::vector<DirEntry>> read_more();

  ChildGroup& group_;
  Call call_;
  const std::size_t child_;
  const bool wants_types_;
  std::array<InodePtr, index_keys::lists.size()> lists_;  ///< Null if the brick has no such index.
  std::size_t list_ = 0;
  FdPtr fd_;  ///< Of `list_`, once it is open.
  std::uint64_t offset_ = 0;
};

}  // namespace ashlar::cluster
