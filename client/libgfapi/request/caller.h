#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/call.h"
#include "core/lease.h"

namespace ashlar::gfapi {

/// Who makes a call: the calling thread's effective ids, which may differ from the process's and from those at the
/// call before, unless glfs_setfsuid() and the like have said otherwise for this thread.
struct Caller {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::vector<std::uint32_t> groups;
  std::optional<LeaseId> lease;
  /// Of the thread itself, whatever it has said it is.
  uid_t thread_user = 0;

  /// cost  3 system calls that do not wait
  static Caller current();
  /// For what concerns an open file only: there nobody asks for root's groups. cost  1 system call for root
  static Caller with_open_file();
  /// `pid`: 0 for the process's own.
  Call call(std::int32_t pid) const;
};

/// What this thread has said it is; empty members: what the system says.
struct ThreadIdentity {
  std::optional<std::uint32_t> uid, gid;
  std::optional<std::vector<std::uint32_t>> groups;
  std::optional<LeaseId> lease;

  static ThreadIdentity& of_this_thread();
};

}  // namespace ashlar::gfapi
