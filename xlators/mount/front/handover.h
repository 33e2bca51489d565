#pragma once

#include "core/graph.h"
#include "xlators/mount/front/lock_records.h"

namespace ashlar::front {

/// How long what is under way on a graph may hold up the switch to the next one.
inline constexpr Nanos switch_timeout = std::chrono::seconds(5);

/// Opens what was open elsewhere: `flags` as then. Suspends.
/// errors  as open or opendir; that it has no name any more is none
Result<FdPtr> open_by_gfid(Graph& graph, Call& call, const InodePtr& inode, std::int32_t flags,
                           bool is_dir);

/// Takes what is open on one graph to the next one.
class Handover {
 public:
  Handover(Graph& from, Graph& next, const Log& log) : from_(from), next_(next), log_(log) {}

  /// The file, open on the next graph too; what was written through `old` is synced first. Suspends.
  /// errors  as open or opendir, logged
  Result<FdPtr> file(const FdPtr& old, bool is_dir);
  /// Takes the locks over that were granted through `old`, which `handle` stands for in `locks`. One that
  /// somebody else takes first is lost: it leaves `locks`, and the log says so. Suspends.
  void locks(const FdPtr& old, const FdPtr& fd, std::uint64_t handle, LockRecords& locks);

 private:
  bool move_lock_info(const FdPtr& old, const FdPtr& fd);

  Graph& from_;
  Graph& next_;
  const Log& log_;
};

}  // namespace ashlar::front
