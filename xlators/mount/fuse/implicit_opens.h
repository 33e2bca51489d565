// The descriptors through which an immutable mount reads files that the kernel has opened alone.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "core/inode.h"
#include "core/result.h"
#include "core/sync.h"

namespace ashlar::fuse {

class Bridge;
class Request;

/// The kernel of an immutable mount sends neither OPEN nor RELEASE, so the bridge opens a file when
/// a request needs its data. It keeps the descriptor for further reads by the same user, until one
/// of them reaches the end of the file or none has come for two seconds.
class ImplicitOpens {
 public:
  explicit ImplicitOpens(Bridge& bridge) : bridge_(bridge) {}

  /// cost  0 for a descriptor that was kept, else that of an open. May suspend.
  /// errors  stale: the file was removed · those of the open
  Result<FdPtr> fd_for(Request& request, std::uint64_t node);
  /// Keeps a descriptor that fd_for() has returned. May suspend.
  void keep(Request& request, const FdPtr& fd);
  /// Closes the caller's descriptor of that file, if one was kept.
  void drop(Request& request, const FdPtr& fd);
  /// Suspends.
  void close();

 private:
  using Key = std::pair<Gfid, std::uint32_t>;  ///< The file and the user.
  struct Kept {
    std::uint64_t handle = 0;
    Nanos last_use{0};
  };

  void close_idle();

  Bridge& bridge_;
  std::map<Key, Kept> kept_;
  bool has_timer_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::fuse
